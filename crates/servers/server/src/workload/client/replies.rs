//! Decides what a reply means for its task: the next step, a redirect, an item or the outcome.

use std::collections::BTreeMap;

use modelfuzz_core::system::Control;
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_jq::{Context, Filter, Hits, OPTIONAL};

use super::{Answer, Clients, Purpose, TaskId};
use crate::workload::protocol::Reply;
use crate::workload::values;
use crate::workload::{Plan, Transport};

/// The maximum length of an error in an event, in characters.
const MAX_ERROR_LENGTH: usize = 200;

/// The end of a task.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    /// The last reply, and its selected part.
    Success(Reply, Value),
    /// A definite error: the call had no effect.
    Failed(String),
    /// Any other error.
    Unknown(String),
}

/// The outcome of every task in a plan.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    /// The text of the last successful reply.
    pub last_success: Option<String>,
    pub last_error: Option<String>,
    /// The last error reply to a checked call that no pattern matched.
    pub last_unclassified: Option<Reply>,
    /// The result of every successful task.
    pub results: Vec<Value>,
    /// Whether a stream has had an item.
    pub has_items: bool,
    /// Whether each filter field or pattern has ever matched, keyed by its source text.
    pub hits: Hits,
}

impl Record {
    pub(crate) fn has_succeeded(&self) -> bool {
        self.last_success.is_some()
    }

    /// Returns a part of a filter that must find something, but has not in any reply.
    pub(crate) fn unmatched_filter(&self) -> Option<&str> {
        self.unmatched().find(|part| !part.starts_with(OPTIONAL))
    }

    /// Returns a part of a filter that has a default, and has always needed it.
    pub(crate) fn unmatched_optional_filter(&self) -> Option<&str> {
        self.unmatched()
            .find_map(|part| part.strip_prefix(OPTIONAL))
    }

    fn unmatched(&self) -> impl Iterator<Item = &str> {
        let parts = self.hits.iter().filter(|(_, has_hit)| !**has_hit);
        parts.map(|(part, _)| part.as_str())
    }
}

/// Each plan's record, keyed by its location. Only trial requests are recorded.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recorder(Option<BTreeMap<String, Record>>);

impl Recorder {
    pub(crate) fn enabled() -> Recorder {
        Recorder(Some(BTreeMap::new()))
    }

    /// Returns the record of a plan that has been tried.
    pub(crate) fn get(&self, plan: &Plan) -> Option<&Record> {
        self.0.as_ref()?.get(&plan.place)
    }

    /// Returns the record of a plan, or `None` if recording is disabled.
    pub(super) fn of(&mut self, plan: &Plan) -> Option<&mut Record> {
        Some(self.0.as_mut()?.entry(plan.place.clone()).or_default())
    }
}

impl Clients {
    pub(super) fn handle_reply(
        &mut self,
        id: TaskId,
        reply: Reply,
        client: Option<Value>,
        trace: &mut Trace,
    ) {
        let task = &self.tasks[&id];
        if self.control == Some(Control::Mute(task.node))
            && matches!(task.purpose, Purpose::Call(_) | Purpose::Read)
        {
            return self.fail(id, "the reply was lost".to_owned(), false, trace);
        }

        let task = self.task_mut(id);
        if std::mem::take(&mut task.awaits_preface) {
            return;
        }

        let plan = &task.plan;
        let is_call = matches!(task.purpose, Purpose::Call(_) | Purpose::Read);
        let is_error = reply.is_error
            || reply.matches(&plan.definite_errors)
            || reply.matches(&plan.indefinite_errors);

        if is_error && !reply.matches(&plan.expected_errors) {
            self.handle_error(id, reply, trace);
        } else if is_error && reply.is_unavailable() && is_call && !plan.check.is_off {
            let error = describe_expected_outage(plan, &reply);
            self.setup_errors.add_error(error);
            self.fail(id, reply.text, false, trace);
        } else if task.is_streaming {
            self.add_items(id, &reply, trace);
        } else {
            if is_error {
                self.note_expected_error(id, &reply);
            }
            self.complete_step(id, reply, client, trace);
        }
    }

