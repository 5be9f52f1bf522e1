//! Finds out why an action never occurs, by evaluating it in a sample of the run's spec states.

use std::fmt;

use modelfuzz_conformance::Model;
use modelfuzz_conformance::failure::Guard;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::totals::{Reached, Totals};
use modelfuzz_report::counted;
use modelfuzz_spec::{Disjunct, Spec};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, FailedCondition, Limits, State};

/// The evaluator's steps for one action in one state, and the total after which further states are left out.
const MAX_STEPS: u64 = 100_000;
const MAX_TOTAL_STEPS: u64 = 2_000_000;

/// The values that stand for a set such as `Nat`, as far as it contains them.
const SMALL_NUMBERS: std::ops::Range<i64> = 0..16;

/// An action that has never occurred.
#[derive(Clone, Debug)]
pub struct Blocked {
    /// Its name.
    pub action: String,
    /// The false condition that comes after the most true ones, unless some state enables the action.
    pub guard: Option<Guard>,
    /// The number of states that were examined.
    pub states: usize,
    /// The number of those that enable the action.
    pub enabled: usize,
}

impl fmt::Display for Blocked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (action, states) = (&self.action, counted(self.states, "sampled state"));
        match &self.guard {
            Some(Guard { text, place, .. }) => write!(
                f,
                "{action} is blocked by `{text}` at {place}, judging by {states}"
            ),
            None => write!(
                f,
                "the code never takes {action}, which is enabled in {} of {states}",
                self.enabled
            ),
        }
    }
}

/// Explains the actions that have never occurred, as far as they are part of the next-state relation. The totals must
/// have [sampled states](Totals::sample_states).
pub fn blocked_actions(runner: &mut Runner<'_>, totals: &Totals) -> Vec<Blocked> {
    let reached = totals.reached();
    let mut names = reached.missing_actions();

    // These depend on the simulation's faults rather than on their guards.
    names.retain(|name| !reached.hides_actions && !reached.fault_actions.contains(*name));
    explain(runner, totals, &names)
}

/// Replaces the help for each required action that has never occurred with the reason.
pub fn explain_requirements(runner: &mut Runner<'_>, totals: &mut Totals) {
    let unmet = totals.unmet_requirements().into_iter();
    let names = Vec::from_iter(unmet.map(|(name, _)| name.to_owned()));
    let blocked = explain(
        runner,
        totals,
        &Vec::from_iter(names.iter().map(String::as_str)),
    );

    for (name, help) in totals.unmet_requirements() {
        if let Some(blocked) = blocked.iter().find(|it| it.action == name) {
            *help = format!("find out why {blocked}");
        }
    }
}

fn explain(runner: &mut Runner<'_>, totals: &Totals, names: &[&str]) -> Vec<Blocked> {
    let model = runner.usual_execution().model_mut();
    let Some(model) = model.filter(|_| !names.is_empty()) else {
        return Vec::new();
    };

    let all = model.disjuncts();
    let explain = |name: &&str| {
        let disjuncts = disjuncts_of(name, &all, model, totals.reached());
        examine(name, &disjuncts, model.spec(), totals.sampled_states())
    };
    names.iter().filter_map(explain).collect()
}

/// Selects the disjuncts of an action, of a branch of a PlusCal label, or of an operator that groups or maps actions.
fn disjuncts_of<'d>(
    name: &str,
    all: &'d [Disjunct],
    model: &Model,
    reached: &Reached,
) -> Vec<&'d Disjunct> {
    let mut inferable = model.matcher().into_iter().flat_map(|it| &it.actions);
    let step = inferable
        .find(|it| *it.name == *name)
        .map(|it| &it.disjunct);
    let is_branch =
        |it: &Disjunct| step.is_some_and(|step| (&step.name, step.branch) == (&it.name, it.branch));

    let own = Vec::from_iter(all.iter().filter(|it| *it.name == *name || is_branch(it)));
    match reached.actions.iter().find(|(action, _)| action == name) {
        Some((_, parts)) if own.is_empty() => {
            let is_part = |it: &&Disjunct| parts.iter().any(|part| **part == *it.name);
            all.iter().filter(is_part).collect()
        }
        _ => own,
    }
}

/// Returns `None` if the action cannot be evaluated.
fn examine(name: &str, disjuncts: &[&Disjunct], spec: &Spec, states: &[State]) -> Option<Blocked> {
    let limits = Limits {
        steps: MAX_STEPS,
        ..Limits::default()
    };
    let mut evaluator = Evaluator::with_limits(spec, limits);
    let arguments: Vec<_> = disjuncts
        .iter()
        .copied()
        .map(arguments)
        .collect::<Option<_>>()?;

    let (mut examined, mut enabled) = (0, 0);
    let mut furthest: Option<FailedCondition> = None;
    for state in states {
        if evaluator.action_steps() > MAX_TOTAL_STEPS {
            break;
        }

        let mut conditions = Vec::new();
        for (disjunct, arguments) in disjuncts.iter().zip(&arguments) {
            // An action that is too costly to evaluate may well be enabled.
            conditions.push(
                evaluator
                    .explain(spec, disjunct.id, state, arguments)
                    .ok()?,
            );
        }

        examined += 1;
        enabled += usize::from(conditions.iter().any(Option::is_none));
        let conditions = conditions.into_iter().flatten().chain(furthest);
        furthest = conditions.max_by_key(|it| it.progress);
    }

    let guard = furthest.filter(|_| enabled == 0);
    (enabled > 0 || guard.is_some()).then(|| Blocked {
        action: name.to_owned(),
        guard: guard.map(|it| Guard::new(&it, spec.sources())),
        states: examined,
        enabled,
    })
}

/// Returns the arguments that leave a [`Disjunct`] unconstrained, unless one of its open sets has no small number.
fn arguments(disjunct: &Disjunct) -> Option<Vec<Value>> {
    let no_guards = Value::set(Vec::new());
    let mut all = vec![
        Disjunct::any(),
        no_guards,
        Disjunct::any(),
        Value::Bool(false),
    ];
    all.extend(disjunct.parameters.iter().map(|_| Disjunct::any()));

    for set in &disjunct.footprint.open_sets {
        let mut numbers = Vec::from_iter(SMALL_NUMBERS.map(Value::Int));
        numbers.retain(|number| matches!(set.contains(number), Ok(true)));
        if numbers.is_empty() {
            return None;
        }
        all.push(Value::set(numbers));
    }
    Some(all)
}
