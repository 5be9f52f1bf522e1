//! Checks the tables of a cluster file that describe requests, and converts them to plans.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{Domain, Operation, Operations};
use modelfuzz_core::trace::Text;
use regex_lite::Regex;
use toml::Value as Toml;

use super::saved::BUILT_IN;
use super::selector::{Filter, Selector};
use super::tables::{self, OperationTable, ResultTable, StatusTable, StepTable};
use super::template::Template;
use super::{Check, Entry, FormStep, Plan, Plans, RequestStep, parse_pattern};
use crate::config::{ClusterFile, Source};
use crate::workload::values;

/// The number of keys, unless the table `arguments` lists them.
const KEYS: usize = 2;

struct Reader<'a> {
    file: &'a ClusterFile,
    source: &'a Source,
    /// The ranges of the arguments, by name.
    ranges: BTreeMap<String, Domain>,
    /// The names of the values that belong to a node.
    saved: BTreeSet<String>,
}

impl Plans {
    /// Reads the requests of a cluster file.
    ///
    /// # Errors
    ///
    /// Returns a message for the user with the line and the key.
    pub(crate) fn read(file: &ClusterFile, source: &Source) -> Result<Plans, String> {
        let name = source.name();
        let mut reader = Reader {
            file,
            source,
            ranges: BTreeMap::new(),
            saved: BUILT_IN.map(str::to_owned).into(),
        };
        let mut plans = Plans {
            protocol: file.protocol,
            headers: file.headers.clone(),
            follows_redirects: file.redirects,
            has_program: !file.client.is_empty(),
            ..Plans::default()
        };

        for (key, entries, steps) in [
            ("form", &file.form, &mut plans.form),
            ("start", &file.start, &mut plans.start),
        ] {
            for entry in entries {
                let place = reader.place(entry, key);
                let step = reader.form_step(entry.get_ref(), &place, key == "form");
                steps.push(step.map_err(|error| format!("{place}: {error}"))?);
            }
        }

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
            let read = reader.operation(key, entry.get_ref(), &place);
            let (operation, plan) = read.map_err(|error| format!("{place}: {error}"))?;
            operations.push(operation);
            plans.calls.push(Rc::new(plan));
        }
        plans.operations =
            Operations::new(operations).map_err(|error| format!("{name}: {error}"))?;
        Ok(plans)
    }
}

