//! The parent process of `run`, which shows the jobs' progress, minimises their failures and gives the
//! verdict. It survives whatever the system does to a job.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, ExitStatus};
use std::time::{Duration, Instant};

use modelfuzz_core::Target;
use modelfuzz_pipeline::corpus::Unchecked;
use modelfuzz_report::{counted, printable};
use modelfuzz_tla::shorten;

use super::artifacts::Artifacts;
use super::flags::CommandLine;
use super::jobs::{JobEvent, Jobs, Plan, job_file};
use super::overview::Overview;
use super::recorded_input::recover;
use super::seeds::Seeds;
use super::{follow_up, foreign_seeds, shutdown};
use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{BugStore, Sighting, sanitizer};
use crate::child::Message;
use crate::{CommandError, Exit, files, json, print_message, warn};

/// The time by which minimising may exceed `--seconds`.
const EXTRA_TIME: Duration = Duration::from_secs(5);

/// libFuzzer comments on its flags within this many lines.
const STARTUP_LINES: usize = 1000;

/// Runs jobs with these arguments until all have exited.
///
/// # Errors
///
/// Returns an error if a file cannot be written, or if a job has one.
pub fn run(
    target: &dyn Target,
    line: &mut CommandLine,
    arguments: &[OsString],
) -> Result<ExitCode, CommandError> {
    let finish = |code| Ok(json::finish(code).map_or_else(ExitCode::from, |()| code.into()));

    let seeds = Seeds::read(target, line)?;
    let line = &*line;
    let mut seeds = if line.answers_for_seeds() {
        seeds
    } else {
        Seeds::default()
    };
    if foreign_seeds::find_failure(target, line, &mut seeds)? {
        return finish(line.failure_code() as u8);
    }

    shutdown::defer();
    let mut run = Run::new(target, line, seeds.unchecked)?;
    run.recover_inputs();

    let mut jobs = Jobs::start(Plan {
        target,
        settings: &line.settings,
        arguments: arguments.to_vec(),
        artifacts: line.artifacts.clone(),
        count: line.jobs.into(),
        seed: line.number("seed").filter(|&seed| seed != 0),
        seconds: line.seconds(),
        keeps_going: line.keep_going,
        directory: run.directory.clone(),
        writes_journals: false,
    })?;

    // An error stops the jobs, but their failures are still reported.
    while let Some(event) = jobs.next_event().transpose() {
        if let Err(error) = event.and_then(|event| run.accept(event)) {
            jobs.stop();
            run.error.get_or_insert(error);
        }
    }
    finish(run.conclude(jobs.last_code)?)
}

struct Run<'a> {
    target: &'a dyn Target,
    line: &'a CommandLine,
    /// Where the jobs' output goes, if there are several.
    directory: Option<PathBuf>,
    overview: Overview<'a>,
    store: BugStore,
    triage: Triage<'a>,
    artifacts: Artifacts,
    /// The failure that has ended the only job.
    only_failure: Option<Sighting>,
    /// The warnings and the signatures that have been printed.
    shown: BTreeSet<String>,
    /// How the first lost job has ended.
    lost: Option<ExitStatus>,
    error: Option<CommandError>,
    /// The seeds that no job will check.
    unchecked: Unchecked,
}

impl<'a> Run<'a> {
    #[expect(clippy::disallowed_methods, reason = "the user limits the time")]
    fn new(
        target: &'a dyn Target,
        line: &'a CommandLine,
        unchecked: Unchecked,
    ) -> Result<Run<'a>, CommandError> {
        let time = line
            .seconds()
            .map(|seconds| Duration::from_secs(seconds.into()) + EXTRA_TIME);
        let policy = Policy {
            deadline: time.map(|time| Instant::now() + time),
            normalizes: true,
            writes_pages: line.follows_up,
            ..Policy::default()
        };

