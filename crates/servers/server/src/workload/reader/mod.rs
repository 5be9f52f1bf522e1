//! Checks the tables of a cluster file that describe requests, and converts them to plans.

mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Grammar, Operation, Operations, REQUEST};
use modelfuzz_core::schedule::Call;
use modelfuzz_grpc::Services;
use modelfuzz_jq::Filter;
use regex_lite::Regex;
use toml::Value as Toml;

use super::arguments::{KEYS, domain};
use super::grammar::{Pattern, Requests, Rules, recent_name};
use super::headers::Headers;
use super::protocol::Protocol;
use super::saved::BUILT_IN;
use super::tables::{self, OperationTable, StatusTable, StepTable};
use super::tolerances::Tolerances;
use super::{
    BootstrapStep, Check, Entry, Plan, Plans, RequestStep, Transport, ValueRule, parse_pattern,
    reads, rule_tables,
};
use crate::config::{ClusterFile, suggestion};

const REQUESTS: &str = "bootstrap.requests";
const ASYNC_REQUESTS: &str = "bootstrap.async_requests";

struct Reader<'a> {
    file: &'a ClusterFile,
    /// The transport of the requests that are not shell commands.
    transport: Transport,
    /// The domains of the arguments, by name.
    domains: BTreeMap<String, Domain>,
    /// The names of the per-node values.
    saved: BTreeSet<String>,
    rules: Arc<Rules>,
    /// The placeholders for values from earlier replies.
    recent_values: Vec<String>,
    services: Services,
}

impl Plans {
    /// Reads the requests of a cluster file.
    ///
    /// # Errors
    ///
    /// Errors name the offending line and key.
    pub(crate) fn read(file: &ClusterFile) -> Result<Plans, String> {
        let (rules, value_rules) = rule_tables::read(file)?;
        let mut reader = Reader::new(file, rules, &value_rules)?;

        // The bootstrap comes first, because all other requests can use the values that it saves.
        let bootstrap = reader.bootstrap(REQUESTS, &file.bootstrap.requests)?;
        let async_bootstrap = reader.bootstrap(ASYNC_REQUESTS, &file.bootstrap.async_requests)?;
        reader.check_client_headers()?;
        let status = reader.statuses()?;
        reader.read_domains()?;
        let (operations, calls) = reader.operations()?;

        let mut plans = Plans {
            protocol: file.client.protocol,
            services: reader.services,
            transports: [reader.transport].into(),
            value_rules,
            tolerances: Tolerances::read(file, &calls)?,
            has_api: file.check.api.is_some(),
            operations,
            calls,
            status,
            bootstrap,
            async_bootstrap,
        };

        let first_command = plans.all().find(|plan| plan.has_command());
        if let Some(plan) = first_command {
            if plans.uses(Transport::Program) {
                return Err(format!(
                    "{}: shell commands cannot be combined with `client.command`\n\
                     help: let the client program run the command",
                    plan.place
                ));
            }
            plans.transports.insert(Transport::Shell);
        }

        reads::check(file, &plans)?;
        Ok(plans)
    }
}

impl<'a> Reader<'a> {
    fn new(file: &'a ClusterFile, rules: Rules, value_rules: &[ValueRule]) -> Result<Self, String> {
        let mut recent_values = Vec::new();
        for rule in value_rules {
            recent_values.extend((0..Rules::RECENT_VALUES).map(|age| recent_name(&rule.name, age)));
        }

        let mut services = Services::default();
        if file.client.protocol == Protocol::Grpc {
            services = file
                .services()
                .map_err(|error| file.source.error("client.descriptors", error))?;
        }

        Ok(Reader {
            file,
            transport: if file.client.command.is_empty() {
                Transport::BuiltIn
            } else {
                Transport::Program
            },
            domains: BTreeMap::new(),
            saved: BUILT_IN.map(str::to_owned).into(),
            rules: Arc::new(rules),
            recent_values,
            services,
        })
    }

