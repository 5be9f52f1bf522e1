//! Reads one request: its receiver, transport, placeholders and saved values.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Domain;
use modelfuzz_jq::Filter;

use super::Reader;
use crate::config::template::Template;
use crate::workload::grammar::Pattern;
use crate::workload::tables::StepTable;
use crate::workload::{BUILT_IN, RequestStep, Transport};

impl Reader<'_> {
    /// Reads a request of an operation. It may start with its receiver, as in `{to} PING`.
    pub(super) fn step(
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
        let (transport, text) = self.split_transport(request);
        let pattern = self.rules.parse(text)?;

        let mut step = if pattern.has_decisions() {
            self.checked_step(&self.rules.texts(&pattern), transport, variables, earlier)?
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
            None => self.domains.get(name) == Some(&Domain::Node),
        }
    }

    /// Reads a request whose placeholders are `variables` or belong to nodes.
    pub(super) fn plain_step(
        &self,
        text: &str,
        variables: &[String],
        earlier: &[RequestStep],
    ) -> Result<RequestStep, String> {
        let (transport, text) = self.split_transport(text);
        self.check_request(text, transport)?;
        self.checked_step(text, transport, variables, earlier)
    }

    /// Returns a request's transport, and the request without the `$` of a shell command.
    fn split_transport<'t>(&self, text: &'t str) -> (Transport, &'t str) {
        match text.trim_start().strip_prefix("$ ") {
            Some(command) => (Transport::Shell, command),
            None => (self.transport, text),
        }
    }

    pub(super) fn check_request(&self, text: &str, transport: Transport) -> Result<(), String> {
        let protocol = self.file.client.protocol;
        match transport {
            Transport::BuiltIn => protocol.check_request(text, &self.services),
            Transport::Program | Transport::Shell => Ok(()),
        }
    }

    /// Checks the placeholders of a request.
    fn checked_step(
        &self,
        text: &str,
        transport: Transport,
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
            transport,
            save: Vec::new(),
        })
    }

    pub(super) fn saved_parts(&self, table: &StepTable) -> Result<Vec<(String, Filter)>, String> {
        let mut parts = Vec::new();
        for (name, filter) in &table.save {
            let is_rule = self.file.grammar.contains_key(name);
            if BUILT_IN.contains(&name.as_str()) || self.domains.contains_key(name) || is_rule {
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
