//! State matching: infers the spec steps that a system has taken from the states that it reports.
//!
//! `docs/concepts/state.md` defines when an execution conforms. The model builds one explanation as it goes,
//! and considers the alternatives only when it gets stuck. DESIGN.md explains why.
//!
//! # A map
//!
//! Read the first row first. Each report becomes a goal, and the search extends *candidates*, which are spec
//! states with the part of the report that their paths explain.
//!
//! | Purpose | Modules |
//! | --- | --- |
//! | following an execution | `follower`, `history`, `goal`, `direct`, `search`, `stages`, `rating` |
//! | the rule for states | `fields`, `compare`, `large_numbers`, `locks` |
//! | the rule for sends | `network`, `message_fields`, `omissions`, `outbox`, `resends`, `unsent` |
//! | the rules for deliveries and losses | `deliveries`, `fate`, `at_once`, `handled`, `exceptions` |
//! | the rules for faulty nodes and urgent actions | `faulty`, `urgent` |
//! | choosing the steps to try | `actions`, `choices`, `locality`, `open_sets`, `requests`, `patterns`, `hints` |
//! | going back after a mismatch | `suspects`, `idle_bounds` |
//! | describing a mismatch | `effects`, `explainer`, and the crate `modelfuzz-mismatch` |
//! | giving up | `limits`, `doubt` |
//! | states in a log | `logs` |
//!
//! # Heuristics
//!
//! Each of these was switched off in turn, and the spec beside it then lost its verdict or its speed. Names
//! that end in `.tla` are in `benches/state_matching`, and the others are tests in `modelfuzz/tests/library/state`.
//!
//! | Heuristic | Where | Needed by |
//! | --- | --- | --- |
//! | take a sending action's parameters from the message | `patterns` | `etcdraft.tla`, `Paxos.tla` |
//! | count staging an unexpected message as a detour | `rating` | `etcdraft.tla` |
//! | stage early what a later report sends | `suspects` | `brute_force`, with an outbox |
//! | match an input with only its first copy in a bag | `goal` | `raft.tla` |
//! | let the first reports select among the initial states | `search` | `EWD998.tla` |
//! | doubt an action that reads undelivered messages | `modelfuzz_mismatch::remote_reads` | `MultiPaxos_MC.tla` |
//! | reconsider which messages a node holds | `follower` | `brute_force`, with messages to oneself |
//! | force no detour on an input unless a variable is hidden | `stages` | `Paxos.tla` |
//! | end a path that has sent a message in vain | `stages` | `brute_force`, with receivers |
//! | exceed the bound while the search is small | `search` | `a_long_chain_of_internal_steps_needs_no_tuning` |
//! | start again while detours pay off | `search` | `a_batch_may_need_a_detour_for_every_item` |
//! | send messages in one order only | `stages` | `the_order_of_many_messages_does_not_prevent_a_verdict` |
//! | keep each reading of a partial message | `stages`, `suspects` | `a_field_that_the_code_omits_may_decide_a_later_step` |
//! | suspect no action that a known guard disables | `suspects` | `hidden_state_behind_a_false_guard_is_no_cause_for_doubt` |
//! | let any node's action send an expected message | `stages` | `a_message_that_stays_in_the_outbox_prevents_a_pass` |
//! | tell a received message from a forwarded one | `goal` | `a_message_in_an_inbox_does_not_justify_forwarding_it` |
//! | prefer to send what a link seems to hold | `goal` | `a_message_on_the_reverse_link_does_not_replace_a_send` |
//! | lose an element of a set with its last copy | `deliveries` | `a_set_loses_a_message_only_with_its_last_copy` |
//! | find a receiver by comparing a broadcast's messages | `omissions` | `a_broadcast_reveals_which_part_of_a_message_is_its_receiver` |

pub mod actions;
pub mod arguments;
mod at_once;
pub mod candidate;
mod choices;
pub mod compare;
pub mod deliveries;
mod direct;
mod disjuncts;
mod doubt;
pub mod effects;
pub mod exceptions;
pub mod explainer;
mod fate;
mod faulty;
pub mod fields;
pub mod focus;
pub mod follower;
pub mod goal;
mod handled;
pub mod hints;
pub mod history;
mod idle_bounds;
pub mod large_numbers;
mod limits;
mod locality;
mod locks;
mod logs;
mod message_fields;
pub mod network;
pub mod omissions;
mod open_sets;
mod outbox;
mod patterns;
pub mod rating;
mod reported;
mod requests;
mod resends;
pub mod search;
mod stages;
pub mod suspects;
mod unsent;
mod urgent;
mod vanished;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_bridge::node_value;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{Exception, FaultAction, Matching};
use modelfuzz_core::trace::Text;
use modelfuzz_spec::{Disjunct, SentRecord, Spec};
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word, bit};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, EvalError, ExprId};

