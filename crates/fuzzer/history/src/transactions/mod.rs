//! Checks transactions against an isolation level.
//!
//! The level's spec decides the verdict, using the same search as for other calls. The dependency
//! graph only names the anomaly in a rejected history.

mod anomaly;
mod cycles;
mod examples;
mod reads;
mod reduction;
mod sessions;
mod suspects;
mod transaction;

use std::collections::BTreeSet;

use modelfuzz_core::operation::Operation;
use modelfuzz_core::{Api, ApiSpec};

pub use anomaly::{Anomaly, AnomalyKind, Fact};
pub(super) use sessions::{Role, can_end_transaction, has_committed_write, join, session};
pub use transaction::{Access, Statement, Status, Transaction};

use super::checker::Group;
use super::likely_order::Values;
use super::search::Model;
use super::{ApiError, Call, Checker, Explanation, Verdict};
use cycles::Relevant;
use reduction::{Writers, reduce, select};

/// The built-in isolation specs and their level names, from weakest to strongest.
const LEVELS: [(&str, &str); 4] = [
    ("ReadCommitted", "read committed"),
    ("SnapshotIsolation", "snapshot isolation"),
    ("Serializable", "serializability"),
    ("StrictSerializable", "strict serializability"),
];

/// The work limit for the first search, and for each search that explains a rejection.
const SHORT_LIMIT: u64 = 1_000_000;

/// The work limit for all searches that reduce a rejected history.
const REDUCTION_LIMIT: u64 = 20 * SHORT_LIMIT;

impl Checker {
    /// Checks a whole history. The calls must be sorted by start time.
    pub(super) fn check_all_transactions(&mut self, calls: &[&Call]) -> Result<Verdict, ApiError> {
        let transactions = join(self.api(), calls)?;
        if transactions
            .iter()
            .all(|transaction| transaction.status != Status::Committed)
        {
            return Err(
                ApiError::new("no transaction has committed, so nothing was checked")
                    .with_help("record a `commit` call at the end of each transaction"),
            );
        }
        self.check_transactions(transactions)
    }

    /// Fails if the sessions of a target have no way to commit.
    pub fn check_operations(&self, operations: &[Operation]) -> Result<(), ApiError> {
        let commits = |operation: &Operation| {
            Role::of(self.api(), &operation.name) == Some(Role::Commit)
                && !self.api().unchecked.contains(&*operation.name)
        };

        if self.joins_transactions()
            && operations.iter().any(Operation::has_session)
            && !operations.iter().any(commits)
        {
            return Err(ApiError::new(
                "the operations have sessions but no commit, so the API spec would check no \
                 statement",
            )
            .with_help("add a `commit` operation with a `session` argument"));
        }
        Ok(())
    }

    /// Checks the transactions so far.
    pub(super) fn check_transactions(
        &mut self,
        mut transactions: Vec<Transaction>,
    ) -> Result<Verdict, ApiError> {
        // If the store has initial values, a read does not show who has written its value.
        let seen = seen_commits(&transactions);
        if !seen.is_empty() && self.starts_empty() {
            for position in seen {
                transactions[position].status = Status::Seen;
            }
        }

        let mut verdict = self.order_transactions(&transactions, self.limit.min(SHORT_LIMIT))?;
        if verdict == Verdict::Unknown
            && let Some(explanation) = self.check_suspects(&transactions)
        {
            return Ok(Verdict::Rejected(explanation));
        }
        if verdict == Verdict::Unknown && self.limit > SHORT_LIMIT {
            verdict = self.order_transactions(&transactions, self.limit)?;
        }

        Ok(match verdict {
            Verdict::Rejected(explanation) => {
                Verdict::Rejected(self.find_anomaly(&transactions, explanation))
            }
            verdict => verdict,
        })
    }

    fn order_transactions(&mut self, all: &[Transaction], limit: u64) -> Result<Verdict, ApiError> {
        let (mut calls, mut values) = (Vec::new(), Vec::new());
        for transaction in all {
            if let Some(call) = transaction.to_call() {
                calls.push(call);
                values.push(values_of(transaction));
            }
        }

        let group = Group {
            calls: calls.iter().collect(),
            has_key: false,
        };
        if self.has_likely_order(&group.calls, &values, limit)? {
            return Ok(Verdict::Accepted);
        }
        self.decide(vec![group], limit)
    }

    /// Returns whether the spec allows transactions, or `None` if a short search cannot tell.
    fn allows(&mut self, transactions: &[Transaction]) -> Option<bool> {
        match self.order_transactions(transactions, SHORT_LIMIT) {
            Ok(Verdict::Accepted) => Some(true),
            Ok(Verdict::Rejected(_)) => Some(false),
            Ok(Verdict::Unknown) | Err(_) => None,
        }
    }

    /// Returns the checker for the level at a position of [`LEVELS`].
    fn level(&mut self, position: usize) -> &mut Checker {
        while self.levels.len() <= position {
            let api = Api::new(ApiSpec::built_in(LEVELS[self.levels.len()].0));
            let mut checker = Checker::new(&api).expect("the built-in specs have no errors");
            checker.work = self.work();
            self.levels.push(checker);
        }
        &mut self.levels[position]
    }

    /// Returns the verdicts of all levels.
    fn compare_levels(&mut self, all: &[Transaction]) -> Vec<(&'static str, Option<bool>)> {
        let mut levels: Vec<(_, Option<bool>)> = Vec::new();
        for (position, (_, name)) in LEVELS.into_iter().enumerate() {
            let verdict = match levels.last() {
                Some((_, Some(false))) => Some(false),
                _ => self.level(position).allows(all),
            };
            levels.push((name, verdict));
        }
        levels
    }

