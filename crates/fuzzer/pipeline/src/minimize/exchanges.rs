//! Converts between deliveries and exchanges, and shrinks a schedule that has exchanges.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, Configuration, LinkRef};
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_engine::observer::Observer;

use super::candidates::Stop;
use super::runs::Runs;
use super::scheduler::Pass;
use super::shrinker::Shrinker;

/// Shorter runs are left to the ordinary passes, which also delete exchanges.
const MIN_RUN_OF_INPUTS: usize = 4;

/// Rewrites each delivery that empties its link as an exchange, which does not change the execution.
///
/// Deleting a choice then rarely spoils the later ones: an exchange takes however many messages are waiting, and
/// does not move to another link if there are none.
pub(super) fn to_exchanges(shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<Vec<Choice>, Stop> {
    let (best, mut converter) = (&shrinker.best, Converter::default());
    shrinker.candidates.run_with(|runner| {
        runner.run_with(Configuration::of(best), |execution| {
            execution.begin_with(best, &mut converter)
        })
    })?;
    Ok(converter.choices)
}

/// Rewrites each exchange as the deliveries that it makes.
pub(super) fn to_deliveries(
    shrinker: &mut Shrinker<'_, '_, '_, '_>,
    choices: &[Choice],
) -> Result<Vec<Choice>, Stop> {
    let mut expander = Expander::default();
    shrinker.candidates.run_with(|runner| {
        runner.run_with(Configuration::of(choices), |execution| {
            execution.begin_with(choices, &mut expander)
        })
    })?;
    Ok(merge_deliveries(expander.choices))
}

/// The pass that deletes everything but the exchanges from runs of choices. Those that remain still complete the
/// handshakes and requests on which later choices depend, and the others vanish because they have no effect.
#[derive(Clone, Default)]
pub(super) struct DeleteInputs(Runs);

impl Pass for DeleteInputs {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let Some(run) = self.0.next(shrinker.best.len()) else {
            return Ok(false);
        };
        let is_input =
            |choice: &mut Choice| !matches!(choice, Choice::Exchange { .. } | Choice::Configure(_));

        if run.len() >= MIN_RUN_OF_INPUTS {
            let mut candidate = shrinker.best.clone();
            candidate.extract_if(run, is_input).for_each(drop);
            shrinker.attempt(candidate)?;
        }
        Ok(true)
    }
}

/// The pass that joins each delivery or exchange with the previous one between the same nodes, in the place of either.
#[derive(Clone, Default)]
pub(super) struct JoinExchanges {
    /// The number of choices at the end that have had their turn.
    visited: usize,
}

impl Pass for JoinExchanges {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(self.clone()))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        self.visited += 1;
        let Some(later) = shrinker.best.len().checked_sub(self.visited) else {
            self.visited = 0;
            return Ok(false);
        };

        let partner = |index| Some((index, joined(shrinker.best[index], shrinker.best[later])?));
        let Some((earlier, exchange)) = (0..later).rev().find_map(partner) else {
            return Ok(true);
        };

        for (kept, gone) in [(earlier, later), (later, earlier)] {
            let mut candidate = shrinker.best.clone();
            candidate[kept] = exchange;
            candidate.remove(gone);
            if shrinker.attempt(candidate)? {
                self.visited -= 1;
                break;
            }
        }
        Ok(true)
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

/// Copies the choices of an execution, with a delivery for each message of an exchange.
#[derive(Default)]
struct Expander {
    choices: Vec<Choice>,
    /// The link of the current choice, if that is an exchange.
    exchange: Option<LinkRef>,
}

impl Observer for Expander {
    fn before_choice(&mut self, _: usize, choice: Choice) {
        if let Choice::Exchange { link, .. } = choice {
            self.exchange = Some(link);
        } else {
            self.exchange = None;
            self.choices.push(choice);
        }
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        let link = LinkRef::between(movement.from, movement.to);
        let is_own = self
            .exchange
            .is_some_and(|it| [it, it.reversed()].contains(&link));

        // A delivery to a crashed node loses the message.
        if is_own && matches!(movement.what, Moved::Delivered | Moved::Lost) {
            self.choices.push(Choice::Deliver { link, count: 1 });
        }
    }
}

/// Joins consecutive deliveries on the same link.
pub(super) fn merge_deliveries(mut choices: Vec<Choice>) -> Vec<Choice> {
    choices.dedup_by(|later, earlier| match (later, earlier) {
        (Choice::Deliver { link, count: more }, Choice::Deliver { link: same, count })
            if link == same && *count + *more <= Choice::MAX_COUNT =>
        {
            *count += *more;
            true
        }
        _ => false,
    });
    choices
}
