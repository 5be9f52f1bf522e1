//! System V shared memory and semaphores; see sysvipc(7).
//!
//! A shared memory segment is an anonymous in-memory file.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use crate::disk::{Change, InodeId};
use crate::simulation::linux::*;
use crate::simulation::machine::memory::{Backing, Region};
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, USER, require};

/// The maximum size of a segment, in bytes.
const MAX_SEGMENT: u64 = 1 << 40;

/// The maximum number of semaphores in a set.
const MAX_SEMAPHORES: u64 = 32_000;

/// The maximum number of operations in one call.
const MAX_OPERATIONS: u64 = 500;

const MAX_VALUE: i32 = 32_767;

/// A node's shared memory segments and semaphore sets.
#[derive(Default)]
pub(in crate::simulation) struct SystemV {
    segments: Table<Segment>,
    sets: Table<Vec<Semaphore>>,
}

/// IPC objects, keyed by ID.
struct Table<T> {
    entries: BTreeMap<u32, Entry<T>>,
    last_id: u32,
}

struct Entry<T> {
    permissions: Permissions,
    /// The number of bytes or semaphores.
    size: u64,
    object: T,
}

struct Segment {
    inode: InodeId,
    creator: Pid,
}

#[derive(Clone, Default)]
struct Semaphore {
    value: i32,
    last_process: Pid,
    /// The adjustment to apply when each process terminates.
    undo: BTreeMap<Pid, i32>,
}

impl<T> Default for Table<T> {
    fn default() -> Table<T> {
        Table {
            entries: BTreeMap::new(),
            last_id: 0,
        }
    }
}

impl<T> Table<T> {
    /// Returns the id for a key, or `None` if the call must create an object.
    fn find(&self, key: u32, size: u64, flags: u32) -> Outcome<Option<u64>> {
        if key == IPC_PRIVATE {
            return Ok(None);
        }

        let mut entries = self.entries.iter();
        let Some((&id, entry)) = entries.find(|(_, entry)| entry.permissions.key == key) else {
            require(flags & IPC_CREAT != 0, ENOENT)?;
            return Ok(None);
        };
        require(flags & IPC_CREAT == 0 || flags & IPC_EXCL == 0, EEXIST)?;
        require(size <= entry.size, EINVAL)?;
        Ok(Some(id.into()))
    }

    fn add(&mut self, key: u32, size: u64, flags: u32, object: T) -> u64 {
        let permissions = Permissions {
            key,
            owners: [USER; 4],
            mode: flags & 0o777,
            ..Permissions::default()
        };

        self.last_id += 1;
        self.entries.insert(
            self.last_id,
            Entry {
                permissions,
                size,
                object,
            },
        );
        self.last_id.into()
    }

    fn get(&mut self, id: u32) -> Outcome<&mut Entry<T>> {
        Ok(self.entries.get_mut(&id).ok_or(EINVAL)?)
    }
}

impl Node {
    pub(super) fn shmget(&mut self, key: u32, size: u64, flags: u32) -> Outcome {
        self.require_resumed()?;
        if let Some(id) = self.system_v.segments.find(key, size, flags)? {
            return Ok(id);
        }
        require((1..=MAX_SEGMENT).contains(&size), EINVAL)?;

        // The processes share whole pages.
        let inode = self.disk.create_in_memory(0o600);
        self.disk.change(Change::Resize {
            inode,
            size: size.next_multiple_of(crate::disk::PAGE),
        });

        let creator = self.running;
        Ok(self
            .system_v
            .segments
            .add(key, size, flags, Segment { inode, creator }))
    }

    /// Describes a segment. A removed segment persists until the last process detaches it.
    fn segment(&mut self, id: u32) -> Outcome<(InodeId, SegmentStatus)> {
        let entry = self.system_v.segments.get(id)?;
        let inode = entry.object.inode;
        let mut status = SegmentStatus {
            permissions: entry.permissions,
            size: entry.size,
            creator: entry.object.creator,
            ..SegmentStatus::default()
        };

        for region in self.shared_mappings(inode) {
            status.attached += u64::from(region.users.count_ones());
        }
        require(
            status.permissions.mode & SHM_DEST == 0 || status.attached > 0,
            EINVAL,
        )?;
        Ok((inode, status))
    }

    pub(super) fn shmat(&mut self, id: u32, address: u64, flags: u32) -> Outcome {
        let (inode, status) = self.segment(id)?;
        let protection = if flags & SHM_RDONLY != 0 {
            PROT_READ
        } else {
            PROT_READ | PROT_WRITE
        };

        let placement = if address == 0 { 0 } else { MAP_FIXED_NOREPLACE };
        let range = self
            .place_mapping(address, status.size, placement)
            .map_err(|_| EINVAL)?;
        self.map_shared_file(range, address != 0, protection, inode, 0)
    }

    pub(super) fn shmdt(&mut self, address: u64) -> Outcome {
        let Some(Region {
            backing: Backing::Disk { inode, .. },
            offset: 0,
            range,
            ..
        }) = self.memory.region(address)
        else {
            return Err(EINVAL.into());
        };
        require(range.start == address, EINVAL)?;

        let mut segments = self.system_v.segments.entries.values();
        let segment = segments.find(|entry| entry.object.inode == *inode);
        self.munmap(address, segment.ok_or(EINVAL)?.size)
    }

