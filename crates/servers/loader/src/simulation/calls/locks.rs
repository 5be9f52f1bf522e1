//! File locks: `flock`, and both kinds of `fcntl` lock.
//!
//! Locks are not stored on disk, so they disappear when the node stops.

use alloc::vec::Vec;
use core::ops::Range;

use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::paths::Place;
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, require};

/// The end offset of a lock that extends to end of file, however large the file grows.
const FOREVER: u64 = 1 << 63;

/// A locked range of a file.
#[derive(Clone, Debug)]
pub(in crate::simulation) struct Lock {
    place: Place,
    owner: Owner,
    range: Range<u64>,
    is_exclusive: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Owner {
    /// A `flock` lock, which does not conflict with the other kinds.
    Flock(FileId),
    File(FileId),
    Process(Pid),
}

impl Lock {
    fn conflicts_with(&self, other: &Lock) -> bool {
        self.place == other.place
            && self.owner != other.owner
            && matches!(self.owner, Owner::Flock(_)) == matches!(other.owner, Owner::Flock(_))
            && (self.is_exclusive || other.is_exclusive)
            && self.range.start < other.range.end
            && other.range.start < self.range.end
    }
}

impl Node {
    pub(super) fn flock(&mut self, fd: i32, operation: u32) -> Outcome {
        let kind = operation & !LOCK_NB;
        require(matches!(kind, LOCK_SH | LOCK_EX | LOCK_UN), EINVAL)?;
        let owner = Owner::Flock(self.file(fd)?);
        let Some(place) = self.place_of(fd)? else {
            return Ok(0);
        };

        // Linux releases the old lock before acquiring the new one.
        let lock = Lock {
            place,
            owner,
            range: 0..FOREVER,
            is_exclusive: kind == LOCK_EX,
        };
        self.unlock(&lock);
        if kind == LOCK_UN {
            Ok(0)
        } else {
            self.lock(lock, operation & LOCK_NB == 0)
        }
    }

    /// Emulates an `fcntl` locking command for the `struct flock` at `address`.
    pub(super) fn lock_range(&mut self, id: FileId, command: u32, address: u64) -> Outcome {
        let request: RangeLock = self.memory.get(address)?;
        let kind = u32::from(request.kind);
        let Object::File(file) = &self.files[id].object else {
            return Err(EINVAL.into());
        };

        let base = match u32::from(request.whence) {
            SEEK_SET => 0,
            SEEK_CUR => file.position,
            SEEK_END => self.size(&file.place),
            _ => return Err(EINVAL.into()),
        };
        let start = base.checked_add_signed(request.start).ok_or(EINVAL)?;
        let end = if request.length == 0 {
            FOREVER
        } else {
            start.checked_add_signed(request.length).ok_or(EINVAL)?
        };

        let is_of_file = matches!(command, F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW);
        require(!is_of_file || request.pid == 0, EINVAL)?;
        let lock = Lock {
            place: file.place.clone(),
            owner: if is_of_file {
                Owner::File(id)
            } else {
                Owner::Process(self.running)
            },
            range: start.min(end)..start.max(end),
            is_exclusive: kind == F_WRLCK,
        };

        match (command, kind) {
            (F_GETLK | F_OFD_GETLK, F_RDLCK | F_WRLCK) => self.describe_conflict(&lock, address),
            (F_GETLK | F_OFD_GETLK, _) => Err(EINVAL.into()),
            (_, F_RDLCK | F_WRLCK) => {
                let file = &self.files[id];
                require(
                    if lock.is_exclusive {
                        file.is_writable()
                    } else {
                        file.is_readable()
                    },
                    EBADF,
                )?;
                self.lock(lock, matches!(command, F_SETLKW | F_OFD_SETLKW))
            }
            (_, F_UNLCK) => {
                self.unlock(&lock);
                Ok(0)
            }
            _ => Err(EINVAL.into()),
        }
    }

    fn describe_conflict(&mut self, wanted: &Lock, address: u64) -> Outcome {
        let Some(lock) = self.locks.iter().find(|lock| lock.conflicts_with(wanted)) else {
            return self.answer(address, F_UNLCK as u16);
        };

        let kind = if lock.is_exclusive { F_WRLCK } else { F_RDLCK };
        let length = if lock.range.end == FOREVER {
            0
        } else {
            lock.range.end - lock.range.start
        };
        let pid = if let Owner::Process(pid) = lock.owner {
            pid
        } else {
            u32::MAX
        };
        let conflict = RangeLock {
            kind: kind as u16,
            start: lock.range.start.cast_signed(),
            length: length.cast_signed(),
            pid,
            ..RangeLock::default()
        };
        self.answer(address, conflict)
    }

    fn lock(&mut self, lock: Lock, waits: bool) -> Outcome {
        if self.locks.iter().any(|other| other.conflicts_with(&lock)) {
            return Err(if waits {
                self.wait_for_change(None)
            } else {
                EAGAIN.into()
            });
        }

        self.unlock(&lock);
        self.locks.push(lock);
        Ok(0)
    }

    /// Removes a range from its owner's locks.
    fn unlock(&mut self, removed: &Lock) {
        let mut kept = Vec::new();
        for lock in core::mem::take(&mut self.locks) {
            if lock.place != removed.place || lock.owner != removed.owner {
                kept.push(lock);
                continue;
            }

            let before = lock.range.start..lock.range.end.min(removed.range.start);
            let after = lock.range.start.max(removed.range.end)..lock.range.end;
            for range in [before, after]
                .into_iter()
                .filter(|range| !range.is_empty())
            {
                kept.push(Lock {
                    range,
                    ..lock.clone()
                });
            }
            self.files.announce_change();
        }
        self.locks = kept;
    }

    /// Releases an open file description's locks when it is closed.
    pub(in crate::simulation) fn unlock_file(&mut self, id: FileId) {
        self.remove_locks(|lock| lock.owner == Owner::Flock(id) || lock.owner == Owner::File(id));
    }

    /// Releases the process's locks on a file, as POSIX requires on every `close`.
    pub(super) fn unlock_for_process(&mut self, id: FileId) {
        if let Object::File(file) = &self.files[id].object
            && self.files[id].flags & O_PATH == 0
        {
            let (place, owner) = (file.place.clone(), Owner::Process(self.running));
            self.remove_locks(|lock| lock.owner == owner && lock.place == place);
        }
    }

    fn remove_locks(&mut self, ends: impl Fn(&Lock) -> bool) {
        if self.locks.iter().any(&ends) {
            self.locks.retain(|lock| !ends(lock));
            self.files.announce_change();
        }
    }
}
