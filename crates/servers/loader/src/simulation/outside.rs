//! The files outside a node's disk, which are read-only to the server.
//!
//! Most of them belong to the host or to a container image. Those that describe the machine or its
//! user are [simulated](super::system_files) or absent.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;

use super::linux::*;
use super::machine::kernel::{self, Descriptor};
use super::open_files::FileId;
use super::paths::{Place, join};
use super::{Node, Outcome, system_files};
use crate::disk::Disk;
use crate::protocol::{Launch, SECOND, START};

/// The maximum number of host files that a process keeps open.
const MAX_OPEN: usize = 200;

/// The directories whose host contents are hidden from the server.
const HIDDEN: [&str; 4] = ["/proc", "/sys", "/dev", "/run"];

/// The files that would tell a server about the host. MinIO, for example, refuses loopback
/// addresses if it finds that it runs in a container.
const HOST_MARKERS: [&str; 11] = [
    "/.dockerenv",
    "/.dockerinit",
    "/.flatpak-info",
    "/.singularity.d",
    "/etc/debian_chroot",
    "/etc/gai.conf",
    "/etc/hostid",
    "/etc/ld.so.preload",
    "/etc/machine-info",
    "/etc/wsl.conf",
    "/var/lib/dbus/machine-id",
];

/// A file, directory or symbolic link outside the disk.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entry {
    /// The absolute path, with symbolic links resolved.
    pub path: Vec<u8>,
    pub source: Source,
    /// The simulated inode number.
    pub number: u64,
    pub mode: u32,
    pub size: u64,
    /// The modification time, in nanoseconds since the Unix epoch.
    pub modified: i64,
}

/// Where an [`Entry`]'s contents come from.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Source {
    /// The file or directory at this host path.
    Real(Vec<u8>),
    Text(Vec<u8>),
    Link(Vec<u8>),
    Device(Device),
    /// A directory that lists only simulated files.
    Directory,
    /// An open file that has no path, such as a pipe. `readlink` returns the text.
    Descriptor {
        id: FileId,
        kind: u32,
        text: String,
    },
}

/// A character device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Device {
    Null,
    Zero,
    Random,
    /// The server's standard output and standard error.
    Output,
    /// The [`ASSERTIONS`](crate::protocol::ASSERTIONS) device.
    Assertions,
}

/// The host files that the node has seen.
#[derive(Debug)]
pub(super) struct Outside {
    /// The host directory that the server sees as `/`. It is empty for the host's own root.
    root: Vec<u8>,
    /// The paths of the [volumes](Disk::volumes).
    volumes: Vec<Vec<u8>>,
    /// Host paths, keyed by the path that the server sees.
    mounts: BTreeMap<Vec<u8>, Vec<u8>>,
    /// A lookup cache that avoids real system calls.
    entries: BTreeMap<Vec<u8>, Option<Rc<Entry>>>,
    /// Simulated replacements for host inode numbers, which differ between machines.
    numbers: BTreeMap<(u64, u64), u64>,
}

/// Strips a directory prefix, if `path` is that directory or lies below it.
fn below<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    path.strip_prefix(directory)
        .filter(|rest| matches!(rest.first(), None | Some(b'/')))
}

impl Outside {
    pub(super) fn new(launch: &Launch, disk: &Disk) -> Outside {
        let mut entries = BTreeMap::new();
        for (number, (path, bytes)) in (1 << 33..).zip(&launch.fixed_files) {
            let entry = Entry {
                path: path.clone().into(),
                number,
                mode: S_IFREG | 0o644,
                size: bytes.len() as u64,
                modified: START,
                source: Source::Text(bytes.clone()),
            };
            entries.insert(path.clone().into(), Some(Rc::new(entry)));
        }

        let mounts = launch.mounts.clone().into_iter();
        Outside {
            root: launch.root.clone().into(),
            volumes: disk.volumes().map(|(path, _)| path.to_vec()).collect(),
            mounts: mounts
                .map(|(path, real)| (path.into(), real.into()))
                .collect(),
            entries,
            numbers: BTreeMap::new(),
        }
    }

    pub(super) fn has_volume(&self, path: &[u8]) -> bool {
        self.volumes.iter().any(|volume| volume == path)
    }

    /// Lists the entries of a directory that are volumes or lead to one.
    fn names_of_volumes(&self, directory: &[u8]) -> Vec<Vec<u8>> {
        let prefix = join(directory, b"");
        let rests = self.volumes.iter();
        let rests = rests.filter_map(|volume| volume.strip_prefix(&prefix[..]));
        let names = rests.filter_map(|rest| rest.split(|&byte| byte == b'/').next());
        names.map(Vec::from).collect()
    }

    pub(super) fn has_mount(&self, path: &[u8]) -> bool {
        self.mounts.contains_key(path)
    }

    fn real_entry(&mut self, path: &[u8]) -> Option<Rc<Entry>> {
        let entry = self.examine(path).or_else(|| self.parent_of_mount(path));
        let entry = entry.map(Rc::new);
        self.entries.insert(path.to_vec(), entry.clone());
        entry
    }

    /// Returns an empty directory if the path leads to a mount point or a simulated file, but does
    /// not exist. A minimal image lacks even `/etc`.
    fn parent_of_mount(&self, path: &[u8]) -> Option<Entry> {
        let mut mounts = self.mounts.keys().chain(&self.volumes);
        let is_parent = mounts.any(|mount| below(mount, path).is_some_and(|rest| !rest.is_empty()))
            || !system_files::names_in(&String::from_utf8_lossy(path)).is_empty();

        is_parent.then(|| Entry {
            path: path.to_vec(),
            source: Source::Directory,
            number: (1 << 34) + path.len() as u64,
            mode: S_IFDIR | 0o755,
            size: 4096,
            modified: START,
        })
    }