    /// Returns whether the spec would allow the transactions if they all overlapped.
    fn depends_on_time(&mut self, all: &[Transaction]) -> bool {
        let mut overlapping = all.to_vec();
        for transaction in &mut overlapping {
            (transaction.called, transaction.returned) = (0, Some(1));
            transaction.is_in_session = false;
        }
        self.allows(&overlapping) == Some(true)
    }

    /// Returns the anomalies whose examples the spec accepts.
    fn allowed_anomalies(&mut self) -> Vec<AnomalyKind> {
        if let Some(known) = &self.allowed_anomalies {
            return known.clone();
        }

        let mut allowed = Vec::new();
        for (kind, example) in examples::all() {
            if self.allows(&example) == Some(true) {
                allowed.push(kind);
            }
        }
        self.allowed_anomalies.insert(allowed).clone()
    }

    /// Returns whether the store is initially empty, as the levels and the names assume.
    fn starts_empty(&mut self) -> bool {
        self.free_memory();
        let empty = ("store".to_owned(), "<<>>".to_owned());

        let mut states = self.model.initial().iter();
        states.all(|state| {
            self.model
                .variables(self.model.state(*state))
                .contains(&empty)
        })
    }

    /// Adds the anomaly to the explanation of rejected transactions.
    fn find_anomaly(
        &mut self,
        all: &[Transaction],
        mut explanation: Box<Explanation>,
    ) -> Box<Explanation> {
        let mut anomaly = Anomaly::default();
        if self.starts_empty() {
            anomaly.levels = self.compare_levels(all);
            if let Some(shorter) = self.add_transactions(all, &mut anomaly) {
                explanation = shorter;
            }
        }

        explanation.anomaly = Some(anomaly);
        explanation
    }

    /// Reduces the history, describes what remains in `anomaly`, and returns its explanation.
    fn add_transactions(
        &mut self,
        all: &[Transaction],
        anomaly: &mut Anomaly,
    ) -> Option<Box<Explanation>> {
        let writers = Writers::new(all)?;

        // Reducing against the weakest level that rejects the history preserves its worst anomaly.
        // However, a real-time spec may allow that anomaly.
        let needs_time = self.depends_on_time(all);
        let mut verdicts = anomaly.levels.iter().map(|(_, verdict)| *verdict);
        let weakest = verdicts.position(|verdict| verdict == Some(false) && !needs_time);

        let work_limit = self.work.get() + REDUCTION_LIMIT;
        let kept = reduce(all, &writers, |some| {
            if self.work.get() > work_limit {
                return None;
            }

            let keeps_worst =
                weakest.is_none_or(|level| self.level(level).allows(some) == Some(false));
            Some(keeps_worst && self.allows(some) == Some(false))
        });
        let reduced = select(all, &writers, &kept);
        let Ok(Verdict::Rejected(explanation)) = self.order_transactions(&reduced, SHORT_LIMIT)
        else {
            return None;
        };

        let relevant = Relevant {
            allowed: &self.allowed_anomalies(),
            needs_time,
            consistency: self.api().consistency,
        };
        anomaly.transactions = kept.iter().map(|position| all[*position].clone()).collect();
        name(&reduced, relevant, anomaly);

        // A long history can be too hard for a level that rejects a part of it.
        for (position, (_, verdict)) in anomaly.levels.iter_mut().enumerate() {
            if verdict.is_none() && self.level(position).allows(&reduced) == Some(false) {
                *verdict = Some(false);
            }
        }
        Some(explanation)
    }
}

/// Returns the positions of the transactions with reads and an unknown outcome that must have
/// committed, because a committed transaction has seen their writes.
fn seen_commits(all: &[Transaction]) -> BTreeSet<usize> {
    let has_unchecked_reads = |transaction: &Transaction| {
        transaction.status == Status::Unknown && transaction.steps.iter().any(Statement::is_read)
    };

    let mut seen = BTreeSet::new();
    if !all.iter().any(has_unchecked_reads) {
        return seen;
    }
    let Some(writers) = Writers::new(all) else {
        return seen;
    };

    let mut readers = Vec::from_iter(all.iter().filter(|one| one.status == Status::Committed));
    while let Some(reader) = readers.pop() {
        for step in &reader.steps {
            for value in step.seen() {
                if let Some(writer) = writers.of(&step.key, value)
                    && has_unchecked_reads(&all[writer])
                    && seen.insert(writer)
                {
                    readers.push(&all[writer]);
                }
            }
        }
    }
    seen
}

/// Fills in the anomaly's kind and facts from a reduced history.
fn name(reduced: &[Transaction], relevant: Relevant<'_>, anomaly: &mut Anomaly) {
    let writers = Writers::new(reduced).expect("the whole history has no value twice");

    if let Some((kind, fact)) = reads::find_wrong_read(reduced, &writers, relevant.allowed) {
        (anomaly.kind, anomaly.facts) = (Some(kind), vec![fact]);
    } else if let Some((kind, facts)) = cycles::find_cycle(reduced, &writers, relevant) {
        (anomaly.kind, anomaly.facts) = (Some(kind), facts);
    }
}

fn values_of(transaction: &Transaction) -> Values<'_> {
    let mut values = Values::default();
    for write in transaction.writes() {
        values.written.push((Some(&write.key), &write.value));
    }
    for (_, read) in transaction.checked_reads() {
        let seen = read.seen().iter().map(|value| (Some(&read.key), value));
        values.seen.extend(seen);
    }
    values
}
