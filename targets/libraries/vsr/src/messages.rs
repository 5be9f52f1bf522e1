//! Translates the crate's messages to those of the spec.

use modelfuzz::Value;
use serde::Serialize;
use viewstamped_replication::buffer::ProtocolPayload;

use crate::journal::{Command, Journal};

pub type Message = ProtocolPayload<Journal>;

/// Reads a view or an operation number, whose types the crate does not export.
pub fn number(value: impl Serialize) -> i64 {
    match Value::from_serde(&value) {
        Value::Int(number) => number,
        other => panic!("{other} is not a number"),
    }
}

/// Translates a log. The crate does not export its type either, so this cannot be a function.
macro_rules! entries {
    ($log:expr) => {{
        let (mut entries, mut op) = (Vec::new(), $log.first_op_number());
        while let Some(next) = $log.get(op) {
            entries.push(entry(next.request().payload));
            op.increment();
        }
        Value::Seq(entries)
    }};
}

fn entry(command: Command) -> Value {
    Value::record([("operation", Value::uint(command.operation()))])
}

/// Returns a message without its sender and receiver. The spec counts views from 1, and the crate from 0.
pub fn describe(message: &Message, restart: u64) -> Vec<(&'static str, Value)> {
    let kind = |name: &'static str| ("type", Value::from(name));
    let view = |view| ("view_number", Value::Int(number(view) + 1));
    let op = |op| ("op_number", Value::Int(number(op)));
    let commit = |op| ("commit_number", Value::Int(number(op)));
    let nonce = ("x", Value::uint(restart));

    match message {
        Message::Prepare(m) => vec![
            kind("PrepareMsg"),
            view(m.view),
            op(m.op_number),
            commit(m.committed),
            ("message", entry(m.request.payload)),
        ],
        Message::PrepareOk(m) => vec![kind("PrepareOkMsg"), view(m.view), op(m.op_number)],
        Message::Commit(m) => vec![kind("CommitMsg"), view(m.view), commit(m.committed)],
        Message::GetState(m) => vec![kind("GetStateMsg"), view(m.view), op(m.op_number)],
        Message::NewState(m) => vec![
            kind("NewStateMsg"),
            view(m.view),
            ("first_op", Value::Int(number(m.log.first_op_number()))),
            op(m.log.last_op_number()),
            commit(m.committed),
        ],
        Message::StartViewChange(m) => vec![kind("StartViewChangeMsg"), view(m.view)],
        Message::DoViewChange(m) => vec![
            kind("DoViewChangeMsg"),
            view(m.view),
            commit(m.committed),
            ("log", entries!(m.log)),
        ],
        Message::StartView(m) => vec![
            kind("StartViewMsg"),
            view(m.view),
            commit(m.committed),
            ("log", entries!(m.log)),
        ],
        Message::Recovery(_) => vec![kind("RecoveryMsg"), nonce],
        Message::RecoveryResponse(m) if !m.log.is_empty() => vec![
            kind("RecoveryResponseMsg"),
            view(m.view),
            nonce,
            op(m.log.last_op_number()),
            commit(m.committed),
        ],
        Message::RecoveryResponse(m) => vec![kind("RecoveryResponseMsg"), view(m.view), nonce],
    }
}
