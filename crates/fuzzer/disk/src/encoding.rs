//! The wire format in which disks and other values pass between a server's loader and its controller.
//!
//! Integers are little-endian, lists are length-prefixed, and enum variants start with a tag. The
//! format is unversioned because the controller and the loader are always built together.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::{IpAddr, Ipv6Addr, SocketAddr};

/// A value that the controller and the loader can send to each other.
pub trait Encode: Sized {
    /// Appends the value to `output`.
    fn encode(&self, output: &mut Vec<u8>);

    /// Consumes a value from the front of `input`. Returns `None` if the bytes are invalid.
    fn decode(input: &mut &[u8]) -> Option<Self>;

    /// Appends several values. `u8` overrides this with a single copy.
    fn encode_all(values: &[Self], output: &mut Vec<u8>) {
        for value in values {
            value.encode(output);
        }
    }

    /// Consumes `count` values from the front of `input`.
    fn decode_all(count: usize, input: &mut &[u8]) -> Option<Vec<Self>> {
        (0..count).map(|_| Self::decode(input)).collect()
    }
}

/// Implements [`Encode`] for a structure with these fields.
#[macro_export]
macro_rules! encode_struct {
    ($name:ident { $($field:ident),* $(,)? }) => {
        impl $crate::encoding::Encode for $name {
            fn encode(&self, output: &mut alloc::vec::Vec<u8>) {
                $($crate::encoding::Encode::encode(&self.$field, output);)*
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                Some($name { $($field: $crate::encoding::Encode::decode(input)?),* })
            }
        }
    };
}

/// Implements [`Encode`] for an enum with these variants and fields.
#[macro_export]
macro_rules! encode_enum {
    ($name:ident { $($number:literal => $variant:ident { $($field:ident),* }),* $(,)? }) => {
        impl $crate::encoding::Encode for $name {
            fn encode(&self, output: &mut alloc::vec::Vec<u8>) {
                match self {
                    $($name::$variant { $($field),* } => {
                        output.push($number);
                        $($crate::encoding::Encode::encode($field, output);)*
                    })*
                }
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                match *input.split_off_first()? {
                    $($number => Some($name::$variant {
                        $($field: $crate::encoding::Encode::decode(input)?),*
                    }),)*
                    _ => None,
                }
            }
        }
    };
}

pub use {encode_enum, encode_struct};

macro_rules! encode_integers {
    ($($name:ident),*) => {
        $(impl Encode for $name {
            fn encode(&self, output: &mut Vec<u8>) {
                output.extend_from_slice(&self.to_le_bytes());
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                let (bytes, rest) = input.split_first_chunk()?;
                *input = rest;
                Some($name::from_le_bytes(*bytes))
            }
        })*
    };
}

encode_integers!(u16, u32, u64, u128, usize, i32, i64);

impl Encode for u8 {
    fn encode(&self, output: &mut Vec<u8>) {
        output.push(*self);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        input.split_off_first().copied()
    }

    fn encode_all(values: &[u8], output: &mut Vec<u8>) {
        output.extend_from_slice(values);
    }

    fn decode_all(count: usize, input: &mut &[u8]) -> Option<Vec<u8>> {
        Some(input.split_off(..count)?.to_vec())
    }
}

impl Encode for bool {
    fn encode(&self, output: &mut Vec<u8>) {
        output.push(u8::from(*self));
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        Some(u8::decode(input)? != 0)
    }
}

impl<T: Encode> Encode for Vec<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        self.len().encode(output);
        T::encode_all(self, output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        T::decode_all(usize::decode(input)?, input)
    }
}

impl<T: Encode, const N: usize> Encode for [T; N] {
    fn encode(&self, output: &mut Vec<u8>) {
        T::encode_all(self, output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        T::decode_all(N, input)?.try_into().ok()
    }
}

impl Encode for String {
    fn encode(&self, output: &mut Vec<u8>) {
        self.len().encode(output);
        output.extend_from_slice(self.as_bytes());
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        String::from_utf8(Vec::decode(input)?).ok()
    }
}

impl<T: Encode> Encode for Option<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        self.is_some().encode(output);
        if let Some(value) = self {
            value.encode(output);
        }
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        if bool::decode(input)? {
            T::decode(input).map(Some)
        } else {
            Some(None)
        }
    }
}

impl<T: Encode> Encode for Box<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        T::encode(self, output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        T::decode(input).map(Box::new)
    }
}

impl<T: Encode> Encode for Rc<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        T::encode(self, output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        T::decode(input).map(Rc::new)
    }
}

impl<K: Encode + Ord, V: Encode> Encode for BTreeMap<K, V> {
    fn encode(&self, output: &mut Vec<u8>) {
        self.len().encode(output);
        for (key, value) in self {
            key.encode(output);
            value.encode(output);
        }
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let mut map = BTreeMap::new();
        for _ in 0..usize::decode(input)? {
            map.insert(K::decode(input)?, V::decode(input)?);
        }
        Some(map)
    }
}

/// An IPv4 address is encoded as an IPv4-mapped IPv6 address.
impl Encode for SocketAddr {
    fn encode(&self, output: &mut Vec<u8>) {
        let address = match self.ip() {
            IpAddr::V4(address) => address.to_ipv6_mapped(),
            IpAddr::V6(address) => address,
        };
        address.to_bits().encode(output);
        self.port().encode(output);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let address = Ipv6Addr::from_bits(u128::decode(input)?).to_canonical();
        Some(SocketAddr::new(address, u16::decode(input)?))
    }
}
