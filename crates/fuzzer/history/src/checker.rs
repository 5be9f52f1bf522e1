//! The checker: converts calls to steps, searches for an order, and explains the result.

use std::fmt;
use std::rc::Rc;

use modelfuzz_core::trace::Value;
use modelfuzz_core::{Api, Consistency};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::value::Value as Tla;

use super::actions::{Action, Actions, Operation, argument};
use super::client_order::ClientOrder;
use super::likely_order::Values;
use super::load::{Conventions, Independent, load};
use super::search::{
    DEFAULT_LIMIT, Decision, Model, Order, Plan, Request, TimedStep, WorkCounter, decide,
};
use super::spec_model::SpecModel;
use super::transactions::{Role, session};
use super::{
    AnomalyKind, ApiError, Call, CallPart, Explanation, History, Ordered, Outcome, Verdict,
};

/// The model size, in bytes, above which the next history starts with a fresh model.
pub(crate) const MAX_KEPT_BYTES: usize = 16 << 20;

/// The number of calls above which the checker first guesses an order.
const MAX_CALLS_WITHOUT_GUESS: usize = 64;

/// Checks histories against an API spec. See the [crate documentation](super) for an example.
pub struct Checker {
    pub(crate) actions: Actions,
    pub(crate) model: SpecModel,
    consistency: Consistency,
    pub(crate) limit: u64,
    /// Checkers for the built-in isolation levels, created on demand for explanations.
    pub(crate) levels: Vec<Checker>,
    /// The anomalies that the spec allows, once an explanation has needed them.
    pub(crate) allowed_anomalies: Option<Vec<AnomalyKind>>,
    pub(crate) work: WorkCounter,
    /// A number for each key of the current history.
    pub(crate) key_numbers: Map<Tla, u64>,
    /// The number of keys that the last history had, if they were checked separately.
    separate_keys: Option<usize>,
}

/// Calls that the checker orders together.
pub(crate) struct Group<'h> {
    /// The calls, in start order.
    pub calls: Vec<&'h Call>,
    /// Whether the calls all share one key.
    pub has_key: bool,
}

/// The verdict for groups of calls.
pub(crate) enum Found {
    /// Every group has a valid order. Holds one group's order and the steps its indices refer to.
    Order(Order, Vec<CallPart>),
    Rejected(Box<Explanation>),
    Unknown,
}

impl Checker {
    /// Loads the spec of an API.
    ///
    /// # Errors
    ///
    /// Returns any spec errors that can be detected without a history.
    pub fn new(api: &Api) -> Result<Checker, ApiError> {
        let mut spec = load(&api.spec)?;
        let conventions = Rc::new(Conventions::new(&spec)?);
        let actions = Actions::new(&mut spec, api, conventions.clone())?;

        // The calls are joined before the search, so the setting would silently have no effect.
        if conventions.joins_transactions
            && let Some(name) = api.linearizable.first()
        {
            return Err(ApiError::new(format!(
                "an isolation level cannot make the single operation `{name}` linearizable"
            ))
            .with_help(
                "remove this setting; for real-time order, use a level such as StrictSerializable",
            ));
        }

        Ok(Checker {
            model: SpecModel::new(Rc::new(spec), conventions, actions.ids())?,
            actions,
            consistency: api.consistency,
            limit: DEFAULT_LIMIT,
            levels: Vec::new(),
            allowed_anomalies: None,
            work: WorkCounter::default(),
            key_numbers: Map::default(),
            separate_keys: None,
        })
    }

    /// Limits the work for one history. A unit of work is about one step that the search tries.
    ///
    /// The search also stops once its tables reach 256 MB. A limit above [`DEFAULT_LIMIT`] raises
    /// this cap proportionally.
    pub fn set_limit(&mut self, steps: u64) {
        self.limit = steps;
    }

    /// Returns the counter to which all searches of this checker add their work.
    pub fn work(&self) -> WorkCounter {
        self.work.clone()
    }

    /// Returns the parameters of an operation's action, or `None` if it has no usable action.
    pub fn parameters(&self, operation: &str) -> Option<Vec<String>> {
        if self.joins_transactions() {
            let names = Role::of(self.api(), operation)?.parameters();
            return Some(names.iter().map(ToString::to_string).collect());
        }

        let action = self.actions.of_success(operation).ok()?;
        Some(action.parameters.iter().map(ToString::to_string).collect())
    }

    /// Returns whether an operation's action constrains its result.
    pub fn restricts_result(&self, operation: &str) -> bool {
        if self.joins_transactions() {
            return Role::of(self.api(), operation).is_some_and(Role::has_result);
        }

        let action = self.actions.of_success(operation);
        action.is_ok_and(|action| action.plain.is_some())
    }

    /// Returns whether the spec describes transactions.
    pub fn joins_transactions(&self) -> bool {
        self.model.conventions.joins_transactions
    }

