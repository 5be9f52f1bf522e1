//! Resolves the fields of a state report to parts of the spec state.

use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{StateReport, Trigger};
use modelfuzz_core::trace::{Text, Value};
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::{StateRef, Word, bit};
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::level::Level;

use super::Context;
use super::actions::relevant_variables;
use super::compare::{Comparer, is_collection};
use super::large_numbers::{is_opaque, quote_large_numbers};
use super::reported::{Locality, Observable, Outbox, Part, Reported};
use crate::failure::Failure;
use crate::failures;
use crate::variables::{find_variable, unknown_variable};

impl Context<'_> {
    /// Updates the parts of the nodes in a report.
    ///
    /// # Errors
    ///
    /// Fails if a field names neither a variable nor a state function.
    pub fn resolve(
        &mut self,
        known: &Rc<Reported>,
        report: &StateReport,
    ) -> Result<Rc<Reported>, Failure> {
        let nodes = report.nodes.iter().map(|state| state.node.to_node());
        let newest = nodes.fold(known.newest, Option::max);

        // A node that is down keeps its parts, so that the spec cannot act on its behalf.
        let is_new = known.relevant == 0 || newest != known.newest;
        if !is_new && (report.trigger == Trigger::Crash || known.has_same_fields(report)) {
            return Ok(known.clone());
        }

        let mut parts = known.parts.clone();
        for state in &report.nodes {
            parts.retain(|part| part.node != state.node);
            for (name, value) in &state.fields {
                // A later value may no longer resemble the initial state.
                let is_same = |part: &&Part| part.node == state.node && part.name == *name;
                parts.push(match known.parts.iter().find(is_same) {
                    Some(part) => part.clone(),
                    None => self.resolve_field(&state.node, name, value)?,
                });
            }
        }

        let mut direct = self.matcher.message_bit();
        let mut observed = known.observed | direct;
        for part in &parts {
            observed |= part.reads;
            if direct & part.reads == 0 && self.is_covered(part.observable, &parts, newest) {
                direct |= part.reads;
            }
        }

        let outbox = Outbox::new(self.matcher, observed);
        let dedicated = if outbox.is_dedicated {
            outbox.variables
        } else {
            0
        };
        self.matcher
            .compared
            .update(|compared| compared | observed | dedicated);

        let disjuncts = self.matcher.actions.iter().map(|action| &action.disjunct);
        let relevant = relevant_variables(disjuncts, observed);
        let mut reported = Reported {
            parts,
            observed,
            relevant,
            hidden: relevant & !direct,
            transport: self.matcher.message_bit() | dedicated,
            outbox,
            locality: Locality::default(),
            newest,
        };
        reported.locality = self.locality(&reported);
        Ok(Rc::new(reported))
    }

    /// Returns whether the parts show all of a variable, except for nodes that are faulty or have yet to start.
    fn is_covered(&self, observable: Observable, parts: &[Part], newest: Option<NodeId>) -> bool {
        let Observable::Variable(variable) = observable else {
            return false;
        };

        let complete = parts
            .iter()
            .filter(|part| part.observable == observable && !part.omits_fields);
        if complete.clone().any(|part| !part.is_entry) {
            return true;
        }

        let whole = self.evaluator.values(self.initial)[variable];
        let len = self.evaluator.parts(whole).len();
        let is_excused = |at: &usize| {
            let node = self.comparer().node(self.evaluator.key(whole, *at));
            node > newest || node.is_some_and(|node| self.matcher.is_faulty(node))
        };
        let entries = complete.count();
        entries > 0 && entries + (0..len).filter(is_excused).count() >= len
    }

    pub fn resolve_field(
        &mut self,
        node: &Value,
        name: &Text,
        value: &Value,
    ) -> Result<Part, Failure> {
        let observable = self.find_observable(node, name)?;
        let reads = match observable {
            Observable::Variable(variable) => bit(variable),
            Observable::Operator(id) => self
                .spec
                .reads(id)
                .iter()
                .fold(0, |reads, variable| reads | bit(*variable)),
        };

        let mut part = Part {
            name: name.clone(),
            name_hash: stable64(name.as_bytes()),
            node: node.clone(),
            observable,
            is_entry: false,
            omits_fields: false,
            reads,
        };

        let mut owners = 0;

        // The initial state decides, because later any long enough sequence has an entry for node 1.
        let shape = self.read(&part, self.initial, |comparer, whole| {
            let Some(entry) = comparer.entry(whole, node) else {
                return (false, comparer.omits_fields(value, whole));
            };

            // A log line may hold all nodes' entries, whatever their current values.
            if comparer.names.is_log
                && has_same_keys(comparer, value, whole)
                && !has_same_keys(comparer, value, entry)
            {
                return (false, comparer.omits_fields(value, whole));
            }

            // A coordinator may report the whole function, such as one vote per node.
            let is_scalar = entry.to_int().is_some() || entry.to_bool().is_some();
            let is_whole = is_collection(value) && (is_scalar || comparer.matches(value, whole));
            if !is_whole {
                owners = nodes_in_domain(comparer, whole);
            }

            let word = if is_whole { whole } else { entry };
            (!is_whole, comparer.omits_fields(value, word))
        });
        (part.is_entry, part.omits_fields) =
            shape.map_err(|error| failures::faulty(name, &error, self.spec.sources()))?;

        self.matcher.owners.update(|known| known | owners);
        Ok(part)
    }

    fn find_observable(&mut self, node: &Value, name: &Text) -> Result<Observable, Failure> {
        if let Some(variable) = find_variable(self.spec, name) {
            return Ok(Observable::Variable(variable));
        }

        let mut operators = self.matcher.operators.borrow_mut();
        if let Some(id) = operators.get(name) {
            return Ok(Observable::Operator(*id));
        }

        let definition = self.spec.definition(name);
        if !definition.is_some_and(|found| found.params.is_empty() && found.level == Level::State) {
            let subject = format!("the state of {node} has a field `{name}`");
            return Err(unknown_variable(self.spec, &subject, name));
        }

        let id = self
            .spec
            .expression(name)
            .map_err(|error| failures::uncompilable(&error, self.spec.sources()))?;
        self.spec.prepare(self.evaluator, [], [id]);
        operators.insert(name.clone(), id);
        Ok(Observable::Operator(id))
    }

    /// Passes a part's value to `read`.
    pub fn read<T>(
        &mut self,
        part: &Part,
        state: StateRef,
        read: impl FnOnce(Comparer<'_>, Word) -> T,
    ) -> Result<T, EvalError> {
        let value = self.value_of(part, state)?;
        Ok(read(self.comparer(), value))
    }

    /// Returns a part's value, which is valid until the memory is truncated.
    pub fn value_of(&mut self, part: &Part, state: StateRef) -> Result<Word, EvalError> {
        let whole = self.whole_of(part, state)?;
        Ok(self.entry_of(part, whole))
    }

    /// Returns the value of a part's observable.
    #[inline]
    pub fn whole_of(&mut self, part: &Part, state: StateRef) -> Result<Word, EvalError> {
        match part.observable {
            Observable::Variable(index)
                if let whole = self.evaluator.values(state)[index]
                    && !is_opaque(self.evaluator, whole) =>
            {
                Ok(whole)
            }
            _ => self.derived_value(part, state),
        }
    }

    /// Selects a part from its observable's value.
    #[inline]
    pub fn entry_of(&self, part: &Part, whole: Word) -> Word {
        // If the spec has removed the node's entry, the mismatch shows what is left.
        let entry = part
            .is_entry
            .then(|| self.comparer().entry(whole, &part.node));
        entry.flatten().unwrap_or(whole)
    }

    /// Returns the value of a state function, or that of a variable with large numbers.
    fn derived_value(&mut self, part: &Part, state: StateRef) -> Result<Word, EvalError> {
        let key = self.hash_variables(state, part.reads, part.name_hash);
        if let Some(known) = self.evaluator.cached(key) {
            return Ok(known);
        }

        let mut whole = match part.observable {
            Observable::Variable(index) => self.evaluator.values(state)[index],
            Observable::Operator(id) => self.evaluator.eval_and_keep(self.spec, id, state)?,
        };
        if is_opaque(self.evaluator, whole) {
            let quoted = quote_large_numbers(&self.evaluator.value(whole));
            whole = self.evaluator.add(&quoted);
        }

        self.evaluator.cache(key, whole);
        Ok(whole)
    }
}

/// Returns a bit for each node that has an entry in a function.
fn nodes_in_domain(comparer: Comparer<'_>, function: Word) -> u64 {
    let mut nodes = 0;
    for at in 0..comparer.evaluator.parts(function).len() {
        if let Some(node) = comparer.node(comparer.evaluator.key(function, at)) {
            nodes |= 1 << node.0;
        }
    }
    nodes
}

/// Returns whether a logged object has the same keys as a function.
fn has_same_keys(comparer: Comparer<'_>, value: &Value, function: Word) -> bool {
    let Value::Record(fields) = value else {
        return false;
    };

    let mut keys = fields.iter().map(|(key, _)| Value::Str(key.clone()));
    fields.len() == comparer.evaluator.parts(function).len()
        && keys.all(|key| comparer.entry(function, &key).is_some())
}
