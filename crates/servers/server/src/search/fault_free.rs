//! Schedules without faults, in which time passes in milliseconds.
//!
//! ```text
//! call n1 hset `HSET k1 a 1`
//! call n1 hpexpire `HPEXPIRE k1 1 FIELDS 1 a`
//! sleep 2
//! call n1 rename `RENAME k1 k2`
//! compare
//! ```
//!
//! Simulating an idle second costs a server as much as dozens of calls, and many bugs need nothing but calls.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::Fault;
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng};
use modelfuzz_core::search::{Effect, Scheduler};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::{Event, Fields, OBSERVATION, Value, call_number};
use modelfuzz_engine::scheduler::one_of;

use crate::system::{COMPARED, fault_table};

/// The percentage of calls after which some milliseconds pass.
const SLEEP_PERCENT: u8 = 10;

/// The possible lengths of such a sleep, in milliseconds.
const SLEEPS: [i16; 3] = [2, 2, 10];

/// The time that a call gets if delivering all messages has not answered it, in milliseconds.
const REPLY_TIME: i16 = 20;

/// The possible percentages of the calls that set a deadline after which the clock jumps ahead.
const JUMP_PERCENTS: [u8; 4] = [0, 0, 0, 10];

/// The starts of the words by which a request or an operation's name shows that it sets a deadline. Most servers check
/// their deadlines from a periodic timer, so their own timers do not tell.
const DEADLINE_WORDS: [&str; 4] = ["expir", "ttl", "lease", "timeout"];

/// The possible numbers of calls between two comparisons. The stable phase makes the last one.
const COMPARISON_INTERVALS: [usize; 3] = [15, 25, usize::MAX];

/// How often replicas that differ get a tick to catch up, before the schedule ends.
const CATCH_UP_TICKS: usize = 2;

/// A scheduler that makes one call after the other.
#[derive(Debug, Default)]
pub(super) struct FaultFree {
    /// Whether the cluster file checks the replicas.
    compares: bool,
    comparison_interval: usize,
    jump_percent: u8,
    has_begun: bool,
    calls_since_comparison: usize,
    /// The number of the last call, until it has an outcome or is left behind.
    open_call: Option<u64>,
    /// The number of choices that have waited for that call.
    waits: usize,
    /// Whether the last call has set a deadline.
    has_deadline: bool,
    /// The number of consecutive comparisons in which the replicas have differed.
    differences: usize,
    /// The next choices, in reverse order.
    rest: Vec<Choice>,
}

impl FaultFree {
    pub fn new(compares: bool) -> FaultFree {
        FaultFree {
            compares,
            ..FaultFree::default()
        }
    }

    fn plan(&mut self, system: &dyn System, rng: &mut Rng) -> Vec<Choice> {
        if !std::mem::replace(&mut self.has_begun, true) {
            return repair(system, rng);
        }

        // A further call could erase the difference. The stable phase decides whether it lasts.
        if self.differences > CATCH_UP_TICKS {
            return vec![Choice::Heal];
        }
        if self.differences > 0 {
            return vec![tick(2), harmless("compare", 0)];
        }

        if self.open_call.is_some() {
            self.waits += 1;
            match self.waits {
                1 => return vec![Choice::INSTANT],
                2 => return vec![harmless("sleep", REPLY_TIME)],
                _ => self.open_call = None,
            }
        }

        if self.compares && self.calls_since_comparison >= self.comparison_interval {
            self.calls_since_comparison = 0;
            return vec![harmless("compare", 0)];
        }

        let mut choices = Vec::new();
        if std::mem::take(&mut self.has_deadline) && rng.percent(self.jump_percent) {
            choices.push(Choice::random(ChoiceKind::Tick, rng));
        } else if rng.percent(SLEEP_PERCENT) {
            choices.push(harmless("sleep", one_of(SLEEPS, rng)));
        }

        self.calls_since_comparison += 1;
        choices.push(Choice::calls(NodeRef(rng.byte()), 1));
        choices
    }