    /// Returns the argument by which the last history was partitioned and its number of distinct
    /// values, or `None` if all calls were checked together.
    pub fn separate_keys(&self) -> Option<(&str, usize)> {
        let independent = self.model.conventions.independent.as_ref()?;
        Some((&independent.name, self.separate_keys?))
    }

    pub(crate) fn api(&self) -> &Api {
        &self.actions.api
    }

    /// Searches for an order of the calls that explains their results.
    ///
    /// # Errors
    ///
    /// Fails if a call does not match the spec. Also fails if the search finds no order and could
    /// not evaluate the spec for some step.
    pub fn check(&mut self, history: &History) -> Result<Verdict, ApiError> {
        self.separate_keys = None;
        self.key_numbers.clear();

        let mut calls: Vec<&Call> = history.calls.iter().collect();
        calls.sort_by_key(|call| (call.called, call.returned.unwrap_or(u64::MAX), call.number));

        // Without clients, sequential consistency allows every order.
        let has_sessions =
            self.joins_transactions() && calls.iter().any(|call| session(call).is_some());
        if self.consistency == Consistency::Sequential
            && !has_sessions
            && let Some(first) = calls.first()
            && calls.iter().all(|call| call.client.is_none())
        {
            let message = "sequential consistency needs clients, but no call has one";
            return Err(ApiError::at(first, message.to_owned())
                .with_help("add a `client` field to every call"));
        }

        if self.joins_transactions() {
            return self.check_all_transactions(&calls);
        }

        let groups = self.group(&calls)?;
        self.separate_keys = Some(groups.len()).filter(|count| *count > 1);

        let mut hard = Vec::new();
        for group in groups {
            let is_long = group.calls.len() > MAX_CALLS_WITHOUT_GUESS;
            let values = || Vec::from_iter(group.calls.iter().map(|call| Values::of(call)));
            if !is_long || !self.has_likely_order(&group.calls, &values(), self.limit)? {
                hard.push(group);
            }
        }

        let verdict = self.decide(hard, self.limit)?;
        if verdict == Verdict::Accepted {
            self.check_required(&calls)?;
        }
        Ok(verdict)
    }

    /// Fails if the history, or any key, lacks a call that the spec needs for a meaningful check.
    fn check_required(&mut self, calls: &[&Call]) -> Result<(), ApiError> {
        if self.model.conventions.required.is_empty() {
            return Ok(());
        }
        self.require_actions(calls, None)?;

        // A key with no successful call has no data to lose.
        let is_success = |call: &&Call| matches!(call.outcome, Outcome::Success(_));
        for group in self.group(calls)? {
            if group.has_key && group.calls.iter().any(is_success) {
                self.require_actions(&group.calls, self.key_of(&group))?;
            }
        }
        Ok(())
    }

    /// Fails unless every required action has a successful call. The error names the key.
    fn require_actions(
        &mut self,
        calls: &[&Call],
        key: Option<(String, Value)>,
    ) -> Result<(), ApiError> {
        let mut missing = self.model.conventions.required.clone();
        for call in calls {
            if let (Outcome::Success(_), Some(operation)) = (&call.outcome, self.operation(call)?) {
                missing.retain(|name| **name != *operation.success.name);
            }
        }

        let place = key.map_or(String::new(), |(name, value)| {
            format!(" with {name} = {value}")
        });
        match missing.first() {
            None => Ok(()),
            Some(name) => Err(ApiError::new(format!(
                "no call to the `{name}` action succeeded{place}, so the history cannot reveal \
                 the bugs the spec checks for"
            ))
            .with_help(format!(
                "record such a call, or name its operation with --action=OPERATION={name}"
            ))),
        }
    }

    /// Runs the complete search.
    pub(crate) fn decide(
        &mut self,
        mut groups: Vec<Group<'_>>,
        limit: u64,
    ) -> Result<Verdict, ApiError> {
        let has_real_time =
            self.consistency == Consistency::Linearizable && !self.model.conventions.is_unordered;
        match &mut groups[..] {
            [] => return Ok(Verdict::Accepted),
            [group] if has_real_time => {
                let skipped = self.skip_serial_start(&group.calls)?;
                group.calls.drain(..skipped);
            }
            _ => self.free_memory(),
        }

        Ok(match self.search(&groups, limit)? {
            Found::Order(..) => Verdict::Accepted,
            Found::Rejected(explanation) => Verdict::Rejected(explanation),
            Found::Unknown => Verdict::Unknown,
        })
    }

    /// Returns to the spec's initial states, discarding cached states if they use too much memory.
    pub(crate) fn free_memory(&mut self) {
        if self.model.has_moved || self.model.bytes() > MAX_KEPT_BYTES {
            let (spec, conventions) = (self.model.spec.clone(), self.model.conventions.clone());
            let model = SpecModel::new(spec, conventions, self.actions.ids());
            self.model = model.expect("the initial states were computed before");
        }
    }

