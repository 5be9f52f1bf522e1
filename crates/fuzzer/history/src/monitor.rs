//! Checks an execution's history incrementally.
//!
//! The monitor keeps the end of a valid order for the history so far. Most new results can be
//! appended to it, and only those that cannot trigger a search.

use modelfuzz_bridge::ModelState;
use modelfuzz_core::observation::Observation;
use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::{Map, stable64};

use super::checker::{Found, Group};
use super::search::{Model, Request, State};
use super::transactions::{can_end_transaction, has_committed_write, join};
use super::{ApiError, Call, Checker, History, Outcome, Verdict};

/// A state of the API spec, at the end of an order that explains the calls so far. If the spec
/// has independent keys, the order has only the calls on one key.
#[derive(Clone, Copy)]
pub struct ApiVisit<'a> {
    /// The call that has just begun, ended or received an item.
    pub call: &'a Call,
    /// The API spec.
    pub spec: &'a Spec,
    /// The state before the first call.
    pub initial: ModelState<'a>,
    /// The state after the last call in the order.
    pub state: ModelState<'a>,
    /// The index of the `result` variable. Its value may come from another execution.
    pub result: usize,
}

impl ApiVisit<'_> {
    /// Returns a hash of all variables except `result`.
    pub fn fingerprint(self) -> u64 {
        let mut bytes = Vec::new();
        for (index, value) in self.state.values().iter().enumerate() {
            if index != self.result {
                bytes.extend(self.state.evaluator().fingerprint(*value).to_le_bytes());
            }
        }
        stable64(&bytes)
    }
}

/// The calls on one key, or all calls.
#[derive(Debug, Default)]
struct Part {
    /// The indices of the calls in the history.
    calls: Vec<usize>,
    /// The state at the end of an order that explains the calls, if the monitor has such an order.
    state: Option<State>,
    /// The calls that are in this order, although their results were unknown.
    assumed: Vec<usize>,
    /// Whether a search has reached its limit. Later searches would be even longer.
    is_undecided: bool,
}

/// An incremental checker, reused across executions.
#[derive(Debug)]
pub struct Monitor {
    checker: Checker,
    /// The partitions by key number. If there is a `None` entry, it holds every call.
    parts: Map<Option<u64>, Part>,
    successors: Vec<State>,
    /// The spec's `RequiredActions`, and whether each has succeeded in this execution.
    pub required_actions: Vec<(String, bool)>,
    /// Whether this execution has changed the spec's state.
    has_write: bool,
    /// Whether the spec has constrained a result since then.
    pub has_read_after_write: bool,
}

impl Monitor {
    /// Starts with an empty history.
    pub fn new(checker: Checker) -> Monitor {
        let required = checker.model.conventions.required.iter();
        Monitor {
            required_actions: required.map(|name| (name.to_string(), false)).collect(),
            has_write: false,
            has_read_after_write: false,
            checker,
            parts: Map::default(),
            successors: Vec::new(),
        }
    }

    /// Resets for a new execution.
    pub fn begin(&mut self) {
        self.parts.clear();
        self.checker.key_numbers.clear();
        self.checker.free_memory();

        // A spec whose only variable is `result` has no state to change.
        self.has_write =
            !self.checker.joins_transactions() && self.checker.model.spec.variables().len() == 1;
        self.has_read_after_write = false;
        for (_, has_succeeded) in &mut self.required_actions {
            *has_succeeded = false;
        }
    }

    /// Returns whether the spec constrains the result of any action.
    pub fn restricts_results(&self) -> bool {
        self.checker.joins_transactions() || self.checker.actions.restrict_results()
    }

    /// Returns whether the spec constrains an operation's result.
    pub fn restricts_result(&self, operation: &str) -> bool {
        !self.checker.api().unchecked.contains(operation)
            && self.checker.restricts_result(operation)
    }

    /// Returns the argument by which this execution's calls are partitioned, if any.
    pub fn separating_argument(&self) -> Option<&str> {
        let independent = self.checker.model.conventions.independent.as_ref()?;
        (self.parts.len() > 1).then_some(&independent.name)
    }

