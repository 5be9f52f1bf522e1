//! The actions that the search can take, and which of them are faults.

use std::rc::Rc;

use modelfuzz_bridge::node_value;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::FaultAction;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value;
use modelfuzz_spec::{Disjunct, DisjunctOptions, Spec};
use smallvec::SmallVec;

use super::fields::Reported;
use super::{Context, Matcher};
use crate::failure::{Failure, place};
use crate::failures;

/// A disjunct of the next-state relation.
pub(super) struct Action {
    pub disjunct: Disjunct,
    /// The name of its steps. For a branch of a PlusCal label, this includes the line, as in `loop:12`.
    pub name: Rc<str>,
    pub fault: Option<FaultAction>,
    /// The variables that the action may change.
    pub writes: u64,
    /// The nodes over which the first parameter ranges, as a bit set.
    pub actors: u64,
}

impl Action {
    /// Returns whether the action changes nothing but messages and outboxes.
    pub fn only_sends(&self, reported: &Reported) -> bool {
        self.writes & !reported.transport == 0
    }

    /// Returns the file, line and column.
    pub fn place(&self, spec: &Spec) -> String {
        let definition = spec.action_place(self.disjunct.id).0;
        place(self.disjunct.branch.unwrap_or(definition), spec.sources())
    }
}

/// Returns the definition to which a step name such as `loop:12` belongs.
pub fn action_of(step: &str) -> &str {
    step.split_once(':').map_or(step, |(action, _)| action)
}

/// The values with which an [`Action`] is evaluated: the inbox, the guards to skip, a message pattern,
/// whether quorums are whole sets, the parameters, and a subset of each open set.
#[derive(Clone)]
pub(super) struct Arguments(pub SmallVec<Word, 8>);

impl Arguments {
    /// Leaves every parameter unconstrained. The subsets of the open sets must follow.
    pub fn new(Matcher { words, .. }: &Matcher, action: &Action, inbox: Word) -> Arguments {
        let mut all = SmallVec::new();
        all.extend([inbox, words.empty_set, words.any_message, Word::bool(false)]);
        all.extend(action.disjunct.parameters.iter().map(|_| words.any));
        Arguments(all)
    }

    pub fn set_inbox(&mut self, inbox: Word) {
        self.0[0] = inbox;
    }

    pub fn skip_guards(&mut self, context: &mut Context<'_>, guards: impl Iterator<Item = usize>) {
        let guards = guards.map(|guard| Value::Int(guard as i64));
        self.0[1] = context.evaluator.add(&Value::set(guards.collect()));
    }

    pub fn set_pattern(&mut self, pattern: Word) {
        self.0[2] = pattern;
    }

    pub fn take_whole_quorums(&mut self) {
        self.0[3] = Word::bool(true);
    }

    pub fn pin(&mut self, parameter: usize, value: Word) {
        self.0[4 + parameter] = value;
    }

    /// Binds the first parameter to the node that has acted, if the parameter ranges over nodes.
    pub fn pin_first(&mut self, matcher: &Matcher, action: &Action, actor: Option<NodeId>) {
        if let Some(actor) = actor.filter(|actor| action.actors & 1 << actor.index() != 0) {
            self.pin(0, matcher.words.nodes[actor.index()]);
        }
    }
}

impl Context<'_> {
    /// Compiles the actions. Those that receive a message come first, because they explain most steps.
    pub fn compile(&mut self, skips_guards: bool) -> Result<Vec<Action>, Failure> {
        let disjuncts = self.spec.disjuncts(DisjunctOptions {
            messages: self.matcher.message_bit(),
            has_inbox: self.matcher.flat_network().is_some(),
            skips_guards,
            has_cases: false,
            splits_branches: self.spec.is_pluscal(),
        });
        let disjuncts =
            disjuncts.map_err(|error| failures::uncompilable(&error, self.spec.sources()))?;
        self.spec.prepare(self.evaluator, disjuncts.iter().map(|disjunct| disjunct.id), []);

        let mut actions = Vec::from_iter(disjuncts.into_iter().map(|it| self.action(it)));
        cold_sort::sort_by_key(&mut actions, |action| {
            !action.disjunct.footprint.chooses_message
        });
        Ok(actions)
    }

    fn action(&self, disjunct: Disjunct) -> Action {
        let mut actors = 0;
        if let Some((_, Some(domain))) = disjunct.parameters.first() {
            for index in 0..self.matcher.words.nodes.len() {
                let node = node_value(index, self.spec);
                let is_actor = node.is_ok_and(|node| matches!(domain.contains(&node), Ok(true)));
                actors |= u64::from(is_actor) << index;
            }
        }

        let name = match disjunct
            .branch
            .and_then(|span| self.spec.sources().locate(span))
        {
            Some((file, span)) => {
                format!("{}:{}", disjunct.name, file.position(span.start).0).into()
            }
            None => disjunct.name.clone(),
        };

        // Without a message variable, nothing shows which message a network fault has hit.
        let writes = disjunct.footprint.writes();
        let touches_network = writes & self.matcher.message_bit() != 0;
        let settings = &self.matcher.settings;
        let fault = settings
            .fault_of(&name)
            .or(settings.fault_of(&disjunct.name));

        Action {
            disjunct,
            name,
            fault: fault.filter(|fault| touches_network || !fault.affects_network()),
            writes,
            actors,
        }
    }
}

impl Matcher {
    pub(super) fn fault_like_actions(&self) -> Vec<Rc<str>> {
        // Helpers have names such as `RestartTimer`, so a mere suggestion counts only for the action itself.
        let is_node_fault = |name: &Rc<str>| {
            self.settings
                .fault_of(name)
                .is_some_and(|fault| !fault.affects_network())
        };

        let mut names = Vec::new();
        for Action { disjunct, name, .. } in self.protocol() {
            if FaultAction::suggested_by(&disjunct.name).is_some()
                || disjunct.applied.iter().any(is_node_fault)
            {
                names.push(name.clone());
            }
        }
        names
    }

    /// Rejects a declaration that would have no effect.
    pub(super) fn check_fault_actions(&self) -> Result<(), Failure> {
        for (_, name) in &self.settings.fault_actions {
            let is_named =
                |action: &&Action| *action.name == **name || action_of(&action.name) == *name;
            let named = Vec::from_iter(self.actions.iter().filter(is_named));

            if named.is_empty() {
                let mut names = Vec::from_iter(self.step_names().map(|(name, _)| name));
                names.dedup();
                return Err(Failure::from_setup_error(format!(
                    "the fault action `{name}` is not a disjunct of the next-state relation: expected one of {}",
                    names.join(", ")
                )));
            }
            if named.iter().all(|action| action.fault.is_none()) {
                return Err(Failure::from_setup_error(format!(
                    "the network fault `{name}` does not change the message variable\n\
                     help: set `message_variable` to the variable that it changes"
                )));
            }
        }
        Ok(())
    }
}

/// Returns the variables that can affect which steps are possible, or the values of `observed`.
///
/// All others are history variables. States that differ only in them have the same future.
pub fn relevant_variables<'d>(
    disjuncts: impl Iterator<Item = &'d Disjunct> + Clone,
    observed: u64,
) -> u64 {
    let mut relevant = observed;
    loop {
        let before = relevant;
        for Disjunct { footprint, .. } in disjuncts.clone() {
            relevant |= footprint.tested;
            for (variable, sources) in &footprint.assignments {
                if relevant & variable != 0 {
                    relevant |= sources;
                }
            }
        }

        if relevant == before {
            return relevant;
        }
    }
}