    /// Remembers an error that `expected_errors` turns into the result of a call, since it could be an outage. Unless
    /// the call writes a value, "Not Found" is not one: the checks of results decide whether the data may be missing.
    fn note_expected_error(&mut self, id: TaskId, reply: &Reply) {
        let task = &self.tasks[&id];
        let Purpose::Call(call) = task.purpose else {
            return;
        };

        let operations = &self.plans.operations;
        let position = operations.position(&task.plan.name);
        let writes_value = position.is_some_and(|it| operations[it].has_fresh_argument());
        let is_last_step = task.step + 1 >= task.plan.steps.len();

        if is_last_step && (writes_value || !reply.is_not_found()) {
            self.expected_errors.insert(call, shorten(&reply.text));
        }
    }

    /// Follows a redirect, or ends the task.
    fn handle_error(&mut self, id: TaskId, reply: Reply, trace: &mut Trace) {
        let task = &self.tasks[&id];
        let plan = task.plan.clone();
        let is_definite = reply.matches(&plan.definite_errors);
        let is_indefinite = reply.matches(&plan.indefinite_errors);

        if let Some(redirect) = reply.redirect.as_ref().filter(|_| !task.is_streaming) {
            // If the request may have taken effect, sending it again could apply it twice.
            if is_indefinite && !is_definite {
                return self.fail(id, reply.text, false, trace);
            }
            return self.redirect(id, redirect, &reply.text, trace);
        }

        if task.purpose == Purpose::Read
            && let Some(answer) = self.error_as_answer(&reply, is_indefinite)
        {
            self.answers.insert(task.node, answer);
            return self.end_task(id);
        }

        let is_checked = matches!(task.purpose, Purpose::Call(_)) && self.plans.is_checked(&plan);
        if is_checked && reply.is_error {
            self.handle_checked_error(&plan, &reply, is_definite || is_indefinite);
        }
        self.fail(id, reply.text, is_definite, trace);
    }

    /// Returns what an error says about a compared read, or `None` if the node just cannot answer.
    fn error_as_answer(&self, reply: &Reply, is_indefinite: bool) -> Option<Answer> {
        // A token may be valid on only one node, and only until it restarts.
        if self.read_has_token && (reply.is_unauthenticated() || is_indefinite) {
            return Some(Answer::Unauthenticated(shorten(&reply.text)));
        }

        let is_refused = reply.is_error && !reply.is_unavailable() && !is_indefinite;
        is_refused.then(|| Answer::Refused(shorten(&reply.text)))
    }

    /// Saves the values in a successful reply, and then sends the next request or ends the task.
    fn complete_step(
        &mut self,
        id: TaskId,
        reply: Reply,
        client: Option<Value>,
        trace: &mut Trace,
    ) {
        let task = &self.tasks[&id];
        let (purpose, plan, step) = (task.purpose, task.plan.clone(), task.step);

        let mut saved = Vec::new();
        for (name, filter) in plan.steps.get(step).iter().flat_map(|step| &step.save) {
            let Some(value) = self.select(id, Some(filter), &reply, trace) else {
                return;
            };
            saved.push((name.clone().into(), value));
        }

        if matches!(purpose, Purpose::Bootstrap | Purpose::Restart) {
            return self.finish(
                id,
                Outcome::Success(reply, Value::Record(saved)),
                client,
                trace,
            );
        }
        if step + 1 < plan.steps.len() {
            let task = self.task_mut(id);
            task.variables.extend(saved);
            task.step += 1;
            return self.send_step(id, trace);
        }

        if plan.stream.is_some() && plan.starts_with_items {
            self.finish(
                id,
                Outcome::Success(reply.clone(), Value::NIL),
                client,
                trace,
            );
            self.add_items(id, &reply, trace);
        } else if let Some(result) = self.select(id, plan.result.as_ref(), &reply, trace) {
            self.finish(id, Outcome::Success(reply, result), client, trace);
        }
    }

    /// Handles an error reply to a checked call. Most are normal under faults, but "Not Found" and "Gone"
    /// describe the data. If only a pattern for all operations matches them, the trial requests
    /// decide whether that is safe.
    fn handle_checked_error(&mut self, plan: &Plan, reply: &Reply, is_classified: bool) {
        if reply.is_not_found() && !is_classified {
            self.setup_errors
                .add_error(describe_unclassified(plan, reply));
        }
        if let Some(record) = self.records.of(plan)
            && (!is_classified || reply.is_not_found() && !plan.has_own_patterns)
        {
            record.last_unclassified = Some(reply.clone());
        }
    }

