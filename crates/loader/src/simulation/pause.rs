//! Stops a starting server at its point of restart.
//!
//! A restarted node is a copy of a server that has done as much of its start as possible. This
//! server pauses before it changes its disk, reads a file that has changed, or talks to another
//! node. The loader records each look at the disk. The controller uses the copy only for a disk on
//! which all these looks have the same result.

use alloc::vec::Vec;

use super::{Node, Outcome, Stop};
use crate::disk::{InodeId, Look, Name};
use crate::protocol::{MILLISECOND, Report};

/// The maximum time that a server sleeps before it pauses, in nanoseconds.
const MAX_SLEEP: i64 = 20 * MILLISECOND;

/// The state of a server before its pause.
#[derive(Debug)]
pub(super) struct Pause {
    /// The number of the call before which the server pauses at the latest.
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
    /// Asks for the pause if it is due before this attempt of a system call.
    pub(super) fn check_pause(&self) -> Outcome<()> {
        match &self.pause {
            Some(pause) if self.calls >= pause.last_call => Err(Stop::Pause),
            _ => Ok(()),
        }
    }

    /// Asks for the pause, unless the server has already paused.
    pub(super) fn require_resumed(&self) -> Outcome<()> {
        if self.pause.is_some() {
            Err(Stop::Pause)
        } else {
            Ok(())
        }
    }

    /// Returns the inode with a name.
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

    /// Announces that the server reads the content or the properties of an inode.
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

    /// Lets a short sleep pass, or pauses because all threads wait.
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
