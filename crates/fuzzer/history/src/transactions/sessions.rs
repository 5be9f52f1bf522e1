//! Groups client calls into transactions.
//!
//! ```text
//! read(session = "a", key = 1)                 the first statement of a transaction
//! append(key = 1, value = 7)                   a transaction of its own
//! append(session = "a", key = 2, value = 8)
//! commit(session = "a")
//! transaction(steps = <<<<"r", 1, Nil>>>>)     a whole transaction, as in Jepsen
//! ```

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::Api;
use modelfuzz_core::operation::SESSION;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::shorten;

use super::transaction::{Access, STEPS, Statement, Status, Transaction};
use crate::{ApiError, Call, History, Outcome};

/// The help message for malformed steps.
const FORM_OF_STEPS: &str =
    r#"write each step as ["r", key, value], ["w", key, value] or ["append", key, value]"#;

/// The meaning of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Statement(Access),
    Commit,
    Abort,
    Whole,
}

impl Role {
    /// Returns the meaning of an operation, or of the action that the API names for it.
    pub fn of(api: &Api, operation: &str) -> Option<Role> {
        let name = api.actions.get(operation).map_or(operation, String::as_str);
        Some(match &*name.to_ascii_lowercase() {
            "read" | "get" => Role::Statement(Access::Read),
            "write" | "put" => Role::Statement(Access::Write),
            "append" => Role::Statement(Access::Append),
            "commit" => Role::Commit,
            "abort" => Role::Abort,
            "transaction" | "txn" => Role::Whole,
            _ => return None,
        })
    }

    /// Returns the names of the arguments that a call needs.
    pub fn parameters(self) -> &'static [&'static str] {
        match self {
            Role::Statement(Access::Read | Access::List) => &["key"],
            Role::Statement(Access::Write | Access::Append) => &["key", "value"],
            Role::Commit | Role::Abort => &[SESSION],
            Role::Whole => &[STEPS],
        }
    }

    /// Returns whether the check needs a call's result.
    pub fn has_result(self) -> bool {
        matches!(self, Role::Statement(Access::Read) | Role::Whole)
    }
}

/// Returns whether the newest change of a call can end a transaction.
pub(crate) fn can_end_transaction(api: &Api, call: &Call) -> bool {
    let is_statement = matches!(Role::of(api, &call.operation), Some(Role::Statement(_)));
    match call.outcome {
        Outcome::Open => false,
        Outcome::Success(_) => !is_statement || session(call).is_none(),
        Outcome::Failed(_) | Outcome::Unknown(_) => true,
    }
}

/// Returns whether a transaction with a write has committed, now that `call` has changed.
pub(crate) fn has_committed_write(api: &Api, history: &History, call: &Call) -> bool {
    if !matches!(call.outcome, Outcome::Success(_)) || !can_end_transaction(api, call) {
        return false;
    }

    // The check itself reports a malformed history.
    let transactions = join(api, &Vec::from_iter(&history.calls))
        .into_iter()
        .flatten();
    let committed = transactions.filter(|transaction| transaction.status == Status::Committed);
    committed
        .flat_map(|transaction| transaction.steps)
        .any(|step| !step.is_read())
}

/// Returns a call's session, treating `Nil` as none.
pub(crate) fn session(call: &Call) -> Option<&Value> {
    call.argument(SESSION).filter(|name| **name != Value::NIL)
}

/// The calls of a session so far.
#[derive(Default)]
struct Session<'h> {
    /// The position of the transaction that the next statement continues.
    running: Option<usize>,
    unanswered: Option<&'h Call>,
}

/// Returns the transactions in start order. The calls must be sorted the same way.
///
/// # Errors
///
/// Fails if a call has an unknown operation, or arguments or a result of the wrong form.
pub(crate) fn join(api: &Api, calls: &[&Call]) -> Result<Vec<Transaction>, ApiError> {
    let mut transactions = Vec::new();
    let mut sessions: BTreeMap<&Value, Session<'_>> = BTreeMap::new();

    for call in calls {
        if api.unchecked.contains(&*call.operation) {
            continue;
        }
        let role = Role::of(api, &call.operation).ok_or_else(|| unknown_operation(call))?;

        match (role, session(call)) {
            (Role::Whole, _) => transactions.push(whole(call, steps_of(call)?)),
            (Role::Statement(access), None) => {
                transactions.push(whole(call, Vec::from_iter(statement(call, access)?)));
            }
            _ => {
                let name = argument(call, SESSION)?;
                let session = sessions.entry(name).or_default();
                session.check_order(call)?;
                session.add(name, call, role, &mut transactions)?;
            }
        }
    }

    transactions.retain(|transaction| !transaction.steps.is_empty());
    mark_lists(&mut transactions)?;
    Ok(transactions)
}

impl<'h> Session<'h> {
    /// Fails if one call overtakes another, which would make its transaction ambiguous.
    fn check_order(&mut self, call: &'h Call) -> Result<(), ApiError> {
        if call.outcome == Outcome::Open {
            self.unanswered.get_or_insert(call);
            return Ok(());
        }

        let Some(earlier) = self.unanswered else {
            return Ok(());
        };
        let message = format!(
            "the call {} has an outcome, but the earlier call {} has none",
            call.request(),
            earlier.request()
        );
        Err(ApiError::at(call, message)
            .with_help("make the client issue a session's calls one at a time"))
    }