    /// Applies a filter to a reply. Returns `None` after an error, which ends the task.
    fn outputs(
        &mut self,
        id: TaskId,
        filter: Option<&Filter>,
        reply: &Reply,
        trace: &mut Trace,
    ) -> Option<Vec<Value>> {
        let nodes = self.servers();
        let record = self.records.of(&self.tasks[&id].plan);
        let context = Context {
            status: reply.status,
            to_node: &|name, value| self.saved.with_nodes(name, value, nodes),
            hits: record.map(|record| &mut record.hits),
        };

        let outputs = match filter {
            Some(filter) => filter.outputs(&reply.value, context),
            None => Ok(vec![reply.value.clone()]),
        };
        match outputs {
            // A client program supplies typed values itself.
            Ok(outputs) if self.plans.uses(Transport::Program) => Some(outputs),
            Ok(outputs) => Some(outputs.into_iter().map(values::with_numbers).collect()),
            Err(error) => {
                self.reject_reply(id, &error.to_string(), reply, trace);
                None
            }
        }
    }

    /// Like [`Clients::outputs`], but for a single value. A filter without output yields `Nil`.
    fn select(
        &mut self,
        id: TaskId,
        filter: Option<&Filter>,
        reply: &Reply,
        trace: &mut Trace,
    ) -> Option<Value> {
        let mut outputs = self.outputs(id, filter, reply, trace)?;
        if outputs.len() > 1 {
            let error = "the filter has several outputs: collect them with `[...]`";
            self.reject_reply(id, error, reply, trace);
            return None;
        }
        Some(outputs.pop().unwrap_or(Value::NIL))
    }

    /// Stops the run after a filter error. A mere unknown outcome would exempt the reply from checks.
    fn reject_reply(&mut self, id: TaskId, error: &str, reply: &Reply, trace: &mut Trace) {
        let task = &self.tasks[&id];

        // The bootstrap retries instead, because the server may not be ready yet.
        if !matches!(task.purpose, Purpose::Bootstrap | Purpose::Restart) {
            self.setup_errors.add_error(format!(
                "{}: {error}\n  {}\n\
                 help: handle this reply in the filter, or match it with `indefinite_errors`",
                task.plan.place,
                shorten(&reply.text)
            ));
        }
        self.fail(id, error.to_owned(), false, trace);
    }

    pub(super) fn add_items(&mut self, id: TaskId, reply: &Reply, trace: &mut Trace) {
        let Some(plan) = self.tasks.get(&id).map(|task| task.plan.clone()) else {
            return;
        };

        let stream = plan
            .stream
            .as_ref()
            .expect("only a stream has further replies");
        if let Some(record) = self.records.of(&plan) {
            // Filter errors quote this reply.
            record.last_success = Some(shorten(&reply.text));
        }

        let items = self.outputs(id, Some(stream), reply, trace);
        for item in items.into_iter().flatten() {
            self.add_item(id, item, trace);
        }
    }

    pub(super) fn add_item(&mut self, id: TaskId, item: Value, trace: &mut Trace) {
        let task = &self.tasks[&id];
        if let Some(record) = self.records.of(&task.plan) {
            record.has_items = true;
        }

        if let Purpose::Call(call) = task.purpose {
            trace.push(
                Event::new("observe Streamed")
                    .with("call", call)
                    .with("item", item),
            );
        }
    }

    /// Ends a task with an error. `is_definite` means that the last request had no effect.
    pub(super) fn fail(&mut self, id: TaskId, error: String, is_definite: bool, trace: &mut Trace) {
        let Some(task) = self.tasks.get(&id) else {
            return;
        };

        if task.is_streaming {
            // The stable phase must not wait for further items.
            if let Purpose::Call(call) = task.purpose {
                trace.push(error_event("observe Unknown", call, &error));
            }
            self.end_task(id);
        } else if is_definite && task.step == 0 {
            self.finish(id, Outcome::Failed(error), None, trace);
        } else {
            // An earlier step may have had an effect.
            self.finish(id, Outcome::Unknown(error), None, trace);
        }
    }

