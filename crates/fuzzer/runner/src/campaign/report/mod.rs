//! A campaign's report: the verdict, the properties, the bugs, and what was left unchecked.

mod bugs;
mod junit;
mod pages;

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::verdict::{Scope, describe_waivers};
use modelfuzz_report::{counted, join_options, printable};
use modelfuzz_tla::shorten;
use serde::Serialize;

use super::Campaign;
use super::directory::REPORT;
use super::state::{LostWorker, Round, State};
use crate::fuzz::shutdown;
use crate::property_table::{self, Row};
use crate::{CommandError, Console, Exit, Outcome, output};
use bugs::{Bug, Status};

/// The verdict on a whole campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Verdict {
    Failed,
    Unknown,
    Passed,
}

/// The report. The field names are also the JSON keys.
#[derive(Debug, Serialize)]
struct Report {
    target: String,
    options: Vec<String>,
    verdict: Verdict,
    /// The lines that say why too little was checked, even if a bug was found.
    doubts: Vec<String>,
    /// Warnings about executions that were only partly checked.
    warnings: Vec<String>,
    /// The reason for each waiver, by its pattern.
    waivers: BTreeMap<String, String>,
    properties: Vec<Row>,
    bugs: Vec<Bug>,
    /// The number of failing schedules that may show further bugs once they are minimised.
    unexamined_schedules: usize,
    /// Coverage growth, as `[milliseconds, features]` samples.
    growth: Vec<[u64; 2]>,
    rounds: Vec<Round>,
    operations_without_success: Vec<Operation>,
    actions_never_taken: Vec<String>,
    lost_workers: Vec<LostWorker>,
}

#[derive(Debug, Serialize)]
struct Operation {
    name: String,
    called: u64,
    /// One worker's most frequent error.
    error: Option<String>,
}

impl Report {
    fn new(campaign: &Campaign<'_>, state: &State) -> Report {
        let bugs = bugs::group(campaign, state);
        let doubts = doubts(campaign, state, &bugs);
        let verdict = if bugs.iter().any(|bug| bug.status.is_failure()) {
            Verdict::Failed
        } else if doubts.is_empty() {
            Verdict::Passed
        } else {
            Verdict::Unknown
        };

        let mut operations = Vec::new();
        let mut actions = Vec::new();
        let mut warnings = Vec::new();
        let mut waivers = BTreeMap::new();
        if let Some(evidence) = &state.evidence {
            warnings = evidence.ledger.warnings();
            warnings.extend(evidence.skipped_inputs.iter().cloned());
            waivers = evidence.ledger.waivers.clone();
            for (name, calls) in evidence.operations.iter().filter(|it| it.1.succeeded == 0) {
                operations.push(Operation {
                    name: name.clone(),
                    called: calls.called,
                    error: calls.error.clone(),
                });
            }
            if !evidence.reached.hides_actions {
                actions = evidence.reached.missing_actions();
            }
        }

        Report {
            target: campaign.target.name().to_owned(),
            options: campaign.settings.to_args(campaign.target),
            verdict,
            doubts,
            warnings,
            waivers,
            properties: properties(state, &bugs),
            bugs,
            unexamined_schedules: state.bugs.waiting().count(),
            growth: state.growth.clone(),
            rounds: state.rounds.clone(),
            operations_without_success: operations,
            actions_never_taken: actions.into_iter().map(str::to_owned).collect(),
            lost_workers: state.lost_workers.clone(),
        }
    }

    fn count(&self, status: Status) -> usize {
        self.bugs.iter().filter(|bug| bug.status == status).count()
    }

    /// Returns a line such as `failed: 1 new bug, 0 known and 0 no longer seen, in ...`.
    fn summary(&self) -> String {
        let verdict = match self.verdict {
            Verdict::Failed => "failed",
            Verdict::Unknown => "unknown",
            Verdict::Passed => "passed",
        };
        let executions: u64 = self.rounds.iter().map(|round| round.executions).sum();

        let mut others = String::new();
        for status in [Status::Unverified, Status::Ignored] {
            if self.count(status) > 0 {
                others += &format!(", {} {}", self.count(status), status.label());
            }
        }

        format!(
            "{verdict}: {}, {} known{others} and {} no longer seen, after {} in {}",
            counted(self.count(Status::New), "new bug"),
            self.count(Status::Known),
            self.count(Status::NoLongerSeen),
            counted(executions as usize, "execution"),
            counted(self.rounds.len(), "round")
        )
    }
}

/// Returns the verdict on each obligation, given the failures that are still present.
fn properties(state: &State, bugs: &[Bug]) -> Vec<Row> {
    let evidence = state.evidence.as_ref().filter(|_| !state.is_outdated);
    let Some(mut ledger) = evidence.map(|it| it.ledger.clone()) else {
        return Vec::new();
    };

    let failures = bugs.iter().flat_map(|bug| &bug.failures);
    let present = failures.filter(|it| it.status.is_failure());
    for signature in BTreeSet::from_iter(present.map(|it| &it.signature)) {
        // A failure from an earlier version still counts if its schedule reproduces it.
        let count = state.recent.get(signature).map_or(1, |it| it.count.max(1));
        if let Some(signature) = Signature::parse(signature) {
            ledger.add_failures(&signature, count);
        }
    }
    property_table::rows(&ledger)
}