    /// Returns a call's actions, or `None` if the call is not checked.
    pub(crate) fn operation(&mut self, call: &Call) -> Result<Option<Rc<Operation>>, ApiError> {
        self.actions.of(call)
    }

    /// Returns a number for a call's key, or `None` if the call may depend on all keys.
    pub(crate) fn key(&mut self, call: &Call, operation: &Operation) -> Option<u64> {
        let Independent { name, declaration } = self.model.conventions.independent.as_ref()?;

        // Per-key sequential consistency does not imply it for the whole history. Nor can a module
        // vouch for the actions of a module that extends it.
        if let Some(declaration) = declaration
            && (operation.is_sequential
                || operation.success.span.file != declaration.file
                || !operation.success.has_parameter(name))
        {
            return None;
        }

        let key = self.model.convert(&*argument(call, name)?);
        let count = self.key_numbers.len() as u64;
        Some(*self.key_numbers.entry(key).or_insert(count))
    }

    /// Returns the name and value of the key shared by all calls in a group.
    fn key_of(&self, group: &Group<'_>) -> Option<(String, Value)> {
        let independent = self.model.conventions.independent.as_ref();
        let Independent { name, .. } = independent.filter(|_| group.has_key)?;
        Some((name.clone(), argument(group.calls[0], name)?.into_owned()))
    }