    /// Reports the outcome of a task.
    fn finish(&mut self, id: TaskId, outcome: Outcome, client: Option<Value>, trace: &mut Trace) {
        let task = &self.tasks[&id];
        let (purpose, plan, node) = (task.purpose, task.plan.clone(), task.node);

        self.record(&plan, &outcome);

        // A client program need not declare a stream, and may continue after an unknown outcome.
        let may_get_items = match (purpose, &outcome) {
            (Purpose::Call(_), Outcome::Success(..)) => {
                plan.stream.is_some() || self.plans.uses(Transport::Program)
            }
            (Purpose::Call(_), Outcome::Unknown(_)) => self.plans.uses(Transport::Program),
            _ => false,
        };
        if may_get_items {
            self.task_mut(id).is_streaming = true;
        } else {
            self.end_task(id);
        }

        match (purpose, &outcome) {
            (Purpose::Call(_), Outcome::Success(..)) if plan.reads.is_empty() => {
                (self.has_write, self.has_doubtful_call) = (true, false);
            }
            (Purpose::Call(_), Outcome::Unknown(_)) => self.has_doubtful_call = true,
            _ => {}
        }

        match (purpose, outcome) {
            (Purpose::Bootstrap, outcome) => self.bootstrap_outcome = Some(outcome),
            (Purpose::Restart, outcome) => self.continue_repetition(node, outcome),
            (Purpose::Read, Outcome::Success(_, result)) => {
                self.answers.insert(node, Answer::Result(result));
            }
            (Purpose::Read, Outcome::Failed(error) | Outcome::Unknown(error)) => {
                self.answers.insert(node, Answer::None(shorten(&error)));
            }
            (Purpose::Status, Outcome::Success(_, result)) => {
                if let Err(error) = self.statuses.add(node, &plan, result, trace) {
                    self.setup_errors.add_error(error);
                }
            }
            (Purpose::Call(call), Outcome::Success(reply, result)) => {
                // Without a filter, the reply tells the number 7 from the string "7".
                let exact = if plan.result.is_some() {
                    &result
                } else {
                    &reply.value
                };
                self.recent_values.add(&self.plans, &plan.name, exact);
                self.workload.succeed(call, &result);
                self.succeeded.insert(plan.name.clone());

                let mut event = Event::new("observe Returned")
                    .with("call", call)
                    .with("result", result);
                event
                    .fields
                    .extend(client.map(|client| ("client".into(), client)));
                trace.push(event);
            }
            (Purpose::Call(call), Outcome::Failed(error)) => {
                trace.push(error_event("observe Failed", call, &error))
            }
            (Purpose::Call(call), Outcome::Unknown(error)) => {
                trace.push(error_event("observe Unknown", call, &error))
            }
            (Purpose::Status, _) => {}
        }
    }

    fn record(&mut self, plan: &Plan, outcome: &Outcome) {
        if let Some(record) = self.records.of(plan) {
            match outcome {
                Outcome::Success(reply, result) => {
                    record.last_success = Some(shorten(&reply.text));
                    record.results.push(result.clone());
                }
                Outcome::Failed(error) | Outcome::Unknown(error) => {
                    record.last_error = Some(shorten(error))
                }
            }
        }
    }

    pub(super) fn end_task(&mut self, id: TaskId) {
        self.tasks.remove(&id);
        self.connections.close_owned(id);
    }
}

/// Asks the user to classify an error reply that seems to report missing data.
pub(crate) fn describe_unclassified(plan: &Plan, reply: &Reply) -> String {
    let remedy = match reply.status {
        Some(status) => format!(
            "set `expected_errors = \"^{status}\"` and \
             `result = \"if $status == {status} then null else . end\"`"
        ),
        None => "match it with `expected_errors` and turn it into `null` with `result`".to_owned(),
    };

    format!(
        "{}: this reply is not a result, and ignoring it could hide data loss\n  {}\n\
         help: if it means that the data is missing, {remedy}. Otherwise, correct the request, or \
         match the reply with the operation's own `definite_errors` or `indefinite_errors`",
        plan.place,
        shorten(&reply.text)
    )
}

/// Explains why `expected_errors` must not match a reply that reports an outage.
fn describe_expected_outage(plan: &Plan, reply: &Reply) -> String {
    format!(
        "{}: `expected_errors` turns this reply into a success, but it says that the server is \
         unavailable\n  {}\n\
         help: remove it from `expected_errors`. If such a call has no effect, match the reply with \
         `definite_errors`",
        plan.place,
        shorten(&reply.text)
    )
}

fn error_event(name: &'static str, call: u64, error: &str) -> Event {
    Event::new(name)
        .with("call", call)
        .with("error", shorten(error))
}

/// Returns the start of a reply as one line.
pub(super) fn shorten(text: &str) -> String {
    let start: String = text.chars().take(MAX_ERROR_LENGTH).collect();
    start.replace(char::is_control, " ")
}
