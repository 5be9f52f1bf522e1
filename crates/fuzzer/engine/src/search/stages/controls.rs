//! The stage that repeats a few passing schedules with each [negative control](crate::controls) that lacks evidence.

use std::collections::{BTreeMap, VecDeque};

use modelfuzz_core::obligation::{Need, Obligation};
use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::system::Control;

use super::{Context, Mode, Plan, Ran, Stage};
use crate::controls::{ATTEMPTS, list};
use crate::runner::Runner;
use crate::totals::Totals;
use crate::verdict::Verdict;
use crate::verdict::obligations::with_value;

/// The number of executions after which the controls run, unless the search ends earlier. Only a pass needs them, but a
/// job that is killed must have reported them. Those that are missed run again whenever the number has doubled.
const FIRST_TURN: u64 = 500;

/// A search's controls, and the schedules that they will repeat.
pub struct Controls {
    /// The variants of each control.
    all: Vec<Vec<Control>>,
    /// The latest untried schedules for each value of a setting, or under `None` if there are no settings.
    schedules: BTreeMap<Option<String>, VecDeque<Vec<Choice>>>,
    /// The rest of the turn, with the obligation that each attempt is for.
    attempts: VecDeque<(String, Control, Vec<Choice>)>,
    /// The number of executions at which the next turn is due.
    due: u64,
}

impl Controls {
    /// Adds an obligation for each of the system's controls. Returns `None` if it has none.
    pub fn new(runner: &mut Runner<'_>, totals: &mut Totals) -> Option<Controls> {
        let all = list(runner);
        for control in all.iter().map(|variants| variants[0]) {
            let claim = format!("a check fails if {control}");
            let help = control.help();
            totals.declare(Obligation::new(control.name(), Need::Soon, &claim, help));
        }

        (!all.is_empty()).then_some(Controls {
            all,
            schedules: BTreeMap::new(),
            attempts: VecDeque::new(),
            due: FIRST_TURN,
        })
    }
}

impl Stage for Controls {
    fn is_urgent(&self, cx: &Context<'_>) -> bool {
        cx.request.has_ended || cx.statistics.executions >= self.due
    }

    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        self.due = self.due.max(2 * cx.statistics.executions);

        for (value, schedules) in std::mem::take(&mut self.schedules) {
            // Faults and ticks take time, and keep calls from succeeding.
            let mut schedules = Vec::from(schedules);
            schedules
                .sort_by_key(|it| it.iter().filter(|it| it.kind() != ChoiceKind::Call).count());

            for variants in &self.all {
                let name = variants[0].name();
                let needed = (value.as_ref()).map_or(name.to_owned(), |it| with_value(name, it));
                for (schedule, control) in schedules.iter().zip(variants.iter().cycle()) {
                    (self.attempts).push_back((needed.clone(), *control, schedule.clone()));
                }
            }
        }
        self.continue_turn(cx)
    }

    fn continue_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        let tallies = &cx.totals.ledger().tallies;
        let mut attempts = std::iter::from_fn(|| self.attempts.pop_front());
        let (_, control, choices) =
            attempts.find(|it| tallies[&it.0].verdict() == Verdict::Unknown)?;
        Some(Plan::fixed(choices, Mode::Control(control)))
    }

    fn note(&mut self, ran: &mut Ran<'_>) {
        if ran.failure.is_some() {
            return;
        }

        let values = ran.totals.settings.values_of(ran.choices);
        let without_settings = values.is_empty().then_some(None);
        for value in values.into_iter().map(Some).chain(without_settings) {
            let kept = self.schedules.entry(value).or_default();
            if kept.len() == ATTEMPTS {
                kept.pop_front();
            }
            kept.push_back(ran.choices.to_vec());
        }
    }
}