    fn bootstrap(&mut self, key: &str, entries: &[Entry]) -> Result<Vec<BootstrapStep>, String> {
        let mut steps = Vec::new();
        for entry in entries {
            let place = self.place(entry, key);
            let step = self.bootstrap_step(entry.get_ref(), &place, key == REQUESTS);
            steps.push(step.map_err(|error| format!("{place}: {error}"))?);
        }
        Ok(steps)
    }

    fn statuses(&self) -> Result<Vec<Rc<Plan>>, String> {
        let mut plans = Vec::new();
        for (key, entry) in tables::in_order(&self.file.status) {
            let place = self.place(entry, &format!("status.{key}"));
            let plan = self.status(key, entry.get_ref(), &place);
            plans.push(Rc::new(plan.map_err(|error| format!("{place}: {error}"))?));
        }
        Ok(plans)
    }

    /// Reads `[operations]`, followed by the commands of the test directory.
    fn operations(&self) -> Result<(Operations, Vec<Rc<Plan>>), String> {
        let (mut operations, mut plans) = (Vec::new(), Vec::new());
        for (key, entry) in tables::in_order(&self.file.operations) {
            let place = self.place(entry, &format!("operations.{key}"));
            let read = self.operation(operations.len(), key, entry.get_ref(), &place);
            let (operation, plan) = read.map_err(|error| format!("{place}: {error}"))?;
            operations.push(operation);
            plans.push(Rc::new(plan));
        }

        for command in self.file.tests.iter().flat_map(|tests| &tests.commands) {
            let (mut operation, plan) = command.operation();
            if self.file.disables(&operation) {
                operation.weight = 0;
            }
            operations.push(operation);
            plans.push(Rc::new(plan));
        }

        let name = self.file.source.name();
        let operations = Operations::new(operations).map_err(|error| format!("{name}: {error}"))?;
        Ok((operations, plans))
    }

    /// Returns an entry's location, for the start of an error message.
    fn place(&self, entry: &Entry, key: &str) -> String {
        format!("{}: `{key}`", self.file.source.location(entry.span().start))
    }

    fn check_client_headers(&self) -> Result<(), String> {
        for (name, value) in &self.file.client.headers {
            self.check_header(value).map_err(|error| {
                self.file
                    .source
                    .error(&format!("client.headers.{name}"), error)
            })?;
        }
        Ok(())
    }

    fn check_header(&self, value: &str) -> Result<(), String> {
        let rules = self
            .rules
            .names()
            .filter(|name| self.recent_values.contains(name));
        let known = Vec::from_iter(rules.chain(&self.saved).map(String::as_str));
        Headers::check_value(value, &known)
    }

    fn read_domains(&mut self) -> Result<(), String> {
        self.domains.insert("key".to_owned(), Domain::keys(KEYS));
        self.domains.insert("value".to_owned(), Domain::Fresh);
        for name in self.rules.names() {
            self.domains.remove(name);
        }

        for (name, entry) in &self.file.arguments {
            let domain = if self.saved.contains(name) {
                Err(format!(
                    "the placeholder `{{{name}}}` already exists: choose another name"
                ))
            } else {
                domain(entry.get_ref())
            };

            let place = self.place(entry, &format!("arguments.{name}"));
            let domain = domain.map_err(|error| format!("{place}: {error}"))?;
            self.domains.insert(name.clone(), domain);
        }
        Ok(())
    }

