//! Maps operations to actions, and call arguments to action parameters.

use std::borrow::Cow;
use std::rc::Rc;

use modelfuzz_core::Api;
use modelfuzz_core::trace::Value;
use modelfuzz_spec::{Definition, Output, Spec};
use modelfuzz_tla::ActionId;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::source::Span;

use super::load::{Conventions, invalid};
use super::{ApiError, Call};

/// An action of an API spec, compiled for each use.
#[derive(Debug)]
pub(crate) struct Action {
    pub name: Rc<str>,
    pub parameters: Vec<Rc<str>>,
    /// The location of the definition.
    pub span: Span,
    /// The action for a success. Its last argument is the result.
    pub with_result: ActionId,
    /// The action for an unknown outcome.
    pub without_result: ActionId,
    /// The action as written in the spec, if it constrains its result.
    pub plain: Option<ActionId>,
    /// Whether the new state depends on the result.
    pub needs_result: bool,
    /// Whether the action leaves every state unchanged.
    pub is_read: bool,
}

/// The actions of one operation. The examples are for the `watch` operation.
#[derive(Debug)]
pub(crate) struct Operation {
    /// The action for a success: `Watch`.
    pub success: Rc<Action>,
    /// The action for an unknown outcome: `WatchUnknown`, or else `Watch`.
    pub unknown: Rc<Action>,
    /// The action for stream items: `WatchItem`.
    pub item: Option<Rc<Action>>,
    /// The condition under which a stream is complete: `WatchDone`.
    pub done: Option<Rc<Action>>,
    /// The condition for the states before a success: `WatchLater`.
    pub later: Option<Rc<Action>>,
    /// The second step of a success: `WatchReturns`.
    pub second: Option<Rc<Action>>,
    /// Whether a call need not follow the earlier calls of other clients.
    pub is_sequential: bool,
}

/// An action, or its compilation error, which matters only if a call needs the action.
type Compiled = Result<Rc<Action>, String>;

/// The actions of an API spec.
#[derive(Debug)]
pub(crate) struct Actions {
    pub api: Api,
    conventions: Rc<Conventions>,
    /// All actions in definition order.
    all: Vec<(Rc<str>, Compiled)>,
    /// The operations that were called so far.
    operations: Map<String, Rc<Operation>>,
}

impl Actions {
    /// Compiles all actions.
    ///
    /// # Errors
    ///
    /// Fails if the API names an action that does not exist.
    pub fn new(
        spec: &mut Spec,
        api: &Api,
        conventions: Rc<Conventions>,
    ) -> Result<Actions, ApiError> {
        let mut all = Vec::new();
        for definition in spec.definitions() {
            if definition.level == Level::Action {
                let name = definition.name.clone();
                let action = Action::new(spec, definition, conventions.result).map(Rc::new);
                all.push((name, action.map_err(|error| error.render(spec.sources()))));
            }
        }

        let actions = Actions {
            api: api.clone(),
            conventions,
            all,
            operations: Map::default(),
        };
        if actions.conventions.joins_transactions {
            return Ok(actions);
        }

        for operation in api.actions.keys() {
            actions.of_success(operation)?;
        }
        Ok(actions)
    }

    /// Returns whether any action constrains its result.
    pub fn restrict_results(&self) -> bool {
        let mut actions = self.all.iter().flat_map(|(_, action)| action);
        actions.any(|action| action.plain.is_some())
    }

    /// Returns whether an operation is checked and has a `Done` condition. If its actions are
    /// invalid, its first call reports that.
    pub fn has_completeness_condition(&self, name: &str) -> bool {
        !self.api.unchecked.contains(name) && self.operation(name).is_ok_and(|it| it.done.is_some())
    }

    /// Returns the code of all actions.
    pub fn ids(&self) -> Vec<ActionId> {
        let actions = self.all.iter().flat_map(|(_, action)| action);
        actions
            .flat_map(|action| [action.with_result, action.without_result])
            .collect()
    }

    /// Returns a call's actions, or `None` if its operation is not checked.
    pub fn of(&mut self, call: &Call) -> Result<Option<Rc<Operation>>, ApiError> {
        let name = &*call.operation;
        if let Some(operation) = self.operations.get(name) {
            return Ok(Some(operation.clone()));
        }
        // Transaction calls are synthesised by modelfuzz, not taken from the user's operations.
        if self.api.unchecked.contains(name) && !self.conventions.joins_transactions {
            return Ok(None);
        }

        let operation = self.operation(name);
        let operation = Rc::new(operation.map_err(|error| ApiError::at(call, error.to_string()))?);
        self.operations.insert(name.to_owned(), operation.clone());

        // A stream must also include items for other clients' calls, so its final condition is
        // ordered after every call, whatever the consistency model.
        if let Some(done) = &operation.done {
            let condition = Operation {
                is_sequential: false,
                ..self.operation(&done.name)?
            };
            self.operations
                .insert(done.name.to_string(), Rc::new(condition));
        }
        Ok(Some(operation))
    }

