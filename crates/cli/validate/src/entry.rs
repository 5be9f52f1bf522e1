//! Converts a line's fields to an event and the variable values that follow it.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use modelfuzz_core::state::{NodeState, StateReport};
use modelfuzz_core::trace::{Event, Text, Value};
use modelfuzz_spec::Spec;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::nearest;
use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::LogFormat;
use crate::lines::{Line, LineError};
use crate::names::{identifier, prefixed_operator};
use crate::near_misses::{check_event_field, check_spelling};
use crate::tracing;
use crate::values::Values;

/// The longest name allowed in a suggested option. Errors truncate long words, which could drop a
/// quote.
const MAX_QUOTED_BYTES: usize = 300;

/// Converts lines to events.
#[derive(Debug)]
pub(crate) struct Interpreter {
    pub format: Rc<LogFormat>,
    pub values: Values,
    actions: BTreeMap<String, Vec<Parameter>>,
    observables: Vec<Observable>,
    /// Whether the user can skip events with the `--skip-event` option.
    has_ignore_option: bool,
}

/// A part of the state that a log can mention: a variable, or an operator without parameters.
#[derive(Debug)]
struct Observable {
    name: Text,
    is_variable: bool,
    /// The fields that can contain the value, the most specific one first.
    fields: Vec<String>,
}

/// A parameter of an action and the fields that can contain its value.
#[derive(Debug)]
struct Parameter {
    name: Text,
    fields: Vec<String>,
}

impl Interpreter {
    pub fn new(spec: &Spec, format: Rc<LogFormat>) -> Interpreter {
        let actions = find_actions(spec, &format);
        let observables = find_observables(spec, &format);
        Interpreter {
            values: Values::new(spec, format.clone()),
            format,
            actions,
            observables,
            has_ignore_option: true,
        }
    }

    /// Creates an interpreter for server output, in which variables are ignored.
    pub fn for_servers(spec: &Spec, format: Rc<LogFormat>) -> Interpreter {
        Interpreter {
            observables: Vec::new(),
            has_ignore_option: false,
            ..Interpreter::new(spec, format)
        }
    }

    pub fn has_action(&self, name: &str) -> bool {
        self.actions.contains_key(name)
    }

    /// Splits a line into fields. Returns `None` if the line is to be ignored.
    pub fn split(&self, line: Line<'_>) -> Result<Option<Fields>, LineError> {
        let event = &self.format.event;
        let Some(fields) = self.format.split(line)? else {
            return Ok(None);
        };
        if find(&fields, event).is_some() {
            return Ok(Some(fields));
        }

        let Some(mut fields) = tracing::own_fields(&fields, &self.format) else {
            return Ok(Some(fields));
        };
        if find(&fields, event).is_some() {
            return Ok(Some(fields));
        }

        // A program's libraries write to the same log, so most messages are not events.
        match fields.remove(tracing::MESSAGE) {
            Some(Json::String(name)) if self.action(&name).is_some() => {
                fields.insert(event.clone(), Json::String(name));
                Ok(Some(fields))
            }
            None if self.report(&fields, None).is_some() => Ok(Some(fields)),
            _ => Ok(None),
        }
    }

    /// Returns the action for a logged event name, with its parameters.
    fn action(&self, name: &String) -> Option<(&String, &Vec<Parameter>)> {
        let renamed = self.format.events.get(name).unwrap_or(name);
        let prefixed = self.actions.get_key_value(&prefixed_operator(renamed));
        prefixed.or(self.actions.get_key_value(renamed))
    }

