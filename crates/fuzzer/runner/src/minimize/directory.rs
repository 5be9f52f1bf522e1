//! `minimize DIR`: finds the schedules that fail, and passes them through a triage.

use std::collections::BTreeMap;
use std::path::PathBuf;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Configuration;
use modelfuzz_engine::failure::{KnownFailures, Signature};
use modelfuzz_report::{ReproFile, counted};

use crate::bugs::triage::{Policy, Triage};
use crate::bugs::{Failing, Sighting, Storage, StoredFailure};
use crate::child::executions::ChildRunner;
use crate::fuzz::shutdown;
use crate::input::Input;
use crate::schedule_files::{failures_in, subdirectories, write_failure};
use crate::stored_failure::revisit;
use crate::{
    Activity, CommandError, Console, Exit, MinimizeArgs, Outcome, Runner, Settings, json, output,
};

pub(super) fn run(target: &dyn Target, args: &MinimizeArgs, console: &mut Console<'_>) -> Outcome {
    let settings = args.execution.to_search_args().settings(target)?;
    let out = args.out.as_deref().map(output::prepare_directory);
    let mut command = Command {
        target,
        args,
        known: KnownFailures::of(&target.profile(&settings.options)?),
        out: OutDirectory(out.transpose()?),
        exits: Vec::new(),
        bugs: 0,
        passing: 0,
    };

    // Each file runs with the options that it records. Only their choice limits may differ in a batch.
    let mut batches: BTreeMap<Vec<String>, Vec<Input>> = BTreeMap::new();
    for path in failures_in(&args.path, target.description().faults)? {
        let mut input = Input::read(target, &path, &args.execution, console)?;

        // A schedule that names its size fits into a batch with the other sizes.
        let options = &mut input.settings.options;
        let size = settings
            .options
            .size_for(Configuration::of(&input.schedule.0));
        if options.nodes == size && options.sizes == settings.options.sizes {
            options.nodes = settings.options.nodes;
        }

        let mut shared = input.settings.clone();
        shared.options.max_choices = settings.options.max_choices;
        shared.options.asks_for_default = settings.options.asks_for_default;
        batches
            .entry(shared.replay_args(target))
            .or_default()
            .push(input);
    }

    let mut subdirectories = subdirectories(&args.path);
    subdirectories.retain(|path| !path.ends_with("/jobs"));
    if let Some(path) = subdirectories.first().filter(|_| batches.is_empty()) {
        return Err(CommandError::usage(format!(
            "{} contains no schedules; pass one of its subdirectories, such as {path}",
            args.path
        )));
    }

    for mut inputs in batches.into_values() {
        inputs.sort_by_key(|input| input.schedule.0.len());
        let settings = inputs.last().expect("a batch has a file").settings.clone();

        let sightings = command.find_failures(&settings, inputs, console)?;
        command.triage(&settings, sightings, console)?;

        if shutdown::is_requested() {
            console.explain("note: stopped by a signal, so the list may be incomplete")?;
            break;
        }
    }

    writeln!(
        console.out,
        "{}; {} did not fail with these options",
        counted(command.bugs, "bug"),
        counted(command.passing, "file")
    )?;

    let mut by_urgency = [Exit::Failure, Exit::Differs, Exit::Unknown].into_iter();
    Ok(by_urgency
        .find(|exit| command.exits.contains(exit))
        .unwrap_or(Exit::Success))
}

struct Command<'a> {
    target: &'a dyn Target,
    args: &'a MinimizeArgs,
    known: KnownFailures,
    out: OutDirectory,
    /// The exit code for each bug, and the one that `replay` would have for each of the other files.
    exits: Vec<Exit>,
    bugs: usize,
    passing: usize,
}

