//! Reads from and writes to any file descriptor.

use alloc::vec;
use alloc::vec::Vec;

use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::outside::Device;
use crate::simulation::{Node, Outcome, require};

/// The maximum number of buffers in one call.
const MAX_BUFFERS: u64 = 1024;

/// The maximum number of bytes that a device returns, or that `sendfile` sends, in one call.
const MAX_CHUNK: u64 = 1 << 20;

pub(super) fn total_length(buffers: &[Buffer]) -> u64 {
    buffers
        .iter()
        .fold(0, |sum, buffer| sum.saturating_add(buffer.length))
}

/// Returns the buffers for at most `length` bytes after the first `start` bytes.
pub(super) fn part_of(buffers: &[Buffer], mut start: u64, mut length: u64) -> Vec<Buffer> {
    let mut parts = Vec::new();
    for buffer in buffers {
        let skipped = buffer.length.min(start);
        let taken = length.min(buffer.length - skipped);
        parts.push(Buffer::new(buffer.address.wrapping_add(skipped), taken));

        start -= skipped;
        length -= taken;
    }
    parts
}

impl Node {
    /// Reads a list of `struct iovec`.
    pub(super) fn buffers(&self, list: u64, count: u64) -> Outcome<Vec<Buffer>> {
        require(count <= MAX_BUFFERS, EINVAL)?;

        let mut buffers = Vec::new();
        for index in 0..count {
            let address = list.wrapping_add(size_of::<Buffer>() as u64 * index);
            buffers.push(self.memory.get(address)?);
        }
        Ok(buffers)
    }

    pub(super) fn gather(&self, buffers: &[Buffer]) -> Outcome<Vec<u8>> {
        let mut bytes = Vec::new();
        for &Buffer { address, length } in buffers {
            bytes.extend_from_slice(self.memory.bytes(address, length)?);
        }
        Ok(bytes)
    }

    /// Fills the buffers with bytes. Returns the number of bytes that fit.
    pub(super) fn scatter(&mut self, buffers: &[Buffer], bytes: &[u8]) -> Outcome {
        let mut rest = bytes;
        for &Buffer { address, length } in buffers {
            let (part, next) = rest.split_at(rest.len().min(length as usize));
            self.memory.write(address, part)?;
            rest = next;
        }
        Ok((bytes.len() - rest.len()) as u64)
    }

    /// Reads at the given offset, or else at the current file offset.
    pub(super) fn read(&mut self, fd: i32, buffers: &[Buffer], offset: Option<u64>) -> Outcome {
        require(offset.unwrap_or(0) as i64 >= 0, EINVAL)?;
        let id = self.call_file(fd)?;
        self.check_offset(id, offset)?;
        require(self.files[id].is_readable(), EBADF)?;

        let length = total_length(buffers);
        let bytes = match self.files[id].object {
            Object::File(_) => self.read_file(id, length, offset)?,
            Object::Device(Device::Zero) => vec![0; length.min(MAX_CHUNK) as usize],
            Object::Device(Device::Random) => self.random_bytes(length.min(MAX_CHUNK) as usize),
            Object::Device(Device::Null | Device::Output | Device::Assertions) => Vec::new(),
            Object::Pipe(_) => self.read_pipe(id, length)?,
            Object::Event(_) | Object::Timer(_) => self.read_counter(id, length)?,
            Object::Signals(set) => self.read_signals(id, set, length)?,
            Object::Socket(_) if length == 0 => Vec::new(),
            Object::Socket(_) => return self.recvfrom(fd, buffers, 0, 0, 0),
            Object::Epoll(_) => return Err(EINVAL.into()),
        };
        self.scatter(buffers, &bytes)
    }

    /// Writes at the given offset, or else at the current file offset.
    pub(super) fn write(&mut self, fd: i32, buffers: &[Buffer], offset: Option<u64>) -> Outcome {
        require(offset.unwrap_or(0) as i64 >= 0, EINVAL)?;
        let id = self.call_file(fd)?;
        self.check_offset(id, offset)?;
        require(self.files[id].is_writable(), EBADF)?;

        if let Object::Socket(_) = self.files[id].object {
            return self.sendto(fd, buffers, 0, 0, 0);
        }

        let bytes = self.gather(buffers)?;

        // Runtimes report their crashes on standard error, wherever it goes.
        let object = &self.files[id].object;
        if fd == 2 && matches!(object, Object::File(_) | Object::Device(Device::Null)) {
            self.control.add_redirected(&bytes);
        }
        self.write_bytes(id, bytes, offset)
    }

    /// Like `write`, but an empty write neither sends a datagram nor reports a socket error.
    pub(super) fn writev(&mut self, fd: i32, buffers: &[Buffer]) -> Outcome {
        if total_length(buffers) > 0 {
            return self.write(fd, buffers, None);
        }

        require(self.files[self.file(fd)?].is_writable(), EBADF)?;
        Ok(0)
    }

    fn write_bytes(&mut self, id: FileId, bytes: Vec<u8>, offset: Option<u64>) -> Outcome {
        self.mix_bytes(&bytes);

        match self.files[id].object {
            Object::File(_) => self.write_file(id, bytes, offset),
            Object::Device(device) => {
                match device {
                    Device::Output => self.control.print(&bytes),
                    Device::Assertions => self.control.add_assertions(&bytes),
                    Device::Null | Device::Zero | Device::Random => {}
                }
                Ok(bytes.len() as u64)
            }
            Object::Pipe(_) => self.write_pipe(id, &bytes),
            Object::Event(_) => self.write_event(id, &bytes),
            Object::Socket(_) => self.send(id, bytes),
            Object::Timer(_) | Object::Signals(_) | Object::Epoll(_) => Err(EINVAL.into()),
        }
    }

    fn check_offset(&self, id: FileId, offset: Option<u64>) -> Outcome<()> {
        let has_offsets = matches!(self.files[id].object, Object::File(_) | Object::Device(_));
        require(offset.is_none() || has_offsets, ESPIPE)
    }

    pub(super) fn sendfile(
        &mut self,
        to: i32,
        from: i32,
        offset_address: u64,
        count: u64,
    ) -> Outcome {
        let offset = self.memory.get_optional::<u64>(offset_address)?;
        let source = self.file(from)?;
        require(self.files[source].is_readable(), EBADF)?;
        self.check_offset(source, offset)?;
        require(offset.unwrap_or(0) as i64 >= 0, EINVAL)?;
        let target = self.call_file(to)?;
        require(self.files[target].is_writable(), EBADF)?;

        let Object::File(file) = &self.files[source].object else {
            return Err(EINVAL.into());
        };
        require(
            !self.is_directory(&file.place) && self.files[target].flags & O_APPEND == 0,
            EINVAL,
        )?;

        // Update the file offset only after the write, which may block.
        let start = offset.unwrap_or(file.position);
        let bytes = self.read_file(source, count.min(MAX_CHUNK), Some(start))?;
        let sent = if bytes.is_empty() {
            0
        } else {
            self.write_bytes(target, bytes, None)?
        };

        match offset {
            Some(_) => self.memory.put(offset_address, start + sent)?,
            None => self.file_mut(source).position = start + sent,
        }
        Ok(sent)
    }
}
