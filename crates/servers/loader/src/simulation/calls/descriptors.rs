//! Closes, duplicates and configures file descriptors.

use alloc::format;
use alloc::vec::Vec;

use super::pipes::PIPE_SIZE;
use crate::simulation::linux::*;
use crate::simulation::open_files::{Descriptor, FileId, MAX_DESCRIPTORS, Object};
use crate::simulation::outside::Device;
use crate::simulation::{Node, Outcome, require, require_flags};

/// The flags that `F_SETFL` can change.
const CHANGEABLE_FLAGS: u32 = O_APPEND | O_NONBLOCK | O_ASYNC | O_DIRECT | O_NOATIME;

/// The size of the kernel's `struct termios`, in bytes.
const TERMIOS_SIZE: usize = 36;

impl Node {
    pub(super) fn close(&mut self, fd: i32) -> Outcome {
        let descriptor = self.process_mut().descriptors.remove(&fd).ok_or(EBADF)?;
        self.unlock_for_process(descriptor.file);
        self.release_file(descriptor.file);
        Ok(0)
    }

    /// Closes the descriptors for which `closes` returns true.
    pub(super) fn close_where(&mut self, closes: impl Fn(i32, Descriptor) -> bool) {
        let descriptors = self.process().descriptors.iter();
        let closed: Vec<i32> = descriptors
            .filter(|(fd, descriptor)| closes(**fd, **descriptor))
            .map(|(fd, _)| *fd)
            .collect();
        for fd in closed {
            self.close(fd).expect("the descriptor is open");
        }
    }

    pub(in crate::simulation) fn close_descriptors_on_exec(&mut self) {
        self.close_where(|_, descriptor| descriptor.closes_on_exec);
    }

    pub(super) fn close_range(&mut self, first: u32, last: u32, flags: u32) -> Outcome {
        require(first <= last, EINVAL)?;
        let is_in_range = |fd: i32| (first..=last).contains(&(fd as u32));

        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            self.close_where(|fd, _| is_in_range(fd));
            return Ok(0);
        }
        for (fd, descriptor) in &mut self.process_mut().descriptors {
            descriptor.closes_on_exec |= is_in_range(*fd);
        }
        Ok(0)
    }

    pub(super) fn duplicate(&mut self, fd: i32, lowest: i32, closes_on_exec: bool) -> Outcome {
        let file = self.any_file(fd)?;
        require((0..MAX_DESCRIPTORS).contains(&lowest), EINVAL)?;

        self.files.hold(file);
        self.add_descriptor(file, lowest, closes_on_exec)
    }

    pub(super) fn dup3(&mut self, from: i32, to: i32, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC)?;
        require(from != to, EINVAL)?;
        require((0..MAX_DESCRIPTORS).contains(&to), EBADF)?;
        self.any_file(from)?;

        self.close_where(|fd, _| fd == to);
        self.duplicate(from, to, flags != 0)
    }

    pub(super) fn fcntl(&mut self, fd: i32, command: u32, argument: u64) -> Outcome {
        let id = match command {
            F_DUPFD | F_DUPFD_CLOEXEC | F_GETFD | F_SETFD | F_GETFL => self.any_file(fd)?,
            _ => self.file(fd)?,
        };
        let is_pipe = matches!(self.files[id].object, Object::Pipe(_));

        match command {
            F_DUPFD => self.duplicate(fd, argument as i32, false),
            F_DUPFD_CLOEXEC => self.duplicate(fd, argument as i32, true),
            F_GETFD => Ok(self.process().descriptors[&fd].closes_on_exec.into()),
            F_SETFD => self.set_close_on_exec(fd, argument as u32 & FD_CLOEXEC != 0),
            F_GETFL => Ok(self.files[id].flags.into()),
            F_SETFL => self.set_flags(id, CHANGEABLE_FLAGS, argument as u32),
            F_GETLK | F_SETLK | F_SETLKW | F_OFD_GETLK | F_OFD_SETLK | F_OFD_SETLKW => {
                self.lock_range(id, command, argument)
            }
            F_GETPIPE_SZ | F_SETPIPE_SZ if is_pipe => Ok(PIPE_SIZE as u64),
            F_GETPIPE_SZ | F_SETPIPE_SZ => Err(EBADF.into()),
            F_SETOWN => {
                self.files[id].owner = argument as i32;
                Ok(0)
            }
            F_SETOWN_EX | F_SETSIG | F_SETLEASE | F_NOTIFY => {
                Err(self.unsupported(format!("fcntl {command:#x}"), EINVAL))
            }
            _ => Err(EINVAL.into()),
        }
    }

    pub(super) fn ioctl(&mut self, fd: i32, command: u32, argument: u64) -> Outcome {
        let id = self.file(fd)?;

        match command {
            FIOCLEX => self.set_close_on_exec(fd, true),
            FIONCLEX => self.set_close_on_exec(fd, false),
            FIONBIO | FIOASYNC => {
                let flag = if command == FIONBIO {
                    O_NONBLOCK
                } else {
                    O_ASYNC
                };
                let is_on = self.memory.get::<i32>(argument)? != 0;
                self.set_flags(id, flag, if is_on { flag } else { 0 })
            }
            FIONREAD => {
                let count = self.available_bytes(id)?;
                self.answer(argument, count as i32)
            }
            SIOCGIFNAME..=SIOCGIFINDEX if matches!(self.files[id].object, Object::Socket(_)) => {
                self.interface_ioctl(command, argument)
            }
            // The C library line-buffers terminals. For any other file, the last assertions would
            // remain in its buffer.
            TCGETS | TCGETS2
                if matches!(self.files[id].object, Object::Device(Device::Assertions)) =>
            {
                self.memory.write(argument, &[0; TERMIOS_SIZE])?;
                Ok(0)
            }
            // No other file is a terminal or supports file-system-specific requests.
            _ => Err(ENOTTY.into()),
        }
    }

    fn available_bytes(&self, id: FileId) -> Outcome {
        match &self.files[id].object {
            Object::File(file) if !self.is_directory(&file.place) => {
                Ok(self.size(&file.place).wrapping_sub(file.position))
            }
            Object::Pipe(_) => Ok(self.bytes_in_pipe(id) as u64),
            Object::Socket(socket) => socket.available_bytes(),
            _ => Err(ENOTTY.into()),
        }
    }

    fn set_close_on_exec(&mut self, fd: i32, is_on: bool) -> Outcome {
        self.process_mut()
            .descriptors
            .get_mut(&fd)
            .ok_or(EBADF)?
            .closes_on_exec = is_on;
        Ok(0)
    }

    fn set_flags(&mut self, id: FileId, mask: u32, flags: u32) -> Outcome {
        let file = &mut self.files[id];
        file.flags = file.flags & !mask | flags & mask;
        Ok(0)
    }
}
