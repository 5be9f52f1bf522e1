//! `merge`: copies the user's own files into a corpus, and then the schedules that are most worth replaying, best first.

use std::fs;
use std::path::Path;

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_engine::features::{CoverageSource, Feature};
use modelfuzz_engine::prune::{Pruner, default_budget};
use modelfuzz_pipeline::corpus::{Entry, File, Rank, Replayer, selected_name};
use modelfuzz_pipeline::{self as pipeline, Input, Session};
use modelfuzz_tla::hash::{Set, stable128};

use crate::edges::Edges;
use crate::output::prepare_directory;
use crate::schedule_files::{copy_into_corpus, list_corpus, write_new};
use crate::{Activity, CommandError, Console, Exit, MergeArgs, Outcome, files, this_program};

/// Runs the command. Failing schedules are reported, and skipped unless they are the user's own.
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

    check_destination(target, args.into.as_ref())?;
    let sources = source_files(args)?;
    let starting = Activity::start("starting the system");
    let mut merge = Merge {
        replayer: Replayer::new(Session::new(target, settings)?),
        edges,
        pruner: Pruner::default(),
        candidates: Vec::new(),
        seen: Set::default(),
        exit: Exit::Success,
    };
    drop(starting);

    let directory = prepare_directory(&args.into)?;
    let present = list_corpus(&args.into)?;

    let activity = Activity::for_schedules("merging", present.len() + sources.len());
    for (index, entry) in present.iter().enumerate() {
        activity.set_count(index as u64);
        if let Some(file) = merge.replayer.read(entry)? {
            merge.add(entry, *file, true, console)?;
        }
    }

    let (mut copies, mut schedules, mut added) = (Vec::new(), 0, 0);
    for (index, (corpus, entry)) in sources.iter().enumerate() {
        activity.set_count((present.len() + index) as u64);
        let file = merge.replayer.read(entry)?;

        // Whatever a person has named or written stays, even if it is no schedule.
        let is_kept = entry.rank == Rank::Own || file.as_ref().is_none_or(|it| it.is_text);
        if is_kept {
            copies.push((corpus, entry, file.is_some()));
        }
        if let Some(file) = file {
            merge.add(entry, *file, is_kept, console)?;
            schedules += 1;
        }
    }
    drop(activity);

    for (corpus, entry, is_schedule) in copies {
        let is_new = copy_into_corpus(&entry.path, corpus, &directory)?;
        added += usize::from(is_new && is_schedule);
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
        "added {} of {schedules} schedules to {}, which now reaches {} of {} features",
        added + selection.candidates.len(),
        args.into,
        selection.covered,
        selection.features
    )?;

    if merge.exit == Exit::Success
        && let Some(reason) = merge.replayer.unknown()
    {
        write!(console.err, "{reason}")?;
        return Ok(Exit::Unknown);
    }
    Ok(merge.exit)
}

/// A merge in progress.
struct Merge<'t> {
    replayer: Replayer<'t>,
    edges: Edges,
    pruner: Pruner,
    /// The pruner's candidates.
    candidates: Vec<Schedule>,
    /// The hashes of the schedules so far.
    seen: Set<u128>,
    exit: Exit,
}

impl Merge<'_> {
    /// Runs a file. One that `is_kept` will be in the destination whatever its features.
    fn add(
        &mut self,
        entry: &Entry,
        file: File,
        is_kept: bool,
        console: &mut Console<'_>,
    ) -> Result<(), CommandError> {
        let has_usual_setup = file.own_settings.is_none();
        if has_usual_setup && !self.seen.insert(stable128(&file.schedule.to_bytes())) {
            return Ok(());
        }

        let name = entry.name();
        match self.measure(entry, &file)? {
            // The features of another setup are no reason to drop a schedule for this one.
            Ok(_) if !has_usual_setup => {}
            Ok((features, _)) if is_kept => self.pruner.keep(&features),
            Ok((features, work)) => {
                self.pruner.add(&features, work);
                self.candidates.push(file.schedule);
            }
            Err(reason) if is_kept => writeln!(console.err, "keeping {name}, which {reason}")?,
            Err(reason) => writeln!(console.err, "skipping {name}, which {reason}")?,
        }
        Ok(())
    }

    /// Returns the features of a schedule that passes, and its work with its stable phase. Otherwise says what is wrong.
    fn measure(
        &mut self,
        entry: &Entry,
        file: &File,
    ) -> Result<Result<(Vec<Feature>, u64), String>, CommandError> {
        let session = self.replayer.session_for(entry, file)?;
        if let Some(objection) = session.objection(&file.schedule) {
            return Ok(Err(objection));
        }

        let before = session.runner.work_of_choices();
        self.edges.reset();
        let outcome = (self.replayer).run(entry, file, Input::Stored(&file.schedule), &mut ())?;

        let Session { runner, search, .. } = self.replayer.session();
        Ok(match outcome {
            pipeline::Outcome::Passed => Ok((
                self.edges.with(search.features()),
                runner.work_of_choices() - before,
            )),
            pipeline::Outcome::Ignored if runner.undecided().is_some() => {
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

/// Rejects `corpus/PROGRAM` if the simulation has another name than its fuzz target. No test would replay it.
fn check_destination(target: &dyn Target, into: &Path) -> Result<(), CommandError> {
    let program = this_program().map(|path| files::name(&path));
    let program = program.ok().filter(|it| it != target.name());

    if program.is_some_and(|it| into.ends_with(Path::new("corpus").join(it))) {
        return Err(CommandError::usage(format!(
            "no test would replay {}, because the simulation is named `{}`; merge into {}",
            into.display(),
            target.name(),
            into.with_file_name(target.name()).display()
        )));
    }
    Ok(())
}

/// Returns the position after those of an earlier merge's files.
fn next_position(present: &[Entry]) -> u64 {
    let positions = present.iter().map(|entry| match entry.rank {
        Rank::Selected(position) => position,
        Rank::Own | Rank::Found => 0,
    });
    positions.max().unwrap_or(0).saturating_add(1)
}

/// Lists the files to merge, each with its corpus. The user's own come first, so that no duplicate is selected as well.
fn source_files(args: &MergeArgs) -> Result<Vec<(&Path, Entry)>, CommandError> {
    let into = fs::canonicalize(&args.into).ok();

    let mut files = Vec::new();
    for directory in &args.from {
        let entries = list_corpus(directory)?;
        files.extend(entries.into_iter().map(|it| (Path::new(directory), it)));

        let source = fs::canonicalize(directory)?;
        if into.as_ref().is_some_and(|it| it.starts_with(source)) {
            return Err(CommandError::usage(format!(
                "cannot merge {directory} into itself; to prune a corpus, merge it into a new \
                 directory beside it"
            )));
        }
    }

    files.sort_by_key(|(_, entry)| entry.rank != Rank::Own);
    Ok(files)
}
