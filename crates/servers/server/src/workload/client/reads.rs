//! Sends the reads whose answers are compared. They are not calls, and cause no events.

use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::REQUEST;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::{Fields, Text, Trace, Value};

use super::{Clients, Purpose};
use crate::workload::Transport;
use crate::workload::protocol::Protocol;
use crate::workload::values;

/// The number of the schedule's own reads that a comparison repeats.
const MAX_REPEATED: usize = 20;

/// A read with the values of its arguments.
#[derive(Clone, Debug)]
pub(crate) struct Read {
    /// The position of the operation.
    pub operation: usize,
    pub name: Text,
    /// The operation and its arguments, for messages.
    pub text: String,
    variables: Vec<(Text, Value)>,
    /// Whether to send the headers that need values from earlier replies.
    pub has_token: bool,
    /// Whether an error starts with an HTTP or gRPC status.
    pub has_status: bool,
}

/// What a node has answered to a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Result(Value),
    /// An error that says something about the data, such as "no such key".
    Refused(String),
    /// The node has rejected the read's token.
    Unauthenticated(String),
    /// There is no answer, but the node does not give one in a fresh cluster either.
    Unserved(String),
    /// The node could not answer, for this reason.
    None(String),
}

impl Answer {
    /// Says why there is no result.
    pub(crate) fn error(&self) -> Option<&str> {
        match self {
            Answer::Result(_) => None,
            Answer::Refused(text)
            | Answer::Unauthenticated(text)
            | Answer::Unserved(text)
            | Answer::None(text) => Some(text),
        }
    }

    pub(crate) fn is_result(&self) -> bool {
        matches!(self, Answer::Result(_))
    }
}

impl Clients {
    /// Lists the reads for a comparison: the execution's own reads, and the standard reads that can
    /// show the effects of its calls.
    pub(crate) fn reads(&self) -> Vec<Read> {
        let plans = &*self.plans;
        let group_of = |call: &Call| {
            plans.operations[usize::from(call.operation)]
                .group
                .as_deref()
        };

        // A group that consists of reads shows the effects of other groups.
        let operations = plans.operations.iter().zip(&plans.calls);
        let writes = operations.filter(|(_, plan)| plan.reads.is_empty());
        let mut unused =
            BTreeSet::from_iter(writes.filter_map(|(write, _)| write.group.as_deref()));
        unused.retain(|group| self.called.iter().all(|call| group_of(call) != Some(group)));

        let mut own = self.called.clone();
        own.retain(|call| !plans.calls[usize::from(call.operation)].reads.is_empty());
        let own = &own[own.len().saturating_sub(MAX_REPEATED)..];

        // A failure is named after the first read that differs, so the simplest reads come first.
        let mut calls = Vec::from_iter(plans.calls.iter().flat_map(|plan| &plan.reads));
        calls.retain(|call| group_of(call).is_none_or(|group| !unused.contains(group)));
        calls.sort_by_key(|call| group_of(call).is_some());

        let mut reads: Vec<Read> = Vec::new();
        for call in calls.into_iter().chain(own) {
            if let Some(read) = self.prepare_read(*call)
                && !plans.tolerances.ignores(&read.name)
                && reads.iter().all(|known| known.text != read.text)
            {
                reads.push(read);
            }
        }

        // After a login, a client may see more.
        for read in reads.clone() {
            let headers =
                |has_token| self.headers(&plans.calls[read.operation], NodeId(0), has_token);
            if headers(true) != headers(false) {
                reads.push(Read {
                    text: format!("{} with a token", read.text),
                    has_token: true,
                    ..read
                });
            }
        }
        reads
    }

    /// Lists the names of the operations that have been called.
    pub(crate) fn called_operations(&self) -> impl Iterator<Item = &str> {
        let calls = self.called.iter();
        calls.map(|call| &*self.plans.calls[usize::from(call.operation)].name)
    }

    /// Lists the operations that some reads cover: themselves, and the calls so far whose effects
    /// they can show.
    pub(crate) fn covered_operations(&self, reads: &[&Read]) -> BTreeSet<usize> {
        let operations = &self.plans.operations;
        let groups =
            BTreeSet::from_iter(reads.iter().map(|read| &operations[read.operation].group));

        let mut covered = BTreeSet::from_iter(reads.iter().map(|read| read.operation));
        for position in self.called.iter().map(|call| usize::from(call.operation)) {
            let is_seen = groups.contains(&None) || groups.contains(&operations[position].group);
            if is_seen && self.plans.calls[position].reads.is_empty() {
                covered.insert(position);
            }
        }
        covered
    }

    /// Resolves the arguments of a read. Returns `None` if it needs a result that does not exist.
    pub(crate) fn prepare_read(&self, mut call: Call) -> Option<Read> {
        let recent = self.recent_values.for_call(&self.plans, call)?;
        let request = self.workload.clone().begin(&mut call, self.servers())?;

        let mut text = request.operation.to_string();
        for (name, value) in &request.arguments {
            text += &match values::text(value) {
                request if name == REQUEST => format!(" `{}`", request.replace('\n', "` `")),
                value => format!(" {name}={value}"),
            };
        }
        for (name, value) in &recent {
            for placeholder in [format!("{{{name}}}"), format!("{{{name}|json}}")] {
                text = text.replace(&placeholder, &values::text(value));
            }
        }

        let plan = &self.plans.calls[usize::from(call.operation)];
        let is_built_in = self.plans.uses(Transport::BuiltIn) && !plan.has_command();
        Some(Read {
            has_status: is_built_in
                && matches!(self.plans.protocol, Protocol::Http | Protocol::Grpc),
            operation: call.operation.into(),
            name: request.operation,
            text,
            variables: [request.arguments, recent].concat(),
            has_token: false,
        })
    }

    /// Sends a read to some nodes. Their answers will be in [`Clients::answers`].
    pub(crate) fn start_read(&mut self, read: &Read, nodes: &[NodeId], trace: &mut Trace) {
        self.answers.clear();
        self.read_has_token = read.has_token;
        for node in nodes {
            let plan = self.plans.calls[read.operation].clone();
            self.begin(Purpose::Read, plan, *node, read.variables.clone(), trace);
        }
    }

    /// Applies `check.ignore` and `check.sort` to an answer. An error in them stops the run.
    pub(crate) fn normalise(&self, read: &Read, answer: Answer) -> Answer {
        let Answer::Result(value) = answer else {
            return answer;
        };

        let drawn = match Fields(&read.variables).get(REQUEST) {
            Some(Value::Str(text)) => text.lines().last(),
            _ => None,
        };

        match self.plans.tolerances.normalise(&read.name, drawn, value) {
            Ok(value) => Answer::Result(value),
            Err(error) => {
                self.setup_errors.add_error(error.clone());
                Answer::None(error)
            }
        }
    }

    /// Stops waiting for the answers that are still missing.
    pub(crate) fn abandon_reads(&mut self) {
        let reads = self
            .tasks
            .iter()
            .filter(|(_, task)| task.purpose == Purpose::Read);
        for id in Vec::from_iter(reads.map(|(id, _)| *id)) {
            self.end_task(id);
        }
    }
}