    fn add(
        &mut self,
        name: &Value,
        call: &Call,
        role: Role,
        transactions: &mut Vec<Transaction>,
    ) -> Result<(), ApiError> {
        let position = *self.running.get_or_insert_with(|| {
            transactions.push(Transaction {
                client: Some(name.clone()),
                is_in_session: true,
                returned: None,
                status: Status::Running,
                ..whole(call, Vec::new())
            });
            transactions.len() - 1
        });
        let transaction = &mut transactions[position];

        if let Role::Statement(access) = role {
            transaction.steps.extend(statement(call, access)?);
            if matches!(call.outcome, Outcome::Open | Outcome::Success(_)) {
                return Ok(());
            }
        }

        // The client must abort after any failed statement.
        transaction.status = match role {
            Role::Commit => status(call),
            Role::Statement(_) => Status::Failed,
            _ => Status::Aborted,
        };
        transaction.returned = call.returned;
        self.running = None;
        Ok(())
    }
}

/// Returns a transaction that has only one call.
fn whole(call: &Call, steps: Vec<Statement>) -> Transaction {
    Transaction {
        number: call.number,
        client: session(call).or(call.client.as_ref()).cloned(),
        is_in_session: false,
        called: call.called,
        returned: call.returned,
        status: status(call),
        steps,
    }
}

fn status(commit: &Call) -> Status {
    match commit.outcome {
        Outcome::Success(_) => Status::Committed,
        Outcome::Failed(_) => Status::Aborted,
        Outcome::Open | Outcome::Unknown(_) => Status::Unknown,
    }
}

/// Converts a call. Returns `None` for a read without a result.
fn statement(call: &Call, access: Access) -> Result<Option<Statement>, ApiError> {
    let key = argument(call, "key")?.clone();
    let value = match (access, &call.outcome) {
        (Access::Write | Access::Append, _) => argument(call, "value")?.clone(),
        (_, Outcome::Success(result)) => result.clone(),
        _ => return Ok(None),
    };
    Ok(Some(Statement::new(access, key, value)))
}

/// Returns the statements of a call that is a whole transaction.
fn steps_of(call: &Call) -> Result<Vec<Statement>, ApiError> {
    let requested = argument(call, "value").or_else(|_| argument(call, STEPS))?;
    let mut requested = parse_steps(call, requested)?;

    let Outcome::Success(result) = &call.outcome else {
        requested.retain(|step| !step.is_read());
        return Ok(requested);
    };

    let done = parse_steps(call, result)?;
    let is_repeated = |(asked, answered): (&Statement, &Statement)| {
        (asked.access, &asked.key) == (answered.access, &answered.key)
            && (asked.is_read() || asked.value == answered.value)
    };
    if done.len() != requested.len() || !requested.iter().zip(&done).all(is_repeated) {
        let message = format!(
            "the result's steps differ from the call's: {}",
            shorten(&call.to_string())
        );
        return Err(ApiError::at(call, message)
            .with_help("return the same steps, with the observed value filled in for each read"));
    }
    Ok(done)
}

fn parse_steps(call: &Call, steps: &Value) -> Result<Vec<Statement>, ApiError> {
    let invalid = |part: &Value| {
        let part = part.to_string();
        let message = format!("invalid steps: {}", shorten(&part));
        ApiError::at(call, message).with_help(FORM_OF_STEPS)
    };
    let Value::Seq(steps) = steps else {
        return Err(invalid(steps));
    };

    let parsed = steps
        .iter()
        .map(|step| parse_step(step).ok_or_else(|| invalid(step)));
    parsed.collect()
}

fn parse_step(step: &Value) -> Option<Statement> {
    let Value::Seq(parts) = step else {
        return None;
    };
    let [Value::Str(kind) | Value::Constant(kind), key, value] = parts.as_slice() else {
        return None;
    };

    // An EDN keyword keeps its colon if the history also has a string with the same text.
    let access = match kind.trim_start_matches(':') {
        "r" | "read" => Access::Read,
        "w" | "write" => Access::Write,
        "append" => Access::Append,
        _ => return None,
    };
    Some(Statement::new(access, key.clone(), value.clone()))
}

/// Marks the reads of keys that are lists, and replaces empty lists with `Nil`.
fn mark_lists(transactions: &mut [Transaction]) -> Result<(), ApiError> {
    let (mut lists, mut registers) = (BTreeSet::new(), BTreeSet::new());
    for write in transactions.iter().flat_map(Transaction::writes) {
        match write.access {
            Access::Append => lists.insert(write.key.clone()),
            _ => registers.insert(write.key.clone()),
        };
    }
    if let Some(key) = lists.intersection(&registers).next() {
        return Err(
            ApiError::new(format!("the calls both write and append to the key {key}"))
                .with_help("use only one of these operations for each key"),
        );
    }

    for transaction in transactions {
        for step in &mut transaction.steps {
            if !step.is_read() || registers.contains(&step.key) {
                continue;
            }
            if step.value == Value::Seq(Vec::new()) {
                step.value = Value::NIL;
            }
            if !lists.contains(&step.key) {
                continue;
            }

            if step.value != Value::NIL && !matches!(step.value, Value::Seq(_)) {
                let mut error = ApiError::new(format!(
                    "a read of the key {} returned {}, but calls append to this key",
                    step.key, step.value
                ))
                .with_help("return the elements as a list");
                error.call = Some(transaction.number);
                return Err(error);
            }
            step.access = Access::List;
        }
    }
    Ok(())
}

fn argument<'c>(call: &'c Call, name: &str) -> Result<&'c Value, ApiError> {
    call.argument(name).ok_or_else(|| {
        let message = format!(
            "the call {} has no argument `{name}`",
            shorten(&call.request())
        );
        ApiError::at(call, message).with_help("add this argument to the operation")
    })
}

fn unknown_operation(call: &Call) -> ApiError {
    let message = format!(
        "a transactional spec has no operation `{}`\n\
         note: its operations are read, get, write, put, append, commit, abort, transaction, txn",
        call.operation
    );
    ApiError::at(call, message)
        .with_help("choose one of them as the action, or declare the operation as unchecked")
}
