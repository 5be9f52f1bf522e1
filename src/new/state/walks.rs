//! Takes random walks through a spec, to see which values its variables hold.
//!
//! The initial state is not enough, because `{}` and `Nil` say little about a type, and many specs
//! have no type invariant.

use std::collections::BTreeSet;

use modelfuzz_core::schedule::Rng;
use modelfuzz_spec::{Disjunct, Spec};
use modelfuzz_tla::ir::ActionId;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, Limits, State, uncounted};

/// The number of actions that one walk tries.
const WALK_LENGTH: usize = 200;

/// Sampling ends after this many consecutive walks without a new kind of step.
const MAX_IDLE_WALKS: usize = 150;

/// The evaluation steps that one action may take, and that all walks may take together.
const ACTION_BUDGET: u64 = 2_000;
const TOTAL_BUDGET: u64 = 2_000_000;

/// The largest set such as `SUBSET votes` that a quantifier may range over.
const MAX_ELEMENTS: usize = 256;

/// An action is not tried again once it has built this many elements in other ways.
const MAX_UNCOUNTED: u64 = 10_000;

/// The number of steps that take about as long as building one such element.
const ELEMENT_COST: u64 = 4;

/// The largest and the deepest value that a walk handles.
const MAX_PARTS: usize = 256;
const MAX_DEPTH: u32 = 10;

/// A step that changes the state.
pub struct Step<'a> {
    pub action: &'a Disjunct,
    /// The first of the action's arguments that ranges over nodes.
    pub actor: Option<Value>,
    pub before: State,
    pub after: State,
}

impl Step<'_> {
    /// Returns a variable's old and new value.
    pub fn values(&self, variable: usize) -> (&Value, &Value) {
        (
            &self.before.values()[variable],
            &self.after.values()[variable],
        )
    }
}

/// Returns steps of these actions. The same spec always yields the same steps.
pub fn sample<'a>(
    spec: &Spec,
    actions: &[&'a Disjunct],
    initial: &[State],
    nodes: &[Value],
) -> Vec<Step<'a>> {
    let limits = Limits {
        steps: ACTION_BUDGET,
        elements: MAX_ELEMENTS,
        ..Limits::default()
    };
    let mut walker = Walker {
        spec,
        nodes,
        evaluator: Evaluator::with_limits(spec, limits),
        rng: Rng::new(0),
        work: 0,
        retired: Vec::new(),
    };

    let mut steps = Vec::new();
    let mut starts = Vec::new();
    let mut kinds = BTreeSet::new();
    let mut idle_walks = 0;
    while idle_walks < MAX_IDLE_WALKS && walker.work < TOTAL_BUDGET {
        idle_walks += 1;

        // Each walk omits some actions, or constant timeouts would prevent any progress.
        let enabled = Vec::from_iter(actions.iter().filter(|_| walker.rng.percent(70)));

        // Most walks continue from a state in which an earlier one found a new kind of step.
        let is_fresh = starts.is_empty() || walker.rng.percent(25);
        let pool = if is_fresh { initial } else { &starts };
        let mut state = pool[walker.rng.below(pool.len())].clone();

        for _ in 0..WALK_LENGTH {
            if walker.work < TOTAL_BUDGET
                && let Some(action) = walker.rng.pick(&enabled)
                && !walker.retired.contains(&action.id)
                && let Some(step) = walker.take(action, &state)
            {
                let pairs = state.values().iter().zip(step.after.values());
                let changed =
                    Vec::from_iter(pairs.map(|(old, new)| (old != new).then(|| fill(new))));
                if kinds.insert((&action.name, changed)) {
                    starts.push(step.after.clone());
                    idle_walks = 0;
                }

                state = step.after.clone();
                steps.push(step);
            }
        }
    }
    steps
}

struct Walker<'a> {
    spec: &'a Spec,
    nodes: &'a [Value],
    evaluator: Evaluator,
    rng: Rng,
    /// The evaluation steps so far, with an allowance for the work that they do not count.
    work: u64,
    /// The actions that have become too expensive.
    retired: Vec<ActionId>,
}

impl Walker<'_> {
    /// Tries an action with random arguments.
    fn take<'a>(&mut self, action: &'a Disjunct, state: &State) -> Option<Step<'a>> {
        let mut pins = Vec::new();
        let mut actor = None;
        for (_, domain) in &action.parameters {
            let elements = domain.as_ref().map(some_elements).unwrap_or_default();
            let pin = self.rng.pick(&elements).cloned();
            if actor.is_none() && elements.iter().all(|one| self.nodes.contains(one)) {
                actor.clone_from(&pin);
            }
            pins.push(pin.unwrap_or_else(Disjunct::any));
        }

        let mut arguments = vec![Disjunct::any(), Disjunct::any(), Value::seq(Vec::new())];
        arguments.push(Value::Bool(false));
        arguments.extend(pins);
        for set in &action.footprint.open_sets {
            arguments.push(Value::set(some_elements(set)));
        }

        // The successors up to an error are still valid, and the target will report real errors.
        let mut successors = Vec::new();
        let steps_before = self.evaluator.action_steps();
        let elements = uncounted::measure(|| {
            let _ = self
                .evaluator
                .step(self.spec, action.id, state, &arguments, &mut successors);
        });
        self.work += self.evaluator.action_steps() - steps_before + ELEMENT_COST * elements;
        if elements > MAX_UNCOUNTED {
            self.retired.push(action.id);
        }

        successors.retain(|next| next.values().iter().all(is_small) && next != state);

        Some(Step {
            action,
            actor,
            before: state.clone(),
            after: self.rng.pick(&successors)?.clone(),
        })
    }
}

/// Returns the size of a function's largest set, up to a quorum. Collecting votes then counts as new.
fn fill(value: &Value) -> usize {
    let sets = value
        .range()
        .unwrap_or_default()
        .iter()
        .flat_map(Value::as_set);
    sets.map(|set| set.len().min(3)).max().unwrap_or(0)
}

/// Stops actions such as `x' = <<x, x>>`, whose values grow exponentially.
fn is_small(value: &Value) -> bool {
    value.parts_count() <= MAX_PARTS && value.depth() <= MAX_DEPTH
}

/// Returns all elements of a small set, or a few from a set such as `Nat`.
fn some_elements(set: &Value) -> Vec<Value> {
    if set.cardinality().is_ok_and(|size| size <= MAX_PARTS as i64)
        && let Ok(elements) = set.enumerate(MAX_PARTS)
    {
        return elements.as_slice().to_vec();
    }

    let candidates = (-1..=3).map(Value::Int).chain([Value::string("a")]);
    candidates
        .filter(|value| set.contains(value) == Ok(true))
        .collect()
}
