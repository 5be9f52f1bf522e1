//! A minimal history for each anomaly.
//!
//! Users can write their own isolation levels, so no table can say which anomalies a level allows.
//! Instead, the checker tries these examples on the spec, and never names one that it accepts.

use modelfuzz_core::trace::Value;

use super::{Access, AnomalyKind, Statement, Status, Transaction};
use Step::{Append, Read};

/// A statement on the list with this key.
enum Step {
    Append(i64, i64),
    Read(i64, &'static [i64]),
}

const X: i64 = 0;
const Y: i64 = 1;

/// Where the order of reads matters, an example has the order that the most levels allow.
#[rustfmt::skip]
const EXAMPLES: [(AnomalyKind, &[&[Step]]); 16] = [
    (AnomalyKind::UnwrittenValue, &[&[Read(X, &[1])]]),
    (AnomalyKind::DuplicateElement, &[&[Append(X, 1)], &[Read(X, &[1, 1])]]),
    (AnomalyKind::OwnWrite, &[&[Append(X, 1), Read(X, &[])]]),
    // A spec never sees the aborted writer.
    (AnomalyKind::AbortedRead, &[&[Read(X, &[1])]]),
    (AnomalyKind::IntermediateRead, &[&[Append(X, 1), Append(X, 2)], &[Read(X, &[1])]]),
    (AnomalyKind::PartialWrite, &[&[Append(X, 1), Append(X, 2)], &[Read(X, &[2])]]),
    (AnomalyKind::DivergingReads, &[
        &[Append(X, 1)],
        &[Append(X, 2)],
        &[Read(X, &[1])],
        &[Read(X, &[2])],
    ]),
    (AnomalyKind::DirtyWrite, &[
        &[Append(X, 1), Append(Y, 1)],
        &[Append(X, 2), Append(Y, 2)],
        &[Read(X, &[1, 2]), Read(Y, &[2, 1])],
    ]),
    (AnomalyKind::CircularFlow, &[&[Append(X, 1), Read(Y, &[2])], &[Append(Y, 2), Read(X, &[1])]]),
    (AnomalyKind::LostUpdate, &[&[Read(X, &[]), Append(X, 1)], &[Read(X, &[]), Append(X, 2)]]),
    (AnomalyKind::VanishingTransaction, &[
        &[Append(X, 1), Append(Y, 2)],
        &[Read(X, &[1]), Read(Y, &[])],
    ]),
    (AnomalyKind::ReadSkew, &[&[Append(X, 1), Append(Y, 2)], &[Read(Y, &[]), Read(X, &[1])]]),
    (AnomalyKind::LongFork, &[
        &[Append(X, 1)],
        &[Append(Y, 2)],
        &[Read(Y, &[]), Read(X, &[1])],
        &[Read(X, &[]), Read(Y, &[2])],
    ]),
    (AnomalyKind::WriteSkew, &[&[Read(X, &[]), Append(Y, 1)], &[Read(Y, &[]), Append(X, 2)]]),
    (AnomalyKind::StaleRead, &[&[Append(X, 1)], &[Read(X, &[])]]),
    (AnomalyKind::RealTime, &[&[Append(X, 1)], &[Append(X, 2)], &[Read(X, &[2, 1])]]),
];

/// Lists each anomaly with its example.
pub(super) fn all() -> impl Iterator<Item = (AnomalyKind, Vec<Transaction>)> {
    EXAMPLES
        .into_iter()
        .map(|(kind, example)| (kind, to_transactions(kind, example)))
}

/// One client runs the transactions in turn if the anomaly is about time. Otherwise they overlap.
fn to_transactions(kind: AnomalyKind, example: &[&[Step]]) -> Vec<Transaction> {
    let is_serial = kind >= AnomalyKind::StaleRead;

    let mut transactions = Vec::new();
    for (number, steps) in (0..).zip(example) {
        let (client, called) = if is_serial {
            (0, 2 * number)
        } else {
            (number, 0)
        };
        transactions.push(Transaction {
            number,
            client: Some(client.into()),
            is_in_session: false,
            called,
            returned: Some(called + 1),
            status: Status::Committed,
            steps: steps.iter().map(to_statement).collect(),
        });
    }
    transactions
}

fn to_statement(step: &Step) -> Statement {
    match *step {
        Append(key, value) => Statement::new(Access::Append, key.into(), value.into()),
        Read(key, []) => Statement::new(Access::List, key.into(), Value::NIL),
        Read(key, list) => Statement::new(Access::List, key.into(), list.to_vec().into()),
    }
}
