//! `signalfd` file descriptors, from which a thread reads its pending signals.

use alloc::vec::Vec;

use super::signals::UNBLOCKABLE;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, require, require_flags};

const RECORD_SIZE: usize = size_of::<SignalRecord>();

impl Node {
    pub(super) fn signalfd4(&mut self, fd: i32, set: u64, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC | O_NONBLOCK)?;
        let set = self.memory.get::<u64>(set)? & !UNBLOCKABLE;
        if fd == -1 {
            return self.add_file(Object::Signals(set), O_RDWR | flags);
        }

        let id = self.file(fd)?;
        let Object::Signals(own) = &mut self.files[id].object else {
            return Err(EINVAL.into());
        };
        *own = set;
        self.files.notify(id, EPOLLIN);
        Ok(fd as u64)
    }

    pub(super) fn read_signals(&mut self, id: FileId, set: u64, length: u64) -> Outcome<Vec<u8>> {
        require(length >= RECORD_SIZE as u64, EINVAL)?;

        let mut bytes = Vec::new();
        while (bytes.len() + RECORD_SIZE) as u64 <= length
            && let Some(info) = self.take_signal(set)
        {
            let info = info.to_signal_info();
            let record = SignalRecord {
                signal: info.signal,
                code: info.code,
                pid: info.address as u32,
                user: (info.address >> 32) as u32,
                status: info.status,
                ..SignalRecord::default()
            };
            bytes.extend(record.as_bytes());
        }

        if bytes.is_empty() {
            return Err(self.wait_for_file(id, None));
        }
        Ok(bytes)
    }

    /// Wakes any of a process's threads that may be waiting for a signal or for a child to exit.
    pub(super) fn announce_signal(&mut self, pid: Pid, signal: u32) {
        let process = self.processes.get_mut(&pid).expect("the process exists");
        process.last_change = self.files.next_change();

        let mut readers = Vec::new();
        for descriptor in process.descriptors.values() {
            let object = &self.files[descriptor.file].object;
            if matches!(object, Object::Signals(set) if set >> (signal - 1) & 1 != 0) {
                readers.push(descriptor.file);
            }
        }

        for id in readers {
            self.files.notify(id, EPOLLIN);
        }
    }
}
