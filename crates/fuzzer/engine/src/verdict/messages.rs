//! Explains what a run has left unchecked.
//!
//! ```text
//! unknown: this setup does not check `api/read-after-write`
//!   no execution showed that a result is checked after a write
//!   help: make sure that a write and a read are enabled and succeed
//! ```

use std::collections::BTreeMap;

use modelfuzz_conformance::failures::UNDECIDED_PREFIX;
use modelfuzz_core::obligation::Need;
use modelfuzz_core::system::Control;

use super::obligations::{
    ACTIVITY, ASSERTION_PREFIX, CALLS, CONFORMANCE, EXECUTIONS, GOAL_PREFIX, LIVELOCK,
    STATE_PREFIX, STEP, check_of,
};
use super::{Ledger, Scope, Tally, Verdict};
use crate::failure::Signature;

/// The minimum number of executions before a high rate or an absence triggers a warning.
pub(crate) const MIN_EXECUTIONS: u64 = 10;

/// The number of obligations that one line names.
const MAX_NAMES: usize = 6;

const SHORTER_SCHEDULES: &str =
    "use shorter schedules, with `.max_choices(n)` in a test or --max-choices in the CLI";

const WAIVER_NOTE: &str = "note: to accept a gap, waive it: see docs/guides/verdicts.md\n";

impl Ledger {
    /// Describes the first mistake in the setup that is not waived, if any.
    pub fn mistake(&self) -> Option<String> {
        let mut tallies = self.tallies.values();
        let tally =
            tallies.find(|it| it.obligation.need == Need::Impossible && it.waiver.is_none())?;

        Some(format!(
            "{}\nhelp: {}\nnote: if this is intended, waive `{}`: see docs/guides/verdicts.md",
            self.evidence(tally),
            tally.obligation.help,
            plain(&tally.obligation.name)
        ))
    }

    /// Explains why a command without failures has the verdict "unknown", in whole lines. Returns
    /// `None` if it passes.
    pub fn unknown(&self, scope: Scope) -> Option<String> {
        let mut gaps = self.gaps(scope);
        if gaps.is_empty() {
            return None;
        }

        // Each of these explains most other gaps.
        let is_root = |gap: &&Tally| match &*gap.obligation.name {
            EXECUTIONS => gap.skipped > 0,
            name => {
                [CALLS, ACTIVITY, LIVELOCK].contains(&name) || name.starts_with(UNDECIDED_PREFIX)
            }
        };
        if gaps.iter().any(is_root) {
            // A message also seems to have no effect if its receiver reports nothing.
            let is_idle = gaps.iter().any(|it| it.obligation.name == ACTIVITY);
            let is_silent = |name: &str| name == STEP || name.starts_with(STATE_PREFIX);
            gaps.retain(|it| is_root(it) || is_idle && is_silent(&it.obligation.name));
        }

        let mut text = String::new();
        for group in group_by_remedy(&gaps) {
            let (first, names) = (group[0], list(&group));
            let mut help = first.obligation.help.clone();

            text += &if first.undecided > 0 {
                if first.obligation.need != Need::Always {
                    help = SHORTER_SCHEDULES.to_owned();
                }
                format!("unknown: modelfuzz could not decide {names}\n")
            } else if first.obligation.name.starts_with(GOAL_PREFIX) {
                format!("unknown: the search did not reach {names}\n")
            } else if first.is_beyond_setup(self.executions) {
                format!("unknown: this setup does not check {names}\n")
            } else {
                help.insert_str(0, "run longer; if that does not help, ");
                format!("unknown: the run was too short to check {names}\n")
            };

            let example = if group.len() > 1 { "the first: " } else { "" };
            text += &format!("  {example}{}\n  help: {help}\n", self.evidence(first));
        }
        Some(text + WAIVER_NOTE)
    }

