//! Lets a server cluster recover when calls stop succeeding.
//!
//! An unanswered call checks nothing. Random faults often leave no majority, so most calls near the
//! end of a schedule would hang forever. To avoid this, [`Recovery`] inserts choices like these:
//!
//! ```text
//! crash n2 keep
//! partition {n1}
//! call n1 put key=key1
//! call n3 get key=key1
//! tick n1 1              added, but no call succeeds
//! call n1 get key=key2
//! call n3 put key=key1
//! heal                   added
//! restart n2             added
//! tick n1 8              added
//! ```

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, NodeRef, Rng};
use modelfuzz_core::search::{Effect, Scheduler};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::{Event, OBSERVATION, call_number};
use modelfuzz_engine::scheduler::one_of;

/// The possible numbers of consecutive unsuccessful calls that trigger recovery. Some executions
/// recover only at the end, because some bugs need a long outage.
const LIMITS: [usize; 4] = [2, 3, 5, usize::MAX];

/// The possible percentages of calls after which all messages are delivered. Such calls usually
/// succeed immediately, so later faults hit a cluster that holds data and was recently active.
const INSTANT_PERCENTS: [u8; 4] = [0, 50, 90, 100];

/// The number of choices in a repair.
const REPAIR_LENGTH: usize = 3;

/// A scheduler that adds ticks and repairs to the choices of another scheduler.
pub(super) struct Recovery {
    inner: Box<dyn Scheduler>,
    limit: usize,
    instant_percent: u8,
    /// The number of choices left in the execution.
    remaining: usize,
    /// The numbers of the pending calls.
    open: BTreeSet<u64>,
    /// The number of calls since the last success or the last added tick.
    unsuccessful: usize,
    /// Whether a tick was added since the last success.
    has_waited: bool,
    /// The next choices, in reverse order.
    rest: Vec<Choice>,
}

impl Recovery {
    pub(super) fn new(inner: Box<dyn Scheduler>) -> Recovery {
        Recovery {
            inner,
            limit: 0,
            instant_percent: 0,
            remaining: 0,
            open: BTreeSet::new(),
            unsuccessful: 0,
            has_waited: false,
            rest: Vec::new(),
        }
    }

    /// Tracks call invocations and outcomes.
    fn count_call(&mut self, event: &Event) {
        let call = || call_number(event);
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                self.open.insert(call());
                self.unsuccessful += 1;
            }
            Some("Returned") => {
                self.open.remove(&call());
                self.unsuccessful = 0;
                self.has_waited = false;
            }
            Some("Failed" | "Unknown") => {
                self.open.remove(&call());
            }
            _ => {}
        }
    }

    /// Returns whether the execution is about to end with calls pending.
    fn needs_last_repair(&self) -> bool {
        self.remaining <= REPAIR_LENGTH && !self.open.is_empty()
    }

    /// Plans the next choices.
    fn plan(&mut self, system: &dyn System, rng: &mut Rng) {
        if self.needs_last_repair() {
            return self.plan_repair(rng);
        }

        let choice = self.inner.next(system, rng);
        let is_call = matches!(choice, Choice::Call { .. });
        if is_call && rng.percent(self.instant_percent) {
            self.rest.push(Choice::INSTANT);
        }

        self.rest.push(choice);
        if !is_call || self.unsuccessful < self.limit {
            return;
        }

        // Leave faults in place while the cluster tolerates them.
        self.unsuccessful = 0;
        if std::mem::replace(&mut self.has_waited, true) {
            self.plan_repair(rng);
        } else {
            self.rest.push(tick(1));
        }
    }

    /// Plans a repair, keeping at least its tick if there is no room for the rest.
    fn plan_repair(&mut self, rng: &mut Rng) {
        let reversed = repair(rng).into_iter().rev();
        self.rest.extend(reversed.take(self.remaining.max(1)));
    }
}

/// Replaces the last choices of a schedule with a repair, unless that would be most of the
/// schedule.
pub(super) fn end_with_repair(choices: &mut [Choice], rng: &mut Rng) {
    if choices.len() >= 3 * REPAIR_LENGTH {
        *choices.last_chunk_mut().expect("the schedule is longer") = repair(rng);
    }
}

/// Returns a heal, a restart and a long tick. A single restart often restores the majority, and
/// restarts are slow.
fn repair(rng: &mut Rng) -> [Choice; REPAIR_LENGTH] {
    let node = NodeRef(rng.byte());
    [
        Choice::Heal,
        Choice::Restart { node },
        tick(Choice::MAX_COUNT),
    ]
}

