//! Evaluates an API spec for the search, interning states and requests and memoising steps.

use std::convert::Infallible;
use std::rc::Rc;

use modelfuzz_core::trace::Value;
use modelfuzz_spec::Spec;
use modelfuzz_tla::fast::{FastEvaluator, StateRef, Word};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value as Tla;
use modelfuzz_tla::{ActionId, EvalError, Evaluator, ExprId, Limits};

use super::ApiError;
use super::actions::Action;
use super::load::{Conventions, invalid};
use super::search::{Model, Request, State};
use modelfuzz_bridge::{UnknownConstant, convert_or};

/// The evaluator step limit per action. A search may retry a non-terminating action many times.
const MAX_EVALUATOR_STEPS: u64 = 2_000_000;

/// An action with its arguments.
#[derive(Debug)]
pub(crate) struct Application {
    pub action: Rc<Action>,
    /// The arguments, and then the result if it is known.
    pub arguments: Vec<Word>,
}

impl Application {
    pub fn has_result(&self) -> bool {
        self.arguments.len() > self.action.parameters.len()
    }

    pub fn id(&self) -> ActionId {
        if self.has_result() {
            self.action.with_result
        } else {
            self.action.without_result
        }
    }
}

/// The states and steps of an API spec that searches have needed so far.
pub(crate) struct SpecModel {
    pub spec: Rc<Spec>,
    pub conventions: Rc<Conventions>,
    pub evaluator: FastEvaluator,
    /// The states by ID. States that differ only in `result` share an ID.
    states: Vec<StateRef>,
    /// State IDs by hash. Collisions are resolved by linear probing.
    state_numbers: Map<u64, State>,
    initial: Vec<State>,
    requests: Vec<Application>,
    request_numbers: Map<(ActionId, Vec<Value>), Request>,
    /// The range of `successors` for each step, or `None` if its evaluation fails.
    steps: Map<(State, Request), Option<(u32, u32)>>,
    successors: Vec<State>,
    found: Vec<StateRef>,
    /// Whether the initial state was taken from the middle of a history.
    pub has_moved: bool,
}

impl SpecModel {
    /// Creates a model containing only the initial states.
    ///
    /// # Errors
    ///
    /// Fails if there is no initial state, or if an assumption or invariant is false at the start.
    pub fn new(
        spec: Rc<Spec>,
        conventions: Rc<Conventions>,
        actions: Vec<ActionId>,
    ) -> Result<SpecModel, ApiError> {
        let mut model = SpecModel::without_states(spec, conventions, actions);
        model.add_initial_states()?;
        Ok(model)
    }

    /// Returns a fresh model whose only initial state is `state`.
    pub fn starting_at(&self, state: State, actions: Vec<ActionId>) -> SpecModel {
        let (spec, conventions) = (self.spec.clone(), self.conventions.clone());
        let mut model = SpecModel::without_states(spec, conventions, actions);

        let state = model
            .evaluator
            .import(&self.evaluator.export(self.state(state)));
        model.initial = vec![model.number_of(state)];
        model.has_moved = true;
        model
    }

    fn without_states(
        spec: Rc<Spec>,
        conventions: Rc<Conventions>,
        actions: Vec<ActionId>,
    ) -> SpecModel {
        let limits = Limits {
            steps: MAX_EVALUATOR_STEPS,
            ..Limits::default()
        };
        let mut evaluator =
            FastEvaluator::with_complete(&spec, Evaluator::with_limits(&spec, limits));
        spec.prepare(
            &mut evaluator,
            actions,
            spec.invariants().iter().map(|(_, id)| *id),
        );

        SpecModel {
            spec,
            conventions,
            evaluator,
            states: Vec::new(),
            state_numbers: Map::default(),
            initial: Vec::new(),
            requests: Vec::new(),
            request_numbers: Map::default(),
            steps: Map::default(),
            successors: Vec::new(),
            found: Vec::new(),
            has_moved: false,
        }
    }

    fn add_initial_states(&mut self) -> Result<(), ApiError> {
        let spec = self.spec.clone();
        let unevaluable = |error: EvalError| invalid(&error.to_diagnostic().render(spec.sources()));

        let states = self.evaluator.complete().initial_states(&spec);
        for state in states.map_err(unevaluable)? {
            let state = self.evaluator.import(&state);
            for (name, condition) in spec.assumptions().iter().chain(spec.invariants()) {
                if !self
                    .evaluator
                    .holds(&spec, *condition, state)
                    .map_err(unevaluable)?
                {
                    return Err(ApiError::new(format!(
                        "`{name}` is false in an initial state of the API spec"
                    ))
                    .with_help("fix the condition, the constants or the initial predicate"));
                }
            }

            let number = self.number_of(state);
            if number as usize == self.initial.len() {
                self.initial.push(number);
            }
        }

        if self.initial.is_empty() {
            return Err(ApiError::new("the API spec has no initial state")
                .with_help("fix its initial predicate"));
        }
        Ok(())
    }

    /// Converts a value of a call. Unknown nodes and constants become model values.
    pub fn convert(&self, value: &Value) -> Tla {
        let model_value = |UnknownConstant(name)| Ok(Tla::Model(self.spec.symbol(&name)));
        let Ok(converted) = convert_or::<Infallible>(value, &self.spec, model_value);
        converted
    }