use super::frontier;
use super::stepper::Stepper;
use crate::failure::{Failure, KnownFailures};
use crate::variables::{find_variable, unknown_variable};
use actions::Action;
use compare::{Comparer, Names};
use limits::{Budget, MAX_STEP_MEMORY};
use network::Network;

pub use actions::action_of;
pub use actions::relevant_variables;
pub(super) use faulty::{Forgery, with_message};
pub(super) use follower::StateFollower;
pub(super) use history::History;
pub(super) use logs::{Log, LogFollower};
pub use outbox::outbox_variables;

/// Where the reported states come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    System,
    Log,
}

/// Creates the [`Matcher`] for the first report, so that systems that emit only events do not wait for it.
pub(super) struct LazyMatcher {
    nodes: u8,
    settings: Matching,
    known: KnownFailures,
    compiled: Option<Matcher>,
}

impl LazyMatcher {
    pub fn new(nodes: u8) -> LazyMatcher {
        LazyMatcher {
            nodes,
            settings: Matching::default(),
            known: KnownFailures::default(),
            compiled: None,
        }
    }

    pub fn configure(&mut self, settings: Matching, known: KnownFailures) {
        (self.settings, self.known) = (settings, known);
    }

    pub fn settings(&self) -> &Matching {
        &self.settings
    }

    pub fn needs_reports(&self) -> bool {
        !self.settings.message_variables.is_empty() || !self.settings.urgent.is_empty()
    }

    pub fn get(&self) -> Option<&Matcher> {
        self.compiled.as_ref()
    }

    pub fn compile(&mut self, stepper: &mut Stepper, origin: Origin) -> Result<&Matcher, Failure> {
        if self.compiled.is_none() {
            self.compiled = Some(Matcher::new(self, stepper, origin)?);
        }
        Ok(self.get().expect("the matcher was just compiled"))
    }

    /// Moves the matcher to a new evaluator. Compiling it again would grow the spec every time.
    pub fn reload(&mut self, stepper: &mut Stepper) {
        let Some(matcher) = &mut self.compiled else {
            return;
        };
        matcher.words = Words::new(stepper, self.nodes);
        matcher.names.forget_shapes();

        let actions = matcher.actions.iter().chain(&matcher.relaxed);
        let actions = actions.map(|action| action.disjunct.id);
        let operators = matcher.operators.get_mut().values().copied();
        stepper
            .spec
            .prepare(&mut stepper.evaluator, actions, operators);
    }
}

/// Values that many arguments need. They survive a reset if code is prepared afterwards.
pub struct Words {
    /// [`Disjunct::any`].
    pub any: Word,
    empty_set: Word,
    /// The pattern that every message fits.
    any_message: Word,
    /// Each node's value in the spec, or `any` if it has none.
    nodes: Vec<Word>,
}

impl Words {
    fn new(stepper: &mut Stepper, nodes: u8) -> Words {
        let (spec, evaluator) = (&stepper.spec, &mut stepper.evaluator);
        let any = evaluator.add(&Disjunct::any());
        let nodes = (0..usize::from(nodes)).map(|index| node_value(index, spec));
        Words {
            any,
            empty_set: evaluator.add(&Value::set(Vec::new())),
            any_message: evaluator.add(&Value::seq(Vec::new())),
            nodes: nodes
                .map(|node| node.map_or(any, |node| evaluator.add(&node)))
                .collect(),
        }
    }
}

