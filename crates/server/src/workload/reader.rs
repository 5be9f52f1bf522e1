//! Checks the tables of a cluster file that describe requests, and converts them to plans.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Grammar, Operation, Operations, REQUEST};
use modelfuzz_core::schedule::Call;
use modelfuzz_core::trace::Text;
use modelfuzz_grpc::Services;
use modelfuzz_jq::{Filter, constant_path};
use regex_lite::Regex;
use toml::Value as Toml;

use super::grammar::{Pattern, Requests, Rules, recent_name};
use super::headers::Headers;
use super::protocol::Protocol;
use super::saved::BUILT_IN;
use super::tables::{self, OperationTable, ResultTable, StatusTable, StepTable};
use super::tolerances::Tolerances;
use super::{Check, Entry, FormStep, Plan, Plans, RequestStep, parse_pattern, reads, rule_tables};
use crate::config::template::Template;
use crate::config::{ClusterFile, Source, suggestion};
use crate::workload::values;

/// The number of keys, unless `[arguments]` lists them.
const KEYS: usize = 2;

struct Reader<'a> {
    file: &'a ClusterFile,
    source: &'a Source,
    /// The domains of the arguments, by name.
    ranges: BTreeMap<String, Domain>,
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
    pub(crate) fn read(file: &ClusterFile, source: &Source) -> Result<Plans, String> {
        let name = source.name();
        let (rules, value_rules) = rule_tables::read(file)?;
        let mut recent_values = Vec::new();
        for rule in &value_rules {
            recent_values.extend((0..Rules::RECENT_VALUES).map(|age| recent_name(&rule.name, age)));
        }

        let mut services = Services::default();
        if file.client.protocol == Protocol::Grpc {
            services = file
                .services()
                .map_err(|error| source.error("client.descriptors", error))?;
        }

        let mut reader = Reader {
            file,
            source,
            ranges: BTreeMap::new(),
            saved: BUILT_IN.map(str::to_owned).into(),
            rules: Arc::new(rules),
            recent_values,
            services: services.clone(),
        };
        let mut plans = Plans {
            protocol: file.client.protocol,
            services,
            value_rules,
            tolerances: Tolerances::read(file)?,
            has_program: !file.client.command.is_empty(),
            has_api: file.check.api.is_some(),
            ..Plans::default()
        };

        for (key, entries, steps) in [
            (
                "bootstrap.requests",
                &file.bootstrap.requests,
                &mut plans.form,
            ),
            (
                "bootstrap.async_requests",
                &file.bootstrap.async_requests,
                &mut plans.start,
            ),
        ] {
            for entry in entries {
                let place = reader.place(entry, key);
                let step = reader.form_step(entry.get_ref(), &place, key == "bootstrap.requests");
                steps.push(step.map_err(|error| format!("{place}: {error}"))?);
            }
        }

        reader.check_client_headers()?;

        for (key, entry) in tables::in_order(&file.status) {
            let place = reader.place(entry, &format!("status.{key}"));
            let plan = reader.status(key, entry.get_ref(), &place);
            plans
                .status
                .push(Rc::new(plan.map_err(|error| format!("{place}: {error}"))?));
        }

        reader.read_ranges()?;
        let mut operations = Vec::new();
        for (key, entry) in tables::in_order(&file.operations) {
            let place = reader.place(entry, &format!("operations.{key}"));
            let read = reader.operation((operations.len(), key), entry.get_ref(), &place);
            let (operation, plan) = read.map_err(|error| format!("{place}: {error}"))?;
            operations.push(operation);
            plans.calls.push(Rc::new(plan));
        }
        for command in file.tests.iter().flat_map(|tests| &tests.commands) {
            let (mut operation, plan) = command.operation();
            operation.weight *= u32::from(!file.disables(&operation));
            operations.push(operation);
            plans.calls.push(Rc::new(plan));
        }
        plans.operations =
            Operations::new(operations).map_err(|error| format!("{name}: {error}"))?;

        plans.has_commands = plans.first_command().is_some();
        if let Some(plan) = plans.first_command().filter(|_| plans.has_program) {
            return Err(format!(
                "{}: shell commands cannot be combined with `client.command`\n\
                 help: let the client program run the command",
                plan.place
            ));
        }
        reads::check(file, &plans)?;
        Ok(plans)
    }

    fn first_command(&self) -> Option<&Rc<Plan>> {
        let bootstrap = self.form.iter().chain(&self.start).map(|step| &step.plan);
        let mut all = bootstrap.chain(&self.calls).chain(&self.status);
        all.find(|plan| plan.steps.iter().any(|step| step.is_command))
    }
}

