//! Disk faults injected by a schedule.
//!
//! Every function takes the inode being operated on, because in-memory files are immune to faults.

use super::linux::*;
use super::process::Pid;
use super::thread::Wait;
use super::{Node, Outcome, Stop};
use crate::disk::{Disk, InodeId};
use crate::protocol::{Ending, Report};

/// The pending disk faults.
#[derive(Debug, Default)]
pub(super) struct DiskFaults {
    /// Whether the next operation that needs the device fails.
    pub fails: bool,
    pub is_full: bool,
    /// The operation before which the node crashes, counting the next one as 1.
    pub crash_at: Option<u8>,
    /// The duration of the next sync, in nanoseconds.
    pub slow_sync: Option<i64>,
    /// The threads blocked in a slow sync, with their completion times.
    held: alloc::collections::BTreeMap<Pid, i64>,
    /// When the last slow AIO sync completes.
    slow_aio_end: Option<i64>,
}

impl Node {
    /// Marks the start of a call that modifies the disk. The node may crash here.
    pub(super) fn begin_disk_operation(&mut self, inode: InodeId) -> Outcome<()> {
        self.require_resumed()?;

        match self.disk_faults.crash_at {
            _ if Disk::is_in_memory(inode) => {}
            Some(..=1) => self.end(Ending::Crash),
            Some(count) => self.disk_faults.crash_at = Some(count - 1),
            None => {}
        }

        self.update_disk_time();
        Ok(())
    }

    /// Marks the start of a write, sync or file creation. These operations can also fail.
    pub(super) fn begin_disk_write(&mut self, inode: InodeId) -> Outcome<()> {
        self.begin_disk_operation(inode)?;
        if !Disk::is_in_memory(inode) && core::mem::take(&mut self.disk_faults.fails) {
            self.control.report(Report::DiskFailed);
            return Err(EIO.into());
        }
        Ok(())
    }

    /// Fails if the disk is full.
    pub(super) fn require_space(&mut self, inode: InodeId) -> Outcome<()> {
        if self.disk_faults.is_full && !Disk::is_in_memory(inode) {
            self.control.report(Report::DiskFailed);
            return Err(ENOSPC.into());
        }
        Ok(())
    }

    /// Blocks the current thread if the disk is slow. Other threads keep running.
    pub(super) fn wait_for_slow_disk(&mut self, inode: InodeId) -> Outcome<()> {
        if Disk::is_in_memory(inode) {
            return Ok(());
        }

        let id = self.thread().id;
        let faults = &mut self.disk_faults;
        if let Some(duration) = faults.slow_sync.take() {
            faults.held.insert(id, self.clock.now + duration);
            self.control.report(Report::Held { duration });
        }

        match faults.held.get(&id) {
            Some(&end) if end > self.clock.now => Err(Stop::Wait(Wait::Disk, Some(end))),
            _ => Ok(()),
        }
    }

    /// Marks the start of an asynchronous sync. Returns whether it is slow.
    pub(super) fn begin_slow_aio(&mut self, inode: InodeId) -> bool {
        if Disk::is_in_memory(inode) {
            return false;
        }
        let Some(duration) = self.disk_faults.slow_sync.take() else {
            return false;
        };

        self.disk_faults.slow_aio_end = Some(self.clock.now + duration);
        self.control.report(Report::Held { duration });
        true
    }

    /// Returns the time at which the delayed AIO requests complete, if it is in the future.
    pub(super) fn slow_aio_deadline(&self) -> Option<i64> {
        self.disk_faults
            .slow_aio_end
            .filter(|&end| end > self.clock.now)
    }

    pub(super) fn wait_for_slow_aio(&self) -> Stop {
        Stop::Wait(
            Wait::Disk,
            Some(self.slow_aio_deadline().unwrap_or(self.clock.now)),
        )
    }

    pub(super) fn update_disk_time(&mut self) {
        self.disk
            .set_time(self.clock.now + self.clock.lag, self.clock.wall());
    }
}
