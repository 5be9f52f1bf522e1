//! Counts the calls of each operation and their outcomes.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::oracle::OracleKind;
use modelfuzz_core::trace::{Event, Fields, Value, call_number};
use modelfuzz_core::{Options, Runtime};
use modelfuzz_tla::hash::Map;
use serde::{Deserialize, Serialize};

use crate::execution::Execution;
use crate::verdict::{Ledger, percent};

/// The success rate, in per cent, below which an operation triggers a warning.
const RARE_PERCENT: u64 = 10;

/// The minimum number of calls before a low success rate triggers a warning.
const MIN_CALLS: u64 = 20;

/// The number of such operations above which they share one warning.
const MAX_WARNINGS: usize = 5;

/// The number of operations above which the table omits those that were never called.
const MAX_IDLE_ROWS: usize = 60;

/// Caps on the number and length of an operation's distinct errors. An error may contain a random
/// name and so differ on every call.
const MAX_ERRORS: usize = 256;
const MAX_ERROR_CHARS: usize = 80;

/// The calls of all operations.
#[derive(Debug)]
pub(super) struct CallCounts {
    /// The declared operations, and then the other operations in the order of their first calls.
    operations: Vec<Counts>,
    /// The operation index of each counted call that is still pending.
    open: Map<u64, usize>,
    /// The checks of the stable phase that have run.
    checks: BTreeSet<String>,
    /// Whether the table says which checks have covered each operation. Only servers have
    /// checks that differ between operations.
    shows_checks: bool,
    /// See [`Profile::call_filter`](modelfuzz_core::Profile::call_filter).
    call_filter: Option<&'static str>,
}

/// The calls of one operation.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Counts {
    name: String,
    /// Whether schedulers draw the operation.
    is_drawn: bool,
    /// The checks that have covered the operation.
    checks: Vec<String>,
    /// Whether a call has returned more than an acknowledgement.
    has_result: bool,
    called: u64,
    succeeded: u64,
    failed: u64,
    /// The number of calls with the `Unknown` event. Calls without any outcome are unknown as well.
    reported_unknown: u64,
    /// The count and the first example of each error. The key is the error without its digits.
    errors: BTreeMap<String, (u64, String)>,
}

/// How the calls of one operation went.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationTotals {
    /// The operation's name.
    pub name: String,
    /// The number of calls, excluding those in the stable phase.
    pub called: u64,
    /// The number of these calls that returned a result.
    pub succeeded: u64,
    /// The number of these calls that definitely had no effect. The rest have an unknown outcome.
    pub failed: u64,
    /// The most frequent error, followed by its count in parentheses.
    pub error: Option<String>,
}

impl CallCounts {
    pub fn new(execution: &Execution, options: &Options) -> CallCounts {
        let profile = execution.profile();
        let has_model = execution.model().is_some() && !profile.has_generic_spec;
        let has_spec = has_model && options.oracles.has(OracleKind::Conformance);
        let api = profile
            .api
            .as_ref()
            .filter(|api| api.is_checked(options.oracles));
        let operations = profile.operations.iter().map(|operation| {
            let has_api = api.is_some_and(|api| !api.unchecked.contains(&*operation.name));
            let specs = [has_api.then_some("API spec"), has_spec.then_some("spec")];
            Counts {
                name: operation.name.to_string(),
                is_drawn: operation.weight > 0,
                checks: specs.into_iter().flatten().map(str::to_owned).collect(),
                ..Counts::default()
            }
        });

        CallCounts {
            operations: operations.collect(),
            open: Map::default(),
            checks: BTreeSet::new(),
            shows_checks: execution.runtime == Runtime::Processes,
            call_filter: profile.call_filter,
        }
    }

    pub fn operations(&self) -> Vec<OperationTotals> {
        let used = self.operations.iter();
        let used = used.filter(|counts| counts.is_drawn || counts.called > 0);
        used.map(|counts| OperationTotals {
            name: counts.name.clone(),
            called: counts.called,
            succeeded: counts.succeeded,
            failed: counts.failed,
            error: counts.most_frequent_error(),
        })
        .collect()
    }

    pub fn into_counts(self) -> Vec<Counts> {
        self.operations
    }

    /// Adds the calls of another process.
    pub fn merge(&mut self, others: Vec<Counts>) {
        for other in others {
            let Some(own) = self.operations.iter_mut().find(|it| it.name == other.name) else {
                self.operations.push(other);
                continue;
            };

            own.has_result |= other.has_result;
            own.called += other.called;
            own.succeeded += other.succeeded;
            own.failed += other.failed;
            own.reported_unknown += other.reported_unknown;
            for (key, (count, text)) in other.errors {
                own.errors.entry(key).or_insert((0, text)).0 += count;
            }
        }
    }

