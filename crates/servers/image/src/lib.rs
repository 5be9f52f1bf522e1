//! Container images, unpacked without a daemon or privileges.
//!
//! ```no_run
//! use std::path::Path;
//! use modelfuzz_image::Image;
//!
//! let image = Image::open(Path::new("etcd.tar"), Some(Path::new("cache")))?;
//! let program = image.host_path(Path::new("/usr/bin/etcd"));
//! # Ok::<(), modelfuzz_image::ImageError>(())
//! ```
//!
//! An image is an OCI image layout, a `docker save` archive or an unpacked root directory. Images
//! are untrusted, so the host's kernel never follows one of their symbolic links.

#![cfg(target_os = "linux")]

mod confined;
mod error;
mod layer;
mod manifest;
mod store;
#[cfg(test)]
mod tests;

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

pub use error::{Cause, ImageError};
pub use manifest::Config;
use manifest::Manifest;
use store::Store;

/// An unpacked image.
#[derive(Clone, Debug)]
pub struct Image {
    /// The absolute host path of the image's root directory.
    pub root: PathBuf,
    /// The digest of the image's configuration, which Docker calls the image ID. It covers the
    /// contents of all layers. A root directory has none.
    pub digest: Option<String>,
    /// How the image wants to be run.
    pub config: Config,
}

impl Image {
    /// Opens `PATH` or `PATH:TAG`. Unless the image is a root directory, it is unpacked into the
    /// directory `cache`, once for each digest.
    ///
    /// # Errors
    ///
    /// Fails if the image is unreadable, damaged or for another platform, or if a layer tries to leave
    /// its root.
    pub fn open(reference: &Path, cache: Option<&Path>) -> Result<Image, ImageError> {
        Image::read(reference, cache).map_err(|cause| ImageError {
            reference: reference.to_owned(),
            cause,
        })
    }

    fn read(reference: &Path, cache: Option<&Path>) -> Result<Image, Cause> {
        let (path, tag) = split_tag(reference);
        let path = path.canonicalize().map_err(Cause::Missing)?;

        let Some(store) = Store::open(&path).map_err(Cause::Invalid)? else {
            if let Some(tag) = tag {
                return Err(Cause::Invalid(format!(
                    "a root directory has no tag `{tag}`"
                )));
            }
            return Ok(Image {
                root: path,
                digest: None,
                config: Config::default(),
            });
        };

        let manifest = Manifest::read(&store, tag).map_err(Cause::Invalid)?;
        Ok(Image {
            root: unpack_once(&store, &manifest, cache.ok_or(Cause::NoCache)?)?,
            digest: Some(manifest.digest.to_string()),
            config: manifest.config,
        })
    }

    /// Follows the symbolic links in an absolute path, as a process inside the image would. The
    /// file need not exist. Returns `None` after a loop of links.
    pub fn resolve(&self, path: &Path) -> Option<PathBuf> {
        Some(Path::new("/").join(confined::resolve(&self.root, path).ok()?))
    }

    /// Returns the host path of a file or directory in the image, if it exists.
    pub fn host_path(&self, path: &Path) -> Option<PathBuf> {
        let path = self.root.join(confined::resolve(&self.root, path).ok()?);
        path.exists().then_some(path)
    }
}

/// Splits `PATH:TAG` at the first colon that follows an existing path. A tag may contain colons.
fn split_tag(reference: &Path) -> (&Path, Option<&str>) {
    if let Some(text) = reference.to_str()
        && !reference.exists()
    {
        for (colon, _) in text.match_indices(':') {
            let path = Path::new(&text[..colon]);
            if path.exists() {
                return (path, Some(&text[colon + 1..]));
            }
        }
    }
    (reference, None)
}

/// Returns the image's directory in the cache. Only a complete and verified image has this name.
fn unpack_once(store: &Store, manifest: &Manifest, cache: &Path) -> Result<PathBuf, Cause> {
    let unwritable = |error| Cause::Cache(cache.to_owned(), error);

    let root = cache.join(manifest.digest.hex());
    if !root.is_dir() {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(cache);
        created.map_err(unwritable)?;
        let draft = tempfile::tempdir_in(cache).map_err(unwritable)?;

        for (number, (name, digest)) in (1..).zip(&manifest.layers) {
            let reader = store.reader(name).map_err(Cause::Invalid)?;
            layer::unpack(reader, digest, draft.path())
                .map_err(|error| Cause::Layer(number, error))?;
        }

        // After a power failure, a server must not be blamed for a half-written program.
        sync_file_system(draft.path()).map_err(unwritable)?;
        match fs::rename(draft.path(), &root) {
            Ok(()) => _ = draft.keep(),
            // Another worker has unpacked the same image in the meantime.
            Err(_) if root.is_dir() => {}
            Err(error) => return Err(unwritable(error)),
        }
    }
    root.canonicalize().map_err(unwritable)
}

fn sync_file_system(path: &Path) -> io::Result<()> {
    let directory = File::open(path)?;
    // SAFETY: the call takes no pointers, and the descriptor is open.
    if unsafe { libc::syncfs(directory.as_raw_fd()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}
