//! Converts the fields of a line to an event and to the values that variables have after it.

use std::collections::BTreeMap;
use std::rc::Rc;

use modelfuzz_adapter::trace::{Event, Text};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::{ExprId, Spec, nearest};
use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::LogFormat;
use crate::lines::Problem;
use crate::values::Values;

/// The meaning of a line.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// The event, with the arguments of its action.
    pub event: Event,
    /// The name of the node in the spec.
    pub node: Option<String>,
    /// The index and the logged value of each variable or state function that the line mentions.
    pub state: Vec<(usize, Json)>,
}

/// Converts lines to entries.
#[derive(Debug)]
pub(crate) struct Interpreter {
    pub format: Rc<LogFormat>,
    pub values: Values,
    actions: BTreeMap<String, Vec<Parameter>>,
    observables: Vec<Observable>,
}

/// A part of the state that a log can mention: a variable, or an operator without parameters.
#[derive(Debug)]
pub(crate) struct Observable {
    pub name: Rc<str>,
    pub value: Observed,
    /// The fields that can contain the value, the most specific one first.
    fields: Vec<String>,
}

/// The source of a value in a state.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Observed {
    /// The index of a variable.
    Variable(usize),
    /// An operator.
    Operator(ExprId),
}

/// A parameter of an action and the fields that can contain its value.
#[derive(Debug)]
struct Parameter {
    name: Text,
    fields: Vec<String>,
}

impl Interpreter {
    pub fn new(spec: &mut Spec, format: Rc<LogFormat>) -> Interpreter {
        let renamed = |name: &str| -> Vec<String> {
            format
                .fields
                .iter()
                .filter(|(_, other)| *other == name)
                .map(|(field, _)| field.clone())
                .collect()
        };
        let fields = |name: &str| {
            renamed(name)
                .into_iter()
                .chain([name.to_owned()])
                .collect::<Vec<String>>()
        };
        let definitions = spec.definitions();
        let parameter = |name: &Rc<str>| Parameter {
            name: name.to_string().into(),
            fields: fields(name),
        };
        let actions = definitions
            .iter()
            .filter(|definition| definition.level == Level::Action);
        let actions = actions.map(|action| {
            (
                action.name.to_string(),
                action.params.iter().map(parameter).collect(),
            )
        });
        let inside = |name: &str| {
            fields(name)
                .into_iter()
                .map(|field| format!("{}.{field}", format.state))
        };
        let variables = spec
            .variables()
            .iter()
            .enumerate()
            .map(|(index, name)| Observable {
                name: Rc::from(name.as_str()),
                value: Observed::Variable(index),
                fields: inside(name.as_str()).chain(fields(name.as_str())).collect(),
            });
        let mut observables: Vec<Observable> = variables.collect();
        for definition in &definitions {
            if definition.level == Level::State && definition.params.is_empty() {
                // A field outside of the state can have the same name by accident, so it must be in the description.
                let fields = inside(&definition.name)
                    .chain(renamed(&definition.name))
                    .collect();
                let expression = spec.expression(&definition.name).ok();
                let observable = |id| Observable {
                    name: definition.name.clone(),
                    value: Observed::Operator(id),
                    fields,
                };
                observables.extend(expression.map(observable));
            }
        }
        let actions = actions.collect();
        Interpreter {
            values: Values::new(spec, format.clone()),
            format,
            actions,
            observables,
        }
    }

    /// Returns the variable or operator with an index of [`Entry::state`].
    pub fn observable(&self, index: usize) -> Option<&Observable> {
        self.observables.get(index)
    }

