//! Runs the schedules of a corpus whose headers ask for other settings than the search has. Each gets a job of its own,
//! before the search starts.

use std::ffi::OsString;
use std::fs;
use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::corpus::Entry;

use super::artifacts::Artifacts;
use super::flags::CommandLine;
use super::follow_up;
use super::jobs::{JobEvent, Jobs, Plan, job_file};
use super::seeds::Seeds;
use crate::bugs::Sighting;
use crate::child::Message;
use crate::{CommandError, KnownBugs, Settings, command_for, files, json, print_message};

/// What has come of such a schedule.
pub(crate) enum Checked {
    Passed,
    /// The reason continues a sentence that starts with the file's name.
    Unknown(String),
    /// It has failed, and its job has printed this.
    Failed(Box<Sighting>, String),
}

/// Runs them all, and returns whether one has failed. Those without a verdict join [`Seeds::unchecked`].
///
/// # Errors
///
/// Fails if a job cannot start the system.
pub fn find_failure(
    target: &dyn Target,
    line: &CommandLine,
    seeds: &mut Seeds,
) -> Result<bool, CommandError> {
    for (entry, settings) in &seeds.foreign {
        let (sighting, output) = match check(target, entry, settings, line.artifacts.prefix())? {
            Checked::Passed => continue,
            Checked::Unknown(reason) => {
                seeds.unchecked.add(entry, &reason);
                continue;
            }
            Checked::Failed(sighting, output) => (sighting, output),
        };

        // A service reads the failure's signature from libFuzzer's output.
        if line.has_service() {
            print_message(output);
        }
        let note = format!("{} fails with the settings in its header\n", entry.name());
        json::explain(&note);
        print_message(format_args!("modelfuzz: {note}"));

        if line.follows_up {
            follow_up::run(target, settings, line.seconds(), *sighting);
        } else {
            let text = sighting.text(&KnownBugs::of(target, &settings.options));
            let command = command_for(settings, target, "replay", &entry.path.to_string_lossy());
            print_message(format_args!("\n{text}  replay: {command}\n"));
        }
        return Ok(true);
    }
    Ok(false)
}

/// Runs one file in a job, which saves a failing input under this prefix.
pub(crate) fn check(
    target: &dyn Target,
    entry: &Entry,
    settings: &Settings,
    prefix: &str,
) -> Result<Checked, CommandError> {
    let mut arguments = Vec::from_iter(settings.to_args(target).into_iter().map(OsString::from));
    arguments.push(format!("-artifact_prefix={prefix}").into());
    arguments.push(Path::new(".").join(&entry.path).into());

    let directory = tempfile::tempdir().map_err(files::no_temporary)?;
    let mut jobs = Jobs::start(Plan {
        target,
        settings,
        artifacts: Artifacts::from_arguments(&arguments),
        arguments,
        count: 1,
        seed: None,
        seconds: None,
        keeps_going: false,
        directory: Some(directory.path().to_owned()),
        writes_journals: false,
    })?;

    let (mut failure, mut has_passed) = (None, false);
    while let Some(event) = jobs.next_event()? {
        match event {
            JobEvent::Message(_, Message::Failures(sighting)) => failure = Some(sighting),
            JobEvent::Message(_, Message::Evidence(evidence)) => {
                // libFuzzer runs the original too, but the job ignores it.
                let ledger = &evidence.ledger;
                has_passed = ledger.executions > 0
                    && ledger.gaps(Scope::Schedules).is_empty()
                    && evidence.unchecked.unknown().is_none();
            }
            JobEvent::Message(_, Message::Error(exit, text)) => {
                let note = format!("note: this happened with the header of {}", entry.name());
                return Err(CommandError::of_child(exit, format!("{text}\n{note}")));
            }
            JobEvent::Lost(..) => has_passed = false,
            JobEvent::Message(..) | JobEvent::Idle => {}
        }
    }

    Ok(match failure {
        Some(sighting) => {
            let output = fs::read(job_file(directory.path(), 1, "txt")).unwrap_or_default();
            Checked::Failed(Box::new(sighting), String::from_utf8_lossy(&output).into())
        }
        None if has_passed => Checked::Passed,
        None => Checked::Unknown(
            "has no verdict with the settings in its header; replay it to see why".to_owned(),
        ),
    })
}