    /// Returns the request ID for an action with these arguments and result.
    pub fn request(
        &mut self,
        action: &Rc<Action>,
        mut arguments: Vec<Value>,
        result: Option<&Value>,
    ) -> Request {
        if let Some(result) = result {
            let mut result = result.clone();
            if let Some(fields) = &self.conventions.result_fields {
                keep_fields(&mut result, fields);
            }

            let mut listing = self.conventions.sets_as_sequences.iter();
            if let Value::Set(elements) = &mut result
                && listing.any(|name| **name == *action.name)
            {
                elements.sort();
                elements.dedup();
                result = Value::Seq(std::mem::take(elements));
            }
            arguments.push(result);
        }

        let key = (action.with_result, arguments);
        if let Some(number) = self.request_numbers.get(&key) {
            return *number;
        }

        let mut words = Vec::with_capacity(key.1.len());
        for value in &key.1 {
            let value = self.convert(value);
            words.push(self.evaluator.add(&value));
        }

        let number = self.requests.len() as Request;
        self.request_numbers.insert(key, number);
        self.requests.push(Application {
            action: action.clone(),
            arguments: words,
        });
        number
    }

    pub fn application(&self, request: Request) -> &Application {
        &self.requests[request as usize]
    }

    pub fn state(&self, state: State) -> StateRef {
        self.states[state as usize]
    }

    /// Evaluates a step, and appends the numbers of its states to `successors`. A state that makes
    /// an invariant false is omitted, and the last such invariant is returned with its state.
    pub fn evaluate(
        &mut self,
        state: State,
        request: Request,
    ) -> Result<Option<(ExprId, StateRef)>, EvalError> {
        let application = &self.requests[request as usize];
        let has_result = application.has_result() && application.action.plain.is_some();
        let (from, arguments) = (self.state(state), &application.arguments);

        self.found.clear();
        self.evaluator.step(
            &self.spec,
            application.id(),
            from,
            arguments,
            &mut self.found,
        )?;

        let mut violation = None;
        for index in 0..self.found.len() {
            let next = self.found[index];
            match self.false_invariant(next, has_result)? {
                Some(invariant) => violation = Some((invariant, next)),
                None => {
                    let number = self.number_of(next);
                    self.successors.push(number);
                }
            }
        }
        Ok(violation)
    }

    fn false_invariant(
        &mut self,
        state: StateRef,
        has_result: bool,
    ) -> Result<Option<ExprId>, EvalError> {
        for (_, invariant) in self.spec.invariants() {
            // `result` is arbitrary if the outcome is unknown, or if the action accepts any result.
            let applies = has_result
                || !self
                    .spec
                    .reads(*invariant)
                    .contains(&self.conventions.result);
            if applies && !self.evaluator.holds(&self.spec, *invariant, state)? {
                return Ok(Some(*invariant));
            }
        }
        Ok(None)
    }

    fn number_of(&mut self, state: StateRef) -> State {
        let evaluator = &self.evaluator;
        let variables = |state| {
            let all = evaluator.values(state).iter().enumerate();
            all.filter(|(index, _)| *index != self.conventions.result)
                .map(|(_, value)| *value)
        };

        let mut hash = 0_u64;
        for value in variables(state) {
            hash = (hash.rotate_left(23) ^ evaluator.fingerprint(value))
                .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        }

        while let Some(known) = self.state_numbers.get(&hash) {
            let mut pairs = variables(state).zip(variables(self.states[*known as usize]));
            if pairs.all(|(one, other)| evaluator.same(one, other)) {
                return *known;
            }
            hash = hash.wrapping_add(1);
        }

        let number = self.states.len() as State;
        self.states.push(state);
        self.state_numbers.insert(hash, number);
        number
    }
}

impl Model for SpecModel {
    fn initial(&self) -> &[State] {
        &self.initial
    }

    fn successors(&mut self, state: State, request: Request, out: &mut Vec<State>) -> Option<()> {
        let (first, end) = match self.steps.get(&(state, request)) {
            Some(range) => (*range)?,
            None => {
                let first = self.successors.len() as u32;
                let evaluated = self.evaluate(state, request);
                let range = evaluated
                    .ok()
                    .map(|_| (first, self.successors.len() as u32));
                self.steps.insert((state, request), range);
                range?
            }
        };

        out.extend(&self.successors[first as usize..end as usize]);
        Some(())
    }

    fn bytes(&self) -> usize {
        // These are the approximate entry sizes for each table.
        self.evaluator.bytes()
            + 24 * self.steps.capacity()
            + 24 * self.state_numbers.capacity()
            + 4 * self.successors.len()
            + 200 * self.requests.len()
    }
}

/// Removes the other fields from a record, or from the records in a sequence or set.
fn keep_fields(value: &mut Value, kept: &[String]) {
    match value {
        Value::Record(fields) => fields.retain(|(name, _)| kept.iter().any(|known| known == name)),
        Value::Seq(items) | Value::Set(items) => {
            for item in items {
                keep_fields(item, kept);
            }
        }
        _ => {}
    }
}
