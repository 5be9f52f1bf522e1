//! Carries JSON lines between a job and its parent.

use std::io::{ErrorKind, Read, Write};
use std::net::Shutdown;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub struct Link {
    pub stream: UnixStream,
    /// What has arrived, but has not been taken.
    received: Vec<u8>,
    /// Whether nothing more will arrive.
    pub is_closed: bool,
}

impl Link {
    pub fn new(stream: UnixStream) -> Link {
        Link {
            stream,
            received: Vec::new(),
            is_closed: false,
        }
    }

    /// Returns `false` if the other process no longer listens.
    pub fn send(mut stream: &UnixStream, message: &impl Serialize) -> bool {
        let line = serde_json::to_string(message).expect("all keys and paths are strings");
        stream.write_all((line + "\n").as_bytes()).is_ok()
    }

    /// Returns the next message, if it arrives in time.
    pub fn receive<T: DeserializeOwned>(&mut self, patience: Duration) -> Option<T> {
        let mut searched = 0;
        loop {
            if let Some(end) = self.received[searched..].iter().position(|it| *it == b'\n') {
                let line = Vec::from_iter(self.received.drain(..=searched + end));
                return Some(serde_json::from_slice(&line).expect("both sides run this program"));
            }
            if self.is_closed || !wait_for_any(&[self], patience) {
                return None;
            }

            searched = self.received.len();
            let mut buffer = [0; 8192];
            match self.stream.read(&mut buffer) {
                Ok(length @ 1..) => self.received.extend_from_slice(&buffer[..length]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                _ => self.is_closed = true,
            }
        }
    }

    /// Returns the next message, unless the other process has no more.
    pub fn wait<T: DeserializeOwned>(&mut self) -> Option<T> {
        loop {
            let message = self.receive(Duration::from_secs(60));
            if message.is_some() || self.is_closed {
                return message;
            }
        }
    }

    /// Tells the other process that nothing more will come. Closing would not do, since forks may share the socket.
    pub fn end(&self) {
        let _ = self.stream.shutdown(Shutdown::Write);
    }

    /// Also tells it that we no longer listen.
    pub fn close(&self) {
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

/// Waits until a link has more bytes or is closed, and returns whether that has happened in time.
pub fn wait_for_any(links: &[&Link], patience: Duration) -> bool {
    let mut entries = Vec::from_iter(links.iter().map(|link| libc::pollfd {
        fd: link.stream.as_raw_fd(),
        events: libc::POLLIN,
        revents: 0,
    }));

    // SAFETY: the list has this many entries.
    let ready = unsafe {
        libc::poll(
            entries.as_mut_ptr(),
            entries.len() as _,
            patience.as_millis() as _,
        )
    };
    ready > 0
}
