//! Reads the files that make up an image, from a directory or from a tar archive.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use tar::{Archive, EntryType};

use crate::confined;

/// The file that marks an OCI image layout.
pub(crate) const OCI_MARKER: &str = "oci-layout";

/// The maximum size of a manifest or a configuration, in bytes. Registries have the same limit.
const MAX_DOCUMENT_SIZE: u64 = 4 << 20;

/// The container of an image's manifests and layers.
pub(crate) enum Store {
    Directory(PathBuf),
    /// An archive is read in place, so that a cached image opens quickly.
    Archive(PathBuf, BTreeMap<PathBuf, Member>),
}

/// A file in an archive.
pub(crate) enum Member {
    File { offset: u64, size: u64 },
    Link(PathBuf),
}

impl Store {
    /// Returns `None` for a directory that is not an image layout.
    pub(crate) fn open(path: &Path) -> Result<Option<Store>, String> {
        if path.is_dir() {
            let store = Store::Directory(path.to_owned());
            return Ok(store.has(OCI_MARKER).then_some(store));
        }

        // The errors of the tar reader quote the damaged header, which may be any bytes.
        let members = list_members(path).map_err(|error| match error.raw_os_error() {
            Some(_) => error.to_string(),
            None => "the file is not a complete tar archive\n\
                     help: expected the uncompressed output of `docker save`"
                .to_owned(),
        })?;
        Ok(Some(Store::Archive(path.to_owned(), members)))
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.reader(name).is_ok()
    }

    pub(crate) fn reader(&self, name: &str) -> Result<impl Read + use<>, String> {
        self.find(Path::new(name))
            .map_err(|error| format!("could not read {name:?}: {error}"))
    }

    /// Reads a manifest or a configuration.
    pub(crate) fn document(&self, name: &str) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        let mut reader = self.reader(name)?.take(MAX_DOCUMENT_SIZE);
        match reader.read_to_end(&mut bytes) {
            Ok(_) => Ok(bytes),
            Err(error) => Err(format!("could not read {name:?}: {error}")),
        }
    }

    fn find(&self, name: &Path) -> io::Result<io::Take<File>> {
        let missing = || io::Error::other("the image has no such file");

        match self {
            Store::Directory(root) => {
                let path = root.join(confined::resolve(root, name)?);
                // Opening a pipe or a device could block.
                if !path.is_file() {
                    return Err(missing());
                }
                Ok(File::open(path)?.take(u64::MAX))
            }
            Store::Archive(path, members) => {
                // Old versions of Docker store a repeated layer as a link.
                let name = confined::resolve_with(name, |name| match members.get(name)? {
                    Member::Link(target) => Some(target.clone()),
                    Member::File { .. } => None,
                })?;
                let Some(&Member::File { offset, size }) = members.get(&name) else {
                    return Err(missing());
                };

                let mut file = File::open(path)?;
                file.seek(SeekFrom::Start(offset))?;
                Ok(file.take(size))
            }
        }
    }
}

fn list_members(path: &Path) -> io::Result<BTreeMap<PathBuf, Member>> {
    if !path.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let length = path.metadata()?.len();

    let mut members = BTreeMap::new();
    for entry in Archive::new(File::open(path)?).entries_with_seek()? {
        let entry = entry?;
        let (offset, size) = (entry.raw_file_position(), entry.size());
        if offset.saturating_add(size) > length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        let member = match (entry.header().entry_type(), entry.link_name()?) {
            (EntryType::Regular, _) => Member::File { offset, size },
            (EntryType::Symlink, Some(target)) => Member::Link(target.into_owned()),
            _ => continue,
        };
        members.insert(confined::resolve_with(&entry.path()?, |_| None)?, member);
    }
    Ok(members)
}
