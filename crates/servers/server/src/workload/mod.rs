//! The requests that a cluster file describes: its operations, its status requests, and the steps
//! that form the cluster.
//!
//! [`reader`] validates the [`tables`] and converts each entry to a [`Plan`].

mod arguments;
pub(crate) mod client;
mod grammar;
mod headers;
pub(crate) mod protocol;
mod reader;
mod reads;
mod rule_tables;
mod saved;
pub(crate) mod tables;
pub(crate) mod test_directory;
mod tolerances;
pub(crate) mod values;

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::Value;
use modelfuzz_grpc::Services;
use modelfuzz_jq::Filter;
use regex_lite::Regex;

pub(crate) use saved::{BUILT_IN, Saved};
pub(crate) use tables::{Entries, Entry};

use crate::config::parse_node;
use crate::config::template::{Placeholder, Template};
use crate::workload::headers::Headers;
use crate::workload::protocol::Protocol;
use crate::workload::test_directory::TestCommand;
use crate::workload::tolerances::Tolerances;

/// All requests of a cluster file.
#[derive(Debug, Default)]
pub(crate) struct Plans {
    pub protocol: Protocol,
    /// The gRPC services, if that is the protocol.
    pub services: Services,
    /// The transports in use. A client program excludes the others.
    transports: BTreeSet<Transport>,
    /// The rules that stand for values from earlier replies.
    pub value_rules: Vec<ValueRule>,
    /// The parts of answers that comparisons ignore or sort.
    pub tolerances: Tolerances,
    /// Whether the cluster file names an API spec.
    pub has_api: bool,
    /// The operations and their arguments, as schedules see them.
    pub operations: Operations,
    /// The plan of each operation, in the same order.
    pub calls: Vec<Rc<Plan>>,
    pub status: Vec<Rc<Plan>>,
    pub bootstrap: Vec<BootstrapStep>,
    /// The requests with which each execution starts.
    pub async_bootstrap: Vec<BootstrapStep>,
}

/// How a request reaches the servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Transport {
    /// modelfuzz connects to the server, and speaks `client.protocol`.
    BuiltIn,
    /// The user's `client.command` gets the request as a line of JSON.
    Program,
    /// A shell on the client's node runs the request as a command.
    Shell,
}

/// A rule that stands for a value from an earlier reply.
#[derive(Debug)]
pub(crate) struct ValueRule {
    pub name: String,
    pub operations: Vec<String>,
    pub filter: Filter,
    /// The value until a reply has had one.
    pub default: Option<Value>,
}

/// The requests that one call sends, and the meaning of their replies.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    /// The name of the operation or status request.
    pub name: String,
    /// The line and key in the cluster file, such as ``cluster.toml:7: `operations.get` ``.
    pub place: String,
    /// The requests, in order. Without requests, the client program gets the name and arguments.
    pub steps: Vec<RequestStep>,
    /// The extra headers of each request.
    pub headers: Headers,
    /// Whether a call brings its own requests, drawn from a grammar.
    pub has_grammar: bool,
    /// The part of the last reply that is the result.
    pub result: Option<Filter>,
    /// The items in each further reply, if the call opens a stream.
    pub stream: Option<Filter>,
    /// Whether the first reply of a stream has items, instead of being the result.
    pub starts_with_items: bool,
    /// Matches replies that look like errors but are successes.
    pub expected_errors: Option<Regex>,
    /// Matches definite errors, after which the call had no effect.
    pub definite_errors: Option<Regex>,
    /// Matches replies that look like successes but are errors.
    pub indefinite_errors: Option<Regex>,
    /// Whether the operation overrides one of these two patterns.
    pub has_own_patterns: bool,
    pub check: Check,
    /// The calls with which comparisons read the data. It is empty unless the plan has `compare`.
    pub reads: Vec<Call>,
    /// The plan's place in a test directory.
    pub test: Option<TestCommand>,
}

impl Plan {
    pub(crate) fn has_command(&self) -> bool {
        self.steps
            .iter()
            .any(|step| step.transport == Transport::Shell)
    }
}

