//! State matching: infers the spec steps that a system has taken from the states that it reports.
//!
//! An execution conforms if some behaviour of the spec passes through all its reports. The model
//! builds one such behaviour as it goes, and considers the alternatives only when it gets stuck.
//! DESIGN.md explains why.

mod actions;
mod choices;
mod compare;
mod fields;
mod goal;
mod hints;
mod history;
mod large_numbers;
mod limits;
mod locks;
mod logs;
mod mismatch;
mod network;
mod obstacle;
mod search;

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_bridge::node_value;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::trace::{Event, Text};
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, Disjunct, EvalError, ExprId, Spec};

use super::{Model, failures, frontier};
use crate::failure::Failure;
use crate::observer::Observer;
use actions::Action;
use compare::{Comparer, Names};
use fields::{find_variable, unknown_variable};
use goal::{Goal, MAX_SENT};
use network::Network;
use search::{Effort, Search};

pub use actions::{FaultAction, relevant_variables};
pub(super) use fields::variable_names;
pub(super) use history::History;
pub(super) use limits::differing_variables;
pub(super) use logs::Logged;

/// The memory size, in 8-byte words, at which matching gives up. Its history needs all old states.
const MAX_MEMORY: usize = 1 << 27;

/// The compiled code and the facts about a spec that matching needs. It is created for the first
/// report, so that systems that emit only events do not wait for it.
pub(super) struct Matcher {
    actions: Vec<Action>,
    /// The same actions with guards that can be skipped. Only failures need them.
    relaxed: OnceCell<Vec<Action>>,
    /// The state functions that reports have named.
    operators: RefCell<Map<Text, ExprId>>,
    /// Their recent values, by a hash of the variables that they read.
    operator_values: RefCell<Map<(ExprId, u64), Value>>,
    network: Option<Network>,
    names: Names,
    /// Each node's value in the spec, or `any` if it has none.
    nodes: Vec<Word>,
    /// [`Disjunct::any`].
    any: Word,
    /// The cost up to which a search tries every path.
    max_detours: usize,
    /// The variables that were compared in any execution.
    compared: Cell<u64>,
    /// A bit for each node that has an entry in a variable that some node has reported by entry.
    owners: Cell<u64>,
}

impl Matcher {
    pub(super) fn action_ids(&self) -> impl Iterator<Item = ActionId> {
        self.actions.iter().map(|action| action.disjunct.id)
    }

    fn message_bit(&self) -> u64 {
        self.network.map_or(0, Network::bit)
    }

    fn models(&self, fault: FaultAction) -> bool {
        self.actions
            .iter()
            .any(|action| action.fault == Some(fault))
    }
}

/// The parts of the model that a search borrows.
struct Context<'m> {
    spec: &'m mut Spec,
    evaluator: &'m mut FastEvaluator,
    matcher: &'m Matcher,
    initial: StateRef,
}

impl Context<'_> {
    fn comparer(&self) -> Comparer<'_> {
        Comparer {
            names: &self.matcher.names,
            spec: self.spec,
            evaluator: self.evaluator,
        }
    }

    fn step(
        &mut self,
        action: ActionId,
        state: StateRef,
        arguments: &[Word],
    ) -> Result<Vec<StateRef>, EvalError> {
        let mut successors = Vec::new();
        self.evaluator
            .step(self.spec, action, state, arguments, &mut successors)?;
        Ok(successors)
    }

    fn compile_relaxed(&mut self) -> Result<(), Failure> {
        let matcher = self.matcher;
        if matcher.relaxed.get().is_none() {
            let nodes = matcher.nodes.len() as u8;
            let actions =
                actions::compile(self.spec, self.evaluator, matcher.network, nodes, true)?;
            matcher.relaxed.get_or_init(|| actions);
        }
        Ok(())
    }
}

impl Model {
    /// Matches the messages in state reports with this variable.
    pub fn set_message_variable(&mut self, name: Option<&'static str>) {
        self.message_variable = name;
    }

    /// Lists the variables that no state report has been compared with so far.
    pub fn uncompared_variables(&self) -> Vec<&str> {
        let compared = self
            .matcher
            .as_ref()
            .map_or(0, |matcher| matcher.compared.get());
        variable_names(&self.spec, !compared)
    }

