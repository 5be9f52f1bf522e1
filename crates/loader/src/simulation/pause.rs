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
    /// The number of the last call before which the node could have been copied.
    safe_call: u64,
    /// The number of the last call at which the server had no children.
    lonely_call: u64,
    looks: Vec<Look>,
    slept: i64,
}

impl Pause {
    pub(super) fn new(last_call: u64) -> Pause {
        Pause {
            last_call,
            safe_call: 0,
            lonely_call: 0,
            looks: Vec::new(),
            slept: 0,
        }
    }
}

impl Node {
    /// Updates the state before an attempt of a system call. Asks for the pause if it is due.
    pub(super) fn check_pause(&mut self) -> Outcome<()> {
        if self.pause.is_none() {
            return Ok(());
        }

        let has_children = self.has_running_children();
        let is_first_process = self.running == self.first_process;
        let pause = self.pause.as_mut().expect("the server has not paused");

        // A copy has no children. This is only harmless if they wait while the server works.
        if !has_children {
            pause.lonely_call = self.calls;
        }
        pause.safe_call = if is_first_process {
            self.calls
        } else {
            pause.lonely_call
        };

        if self.calls >= pause.last_call {
            Err(Stop::Pause)
        } else {
            Ok(())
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
                call: pause.safe_call,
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
                call: pause.safe_call,
                inode,
            });
        }
        Ok(())
    }

    /// Lets a short sleep pass, or pauses because all threads wait.
    pub(super) fn wait_before_pause(&mut self, until: Option<i64>) {
        let has_children = self.has_running_children();
        let pause = self.pause.as_mut().expect("the server has not paused");

        if let Some(until) = until {
            pause.slept += until - self.clock.now;
            if pause.slept <= MAX_SLEEP {
                return self.advance_clock(until);
            }
        }

        // The server may wait for its children.
        pause.safe_call = if has_children {
            pause.lonely_call
        } else {
            self.calls
        };
        self.pause_now();
    }

    /// Pauses until the controller has sent the disk.
    pub(super) fn pause_now(&mut self) {
        let pause = self.pause.take().expect("a server pauses once");
        self.hand_over(Report::Paused {
            looks: pause.looks,
            earlier_call: (pause.safe_call < self.calls).then_some(pause.safe_call),
        });
    }
}
