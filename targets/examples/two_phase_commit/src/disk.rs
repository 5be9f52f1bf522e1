//! Disk contents: the transaction manager's and resource managers' logs.

use modelfuzz::Durable;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// A resource manager is prepared to commit a transaction.
    Prepared(u64),
    /// A resource manager committed a transaction.
    Committed(u64),
    /// A resource manager aborted a transaction.
    Aborted(u64),
    /// The transaction manager decided to commit a transaction.
    Decided(u64),
    /// The transaction manager no longer needs a transaction, because all resource managers
    /// acknowledged it.
    Forgotten(u64),
    /// The transaction manager removed all its commits. Only an injected bug writes this record.
    Cleared,
}

/// A resource manager's state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ledger {
    /// The in-doubt transaction. It holds the resource manager's locks, so all others are refused
    /// until its outcome is known.
    pub doubt: Option<u64>,
    /// The committed transactions, in order.
    pub committed: Vec<u64>,
    /// The aborted transactions.
    pub aborted: Vec<u64>,
}

/// The transaction manager's state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decisions {
    /// The committed transactions that the manager still needs.
    pub commits: Vec<u64>,
    /// The number of transactions that were ever committed.
    pub count: u64,
}

/// The contents of a disk. Each node uses one of the two fields.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// The transaction manager's state.
    pub decisions: Decisions,
    /// A resource manager's state.
    pub ledger: Ledger,
}

impl Durable for Contents {
    type Write = Record;

    fn apply(&mut self, record: &Record) {
        self.ledger.apply(*record);
        self.decisions.apply(*record);
    }
}

impl Ledger {
    /// Updates the state from a record.
    pub fn apply(&mut self, record: Record) {
        match record {
            Record::Prepared(txn) => self.doubt = Some(txn),
            Record::Committed(txn) => {
                self.committed.push(txn);
                self.resolve(txn);
            }
            Record::Aborted(txn) => {
                self.aborted.push(txn);
                self.resolve(txn);
            }
            Record::Decided(_) | Record::Forgotten(_) | Record::Cleared => {}
        }
    }

    /// Records that the resource manager no longer waits for a transaction.
    fn resolve(&mut self, txn: u64) {
        if self.doubt == Some(txn) {
            self.doubt = None;
        }
    }
}

impl Decisions {
    /// Updates the state from a record.
    pub fn apply(&mut self, record: Record) {
        match record {
            Record::Decided(txn) => {
                self.commits.push(txn);
                self.count += 1;
            }
            Record::Forgotten(txn) => self.commits.retain(|commit| *commit != txn),
            Record::Cleared => self.commits.clear(),
            Record::Prepared(_) | Record::Committed(_) | Record::Aborted(_) => {}
        }
    }
}
