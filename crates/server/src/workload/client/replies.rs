//! Decides what a reply means for its task: the next step, a redirect, an item or the outcome.

use std::collections::BTreeMap;

use modelfuzz_core::payload::excerpt;
use modelfuzz_core::system::Control;
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_jq::{Context, Filter, Hits};
use modelfuzz_loader::protocol::{Connection, MAX_REPLY_BYTES};
use regex_lite::Regex;

use super::connections::Incoming;
use super::program::{self, Content, Line};
use super::{Answer, Clients, Purpose, TaskId};
use crate::workload::Plan;
use crate::workload::protocol::Reply;
use crate::workload::values;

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

/// Each plan's record, keyed by its location. Only trial requests are recorded.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recorder(pub Option<BTreeMap<String, Record>>);

impl Recorder {
    /// Returns the record of a plan, or `None` if recording is disabled.
    pub(super) fn of(&mut self, plan: &Plan) -> Option<&mut Record> {
        Some(self.0.as_mut()?.entry(plan.place.clone()).or_default())
    }
}

impl Clients {
    /// Handles the replies and disconnects that are not delayed.
    pub(super) fn handle_incoming(&mut self, trace: &mut Trace) {
        while let Some((connection, incoming)) = self.connections.next_incoming() {
            let Some(open) = self.connections.open.get_mut(&connection) else {
                continue;
            };

            match &incoming {
                Incoming::Bytes(bytes) => open.reader.add(bytes),
                Incoming::Finished => open.reader.finish(),
                Incoming::Broken => {}
            }
            self.read_replies(connection, trace);
            self.connections.acknowledge(connection);

            if let Some(open) = self.connections.open.get(&connection)
                && open.reader.unread_bytes() > MAX_REPLY_BYTES
            {
                self.setup_errors.add_error(format!(
                    "a reply from {} is still incomplete after {MAX_REPLY_BYTES} bytes\n\
                     help: check `client.protocol`, or ask for a smaller reply",
                    open.node
                ));
                self.connections.close(connection);
            }

            let open = self.connections.open.get(&connection);
            let is_useless =
                open.is_some_and(|open| open.waiting.is_empty() && !open.reader.is_reusable());
            if is_useless || !matches!(incoming, Incoming::Bytes(_)) {
                for id in self.connections.close(connection) {
                    self.fail(id, "the connection was closed".to_owned(), false, trace);
                }
            }
        }
    }

    fn read_replies(&mut self, connection: Connection, trace: &mut Trace) {
        while let Some(open) = self.connections.open.get_mut(&connection) {
            let id = open.waiting.front().copied();
            let task = id.and_then(|id| self.tasks.get(&id));
            let is_stream = task.is_some_and(|task| {
                task.plan.stream.is_some()
                    && task.step + 1 == task.plan.steps.len()
                    && !task.awaits_preface
            });

            let Some(reply) = open.reader.next(is_stream) else {
                return;
            };
            let Some(id) = id else {
                return self.handle_extra_reply(connection, &reply);
            };

            if let (Some(messages), Some(status)) = (&mut self.messages, reply.status)
                && let Some(Purpose::Call(call)) = task.map(|task| task.purpose)
            {
                let mut line = format!("call {call} receives from {}: HTTP {status}", open.node);
                if let Some((_, body)) = reply.text.split_once(' ') {
                    line += &format!(" {}", excerpt(body.as_bytes()));
                }
                messages.push(line);
            }

            // A stream keeps its place until the task ends and closes the connection.
            if !is_stream {
                open.waiting.pop_front();
            }
            if self.tasks.contains_key(&id) {
                self.handle_reply(id, reply, None, trace);
            }
        }
    }

    /// Handles an unsolicited reply, such as a greeting or the second line of a long reply.
    fn handle_extra_reply(&mut self, connection: Connection, reply: &Reply) {
        // HTTP and Redis servers may send an error before they close an idle connection.
        if reply.is_error || self.plans.calls.is_empty() {
            return;
        }

        // Other unsolicited replies have probably been attributed to the wrong calls.
        let node = self.connections.open[&connection].node;
        self.setup_errors.add_error(format!(
            "{node} sent more replies than it received requests: `{}`\n\
             help: the built-in clients need exactly one reply for each request, and no greeting. \
             Add `stream` to an operation with several replies, or use a client program",
            shorten(&reply.text)
        ));
    }

