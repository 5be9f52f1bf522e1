//! `merge`: copies the schedules that are most worth replaying into a corpus, best first.

use std::fs;
use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::prune::{Pruner, default_budget};
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::corpus::{Rank, selected_name};
use modelfuzz_pipeline::{self as pipeline, Input, Session};
use modelfuzz_tla::hash::{Set, stable128};

use crate::edges::Edges;
use crate::input::read_schedule;
use crate::output::prepare_directory;
use crate::schedule_files::{files_in, parse_text, read_bytes, write_copy, write_new};
use crate::{Activity, CommandError, Console, Exit, MergeArgs, Outcome, files};

/// Runs the command. Failing schedules are reported and skipped.
pub(crate) fn run(target: &dyn Target, args: &MergeArgs, console: &mut Console<'_>) -> Outcome {
    let settings = args.search.settings_without_trace(target)?;
    let runtime = target.description().runtime;
    let edges = Edges::find(runtime);
    if settings.coverage == CoverageSource::None && edges.is_empty() {
        return Err(CommandError::usage(
            "invalid value 'none' for '--coverage': without features, `merge` would keep no \
             schedules; expected model, view or events",
        ));
    }

    let sources = source_files(args)?;
    let starting = Activity::start("starting the system");
    let mut merge = Merge {
        session: Session::new(target, settings)?,
        edges,
        pruner: Pruner::default(),
        candidates: Vec::new(),
        texts: Vec::new(),
        seen: Set::default(),
        exit: Exit::Success,
    };
    drop(starting);

    let directory = prepare_directory(&args.into)?;
    let present = files_in(&args.into)?;

    let activity = Activity::for_schedules("merging", present.len() + sources.len());
    for (index, path) in present.iter().chain(&sources).enumerate() {
        activity.set_count(index as u64);
        merge.add(path, index < present.len(), console)?;
    }
    drop(activity);

    for (name, bytes) in &merge.texts {
        write_copy(&directory.join(name), bytes)?;
    }

    // An explicit limit replaces the budget.
    let selection = match args.max_schedules {
        Some(limit) => merge.pruner.select(limit as usize, u64::MAX),
        None => merge.pruner.select(usize::MAX, default_budget(runtime)),
    };
    for (position, index) in (next_position(&present)..).zip(&selection.candidates) {
        let bytes = merge.candidates[*index].to_bytes();
        write_new(&directory.join(selected_name(position, &bytes)), &bytes)?;
    }

    writeln!(
        console.out,
        "added {} of {} schedules to {}, which now reaches {} of {} features",
        merge.texts.len() + selection.candidates.len(),
        sources.len(),
        args.into,
        selection.covered,
        selection.features
    )?;

    let ledger = merge.session.totals.ledger();
    if merge.exit == Exit::Success
        && let Some(reason) = ledger.unknown(Scope::Schedules)
    {
        write!(console.err, "{reason}")?;
        return Ok(Exit::Unknown);
    }
    Ok(merge.exit)
}

/// A merge in progress.
struct Merge<'t> {
    session: Session<'t>,
    edges: Edges,
    pruner: Pruner,
    /// The pruner's candidates.
    candidates: Vec<Schedule>,
    /// The names and the contents of the text schedules. Someone has written these, so they are copied as they are.
    texts: Vec<(String, Vec<u8>)>,
    /// The hashes of the files so far.
    seen: Set<u128>,
    exit: Exit,
}

impl Merge<'_> {
    /// Runs a file, which may be in the destination already.
    fn add(
        &mut self,
        path: &str,
        is_present: bool,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let bytes = read_bytes(path)?;
        if !self.seen.insert(stable128(&bytes)) {
            return Ok(());
        }

        let Session {
            runner, settings, ..
        } = &self.session;
        let schedule = read_schedule(runner.target(), path, &settings.options, console)?;
        let is_text = parse_text(path, &bytes, runner.execution().text_format())?.is_some();
        let is_copied = is_text && !is_present;

        match self.features(&schedule)? {
            Ok(features) if is_present || is_text => self.pruner.keep(&features),
            Ok(features) => {
                self.pruner.add(&features, self.session.search.work());
                self.candidates.push(schedule);
            }
            Err(reason) if is_copied => writeln!(console.err, "keeping {path}, which {reason}")?,
            Err(reason) => writeln!(console.err, "skipping {path}, which {reason}")?,
        }

        if is_copied {
            self.texts.push((files::name(Path::new(path)), bytes));
        }
        Ok(())
    }

    /// Returns the features of a schedule that passes, or else what is wrong with it.
    fn features(
        &mut self,
        schedule: &Schedule,
    ) -> Result<Result<Vec<Feature>, String>, CommandError> {
        let session = &mut self.session;
        if let Some(choice) = session.search.disabled_choice(schedule) {
            let choice = session.template.text_format.show(choice);
            return Ok(Err(format!("contains the disabled choice `{choice}`")));
        }

        self.edges.reset();
        let outcome = session.run(Input::Stored(schedule), &mut |_, _| {}, &mut ())?;
        Ok(match outcome {
            pipeline::Outcome::Passed => Ok(self.edges.with(session.search.features())),
            pipeline::Outcome::Ignored if session.runner.undecided().is_some() => {
                Err("is undecided".to_owned())
            }
            pipeline::Outcome::Ignored => Err("triggers a known failure".to_owned()),
            pipeline::Outcome::Failed(found) => {
                self.exit = Exit::Failure;
                Err(format!("fails: {}", found.failure.signature))
            }
        })
    }
}

/// Returns the position after those of an earlier merge's files.
fn next_position(present: &[String]) -> u64 {
    let positions = present.iter().map(|path| match Rank::of(path) {
        Rank::Selected(position) => position,
        Rank::Own | Rank::Found => 0,
    });
    positions.max().unwrap_or(0).saturating_add(1)
}

/// Lists the files of the corpora to merge.
fn source_files(args: &MergeArgs) -> Result<Vec<String>, CommandError> {
    let into = fs::canonicalize(&args.into).ok();

    let mut files = Vec::new();
    for directory in &args.from {
        files.extend(files_in(directory)?);
        if Some(fs::canonicalize(directory)?) == into {
            return Err(CommandError::usage(format!(
                "cannot merge {directory} into itself; to prune a corpus, merge it into a new \
                 directory"
            )));
        }
    }
    Ok(files)
}