impl Command<'_> {
    /// Runs some files with the same options.
    fn find_failures(
        &mut self,
        settings: &Settings,
        inputs: Vec<Input>,
        console: &mut Console<'_>,
    ) -> Result<Vec<Sighting>, CommandError> {
        let _activity = Activity::start("grouping the schedules by signature");
        let schedules = Vec::from_iter(inputs.iter().map(|input| input.schedule.clone()));
        let child = ChildRunner::new(self.target, settings, self.args.limits.timeout);
        let outcomes = child.run_all(&schedules)?;
        let mut runner = Runner::new(self.target, &settings.options)?;

        let mut sightings = Vec::new();
        for (mut input, mut outcome) in inputs.into_iter().zip(outcomes) {
            if let Some(disabled) = &input.disabled {
                writeln!(console.err, "warning: {}: {disabled}", input.path)?;
            }

            if outcome.failure.is_none() {
                let exit = revisit_file(&mut input, &mut runner, console)?;
                if exit != Exit::Failure {
                    self.passing += 1;
                    self.exits.push(exit);
                    continue;
                }
                outcome.failure = runner.failed_run(&input.schedule, true)?;
            }

            let Some(failure) = outcome.failure else {
                self.report_flaky(&input.path, console)?;
                continue;
            };
            if self.report_if_known(&input, &failure.signature, console)? {
                continue;
            }

            let mut failing = Failing::new(&input.schedule, &failure.done, &input.text_format);
            failing.is_fatal = failure.is_fatal;
            sightings.push(Sighting {
                file: Some(input.path),
                ..Sighting::new(failure.signature.to_string(), failing)
            });
        }
        Ok(sightings)
    }

    /// Minimises the failures, and prints each bug.
    fn triage(
        &mut self,
        settings: &Settings,
        sightings: Vec<Sighting>,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let policy = Policy {
            limits: self.args.limits,
            normalizes: true,
            ..Policy::default()
        };
        let mut triage = Triage::new(self.target, settings, policy);

        if !sightings.is_empty() {
            shutdown::defer_once();
        }
        let store = triage.examine(sightings, &mut self.out)?;

        for bug in store.bugs(&triage.known_bugs) {
            let first = bug.failures[0];
            if !first.reproduces {
                self.report_flaky(first.file.as_ref().unwrap_or(&first.signature), console)?;
                continue;
            }

            bug.add_to_json(&triage.template.text_format);
            write!(console.out, "{}", bug.text("file", &triage.known_bugs))?;
            for choice in first.failing.schedule().0 {
                writeln!(
                    console.out,
                    "    {}",
                    triage.template.text_format.show(choice)
                )?;
            }
            writeln!(console.out, "{}", first.next_steps(self.target, settings))?;

            self.bugs += 1;
            self.exits.push(Exit::Failure);
        }
        Ok(())
    }

    /// Returns whether a known failure suppresses the signature.
    fn report_if_known(
        &mut self,
        input: &Input,
        signature: &Signature,
        console: &mut Console<'_>,
    ) -> Result<bool, CommandError> {
        let Some(entry) = self.known.entry(signature) else {
            return Ok(false);
        };
        writeln!(
            console.out,
            "{}: known failure: {}",
            input.path, entry.reason
        )?;

        let recorded = input
            .text_file()
            .and_then(|it| Signature::parse(it.failure.as_ref()?));
        if recorded.is_some_and(|recorded| self.known.entry(&recorded).is_none()) {
            console.explain(format_args!(
                "unknown: a known failure now hides the one in {}",
                input.path
            ))?;
            self.exits.push(Exit::Unknown);
        }
        Ok(true)
    }

    fn report_flaky(&mut self, path: &str, console: &mut Console<'_>) -> std::io::Result<()> {
        self.exits.push(Exit::Differs);
        console.explain(format_args!(
            "{path} does not fail in the same way each time; `modelfuzz replay` shows where the \
             executions differ"
        ))
    }
}

/// Like [`revisit`], but names the file before anything that is printed about it.
fn revisit_file(input: &mut Input, runner: &mut Runner<'_>, console: &mut Console<'_>) -> Outcome {
    json::explain(format_args!("{}:", input.path));

    let mut messages = Vec::new();
    let buffered = &mut Console {
        out: &mut *console.out,
        err: &mut messages,
    };
    let exit = revisit(input, runner, buffered)?;

    if !messages.is_empty() {
        write!(
            console.err,
            "{}:\n{}",
            input.path,
            String::from_utf8_lossy(&messages)
        )?;
    }
    Ok(exit)
}

/// The value of `--out`. Without it, each failure keeps pointing at the user's file.
struct OutDirectory(Option<PathBuf>);

impl Storage for OutDirectory {
    fn save(&mut self, failure: &mut StoredFailure, file: &ReproFile) -> Result<(), CommandError> {
        if let Some(directory) = &self.0 {
            failure.file = Some(write_failure(directory, file)?.display().to_string());
        }
        Ok(())
    }
}
