//! The verdict on a run. A pass needs evidence for every [`Obligation`].
//!
//! A [`Ledger`] counts what became of each obligation. [`Tally::verdict`] judges these counts, for
//! both the table in reports and the exit code. A check that reports nothing comes out as unknown.

mod messages;
pub(crate) mod obligations;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use modelfuzz_core::obligation::{Checked, Need, Obligation, Waiver};
use serde::{Deserialize, Serialize};

use crate::failure::{Failure, Signature};

pub use messages::describe_waivers;
pub(crate) use messages::{MIN_EXECUTIONS, percent};

/// The number of executions after which a working setup should have met an obligation.
const SOON: u64 = 20;
const EVENTUALLY: u64 = 1000;

/// The number of executions from which a search must meet the obligations with [`Need::Rarely`].
const RARELY: u64 = 200;

/// How much a command promises to check, from least to most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Only the given schedules, so only undecided checks count.
    Schedules,
    /// A sample that may be too short, so only gaps in the setup count.
    Sample,
    /// Every obligation.
    Search,
}

/// The verdict on one obligation. The variants are in order of urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// An execution has failed.
    Violated,
    /// The obligation never held, or was undecided at least as often as it held. For
    /// [`Need::Always`], once is enough.
    Unknown,
    /// The same, for an optional obligation.
    NeverHeld,
    /// The same, for an obligation that the user has waived.
    Waived,
    /// There is evidence.
    Passed,
}

/// An obligation with the number of executions for each outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// What is counted.
    #[serde(with = "ObligationFields")]
    pub obligation: Obligation,
    /// The reason of the waiver that covers it, if any.
    pub waiver: Option<String>,
    /// See [`Checked::Held`].
    pub held: u64,
    /// See [`Checked::Skipped`].
    pub skipped: u64,
    /// See [`Checked::Undecided`].
    pub undecided: u64,
    /// See [`Ledger::add_failures`].
    pub violated: u64,
    /// Why it was last undecided or, if it never was, last skipped.
    pub reason: String,
    /// The number of the last execution that was counted.
    pub last_execution: u64,
}

impl Tally {
    /// Judges the counts.
    pub fn verdict(&self) -> Verdict {
        let has_doubt = self.obligation.need == Need::Always && self.undecided > 0;

        if self.violated > 0 {
            Verdict::Violated
        } else if self.held > self.undecided && !has_doubt {
            Verdict::Passed
        } else if self.waiver.is_some() {
            Verdict::Waived
        } else if self.obligation.need == Need::Optional {
            Verdict::NeverHeld
        } else {
            Verdict::Unknown
        }
    }

    /// Returns whether a longer run is unlikely to provide the evidence.
    fn is_beyond_setup(&self, executions: u64) -> bool {
        let enough = match self.obligation.need {
            Need::Always | Need::Soon => SOON,
            Need::Eventually | Need::Rarely | Need::Optional | Need::Impossible => EVENTUALLY,
        };
        self.obligation.obstacle.is_some() || self.undecided > 0 || executions >= enough
    }
}

/// The evidence of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// The number of executions that have begun.
    pub executions: u64,
    /// The obligations by name.
    pub tallies: BTreeMap<String, Tally>,
    /// The reason for each waiver, by its pattern.
    pub waivers: BTreeMap<String, String>,
}

impl Ledger {
    /// Starts without any evidence.
    pub fn new(obligations: Vec<Obligation>, waivers: &[Waiver]) -> Ledger {
        let mut ledger = Ledger::default();
        for Waiver { pattern, reason } in waivers {
            ledger.waivers.insert(pattern.clone(), reason.clone());
        }
        for obligation in obligations {
            ledger.declare(obligation);
        }
        ledger
    }

    /// Adds an obligation, unless one with its name exists.
    pub(crate) fn declare(&mut self, obligation: Obligation) -> &mut Tally {
        let waiver = self.each_waiver().find(|it| it.covers(&obligation.name));
        let entry = self.tallies.entry(obligation.name.clone());
        entry.or_insert(Tally {
            obligation,
            waiver: waiver.map(|waiver| waiver.reason),
            held: 0,
            skipped: 0,
            undecided: 0,
            violated: 0,
            reason: String::new(),
            last_execution: 0,
        })
    }