    /// Returns whether a reported variable has an entry for a node. For example, once `n1` has reported
    /// `log[n1]`, this holds for all nodes in the domain of `log`.
    pub(crate) fn has_entry_for(&self, node: NodeId) -> bool {
        let matcher = self.matcher.as_ref();
        matcher.is_some_and(|matcher| matcher.owners.get() & 1 << node.0 != 0)
    }

    /// Lists the names that inferred steps can have, with repetitions. Returns `None` before the
    /// first state report.
    pub(crate) fn inferable_actions(&self) -> Option<impl Iterator<Item = &str>> {
        let actions = &self.matcher.as_ref()?.actions;
        Some(actions.iter().map(|action| &*action.disjunct.name))
    }

    /// Looks ahead at the start-up events. If they include reports, even the first event is a hint, and
    /// the spec may not act for a node whose first report is still to come.
    ///
    /// # Errors
    ///
    /// Fails if a report has a field that the spec lacks.
    pub(crate) fn expect_reports(&mut self, events: &[Event]) -> Result<(), Failure> {
        let mut reported = Rc::default();
        for report in events.iter().filter_map(|event| event.report.as_ref()) {
            self.begin_matching();
            let matcher = self.matcher()?;
            reported = self.context(&matcher).resolve(&reported, report)?;
        }

        if let Some(history) = &mut self.history {
            history.belief.reported = reported;
        }
        Ok(())
    }

    /// Treats all further events of this execution as hints.
    fn begin_matching(&mut self) {
        if self.history.is_none() {
            let history = self.history.insert(History::default());
            history.belief.states = self.frontier.states().to_vec();
        }
    }

    /// Follows a state report, or keeps an event as a hint for the next report.
    pub(super) fn match_event(
        &mut self,
        event: &Event,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        self.begin_matching();
        let matcher = self.matcher()?;
        if let Some(report) = &event.report {
            return self.match_report(&matcher, report, observer);
        }

        let hint = self.hint(&matcher, event)?;
        self.history
            .as_mut()
            .expect("a state was reported")
            .hints
            .extend(hint);
        Ok(())
    }

    /// Checks the events that no report has followed. Call this at the end of every choice.
    ///
    /// # Errors
    ///
    /// Fails like [`Model::step`].
    pub fn end_choice(&mut self, observer: &mut dyn Observer) -> Result<(), Failure> {
        match &self.history {
            Some(history) if !history.hints.is_empty() => {
                self.step(StateReport::default().into_event(), observer)
            }
            None if self.message_variable.is_some() => Err(Failure::from_setup_error(
                "`message_variable` is set, but no node reports its state\n\
                 help: implement `Node::state`, or call `Host::set_state`, `mf_state` or \
                 `modelfuzz.SetState` at startup"
                    .to_owned(),
            )),
            _ => Ok(()),
        }
    }

    fn match_report(
        &mut self,
        matcher: &Matcher,
        report: &Arc<StateReport>,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        if matcher.network.is_some() && report.sent.len() > MAX_SENT {
            return Err(Failure::from_setup_error(format!(
                "a node sent {} spec messages in one step, but at most {MAX_SENT} can be matched\n\
                 help: limit the size of its batches",
                report.sent.len()
            )));
        }
        if self.evaluator.size() > MAX_MEMORY {
            return Err(Failure::from_setup_error(
                "the spec states that fit this execution take more than 1 GiB\n\
                 help: report more variables, or lower --max-choices"
                    .to_owned(),
            ));
        }

        let mut history = self.history.take().expect("matching has begun");
        let result = self.extend_history(matcher, &mut history, report, observer);
        self.frontier.replace(&history.belief.states);
        self.path.follow(&history.belief.states[0]);
        self.history = Some(history);
        result
    }

    /// Turns a liveness failure into a setup error if it may be due to a step or a value that the
    /// reports do not show.
    pub(crate) fn confirm_liveness_failure(&mut self, failure: Failure) -> Failure {
        let (Some(matcher), Some(mut history)) = (self.matcher.clone(), self.history.clone())
        else {
            return failure;
        };

        match self.uncertain_variables(&matcher, &mut history) {
            Ok(0) => failure,
            Ok(variables) => {
                let names = variable_names(&self.spec, variables).join(", ");
                let doubt = format!(
                    "the reports do not determine {names}\n\
                     help: report more state, or remove the liveness property or fairness condition"
                );
                failures::undecided(&failure, &doubt)
            }
            Err(error) => error,
        }
    }