    fn bootstrap_step(
        &mut self,
        entry: &Toml,
        place: &str,
        waits: bool,
    ) -> Result<BootstrapStep, String> {
        let table: StepTable = tables::read(entry, "send")?;
        if !waits && (!table.save.is_empty() || table.retry_until.is_some() || table.after_restart)
        {
            return Err(
                "`save`, `retry_until` and `after_restart` need a reply: use `bootstrap.requests`"
                    .to_owned(),
            );
        }

        let Some((nodes, request)) = table.send.split_once(' ') else {
            let text = &table.send;
            return Err(format!(
                "invalid request `{text}`: expected a node and a request"
            ));
        };
        let nodes = parse_nodes(nodes, self.file)?;
        let mut step = self.plain_step(request, &[], &[])?;
        step.save = self.saved_parts(&table)?;
        self.saved.extend(table.save.keys().cloned());

        let plan = Plan {
            name: table.send.clone(),
            ..self.plan(place, vec![step])?
        };
        Ok(BootstrapStep {
            nodes,
            plan: Rc::new(plan),
            follows_restart: table.after_restart,
            until: pattern(&table.retry_until)?,
        })
    }

    fn status(&self, name: &str, entry: &Toml, place: &str) -> Result<Plan, String> {
        let table: StatusTable = tables::read(entry, "request")?;
        Ok(Plan {
            name: name.to_owned(),
            result: parse_filter(&table.result)?,
            ..self.plan(place, vec![self.plain_step(&table.request, &[], &[])?])?
        })
    }

    fn operation(
        &self,
        position: usize,
        name: &str,
        entry: &Toml,
        place: &str,
    ) -> Result<(Operation, Plan), String> {
        let table: OperationTable = tables::read(entry, "request")?;
        let entries = match &table.request {
            Some(Toml::Array(entries)) => entries.as_slice(),
            request => request.as_slice(),
        };
        if entries.is_empty() && self.transport != Transport::Program {
            return Err(
                "the operation has no `request`, and the file has no `client.command`".to_owned(),
            );
        }

        let mut variables = Vec::from_iter(self.domains.keys().cloned());
        variables.extend(self.recent_values.iter().chain(self.rules.names()).cloned());
        let (mut steps, mut patterns) = (Vec::new(), Vec::new());
        for entry in entries {
            let (step, pattern) = self.step(&tables::read(entry, "send")?, &variables, &steps)?;
            patterns.push(pattern);
            variables.extend(step.save.iter().map(|(name, _)| name.clone()));
            steps.push(step);
        }

        let mut operation = Operation::new(name.to_owned());
        operation.weight = table.weight;
        operation.group = table.group.clone().map(Into::into);
        if self.file.disables(&operation) {
            operation.weight = 0;
        }
        for name in self.argument_names(&table, &steps)? {
            operation = operation.with(name.to_owned(), self.domains[name].clone());
        }

        let mut typical = Vec::new();
        if patterns.iter().any(Pattern::has_decisions) {
            let requests = self.requests(&operation, &steps, patterns)?;
            typical = requests.typical();
            operation = operation.with(REQUEST, Domain::Request(Arc::new(requests)));
        }

        let mut plan = self.plan(place, steps)?;
        if table.stream.is_some()
            && plan
                .steps
                .last()
                .is_some_and(|step| step.transport == Transport::Shell)
        {
            return Err("a shell command has a single reply: remove `stream`".to_owned());
        }
        if table.compare && !self.file.disables(&operation) {
            plan.reads = reads::calls(&operation, position, &typical, table.stream.is_some())?;
        }
        plan.name = name.to_owned();
        plan.has_grammar = operation.grammar().is_some();

        self.apply_keys(table, &mut plan)?;
        Ok((operation, plan))
    }

    /// Applies an operation's keys for headers, replies and the API spec.
    fn apply_keys(&self, table: OperationTable, plan: &mut Plan) -> Result<(), String> {
        for value in table.headers.values() {
            self.check_header(value)?;
        }

        plan.headers.extend(&table.headers);
        plan.result = parse_filter(&table.result)?;
        plan.stream = parse_filter(&table.stream)?;
        plan.starts_with_items = table.starts_with_items;
        plan.expected_errors = pattern(&table.expected_errors)?;
        plan.definite_errors = pattern(&table.definite_errors)?.or(plan.definite_errors.take());
        plan.indefinite_errors =
            pattern(&table.indefinite_errors)?.or(plan.indefinite_errors.take());
        plan.has_own_patterns =
            table.definite_errors.is_some() || table.indefinite_errors.is_some();
        plan.check = Check {
            is_off: !table.check,
            action: table.action,
            is_linearizable: table.linearizable,
        };
        Ok(())
    }