    fn each_waiver(&self) -> impl Iterator<Item = Waiver> {
        let waivers = self.waivers.iter();
        waivers.map(|(pattern, reason)| Waiver::new(pattern, reason))
    }

    /// Counts an obligation's first outcome in the current execution. Checks may also report on
    /// parts that the setup does not claim, which are ignored.
    pub(crate) fn record(&mut self, name: &str, checked: &Checked) {
        let Some(tally) = self.tallies.get_mut(name) else {
            return;
        };
        if std::mem::replace(&mut tally.last_execution, self.executions) == self.executions {
            return;
        }

        match checked {
            Checked::Held => tally.held += 1,
            Checked::Skipped(reason) => {
                tally.skipped += 1;
                if tally.undecided == 0 {
                    tally.reason.replace_range(.., reason);
                }
            }
            Checked::Undecided(reason) => {
                tally.undecided += 1;
                tally.reason.replace_range(.., reason);
            }
        }
    }

    /// Counts the executions that failed with a signature, for a report.
    pub fn add_failures(&mut self, signature: &Signature, count: u64) {
        let name = obligations::violated_by(signature);
        let obligation = Obligation::new(name, Need::Optional, "the check passes", "");
        self.declare(obligation).violated += count;
    }

    /// Adds the evidence of another job with the same setup.
    pub fn merge(&mut self, other: Ledger) {
        self.executions += other.executions;

        for other in other.tallies.into_values() {
            let tally = self.declare(other.obligation);
            if other.undecided > 0 || tally.reason.is_empty() {
                tally.reason = other.reason;
            }
            tally.held += other.held;
            tally.skipped += other.skipped;
            tally.undecided += other.undecided;
            tally.violated += other.violated;
        }
    }

    /// Returns whether there is evidence for the obligation with this name.
    pub fn has_passed(&self, name: &str) -> bool {
        let tally = self.tallies.get(name);
        tally.is_some_and(|tally| tally.verdict() == Verdict::Passed)
    }

    /// Returns whether a waiver covers a failure that [is undecided](Failure::is_undecided).
    pub fn waives(&self, undecided: &Failure) -> bool {
        let name = undecided.obligation.as_deref();
        name.is_some_and(|name| self.each_waiver().any(|waiver| waiver.covers(name)))
    }

    /// Lists the obligations that keep a command from passing.
    pub fn gaps(&self, scope: Scope) -> Vec<&Tally> {
        let mut gaps = Vec::from_iter(self.tallies.values());
        gaps.retain(|tally| {
            let is_exempt = tally.obligation.need == Need::Rarely && self.executions < RARELY;
            let is_unknown = tally.verdict() == Verdict::Unknown && !is_exempt;
            match scope {
                Scope::Schedules => tally.undecided > 0 && tally.waiver.is_none(),
                Scope::Sample => is_unknown && tally.is_beyond_setup(self.executions),
                Scope::Search => is_unknown,
            }
        });
        gaps
    }
}

/// Mirrors [`Obligation`], so that `core` need not wait for serde's macros to compile.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Obligation")]
struct ObligationFields {
    name: String,
    claim: String,
    help: String,
    #[serde(with = "NeedNames")]
    need: Need,
    obstacle: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Need")]
enum NeedNames {
    Always,
    Soon,
    Eventually,
    Rarely,
    Optional,
    Impossible,
}

/// Rejects a waiver that gives no reason.
pub(crate) fn check_waivers(waivers: &[Waiver]) -> Result<(), String> {
    match waivers.iter().find(|it| it.reason.trim().is_empty()) {
        Some(waiver) => Err(format!(
            "the waiver for `{}` has no reason: say why this gap is acceptable",
            waiver.pattern
        )),
        None => Ok(()),
    }
}
