//! Passes file descriptors and credentials over a Unix socket as ancillary data.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::ops::Range;

use super::Peer;
use crate::simulation::linux::*;
use crate::simulation::machine::plain::Plain;
use crate::simulation::open_files::FileId;
use crate::simulation::process::Pid;
use crate::simulation::{Node, Outcome, USER, require};

const HEADER_SIZE: u64 = size_of::<ControlHeader>() as u64;

/// The files in flight to a socket.
#[derive(Default)]
pub(super) struct PassedFiles {
    /// The number of bytes that the socket has returned so far. `SOCK_SEQPACKET` counts messages.
    pub position: u64,
    /// Each message's byte range in the stream, with its attached files.
    messages: VecDeque<(Range<u64>, Vec<FileId>)>,
}

impl PassedFiles {
    /// Shortens a read so that it stops after the next message that carries files.
    pub(super) fn limit(&self, length: u64) -> u64 {
        let mut ranges = self.messages.iter().map(|(range, _)| range);
        match ranges.find(|range| range.start >= self.position) {
            Some(range) => length.min(range.end - self.position),
            None => length,
        }
    }
}

/// Returns `struct ucred` for a process.
pub(super) fn credentials(pid: Pid) -> Vec<u8> {
    let credentials = Credentials {
        pid,
        user: USER,
        group: USER,
    };
    credentials.as_bytes().to_vec()
}

/// Appends a control message to a buffer limited to `capacity` bytes. Returns whether it fits
/// completely.
fn add_control_message(data: &mut Vec<u8>, capacity: u64, kind: u32, value: &[u8]) -> bool {
    let space = capacity - data.len() as u64;
    let size = HEADER_SIZE + value.len() as u64;
    if space >= HEADER_SIZE {
        let header = ControlHeader {
            length: size.min(space),
            level: SOL_SOCKET,
            kind,
        };
        data.extend(header.as_bytes());
        data.extend(value);
        data.resize(data.len().next_multiple_of(8).min(capacity as usize), 0);
    }
    size <= space
}

impl Node {
    /// Returns the files in the ancillary data of an outgoing Unix socket message.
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
            } = self.memory.get(header)?;
            require((HEADER_SIZE..=length - offset).contains(&size), EINVAL)?;
            offset += size.next_multiple_of(8);

            // A process may send only its own credentials, and the receiver gets those anyway.
            if level != SOL_SOCKET || kind == SCM_CREDENTIALS {
                continue;
            }
            require(kind == SCM_RIGHTS, EINVAL)?;
            if self.socket_ref(id).is_datagram() {
                return Err(self.unsupported("sending descriptors in a datagram", EOPNOTSUPP));
            }

            for index in 0..(size - HEADER_SIZE) / 4 {
                files.push(self.any_file(self.memory.get(header + HEADER_SIZE + 4 * index)?)?);
            }
        }
        Ok(files)
    }

    /// Attaches files to the last `length` bytes that a socket has sent.
    pub(super) fn pass_files(&mut self, id: FileId, files: Vec<FileId>, length: u64) {
        let Peer::Local(peer) = self.socket_ref(id).peer else {
            return;
        };
        let is_stream = self.socket_ref(id).kind == SOCK_STREAM;
        let length = if is_stream { length } else { 1 };
        if files.is_empty() || length == 0 {
            return;
        }

        for &file in &files {
            self.files.hold(file);
        }
        let socket = self.socket_mut(peer);
        let end = socket.passed.position + (socket.bytes.len() + socket.datagrams.len()) as u64;
        socket.passed.messages.push_back((end - length..end, files));
    }

    /// Takes the files attached to messages that start before the given stream position.
    fn take_passed_files(&mut self, id: FileId, position: u64) -> Vec<FileId> {
        let messages = &mut self.socket_mut(id).passed.messages;
        let count = messages.partition_point(|(range, _)| range.start < position);
        messages
            .drain(..count)
            .flat_map(|(_, files)| files)
            .collect()
    }

    /// Closes the files attached to messages that start before the given stream position.
    pub(super) fn drop_passed_files(&mut self, id: FileId, position: u64) {
        for file in self.take_passed_files(id, position) {
            self.release_file(file);
        }
    }

    /// Writes the ancillary data for the bytes just received, and allocates descriptors for any
    /// passed files. Returns the data's size and whether it was truncated.
    pub(super) fn receive_control(
        &mut self,
        id: FileId,
        control: Buffer,
        flags: u32,
    ) -> Outcome<(u64, bool)> {
        let mut data = Vec::new();
        let mut is_truncated = false;

        let socket = self.socket_ref(id);
        if socket.family == AF_UNIX && socket.is_on(SOL_SOCKET, SO_PASSCRED) {
            let sender = credentials(socket.last_sender);
            is_truncated =
                !add_control_message(&mut data, control.length, SCM_CREDENTIALS, &sender);
        }

        let mut descriptors = Vec::new();
        for file in self.take_passed_files(id, self.socket_ref(id).passed.position) {
            if HEADER_SIZE + (data.len() + descriptors.len()) as u64 + 4 > control.length {
                self.release_file(file);
                is_truncated = true;
                continue;
            }

            match self.add_descriptor(file, 0, flags & MSG_CMSG_CLOEXEC != 0) {
                Ok(fd) => descriptors.extend((fd as u32).to_le_bytes()),
                Err(_) => is_truncated = true,
            }
        }
        if !descriptors.is_empty() {
            add_control_message(&mut data, control.length, SCM_RIGHTS, &descriptors);
        }

        Ok((self.scatter(&[control], &data)?, is_truncated))
    }
}
