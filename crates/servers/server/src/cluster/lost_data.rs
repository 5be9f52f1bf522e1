//! Explains which files a power failure has damaged.
//!
//! ```text
//! note: n1 lost power after 0.5 simulated seconds:
//!   /node/id lost 2 unsynced bytes from the bootstrap, and is now empty
//! ```
//!
//! Disks are cheap to clone, so a crash only keeps its two states. They are compared if a check fails.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::disk::{Content, Disk, InodeId, Kind, PAGE, ROOTS};
use modelfuzz_loader::protocol::SECOND;

/// The number of files that one note lists.
const MAX_FILES: usize = 8;

/// A settling time after which the files of the first start have been written back, in seconds.
const SAFE_SETTLE_SECONDS: i64 = 36;

/// A crash that may have lost unsynced data.
#[derive(Clone, Debug)]
pub(crate) struct PowerFailure {
    pub node: NodeId,
    /// The cluster's time, in nanoseconds since 1970.
    pub time: i64,
    pub before: Disk,
    pub after: Disk,
}

/// The end of a node's bootstrap. Times are in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bootstrap<'a> {
    pub disk: &'a Disk,
    pub time: i64,
    pub settle_time: i64,
}

/// What has happened to a path. Servers rarely expect a damaged file, so that sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    Data { bytes: u64, is_empty: bool },
    Truncation { size: u64 },
    Replacement,
    Creation,
    Removal,
}

#[derive(Debug)]
struct DamagedFile {
    path: String,
    loss: Loss,
    /// Whether the server has not touched the file since the bootstrap.
    is_from_bootstrap: bool,
}

impl PowerFailure {
    /// Returns the note for a failure report, unless no file has changed.
    pub(crate) fn describe(&self, bootstrap: Bootstrap<'_>) -> Option<String> {
        let mut files = self.damaged_files(bootstrap.disk);
        files.sort_by_key(|file| (!file.is_from_bootstrap, file.loss));
        let has_bootstrap_file = files.first()?.is_from_bootstrap;

        let seconds = (self.time - bootstrap.time) as f64 / SECOND as f64;
        let mut note = format!(
            "{} lost power after {seconds:.1} simulated seconds:",
            self.node
        );
        for file in files.iter().take(MAX_FILES) {
            note += &format!("\n  {}", file.describe());
        }
        if files.len() > MAX_FILES {
            note += &format!("\n  and {} more", files.len() - MAX_FILES);
        }

        if has_bootstrap_file && bootstrap.settle_time < SAFE_SETTLE_SECONDS * SECOND {
            note += &format!(
                "\nhelp: to search past the files that the first start does not sync, set \
                 `bootstrap.settle_time = \"{SAFE_SETTLE_SECONDS}s\"`"
            );
        }
        Some(note)
    }

    fn damaged_files(&self, bootstrap: &Disk) -> Vec<DamagedFile> {
        let [first, before, after] = [bootstrap, &self.before, &self.after].map(list_paths);

        let mut files = Vec::new();
        for path in BTreeSet::from_iter(before.keys().chain(after.keys())) {
            let inode = before.get(path);
            let loss = match (inode, after.get(path)) {
                (Some(old), Some(new)) if old == new => self.lost_content(*old),
                (Some(_), Some(_)) => Some(Loss::Replacement),
                (Some(_), None) => Some(Loss::Creation),
                (None, _) => Some(Loss::Removal),
            };
            let Some(loss) = loss else {
                continue;
            };

            // A path that is missing on both disks may still have existed in between.
            let is_from_bootstrap = first.get(path) == inode
                && inode.is_some_and(|id| bootstrap.inode(*id) == self.before.inode(*id));
            files.push(DamagedFile {
                path: path.clone(),
                loss,
                is_from_bootstrap,
            });
        }
        files
    }

    /// Compares the contents of an inode that has survived.
    fn lost_content(&self, inode: InodeId) -> Option<Loss> {
        let Kind::File { content: before } = &self.before.inode(inode).kind else {
            return None;
        };
        let after = self.after.content(inode);
        if before == after {
            return None;
        }

        let size = after.size();
        if size > before.size() {
            return Some(Loss::Truncation { size });
        }

        let bytes = before.size() - size + count_differences(before, after);
        (bytes > 0).then_some(Loss::Data {
            bytes,
            is_empty: size == 0,
        })
    }
}

impl DamagedFile {
    fn describe(&self) -> String {
        let (what, result) = match self.loss {
            Loss::Data { bytes, is_empty } => {
                let result = if is_empty { ", and is now empty" } else { "" };
                (
                    format!("{bytes} unsynced {}", unit(bytes)),
                    result.to_owned(),
                )
            }
            Loss::Truncation { size } => (
                "an unsynced truncation".to_owned(),
                format!(", and now has {size} {}", unit(size)),
            ),
            Loss::Replacement => (
                "an unsynced replacement".to_owned(),
                ", and is an older file again".to_owned(),
            ),
            Loss::Creation => (
                "its unsynced directory entry".to_owned(),
                ", and is gone".to_owned(),
            ),
            Loss::Removal => (
                "an unsynced removal or rename".to_owned(),
                ", and exists again".to_owned(),
            ),
        };

        let origin = if self.is_from_bootstrap {
            " from the bootstrap"
        } else {
            ""
        };
        format!("{} lost {what}{origin}{result}", self.path)
    }
}

fn unit(bytes: u64) -> &'static str {
    if bytes == 1 { "byte" } else { "bytes" }
}

/// Returns the inode of each path that is stored on a disk.
fn list_paths(disk: &Disk) -> BTreeMap<String, InodeId> {
    let mut pending = Vec::new();
    for (path, root) in ROOTS {
        if !Disk::is_in_memory(root) {
            pending.push((path.escape_ascii().to_string(), root));
        }
    }

    let mut paths = BTreeMap::new();
    while let Some((path, inode)) = pending.pop() {
        for (name, child) in disk.entries(inode).into_iter().flatten() {
            let child_path = if Disk::is_volume(name) {
                name.escape_ascii().to_string()
            } else {
                format!("{path}/{}", name.escape_ascii())
            };
            pending.push((child_path, *child));
        }
        paths.insert(path, inode);
    }
    paths
}

/// Counts the bytes that differ, up to the end of the shorter file. Holes take no time.
fn count_differences(one: &Content, other: &Content) -> u64 {
    let size = one.size().min(other.size());
    let parts = one.parts(0..size).chain(other.parts(0..size));

    let mut count = 0;
    for offset in BTreeSet::from_iter(parts.map(|(offset, _)| offset)) {
        let (one, other) = (one.read(offset, PAGE), other.read(offset, PAGE));
        if one != other {
            count += one.iter().zip(&other).filter(|(a, b)| a != b).count() as u64;
        }
    }
    count
}