    /// Converts a line's fields. Returns `None` if the line is to be ignored. `node` is the node of
    /// the whole log.
    ///
    /// # Errors
    ///
    /// Fails if the event has no action, or if a parameter of the action has no field.
    pub fn entry(&self, fields: &Fields, node: Option<&str>) -> Result<Option<Event>, LineError> {
        let format = &self.format;
        let name = match find(fields, &format.event) {
            Some(Json::String(name)) => name,
            _ if format.ignore_unknown => return Ok(None),
            Some(other) => {
                let field = &format.event;
                return Err(LineError::new(
                    format!("the field `{field}` is {other}, expected an event name"),
                    "choose a different field in the log format: event = \"FIELD\"",
                ));
            }
            None => {
                let report = self.report(fields, self.node(fields, node));
                self.check_unused_fields(fields, report.as_ref(), &[])?;
                let report = report.ok_or_else(|| self.without_event(fields))?;

                let is_action = |name: &String| self.action(name).is_some();
                check_event_field(self.unused(fields, &[]), fields, format, is_action)?;
                return Ok(Some(report.into_event()));
            }
        };
        if format.is_ignored(name) {
            return Ok(None);
        }

        let node = self.node(fields, node);
        let renamed = format.events.get(name).unwrap_or(name);
        let Some((action, parameters)) = self.action(name) else {
            if format.ignore_unknown {
                return Ok(None);
            }
            return Err(self.unknown(name, renamed));
        };

        let mut event = Event::new(action);
        for (position, parameter) in parameters.iter().enumerate() {
            let found = find_first(fields, &parameter.fields)
                .or_else(|| find_by_identifier(fields, &parameter.name));
            let value = match (found, &node) {
                (Some((field, value)), _) => self.values.argument(field, value)?,
                // Most actions of a node have the node as their first parameter.
                (None, Some(node)) if position == 0 => node.clone(),
                _ => return Err(missing(name, action, parameter, fields)),
            };
            event.fields.push((parameter.name.clone(), value));
        }

        event.report = self.report(fields, node).map(Arc::new);
        self.check_unused_fields(fields, event.report.as_deref(), parameters)?;
        Ok(Some(event))
    }

    /// Lists the fields that mean nothing to the spec or the log format.
    fn unused<'a>(
        &'a self,
        fields: &'a Fields,
        parameters: &'a [Parameter],
    ) -> impl Iterator<Item = &'a String> {
        let format = &self.format;
        fields.keys().filter(move |field| {
            ![&format.event, &format.node, &format.time].contains(field)
                && !format.fields.contains_key(*field)
                && !parameters.iter().any(|it| it.name == **field)
                && !self.observables.iter().any(|it| it.name == **field)
        })
    }

    /// Fails if a variable that the line does not report seems to be there under another spelling.
    fn check_unused_fields(
        &self,
        fields: &Fields,
        report: Option<&StateReport>,
        parameters: &[Parameter],
    ) -> Result<(), LineError> {
        let nested = find(fields, &self.format.state).and_then(Json::as_object);
        let nested = nested.into_iter().flat_map(|state| self.unused(state, &[]));
        let mut unused = self.unused(fields, parameters).chain(nested).peekable();
        if unused.peek().is_none() {
            return Ok(());
        }

        let reported = report.map_or(&[][..], |report| &report.nodes[0].fields);
        let variables = self.observables.iter().filter(|it| it.is_variable);
        let missing = variables.filter(|it| !reported.iter().any(|(name, _)| *name == it.name));
        check_spelling(unused, &Vec::from_iter(missing.map(|it| &*it.name)))
    }

    /// Returns the line's node, or else the node of the whole log.
    fn node(&self, fields: &Fields, default: Option<&str>) -> Option<Value> {
        let logged = find(fields, &self.format.node);
        let name = logged.and_then(|node| self.values.node_name(node));
        Some(self.values.node(name.as_deref().or(default)?, logged))
    }

    /// Returns the parts of the state that the line mentions, if any.
    fn report(&self, fields: &Fields, node: Option<Value>) -> Option<StateReport> {
        let mut state = Vec::new();
        for observable in &self.observables {
            let Some((_, value)) = find_first(fields, &observable.fields) else {
                continue;
            };

            // A variable may share its name with the object that holds the other variables.
            if *observable.name != *self.format.state || !self.has_variables(value) {
                state.push((observable.name.clone(), self.values.state(value)));
            }
        }
        if state.is_empty() {
            return None;
        }

        let node = node.unwrap_or(Value::NIL);
        Some(StateReport {
            nodes: vec![NodeState::new(node, state)],
            ..StateReport::default()
        })
    }

    /// Returns whether a value is an object that contains a part of the state.
    fn has_variables(&self, value: &Json) -> bool {
        let Json::Object(fields) = value else {
            return false;
        };

        self.observables
            .iter()
            .flat_map(|observable| &observable.fields)
            .any(|field| fields.contains_key(field))
    }

    fn without_event(&self, fields: &Fields) -> LineError {
        let message = format!(
            "the line has no field `{}`; its fields are {}",
            self.format.event,
            field_names(fields)
        );
        let help = "set the event field in a log format (--log-format=FILE): event = \
            \"FIELD\"\n      or skip all lines without an action: ignore_unknown = true";
        LineError::new(message, help)
    }

    fn unknown(&self, name: &str, action: &str) -> LineError {
        let mut message = format!("the spec has no action `{action}`");
        if let Some(similar) = nearest(action, self.actions.keys().map(String::as_str)) {
            message += &format!("; a similar action is `{similar}`");
        }

        if !self.has_ignore_option {
            let help = format!(
                "skip or rename this event in a log format (--log-format=FILE): ignore = \
                 [{name:?}], or events.{name:?} = \"ACTION\""
            );
            return LineError::new(message, help);
        }

        // The name comes from the log, and the user may paste this option into a shell.
        let mut quoted = name.replace('\'', r"'\''");
        if quoted.len() > MAX_QUOTED_BYTES {
            quoted = "EVENT".to_owned();
        }

        let help = format!(
            "skip this event with --skip-event='{quoted}', or map it to an action in a log format \
             (--log-format=FILE): events.{name:?} = \"ACTION\""
        );
        LineError::new(message, help)
    }
}