        Ok(Run {
            target,
            line,
            directory: (line.jobs > 1)
                .then(|| create_directory(line))
                .transpose()?,
            overview: Overview::new(line),
            store: BugStore::default(),
            triage: Triage::new(target, &line.settings, policy),
            artifacts: line.artifacts.clone(),
            only_failure: None,
            shown: BTreeSet::new(),
            lost: None,
            error: None,
            unchecked,
        })
    }

    fn accept(&mut self, event: JobEvent) -> Result<(), CommandError> {
        match event {
            JobEvent::Message(number, message) => self.receive(number, message)?,
            JobEvent::Idle => self.overview.show_status(self.store.symptoms.len()),
            JobEvent::Lost(number, status) => {
                self.lost.get_or_insert(status);
                let output = self.output_line(number);
                print_message(format_args!("job {number} ended with {status}\n{output}"));
                self.recover_inputs();
            }
        }
        Ok(())
    }

    fn receive(&mut self, number: usize, message: Message) -> Result<(), CommandError> {
        match message {
            Message::Error(exit, text) => return Err(CommandError::of_child(exit, text)),
            Message::Warning(text) => self.warn_once(&text),
            Message::Undecided(entry) => json::add_failure(|| *entry),
            Message::Failures(sighting) if self.is_alone() => self.only_failure = Some(sighting),
            Message::Failures(sighting) => self.add_failures(number, sighting)?,
            Message::Searched(_) | Message::Done => {
                if self.overview.work() == 0 {
                    self.warn_about_flags(number);
                }
                self.overview.receive(number, message);
                self.minimize()?;
            }
            other => self.overview.receive(number, other),
        }
        Ok(())
    }

    /// Returns whether the run is one job that stops at its first failure.
    fn is_alone(&self) -> bool {
        self.line.jobs == 1 && !self.line.keep_going
    }

    fn warn_once(&mut self, text: &str) {
        if self.shown.insert(text.to_owned()) {
            warn(text);
        }
    }

    /// Repeats libFuzzer's complaints about unknown flags, which it only prints.
    fn warn_about_flags(&mut self, number: usize) {
        let Some(Ok(output)) = self.output_path(number).map(File::open) else {
            return;
        };
        for line in BufReader::new(output).lines().take(STARTUP_LINES).flatten() {
            if let Some((_, rest)) = line.split_once("WARNING: unrecognized flag") {
                self.warn_once(&format!("unrecognized flag{rest}"));
            }
        }
    }

    fn output_path(&self, number: usize) -> Option<PathBuf> {
        Some(job_file(self.directory.as_ref()?, number, "txt"))
    }

    fn output_line(&self, number: usize) -> String {
        let path = self.output_path(number);
        path.map_or(String::new(), |path| {
            format!("  output: {}\n", path.display())
        })
    }

    /// Saves the inputs of killed processes and prints their paths.
    fn recover_inputs(&self) {
        match recover(self.artifacts.prefix(), &self.triage.template) {
            Ok(messages) => print_message(messages.concat()),
            Err(error) => warn(error),
        }
    }

    fn add_failures(&mut self, number: usize, sighting: Sighting) -> Result<(), CommandError> {
        if let (Some(report), Some(file)) = (&sighting.report, &sighting.file)
            && self.shown.insert(sighting.signature.clone())
        {
            print_message(format_args!("\n{report}{}", self.output_line(number)));
            if !sanitizer::is_needed_for(&sighting.signature) {
                print_message(format_args!("  replay: {}\n", self.command("replay", file)));
            }
            print_message("\n");
        }
        self.store
            .add(sighting, &self.triage.template, &mut self.artifacts)
    }

    fn command(&self, name: &str, path: &str) -> String {
        crate::command_for(&self.line.settings, self.target, name, path)
    }

    /// Takes the turns that the search has earned. With one job, they follow from its messages alone, so
    /// they are the same however far the job is ahead.
    fn minimize(&mut self) -> Result<(), CommandError> {
        if self.error.is_some() || !self.line.keep_going && !self.line.follows_up {
            return Ok(());
        }

        let before = Vec::from_iter(self.store.failures.iter().map(|it| it.file.clone()));
        self.triage.policy.searched = Some(self.overview.work());
        self.triage.run(&mut self.store, &mut self.artifacts)?;

        for failure in self
            .store
            .failures
            .iter()
            .filter(|it| !before.contains(&it.file))
        {
            let line = format!(
                "modelfuzz: {}minimised `{}` to {} in {}\n",
                if failure.is_unfinished { "partly " } else { "" },
                shorten(&failure.signature),
                counted(failure.failing.schedule().0.len(), "choice"),
                failure.file.as_ref().expect("it was saved")
            );
            print_message(printable(&line));
        }
        Ok(())
    }

    /// Prints the results of all jobs, and returns the exit code.
    fn conclude(mut self, last_code: Option<i32>) -> Result<u8, CommandError> {
        self.recover_inputs();
        if self.only_failure.is_none() {
            self.overview.print_missing();
        }
        self.overview.print_totals();

        // libFuzzer has codes of its own for timeouts and memory limits.
        if let Some(sighting) = self.only_failure {
            follow_up::run(
                self.target,
                &self.line.settings,
                self.line.seconds(),
                sighting,
            );
            let code = last_code.filter(|&code| code != 0);
            return Ok(code.unwrap_or(self.line.failure_code()) as u8);
        }

        let has_failed = !self.store.symptoms.is_empty();
        if has_failed {
            self.print_bugs();
            self.save_waiting()?;
        }

        if let Some(error) = self.error {
            Err(error)
        } else if has_failed {
            Ok(self.line.failure_code() as u8)
        } else {
            Ok(self.exit_without_failure())
        }
    }

    fn exit_without_failure(&self) -> u8 {
        if let Some(status) = self.lost.filter(|status| !status.success()) {
            json::explain(format_args!("a job ended with {status}"));
            return status.code().unwrap_or(Exit::Internal as i32) as u8;
        }
        if shutdown::is_requested() {
            return Exit::Interrupted as u8;
        }

        let reason = match self.overview.evidence() {
            Some(_) if self.lost.is_none() => self.overview.unknown().or(self.unchecked.unknown()),
            _ => Some("unknown: a job did not report what it had checked\n".to_owned()),
        };

        let Some(reason) = reason else {
            return Exit::Success as u8;
        };
        json::explain(&reason);
        print_message(reason);
        Exit::Unknown as u8
    }

    fn print_bugs(&self) {
        let known = &self.triage.known_bugs;
        let bugs = self.store.bugs(known);
        print_message(format_args!(
            "\nmodelfuzz: the run found {}:\n",
            counted(bugs.len(), "bug")
        ));

        for bug in bugs {
            bug.add_to_json(&self.triage.template.text_format);
            print_message(bug.text("execution", known));
            print_message(bug.failures[0].next_steps(self.target, &self.line.settings));
        }
    }

    /// Saves the schedules that the minimiser has not got to.
    fn save_waiting(&mut self) -> Result<(), CommandError> {
        for (signature, failing) in self.store.waiting() {
            let file = self
                .triage
                .template
                .clone()
                .with_schedule(failing.schedule());
            self.artifacts.add(&file.with_signature(signature))?;
        }

        let count = self.store.waiting().count();
        if count > 0 {
            print_message(format_args!(
                "note: {} may show other bugs; to find out, run: {}\n",
                counted(count, "further schedule"),
                self.command("minimize", &self.artifacts.directory().to_string_lossy())
            ));
        }
        Ok(())
    }
}

/// Creates the first unused directory among `jobs/run-1`, `jobs/run-2` and so on, next to the artifacts.
fn create_directory(line: &CommandLine) -> Result<PathBuf, CommandError> {
    if line.log.is_some() {
        return Err(CommandError::usage(
            "the argument '--log' cannot be used with '--jobs': each job writes its own log",
        ));
    }

    let jobs = files::create_directory(line.artifacts.directory().join("jobs"))?;
    let directory = create_numbered(&jobs)?;
    let output = job_file(&directory, 1, "txt");
    print_message(format_args!(
        "running {} jobs; job 1's output is in {}\n",
        line.jobs,
        output.display()
    ));
    Ok(directory)
}

fn create_numbered(parent: &Path) -> Result<PathBuf, CommandError> {
    let mut number = 1;
    loop {
        let directory = parent.join(format!("run-{number}"));
        match fs::create_dir(&directory) {
            Ok(()) => return Ok(directory),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(CommandError::unwritable(&directory, error)),
        }
    }
}
