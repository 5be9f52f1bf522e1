//! Flags and structures for System V shared memory and semaphores.

use crate::simulation::machine::plain::structure;

pub(crate) const IPC_PRIVATE: u32 = 0;
pub(crate) const IPC_CREAT: u32 = 0o1000;
pub(crate) const IPC_EXCL: u32 = 0o2000;
pub(crate) const IPC_NOWAIT: u32 = 0o4000;

pub(crate) const IPC_RMID: u32 = 0;
pub(crate) const IPC_SET: u32 = 1;
pub(crate) const IPC_STAT: u32 = 2;

pub(crate) const SHM_LOCK: u32 = 11;
pub(crate) const SHM_UNLOCK: u32 = 12;
pub(crate) const SHM_DEST: u32 = 0o1000;
pub(crate) const SHM_RDONLY: u32 = 0o10000;

pub(crate) const GETPID: u32 = 11;
pub(crate) const GETVAL: u32 = 12;
pub(crate) const GETALL: u32 = 13;
pub(crate) const SETVAL: u32 = 16;
pub(crate) const SETALL: u32 = 17;
pub(crate) const SEM_UNDO: u32 = 0x1000;

structure! {
    /// `struct ipc_perm`.
    struct Permissions {
        key: u32,
        owners: [u32; 4],
        mode: u32,
        unused: [u64; 3],
    }

    /// `struct shmid_ds`.
    struct SegmentStatus {
        permissions: Permissions,
        size: u64,
        times: [u64; 3],
        creator: u32,
        last_process: u32,
        attached: u64,
        unused: [u64; 2],
    }

    /// `struct semid_ds`.
    struct SemaphoreStatus {
        permissions: Permissions,
        times: [u64; 4],
        count: u64,
        unused: [u64; 2],
    }

    /// `struct sembuf`.
    struct SemaphoreOperation {
        index: u16,
        change: u16,
        flags: u16,
    }
}