    fn uncertain_variables(
        &mut self,
        matcher: &Matcher,
        history: &mut History,
    ) -> Result<u64, Failure> {
        self.reconsider(matcher, history, history.belief.reported.observed)?;
        let belief = &history.belief;
        let states = belief.states.iter().map(|checked| checked.state);
        let mut uncertain =
            differing_variables(&self.evaluator, states) | belief.discarded.unwrap_or(0);

        // The search postpones a step that no report shows, although the system may have taken it.
        let report = StateReport {
            trigger: Trigger::Local,
            ..StateReport::default()
        };
        let mut context = self.context(matcher);
        let goal = Goal::new(&context, &report, &belief.reported, &[]);
        let mut search = Search::new(&mut context, &goal, &history.entries, Effort::Greedy);
        let successors = search
            .run(&belief.states)
            .and_then(|_| search.successors(0));

        for (_, state) in
            successors.map_err(|error| failures::faulty("none", &error, self.spec.sources()))?
        {
            let changed = self
                .evaluator
                .changed_variables(belief.states[0].state, state);
            if changed & belief.reported.observed == 0 {
                uncertain |= changed;
            }
        }
        Ok(uncertain & belief.reported.relevant)
    }

    fn context<'m>(&'m mut self, matcher: &'m Matcher) -> Context<'m> {
        Context {
            spec: &mut self.spec,
            evaluator: &mut self.evaluator,
            matcher,
            initial: self.initial[0],
        }
    }

    /// Adds [`Matcher::any`] and [`Matcher::nodes`] to the memory. They survive a reset if code is
    /// prepared afterwards.
    fn add_matcher_values(&mut self) -> (Word, Vec<Word>) {
        let any = self.evaluator.add(&Disjunct::any());
        let nodes = (0..usize::from(self.nodes)).map(|index| node_value(index, &self.spec));
        let nodes = nodes.map(|node| node.map_or(any, |node| self.evaluator.add(&node)));
        (any, nodes.collect())
    }

    /// Moves the matcher to a new evaluator. Compiling it again would grow the spec every time.
    pub(super) fn reload_matcher(&mut self) {
        let Some(mut shared) = self.matcher.take() else {
            return;
        };
        let matcher = Rc::get_mut(&mut shared).expect("no search is running");
        (matcher.any, matcher.nodes) = self.add_matcher_values();

        let relaxed = matcher.relaxed.get().into_iter().flatten();
        let actions = matcher.actions.iter().chain(relaxed);
        let actions = actions.map(|action| action.disjunct.id);
        let operators = matcher.operators.get_mut().values().copied();
        self.evaluator.prepare(&self.spec, actions, operators);
        self.matcher = Some(shared);
    }

    fn matcher(&mut self) -> Result<Rc<Matcher>, Failure> {
        if let Some(matcher) = &self.matcher {
            return Ok(matcher.clone());
        }
        let Some(&initial) = self.initial.first() else {
            return Err(Failure::from_setup_error(
                "no state satisfies the initial predicate\nhelp: fix the spec or its configuration"
                    .to_owned(),
            ));
        };

        let names = Names::new(&self.spec, self.nodes, self.logged.is_some());
        let mut network = None;
        if let Some(name) = self.message_variable {
            let unknown = || {
                unknown_variable(
                    &self.spec,
                    &format!("the message variable is `{name}`"),
                    name,
                )
            };
            let variable = find_variable(&self.spec, name).ok_or_else(unknown)?;
            let comparer = Comparer {
                names: &names,
                spec: &self.spec,
                evaluator: &self.evaluator,
            };
            network = Some(Network::new(comparer, initial, variable));
        }

        let (any, nodes) = self.add_matcher_values();
        let matcher = Matcher {
            actions: actions::compile(
                &mut self.spec,
                &mut self.evaluator,
                network,
                self.nodes,
                false,
            )?,
            relaxed: OnceCell::new(),
            operators: RefCell::default(),
            operator_values: RefCell::default(),
            network,
            names,
            nodes,
            any,
            max_detours: frontier::internal_bound(&self.spec),
            compared: Cell::new(0),
            owners: Cell::new(0),
        };
        Ok(self.matcher.insert(Rc::new(matcher)).clone())
    }
}