fn tick(count: u8) -> Choice {
    let node = NodeRef(0);
    Choice::Tick { node, count }
}

// A method that is not forwarded would silently fall back to its default.
#[deny(clippy::missing_trait_methods)]
impl Scheduler for Recovery {
    fn begin(&mut self, choices: usize, focus: Option<NodeId>, rng: &mut Rng) {
        self.limit = one_of(LIMITS, rng);
        self.instant_percent = one_of(INSTANT_PERCENTS, rng);
        self.remaining = choices;
        self.open.clear();
        self.unsuccessful = 0;
        self.has_waited = false;
        self.rest.clear();
        self.inner.begin(choices, focus, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        // The repair needs the room, and its tick delivers the messages as well.
        if self.rest == [Choice::INSTANT] && self.needs_last_repair() {
            self.rest.clear();
        }
        if self.rest.is_empty() {
            self.plan(system, rng);
        }

        self.remaining = self.remaining.saturating_sub(1);
        self.rest.pop().expect("a plan has a choice")
    }

    fn observe(&mut self, effect: Effect<'_>) {
        match effect {
            Effect::Skipped => self.remaining += 1,
            Effect::Event(event) => self.count_call(event),
            Effect::Prefix(_) | Effect::Line(..) => {}
        }
        self.inner.observe(effect);
    }

    fn watches_lines(&self) -> bool {
        self.inner.watches_lines()
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::operation::{Operation, Operations};
    use modelfuzz_core::schedule::ChoiceKind;
    use modelfuzz_engine::scheduler::Calls;

    use super::*;
    use crate::search::toy::Idle;

    fn calls() -> Calls {
        let operations = Operations::new([Operation::new("get")]).unwrap();
        Calls::new(operations)
    }

    /// A scheduler that only calls.
    struct Reads;

    impl Scheduler for Reads {
        fn begin(&mut self, _: usize, _: Option<NodeId>, _: &mut Rng) {}

        fn next(&mut self, _: &dyn System, _: &mut Rng) -> Choice {
            Choice::calls(NodeRef(0), 1)
        }
    }

    /// Runs 14 choices with an effect, and returns the first letter of each, or `0` for `tick 0`.
    /// Restarts have no effect. Each call gets the outcome at once, if any.
    fn run(scheduler: &mut dyn Scheduler, outcome: Option<&'static str>, seed: u64) -> String {
        let rng = &mut Rng::new(seed);
        scheduler.begin(14, None, rng);

        let mut letters = String::new();
        while letters.len() < 14 {
            let choice = scheduler.next(&Idle, rng);
            if choice.kind() == ChoiceKind::Restart {
                scheduler.observe(Effect::Skipped);
                continue;
            }

            let text = choice.to_string();
            letters += if choice == Choice::INSTANT {
                "0"
            } else {
                &text[..1]
            };
            if choice.kind() == ChoiceKind::Call {
                for name in ["observe Called"].into_iter().chain(outcome) {
                    scheduler.observe(Effect::Event(
                        &Event::new(name).with("call", letters.len() as u64),
                    ));
                }
            }
        }
        letters
    }

    fn all_runs(outcome: Option<&'static str>) -> BTreeSet<String> {
        let mut scheduler = Recovery::new(calls().add_to(Box::new(Reads)));
        BTreeSet::from_iter((0..100).map(|seed| run(&mut scheduler, outcome, seed)))
    }

    #[test]
    fn calls_without_success_lead_to_a_tick_and_then_to_repairs() {
        let runs = all_runs(Some("observe Unknown"));
        assert!(runs.contains("cctcchtcchtcct"), "{runs:?}");
        assert!(runs.contains("cccccccccccccc"), "{runs:?}");

        let runs = all_runs(Some("observe Returned"));
        assert!(runs.iter().all(|run| !run.contains(['t', 'h'])), "{runs:?}");
    }

    #[test]
    fn some_executions_let_all_messages_arrive_after_each_call() {
        let runs = all_runs(Some("observe Returned"));
        assert!(runs.contains(&"c0".repeat(7)), "{runs:?}");
        assert!(runs.contains(&"c".repeat(14)), "{runs:?}");
    }

    #[test]
    fn an_execution_with_open_calls_ends_with_a_repair() {
        let runs = all_runs(None);
        assert!(runs.contains("ccccccccccchtt"), "{runs:?}");
        assert!(runs.iter().all(|run| run.ends_with('t')), "{runs:?}");
    }
}
