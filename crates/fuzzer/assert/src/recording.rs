//! Records assertion outcomes for the modelfuzz engine. Systems under test do not use this module
//! directly.
//!
//! Each outcome is recorded only once per execution, so an assertion in a loop is cheap and uses no
//! extra memory.

use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

thread_local! {
    /// The number of active recorders on this thread.
    static RECORDERS: Cell<usize> = const { Cell::new(0) };

    static RECORDED: RefCell<Recorded> = const {
        RefCell::new(Recorded {
            seen: Vec::new(),
            new: Vec::new(),
        })
    };
}

/// What an assertion claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// The condition holds every time it is evaluated.
    Always,
    /// The condition holds at least once in a run.
    Sometimes,
    /// The system never reaches the assertion.
    Unreachable,
}

impl Claim {
    /// All claims, in the order of `enum mf_claim` in `sdk/c/modelfuzz.h`.
    pub const ALL: [Claim; 3] = [Claim::Always, Claim::Sometimes, Claim::Unreachable];

    /// Returns the claim's name in events and reports.
    pub const fn word(self) -> &'static str {
        match self {
            Claim::Always => "always",
            Claim::Sometimes => "sometimes",
            Claim::Unreachable => "unreachable",
        }
    }
}

/// An `assert_always!` or `assert_sometimes!` that is linked into this binary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Declared {
    /// The name, which several source locations may share.
    pub name: &'static str,
    /// Never [`Claim::Unreachable`].
    pub claim: Claim,
}

inventory::collect!(Declared);

/// Returns the assertions in this binary, in alphabetical order. A name with both claims is listed once,
/// as [`Claim::Always`].
pub fn declared() -> Vec<Declared> {
    let mut all = Vec::from_iter(inventory::iter::<Declared>().copied());
    all.sort_unstable();
    all.dedup_by_key(|declared| declared.name);
    all
}

/// An assertion at a particular source location.
#[derive(Debug)]
pub struct Site {
    claim: Claim,
    name: &'static str,
    /// The index into [`Recorded::seen`]. It never leaves this module, so the order in which
    /// threads assign indices does not matter.
    position: OnceLock<usize>,
}

impl Site {
    /// Creates an assertion.
    pub const fn new(claim: Claim, name: &'static str) -> Site {
        Site {
            claim,
            name,
            position: OnceLock::new(),
        }
    }

    /// Records the condition's value, unless this execution has already seen it. `details` explains
    /// a false condition.
    #[inline]
    pub fn record(&self, holds: bool, details: impl FnOnce() -> String) {
        if !self.is_new(holds) {
            return;
        }

        // The format arguments may evaluate other assertions, so no borrow may be held here.
        let outcome = Outcome {
            claim: self.claim,
            name: self.name,
            holds,
            details: if holds { String::new() } else { details() },
        };
        RECORDED.with_borrow_mut(|recorded| recorded.new.push(outcome));
    }

    /// Marks an outcome as seen, and returns whether it is new.
    fn is_new(&self, holds: bool) -> bool {
        static SITES: AtomicUsize = AtomicUsize::new(0);

        let next_position = || SITES.fetch_add(1, Ordering::Relaxed);
        let position = *self.position.get_or_init(next_position);

        RECORDED.with_borrow_mut(|Recorded { seen, .. }| {
            if seen.len() <= position {
                seen.resize(position + 1, [false; 2]);
            }
            !std::mem::replace(&mut seen[position][usize::from(holds)], true)
        })
    }
}

/// The result of evaluating an assertion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// The claim.
    pub claim: Claim,
    /// The name of the assertion.
    pub name: &'static str,
    /// The value of the condition. It is false for [`Claim::Unreachable`].
    pub holds: bool,
    /// Why the condition was false. May be empty.
    pub details: String,
}

/// The outcomes of the current execution.
#[derive(Debug, Default)]
struct Recorded {
    /// For each site, whether its condition has been false and whether it has been true.
    seen: Vec<[bool; 2]>,
    /// The outcomes that the recorder has not taken yet.
    new: Vec<Outcome>,
}

/// A thread's recorders and outcomes, in a form that can move to another thread.
#[derive(Debug)]
pub struct ThreadState {
    recorders: usize,
    recorded: Recorded,
}

impl ThreadState {
    /// Removes the state from this thread, which stops evaluating assertions.
    pub fn take() -> ThreadState {
        ThreadState {
            recorders: RECORDERS.take(),
            recorded: RECORDED.take(),
        }
    }

    /// Replaces this thread's state.
    pub fn install(self) {
        RECORDERS.set(self.recorders);
        RECORDED.set(self.recorded);
    }
}

/// Returns whether this thread evaluates assertions.
#[inline]
pub fn is_on() -> bool {
    RECORDERS.get() > 0
}

/// Clears this thread's outcomes. Call this at the start of an execution.
pub fn clear() {
    RECORDED.with_borrow_mut(|recorded| {
        recorded.seen.clear();
        recorded.new.clear();
    });
}

/// A guard that enables assertions on the current thread.
#[derive(Debug)]
pub struct Recorder {
    /// Makes the recorder `!Send`.
    thread: PhantomData<*const ()>,
}

impl Recorder {
    /// Enables assertions on this thread.
    pub fn start() -> Recorder {
        RECORDERS.set(RECORDERS.get() + 1);
        Recorder {
            thread: PhantomData,
        }
    }

    /// Returns the outcomes since the last call, in order.
    pub fn take(&self) -> Vec<Outcome> {
        RECORDED.with_borrow_mut(|recorded| std::mem::take(&mut recorded.new))
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        RECORDERS.set(RECORDERS.get() - 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{assert_always, assert_sometimes, assert_unreachable};

    fn is_small(number: u32) {
        assert_always!(number < 3, "the number is small", "the number is {number}");
    }

    #[test]
    fn only_a_thread_with_a_recorder_evaluates_conditions() {
        let evaluations = Cell::new(0);
        let evaluate = || assert_always!(evaluations.replace(evaluations.get() + 1) > 0, "again");

        evaluate();
        assert_eq!(evaluations.get(), 0);

        let recorder = Recorder::start();
        evaluate();
        assert_eq!(evaluations.get(), 1);

        drop(recorder);
        evaluate();
        assert_eq!(evaluations.get(), 1);
    }

    #[test]
    fn an_execution_records_each_outcome_once() {
        let recorder = Recorder::start();

        for _ in 0..2 {
            clear();
            for number in 0..1000 {
                is_small(number);
            }

            let outcomes = recorder.take();
            let values = outcomes.iter().map(|one| (one.holds, &*one.details));
            assert!(values.eq([(true, ""), (false, "the number is 3")]));

            is_small(7);
            assert_eq!(recorder.take(), []);
        }
    }

    #[test]
    fn the_details_may_evaluate_other_assertions() {
        let recorder = Recorder::start();
        assert_unreachable!("nested", "{:?}", is_small(1));
        assert_eq!(recorder.take().len(), 2);
    }

    #[test]
    fn an_assertion_is_declared_even_if_its_code_never_runs() {
        #[expect(dead_code, reason = "the test needs code that never runs")]
        fn never_called<T>(_: T) {
            assert_sometimes!(true, "second");
            assert_sometimes!(true, "first");
            assert_sometimes!(false, "second");
        }

        assert_eq!(
            Vec::from_iter(declared().iter().map(|declared| declared.name)),
            ["again", "first", "second", "the number is small"]
        );
    }
}