    /// Converts the fields of a line. Returns `None` if the line is to be ignored. `node` is the node of the whole log.
    ///
    /// # Errors
    ///
    /// Fails if the event has no action, or if a parameter of the action has no field.
    pub fn entry(&self, fields: &Fields, node: Option<&str>) -> Result<Option<Entry>, Problem> {
        let format = &self.format;
        let name = match find(fields, &format.event) {
            Some(Json::String(name)) => name,
            _ if format.ignore_unknown => return Ok(None),
            Some(other) => {
                let help = "name another field in the description of the log: event = \"FIELD\""
                    .to_owned();
                return Err((
                    format!(
                        "the field `{}` is {other}, expected the name of an event",
                        format.event
                    ),
                    help,
                ));
            }
            None => return Err(self.without_event(fields)),
        };
        if format.is_ignored(name) {
            return Ok(None);
        }
        let action = format.events.get(name).unwrap_or(name);
        let Some(parameters) = self.actions.get(action) else {
            return if format.ignore_unknown {
                Ok(None)
            } else {
                Err(self.unknown(name, action))
            };
        };
        let logged = find(fields, &format.node);
        let node_name = logged
            .and_then(|node| self.values.node_name(node))
            .or(node.map(str::to_owned));
        let mut event = Event::new(action.clone());
        for (position, parameter) in parameters.iter().enumerate() {
            let found = parameter
                .fields
                .iter()
                .find_map(|field| Some((field, find(fields, field)?)));
            let value = match (found, &node_name) {
                (Some((field, value)), _) => self.values.argument(field, value)?,
                // Most actions of a node have the node as their first parameter.
                (None, Some(node)) if position == 0 => self.values.node(node, logged),
                _ => return Err(missing(name, action, parameter, fields)),
            };
            event.fields.push((parameter.name.clone(), value));
        }
        Ok(Some(Entry {
            event,
            node: node_name,
            state: self.state(fields),
        }))
    }

    /// Returns the parts of the state that the line mentions.
    fn state(&self, fields: &Fields) -> Vec<(usize, Json)> {
        let mut state = Vec::new();
        for (index, observable) in self.observables.iter().enumerate() {
            let Some(value) = observable
                .fields
                .iter()
                .find_map(|field| find(fields, field))
            else {
                continue;
            };
            // A spec can have a variable with the name of the object that contains the other variables.
            if *observable.name != *self.format.state || !self.has_variables(value) {
                state.push((index, value.clone()));
            }
        }
        state
    }

    fn has_variables(&self, value: &Json) -> bool {
        let Json::Object(fields) = value else {
            return false;
        };
        self.observables.iter().any(|observable| {
            observable
                .fields
                .iter()
                .any(|field| fields.contains_key(field))
        })
    }

    fn without_event(&self, fields: &Fields) -> Problem {
        let names: Vec<&str> = fields.keys().map(String::as_str).collect();
        let help = "name the field with the event in a description (--log-format=FILE): event = \"FIELD\"\n      or skip \
                    all lines without an action: ignore_unknown = true";
        (
            format!(
                "the line has no field `{}`; its fields are {}",
                self.format.event,
                names.join(", ")
            ),
            help.to_owned(),
        )
    }

    fn unknown(&self, name: &str, action: &str) -> Problem {
        let similar = nearest(action, self.actions.keys().map(String::as_str));
        let similar = similar.map_or(String::new(), |near| {
            format!("; a similar action is `{near}`")
        });
        let help = format!(
            "skip this event with --ignore='{name}', or give it the name of an action in a description \
             (--log-format=FILE): events.\"{name}\" = \"ACTION\""
        );
        (format!("the spec has no action `{action}`{similar}"), help)
    }
}

fn missing(event: &str, action: &str, parameter: &Parameter, fields: &Fields) -> Problem {
    let names: Vec<&str> = fields.keys().map(String::as_str).collect();
    let name = &parameter.name;
    let help = format!(
        "log the field, or name the field that contains it in a description (--log-format=FILE): fields.FIELD = \"{name}\""
    );
    let message = format!(
        "the action `{action}` has a parameter `{name}`, but the event `{event}` has no such field; the fields are {}",
        names.join(", ")
    );
    (message, help)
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
