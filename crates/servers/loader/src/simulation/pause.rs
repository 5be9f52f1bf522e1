//! Pauses a starting server at its restart point.
//!
//! A restarted node is a copy of a server that has completed as much of its startup as possible.
//! That server pauses before it modifies its disk, reads a modified file or talks to another node.
//! The loader records everything that it observes on disk, and the controller uses the copy only
//! with disks on which all those observations still hold.

use alloc::vec::Vec;

use super::{Node, Outcome, Stop};
use crate::disk::{InodeId, Look, Name};
use crate::protocol::{MILLISECOND, Report};

/// The maximum time that a server sleeps before it pauses, in nanoseconds.
const MAX_SLEEP: i64 = 20 * MILLISECOND;

/// The state of a server that has not yet paused.
#[derive(Debug)]
pub(super) struct Pause {
    /// The server pauses no later than just before the call with this sequence number.
    last_call: u64,
    looks: Vec<Look>,
    slept: i64,
}

impl Pause {
    pub(super) fn new(last_call: u64) -> Pause {
        Pause {
            last_call,
            looks: Vec::new(),
            slept: 0,
        }
    }
}

impl Node {
    /// Requests the pause if it is due before this system call attempt.
    pub(super) fn check_pause(&self) -> Outcome<()> {
        match &self.pause {
            Some(pause) if self.calls >= pause.last_call => Err(Stop::Pause),
            _ => Ok(()),
        }
    }

    /// Requests the pause, unless it has already happened.
    pub(super) fn require_resumed(&self) -> Outcome<()> {
        if self.pause.is_some() {
            Err(Stop::Pause)
        } else {
            Ok(())
        }
    }

    /// Looks up a directory entry.
    pub(super) fn look_up(&mut self, name: &Name) -> Option<InodeId> {
        let inode = self.disk.find(name);
        if let Some(pause) = &mut self.pause {
            pause.looks.push(Look::Name {
                call: self.calls,
                name: name.clone(),
                inode,
            });
        }
        inode
    }

    /// Records that the server is reading an inode's contents or metadata.
    pub(super) fn look_at(&mut self, inode: InodeId) -> Outcome<()> {
        if let Some(pause) = &mut self.pause {
            if self.disk.inode(inode).has_changed {
                return Err(Stop::Pause);
            }
            pause.looks.push(Look::Content {
                call: self.calls,
                inode,
            });
        }
        Ok(())
    }

    /// Lets a short sleep elapse, or pauses because all threads are blocked.
    pub(super) fn wait_before_pause(&mut self, until: Option<i64>) {
        let pause = self.pause.as_mut().expect("the server has not paused");

        if let Some(until) = until {
            pause.slept += until - self.clock.now;
            if pause.slept <= MAX_SLEEP {
                return self.advance_clock(until);
            }
        }

        self.pause_now();
    }

    /// Pauses until the controller has sent the disk.
    pub(super) fn pause_now(&mut self) {
        let pause = self.pause.take().expect("a server pauses once");
        self.hand_over(Report::Paused { looks: pause.looks });
    }
}
