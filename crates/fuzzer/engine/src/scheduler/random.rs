//! Random schedules.

use super::{Kinds, Scheduler};
use crate::scheduler::macros::Macro;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, Rng, Schedule};
use modelfuzz_core::system::System;

/// The percentage of draws that are macros in [`Random::of`].
const MACRO_PERCENT: u8 = 10;

/// The percentage of draws taken from the target's fault table, if it has one.
const FAULT_PERCENT: u8 = 4;

/// The frequency of each kind, out of 32.
///
/// With a small consensus protocol of three nodes, these frequencies reached 36 % more distinct
/// states in 20,000 schedules than 17 deliveries and 2 each of reorderings, timeouts and writes.
/// With fewer timeouts and writes, many deliveries find no message.
const FREQUENCIES: [(ChoiceKind, u32); 11] = [
    (ChoiceKind::Deliver, 15),
    (ChoiceKind::Reorder, 1),
    (ChoiceKind::Drop, 1),
    (ChoiceKind::Duplicate, 1),
    (ChoiceKind::Timeout, 4),
    (ChoiceKind::Tick, 1),
    (ChoiceKind::Call, 4),
    (ChoiceKind::Crash, 1),
    (ChoiceKind::Restart, 2),
    (ChoiceKind::Partition, 1),
    (ChoiceKind::Heal, 1),
];

/// Draws independent random choices, and sometimes a whole macro.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Random {
    /// The percentage of draws that are macros.
    macros: u8,
    /// The kinds, of which only the faults matter.
    kinds: Kinds,
    /// The remaining choices of a draw, in reverse order.
    rest: Vec<Choice>,
}

impl Random {
    /// Creates the scheduler for a target's random schedules, with macros and the faults among these
    /// kinds.
    pub fn of(kinds: &Kinds) -> Random {
        Random::with_macros(MACRO_PERCENT).with_faults(kinds)
    }

    /// Creates a scheduler without macros.
    pub fn choices() -> Random {
        Random::default()
    }

    /// Creates a scheduler in which `percent` per cent of all draws are macros.
    pub fn with_macros(percent: u8) -> Random {
        Random {
            macros: percent,
            ..Random::default()
        }
    }

    /// Also draws the faults among these kinds.
    #[must_use]
    pub fn with_faults(self, kinds: &Kinds) -> Random {
        Random {
            kinds: kinds.clone(),
            ..self
        }
    }

    /// Draws a whole schedule. Cuts off the last macro if necessary.
    pub fn schedule(&self, rng: &mut Rng, choices: usize) -> Schedule {
        let mut drawn = Vec::new();
        while drawn.len() < choices {
            self.draw(&mut drawn, rng);
        }

        drawn.truncate(choices);
        Schedule(drawn)
    }

    /// Appends a choice or a macro. A fault may come with a few other choices.
    fn draw(&self, choices: &mut Vec<Choice>, rng: &mut Rng) {
        let faults = self.kinds.additional_faults();
        if !faults.is_empty() && rng.percent(FAULT_PERCENT) {
            let kind = ChoiceKind::Fault(*rng.pick(faults).expect("the list is not empty"));
            self.kinds
                .push(choices, Choice::from_parts(kind, 0, rng.byte()), rng);
        } else if rng.percent(self.macros) {
            choices.extend(Macro::draw(rng));
        } else {
            self.kinds.push(choices, random_choice(rng), rng);
        }
    }
}

/// Draws a choice that every target supports.
fn random_choice(rng: &mut Rng) -> Choice {
    let mut rest = rng.below(32) as u32;
    for (kind, frequency) in FREQUENCIES {
        if rest < frequency {
            return Choice::random(kind, rng);
        }
        rest -= frequency;
    }
    unreachable!("the frequencies add up to 32")
}

impl Scheduler for Random {
    fn begin(&mut self, _: usize, _: Option<NodeId>, _: &mut Rng) {
        self.rest.clear();
    }

    fn next(&mut self, _: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            let mut drawn = Vec::new();
            self.draw(&mut drawn, rng);
            self.rest.extend(drawn.into_iter().rev());
        }
        self.rest.pop().expect("a draw has a choice")
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::schedule::fault::{FaultKind, FaultTable};

    use super::*;

    #[test]
    fn kinds_are_as_common_as_their_frequencies() {
        let drawn = Random::choices().schedule(&mut Rng::new(1), 32_000).0;
        assert_eq!(drawn.len(), 32_000);

        for (kind, frequency) in FREQUENCIES {
            let seen = drawn.iter().filter(|choice| choice.kind() == kind).count();
            let expected = frequency as usize * 1000;
            assert!(
                seen.abs_diff(expected) < 60 + expected / 10,
                "{kind:?}: {seen} of about {expected}"
            );
        }
    }

    #[test]
    fn only_the_faults_that_the_target_uses_are_drawn() {
        const FAULTS: FaultTable = FaultTable(&[FaultKind::new("a"), FaultKind::new("b")]);
        let drawn = |unused: &[ChoiceKind]| {
            let random = Random::with_macros(10).with_faults(&Kinds::new(FAULTS, unused));
            let choices = random.schedule(&mut Rng::new(1), 10_000).0;
            [0, 1].map(|position| {
                let kinds = choices.iter().map(|choice| choice.kind());
                kinds
                    .filter(|kind| *kind == ChoiceKind::Fault(position))
                    .count()
            })
        };

        assert_eq!(drawn(&[ChoiceKind::Fault(0), ChoiceKind::Fault(1)]), [0, 0]);
        let [a, b] = drawn(&[ChoiceKind::Fault(0)]);
        assert!(a == 0 && b > 100, "{a} and {b}");
        assert!(drawn(&[]).iter().all(|count| *count > 50));
    }

    #[test]
    fn macros_take_their_share_and_the_length_is_kept() {
        let all = Random::with_macros(100).schedule(&mut Rng::new(1), 61).0;
        assert_eq!(all.len(), 61);

        let mixed = Random::with_macros(20).schedule(&mut Rng::new(1), 1000);
        assert_eq!(
            mixed,
            Random::with_macros(20).schedule(&mut Rng::new(1), 1000)
        );
        assert_ne!(mixed, Random::choices().schedule(&mut Rng::new(1), 1000));
    }
}
