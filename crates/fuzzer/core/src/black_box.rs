//! Records what a system is doing, in memory that outlasts its process. Adapters do not use this module.

use std::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize, Ordering::Relaxed};

use crate::schedule::codec::CHOICE_BYTES;
use crate::schedule::{Choice, Configuration, Schedule};
use crate::system::Applied;

/// The number of choices that fit. Only a stable phase gets that far, and it follows from the earlier choices.
const CAPACITY: usize = 1 << 14;

/// The current execution of a [`ScopedTarget`](crate::ScopedTarget). All bits zero is an empty one, and any bits are valid.
#[derive(Debug)]
#[repr(C)]
pub struct BlackBox {
    /// Counts the calls of the system and their returns, so it is odd during a call.
    calls: AtomicU64,
    /// The number of choices, now and at the system's snapshot.
    length: AtomicUsize,
    saved_length: AtomicUsize,
    choices: [[AtomicU8; CHOICE_BYTES]; CAPACITY],
}

impl BlackBox {
    /// Returns a number that identifies the running call of the system, if there is one.
    pub fn current_call(&self) -> Option<u64> {
        Some(self.calls.load(Relaxed)).filter(|calls| calls % 2 == 1)
    }

    /// Returns the choices that have had an effect, followed by the one that the system is applying.
    pub fn schedule(&self) -> Schedule {
        let choices = &self.choices[..CAPACITY.min(self.length.load(Relaxed))];
        let bytes = choices.as_flattened().iter().map(|it| it.load(Relaxed));
        Schedule::from_bytes(&Vec::from_iter(bytes), CAPACITY)
    }

    /// Notes that the system has been called, or has returned.
    pub(crate) fn set_busy(&self, is_busy: bool) {
        // An abandoned thread never returns from its call.
        let next = (self.calls.load(Relaxed) | 1) + 1;
        self.calls.store(next + u64::from(is_busy), Relaxed);
    }

    pub(crate) fn begin(&self, configuration: Configuration) {
        self.length.store(0, Relaxed);
        if configuration != Configuration::default() {
            self.push(Choice::Configure(configuration));
        }
    }

    pub(crate) fn save(&self) {
        self.saved_length.store(self.length.load(Relaxed), Relaxed);
    }

    pub(crate) fn restore(&self) {
        self.length.store(self.saved_length.load(Relaxed), Relaxed);
    }

    /// Records a choice while a function applies it.
    pub(crate) fn applying(&self, choice: Choice, apply: impl FnOnce() -> Applied) -> Applied {
        if matches!(choice, Choice::Configure(_)) {
            return apply();
        }

        let before = self.length.load(Relaxed);
        self.push(choice);
        let applied = apply();

        self.length.store(before, Relaxed);
        if let Applied::Done(done) = applied {
            self.push(done);
        }
        applied
    }

    fn push(&self, choice: Choice) {
        let length = self.length.load(Relaxed);
        if let Some(slot) = self.choices.get(length) {
            for (cell, byte) in slot.iter().zip(choice.encode()) {
                cell.store(byte, Relaxed);
            }
            self.length.store(length + 1, Relaxed);
        }
    }
}
