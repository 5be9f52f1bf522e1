//! Plans executions: finds *witnesses*, which are behaviours of the spec that reach a goal, and turns them into
//! [routes](Route) for the code to follow.
//!
//! No verdict on the code depends on this module. It has an evaluator of its own, and exchanges whole states with the
//! model.

mod goals;
mod route;
mod tracks;
mod walk;
mod witness;

use std::collections::VecDeque;
use std::rc::Rc;

use modelfuzz_bridge::{ModelState, node_value};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Rng;
use modelfuzz_spec::{Disjunct, DisjunctOptions, Spec, counterexample};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word, bit};
use modelfuzz_tla::hash::Set;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, ExprId, Limits, State};

use crate::Model;
use crate::failure::Failure;
use crate::failures;
use crate::variables::find_variable;
pub use goals::Goal;
pub use route::{Progress, Route, Strictness};
use tracks::Tracks;
use walk::{Outline, Walker};

/// The values that stand for a set such as `Nat`, as far as it contains them.
const SMALL_NUMBERS: std::ops::RangeInclusive<i64> = 0..=3;

/// The size of a set such as `SUBSET messages` beyond which a step counts as disabled. A walk may forge hundreds of
/// messages, and one such step could take longer than the whole search.
const MAX_ELEMENTS: usize = 1024;

/// A disjunct of the next-state relation.
struct Action {
    disjunct: Disjunct,
    /// A copy whose cases can be overruled, and the goal of each case.
    cases: Option<(Disjunct, Vec<usize>)>,
    /// The goal that the action is enabled.
    goal: Option<usize>,
    /// The values of its first parameter, if they are nodes.
    actors: Vec<Word>,
    /// The subsets of its open sets.
    subsets: Vec<Word>,
}

/// Simulates a model's spec.
pub struct Planner {
    evaluator: FastEvaluator,
    actions: Vec<Action>,
    goals: Vec<Goal>,
    /// The user's goal, which is the first.
    predicate: Option<ExprId>,
    /// Each node's value in the spec.
    nodes: Vec<Word>,
    message_variables: Vec<usize>,
    /// The fingerprints of messages that the code has sent.
    real_messages: Set<u64>,
    /// The variables from which actions choose messages.
    inbox: Vec<usize>,
    /// The arguments that leave a parameter and a message unconstrained.
    any: Word,
    any_message: Word,
    /// The latest witnesses, with their goals.
    outlines: VecDeque<(usize, Outline)>,
    /// The number of evaluations so far.
    pub work: u64,
}

/// A behaviour of the spec that reaches a goal.
#[derive(Debug)]
pub struct Witness {
    /// The index of the state in which it begins.
    pub start: usize,
    /// The index of the goal.
    pub goal: usize,
    /// The node whose next step the goal is about, if known.
    pub node: Option<NodeId>,
    /// The way there.
    pub route: Rc<Route>,
}

impl Planner {
    /// Prepares the goal that is this state predicate, if any, and then perhaps the goals in the spec's conditions.
    ///
    /// # Errors
    ///
    /// Fails if the spec has no such predicate, if that holds initially, or if the spec cannot be simulated.
    pub fn new(
        model: &mut Model,
        nodes: u8,
        predicate: Option<&str>,
        derives_goals: bool,
    ) -> Result<Planner, Failure> {
        let mut planner = Planner::without_actions(model, nodes);
        let added = planner.add_goals(model, predicate, derives_goals);
        added.map_err(|error| {
            let error = error.describe_styled(model.spec().sources(), false);
            Failure::from_setup_error(format!("cannot look for goals: {error}"))
        })?;

        let actions = planner.actions.iter().flat_map(|action| {
            let copy = action.cases.as_ref().map(|(copy, _)| copy.id);
            copy.into_iter().chain([action.disjunct.id])
        });
        model
            .spec()
            .prepare(&mut planner.evaluator, actions, planner.predicate);

        if let Some(name) = predicate
            && planner.holds_initially(model)?
        {
            return Err(Failure::from_setup_error(format!(
                "the goal `{name}` holds in the initial state, so reaching it proves nothing\n\
                 help: if it is an invariant, name its negation instead"
            )));
        }
        Ok(planner)
    }

