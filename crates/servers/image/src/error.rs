//! The reasons why an image cannot be opened.

use std::path::PathBuf;
use std::{fmt, io};

/// An image could not be opened.
#[derive(Debug)]
pub struct ImageError {
    /// The image's `PATH` or `PATH:TAG`.
    pub reference: PathBuf,
    /// The step that failed.
    pub cause: Cause,
}

/// The step at which opening an image failed.
#[derive(Debug)]
pub enum Cause {
    /// The path leads to no file or directory.
    Missing(io::Error),
    /// The path holds no valid image with this tag and for this platform.
    Invalid(String),
    /// The layer with this number, starting at 1, is damaged or tries to leave its root.
    Layer(usize, String),
    /// The image must be unpacked, but there is no cache.
    NoCache,
    /// The cache in this directory is not writable.
    Cache(PathBuf, io::Error),
}

impl fmt::Display for ImageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "could not open the image {}: ", self.reference.display())?;
        match &self.cause {
            Cause::Missing(error) => write!(
                f,
                "{error}\n\
                 help: modelfuzz does not pull images. Save one with `docker save --output=FILE \
                 IMAGE` or `skopeo copy docker://IMAGE oci:DIRECTORY`"
            ),
            Cause::Invalid(reason) => f.write_str(reason),
            Cause::Layer(number, reason) => write!(f, "layer {number}: {reason}"),
            Cause::NoCache => f.write_str("there is no cache directory\nhelp: set XDG_CACHE_HOME"),
            Cause::Cache(path, error) => {
                write!(f, "could not write to {}: {error}", path.display())
            }
        }
    }
}

impl std::error::Error for ImageError {}
