//! Applies a layer to a root directory (OCI Image Format Specification 1.1, "Image Layer Filesystem
//! Changeset").
//!
//! The `tar` crate only parses the layer. Its own extraction knows no whiteouts, and rejects a path
//! that leads through an absolute symbolic link, which is legal in an image.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use flate2::bufread::MultiGzDecoder;
use sha2::{Digest as _, Sha256};
use tar::{Archive, Entry, EntryType};

use crate::confined;
use crate::manifest::Digest;

const GZIP_MAGIC: &[u8] = &[0x1f, 0x8b];
const ZSTD_MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];

/// The unit of a tar archive, in bytes.
const BLOCK_SIZE: u64 = 512;

/// The maximum length of a name or a link's target, as on Linux.
const MAX_PATH: usize = 4095;

/// The maximum size of an entry's headers, in bytes. The `tar` crate reads them into memory.
const MAX_HEADER_SIZE: u64 = 4 << 20;

/// The prefix of a file that deletes another file from the lower layers.
const WHITEOUT: &[u8] = b".wh.";

/// The file that deletes everything that the lower layers have in its directory.
const OPAQUE_WHITEOUT: &str = ".wh..wh..opq";

/// The permissions that are kept. No program becomes set-user-ID, and only the owner can write.
const PERMISSIONS: u32 = 0o755;

/// Unpacks a layer whose uncompressed bytes must have the digest `expected`.
pub(crate) fn unpack(reader: impl Read, expected: &Digest, root: &Path) -> Result<(), String> {
    let allowance = Cell::new(MAX_HEADER_SIZE);
    let mut reader = Hashing {
        allowance: &allowance,
        inner: decompress(BufReader::new(reader))?,
        hasher: Sha256::new(),
    };
    let mut layer = Layer {
        root,
        added: BTreeSet::new(),
    };

    // umoci does not pad the last file to a whole block. The digest still detects truncation.
    let padding = io::repeat(0).take(2 * BLOCK_SIZE);
    let mut archive = Archive::new((&mut reader).chain(padding));
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        allowance.set(entry.size().saturating_add(MAX_HEADER_SIZE));

        let target_length = entry.link_name_bytes().map_or(0, |target| target.len());
        if entry.path_bytes().len().max(target_length) > MAX_PATH {
            return Err(format!("a path is longer than {MAX_PATH} bytes"));
        }

        let name = entry.path().map_err(damaged)?.into_owned();
        layer
            .apply(&name, &mut entry)
            .map_err(|error| format!("could not unpack {name:?}: {error}"))?;
    }

    // The digest includes the padding after the last entry.
    allowance.set(u64::MAX);
    io::copy(&mut reader, &mut io::sink()).map_err(damaged)?;
    Digest::from_hasher(reader.hasher).verify(expected)
}

fn damaged(error: io::Error) -> String {
    let error = error.to_string();
    format!("the archive is damaged: {}", error.escape_debug())
}

fn decompress<'a>(mut reader: impl BufRead + 'a) -> Result<Box<dyn Read + 'a>, String> {
    let start = reader.fill_buf().map_err(damaged)?;

    if start.starts_with(GZIP_MAGIC) {
        Ok(Box::new(MultiGzDecoder::new(reader)))
    } else if start.starts_with(ZSTD_MAGIC) {
        Err("zstd compression is not supported\n\
             help: convert the image with `skopeo copy SOURCE docker-archive:FILE`"
            .to_owned())
    } else {
        Ok(Box::new(reader))
    }
}

/// A reader that hashes the bytes that pass through it.
struct Hashing<'a, R> {
    /// The number of bytes that may still be read.
    allowance: &'a Cell<u64>,
    inner: R,
    hasher: Sha256,
}

impl<R: Read> Read for Hashing<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        let remaining = self.allowance.get().checked_sub(count as u64);
        self.allowance
            .set(remaining.ok_or_else(|| io::Error::other("a header is too large"))?);

        self.hasher.update(&buffer[..count]);
        Ok(count)
    }
}