/// The compiled code and the facts about a spec that matching needs.
pub struct Matcher {
    pub settings: Matching,
    pub known: KnownFailures,
    /// The declared exceptions, or others that are being tried in order to explain a mismatch.
    pub exceptions: RefCell<Vec<(Exception, Text)>>,
    pub actions: Vec<Action>,
    /// The actions that are not fault actions, although they seem to contain a crash or a restart.
    fault_like: Vec<Rc<str>>,
    /// All actions, with guards that can be skipped. Only mismatches need them.
    pub relaxed: Vec<Action>,
    /// The records that actions add to the message variables, including the actions of faulty nodes.
    sent_records: Vec<SentRecord>,
    /// Those that they add to other variables. Only mismatches need them.
    other_records: OnceCell<Vec<SentRecord>>,
    /// The kind and the number of fields of each message that `omitted_fields` covers.
    examined_messages: RefCell<Vec<(String, usize)>>,
    /// The fields of the spec's messages that the code's messages lack, such as `Vote.round`.
    pub omitted_fields: RefCell<BTreeSet<String>>,
    /// The messages of faulty nodes in all executions, by their fingerprints.
    forgeries: RefCell<BTreeMap<u64, Forgery<Value>>>,
    /// The state functions that reports have named.
    operators: RefCell<Map<Text, ExprId>>,
    pub network: Option<Network>,
    /// The variables that are outboxes, unless they are reported.
    outboxes: u64,
    /// PlusCal's `pc`, or no variable.
    pub program_counter: u64,
    pub names: Names,
    pub words: Words,
    /// The cost up to which a search tries every path.
    pub max_detours: usize,
    /// What the current report may still spend.
    pub budget: Budget,
    /// The variables that were compared in any execution, or that need not be.
    compared: Cell<u64>,
    /// A bit for each node that has an entry in a variable that some node has reported by entry.
    owners: Cell<u64>,
    /// How many more lost messages of a kind are examined for each node, to see whether it ignores them.
    loss_probes: RefCell<Map<(String, NodeId), u32>>,
    /// What has kept the search for the current report from reading the messages.
    flaw: Cell<Option<Flaw>>,
}

/// A problem with the spec's messages or requests, after which neither a match nor a mismatch means anything.
#[derive(Clone, Copy)]
enum Flaw {
    LargeNumber,
    AmbiguousMessage,
    AmbiguousArgument,
}

impl Flaw {
    fn explanation(self) -> &'static str {
        match self {
            Flaw::LargeNumber => {
                "the spec sends a message with a large number, but only numbers below 2^59 can be matched\n\
                 help: use a smaller number or a string"
            }
            Flaw::AmbiguousMessage => {
                "the spec has the same message in two variables or at two indices, so a delivery could stand for either\n\
                 help: give its messages a field that tells them apart, such as `type` or `round`"
            }
            Flaw::AmbiguousArgument => {
                "a request action chooses from several sets that contain the same argument of a call\n\
                 help: give each argument of the operation the name that the action has for it"
            }
        }
    }
}

impl Matcher {
    fn new(setup: &LazyMatcher, stepper: &mut Stepper, origin: Origin) -> Result<Matcher, Failure> {
        let Some(&initial) = stepper.initial.first() else {
            return Err(Failure::from_setup_error(
                "no state satisfies the initial predicate\nhelp: fix the spec or its configuration"
                    .to_owned(),
            ));
        };

        let words = Words::new(stepper, setup.nodes);
        let spec = &stepper.spec;
        let names = Names::new(spec, setup.nodes, origin == Origin::Log);

        let mut variables = Vec::new();
        for name in &setup.settings.message_variables {
            let subject = format!("the message variable is `{name}`");
            let variable = find_variable(spec, name);
            variables.push(variable.ok_or_else(|| unknown_variable(spec, &subject, name))?);
        }

        let comparer = Comparer {
            names: &names,
            spec,
            evaluator: &stepper.evaluator,
        };
        let network = (!variables.is_empty()).then(|| Network::new(comparer, initial, &variables));
        let network = network.transpose().map_err(Failure::from_setup_error)?;
        if !setup.settings.faulty.is_empty()
            && network.is_some_and(|it| it.counts_copies || it.has_slots)
        {
            return Err(Failure::from_setup_error(format!(
                "`{}` does not keep its messages in sets, so it cannot take those of a faulty node",
                setup.settings.message_variables[0]
            )));
        }

        let program_counter = spec.program_counter().map_or(0, bit);
        let mut matcher = Matcher {
            settings: setup.settings.clone(),
            known: setup.known.clone(),
            exceptions: RefCell::new(setup.settings.exceptions.clone()),
            actions: Vec::new(),
            fault_like: Vec::new(),
            relaxed: Vec::new(),
            sent_records: Vec::new(),
            other_records: OnceCell::new(),
            examined_messages: RefCell::default(),
            omitted_fields: RefCell::default(),
            forgeries: RefCell::default(),
            operators: RefCell::default(),
            network,
            outboxes: 0,
            program_counter,
            names,
            words,
            max_detours: frontier::internal_bound(spec),
            budget: Budget::default(),
            compared: Cell::new(program_counter),
            owners: Cell::new(0),
            loss_probes: RefCell::default(),
            flaw: Cell::new(None),
        };

        let mut context = matcher.context(stepper);
        let [mut actions, mut relaxed] = [context.compile(false)?, context.compile(true)?];
        let sent_records = actions
            .iter()
            .flat_map(|it| it.disjunct.footprint.sends.clone())
            .collect();
        for actions in [&mut actions, &mut relaxed] {
            actions.retain(|action| action.fault.is_some() || !context.is_faulty_action(action));
        }
        (matcher.actions, matcher.relaxed, matcher.sent_records) = (actions, relaxed, sent_records);

        matcher.check_declared_actions()?;
        matcher.check_urgent_actions()?;
        matcher.fault_like = matcher.fault_like_actions();

        if let Some(network) = network {
            let protocol = Vec::from_iter(matcher.protocol().map(|action| &action.disjunct));
            let initial = stepper.evaluator.export(initial);
            matcher.outboxes = outbox_variables(&protocol, &initial, network.bit());
        }
        Ok(matcher)
    }