    /// Checks a history after `observation` has updated the call at this index. The verdict covers
    /// only that call's key.
    ///
    /// # Errors
    ///
    /// Fails like [`Checker::check`].
    pub fn update(
        &mut self,
        history: &History,
        index: usize,
        observation: &Observation,
    ) -> Result<Verdict, ApiError> {
        let call = &history.calls[index];
        if !self.has_write && self.checker.joins_transactions() {
            self.has_write = has_committed_write(self.checker.api(), history, call);
        } else if !self.has_write {
            let initial = self.checker.model.initial();
            let mut states = self.parts.values().filter_map(|part| part.state);
            self.has_write = states.any(|state| state != initial[0]);
        }
        if self.has_write && !self.has_read_after_write {
            self.has_read_after_write = self.is_checked_result(call, observation)?;
        }

        // A commit can change the order of all earlier transactions.
        if self.checker.joins_transactions() {
            if !can_end_transaction(self.checker.api(), call) {
                return Ok(Verdict::Accepted);
            }

            let transactions = join(self.checker.api(), &Vec::from_iter(&history.calls))?;
            return self.checker.check_transactions(transactions);
        }

        let Some(operation) = self.checker.operation(call)? else {
            return Ok(Verdict::Accepted);
        };

        if let Observation::Returned { .. } = observation {
            for (name, has_succeeded) in &mut self.required_actions {
                *has_succeeded |= **name == *operation.success.name;
            }
        }

        // The other calls of this client would have the wrong parameter while they are open.
        if matches!(
            observation,
            Observation::Returned {
                client: Some(_),
                ..
            }
        ) && operation.success.has_parameter("client")
        {
            return Err(ApiError::at(
                call,
                format!(
                    "the action `{}` has the parameter `client`, but only the call's result \
                     identifies its client",
                    operation.success.name
                ),
            )
            .with_help(
                "add a `client` argument to the operation, and remove the `client` \
                 field from its outcome",
            ));
        }

        let is_split = !self.parts.contains_key(&None);
        let key = self.checker.key(call, &operation).filter(|_| is_split);

        if let Observation::Called { .. } = observation {
            self.add(key, index);
            return Ok(Verdict::Accepted);
        }

        let part = &self.parts[&key];
        if part.is_undecided {
            return Ok(Verdict::Unknown);
        }

        let is_assumed = part.assumed.contains(&index);
        let is_ordered = is_assumed || matches!(call.outcome, Outcome::Success(_));
        let is_explained = match observation {
            Observation::Returned { .. } if !is_assumed => {
                let first = self.checker.step_of_call(call)?;
                let mut fits = self.extend(key, first.request);

                if let Some(second) = self.checker.second_step(call, &first)? {
                    fits &= self.extend(key, second.request);
                }
                fits
            }
            Observation::Streamed { item, .. } if is_ordered => {
                let action = self.checker.item_action(call)?;
                let request = self.checker.request(&action, call, Some(item))?;
                self.extend(key, request)
            }
            Observation::Failed { .. } => !is_assumed && part.state.is_some(),
            Observation::Unknown { .. } => true,
            _ => false,
        };

        if is_explained {
            return Ok(Verdict::Accepted);
        }
        self.search(history, key)
    }

    /// Returns the state at the end of the order for the call with this index, if an order is known.
    pub fn visit<'a>(&'a self, call: &'a Call, index: usize) -> Option<ApiVisit<'a>> {
        let mut parts = self.parts.values();
        let part = parts.find(|part| part.calls.binary_search(&index).is_ok())?;

        let model = &self.checker.model;
        let state = |number| ModelState::new(&model.evaluator, model.state(number));
        Some(ApiVisit {
            call,
            spec: &model.spec,
            initial: state(model.initial()[0]),
            state: state(part.state?),
            result: model.conventions.result,
        })
    }

    /// Returns whether the spec says when an operation's stream is complete, as `WatchDone` does.
    pub fn has_completeness_condition(&self, operation: &str) -> bool {
        self.checker.actions.has_completeness_condition(operation)
    }

