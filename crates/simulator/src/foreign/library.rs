//! Libraries that export the C interface. They are linked into the program or loaded from a shared
//! object.

use std::ffi::CStr;
use std::fmt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::abi::{ABI, Functions};
use super::assertions::{AssertionHandler, connect_assertions};
use super::records::{self, Line, SchemaError};
use modelfuzz_core::TargetError;
use modelfuzz_core::operation::Declaration;

/// A library that can create clusters.
#[derive(Clone, Debug)]
pub struct Library {
    pub(super) functions: Functions,
    pub(super) names: Rc<[Line]>,
    pub(super) declaration: Declaration,
    pub(super) seed: u64,
    pub(super) options: Vec<(String, String)>,
}

/// The error for a library that cannot be used.
#[derive(Debug)]
#[non_exhaustive]
pub enum LibraryError {
    /// The operating system cannot load the library.
    #[doc(hidden)]
    Load(libloading::Error),
    /// The library does not export a function that the header requires.
    Missing(PathBuf, &'static str),
    /// The library was compiled with an unknown version of the header.
    Version(u32),
    /// `mf_schema` returned `NULL`.
    NoSchema,
    /// The schema has an invalid line.
    #[doc(hidden)]
    Schema(SchemaError),
    /// The schema has an invalid declaration of an operation or of the API spec.
    Declaration(TargetError),
}

impl fmt::Display for LibraryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LibraryError::Load(error) => f.write_str(&reason(error)),
            LibraryError::Missing(path, name) => {
                write!(f, "{} does not export `{name}`: ", path.display())?;
                f.write_str("a library must export all functions at the end of sdk/c/modelfuzz.h")
            }
            LibraryError::Version(found) => {
                write!(
                    f,
                    "the library uses version {found} of sdk/c/modelfuzz.h, but this program \
                     needs version {ABI}: compile the library with the header of this \
                     program"
                )
            }
            LibraryError::NoSchema => {
                f.write_str("mf_schema returned NULL: it must return the names of events")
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

/// Returns the message of the operating system, which names the file.
fn reason(error: &libloading::Error) -> String {
    match std::error::Error::source(error) {
        Some(source) => source.to_string(),
        None => error.to_string(),
    }
}

impl Library {
    /// Creates a library from its functions. The macro [`linked_library!`](crate::linked_library)
    /// calls it.
    ///
    /// # Safety
    ///
    /// The functions must follow the rules in `sdk/c/modelfuzz.h`.
    ///
    /// # Errors
    ///
    /// Fails if the library uses an unknown version of the header, or if its schema is invalid.
    #[doc(hidden)]
    pub unsafe fn linked(functions: Functions) -> Result<Library, LibraryError> {
        // SAFETY: the caller guarantees it. The function has no arguments.
        check_version(unsafe { (functions.mf_abi)() })?;

        // SAFETY: the caller guarantees it. The text is always valid.
        let text = unsafe { (functions.mf_schema)() };
        if text.is_null() {
            return Err(LibraryError::NoSchema);
        }

        // SAFETY: the text is not null, and the header requires a zero byte at its end.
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

    /// Adds the line `name=value` to the options that `mf_create` gets. The texts must not contain
    /// line breaks or zero bytes.
    #[must_use]
    pub fn with_option(mut self, name: &str, value: &str) -> Library {
        self.options.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Sets the seed for random numbers that the library draws. The default is 0.
    #[must_use]
    pub fn with_seed(self, seed: u64) -> Library {
        Library { seed, ..self }
    }

    /// Loads a shared library. It is never unloaded.
    ///
    /// # Errors
    ///
    /// Fails if the library cannot be loaded or lacks a function, and in the cases of
    /// [`Library::linked`].
    pub fn open(path: &Path) -> Result<Library, LibraryError> {
        // The loader searches the system's directories for a name without a directory, but not the current
        // directory.
        let file = if path.components().count() == 1 {
            Path::new(".").join(path)
        } else {
            path.to_path_buf()
        };

        // SAFETY: the user asked to run the code of this library.
        let library = unsafe { libloading::Library::new(&file) }.map_err(LibraryError::Load)?;
        let library: &'static libloading::Library = Box::leak(Box::new(library));

        // The version comes first, because other versions may have other functions.
        // SAFETY: every version of the header declares the function with this type.
        if let Ok(mf_abi) = unsafe { library.get::<unsafe extern "C" fn() -> u32>(b"mf_abi\0") } {
            // SAFETY: the function has no arguments.
            check_version(unsafe { mf_abi() })?;
        }

        // A library that was not compiled with the header has no assertions.
        // SAFETY: the header defines the variable as a pointer, and the symbol is its address.
        let handler = unsafe { library.get::<*const AssertionHandler>(b"mf_assertion_handler\0") };
        if let Ok(handler) = handler {
            // SAFETY: the library is never unloaded.
            connect_assertions(unsafe { &**handler });
        }

        let functions =
            find(library).map_err(|name| LibraryError::Missing(path.to_path_buf(), name))?;
        // SAFETY: a library that exports all functions of the header must follow its rules.
        unsafe { Library::linked(functions) }
    }
}

fn check_version(version: u32) -> Result<(), LibraryError> {
    if version != ABI {
        return Err(LibraryError::Version(version));
    }
    Ok(())
}

/// Finds all functions. If one is missing, returns its name.
fn find(library: &'static libloading::Library) -> Result<Functions, &'static str> {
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