    /// Starts an execution.
    pub fn begin(&mut self) {
        self.open.clear();
    }

    /// Counts an `observe Called` event.
    pub fn add_call(&mut self, event: &Event) {
        let Some(Value::Str(name) | Value::Constant(name)) = event.field("operation") else {
            return;
        };

        let known = self.operations.iter().position(|known| known.name == *name);
        let position = known.unwrap_or_else(|| {
            self.operations.push(Counts {
                name: name.to_string(),
                ..Counts::default()
            });
            self.operations.len() - 1
        });

        self.operations[position].called += 1;
        self.open.insert(call_number(event), position);
    }

    /// Notes that an open call is about to return a result that could be wrong. Returns the bit of its operation.
    pub fn add_result(&mut self, event: &Event) -> u64 {
        let Some(&position) = self.open.get(&call_number(event)) else {
            return 0;
        };
        self.operations[position].has_result = true;
        1_u64.unbounded_shl(position as u32)
    }

    /// Lists the operations that have returned such a result.
    pub fn with_results(&self) -> impl Iterator<Item = &str> {
        let found = self.operations.iter().filter(|counts| counts.has_result);
        found.map(|counts| &*counts.name)
    }

    /// Counts a call's first outcome. `name` is the observation's name.
    pub fn add_outcome(&mut self, name: &str, event: &Event) {
        if !matches!(name, "Returned" | "Failed" | "Unknown") {
            return;
        }
        let Some(position) = self.open.remove(&call_number(event)) else {
            return;
        };

        let counts = &mut self.operations[position];
        match name {
            "Returned" => return counts.succeeded += 1,
            "Failed" => counts.failed += 1,
            _ => counts.reported_unknown += 1,
        }
        match event.field("error") {
            Some(Value::Str(text)) => counts.add_error(text),
            Some(value) => counts.add_error(&value.to_string()),
            None => {}
        }
    }

    /// Counts the event of a finished check in the stable phase.
    pub fn add_check(&mut self, event: &Event) {
        let Some(Value::Str(check)) = event.field("check") else {
            return;
        };
        let check = check.to_string();

        let names = Fields(&event.fields).read::<Vec<String>>("operations");
        for name in names.expect("a check lists its operations") {
            let mut operations = self.operations.iter_mut();
            if let Some(counts) = operations.find(|known| known.name == name)
                && !counts.checks.contains(&check)
            {
                counts.checks.push(check.clone());
            }
        }

        self.checks.insert(check);
    }

    /// Returns a table with a row for each operation, or an empty string if there is no operation.
    pub fn text(&self, ledger: &Ledger) -> String {
        if self.operations.is_empty() {
            return String::new();
        }

        let mut all = Counts::default();
        for counts in &self.operations {
            all.called += counts.called;
            all.succeeded += counts.succeeded;
            all.failed += counts.failed;
        }

        let names = self.operations.iter().map(|counts| counts.name.len());
        let width = names.fold("operation".len(), usize::max);
        let checks = self.check_column(ledger);
        let mut text = format!(
            "{:width$} {:>9} {:>15} {:>9} {:>9}  {}most frequent error\n",
            "operation", "called", "succeeded", "failed", "unknown", checks[0]
        );
        for (counts, checks) in self.operations.iter().zip(&checks[1..]) {
            if counts.called > 0 || self.operations.len() <= MAX_IDLE_ROWS {
                text += &counts.row(width, checks);
            }
        }

        text += &format!(
            "{} of {} calls succeeded ({}), {} failed, {} had an unknown outcome\n",
            all.succeeded,
            all.called,
            percent(all.succeeded, all.called),
            all.failed,
            all.unknown()
        );
        for check in &self.checks {
            if let Some(tally) = ledger.tallies.get(check) {
                text += &format!("the `{check}` check: {}\n", ledger.evidence(tally));
            }
        }
        text
    }

