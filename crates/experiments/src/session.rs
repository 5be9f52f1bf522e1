//! Evaluates a spec that is extended by generated operators.
//!
//! The operators are guesses, and many guesses apply an operator to a value of the wrong type. An
//! evaluation that fails therefore returns `None` instead of an error.

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::{self, Event};
use modelfuzz_engine::model::convert;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, Evaluator, ExprId, LoadError, Spec, State};

/// The number of a state in one [`SpecSession`]. Numbers are cheaper to compare than states.
pub(crate) type StateId = usize;

/// A spec with generated operators, and the states that these operators have reached.
pub(crate) struct SpecSession {
    pub spec: Spec,
    pub initial: Vec<StateId>,
    evaluator: Evaluator,
    /// The operators that were used so far. An operator that does not compile has `None`.
    compiled: Map<String, Option<ActionId>>,
    states: Vec<State>,
    ids: Map<State, StateId>,
}

impl SpecSession {
    /// Loads a new module that extends the spec by `definitions`.
    pub(crate) fn load(
        files: &SpecFiles,
        module: &str,
        definitions: &str,
    ) -> Result<SpecSession, LoadError> {
        let root = files.root.trim_end_matches(".tla");
        let path = format!("{module}.tla");
        let text = format!("---- MODULE {module} ----\nEXTENDS {root}\n{definitions}====\n");

        let mut sources = files.files.clone();
        sources.push((path.clone(), text));
        let spec = Spec::load(&Memory::new(sources), &path, &files.config)?;

        let mut evaluator = Evaluator::new(&spec);
        let initial = evaluator.initial_states(&spec).map_err(|error| LoadError {
            sources: spec.sources().clone(),
            diagnostics: vec![error.to_diagnostic()],
        })?;

        let mut session = SpecSession {
            spec,
            initial: Vec::new(),
            evaluator,
            compiled: Map::default(),
            states: Vec::new(),
            ids: Map::default(),
        };
        session.initial = session.intern(initial);
        Ok(session)
    }

    /// Converts a value of an event to a TLA+ value, if the spec can express the value.
    pub(crate) fn convert(&self, value: &trace::Value) -> Option<Value> {
        convert(value, &self.spec).ok()
    }

    /// Returns a field of an event as a TLA+ value, if the event has the field.
    pub(crate) fn field_value(&self, event: &Event, field: &str) -> Option<Value> {
        self.convert(event.field(field)?)
    }

    /// Returns fields of an event as TLA+ values, if the event has all of them.
    pub(crate) fn field_values(
        &self,
        event: &Event,
        fields: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Option<Vec<Value>> {
        fields
            .into_iter()
            .map(|field| self.field_value(event, field.as_ref()))
            .collect()
    }

    /// Returns whether a name has a meaning in the spec, so that no parameter can have the name.
    pub(crate) fn is_reserved(&self, name: &str) -> bool {
        let constants = &self.spec.config().assignments;

        constants
            .iter()
            .any(|constant| *constant.name.name == *name)
            || self.spec.definition(name).is_some()
            || is_variable(&self.spec, name)
    }

    pub(crate) fn state(&self, id: StateId) -> State {
        self.states[id].clone()
    }

    /// Returns the numbers of states. A new state gets the next number.
    pub(crate) fn intern(&mut self, states: Vec<State>) -> Vec<StateId> {
        let mut ids = Vec::with_capacity(states.len());
        for state in states {
            let id = self.ids.entry(state).or_insert_with_key(|state| {
                self.states.push(state.clone());
                self.states.len() - 1
            });
            ids.push(*id);
        }
        ids
    }

    /// Evaluates a state function.
    pub(crate) fn eval(&mut self, function: ExprId, state: &State) -> Option<Value> {
        self.evaluator.eval(&self.spec, function, state).ok()
    }

    /// Returns the next states that an operator allows, or `None` if the evaluation fails.
    pub(crate) fn successors(
        &mut self,
        operator: &str,
        args: &[Value],
        state: StateId,
    ) -> Option<Vec<StateId>> {
        let action = self.compile(operator)?;
        let state = &self.states[state];

        let mut successors = Vec::new();
        self.evaluator
            .step(&self.spec, action, state, args, &mut successors)
            .ok()?;

        Some(self.intern(successors))
    }

    fn compile(&mut self, operator: &str) -> Option<ActionId> {
        if let Some(&action) = self.compiled.get(operator) {
            return action;
        }

        let action = self.spec.action(operator).ok();
        self.compiled.insert(operator.to_owned(), action);
        action
    }
}

pub(crate) fn is_variable(spec: &Spec, name: &str) -> bool {
    spec.variables()
        .iter()
        .any(|variable| variable.as_str() == name)
}