    /// Handles bytes from the standard output of the client program.
    pub(super) fn handle_output_of_program(&mut self, bytes: &[u8], trace: &mut Trace) {
        if self.setup_errors.has_error() {
            return;
        }

        self.program.output.add(bytes);
        self.program.recent_bytes += bytes.len();
        if self.program.recent_bytes > MAX_REPLY_BYTES {
            let start = String::from_utf8_lossy(bytes);
            let reason =
                format!("the program has written over {MAX_REPLY_BYTES} bytes since the last call");
            let message = program::describe_wrong_line(self.program.lines + 1, &start, &reason);
            return self.setup_errors.add_error(message);
        }
        if !bytes.contains(&b'\n') {
            return;
        }

        while let Some(Reply { text: line, .. }) = self.program.output.next(false) {
            self.program.lines += 1;
            let number = self.program.lines;

            let handled = Line::parse(&line).and_then(|answer| self.handle_answer(answer, trace));
            if let Err(reason) = handled {
                self.setup_errors
                    .add_error(program::describe_wrong_line(number, &line, &reason));
            }
        }
    }

    fn handle_answer(&mut self, answer: Line, trace: &mut Trace) -> Result<(), String> {
        let index = usize::try_from(answer.id.wrapping_sub(1)).unwrap_or(usize::MAX);
        let Some((id, has_outcome)) = self.program.calls.get_mut(index) else {
            return Err(format!("no call has the id {}", answer.id));
        };
        let id = *id;

        let is_item = matches!(answer.content, Content::Item(_));
        if !is_item && std::mem::replace(has_outcome, true) {
            return Err(format!(
                "the call with id {} already has an outcome",
                answer.id
            ));
        }
        // Ignore items from a stream opened by the bootstrap, and late status replies from a
        // crashed node.
        if !self.tasks.contains_key(&id) {
            return Ok(());
        }

        match answer.content {
            Content::Result(value) => {
                self.handle_reply(id, Reply::new(value), answer.client, trace)
            }
            Content::Failed(error) if self.tasks[&id].purpose == Purpose::Read => {
                self.handle_reply(id, Reply::error(error), None, trace)
            }
            Content::Failed(error) => self.fail(id, error, true, trace),
            Content::Unknown(error) => self.fail(id, error, false, trace),
            Content::Item(item) => match self.tasks[&id].plan.stream {
                Some(_) => self.add_items(id, &Reply::new(item), trace),
                None => self.add_item(id, item, trace),
            },
        }
        Ok(())
    }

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

        let (plan, is_streaming) = (task.plan.clone(), task.is_streaming);
        let is_read = task.purpose == Purpose::Read;
        let is_checked = matches!(task.purpose, Purpose::Call(_)) && self.plans.is_checked(&plan);
        let matches = |pattern: &Option<Regex>| {
            pattern
                .as_ref()
                .is_some_and(|pattern| pattern.is_match(&reply.text))
        };
        if !matches(&plan.succeeded) {
            let is_definite = matches(&plan.failed);
            let is_classified = is_definite || matches(&plan.unknown);

            if let Some(redirect) = reply.redirect.as_ref().filter(|_| !is_streaming) {
                // If the request may have taken effect, sending it again could apply it twice.
                if is_classified && !is_definite {
                    return self.fail(id, reply.text, false, trace);
                }
                return self.redirect(id, redirect, &reply.text, trace);
            }

            // A token may be valid on only one node, and only until it restarts.
            let is_rejected =
                self.read_has_token && (reply.is_unauthenticated() || matches(&plan.unknown));
            let is_refused = reply.is_error && !reply.is_unavailable() && !matches(&plan.unknown);
            if is_read && (is_rejected || is_refused) {
                let answer = if is_rejected {
                    Answer::Unauthenticated(shorten(&reply.text))
                } else {
                    Answer::Refused(shorten(&reply.text))
                };
                self.answers.insert(self.tasks[&id].node, answer);
                return self.end_task(id);
            }
            if is_checked && reply.is_error {
                self.handle_checked_error(&plan, &reply, is_classified);
            }
            if reply.is_error || is_classified {
                return self.fail(id, reply.text, is_definite, trace);
            }
        }
        if is_streaming {
            return self.add_items(id, &reply, trace);
        }

        self.complete_step(id, reply, client, trace);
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

        if matches!(purpose, Purpose::Form | Purpose::Restart) {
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
            Ok(outputs) if self.plans.has_program => Some(outputs),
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
        if !matches!(task.purpose, Purpose::Form | Purpose::Restart) {
            self.setup_errors.add_error(format!(
                "{}: {error}\n  {}\n\
                 help: handle this reply in the filter, or match it with `indefinite_errors`",
                task.plan.place,
                shorten(&reply.text)
            ));
        }
        self.fail(id, error.to_owned(), false, trace);
    }

    fn add_items(&mut self, id: TaskId, reply: &Reply, trace: &mut Trace) {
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

    fn add_item(&mut self, id: TaskId, item: Value, trace: &mut Trace) {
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
                plan.stream.is_some() || self.plans.has_program
            }
            (Purpose::Call(_), Outcome::Unknown(_)) => self.plans.has_program,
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
            (Purpose::Form, outcome) => self.form_outcome = Some(outcome),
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
