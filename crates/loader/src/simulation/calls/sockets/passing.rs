//! Passes descriptors through a Unix stream socket, with control messages of the type `SCM_RIGHTS`.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::ops::Range;

use super::Peer;
use crate::simulation::linux::*;
use crate::simulation::open_files::FileId;
use crate::simulation::{Node, Outcome, require};

const HEADER_SIZE: u64 = size_of::<ControlHeader>() as u64;

/// The files that are on their way to a socket.
#[derive(Default)]
pub(super) struct PassedFiles {
    /// The number of bytes that the socket has returned so far.
    pub position: u64,
    /// The files of each message, with the positions of its bytes in the stream.
    messages: VecDeque<(Range<u64>, Vec<FileId>)>,
}

impl PassedFiles {
    /// Shortens a read, so that it ends with the next message that has files.
    pub(super) fn limit(&self, length: u64) -> u64 {
        let mut ranges = self.messages.iter().map(|(range, _)| range);
        match ranges.find(|range| range.start >= self.position) {
            Some(range) => length.min(range.end - self.position),
            None => length,
        }
    }
}

impl Node {
    /// Returns the files in the control data of a message that a Unix socket sends.
    pub(super) fn files_to_pass(
        &mut self,
        id: FileId,
        control: u64,
        length: u64,
    ) -> Outcome<Vec<FileId>> {
        let mut files = Vec::new();
        let mut offset = 0;
        while offset + HEADER_SIZE <= length {
            let header = control.wrapping_add(offset);
            let ControlHeader {
                length: size,
                level,
                kind,
            } = self.memory().get(header)?;
            require((HEADER_SIZE..=length - offset).contains(&size), EINVAL)?;

            if (level, kind) != (SOL_SOCKET, SCM_RIGHTS) {
                return Err(self.unsupported("sending credentials", EOPNOTSUPP));
            }
            if self.socket_ref(id).is_datagram() {
                return Err(self.unsupported("sending descriptors in a datagram", EOPNOTSUPP));
            }

            for index in 0..(size - HEADER_SIZE) / 4 {
                files.push(self.any_file(self.memory().get(header + HEADER_SIZE + 4 * index)?)?);
            }
            offset += size.next_multiple_of(8);
        }
        Ok(files)
    }

    /// Attaches files to the last `length` bytes that a socket has sent.
    pub(super) fn pass_files(&mut self, id: FileId, files: Vec<FileId>, length: u64) {
        let Peer::Local(peer) = self.socket_ref(id).peer else {
            return;
        };
        if files.is_empty() || length == 0 {
            return;
        }

        for &file in &files {
            self.files.hold(file);
        }
        let socket = self.socket_mut(peer);
        let end = socket.passed.position + socket.bytes.len() as u64;
        socket.passed.messages.push_back((end - length..end, files));
    }

    /// Removes the files of the messages that begin before a position of the stream.
    fn take_passed_files(&mut self, id: FileId, position: u64) -> Vec<FileId> {
        let messages = &mut self.socket_mut(id).passed.messages;
        let count = messages.partition_point(|(range, _)| range.start < position);
        messages
            .drain(..count)
            .flat_map(|(_, files)| files)
            .collect()
    }

    /// Closes the files of the messages that begin before a position of the stream.
    pub(super) fn drop_passed_files(&mut self, id: FileId, position: u64) {
        for file in self.take_passed_files(id, position) {
            self.release_file(file);
        }
    }

    /// Opens the files of the bytes that a socket has just returned, and writes their descriptors
    /// to a buffer for control data. Returns the size of the data, and whether a file did not fit.
    pub(super) fn receive_files(
        &mut self,
        id: FileId,
        control: Buffer,
        flags: u32,
    ) -> Outcome<(u64, bool)> {
        let mut descriptors = Vec::new();
        let mut is_truncated = false;
        for file in self.take_passed_files(id, self.socket_ref(id).passed.position) {
            if HEADER_SIZE + descriptors.len() as u64 + 4 > control.length {
                self.release_file(file);
                is_truncated = true;
                continue;
            }

            match self.add_descriptor(file, 0, flags & MSG_CMSG_CLOEXEC != 0) {
                Ok(fd) => descriptors.extend((fd as u32).to_le_bytes()),
                Err(_) => is_truncated = true,
            }
        }
        if descriptors.is_empty() {
            return Ok((0, is_truncated));
        }

        let size = HEADER_SIZE + descriptors.len() as u64;
        let header = ControlHeader {
            length: size,
            level: SOL_SOCKET,
            kind: SCM_RIGHTS,
        };
        let memory = self.memory_mut();
        memory.put(control.address, header)?;
        memory.write(control.address + HEADER_SIZE, &descriptors)?;
        Ok((size.next_multiple_of(8).min(control.length), is_truncated))
    }
}
