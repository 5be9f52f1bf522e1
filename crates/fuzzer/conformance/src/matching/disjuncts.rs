//! Compiles the disjuncts of the next-state relation into [actions](Action).

use std::rc::Rc;

use modelfuzz_bridge::node_value;
use modelfuzz_core::state::FaultAction;
use modelfuzz_spec::{Disjunct, DisjunctOptions};
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::diagnostic::Diagnostic;

use super::actions::{Action, action_of};
use super::{Context, Matcher};
use crate::failure::Failure;
use crate::failures;

impl Context<'_> {
    /// Compiles the actions. Those that receive a message come first, because they explain most steps.
    pub fn compile(&mut self, skips_guards: bool) -> Result<Vec<Action>, Failure> {
        let options = DisjunctOptions {
            messages: self.matcher.message_bit(),
            has_inbox: self.matcher.flat_network().is_some(),
            skips_guards,
            has_cases: false,
            splits_branches: self.spec.is_pluscal(),
            pins_indices: true,
            opens_all_sets: false,
        };
        let disjuncts = self.disjuncts(options);
        let disjuncts =
            disjuncts.map_err(|error| failures::uncompilable(&error, self.spec.sources()))?;
        self.spec.prepare(
            self.evaluator,
            disjuncts.iter().map(|disjunct| disjunct.id),
            [],
        );

        let mut actions = Vec::from_iter(disjuncts.into_iter().map(|it| self.action(it)));
        cold_sort::sort_by_key(&mut actions, |action| {
            !action.disjunct.footprint.chooses_message
        });
        Ok(actions)
    }

    /// Compiles the disjuncts, such that a call's arguments can narrow whatever a request action chooses.
    fn disjuncts(&mut self, mut options: DisjunctOptions) -> Result<Vec<Disjunct>, Diagnostic> {
        let mut disjuncts = self.spec.disjuncts(options)?;
        if self.matcher.settings.request_actions.is_empty() {
            return Ok(disjuncts);
        }

        options.opens_all_sets = true;
        for (index, disjunct) in disjuncts.iter_mut().enumerate() {
            if !self.action(disjunct.clone()).operations.is_empty() {
                let again = self.spec.disjunct(index, options)?;
                *disjunct = again.expect("the disjunct was compiled before");
            }
        }
        Ok(disjuncts)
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

        let requests = settings.request_actions.iter();
        let requests = requests.filter(|(_, action)| [&*name, &*disjunct.name].contains(action));

        let needed_message = disjunct.footprint.needed_message.as_ref().map(|fields| {
            let fields = fields
                .iter()
                .map(|(name, value)| (name.to_string().into(), value.fingerprint()));
            fields.collect()
        });

        Action {
            needed_message,
            operations: requests.map(|(operation, _)| *operation).collect(),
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
    pub(super) fn check_declared_actions(&self) -> Result<(), Failure> {
        for (_, name) in &self.settings.fault_actions {
            let named = self.declared_actions("fault", name)?;
            if named.iter().all(|action| action.fault.is_none()) {
                return Err(Failure::from_setup_error(format!(
                    "the network fault `{name}` does not change the message variable\n\
                     help: set `message_variable` to the variable that it changes"
                )));
            }
        }

        for (_, name) in &self.settings.request_actions {
            self.declared_actions("request", name)?;
        }
        Ok(())
    }

    /// Returns the actions that a declaration of some `kind` names, and fails if there are none.
    fn declared_actions(&self, kind: &str, name: &str) -> Result<Vec<&Action>, Failure> {
        let is_named = |action: &&Action| *action.name == *name || action_of(&action.name) == name;
        let named = Vec::from_iter(self.actions.iter().filter(is_named));
        if !named.is_empty() {
            return Ok(named);
        }

        let mut names = Vec::from_iter(self.step_names().map(|(name, _)| name));
        names.dedup();
        Err(Failure::from_setup_error(format!(
            "the {kind} action `{name}` is not a disjunct of the next-state relation: expected one of {}",
            names.join(", ")
        )))
    }
}