impl Reader<'_> {
    /// Returns the start of a message about an entry.
    fn place(&self, entry: &Entry, key: &str) -> String {
        format!("{}: `{key}`", self.source.place(entry.span().start))
    }

    fn read_ranges(&mut self) -> Result<(), String> {
        self.ranges.insert("key".to_owned(), Domain::keys(KEYS));
        self.ranges.insert("value".to_owned(), Domain::Fresh);

        for (name, entry) in &self.file.arguments {
            let range = if self.saved.contains(name) {
                Err(format!(
                    "the placeholder `{{{name}}}` exists already: choose another name"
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
        if !waits && (table.save.is_some() || table.until.is_some()) {
            return Err("nobody waits for the reply: move `save` and `until` to `form`".to_owned());
        }

        let Some((nodes, request)) = table.send.split_once(' ') else {
            let text = &table.send;
            return Err(format!(
                "invalid request `{text}`: expected a node and a request"
            ));
        };
        let nodes = parse_nodes(nodes)?;
        let step = self.plain_step(request, &[], &[])?;

        let (save, result) = self.saved_part(&table)?.unzip();
        self.saved.extend(save.clone());
        let plan = Plan {
            name: table.send.clone(),
            result: result.unwrap_or_default(),
            ..self.plan(place, vec![step])?
        };
        Ok(FormStep {
            nodes,
            plan: Rc::new(plan),
            save,
            until: pattern(&table.until)?,
        })
    }

    fn status(&self, name: &str, entry: &Toml, place: &str) -> Result<Plan, String> {
        let table: StatusTable = tables::read(entry, "request")?;
        Ok(Plan {
            name: name.to_owned(),
            result: self.selector(&table.result)?.unwrap_or_default(),
            succeeded: pattern(&table.succeeded)?,
            ..self.plan(place, vec![self.plain_step(&table.request, &[], &[])?])?
        })
    }

    fn operation(
        &self,
        name: &str,
        entry: &Toml,
        place: &str,
    ) -> Result<(Operation, Plan), String> {
        let table: OperationTable = tables::read(entry, "request")?;
        let entries = match &table.request {
            Some(Toml::Array(entries)) => entries.as_slice(),
            request => request.as_slice(),
        };
        if entries.is_empty() && self.file.client.is_empty() {
            return Err(
                "the operation has no `request`, and the file has no `client`: add one of them"
                    .to_owned(),
            );
        }

        let mut variables = Vec::from_iter(self.ranges.keys().cloned());
        let mut steps = Vec::new();
        for entry in entries {
            let step = self.step(&tables::read(entry, "send")?, &variables, &steps)?;
            variables.extend(step.save.iter().map(|(name, _)| name.clone()));
            steps.push(step);
        }

        let mut operation = Operation::new(name.to_owned());
        operation.weight = table.weight.unwrap_or(operation.weight);
        if self.file.without.iter().any(|entry| entry == name) {
            operation.weight = 0;
        }
        for name in self.argument_names(&table, &steps)? {
            operation = operation.with(name.to_owned(), self.ranges[name].clone());
        }

        let mut plan = self.plan(place, steps)?;
        plan.name = name.to_owned();
        plan.result = self.selector(&table.result)?.unwrap_or_default();
        plan.stream = self.selector(&table.stream)?;
        plan.starts_with_items = table.starts_with_items;
        plan.succeeded = pattern(&table.succeeded)?;
        plan.failed = pattern(&table.failed)?.or(plan.failed);
        plan.unknown = pattern(&table.unknown)?.or(plan.unknown);
        plan.check = Check {
            is_off: table.check == Some(false),
            action: table.action,
            is_linearizable: table.linearizable,
        };
        Ok((operation, plan))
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
                "unknown argument `{name}`: add its range to the table `arguments`"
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

    /// Returns a plan with the patterns that count for the whole file.
    fn plan(&self, place: &str, steps: Vec<RequestStep>) -> Result<Plan, String> {
        Ok(Plan {
            place: place.to_owned(),
            steps,
            failed: pattern(&self.file.failed)?,
            unknown: pattern(&self.file.unknown)?,
            ..Plan::default()
        })
    }

    /// Reads a request of an operation. It may start with its receiver, as in `{to} PING`.
    fn step(
        &self,
        table: &StepTable,
        variables: &[String],
        earlier: &[RequestStep],
    ) -> Result<RequestStep, String> {
        if table.until.is_some() {
            return Err("only `form` repeats requests: remove `until`".to_owned());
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
        Ok(RequestStep {
            receiver: has_receiver.then(|| receiver.to_owned()),
            save: self.saved_part(table)?,
            ..self.plain_step(request, variables, earlier)?
        })
    }

    /// Returns whether a name stands for a node: as an argument, or because an earlier step saves it
    /// with the filter `nodes`.
    fn is_node(&self, name: &str, earlier: &[RequestStep]) -> bool {
        let mut saved = earlier.iter().filter_map(|step| step.save.as_ref());
        match saved.rfind(|(saved, _)| saved == name) {
            Some((_, part)) => matches!(part.filters.last(), Some(Filter::Nodes(_))),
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
        if self.file.client.is_empty() {
            self.file.protocol.check_request(text)?;
        }

        let request = Template::parse(text)?;
        for placeholder in request.placeholders() {
            let name = &placeholder.name;
            let variables = if placeholder.owner.is_some() {
                &[]
            } else {
                variables
            };
            if !self.saved.contains(name) && !variables.contains(name) {
                let known = Vec::from_iter(variables.iter().chain(&self.saved).map(String::as_str));
                return Err(format!(
                    "unknown placeholder `{{{name}}}`: expected one of {}\n\
                     help: declare an argument in the table `arguments`, `save` a reply in an \
                     earlier step, or write `{{{{{name}}}}}` for the text `{{{name}}}`",
                    known.join(", ")
                ));
            }

            if let Some(owner) = &placeholder.owner
                && owner.parse::<NodeId>().is_err()
                && !self.is_node(owner, earlier)
            {
                return Err(format!(
                    "invalid placeholder `{{{name}.{owner}}}`: expected a node such as `n1` after \
                     the dot, an argument with the range \"node\", or a saved `part` that ends with \
                     the filter `nodes`"
                ));
            }
        }

        Ok(RequestStep {
            receiver: None,
            request,
            save: None,
        })
    }

    fn saved_part(&self, table: &StepTable) -> Result<Option<(String, Selector)>, String> {
        let part = self.selector(&table.part)?;
        match &table.save {
            Some(name) if BUILT_IN.contains(&name.as_str()) || self.ranges.contains_key(name) => {
                Err(format!(
                    "the placeholder `{{{name}}}` exists already: `save` another name"
                ))
            }
            Some(name) => Ok(Some((name.clone(), part.unwrap_or_default()))),
            None if part.is_some() => {
                Err("`part` has no effect without `save`: add a name".to_owned())
            }
            None => Ok(None),
        }
    }

    fn selector(&self, text: &Option<String>) -> Result<Option<Selector>, String> {
        let selector = text.as_deref().map(Selector::parse).transpose()?;
        for name in selector.iter().flat_map(Selector::saved_names) {
            if !self.saved.contains(name) {
                return Err(format!(
                    "`nodes {name}` needs a step of `form` with `save = \"{name}\"`"
                ));
            }
        }
        Ok(selector)
    }
}

fn pattern(text: &Option<String>) -> Result<Option<Regex>, String> {
    text.as_deref().map(parse_pattern).transpose()
}

/// Parses `n1`, `n1,n3`, `n2-n6` or `all`. Returns `None` for all nodes.
fn parse_nodes(text: &str) -> Result<Option<Vec<NodeId>>, String> {
    if text == "all" {
        return Ok(None);
    }

    let invalid = || {
        format!(
            "invalid node `{text}`: a request starts with nodes such as `n1`, `n1,n3`, `n2-n6` or `all`"
        )
    };
    let mut nodes = Vec::new();
    for part in text.split(',') {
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
        Toml::Array(items) => {
            let json = items
                .iter()
                .map(|item| serde_json::to_value(item).expect("TOML is JSON"));
            Ok(Domain::one_of(json.map(values::from_json)))
        }
        Toml::Table(_) => {
            let table: ResultTable = tables::read(entry, "result")?;
            Ok(Domain::Result {
                operations: operation_names(&table.result)?,
                path: result_path(table.part.as_deref())?.into(),
                has_neighbours: table.neighbours,
            })
        }
        _ => Err(format!(
            "invalid range {}: expected \"key\", \"fresh\", \"node\", a list of values, or a table \
             such as {{ result = \"put\", part = \".revision\" }}",
            serde_json::to_value(entry).expect("TOML is JSON")
        )),
    }
}

/// Reads the name of an operation, or a list of names.
fn operation_names(value: &Toml) -> Result<Vec<Text>, String> {
    let items = match value {
        Toml::Array(items) if !items.is_empty() => items.as_slice(),
        name => std::slice::from_ref(name),
    };

    let mut names = Vec::new();
    for item in items {
        let name = item.as_str();
        let name = name
            .ok_or("invalid value for `result`: expected an operation, or a list of operations")?;
        names.push(name.to_owned().into());
    }
    Ok(names)
}

/// Converts a selector such as `.items[0]` to a path for [`Domain::Result`].
fn result_path(part: Option<&str>) -> Result<String, String> {
    let part = part.unwrap_or(".");

    let mut steps = Vec::new();
    for filter in Selector::parse(part)?.filters {
        steps.push(match filter {
            Filter::Field(name) => name,
            Filter::Index(index) if index >= 0 => index.to_string(),
            _ => {
                return Err(format!(
                    "invalid part `{part}`: expected only fields and indices, as in `.items[0]`"
                ));
            }
        });
    }
    Ok(steps.join("."))
}