/// How an operation maps to the API spec.
#[derive(Debug, Default)]
pub(crate) struct Check {
    /// Whether the spec ignores the operation.
    pub is_off: bool,
    /// The action, if its name differs from the name of the operation.
    pub action: Option<String>,
    /// Whether the operation is linearizable even under sequential consistency.
    pub is_linearizable: bool,
}

/// One request of a plan.
#[derive(Debug)]
pub(crate) struct RequestStep {
    /// The recipient: a node, an argument or a saved value. Defaults to the called node.
    pub receiver: Option<String>,
    /// The request. If it has a grammar, the template only lists the placeholders that it can use.
    pub request: Template,
    pub transport: Transport,
    /// The names under which to save parts of the reply, and the filters that select them.
    pub save: Vec<(String, Filter)>,
}

impl RequestStep {
    /// Lists the names that stand for nodes: the receiver, and the `to` of each `{port.to}`.
    pub(crate) fn node_names(&self) -> impl Iterator<Item = &String> {
        let owners = self.request.placeholders().filter_map(Placeholder::node);
        owners.chain(&self.receiver)
    }
}

/// An entry of `bootstrap.requests` or `bootstrap.async_requests`.
#[derive(Debug)]
pub(crate) struct BootstrapStep {
    /// The nodes to send the request to in turn, or `None` for all nodes.
    pub nodes: Option<Vec<NodeId>>,
    /// A plan with one request. Its result is a record of the values to save.
    pub plan: Rc<Plan>,
    /// Whether a recipient gets the request again whenever it starts.
    pub follows_restart: bool,
    /// The request is retried until its reply matches this pattern.
    pub until: Option<Regex>,
}

impl Plans {
    pub(crate) fn uses(&self, transport: Transport) -> bool {
        self.transports.contains(&transport)
    }

    fn all(&self) -> impl Iterator<Item = &Rc<Plan>> {
        let bootstrap = self.bootstrap.iter().chain(&self.async_bootstrap);
        bootstrap
            .map(|step| &step.plan)
            .chain(&self.calls)
            .chain(&self.status)
    }

    /// Returns whether an API spec checks an operation's calls.
    pub(crate) fn is_checked(&self, plan: &Plan) -> bool {
        self.has_api && !plan.check.is_off
    }

    /// Returns whether a compared read has a header with a value from an earlier call.
    pub(crate) fn have_reads_with_token(&self) -> bool {
        let mut reads = self.calls.iter().filter(|plan| !plan.reads.is_empty());
        reads.any(|plan| {
            self.value_rules
                .iter()
                .any(|rule| plan.headers.uses(&rule.name))
        })
    }

    /// Fails if a request names a node that a cluster of this size does not have, or goes to one
    /// of the `new_nodes` before its start.
    pub(crate) fn check_nodes(&self, size: u8, new_nodes: &[NodeId]) -> Result<(), String> {
        let mut named = Vec::new();
        for step in self.bootstrap.iter().chain(&self.async_bootstrap) {
            for &id in step.nodes.iter().flatten() {
                if new_nodes.contains(&id) {
                    return Err(format!(
                        "{}: {id} is a spare node, so it does not run yet: send the request as an operation",
                        step.plan.place
                    ));
                }
                named.push((&step.plan, id));
            }
        }
        for plan in self.all() {
            for step in &plan.steps {
                for name in step.node_names().chain(plan.headers.node_names()) {
                    named.extend(name.parse::<NodeId>().map(|id| (plan, id)));
                }
            }
        }

        for (plan, id) in named {
            parse_node(&id.to_string(), size)
                .map_err(|error| format!("{}: {error}", plan.place))?;
        }
        Ok(())
    }
}

/// Parses a regular expression, or returns a message for the user.
pub(crate) fn parse_pattern(pattern: &str) -> Result<Regex, String> {
    Regex::new(pattern).map_err(|error| format!("invalid pattern `{pattern}`: {error}"))
}