    fn examine(&mut self, path: &[u8]) -> Option<Entry> {
        let mut mounts = self.mounts.iter();
        let mounted = mounts.find_map(|(mount, real)| Some([real, below(path, mount)?].concat()));
        let is_mounted = mounted.is_some();
        let real = mounted.unwrap_or_else(|| [&self.root, path].concat());

        let mut status = kernel::status(&real, false).ok()?;
        let mut source = None;
        if status.mode & S_IFMT == S_IFLNK {
            // The server would be unable to follow some symbolic links in a mount, so it sees their
            // targets instead.
            let target = kernel::read_link(&real).ok()?;
            if is_mounted && (target.starts_with(b"..") || target.starts_with(b"/tmp/")) {
                status = kernel::status(&real, true).ok()?;
            } else {
                source = Some(Source::Link(target));
            }
        }

        // Even a read could have side effects on a host device, pipe or socket.
        let kind = status.mode & S_IFMT;
        if ![S_IFREG, S_IFDIR, S_IFLNK].contains(&kind) {
            return None;
        }

        // The JVM and Python validate their caches against the timestamps of installed files. The
        // timestamps of the user's files depend on the checkout, and those of an image's links on
        // when it was unpacked.
        let modified = if is_mounted || kind == S_IFLNK && !self.root.is_empty() {
            START
        } else {
            status.modified * SECOND
        };
        let next = self.numbers.len() as u64 + 1;
        Some(Entry {
            path: path.to_vec(),
            source: source.unwrap_or(Source::Real(real)),
            number: *self.numbers.entry(status.identity).or_insert(next),
            mode: kind
                | if status.mode & 0o100 != 0 {
                    0o755
                } else {
                    0o644
                },
            size: if kind == S_IFDIR { 4096 } else { status.size },
            modified: if kind == S_IFDIR { START } else { modified },
        })
    }
}

impl Node {
    /// Looks up an absolute path that contains no symbolic links.
    pub(super) fn outside_entry(&mut self, path: &[u8]) -> Outcome<Option<Rc<Entry>>> {
        // Only host files are cached.
        if let Some(entry) = self.outside.entries.get(path) {
            return Ok(entry.clone());
        }

        let is_hidden = HIDDEN
            .iter()
            .chain(&HOST_MARKERS)
            .any(|directory| below(path, directory.as_bytes()).is_some());
        let may_be_fixed = is_hidden || path.starts_with(b"/etc/") || path.starts_with(b"/var/");
        let source = match str::from_utf8(path) {
            Ok(path) if may_be_fixed => match self.process_file(path) {
                Some(source) => Some(source),
                None => self.system_file(path)?,
            },
            _ => None,
        };

        let Some(source) = source else {
            return Ok(if is_hidden {
                None
            } else {
                self.outside.real_entry(path)
            });
        };
        let (mode, size) = match &source {
            Source::Text(text) => (S_IFREG | 0o444, text.len()),
            Source::Link(target) => (S_IFLNK | 0o777, target.len()),
            Source::Device(_) => (S_IFCHR | 0o666, 0),
            Source::Descriptor { kind, .. } => (kind | 0o600, 0),
            Source::Directory | Source::Real(_) => (S_IFDIR | 0o555, 0),
        };
        let number = path.iter().fold(0_u32, |hash, &byte| {
            hash.wrapping_mul(131).wrapping_add(byte.into())
        });

        Ok(Some(Rc::new(Entry {
            path: path.to_vec(),
            source,
            number: u64::from(number) + (1 << 32),
            mode,
            size: size as u64,
            modified: START,
        })))
    }

    /// Returns a directory's entries, sorted by name.
    pub(super) fn list_outside(&mut self, directory: &Entry) -> Outcome<Vec<(Vec<u8>, Place)>> {
        let path = String::from_utf8_lossy(&directory.path);
        let mut names = match &directory.source {
            Source::Real(path) => {
                let descriptor = Descriptor::open(path)?;
                let names = descriptor.list();
                descriptor.close();
                names?
            }
            _ => {
                let names = self.list_process_files(&path);
                names.into_iter().map(String::into_bytes).collect()
            }
        };

        names.extend(system_files::names_in(&path).into_iter().map(Vec::from));
        names.extend(self.outside.names_of_volumes(&directory.path));
        names.retain(|name| name != b"." && name != b"..");
        names.sort_unstable();
        names.dedup();

        let mut entries = Vec::new();
        for name in names {
            let path = join(&directory.path, &name);
            let place = if self.outside.has_volume(&path) {
                self.place_at(&path)?
            } else {
                self.outside_entry(&path)?.map(Place::Outside)
            };
            entries.extend(place.map(|place| (name, place)));
        }
        Ok(entries)
    }

    /// Returns a host file descriptor, which is valid until the next call to this function.
    pub(super) fn open_host_file(&mut self, path: &[u8]) -> Outcome<Descriptor> {
        if let Some(descriptor) = self.host_files.get(path) {
            return Ok(*descriptor);
        }
        self.control.report_file(path, false);

        let open = &mut self.host_files;
        if open.len() == MAX_OPEN {
            for descriptor in core::mem::take(open).into_values() {
                descriptor.close();
            }
        }
        let descriptor = Descriptor::open(path)?;
        open.insert(path.to_vec(), descriptor);
        Ok(descriptor)
    }
}