    /// Returns whether the user's goal holds in all initial states.
    fn holds_initially(&mut self, model: &Model) -> Result<bool, Failure> {
        for state in &model.stepper.initial {
            let state = model.stepper.evaluator.export(*state);
            if self.goals_in(model, &state, &|goal| goal == 0)?.is_empty() {
                return Ok(false);
            }
        }
        Ok(!model.stepper.initial.is_empty())
    }

    fn without_actions(model: &Model, nodes: u8) -> Planner {
        let spec = model.spec();
        let limits = Limits {
            elements: MAX_ELEMENTS,
            ..Limits::default()
        };
        let mut evaluator =
            FastEvaluator::with_complete(spec, Evaluator::with_limits(spec, limits));
        let any = evaluator.add(&Disjunct::any());
        let nodes = (0..nodes.into()).map(|index| node_value(index, spec));
        let nodes = Vec::from_iter(nodes.map(|it| it.map_or(any, |it| evaluator.add(&it))));

        // Choosing one element of a set only saves time, so it does no harm if they are not messages.
        let mut inbox = Vec::new();
        if let Some(initial) = model.initial_state() {
            for (variable, value) in initial.values().iter().enumerate() {
                let owner = initial.evaluator();
                if owner.kind(*value) == Kind::Set && owner.parts(*value).is_empty() {
                    inbox.push(variable);
                }
            }
        }

        let mut message_variables = message_variables(model);
        if message_variables.is_empty() {
            message_variables.clone_from(&inbox);
        }
        let are_sets = message_variables.iter().all(|it| inbox.contains(it));
        inbox.retain(|it| are_sets && message_variables.contains(it));

        Planner {
            any_message: evaluator.add(&Value::seq(Vec::new())),
            evaluator,
            actions: Vec::new(),
            goals: Vec::new(),
            predicate: None,
            nodes,
            message_variables,
            real_messages: Set::default(),
            inbox,
            any,
            outlines: VecDeque::new(),
            work: 0,
        }
    }

    fn add_goals(
        &mut self,
        model: &mut Model,
        predicate: Option<&str>,
        derives_goals: bool,
    ) -> Result<(), Diagnostic> {
        if predicate.is_none() && !derives_goals {
            return Ok(());
        }

        let mut options = DisjunctOptions {
            messages: (self.message_variables.iter()).fold(0, |all, it| all | bit(*it)),
            has_inbox: !self.inbox.is_empty(),
            ..DisjunctOptions::default()
        };

        let spec = &mut model.stepper.spec;
        if let Some(name) = predicate {
            let predicate = *self.predicate.insert(spec.expression(name)?);
            self.goals.push(Goal::named(spec, predicate));
        }
        for disjunct in spec.disjuncts(options)? {
            self.add_action(disjunct);
        }

        if derives_goals {
            options.has_cases = true;
            for (action, copy) in self.actions.iter_mut().zip(spec.disjuncts(options)?) {
                let mut add = |case| goals::add(&mut self.goals, Goal::derived(spec, &copy, case));
                action.goal = Some(add(None));
                let goals = Vec::from_iter(copy.cases.iter().map(|case| add(Some(*case))));
                action.cases = Some((copy, goals));
            }
        }
        Ok(())
    }

    fn add_action(&mut self, disjunct: Disjunct) {
        let contains = |set: &Value, value: &Value| matches!(set.contains(value), Ok(true));

        let mut actors = Vec::new();
        if let Some((_, Some(domain))) = disjunct.parameters.first() {
            actors.clone_from(&self.nodes);
            actors.retain(|node| contains(domain, &self.evaluator.value(*node)));
            if domain.cardinality().ok() != Some(actors.len() as i64) {
                actors.clear();
            }
        }

        let mut subsets = Vec::new();
        for set in &disjunct.footprint.open_sets {
            let numbers = SMALL_NUMBERS.map(Value::Int).filter(|it| contains(set, it));
            subsets.push(self.evaluator.add(&Value::set(numbers.collect())));
        }

        self.actions.push(Action {
            disjunct,
            cases: None,
            goal: None,
            actors,
            subsets,
        });
    }

    /// Lists the user's goal, if any, and then the derived ones.
    pub fn goals(&self) -> &[Goal] {
        &self.goals
    }