/// Returns the parameters of each spec action.
fn find_actions(spec: &Spec, format: &LogFormat) -> BTreeMap<String, Vec<Parameter>> {
    let mut actions = BTreeMap::new();
    for definition in spec.definitions() {
        if definition.level != Level::Action {
            continue;
        }

        let parameters = definition.params.iter().map(|name| Parameter {
            name: name.to_string().into(),
            fields: format.fields_for(name),
        });
        actions.insert(definition.name.to_string(), parameters.collect());
    }
    actions
}

/// Returns the spec's variables and parameterless state functions.
fn find_observables(spec: &Spec, format: &LogFormat) -> Vec<Observable> {
    let mut observables = Vec::new();
    for variable in spec.variables() {
        let name = variable.as_str();
        observables.push(Observable {
            name: name.to_owned().into(),
            is_variable: true,
            fields: [format.state_fields_for(name), format.fields_for(name)].concat(),
        });
    }

    for definition in spec.definitions() {
        if definition.level != Level::State || !definition.params.is_empty() {
            continue;
        }

        let name = definition.name;

        // A field outside the state can have the same name by accident, so only aliases count.
        let fields = [format.state_fields_for(&name), format.aliases(&name)].concat();
        observables.push(Observable {
            name: name.to_string().into(),
            is_variable: false,
            fields,
        });
    }
    observables
}

fn missing(event: &str, action: &str, parameter: &Parameter, fields: &Fields) -> LineError {
    let name = &parameter.name;
    let message = format!(
        "the action `{action}` has a parameter `{name}`, but the event `{event}` has no such \
         field; the fields are {}",
        field_names(fields)
    );
    let help = format!(
        "log the field, or map an existing field to it in a log format (--log-format=FILE): \
         fields.FIELD = \"{name}\""
    );
    LineError::new(message, help)
}

fn field_names(fields: &Fields) -> String {
    let names: Vec<&str> = fields.keys().map(String::as_str).collect();
    names.join(", ")
}

/// Returns the first name that appears as a field in the line, with its value.
fn find_first<'a>(fields: &'a Fields, names: &'a [String]) -> Option<(&'a str, &'a Json)> {
    for name in names {
        if let Some(value) = find(fields, name) {
            return Some((name, value));
        }
    }
    None
}

/// Finds a field whose name cannot be used for a parameter. For example, `log_` binds `log`, and
/// `last_index` binds `last-index`.
fn find_by_identifier<'a>(fields: &'a Fields, parameter: &str) -> Option<(&'a str, &'a Json)> {
    for (name, value) in fields {
        if let Some(rest) = parameter.strip_prefix(&identifier(name))
            && rest.chars().all(|c| c == '_')
        {
            return Some((name, value));
        }
    }
    None
}

/// Finds a field. A dotted name such as `msg.term` can also be a field of an object.
pub(crate) fn find<'v>(fields: &'v Fields, name: &str) -> Option<&'v Json> {
    if let Some(value) = fields.get(name) {
        return Some(value);
    }

    let (outer, inner) = name.split_once('.')?;
    match fields.get(outer)? {
        Json::Object(fields) => find(fields, inner),
        _ => None,
    }
}
