//! The passes for nodes that use TCP, where one request takes several deliveries.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, LinkRef};
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_engine::observer::Observer;

use super::candidates::Stop;
use super::shrinker::Shrinker;

/// Shorter runs are left to the ordinary passes, which also delete exchanges.
const MIN_RUN_OF_INPUTS: usize = 4;

impl Shrinker<'_, '_, '_, '_> {
    /// Makes the large cuts in a schedule over TCP, with fewer executions than the ordinary passes would need.
    pub fn thin_out_traffic(&mut self) -> Result<(), Stop> {
        if !self.uses_tcp {
            return Ok(());
        }

        self.convert_deliveries()?;
        self.remove_kinds()?;

        let mut length = self.best.len() / 2;
        while length >= MIN_RUN_OF_INPUTS {
            self.remove_inputs(length)?;
            length = length.div_ceil(2).min(self.best.len() / 2);
        }
        Ok(())
    }

    /// Rewrites each delivery that empties its link as an exchange, which does not change the execution.
    ///
    /// Deleting a choice then rarely spoils the later ones: an exchange takes however many messages are waiting, and
    /// does not move to another link if there are none.
    fn convert_deliveries(&mut self) -> Result<(), Stop> {
        let (best, mut converter) = (self.best.clone(), Converter::default());
        self.candidates.run_with(|runner| {
            runner.run_with(|execution| execution.begin_with(&best, &mut converter))
        })?;

        self.attempt(converter.choices)?;
        Ok(())
    }

    /// Deletes all choices of one kind, such as all timeouts.
    fn remove_kinds(&mut self) -> Result<(), Stop> {
        for kind in BTreeSet::from_iter(self.best.iter().map(|choice| choice.kind())) {
            let mut candidate = self.best.clone();
            candidate.retain(|choice| choice.kind() != kind);
            self.attempt(candidate)?;
        }
        Ok(())
    }

    /// Deletes everything but the exchanges from runs of choices. Those that remain still complete the handshakes
    /// and requests on which later choices depend, and the others vanish because they have no effect.
    fn remove_inputs(&mut self, length: usize) -> Result<(), Stop> {
        let is_input =
            |choice: &mut Choice| !matches!(choice, Choice::Exchange { .. } | Choice::Configure(_));

        let mut start = 0;
        while start < self.best.len() {
            let (mut candidate, before) = (self.best.clone(), self.best.len());
            let end = before.min(start + length);
            candidate.extract_if(start..end, is_input).for_each(drop);

            self.attempt(candidate)?;
            start = end.saturating_sub(before - self.best.len());
        }
        Ok(())
    }

    /// Joins each delivery or exchange with the previous one between the same nodes, in the place of either.
    pub fn join_exchanges(&mut self) -> Result<(), Stop> {
        if !self.uses_tcp {
            return Ok(());
        }

        let mut later = self.best.len();
        while later > 1 {
            // A successful attempt can remove further choices.
            later = (later - 1).min(self.best.len().saturating_sub(1));
            let partner = |index| Some((index, joined(self.best[index], self.best[later])?));
            let Some((earlier, exchange)) = (0..later).rev().find_map(partner) else {
                continue;
            };

            for (kept, gone) in [(earlier, later), (later, earlier)] {
                let mut candidate = self.best.clone();
                candidate[kept] = exchange;
                candidate.remove(gone);
                if self.attempt(candidate)? {
                    break;
                }
            }
        }
        Ok(())
    }
}

/// Returns the first link and the turns of an exchange. A delivery counts as one turn.
fn turns(choice: Choice) -> Option<(LinkRef, u8)> {
    match choice {
        Choice::Deliver { link, .. } => Some((link, 1)),
        Choice::Exchange { link, turns } => Some((link, turns)),
        _ => None,
    }
}

/// Returns the exchange with the turns of both choices, if they are between the same nodes.
fn joined(earlier: Choice, later: Choice) -> Option<Choice> {
    let ((link, first), (next, second)) = (turns(earlier)?, turns(later)?);
    let last = if first.is_multiple_of(2) {
        link.reversed()
    } else {
        link
    };
    if next != last && next != last.reversed() {
        return None;
    }

    // Two turns in a row in the same direction are one.
    let turns = first + second - u8::from(next == last);
    Some(Choice::Exchange { link, turns }.clamped())
}

/// Returns the exchange that has exactly the effect of two consecutive ones, if there is one.
fn continued(earlier: Choice, later: Choice) -> Option<Choice> {
    let (Choice::Exchange { turns: first, .. }, Choice::Exchange { turns: second, .. }) =
        (earlier, later)
    else {
        return None;
    };
    joined(earlier, later).filter(|it| turns(*it).is_some_and(|(_, all)| all == first + second))
}

/// Copies the choices of an execution, with exchanges in place of the deliveries that take all messages on their links.
#[derive(Default)]
struct Converter {
    choices: Vec<Choice>,
    in_flight: BTreeMap<(NodeId, NodeId), usize>,
}

impl Observer for Converter {
    fn before_choice(&mut self, _: usize, mut choice: Choice) {
        if let Choice::Deliver { link, count } = choice
            && self.in_flight.get(&(link.from, link.to)) == Some(&count.into())
        {
            choice = Choice::Exchange { link, turns: 1 };
        }

        if let Some(last) = self.choices.last_mut()
            && let Some(both) = continued(*last, choice)
        {
            *last = both;
        } else {
            self.choices.push(choice);
        }
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        let count = self
            .in_flight
            .entry((movement.from, movement.to))
            .or_default();
        match movement.what {
            Moved::Sent { .. } | Moved::Copied { .. } => *count += 1,
            Moved::Delivered | Moved::Lost | Moved::Unsent => *count -= 1,
        }
    }
}