    fn observe_event(&mut self, event: &Event) {
        if event.name == COMPARED {
            let is_equal = event.field("equal") == Some(&Value::Bool(true));
            self.differences = if is_equal { 0 } else { self.differences + 1 };
        }

        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                (self.open_call, self.waits) = (Some(call_number(event)), 0);
                self.has_deadline = mentions_deadline(event);
            }
            Some(name @ ("Returned" | "Failed" | "Unknown"))
                if self.open_call == Some(call_number(event)) =>
            {
                self.open_call = None;
                self.has_deadline &= name == "Returned";
            }
            _ => {}
        }
    }
}

/// Returns the choices that end the faults of a prefix.
fn repair(system: &dyn System, rng: &mut Rng) -> Vec<Choice> {
    let status = system.status();
    let mut choices = vec![Choice::Heal];

    for node in status.down.iter().copied().map(NodeRef::to) {
        choices.push(Choice::Restart { node });
    }
    if !status.down.is_empty() || status.partition.is_some() {
        choices.push(Choice::random(ChoiceKind::Tick, rng));
    }
    choices
}

fn tick(count: u8) -> Choice {
    let node = NodeRef(0);
    Choice::Tick { node, count }
}

fn harmless(word: &str, number: i16) -> Choice {
    let Some(ChoiceKind::Fault(kind)) = fault_table().kind(word) else {
        unreachable!("the table has the choice `{word}`");
    };

    Choice::Fault(Fault {
        kind,
        node: NodeRef(0),
        number,
        variant: 0,
        bytes: [0; Fault::BYTES],
    })
}

fn mentions_deadline(called: &Event) -> bool {
    ["operation", "request"].into_iter().any(|field| {
        let text = Fields(&called.fields).read::<String>(field);
        let text = text.unwrap_or_default().to_lowercase();
        DEADLINE_WORDS.iter().any(|word| text.contains(word))
    })
}

impl Scheduler for FaultFree {
    fn begin(&mut self, _: usize, _: Option<NodeId>, rng: &mut Rng) {
        *self = FaultFree {
            comparison_interval: one_of(COMPARISON_INTERVALS, rng),
            jump_percent: one_of(JUMP_PERCENTS, rng),
            ..FaultFree::new(self.compares)
        };
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            self.rest = self.plan(system, rng);
            self.rest.reverse();
        }
        self.rest.pop().expect("a plan has a choice")
    }

    fn observe(&mut self, effect: Effect<'_>) {
        if let Effect::Event(event) = effect {
            self.observe_event(event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::toy::Idle;

    /// Returns the kinds of 200 choices. Each call of `operation` succeeds at once.
    fn words(seed: u64, operation: &str, are_replicas_equal: bool) -> Vec<String> {
        let (mut scheduler, rng) = (FaultFree::new(true), &mut Rng::new(seed));
        scheduler.begin(200, None, rng);

        let mut words = Vec::new();
        for _ in 0..200 {
            let word = fault_table().word(scheduler.next(&Idle, rng).kind());

            let events = match word {
                "call" => vec![
                    Event::new("observe Called").with("operation", Value::str(operation)),
                    Event::new("observe Returned"),
                ],
                "compare" => vec![Event::new(COMPARED).with("equal", are_replicas_equal)],
                _ => Vec::new(),
            };
            for event in events {
                scheduler.observe(Effect::Event(&event.with("call", Value::Int(1))));
            }
            words.push(word.to_owned());
        }
        words
    }

    fn used_words(operation: &str) -> String {
        let mut all = Vec::from_iter((0..20).flat_map(|seed| words(seed, operation, true)));
        all.sort();
        all.dedup();
        all.join(" ")
    }

    #[test]
    fn the_clock_jumps_only_after_a_call_that_sets_a_deadline() {
        assert_eq!(used_words("hset"), "call compare heal sleep");
        assert_eq!(used_words("hexpire"), "call compare heal sleep tick");
    }

    #[test]
    fn no_call_erases_a_difference_between_replicas() {
        let mut comparisons = 0;
        for seed in 0..20 {
            let words = words(seed, "hset", false);
            let mut rest = words.iter().skip_while(|word| *word != "compare");

            comparisons += rest.next().iter().count();
            assert!(rest.all(|word| word != "call"), "{words:?}");
        }
        assert!(comparisons > 0);
    }
}