struct Layer<'a> {
    root: &'a Path,
    /// The host paths that this layer has added, with their parents. Its whiteouts spare them.
    added: BTreeSet<PathBuf>,
}

impl Layer<'_> {
    fn apply(&mut self, name: &Path, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
        let Some(path) = self.locate(name)? else {
            return Ok(());
        };
        let directory = path.parent().expect("the path is below the root");
        let file_name = path.file_name().expect("the path is below the root");

        if file_name == OPAQUE_WHITEOUT {
            return self.clear_lower_layers(directory);
        }
        if let Some(hidden) = file_name.as_bytes().strip_prefix(WHITEOUT) {
            if matches!(hidden, b"" | b"." | b"..") {
                return Err(io::Error::other("the whiteout names no file"));
            }
            return self.remove_from_lower_layers(&directory.join(OsStr::from_bytes(hidden)));
        }

        fs::create_dir_all(directory)?;
        self.create(&path, entry)?;
        for added in path.ancestors() {
            if added == self.root || !self.added.insert(added.to_owned()) {
                break;
            }
        }
        Ok(())
    }

    /// Returns the host path for a name in the layer, or `None` for the root itself. Only its last
    /// component can be a symbolic link.
    fn locate(&self, name: &Path) -> io::Result<Option<PathBuf>> {
        if name.components().any(|part| part == Component::ParentDir) {
            return Err(io::Error::other("a path must not contain `..`"));
        }
        let (Some(parent), Some(file_name)) = (name.parent(), name.file_name()) else {
            return Ok(None);
        };

        let resolved = confined::resolve(self.root, parent)?;
        let directory = self.root.join(&resolved);

        // Following a dangling link is harmless here, but only an attack on other tools needs it.
        let has_link = resolved != confined::resolve_with(parent, |_| None)?;
        if has_link && !directory.is_dir() {
            return Err(io::Error::other(format!(
                "a symbolic link leads to {:?}, which is not a directory in the image",
                Path::new("/").join(resolved)
            )));
        }
        Ok(Some(directory.join(file_name)))
    }

    fn create(&self, path: &Path, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
        let kind = entry.header().entry_type();
        if kind == EntryType::XGlobalHeader {
            return Ok(());
        }

        let mode = entry.header().mode()? & PERMISSIONS;
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        if !(kind.is_dir() && is_directory(path)) {
            remove(path)?;
        }

        // The user must be able to read and remove everything.
        match kind {
            EntryType::Directory => {
                fs::create_dir_all(path)?;
                fs::set_permissions(path, Permissions::from_mode(mode | 0o700))
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                write_file(path, mode | 0o600, entry)
            }
            EntryType::Symlink => symlink(target, path),
            EntryType::Link => match self.locate(&target)? {
                Some(original) if original.symlink_metadata().is_ok() => {
                    fs::hard_link(original, path)
                }
                _ => Err(io::Error::other(format!(
                    "the hard link's target {target:?} is not in the image"
                ))),
            },
            // The loader simulates its own devices.
            _ => Ok(()),
        }
    }

    fn remove_from_lower_layers(&self, path: &Path) -> io::Result<()> {
        if self.added.contains(path) {
            self.clear_lower_layers(path)
        } else {
            remove(path)
        }
    }

    fn clear_lower_layers(&self, directory: &Path) -> io::Result<()> {
        if is_directory(directory) {
            for entry in fs::read_dir(directory)? {
                self.remove_from_lower_layers(&entry?.path())?;
            }
        }
        Ok(())
    }
}

fn write_file(path: &Path, mode: u32, entry: &mut Entry<'_, impl Read>) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    if io::copy(entry, &mut file)? != entry.size() {
        return Err(io::Error::other("the archive is truncated"));
    }

    // The JVM and Python compare timestamps with those in their caches.
    let seconds = entry.header().mtime()?.min(u32::MAX.into());
    file.set_modified(UNIX_EPOCH + Duration::from_secs(seconds))?;
    file.set_permissions(Permissions::from_mode(mode))
}

/// Unlike `Path::is_dir`, this does not follow a symbolic link.
fn is_directory(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// Removes whatever has this path, without following symbolic links.
fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}