impl Reader<'_> {
    /// Returns an entry's location, for the start of an error message.
    fn place(&self, entry: &Entry, key: &str) -> String {
        format!("{}: `{key}`", self.source.location(entry.span().start))
    }

    fn check_client_headers(&self) -> Result<(), String> {
        for (name, value) in &self.file.client.headers {
            self.check_header(value)
                .map_err(|error| self.source.error(&format!("client.headers.{name}"), error))?;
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

    fn read_ranges(&mut self) -> Result<(), String> {
        self.ranges.insert("key".to_owned(), Domain::keys(KEYS));
        self.ranges.insert("value".to_owned(), Domain::Fresh);
        for name in self.rules.names() {
            self.ranges.remove(name);
        }

        for (name, entry) in &self.file.arguments {
            let range = if self.saved.contains(name) {
                Err(format!(
                    "the placeholder `{{{name}}}` already exists: choose another name"
                ))
            } else {
                range(entry.get_ref())
            };

            let place = self.place(entry, &format!("arguments.{name}"));
            let range = range.map_err(|error| format!("{place}: {error}"))?;
            self.ranges.insert(name.clone(), range);
        }
        Ok(())
    }

    fn form_step(&mut self, entry: &Toml, place: &str, waits: bool) -> Result<FormStep, String> {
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
        Ok(FormStep {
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
        (position, name): (usize, &str),
        entry: &Toml,
        place: &str,
    ) -> Result<(Operation, Plan), String> {
        let table: OperationTable = tables::read(entry, "request")?;
        let entries = match &table.request {
            Some(Toml::Array(entries)) => entries.as_slice(),
            request => request.as_slice(),
        };
        if entries.is_empty() && self.file.client.command.is_empty() {
            return Err(
                "the operation has no `request`, and the file has no `client.command`".to_owned(),
            );
        }

        let mut variables = Vec::from_iter(self.ranges.keys().cloned());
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
            operation = operation.with(name.to_owned(), self.ranges[name].clone());
        }

        let mut typical = Vec::new();
        if patterns.iter().any(Pattern::has_decisions) {
            let requests = self.requests(&operation, &steps, patterns)?;
            typical = requests.typical();
            operation = operation.with(REQUEST, Domain::Request(Arc::new(requests)));
        }

        let mut plan = self.plan(place, steps)?;
        if table.stream.is_some() && plan.steps.last().is_some_and(|step| step.is_command) {
            return Err("a shell command has a single reply: remove `stream`".to_owned());
        }
        if table.compare && !self.file.disables(&operation) {
            plan.reads = reads::calls(&operation, position, &typical, table.stream.is_some())?;
        }
        for value in table.headers.values() {
            self.check_header(value)?;
        }

        plan.headers.extend(&table.headers);
        plan.name = name.to_owned();
        plan.has_grammar = operation.grammar().is_some();
        plan.result = parse_filter(&table.result)?;
        plan.stream = parse_filter(&table.stream)?;
        plan.starts_with_items = table.starts_with_items;
        plan.succeeded = pattern(&table.expected_errors)?;
        plan.failed = pattern(&table.definite_errors)?.or(plan.failed);
        plan.unknown = pattern(&table.indefinite_errors)?.or(plan.unknown);
        plan.has_own_patterns =
            table.definite_errors.is_some() || table.indefinite_errors.is_some();
        plan.check = Check {
            is_off: !table.check,
            action: table.action,
            is_linearizable: table.linearizable,
        };
        Ok((operation, plan))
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
            self.check_request(simplest, step.is_command)?;
        }
        Ok(requests)
    }

    fn check_request(&self, text: &str, is_command: bool) -> Result<(), String> {
        if is_command || !self.file.client.command.is_empty() {
            return Ok(());
        }
        self.file
            .client
            .protocol
            .check_request(text, &self.services)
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
            .find(|name| !self.ranges.contains_key(*name))
        {
            return Err(format!(
                "unknown argument `{name}`, which `[arguments]` does not declare\nhelp: {}",
                suggestion(name, &Vec::from_iter(self.ranges.keys()))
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
            if self.ranges.contains_key(name) && !names.contains(&name.as_str()) {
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
            failed: pattern(&self.file.client.definite_errors)?,
            unknown: pattern(&self.file.client.indefinite_errors)?,
            ..Plan::default()
        })
    }

    /// Reads a request of an operation. It may start with its receiver, as in `{to} PING`.
    fn step(
        &self,
        table: &StepTable,
        variables: &[String],
        earlier: &[RequestStep],
    ) -> Result<(RequestStep, Pattern), String> {
        if table.retry_until.is_some() || table.after_restart {
            return Err(
                "`retry_until` and `after_restart` are only valid in `bootstrap.requests`"
                    .to_owned(),
            );
        }

        let (first, rest) = table.send.split_once(' ').unwrap_or_default();
        let argument = first
            .strip_prefix('{')
            .and_then(|first| first.strip_suffix('}'));
        let receiver = argument.unwrap_or(first);
        let has_receiver = match argument {
            Some(name) => self.is_node(name, earlier),
            None => first.parse::<NodeId>().is_ok(),
        };

        let request = if has_receiver { rest } else { &table.send };
        let (is_command, text) = split_command(request);
        let pattern = self.rules.parse(text)?;

        let mut step = if pattern.has_decisions() {
            self.checked_step(&self.rules.texts(&pattern), is_command, variables, earlier)?
        } else {
            self.plain_step(request, variables, earlier)?
        };
        step.receiver = has_receiver.then(|| receiver.to_owned());
        step.save = self.saved_parts(table)?;
        Ok((step, pattern))
    }

    /// Returns whether a name stands for a node: as an argument, or because an earlier step saves it
    /// with `to_node`.
    fn is_node(&self, name: &str, earlier: &[RequestStep]) -> bool {
        let mut saved = earlier.iter().flat_map(|step| &step.save);
        match saved.rfind(|(saved, _)| saved == name) {
            Some((_, filter)) => filter.returns_node,
            None => self.ranges.get(name) == Some(&Domain::Node),
        }
    }

    /// Reads a request whose placeholders are `variables` or belong to nodes.
    fn plain_step(
        &self,
        text: &str,
        variables: &[String],
        earlier: &[RequestStep],
    ) -> Result<RequestStep, String> {
        let (is_command, text) = split_command(text);
        self.check_request(text, is_command)?;
        self.checked_step(text, is_command, variables, earlier)
    }

    /// Checks the placeholders of a request.
    fn checked_step(
        &self,
        text: &str,
        is_command: bool,
        variables: &[String],
        earlier: &[RequestStep],
    ) -> Result<RequestStep, String> {
        let request = Template::parse(text);
        for placeholder in request.placeholders() {
            let name = &placeholder.name;
            let variables = if placeholder.owner.is_some() {
                &[]
            } else {
                variables
            };
            let known = Vec::from_iter(variables.iter().chain(&self.saved).map(String::as_str));
            placeholder.check(&known).map_err(|error| {
                error + "\nnote: `[arguments]`, `[grammar]` and `save` define further placeholders"
            })?;

            if let Some(owner) = placeholder.node()
                && owner.parse::<NodeId>().is_err()
                && !self.is_node(owner, earlier)
            {
                return Err(format!(
                    "invalid placeholder `{{{name}.{owner}}}`: expected a node such as `n1` after \
                     the dot, an argument with the domain \"node\", or a value whose filter ends with \
                     `to_node`"
                ));
            }
        }

        Ok(RequestStep {
            receiver: None,
            request,
            is_command,
            save: Vec::new(),
        })
    }

    fn saved_parts(&self, table: &StepTable) -> Result<Vec<(String, Filter)>, String> {
        let mut parts = Vec::new();
        for (name, filter) in &table.save {
            let is_rule = self.file.grammar.contains_key(name);
            if BUILT_IN.contains(&name.as_str()) || self.ranges.contains_key(name) || is_rule {
                return Err(format!(
                    "the placeholder `{{{name}}}` already exists: choose another name in `save`"
                ));
            }

            let filter = Filter::parse(filter).map_err(|error| error.to_string())?;
            parts.push((name.clone(), filter));
        }
        Ok(parts)
    }
}

/// Returns whether a request is a shell command, and the request without the `$`.
fn split_command(text: &str) -> (bool, &str) {
    let command = text.trim_start().strip_prefix("$ ");
    (command.is_some(), command.unwrap_or(text))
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

/// Reads an entry of `arguments`.
fn range(entry: &Toml) -> Result<Domain, String> {
    match entry {
        Toml::String(word) if word == "key" => Ok(Domain::keys(KEYS)),
        Toml::String(word) if word == "fresh" => Ok(Domain::Fresh),
        Toml::String(word) if word == "node" => Ok(Domain::Node),
        Toml::Array(items) => Ok(Domain::one_of(items.iter().map(values::from_toml))),
        Toml::Table(_) => {
            let table: ResultTable = tables::read(entry, "result_of")?;
            Ok(Domain::Result {
                operations: operation_names(&table.result_of)?,
                path: result_path(table.path.as_deref())?.into(),
                has_neighbours: table.neighbours,
            })
        }
        _ => Err(format!(
            "invalid domain {}: expected \"key\", \"fresh\", \"node\", a list of values, or a table \
             such as {{ result_of = \"put\", path = \".revision\" }}",
            serde_json::to_value(entry).expect("TOML is JSON")
        )),
    }
}

/// Reads the name of an operation, or a list of names.
pub(super) fn operation_names(value: &Toml) -> Result<Vec<Text>, String> {
    let items = match value {
        Toml::Array(items) if !items.is_empty() => items.as_slice(),
        name => std::slice::from_ref(name),
    };

    let mut names = Vec::new();
    for item in items {
        let name = item.as_str();
        let name = name.ok_or(
            "invalid value for `result_of`: expected an operation, or a list of operations",
        )?;
        names.push(name.to_owned().into());
    }
    Ok(names)
}

/// Converts a jq path such as `.items[0]` to a path for [`Domain::Result`].
fn result_path(path: Option<&str>) -> Result<String, String> {
    let path = path.unwrap_or(".");
    match constant_path(path) {
        Some(steps) => Ok(steps.join(".")),
        None => Err(format!(
            "invalid path `{path}`: expected only fields and indices, as in `.items[0]`"
        )),
    }
}