    fn operation(&self, name: &str) -> Result<Operation, ApiError> {
        let success = self.of_success(name)?;
        let related = |suffix| self.find(&success.related(suffix));

        let mut linearizable = self.api.linearizable.iter();
        let is_sequential = self.api.consistency == super::Consistency::Sequential
            && !linearizable.any(|other| camel_case(other) == camel_case(name));

        Ok(Operation {
            unknown: related("Unknown")?.unwrap_or_else(|| success.clone()),
            item: related("Item")?,
            done: related("Done")?,
            later: related("Later")?,
            second: related("Returns")?,
            is_sequential: is_sequential || self.conventions.is_unordered,
            success,
        })
    }

    /// Returns the action for a successful call to an operation.
    pub fn of_success(&self, operation: &str) -> Result<Rc<Action>, ApiError> {
        let names = match self.api.actions.get(operation) {
            Some(name) if !self.conventions.joins_transactions => vec![name.clone()],
            _ => vec![camel_case(operation), operation.to_owned()],
        };
        for name in &names {
            if let Some(action) = self.find(name)? {
                return Ok(action);
            }
        }

        let known: Vec<&str> = self.all.iter().map(|(name, _)| &**name).collect();
        Err(ApiError::new(format!(
            "the API spec has no action `{}` for the operation `{operation}`\n\
             note: its actions are {}",
            names[0],
            known.join(", ")
        ))
        .with_help(
            "define the action, choose another action for the operation, or declare the \
             operation as unchecked",
        ))
    }

    fn find(&self, name: &str) -> Result<Option<Rc<Action>>, ApiError> {
        match self.all.iter().find(|(known, _)| **known == *name) {
            Some((_, Ok(action))) => Ok(Some(action.clone())),
            Some((_, Err(diagnostic))) => Err(invalid(diagnostic)),
            None => Ok(None),
        }
    }
}

impl Action {
    fn new(spec: &mut Spec, definition: Definition, result: usize) -> Result<Action, Diagnostic> {
        let name = definition.name;
        let given = spec.action_with_output(&name, Output::Given(result))?;
        let ignored = spec.action_with_output(&name, Output::Ignored(result))?;
        let plain = given.reads_output.then(|| spec.action(&name)).transpose()?;

        Ok(Action {
            name,
            parameters: definition.params,
            span: definition.span,
            with_result: given.id,
            // If the state depends on the result, the action must enumerate the possible results.
            without_result: plain.filter(|_| ignored.reads_output).unwrap_or(ignored.id),
            plain,
            needs_result: ignored.reads_output,
            is_read: !given.changes_state,
        })
    }

    pub fn has_parameter(&self, name: &str) -> bool {
        self.parameters.iter().any(|parameter| **parameter == *name)
    }

    /// Returns the name of a related action, such as `WatchItem`.
    pub fn related(&self, suffix: &str) -> String {
        camel_case(&self.name) + suffix
    }

    /// Returns the values of the parameters for a call.
    pub fn arguments(&self, call: &Call) -> Result<Vec<Value>, ApiError> {
        let mut values = Vec::with_capacity(self.parameters.len() + 1);
        for parameter in &self.parameters {
            let Some(value) = argument(call, parameter) else {
                return Err(ApiError::at(
                    call,
                    format!(
                        "the action `{}` has the parameter `{parameter}`, but the call {} has no \
                         such argument",
                        self.name,
                        modelfuzz_tla::shorten(&call.request())
                    ),
                )
                .with_help("rename the parameter to match an argument, or remove it"));
            };
            values.push(value.into_owned());
        }
        Ok(values)
    }
}

/// Returns the value that a call binds to a parameter.
pub(crate) fn argument<'c>(call: &'c Call, parameter: &str) -> Option<Cow<'c, Value>> {
    match (call.argument(parameter), parameter) {
        (Some(value), _) => Some(Cow::Borrowed(value)),
        (None, "call") => Some(Cow::Owned(call.number.into())),
        (None, "client") => call.client.as_ref().map(Cow::Borrowed),
        (None, "node") => call.node.map(|node| Cow::Owned(node.into())),
        _ => None,
    }
}

/// Converts `compare_and_set` or `compare-and-set` to `CompareAndSet`.
fn camel_case(name: &str) -> String {
    let mut converted = String::new();
    for word in name.split(['_', '-']) {
        let mut letters = word.chars();
        converted.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        converted.extend(letters);
    }
    converted
}
