//! Libraries that export the C interface, either linked in or loaded from a shared object.

use std::ffi::CStr;
use std::fmt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::abi::{ABI, Functions};
use super::assertions::{AssertionHandler, connect_assertions};
use super::records::{self, Line, SchemaError};
use modelfuzz_core::TargetError;
use modelfuzz_core::operation::Declaration;

/// A library that implements its nodes behind the C interface in `sdk/c/modelfuzz.h`.
#[derive(Clone, Debug)]
pub struct Library {
    pub(super) functions: Functions,
    pub(super) names: Rc<[Line]>,
    pub(super) declaration: Declaration,
    pub(super) seed: u64,
    pub(super) options: Vec<(String, String)>,
}

/// Makes undefined behaviour in a linked library fatal. By default, UBSan prints its report and carries
/// on, and the run would pass.
#[cfg(target_os = "linux")]
#[unsafe(no_mangle)]
extern "C" fn __ubsan_default_options() -> *const std::ffi::c_char {
    c"halt_on_error=1".as_ptr()
}

/// An error in loading a [`Library`].
#[derive(Debug)]
#[non_exhaustive]
pub enum LibraryError {
    /// The operating system cannot load the library.
    #[doc(hidden)]
    Load(libloading::Error),
    /// The library does not export a function that the header requires.
    Missing(PathBuf, &'static str),
    /// The library was compiled against an unsupported version of the header.
    Version(u32),
    /// `mf_schema` returned `NULL`.
    NoSchema,
    /// The schema has an invalid line.
    #[doc(hidden)]
    Schema(SchemaError),
    /// The schema contains an invalid operation or API spec declaration.
    Declaration(TargetError),
}

impl fmt::Display for LibraryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LibraryError::Load(error) => f.write_str(&reason(error)),
            LibraryError::Missing(path, name) => {
                write!(f, "{} does not export `{name}`: ", path.display())?;
                f.write_str("a library must export all symbols at the end of sdk/c/modelfuzz.h")
            }
            LibraryError::Version(found) => {
                write!(
                    f,
                    "the library uses version {found} of sdk/c/modelfuzz.h, but modelfuzz needs \
                     version {ABI}: recompile the library against the matching header"
                )
            }
            LibraryError::NoSchema => {
                f.write_str("mf_schema returned NULL: it must return the event names")
            }
            LibraryError::Schema(error) => error.fmt(f),
            LibraryError::Declaration(error) => write!(f, "mf_schema: {error}"),
        }
    }
}

impl std::error::Error for LibraryError {}

impl From<LibraryError> for TargetError {
    fn from(error: LibraryError) -> TargetError {
        TargetError::other(error)
    }
}

/// Returns the operating system's error message, which includes the file name.
fn reason(error: &libloading::Error) -> String {
    match std::error::Error::source(error) {
        Some(source) => source.to_string(),
        None => error.to_string(),
    }
}

impl Library {
    /// Creates a library from its function pointers. You would normally use
    /// [`linked_library!`](crate::linked_library) instead.
    ///
    /// # Safety
    ///
    /// The functions must follow the rules in `sdk/c/modelfuzz.h`.
    ///
    /// # Errors
    ///
    /// Fails if the library uses an unsupported version of the header, or if its schema is invalid.
    #[doc(hidden)]
    pub unsafe fn linked(functions: Functions) -> Result<Library, LibraryError> {
        // SAFETY: the caller guarantees it. The function has no arguments.
        check_version(unsafe { (functions.mf_abi)() })?;

        // SAFETY: guaranteed by the caller. The string stays valid forever.
        let text = unsafe { (functions.mf_schema)() };
        if text.is_null() {
            return Err(LibraryError::NoSchema);
        }

        // SAFETY: the pointer is not null, and the header requires a NUL-terminated string.
        let text = unsafe { CStr::from_ptr(text) }.to_string_lossy();
        let names = records::parse_schema(&text).map_err(LibraryError::Schema)?;

        let declared = Vec::from_iter(text.lines().filter(|line| records::is_declaration(line)));
        let declaration =
            Declaration::parse(&declared.join("\n")).map_err(LibraryError::Declaration)?;

        Ok(Library {
            functions,
            names: names.into(),
            declaration,
            seed: 0,
            options: Vec::new(),
        })
    }

    /// Adds a `name=value` line to the options passed to `mf_create`. Neither string may contain
    /// newlines or NUL bytes.
    #[must_use]
    pub fn with_option(mut self, name: &str, value: &str) -> Library {
        self.options.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Sets the seed for the library's own random numbers. The default is 0.
    #[must_use]
    pub fn with_seed(self, seed: u64) -> Library {
        Library { seed, ..self }
    }

    /// Loads a shared library. It is never unloaded.
    ///
    /// # Errors
    ///
    /// Fails if the library cannot be loaded, lacks a required function, or is rejected by
    /// [`Library::linked`].
    pub fn open(path: &Path) -> Result<Library, LibraryError> {
        // Given a bare file name, the dynamic linker searches the system directories but not the
        // current one.
        let file = if path.components().count() == 1 {
            Path::new(".").join(path)
        } else {
            path.to_path_buf()
        };

        // SAFETY: the user asked to run the code of this library.
        let library = unsafe { libloading::Library::new(&file) }.map_err(LibraryError::Load)?;
        // The library is never unloaded. LeakSanitizer would report a leaked box.
        let library = &*std::mem::ManuallyDrop::new(library);

        // Check the version first, because other versions may export different functions.
        // SAFETY: every version of the header declares the function with this type.
        if let Ok(mf_abi) = unsafe { library.get::<unsafe extern "C" fn() -> u32>(b"mf_abi\0") } {
            // SAFETY: the function has no arguments.
            check_version(unsafe { mf_abi() })?;
        }

        let missing = |name| LibraryError::Missing(path.to_path_buf(), name);
        let functions = find(library).map_err(missing)?;

        // SAFETY: the header defines the variable as a pointer, and the symbol is its address.
        match unsafe { library.get::<*const AssertionHandler>(HANDLER.as_bytes()) } {
            // SAFETY: the library is never unloaded.
            Ok(handler) => connect_assertions(unsafe { &**handler }),
            // A version script has hidden the variable, so every assertion would silently hold.
            Err(_) if uses_header(&file) => return Err(missing(HANDLER)),
            Err(_) => {}
        }

        // SAFETY: a library that exports all functions of the header must follow its rules.
        unsafe { Library::linked(functions) }
    }
}

/// The variable through which a library reports its assertions.
const HANDLER: &str = "mf_assertion_handler";

/// Returns whether a library was compiled with the header, which leaves this name in the file.
fn uses_header(file: &Path) -> bool {
    std::fs::read(file).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(HANDLER))
}

fn check_version(version: u32) -> Result<(), LibraryError> {
    if version != ABI {
        return Err(LibraryError::Version(version));
    }
    Ok(())
}

/// Looks up every function, or returns the name of the first missing one.
fn find(library: &libloading::Library) -> Result<Functions, &'static str> {
    macro_rules! functions {
        ($($name:ident),* $(,)?) => {
            Functions {
                // SAFETY: the header declares each function with the type of its field.
                $($name: *unsafe { library.get(concat!(stringify!($name), "\0").as_bytes()) }
                    .map_err(|_| stringify!($name))?),*
            }
        };
    }

    Ok(functions![
        mf_abi,
        mf_schema,
        mf_create,
        mf_apply,
        mf_take,
        mf_accepts_tick,
        mf_accepts_call,
        mf_describe,
        mf_digest,
        mf_check,
        mf_error,
        mf_reset,
        mf_destroy,
    ])
}