    /// Says what an obligation's verdict is based on.
    pub fn evidence(&self, tally: &Tally) -> String {
        let share = |count| match self.executions {
            1 => "in the only execution".to_owned(),
            all => format!("in {count} of {all} executions"),
        };

        let mut parts = Vec::new();
        if tally.violated > 0 {
            return format!("failed {}", share(tally.violated));
        }
        if tally.held > 0 {
            parts.push(format!("held {}", share(tally.held)));
        }

        if tally.undecided > 0 {
            parts.push(format!(
                "undecided {}: {}",
                share(tally.undecided),
                tally.reason
            ));
        } else if let Some(obstacle) = &tally.obligation.obstacle {
            parts.push(obstacle.clone());
        } else if tally.skipped > 0 {
            parts.push(format!(
                "skipped {}: {}",
                share(tally.skipped),
                tally.reason
            ));
        } else if tally.held == 0 {
            parts.push(format!(
                "no execution showed that {}",
                tally.obligation.claim
            ));
        }
        plain(&parts.join("; "))
    }

    /// Like [`Ledger::unknown`], for a single schedule that once failed. The check behind its signature
    /// must have held, and so must the failure's further obligation.
    pub fn unknown_replay(&self, signature: &str, obligation: Option<&str>) -> Option<String> {
        let check = match Signature::parse(signature) {
            Some(signature) => check_of(&signature),
            None => signature.to_owned(),
        };

        // The spec cannot reject what a node no longer reports.
        let is_of_spec = check == CONFORMANCE || check.starts_with("property/");
        let gaps = self
            .gaps(Scope::Search)
            .into_iter()
            .map(|gap| &*gap.obligation.name);
        let silent = gaps.filter(|name| is_of_spec && name.starts_with(STATE_PREFIX));

        let mut needed = [&*check].into_iter().chain(obligation).chain(silent);
        let Some(name) = needed.find(|name| !self.has_passed(name)) else {
            return self.unknown(Scope::Schedules);
        };

        let reason = match self.tallies.get(name) {
            Some(tally) => self.evidence(tally),
            None => "the current setup and options do not have this check".to_owned(),
        };
        Some(format!(
            "unknown: the recorded failure does not occur, but `{}` was not checked\n  {reason}\n",
            plain(name)
        ))
    }

    /// Returns one line for each reason of a waiver and each check that is turned off, and one for the optional
    /// assertions that never held.
    pub fn notes(&self) -> Vec<String> {
        let mut assertions = Vec::new();
        for (name, tally) in &self.tallies {
            if let Some(name) = name.strip_prefix(ASSERTION_PREFIX)
                && tally.verdict() == Verdict::NeverHeld
            {
                assertions.push(format!("{name:?}"));
            }
        }

        let mut lines = Vec::new();
        if !assertions.is_empty() {
            lines.push(format!(
                "assertions that never held: {}",
                assertions.join(", ")
            ));
        }
        for (name, tally) in self.tallies.iter().filter(|(name, _)| !name.contains('/')) {
            if let (Verdict::NeverHeld, Some(reason)) =
                (tally.verdict(), &tally.obligation.obstacle)
            {
                lines.push(format!("`{name}` was not checked: {reason}"));
            }
        }
        lines.extend(describe_waivers(&self.waivers));
        lines
    }

    /// Returns a line that says how much evidence there is, and where it is thinnest.
    pub fn basis(&self) -> Option<String> {
        let mut held = Vec::from_iter(self.tallies.values());
        held.retain(|it| it.verdict() == Verdict::Passed && it.obligation.need != Need::Optional);

        // A control runs only until it is noticed.
        let (controls, others): (Vec<&Tally>, Vec<&Tally>) = held
            .iter()
            .partition(|it| Control::is_name(&it.obligation.name));
        let rarest = others.iter().min_by_key(|it| it.held)?;

        let mut text = format!("evidence for {} obligations", held.len());
        if !controls.is_empty() {
            text += &format!(", {} of them negative controls", controls.len());
        }
        Some(plain(&format!(
            "{text}; the rarest, `{}`, held in {} of {} executions",
            rarest.obligation.name, rarest.held, self.executions
        )))
    }

