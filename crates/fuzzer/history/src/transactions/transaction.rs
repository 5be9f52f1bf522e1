//! Transactions, and the calls that represent them in a search.

use std::fmt;

use modelfuzz_core::operation::SESSION;
use modelfuzz_core::trace::Value;

use crate::{Call, Outcome};

/// The parameter of the actions for transactions.
pub(crate) const STEPS: &str = "steps";

/// Reads and writes that commit together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// The number of its first call.
    pub number: u64,
    /// The session or the client.
    pub client: Option<Value>,
    /// Whether the transaction belongs to a session, which runs one transaction at a time.
    pub is_in_session: bool,
    /// When its first call began.
    pub called: u64,
    /// When the client learned the outcome.
    pub returned: Option<u64>,
    /// The outcome.
    pub status: Status,
    /// The writes, and the reads that have a result.
    pub steps: Vec<Statement>,
}

/// The outcome of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The commit has succeeded.
    Committed,
    /// The client has asked for a commit, and has no definite answer.
    Unknown,
    /// The client has no definite answer, but a committed transaction has read one of the writes.
    Seen,
    /// The client or the system has ended the transaction without a commit.
    Aborted,
    /// A statement failed, so the client had to abort.
    Failed,
    /// The client has not asked for a commit, so the transaction can still abort.
    Running,
}

/// A read or a write of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// The kind of access.
    pub access: Access,
    /// The key.
    pub key: Value,
    /// The value that the statement wrote or saw. An empty list is `Nil`.
    pub value: Value,
}

/// How a statement uses its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Reads a single value.
    Read,
    /// Reads a key to which some transaction appends.
    List,
    /// Replaces the value.
    Write,
    /// Appends an element to a list.
    Append,
}

impl Status {
    /// Returns whether other transactions may see the writes.
    pub(super) fn may_commit(self) -> bool {
        self.has_committed() || self == Status::Unknown
    }

    fn has_committed(self) -> bool {
        matches!(self, Status::Committed | Status::Seen)
    }
}

impl Statement {
    pub(super) fn new(access: Access, mut key: Value, mut value: Value) -> Statement {
        normalize(&mut key);
        normalize(&mut value);
        Statement { access, key, value }
    }

    pub(super) fn is_read(&self) -> bool {
        matches!(self.access, Access::Read | Access::List)
    }

    /// Returns the written values that a read has seen, oldest first. A write sees nothing.
    pub(super) fn seen(&self) -> &[Value] {
        match (self.access, &self.value) {
            (Access::List, Value::Seq(elements)) => elements,
            (Access::Read, value) if *value != Value::NIL => std::slice::from_ref(value),
            _ => &[],
        }
    }

    /// Returns the record that `TransactionSteps.tla` describes.
    fn to_record(&self) -> Value {
        let kind = match self.access {
            Access::Read => "read",
            Access::List => "list",
            Access::Write => "write",
            Access::Append => "append",
        };

        Value::Record(vec![
            ("kind".into(), Value::str(kind)),
            ("key".into(), self.key.clone()),
            ("value".into(), self.value.clone()),
        ])
    }
}

/// Sorts sets and record fields. The spec ignores their order, so the search for the writer of a
/// value must ignore it as well.
fn normalize(value: &mut Value) {
    match value {
        Value::Seq(items) => {
            for item in items {
                normalize(item);
            }
        }
        Value::Set(items) => {
            for item in items.iter_mut() {
                normalize(item);
            }
            items.sort();
            items.dedup();
        }
        Value::Record(fields) => {
            for (_, field) in fields.iter_mut() {
                normalize(field);
            }
            fields.sort();
        }
        _ => {}
    }
}

impl Transaction {
    /// Lists the statements that write or append.
    pub(super) fn writes(&self) -> impl Iterator<Item = &Statement> {
        self.steps.iter().filter(|step| !step.is_read())
    }

    /// Lists the reads that an isolation level constrains, with their indices. A possibly aborted
    /// transaction is allowed to read anything.
    pub(super) fn checked_reads(&self) -> impl Iterator<Item = (usize, &Statement)> {
        let steps = self.steps.iter().enumerate();
        steps.filter(|(_, step)| self.status.has_committed() && step.is_read())
    }

    /// Returns the corresponding call to a spec action, or `None` if the transaction cannot affect
    /// the verdict.
    pub(super) fn to_call(&self) -> Option<Call> {
        let has_writes = self.writes().next().is_some();
        let (steps, outcome): (Vec<&Statement>, _) = match self.status {
            Status::Committed | Status::Seen => {
                (self.steps.iter().collect(), Outcome::Success(Value::NIL))
            }
            Status::Unknown if has_writes => (self.writes().collect(), Outcome::Open),
            _ => return None,
        };

        let operation = if has_writes {
            "transaction"
        } else {
            "read_only"
        };
        let steps = steps.into_iter().map(Statement::to_record).collect();
        let mut arguments = vec![(STEPS.into(), Value::Seq(steps))];
        if self.is_in_session {
            arguments.extend(self.client.clone().map(|name| (SESSION.into(), name)));
        }

        Some(Call {
            client: self.client.clone(),
            arguments,
            // A commit can take effect after the client has given up.
            returned: self.returned.filter(|_| self.status != Status::Seen),
            outcome,
            ..Call::new(self.number, operation, self.called)
        })
    }

    /// Returns a line such as `T7, client "a", time 3 to 9: committed`.
    pub fn title(&self) -> String {
        let mut title = format!("T{}", self.number);
        if let Some(client) = &self.client {
            title += &format!(", client {client}");
        }

        title += &match self.returned {
            Some(end) => format!(", time {} to {end}", self.called),
            None => format!(", from time {}", self.called),
        };

        title
            + match self.status {
                Status::Committed => ": committed",
                Status::Unknown => ": may have committed",
                Status::Seen => ": committed, since one of its writes was read",
                Status::Aborted => ": aborted",
                Status::Failed => ": had to abort after a statement failed",
                Status::Running => ": has not committed",
            }
    }
}

impl fmt::Display for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Statement { key, value, .. } = self;
        match self.access {
            Access::List if *value == Value::NIL => write!(f, "read key {key}: <<>>"),
            Access::Read | Access::List => write!(f, "read key {key}: {value}"),
            Access::Write => write!(f, "write {value} to key {key}"),
            Access::Append => write!(f, "append {value} to key {key}"),
        }
    }
}