    /// Returns a group for each key, or a single group if any call may depend on all keys.
    fn group<'h>(&mut self, calls: &[&'h Call]) -> Result<Vec<Group<'h>>, ApiError> {
        let mut checked = Vec::new();
        for call in calls {
            if let Some(operation) = self.operation(call)? {
                checked.push((*call, self.key(call, &operation)));
            }
        }

        let has_key = checked.iter().all(|(_, key)| key.is_some());
        let mut groups = Vec::new();
        let mut indices = Map::default();
        for (call, key) in checked {
            let index = *indices
                .entry(key.filter(|_| has_key))
                .or_insert(groups.len());
            if index == groups.len() {
                groups.push(Group {
                    calls: Vec::new(),
                    has_key,
                });
            }
            groups[index].calls.push(call);
        }
        Ok(groups)
    }

    /// Searches for a valid order of each group. `groups` must not be empty.
    pub(crate) fn search(&mut self, groups: &[Group<'_>], limit: u64) -> Result<Found, ApiError> {
        let (mut plans, mut meanings) = (Vec::new(), Vec::new());
        for group in groups {
            let (steps, meaning) = self.steps(&group.calls)?;
            plans.push(self.plan(&group.calls, steps, &meaning));
            meanings.push(meaning);
        }

        let (index, decision) = decide(&mut self.model, &plans, limit, &self.work);
        let (group, meaning) = (&groups[index], meanings.swap_remove(index));

        match decision {
            Decision::Accepted(order) => Ok(Found::Order(order, meaning)),
            Decision::Unknown => Ok(Found::Unknown),
            Decision::Rejected(order) => {
                let explanation = self.explain(group, &plans[index], &meaning, &order);
                Ok(Found::Rejected(Box::new(explanation)))
            }
            Decision::Error(error) => {
                let step = meaning[error.step];
                let call = group.calls[step.call];
                let text = call.describe(step.item);
                Err(self.model.error(call, &text, error.state, error.request))
            }
        }
    }

    /// Returns the plan for the [steps](Checker::steps) of some calls.
    pub(crate) fn plan(
        &self,
        calls: &[&Call],
        steps: Vec<TimedStep>,
        meaning: &[CallPart],
    ) -> Plan {
        let conventions = &self.model.conventions;
        let mut follows = vec![Vec::new(); steps.len()];

        if !conventions.is_unordered || self.consistency == Consistency::Sequential {
            let mut last_steps = vec![0; calls.len()];
            for (step, part) in meaning.iter().enumerate() {
                if part.item.is_none() {
                    last_steps[part.call] = step;
                }
            }

            let has_sessions = conventions.joins_transactions;
            let predecessors = ClientOrder { has_sessions }.predecessors(calls);
            for (step, part) in meaning.iter().enumerate() {
                let earlier_calls = predecessors[part.call].iter();
                follows[step].extend(earlier_calls.map(|call| last_steps[*call]));
            }
        }

        let mut plan = Plan::new(steps, follows);
        plan.conditions = conventions.conditions();
        plan
    }

    /// Returns the step that follows `first`, if the call has succeeded and takes two steps.
    pub(crate) fn second_step(
        &mut self,
        call: &Call,
        first: &TimedStep,
    ) -> Result<Option<TimedStep>, ApiError> {
        let operation = self.operation(call)?.expect("the call is checked");
        let (Some(second), Outcome::Success(result)) = (&operation.second, &call.outcome) else {
            return Ok(None);
        };

        Ok(Some(TimedStep {
            request: self.request(second, call, Some(result))?,
            is_item: true,
            is_read: second.is_read,
            later: None,
            ..*first
        }))
    }

    /// Converts checked calls to steps. Also returns the call or item of each step.
    pub(crate) fn steps(
        &mut self,
        calls: &[&Call],
    ) -> Result<(Vec<TimedStep>, Vec<CallPart>), ApiError> {
        let (mut steps, mut meaning) = (Vec::new(), Vec::new());
        let mut clients: Map<&Value, usize> = Map::default();

        for (index, call) in calls.iter().enumerate() {
            // A stream that has items was opened, even if it failed later.
            if matches!(call.outcome, Outcome::Failed(_)) && call.items.is_empty() {
                continue;
            }

            let mut step = self.step_of_call(call)?;
            if let (Consistency::Sequential, Some(client)) = (self.consistency, &call.client) {
                let count = clients.len();
                step.client = Some(*clients.entry(client).or_insert(count));
            }
            steps.push(step.clone());
            meaning.push(CallPart {
                call: index,
                item: None,
            });

            if let Some(second) = self.second_step(call, &step)? {
                steps.push(second);
                meaning.push(meaning[meaning.len() - 1]);
            }

            for (position, item) in call.items.iter().enumerate() {
                let action = self.item_action(call)?;
                step = TimedStep {
                    request: self.request(&action, call, Some(&item.value))?,
                    returned: step.returned.max(Some(item.time)),
                    is_item: true,
                    is_read: action.is_read,
                    later: None,
                    ..step
                };
                steps.push(step.clone());
                meaning.push(CallPart {
                    call: index,
                    item: Some(position),
                });
            }
        }
        Ok((steps, meaning))
    }

    /// Returns the step of a checked call, without its client.
    pub(crate) fn step_of_call(&mut self, call: &Call) -> Result<TimedStep, ApiError> {
        let operation = self.operation(call)?.expect("the call is checked");
        let (action, result, returned) = match &call.outcome {
            Outcome::Success(result) => (
                &operation.success,
                Some(result),
                call.returned.or(Some(u64::MAX)),
            ),
            _ => {
                let mut immediate = self.model.conventions.immediate.iter();
                let is_immediate = immediate.any(|name| **name == *operation.unknown.name);
                (
                    &operation.unknown,
                    None,
                    is_immediate.then_some(call.called),
                )
            }
        };

        let mut later = None;
        if let (Some(condition), Some(_)) = (&operation.later, result) {
            later = Some(self.request(condition, call, result)?);
        }

        // A stream was opened before its first item.
        let first_item = call.items.first().map(|item| item.time);
        let returned = returned.into_iter().chain(first_item).min();

        Ok(TimedStep {
            request: self.request(action, call, result)?,
            called: call.called,
            returned: returned.map(|time| time.max(call.called)),
            client: None,
            is_sequential: operation.is_sequential,
            is_item: false,
            is_read: action.is_read,
            later,
        })
    }

    /// Returns the action for the items of a checked call.
    pub(crate) fn item_action(&mut self, call: &Call) -> Result<Rc<Action>, ApiError> {
        let operation = self.operation(call)?.expect("the call is checked");
        operation.item.clone().ok_or_else(|| {
            let message = format!(
                "the API spec has no action `{}` for the items of the operation `{}`",
                operation.success.related("Item"),
                call.operation
            );
            ApiError::at(call, message).with_help("define the action; `result'` is the item")
        })
    }

    pub(crate) fn request(
        &mut self,
        action: &Rc<Action>,
        call: &Call,
        result: Option<&Value>,
    ) -> Result<Request, ApiError> {
        Ok(self.model.request(action, action.arguments(call)?, result))
    }

    fn explain(
        &mut self,
        group: &Group<'_>,
        plan: &Plan,
        meaning: &[CallPart],
        longest: &Order,
    ) -> Explanation {
        let key = self.key_of(group);
        let model = &mut self.model;

        let mut order = Vec::new();
        for (step, state) in &longest.steps {
            order.push(Ordered {
                step: meaning[*step],
                state: model.variables(model.state(*state)),
            });
        }

        let mut blocked = Vec::new();
        for step in &longest.ready {
            let request = plan.request(*step);
            blocked.push(model.blocked(meaning[*step], longest.last_state(), request));
        }

        Explanation {
            consistency: self.consistency,
            key,
            calls: group.calls.iter().copied().cloned().collect(),
            initial: model.variables(model.state(longest.initial)),
            order,
            blocked,
            anomaly: None,
        }
    }
}

impl fmt::Debug for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Checker")
            .field("limit", &self.limit)
            .finish_non_exhaustive()
    }
}