    /// Returns a line with the gaps that a sample is allowed, if it has any.
    pub fn remaining(&self) -> Option<String> {
        let groups = group_by_remedy(&self.gaps(Scope::Search));
        (!groups.is_empty()).then(|| format!("not checked: {}", list(&groups.concat())))
    }

    /// Warns about executions that were only partly checked, and about waivers that
    /// may be misspelled.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (name, tally) in &self.tallies {
            if tally.undecided > 0 && tally.verdict() == Verdict::Passed && !name.contains('/') {
                let evidence = self.evidence(tally);
                let help = if name == CONFORMANCE {
                    String::new()
                } else {
                    format!("; {SHORTER_SCHEDULES}")
                };
                warnings.push(format!("`{name}` {evidence}{help}"));
            }
        }

        let ended = self
            .tallies
            .get(EXECUTIONS)
            .map_or(0, |tally| tally.skipped);
        if self.executions >= MIN_EXECUTIONS && 2 * ended > self.executions {
            warnings.push(format!(
                "known failures ended {} of the executions, so they may hide other failures; \
                 disable the fault or operation that causes them",
                percent(ended, self.executions)
            ));
        }

        for waiver in self.each_waiver() {
            // Not every command runs the negative controls, and a message has no obligation until it is sent.
            let is_early =
                self.executions < MIN_EXECUTIONS && waiver.pattern.starts_with(CONFORMANCE);
            if !Control::is_name(&waiver.pattern)
                && !is_early
                && !self.tallies.keys().any(|name| waiver.covers(name))
            {
                let pattern = plain(&waiver.pattern);
                warnings.push(format!("the waiver for `{pattern}` matches no obligation"));
            }
        }
        warnings
    }
}

/// Groups the gaps that have the same remedy. If a check lacks even its basic evidence, only that is
/// listed, because it explains the gaps in the other parts.
fn group_by_remedy<'a>(gaps: &[&'a Tally]) -> Vec<Vec<&'a Tally>> {
    let check = |tally: &'a Tally| tally.obligation.name.split('/').next();
    let mut groups: Vec<Vec<&Tally>> = Vec::new();

    for &gap in gaps {
        let mut basics = gaps.iter().filter(|it| it.obligation.need == Need::Soon);
        let basic = basics.find(|basic| check(basic) == check(gap));
        if basic.is_some_and(|basic| *basic != gap) {
            continue;
        }

        let has_remedy = |group: &&mut Vec<&Tally>| group[0].obligation.help == gap.obligation.help;
        match groups.iter_mut().find(has_remedy) {
            Some(group) => group.push(gap),
            None => groups.push(vec![gap]),
        }
    }
    groups
}

/// Returns a line for each reason, given the reason for each pattern.
pub fn describe_waivers(waivers: &BTreeMap<String, String>) -> Vec<String> {
    let mut patterns: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (pattern, reason) in waivers {
        patterns.entry(reason).or_default().push(pattern);
    }

    let mut lines = Vec::new();
    for (reason, patterns) in patterns {
        lines.push(format!(
            "waived {}: {}",
            list_names(&patterns),
            plain(reason)
        ));
    }
    lines.sort();
    lines
}

fn list(tallies: &[&Tally]) -> String {
    list_names(&Vec::from_iter(
        tallies.iter().map(|it| &*it.obligation.name),
    ))
}

fn list_names(names: &[&str]) -> String {
    let shown = names.iter().take(MAX_NAMES);
    let mut text = Vec::from_iter(shown.map(|name| format!("`{name}`"))).join(", ");
    if names.len() > MAX_NAMES {
        text += &format!(" and {} more", names.len() - MAX_NAMES);
    }
    plain(&text)
}

/// Names and reasons may come from the system under test.
fn plain(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Formats a percentage such as `66 %`, rounding down so that `100 %` means all of `whole`.
pub(crate) fn percent(part: u64, whole: u64) -> String {
    match (100 * part).checked_div(whole) {
        Some(percent) => format!("{percent} %"),
        None => "-".to_owned(),
    }
}