    pub(super) fn shmctl(&mut self, id: u32, command: u32, buffer: u64) -> Outcome {
        let (_, status) = self.segment(id)?;
        match command {
            IPC_STAT => self.answer(buffer, status),
            IPC_RMID => {
                let permissions = &mut self.system_v.segments.get(id)?.permissions;
                permissions.key = IPC_PRIVATE;
                permissions.mode |= SHM_DEST;
                Ok(0)
            }
            IPC_SET | SHM_LOCK | SHM_UNLOCK => Ok(0),
            _ => Err(self.unsupported(alloc::format!("shmctl {command}"), EINVAL)),
        }
    }

    pub(super) fn semget(&mut self, key: u32, count: u64, flags: u32) -> Outcome {
        require(count <= MAX_SEMAPHORES, EINVAL)?;
        if let Some(id) = self.system_v.sets.find(key, count, flags)? {
            return Ok(id);
        }

        require(count > 0, EINVAL)?;
        let set = vec![Semaphore::default(); count as usize];
        Ok(self.system_v.sets.add(key, count, flags, set))
    }

    pub(super) fn semtimedop(&mut self, id: u32, list: u64, count: u64, timeout: u64) -> Outcome {
        require(count > 0, EINVAL)?;
        require(count <= MAX_OPERATIONS, E2BIG)?;
        let until = self.deadline(timeout)?;
        let missing = if self.thread().call.has_waited {
            EIDRM
        } else {
            EINVAL
        };

        // The operations are atomic, so apply them to a copy.
        let mut set = self
            .system_v
            .sets
            .get(id)
            .map_err(|_| missing)?
            .object
            .clone();
        let mut operations = Vec::new();
        for index in 0..count {
            let address = list.wrapping_add(index * size_of::<SemaphoreOperation>() as u64);
            let operation: SemaphoreOperation = self.memory.get(address)?;
            require(usize::from(operation.index) < set.len(), EFBIG)?;
            operations.push(operation);
        }

        for SemaphoreOperation {
            index,
            change,
            flags,
        } in operations
        {
            let (change, flags) = (i32::from(change.cast_signed()), u32::from(flags));
            let semaphore = &mut set[usize::from(index)];
            semaphore.value += change;
            semaphore.last_process = self.running;

            if semaphore.value < 0 || (change == 0 && semaphore.value != 0) {
                require(flags & IPC_NOWAIT == 0 && !self.has_passed(until), EAGAIN)?;
                return Err(self.wait_for_change(until));
            }
            require(semaphore.value <= MAX_VALUE, ERANGE)?;
            if flags & SEM_UNDO != 0 {
                *semaphore.undo.entry(self.running).or_default() -= change;
            }
        }

        self.system_v.sets.get(id)?.object = set;
        self.files.announce_change();
        Ok(0)
    }

    pub(super) fn semctl(&mut self, id: u32, index: u32, command: u32, argument: u64) -> Outcome {
        let entry = self.system_v.sets.get(id)?;
        let semaphore = entry.object.get(index as usize).ok_or(EINVAL);

        match command {
            GETVAL => return Ok(semaphore?.value as u64),
            GETPID => return Ok(semaphore?.last_process.into()),
            GETALL => {
                let values = entry.object.iter().map(|semaphore| semaphore.value as u16);
                let bytes: Vec<u8> = values.flat_map(u16::to_le_bytes).collect();
                self.memory.write(argument, &bytes)?;
            }
            IPC_STAT => {
                let status = SemaphoreStatus {
                    permissions: entry.permissions,
                    count: entry.size,
                    ..SemaphoreStatus::default()
                };
                self.memory.put(argument, status)?;
            }
            SETVAL => self.set_semaphore(id, index.into(), argument as i32)?,
            SETALL => {
                for index in 0..entry.size {
                    let value: u16 = self.memory.get(argument.wrapping_add(2 * index))?;
                    self.set_semaphore(id, index, value.into())?;
                }
            }
            IPC_RMID => {
                self.system_v.sets.entries.remove(&id);
                self.files.announce_change();
            }
            IPC_SET => {}
            _ => return Err(self.unsupported(alloc::format!("semctl {command}"), EINVAL)),
        }
        Ok(0)
    }

    fn set_semaphore(&mut self, id: u32, index: u64, value: i32) -> Outcome<()> {
        require((0..=MAX_VALUE).contains(&value), ERANGE)?;

        let set = &mut self.system_v.sets.get(id)?.object;
        *set.get_mut(index as usize).ok_or(EINVAL)? = Semaphore {
            value,
            last_process: self.running,
            undo: BTreeMap::new(),
        };
        self.files.announce_change();
        Ok(())
    }

    /// Reverts the running process's `SEM_UNDO` operations as it terminates.
    pub(super) fn undo_semaphore_operations(&mut self) {
        let sets = self.system_v.sets.entries.values_mut();
        for semaphore in sets.flat_map(|entry| &mut entry.object) {
            if let Some(change) = semaphore.undo.remove(&self.running) {
                semaphore.value = (semaphore.value + change).clamp(0, MAX_VALUE);
                self.files.announce_change();
            }
        }
    }
}