    /// Returns the evaluations and successor states of all searches so far.
    pub(crate) fn work(&self) -> u64 {
        self.budget.total.get()
    }

    /// Lists the actions that steps can be inferred for.
    pub fn action_ids(&self) -> impl Iterator<Item = ActionId> {
        self.actions.iter().map(|action| action.disjunct.id)
    }

    /// Returns whether steps can be inferred for a definition.
    pub(super) fn has_action(&self, name: &str) -> bool {
        self.actions.iter().any(|it| *it.disjunct.name == *name)
    }

    /// Lists the names that inferred steps can have, with repetitions and with the fault that each
    /// models. A step that only moves the program counter is not worth listing.
    pub fn step_names(&self) -> impl Iterator<Item = (&str, Option<FaultAction>)> {
        let is_control = |action: &&Action| {
            self.program_counter != 0 && action.writes & !self.program_counter == 0
        };
        let actions = self
            .actions
            .iter()
            .filter(move |action| !is_control(action));
        actions.map(|action| (&*action.name, action.fault))
    }

    /// Returns the mask of the variables that were compared in any execution, or that need not be.
    pub fn compared(&self) -> u64 {
        self.compared.get()
    }

    /// Returns whether a reported variable has an entry for a node. For example, once `n1` has reported
    /// `log[n1]`, this holds for all nodes in the domain of `log`.
    pub fn has_entry_for(&self, node: NodeId) -> bool {
        self.owners.get() & 1 << node.0 != 0
    }

    /// Lists the actions that are not faults.
    pub fn protocol(&self) -> impl Iterator<Item = &Action> {
        self.actions.iter().filter(|action| action.fault.is_none())
    }

    pub fn message_bit(&self) -> u64 {
        self.network.map_or(0, Network::bit)
    }

    /// Returns the message variables if actions choose from them directly.
    fn flat_network(&self) -> Option<Network> {
        self.network.filter(|network| network.is_flat)
    }

    fn counts_copies(&self) -> bool {
        self.network.is_some_and(|network| network.counts_copies)
    }

    /// Returns whether the spec has an action for a fault.
    pub fn models(&self, fault: FaultAction) -> bool {
        self.actions
            .iter()
            .any(|action| action.fault == Some(fault))
    }

    pub fn models_crashes(&self) -> bool {
        self.models(FaultAction::Restart) || self.models(FaultAction::Crash)
    }

    pub fn context<'m>(&'m self, stepper: &'m mut Stepper) -> Context<'m> {
        Context {
            spec: &mut stepper.spec,
            evaluator: &mut stepper.evaluator,
            costs: &mut stepper.costs,
            matcher: self,
            initial: stepper.initial[0],
        }
    }
}

/// The parts of the model that a search borrows.
pub struct Context<'m> {
    pub spec: &'m mut Spec,
    pub evaluator: &'m mut FastEvaluator,
    costs: &'m mut crate::costs::ActionCosts,
    pub matcher: &'m Matcher,
    pub initial: StateRef,
}

impl Context<'_> {
    pub fn comparer(&self) -> Comparer<'_> {
        Comparer {
            names: &self.matcher.names,
            spec: self.spec,
            evaluator: self.evaluator,
        }
    }

    pub fn is_spent(&self) -> bool {
        self.matcher.budget.is_spent(self.evaluator)
    }

    pub fn step(
        &mut self,
        action: ActionId,
        state: StateRef,
        arguments: &[Word],
    ) -> Result<Vec<StateRef>, EvalError> {
        let (budget, size) = (&self.matcher.budget, self.evaluator.size());
        let (mut successors, work) = (Vec::new(), self.evaluator.work());
        self.evaluator.step_within(
            self.spec,
            (action, state, arguments),
            size + MAX_STEP_MEMORY,
            &mut successors,
        )?;

        let work = self.evaluator.work().saturating_sub(work);
        self.costs.add(action, work, successors.len());
        budget.spend(successors.len(), self.evaluator.size() - size);
        Ok(successors)
    }
}