    /// Returns the goal that an action is enabled, if it has been derived.
    pub fn goal_of_enabled(&self, name: &str) -> Option<usize> {
        self.actions
            .iter()
            .find(|it| *it.disjunct.name == *name)?
            .goal
    }

    /// Lists the `wanted` goals that hold in a state.
    ///
    /// # Errors
    ///
    /// Fails if the user's goal cannot be evaluated.
    pub fn goals_in(
        &mut self,
        model: &Model,
        state: &State,
        wanted: &dyn Fn(usize) -> bool,
    ) -> Result<Vec<usize>, Failure> {
        self.evaluator.reset();
        let state = self.evaluator.import(state);
        Walker::new(self, model).goals_in(state, wanted)
    }

    /// Simulates the spec from these states until a `wanted` goal holds, or `work` evaluations are spent. Each state
    /// comes with the most steps that a witness may take from there.
    ///
    /// # Errors
    ///
    /// Fails if the user's goal cannot be evaluated.
    pub fn find_witness(
        &mut self,
        model: &Model,
        starts: &[(State, usize)],
        wanted: &dyn Fn(usize) -> bool,
        (work, rng): (u64, &mut Rng),
    ) -> Result<Option<Witness>, Failure> {
        self.evaluator.reset();
        let starts = Vec::from_iter(
            starts
                .iter()
                .map(|(it, room)| (self.evaluator.import(it), *room)),
        );
        let Some((start, found)) = Walker::new(self, model).search(&starts, wanted, work, rng)?
        else {
            return Ok(None);
        };

        let tracks = self.tracks(model, &found.states, u64::MAX);
        let last = self.view(*found.states.last().expect("a walk has a start"));
        Ok(Some(Witness {
            start,
            goal: found.goal,
            node: (found.next).and_then(|next| tracks.changed_node(last, self.view(next))),
            route: Rc::new(Route::new(tracks, &self.evaluator, &found.states, None)),
        }))
    }

    /// Reads an ITF trace or a TLC counterexample. The model must have followed an execution.
    ///
    /// # Errors
    ///
    /// Says why the text is no trace of this spec with these nodes.
    pub fn read_route(&mut self, model: &Model, text: &str) -> Result<Route, String> {
        let (spec, initial) = (model.spec(), model.initial_state());
        let initial = initial.ok_or("the spec has no initial state")?.to_state();

        self.evaluator.reset();
        let (mut states, mut given) = (Vec::new(), u64::MAX);
        for values in counterexample::read(text, spec)? {
            let mut state = initial.values().to_vec();
            given &= values.keys().fold(0, |all, variable| all | bit(*variable));
            for (variable, value) in values {
                state[variable] = value;
            }
            states.push(self.evaluator.import(&State::new(state)));
        }

        let tracks = self.tracks(model, &states, given);
        let own = self.evaluator.import(&initial);
        for state in &states {
            tracks.check_nodes(spec, self.view(*state), self.view(own))?;
        }

        let route = Route::new(tracks, &self.evaluator, &states, Some(spec));
        if route.is_empty() {
            return Err("it changes no variable that is compared with the code\n\
                        help: report the variables that the scenario is about"
                .to_owned());
        }
        Ok(route)
    }

    fn view(&self, state: StateRef) -> ModelState<'_> {
        ModelState::new(&self.evaluator, state)
    }

    /// Divides the `given` variables among the nodes.
    fn tracks(&self, model: &Model, states: &[StateRef], given: u64) -> Tracks {
        let nodes = self.nodes.iter().map(|it| self.evaluator.fingerprint(*it));
        let states = Vec::from_iter(states.iter().map(|it| self.view(*it)));
        Tracks::new(model, nodes.collect(), &states, given)
    }
}

fn message_variables(model: &Model) -> Vec<usize> {
    let names = model.matcher.settings().message_variables.iter();
    Vec::from_iter(names.filter_map(|name| find_variable(model.spec(), name)))
}

fn failed_goal(spec: &Spec, goal: &Goal, error: &modelfuzz_tla::EvalError) -> Failure {
    let reason = failures::faulty(&goal.action, error, spec.sources()).reason;
    Failure::from_setup_error(format!("the goal is no state predicate: {reason}"))
}
