//! Draws the arguments of calls.
//!
//! ```text
//! call 4 n1 put key=key2
//! call 5 n1 compact revision=@4        a recent result
//! call 6 n2 get_at revision=@4-1       the same argument again, or its neighbour
//! ```
//!
//! Many bugs need several calls for the same key, or a position at the edge of an earlier call.

use std::collections::BTreeMap;

use modelfuzz_core::operation::{Domain, EarlierResult, Habits, Operation, SESSION};
use modelfuzz_core::schedule::{Call, Rng};
use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value, call_number};

use super::one_of;

/// The possible probabilities, in per cent, of reusing an argument's previous value.
const REPEAT_PERCENTS: [u8; 3] = [0, 40, 80];

/// The probability, in per cent, of choosing a result over all earlier ones.
const RECENT_PERCENT: u8 = 50;

/// The arguments and the successes of one execution.
#[derive(Clone, Debug, Default)]
pub(super) struct Arguments {
    pub habits: Habits,
    /// The most recently drawn value for each argument name.
    last: BTreeMap<Text, u16>,
    /// The operation of each call that has not returned.
    open: BTreeMap<u64, String>,
    /// The numbers and operations of the calls that have returned, oldest first.
    returned: Vec<(u16, String)>,
}

impl Arguments {
    /// Prepares an execution.
    pub fn new(rng: &mut Rng) -> Arguments {
        Arguments {
            habits: Habits {
                repeat_percent: one_of(REPEAT_PERCENTS, rng),
                ..Habits::default()
            },
            ..Arguments::default()
        }
    }

    /// Records a call's invocation or success.
    pub fn observe(&mut self, event: &Event) {
        let number = || call_number(event);
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                if let Some(Value::Str(operation)) = event.field("operation") {
                    self.open.insert(number(), operation.to_string());
                }
            }
            Some("Returned") => {
                let operation = self.open.remove(&number());
                self.returned
                    .extend(u16::try_from(number()).ok().zip(operation));
            }
            _ => {}
        }
    }

    /// Draws a call's arguments in a cluster of `nodes` nodes.
    pub fn draw(&mut self, operation: &Operation, call: &mut Call, nodes: u8, rng: &mut Rng) {
        for (bytes, name, domain) in operation.chosen_arguments() {
            if let Domain::Request(grammar) = domain {
                call.set_argument(&bytes, grammar.draw(&mut self.habits, rng));
                continue;
            }

            // Sessions and clients must take turns, or their calls would not overlap.
            let may_repeat = name != SESSION && name != "client";
            let drawn = match self.last.get(name) {
                Some(last) if may_repeat && rng.percent(self.habits.repeat_percent) => *last,
                _ => self.draw_new(domain, nodes, rng),
            };
            self.last.insert(name.clone(), drawn);

            let code = match domain {
                Domain::Result {
                    has_neighbours: true,
                    ..
                } => {
                    let offset = one_of([0, 0, 1, -1], rng);
                    EarlierResult {
                        call: drawn,
                        offset,
                    }
                    .encode()
                }
                _ => drawn.into(),
            };
            call.set_argument(&bytes, code);
        }
    }

    fn draw_new(&self, range: &Domain, nodes: u8, rng: &mut Rng) -> u16 {
        match range {
            Domain::OneOf(values) => rng.below(values.len()) as u16,
            Domain::Node => rng.below(nodes.into()) as u16,
            Domain::Result { operations, .. } => self.draw_result(operations, rng),
            Domain::Fresh => unreachable!("a schedule does not choose fresh values"),
            other => unreachable!("the scheduler cannot draw from {other:?}"),
        }
    }

    fn draw_result(&self, operations: &[Text], rng: &mut Rng) -> u16 {
        for (number, operation) in self.returned.iter().rev() {
            if operations.iter().any(|name| name == operation) && rng.percent(RECENT_PERCENT) {
                return *number;
            }
        }

        // The scheduler may not have seen the results of a prefix. The number 0 is the latest one.
        one_of([0, rng.byte().into()], rng)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Draws two calls in each of 300 executions. Calls 1 to 40 have already succeeded, and the
    /// odd-numbered ones are `put`.
    fn pairs(range: Domain) -> Vec<[Call; 2]> {
        let operation = Operation::new("use").with("argument", range);
        let rng = &mut Rng::new(1);

        let mut pairs = vec![[Call::default(); 2]; 300];
        for pair in &mut pairs {
            let mut arguments = Arguments::new(rng);
            for number in 1..=40_u64 {
                let name = if number % 2 == 1 { "put" } else { "get" };
                let event = |name: &'static str| Event::new(name).with("call", number);
                arguments.observe(&event("observe Called").with("operation", Value::str(name)));
                arguments.observe(&event("observe Returned"));
            }

            for call in pair {
                arguments.draw(&operation, call, 3, rng);
            }
        }
        pairs
    }

    #[test]
    fn most_results_are_recent() {
        let calls = pairs(Domain::result("put", "")).concat();
        let count = |number| {
            calls
                .iter()
                .filter(|call| call.argument(&(0..2)) == number)
                .count()
        };

        assert!(count(39) > 240 && count(37) > 110 && count(35) > 40);
    }

    #[test]
    fn a_range_with_neighbours_gets_all_three_distances() {
        let calls = pairs(Domain::near_result("put", "")).concat();

        let offset_of = |call: &Call| EarlierResult::decode(call.argument(&(0..2))).offset;
        for offset in -1..=1 {
            assert!(calls.iter().any(|call| offset_of(call) == offset));
        }
    }

    #[test]
    fn calls_often_share_one_of_many_keys() {
        let pairs = pairs(Domain::keys(100));
        let equal = pairs
            .iter()
            .filter(|[first, second]| first == second)
            .count();

        assert!((80..160).contains(&equal), "{equal}");
    }
}
