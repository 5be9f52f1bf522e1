//! The stage that repeats a few passing schedules with each [negative control](crate::controls) that lacks evidence.

use std::collections::{BTreeMap, VecDeque};

use modelfuzz_core::schedule::{Choice, ChoiceKind};

use super::{Context, Mode, New, Plan, Ran, Stage};
use crate::controls::{ATTEMPTS, EXTRA_ATTEMPTS, Group, Trial, list};
use crate::execution::Execution;
use crate::totals::Totals;
use crate::verdict::Verdict;
use crate::verdict::obligations::with_value;

/// The number of executions after which the controls of a library and of servers run, unless the search ends earlier.
/// Only a pass needs them, but a job that is killed must have reported them. Those that are missed run again whenever the
/// number has doubled.
const FIRST_TURN_OF_LIBRARY: u64 = 16;
const FIRST_TURN_OF_SERVERS: u64 = 500;

/// A search's controls, and the schedules that they will repeat.
pub struct Controls {
    groups: Vec<Group>,
    /// What each obligation can be tried with. A control of servers has one obligation for each value of a setting.
    supplies: BTreeMap<String, Supply>,
    /// The rest of the turn, with the obligation that each attempt is for.
    attempts: VecDeque<(String, Trial, Vec<Choice>)>,
    /// The number of executions at which the next turn is due.
    due: u64,
    /// The number of new schedules that the stage may still draw once the search has ended.
    draws_left: usize,
}

#[derive(Default)]
struct Supply {
    group: usize,
    /// The latest untried schedules.
    schedules: VecDeque<Vec<Choice>>,
    attempts: usize,
}

impl Controls {
    /// Adds an obligation for each control that is known to apply. Returns `None` if the system has no controls.
    pub fn new(
        execution: &mut Execution,
        totals: &mut Totals,
        noticed: &[String],
    ) -> Option<Controls> {
        let mut groups = list(execution);
        groups.retain(|it| !noticed.contains(&it.obligation.name));
        for group in groups.iter().filter(|it| !it.is_conditional()) {
            totals.declare(group.obligation.clone());
        }

        let (due, draws_left) = if groups.first()?.is_of_library {
            (FIRST_TURN_OF_LIBRARY, EXTRA_ATTEMPTS)
        } else {
            (FIRST_TURN_OF_SERVERS, 0)
        };
        Some(Controls {
            groups,
            supplies: BTreeMap::new(),
            attempts: VecDeque::new(),
            due,
            draws_left,
        })
    }

    /// Plans a new schedule if a search has ended before its schedules could meet all controls.
    fn draw(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        let is_missed =
            |it: &Group| verdict(cx.totals, &it.obligation.name) == Some(Verdict::Unknown);
        if !cx.request.has_ended
            || cx.statistics.executions == 0
            || !self.groups.iter().any(is_missed)
        {
            return None;
        }

        self.draws_left = self.draws_left.checked_sub(1)?;
        New(Mode::Checks).begin_turn(cx)
    }
}

fn verdict(totals: &Totals, obligation: &str) -> Option<Verdict> {
    Some(totals.ledger().tallies.get(obligation)?.verdict())
}

impl Stage for Controls {
    fn is_urgent(&self, cx: &Context<'_>) -> bool {
        cx.request.has_ended || cx.statistics.executions >= self.due
    }

    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        self.due = self.due.max(2 * cx.statistics.executions);

        for (name, supply) in &mut self.supplies {
            let group = &self.groups[supply.group];
            cx.totals.declare(group.obligation.clone());

            // Faults and ticks take a server's time, and keep calls from succeeding.
            let mut schedules = Vec::from(std::mem::take(&mut supply.schedules));
            if !group.is_of_library {
                schedules
                    .sort_by_key(|it| it.iter().filter(|it| it.kind() != ChoiceKind::Call).count());
            }

            for schedule in schedules {
                (self.attempts).push_back((name.clone(), group.trial(supply.attempts), schedule));
                supply.attempts += 1;
            }
        }
        self.continue_turn(cx).or_else(|| self.draw(cx))
    }

    fn continue_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        let mut attempts = std::iter::from_fn(|| self.attempts.pop_front());
        let (_, trial, choices) =
            attempts.find(|it| verdict(cx.totals, &it.0) == Some(Verdict::Unknown))?;
        Some(Plan::fixed(choices, Mode::Control(trial)))
    }

    fn note(&mut self, ran: &mut Ran<'_>) {
        if ran.failure.is_some() {
            return;
        }

        let values = ran.totals.settings.values_of(ran.choices);
        for (position, group) in self.groups.iter().enumerate() {
            let name = &group.obligation.name;
            let is_settled = values.is_empty()
                && verdict(ran.totals, name).is_some_and(|it| it != Verdict::Unknown);
            if is_settled || !group.is_suited(ran.totals) {
                continue;
            }

            let counterparts = values.iter().map(|value| with_value(name, value));
            for name in counterparts.chain(values.is_empty().then(|| name.clone())) {
                let supply = self.supplies.entry(name).or_default();
                supply.group = position;
                if supply.schedules.len() == ATTEMPTS {
                    supply.schedules.pop_front();
                }
                supply.schedules.push_back(ran.choices.to_vec());
            }
        }
    }
}