    /// Returns the padded heading and cells of the column with the checks.
    fn check_column(&self, ledger: &Ledger) -> Vec<String> {
        let mut cells = vec!["checked by".to_owned()];
        for counts in &self.operations {
            // A comparison has covered nothing unless it has seen a write, and has depended on this operation.
            let lacks = |name: String| ledger.tallies.get(&name).is_some_and(|it| it.held == 0);
            let mut checks = counts.checks.clone();
            checks.retain(|check| {
                let is_comparison = self.checks.contains(check);
                !(lacks(format!("{check}/read-after-write"))
                    || is_comparison && lacks(format!("effect/{}", counts.name)))
            });

            cells.push(match &checks[..] {
                [] => "crashes only".to_owned(),
                checks => checks.join(", "),
            });
        }

        let width = cells.iter().map(String::len).fold(0, usize::max);
        for cell in &mut cells {
            *cell = if self.shows_checks {
                format!("{cell:width$}  ")
            } else {
                String::new()
            };
        }
        cells
    }

    /// Returns a warning for each operation that almost never succeeds.
    pub fn rare_successes(&self) -> Vec<String> {
        let mut rare = Vec::from_iter(&self.operations);
        rare.retain(|counts| {
            counts.called >= MIN_CALLS && 100 * counts.succeeded < RARE_PERCENT * counts.called
        });
        if rare.len() > MAX_WARNINGS {
            let names = Vec::from_iter(rare.iter().map(|counts| one_line(&counts.name)));
            return vec![format!(
                "under {RARE_PERCENT} % of the calls to these operations succeeded, so the run says \
                 little about them: {}{}",
                names.join(", "),
                self.refusal_help(&rare)
            )];
        }

        let mut warnings = Vec::new();
        for counts in rare {
            let mut warning = format!(
                "only {} of {} calls to `{}` succeeded, so the run says little about this \
                 operation",
                counts.succeeded,
                counts.called,
                one_line(&counts.name)
            );
            if let Some(error) = counts.most_frequent_error() {
                warning += &format!("; its most frequent error is: {error}");
            }
            warnings.push(warning + &self.refusal_help(&[counts]));
        }
        warnings
    }

    /// Returns advice for the end of a warning, if the nodes have refused most calls to one of these
    /// operations and could avoid them.
    fn refusal_help(&self, operations: &[&Counts]) -> String {
        let is_refused = operations.iter().any(|it| 2 * it.failed > it.called);
        match self.call_filter {
            Some(name) if is_refused => format!(
                "; if a node can tell that it would refuse a call, return false from `{name}`"
            ),
            _ => String::new(),
        }
    }

    /// Returns a warning if schedulers draw operations that were never called.
    pub fn never_called(&self) -> Option<String> {
        let mut names = Vec::new();
        for counts in &self.operations {
            if counts.is_drawn && counts.called == 0 {
                names.push(counts.name.as_str());
            }
        }

        if names.is_empty() {
            return None;
        }
        Some(format!(
            "these operations were never called: {}; a call needs a node that accepts it, any \
             earlier results its arguments depend on, and an execution that selects its group",
            names.join(", ")
        ))
    }
}

impl Counts {
    fn unknown(&self) -> u64 {
        self.called - self.succeeded - self.failed
    }

    fn add_error(&mut self, error: &str) {
        // Most errors are repeated verbatim, and counting those needs no allocation.
        if let Some((count, _)) = self.errors.get_mut(error) {
            *count += 1;
            return;
        }

        // `MOVED 3999 127.0.0.1:7001` and `MOVED 12 127.0.0.1:7002` are the same error.
        let text = one_line(error);
        let key = text.replace(|c: char| c.is_ascii_digit(), "");

        if self.errors.len() < MAX_ERRORS || self.errors.contains_key(&key) {
            self.errors.entry(key).or_insert((0, text)).0 += 1;
        }
    }

    /// Returns the error with its count. A call without an outcome counts as `no reply`.
    fn most_frequent_error(&self) -> Option<String> {
        let no_reply = (self.unknown() - self.reported_unknown, "no reply");
        let errors = self.errors.values().map(|(count, text)| (*count, &**text));

        let (count, text) = errors.fold(no_reply, std::cmp::max);
        (count > 0).then(|| format!("{text} ({count})"))
    }

    fn row(&self, width: usize, checks: &str) -> String {
        let row = format!(
            "{:width$} {:>9} {:>9} {:>5} {:>9} {:>9}  {checks}{}",
            one_line(&self.name),
            self.called,
            self.succeeded,
            percent(self.succeeded, self.called),
            self.failed,
            self.unknown(),
            self.most_frequent_error().unwrap_or_default()
        );
        format!("{}\n", row.trim_end())
    }
}

/// Truncates a string from the system and strips terminal control characters.
fn one_line(text: &str) -> String {
    let characters = text.trim().chars().take(MAX_ERROR_CHARS);
    characters
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