    /// Checks that a call's stream may be complete at time `now`. Accepts any stream for which the
    /// spec has no completeness condition.
    ///
    /// # Errors
    ///
    /// Fails like [`Checker::check`].
    pub fn check_completeness(
        &mut self,
        history: &History,
        stream: &Call,
        now: u64,
    ) -> Result<Verdict, ApiError> {
        if self.checker.joins_transactions() {
            return Ok(Verdict::Accepted);
        }
        let Some(operation) = self.checker.operation(stream)? else {
            return Ok(Verdict::Accepted);
        };
        let Some(done) = &operation.done else {
            return Ok(Verdict::Accepted);
        };

        let is_split = !self.parts.contains_key(&None);
        let key = self.checker.key(stream, &operation).filter(|_| is_split);
        let part = &self.parts[&key];
        if part.is_undecided {
            return Ok(Verdict::Unknown);
        }

        // The condition becomes a call that follows all other calls.
        let last = Call {
            operation: done.name.to_string().into(),
            called: now + 1,
            returned: Some(now + 2),
            items: Vec::new(),
            ..stream.clone()
        };
        if let Some(state) = part.state {
            let request = self.checker.step_of_call(&last)?.request;
            self.successors.clear();
            self.checker
                .model
                .successors(state, request, &mut self.successors);
            if !self.successors.is_empty() {
                return Ok(Verdict::Accepted);
            }
        }

        // Calls with unknown outcomes may allow another order.
        let calls = part.calls.iter().map(|index| &history.calls[*index]);
        let group = Group {
            calls: calls.chain([&last]).collect(),
            has_key: key.is_some(),
        };
        Ok(match self.checker.search(&[group], self.checker.limit)? {
            Found::Order(..) => Verdict::Accepted,
            Found::Rejected(explanation) => Verdict::Rejected(explanation),
            Found::Unknown => Verdict::Unknown,
        })
    }

    /// Returns whether an observation carries a result or stream item that the spec constrains.
    fn is_checked_result(
        &mut self,
        call: &Call,
        observation: &Observation,
    ) -> Result<bool, ApiError> {
        if self.checker.api().unchecked.contains(&*call.operation) {
            return Ok(false);
        }

        Ok(match observation {
            Observation::Streamed { .. } => true,
            Observation::Returned { .. } if self.checker.restricts_result(&call.operation) => true,
            Observation::Returned { .. } if !self.checker.joins_transactions() => {
                let operation = self.checker.operation(call)?;
                let second = operation.and_then(|operation| operation.second.clone());
                second.is_some_and(|second| second.plain.is_some())
            }
            _ => false,
        })
    }

    /// Adds a new call to its part.
    fn add(&mut self, key: Option<u64>, index: usize) {
        // From now on, the keys depend on each other.
        if key.is_none() && !self.parts.is_empty() && !self.parts.contains_key(&None) {
            let mut all = Part::default();
            all.calls
                .extend(self.parts.drain().flat_map(|(_, part)| part.calls));
            all.calls.sort_unstable();
            self.parts.insert(None, all);
        }

        let part = self.parts.entry(key).or_insert_with(|| Part {
            state: Some(self.checker.model.initial()[0]),
            ..Part::default()
        });
        part.calls.push(index);
    }

    /// Tries to append a step to the order of a part. Returns whether the spec allows that.
    fn extend(&mut self, key: Option<u64>, request: Request) -> bool {
        let part = self.parts.get_mut(&key).expect("each call has a part");

        // If the evaluation fails, the search decides whether the error matters.
        self.successors.clear();
        if let Some(state) = part.state {
            self.checker
                .model
                .successors(state, request, &mut self.successors);
        }

        part.state = self.successors.first().copied();
        part.state.is_some()
    }

    /// Searches for a new order of a part.
    fn search(&mut self, history: &History, key: Option<u64>) -> Result<Verdict, ApiError> {
        let part = self.parts.get_mut(&key).expect("each call has a part");
        let group = Group {
            calls: part
                .calls
                .iter()
                .map(|index| &history.calls[*index])
                .collect(),
            has_key: key.is_some(),
        };

        match self.checker.search(&[group], self.checker.limit)? {
            Found::Rejected(explanation) => Ok(Verdict::Rejected(explanation)),
            Found::Unknown => {
                part.is_undecided = true;
                Ok(Verdict::Unknown)
            }
            Found::Order(order, meaning) => {
                part.state = Some(order.last_state());
                part.assumed.clear();
                for (step, _) in order.steps {
                    let index = part.calls[meaning[step].call];
                    if !matches!(history.calls[index].outcome, Outcome::Success(_)) {
                        part.assumed.push(index);
                    }
                }
                Ok(Verdict::Accepted)
            }
        }
    }
}