/// Lists the reasons why a campaign without failures does not pass.
fn doubts(campaign: &Campaign<'_>, state: &State, bugs: &[Bug]) -> Vec<String> {
    let mut reasons = Vec::new();
    if state.lacks_results {
        reasons.push(
            "no worker has delivered results since the last merge; to only continue that merge, \
             omit `--jobs`"
                .to_owned(),
        );
    }
    if state.running_workers > 0 {
        let count = counted(state.running_workers, "running worker");
        reasons.push(format!(
            "the results of {count} are missing; merge again later"
        ));
    }
    if let Some(text) = (state.evidence.as_ref()).and_then(|it| it.unchecked.unknown()) {
        reasons.push(text.trim_start_matches("unknown: ").trim_end().to_owned());
    }
    if state.unrecorded_failures > 0 {
        let count = counted(state.unrecorded_failures, "failure");
        reasons.push(format!(
            "workers found {count} that they could not record; check the disk, and start a new \
             campaign"
        ));
    }

    for failure in bugs.iter().flat_map(|bug| &bug.failures) {
        if failure.status == Status::Unverified {
            reasons.push(format!(
                "{} may not be fixed; replay it to see why, or remove the file",
                failure.file
            ));
        }
    }

    // Earlier rounds may have tested other code, so they cannot make up for the last one.
    let last = state.rounds.last().cloned().unwrap_or_default();
    let evidence = state.evidence.as_ref().filter(|_| last.has_evidence);
    if last.errors > 0 {
        let count = counted(last.errors, "worker");
        reasons.push(format!("an error stopped {count} in the last round"));
    }

    if evidence.is_none() {
        reasons.push("no worker of the last round reported what it had checked".to_owned());
    } else if state.setup.replay_options != campaign.replay_options {
        let options = join_options(&state.setup.options);
        reasons.push(format!("the workers ran with other options: `{options}`"));
    } else if state.is_outdated {
        reasons
            .push("the code or the setup has changed since the last round; run another".to_owned());
    } else if last.new_executions == 0 {
        reasons.push("the last round tried no new schedule".to_owned());
    }

    let text = evidence.and_then(|it| it.ledger.unknown(Scope::Search));
    let mut lines = Vec::from_iter(reasons.iter().map(|reason| format!("unknown: {reason}")));
    lines.extend(text.unwrap_or_default().lines().map(str::to_owned));
    lines
}

/// Writes all files of the report.
pub(super) fn write(campaign: &Campaign<'_>, state: &State) -> Result<(), CommandError> {
    let report = Report::new(campaign, state);

    let mut files = Vec::new();
    for bug in &report.bugs {
        files.push((bug.page.clone(), pages::bug(bug).html()));
    }
    files.extend([
        ("report.json".to_owned(), output::json(&report)),
        ("junit.xml".to_owned(), junit::xml(&report)),
        ("index.html".to_owned(), pages::index(&report).html()),
    ]);

    let directory = &campaign.directory;
    for (name, text) in &files {
        directory.write(&format!("{REPORT}/{name}"), text.as_bytes())?;
    }

    // Minimising can show that two bugs are one.
    for name in directory.list(REPORT)? {
        if name.starts_with("bug-") && files.iter().all(|(own, _)| *own != name) {
            directory.remove(&format!("{REPORT}/{name}"))?;
        }
    }
    Ok(())
}

/// Prints the result of the merged rounds, and returns the exit code.
pub(super) fn conclude(campaign: &Campaign<'_>, console: &mut Console<'_>) -> Outcome {
    let report = Report::new(campaign, &State::read(&campaign.directory)?);

    let mut text = String::new();
    for bug in &report.bugs {
        push_line!(text, "{}: {}", bug.status.label(), shorten(&bug.title));
        push_line!(text, "  {}; {}", bug.needs_text, bug.count_text);
        if matches!(bug.status, Status::Ignored | Status::Unverified) {
            push_line!(text, "  {}", bug.failures[0].notes[0]);
        }
        push_line!(text, "  replay: {}", bug.failures[0].replay);
    }

    for worker in report
        .lost_workers
        .iter()
        .filter(|it| it.round == report.rounds.len())
    {
        let reason = worker.reason.trim_end();
        push_line!(text, "warning: worker {} was lost: {reason}", worker.index);
    }
    for warning in &report.warnings {
        push_line!(text, "warning: {warning}");
    }
    for line in describe_waivers(&report.waivers) {
        push_line!(text, "{line}");
    }
    for line in report.doubts.iter().chain(&report.unfinished_text()) {
        push_line!(text, "{line}");
    }

    push_line!(text, "{}", report.summary());
    let index = campaign.directory.argument(REPORT);
    writeln!(
        console.out,
        "{}report: {index}/index.html",
        printable(&text)
    )?;

    if shutdown::is_requested() {
        writeln!(console.err, "interrupted; repeat the command to continue")?;
    }
    Ok(match report.verdict {
        Verdict::Failed => Exit::Failure,
        _ if shutdown::is_requested() => Exit::Interrupted,
        Verdict::Unknown => Exit::Unknown,
        Verdict::Passed => Exit::Success,
    })
}

impl Report {
    /// Says how much the minimiser has left to do, if anything.
    fn unfinished_text(&self) -> Option<String> {
        let failures = self.bugs.iter().flat_map(|bug| &bug.failures);
        let stored = failures.filter(|failure| failure.reproduces && !failure.is_minimized);

        let count = stored.count() + self.unexamined_schedules;
        (count > 0).then(|| {
            format!(
                "note: {} not been minimised, so the list of bugs may change; continue with `--merge`",
                if count == 1 { "1 schedule has".to_owned() } else { format!("{count} schedules have") }
            )
        })
    }
}
