//! Plain data types that the loader can copy to and from server memory.

use core::slice;

/// A type that has no padding and for which every bit pattern is valid.
///
/// # Safety
///
/// The type must have these properties, which the [`structure`] macro checks.
pub(crate) unsafe trait Plain: Copy {
    /// Returns the value whose bytes are all zero.
    fn zeroed() -> Self {
        // SAFETY: every bit pattern is valid for the type.
        unsafe { core::mem::zeroed() }
    }

    /// Reads a value from the start of a slice. Returns `None` if the slice is too short.
    fn read_from(bytes: &[u8]) -> Option<Self> {
        let bytes = bytes.get(..size_of::<Self>())?;
        // SAFETY: the slice is the size of the type, and every bit pattern is valid.
        Some(unsafe { bytes.as_ptr().cast::<Self>().read_unaligned() })
    }

    fn as_bytes(&self) -> &[u8] {
        // SAFETY: the value has no padding.
        unsafe { slice::from_raw_parts((&raw const *self).cast(), size_of::<Self>()) }
    }
}

// SAFETY: integers have no padding and no invalid values.
unsafe impl Plain for u8 {}
// SAFETY: as above.
unsafe impl Plain for u16 {}
// SAFETY: as above.
unsafe impl Plain for u32 {}
// SAFETY: as above.
unsafe impl Plain for i32 {}
// SAFETY: as above.
unsafe impl Plain for u64 {}
// SAFETY: as above.
unsafe impl Plain for i64 {}
// SAFETY: an array has no padding between its elements.
unsafe impl<T: Plain, const N: usize> Plain for [T; N] {}

/// Returns the size of a field. Compiles only if the field is [`Plain`].
pub(crate) const fn field_size<T: Plain>() -> usize {
    size_of::<T>()
}

/// Defines [`Plain`] structures with C layout. Every field defaults to zero.
///
/// Implicit padding is a compile error, so every gap needs an explicit field.
macro_rules! structure {
    ($(
        $(#[$attribute:meta])*
        struct $name:ident { $($(#[$field_attribute:meta])* $field:ident: $type:ty,)* }
    )*) => {$(
        $(#[$attribute])*
        #[derive(Clone, Copy, Debug)]
        #[repr(C)]
        pub(crate) struct $name {
            $($(#[$field_attribute])* pub $field: $type,)*
        }

        const _: () = {
            use $crate::simulation::machine::plain::{Plain, field_size};

            assert!(
                size_of::<$name>() == 0 $(+ field_size::<$type>())*,
                "the structure has padding"
            );

            #[allow(unsafe_code)]
            // SAFETY: the assertion shows that all fields are plain, and that they leave no gap.
            unsafe impl Plain for $name {}

            impl Default for $name {
                fn default() -> $name {
                    $name::zeroed()
                }
            }
        };
    )*};
}

pub(crate) use structure;
