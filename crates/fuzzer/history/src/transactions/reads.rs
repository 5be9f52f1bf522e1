//! Finds reads that are invalid in every order of the transactions.

use modelfuzz_core::trace::Value;

use super::anomaly::{AnomalyKind, Fact};
use super::reduction::Writers;
use super::transaction::{Access, Statement, Transaction};

/// A read of a committed transaction.
#[derive(Clone, Copy)]
pub(super) struct Read<'t> {
    /// The transaction's position.
    pub reader: usize,
    /// The position among the transaction's statements.
    pub position: usize,
    pub step: &'t Statement,
}

impl<'t> Read<'t> {
    /// Lists the reads of all committed transactions.
    pub fn all(transactions: &'t [Transaction]) -> Vec<Read<'t>> {
        let mut reads = Vec::new();
        for (reader, transaction) in transactions.iter().enumerate() {
            for (position, step) in transaction.checked_reads() {
                reads.push(Read {
                    reader,
                    position,
                    step,
                });
            }
        }
        reads
    }

    /// Returns the reader's own writes, which must appear at the end of the read.
    pub fn own_values(&self, transactions: &[Transaction]) -> Vec<Value> {
        let mut values = Vec::new();
        for step in &transactions[self.reader].steps[..self.position] {
            if step.key != self.step.key || step.is_read() {
                continue;
            }
            if step.access == Access::Write {
                values.clear();
            }
            values.push(step.value.clone());
        }
        values
    }
}

/// Returns the most severe anomaly that needs no cycle and is not `allowed`.
pub(super) fn find_wrong_read(
    transactions: &[Transaction],
    writers: &Writers<'_>,
    allowed: &[AnomalyKind],
) -> Option<(AnomalyKind, Fact)> {
    let reads = Read::all(transactions);
    let mut found = Vec::new();

    for read in &reads {
        found.extend(check_values(transactions, writers, read));
        for other in &reads {
            found.extend(compare(transactions, read, other));
        }
    }

    found.retain(|(kind, _)| !allowed.contains(kind));
    found.into_iter().min_by_key(|(kind, _)| *kind)
}

/// Checks where the values of a read come from.
fn check_values(
    transactions: &[Transaction],
    writers: &Writers<'_>,
    read: &Read<'_>,
) -> Option<(AnomalyKind, Fact)> {
    let (key, seen) = (&read.step.key, read.step.seen());
    let reader = transactions[read.reader].number;
    let found = |kind, from, text| {
        let label = if from == read.reader { "" } else { "wr" };
        let to = read.reader;
        Some((
            kind,
            Fact {
                from,
                to,
                label,
                text,
            },
        ))
    };

    let own = read.own_values(transactions);
    let Some(foreign) = seen.strip_suffix(own.as_slice()) else {
        let text = format!("T{reader}'s read of key {key} does not end with its own writes");
        return found(AnomalyKind::OwnWrite, read.reader, text);
    };

    for (index, value) in foreign.iter().enumerate() {
        let start = format!("T{reader} reads {value} from key {key}");
        let Some(writer) = writers.of(key, value) else {
            let text = format!("{start}, but no transaction writes this value");
            return found(AnomalyKind::UnwrittenValue, read.reader, text);
        };

        let transaction = &transactions[writer];
        let number = transaction.number;
        let writes = transaction.writes().filter(|write| write.key == *key);
        let writes = Vec::from_iter(writes.map(|write| &write.value));

        if seen[index + 1..].contains(value) {
            let text = format!("{start} twice, but T{number} appends it once");
            return found(AnomalyKind::DuplicateElement, writer, text);
        }
        if writer == read.reader {
            let text = format!("{start}, but writes this value only later");
            return found(AnomalyKind::OwnWrite, writer, text);
        }
        if !transaction.status.may_commit() {
            let text = format!("{start}, but its writer T{number} has not committed");
            return found(AnomalyKind::AbortedRead, writer, text);
        }
        if own.is_empty() && index + 1 == foreign.len() && writes.last() != Some(&value) {
            let text = format!("{start}, but not T{number}'s last write to this key");
            return found(AnomalyKind::IntermediateRead, writer, text);
        }

        let mut earlier = writes.iter().take_while(|write| **write != value);
        if read.step.access == Access::List
            && let Some(missing) = earlier.find(|write| !seen[..index].contains(write))
        {
            let text = format!("{start}, but not the {missing} that T{number} appends before it");
            return found(AnomalyKind::PartialWrite, writer, text);
        }
    }
    None
}

/// Checks that one of two lists is a prefix of the other.
fn compare(
    transactions: &[Transaction],
    one: &Read<'_>,
    other: &Read<'_>,
) -> Option<(AnomalyKind, Fact)> {
    if one.step.access != Access::List || one.step.key != other.step.key {
        return None;
    }

    let mut pairs = one.step.seen().iter().zip(other.step.seen());
    let (first, second) = pairs.find(|(first, second)| first != second)?;
    let text = format!(
        "T{} and T{} read lists from key {} that diverge: one continues with {first}, and the \
         other with {second}",
        transactions[one.reader].number, transactions[other.reader].number, one.step.key
    );

    let fact = Fact {
        from: one.reader,
        to: other.reader,
        label: "",
        text,
    };
    Some((AnomalyKind::DivergingReads, fact))
}