    /// Combines the requests of an operation whose other arguments are complete.
    fn requests(
        &self,
        operation: &Operation,
        steps: &[RequestStep],
        patterns: Vec<Pattern>,
    ) -> Result<Requests, String> {
        let bytes = Call::ARGUMENT_BYTES.saturating_sub(operation.argument_bytes());
        if bytes == 0 {
            return Err(
                "the arguments leave no room for the grammar: turn some into rules".to_owned(),
            );
        }

        let requests = Requests::new(self.rules.clone(), patterns, bytes);
        for (step, simplest) in steps.iter().zip(requests.show(0).split('\n')) {
            self.check_request(simplest, step.transport)?;
        }
        Ok(requests)
    }

    /// Lists the arguments that an operation names, and then those that its requests use.
    fn argument_names<'t>(
        &self,
        table: &'t OperationTable,
        steps: &'t [RequestStep],
    ) -> Result<Vec<&'t str>, String> {
        if let Some(name) = table
            .arguments
            .iter()
            .find(|name| !self.domains.contains_key(*name))
        {
            return Err(format!(
                "unknown argument `{name}`, which `[arguments]` does not declare\nhelp: {}",
                suggestion(name, &Vec::from_iter(self.domains.keys()))
            ));
        }

        let mut used = Vec::from_iter(&table.arguments);
        for step in steps {
            used.extend(&step.receiver);
            for placeholder in step.request.placeholders() {
                used.push(placeholder.owner.as_ref().unwrap_or(&placeholder.name));
            }
        }

        let mut names = Vec::new();
        for name in used {
            if self.domains.contains_key(name) && !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        Ok(names)
    }

    /// Returns a plan with the patterns that apply to the whole file.
    fn plan(&self, place: &str, steps: Vec<RequestStep>) -> Result<Plan, String> {
        let mut headers = Headers::default();
        headers.extend(&self.file.client.headers);

        Ok(Plan {
            place: place.to_owned(),
            steps,
            headers,
            definite_errors: pattern(&self.file.client.definite_errors)?,
            indefinite_errors: pattern(&self.file.client.indefinite_errors)?,
            ..Plan::default()
        })
    }
}

fn parse_filter(text: &Option<String>) -> Result<Option<Filter>, String> {
    let filter = text.as_deref().map(Filter::parse).transpose();
    filter.map_err(|error| error.to_string())
}

fn pattern(text: &Option<String>) -> Result<Option<Regex>, String> {
    text.as_deref().map(parse_pattern).transpose()
}

/// Parses `n1`, `n1,n3`, `n2-n6`, a role or `all`. Returns `None` for all nodes.
fn parse_nodes(text: &str, file: &ClusterFile) -> Result<Option<Vec<NodeId>>, String> {
    if text == "all" {
        return Ok(None);
    }

    let invalid = || {
        format!(
            "invalid node `{text}`: a request starts with nodes such as `n1`, `n1,n3`, `n2-n6`, a role or `all`"
        )
    };
    let mut nodes = Vec::new();
    for part in text.split(',') {
        let named = file.nodes_named(part);
        if !named.is_empty() {
            nodes.extend(named);
            continue;
        }

        let (first, last) = part.split_once('-').unwrap_or((part, part));
        match (first.parse(), last.parse()) {
            (Ok(NodeId(first)), Ok(NodeId(last))) if first <= last => {
                nodes.extend((first..=last).map(NodeId));
            }
            _ => return Err(invalid()),
        }
    }
    Ok(Some(nodes))
}
