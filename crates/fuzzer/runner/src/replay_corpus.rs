//! `replay DIRECTORY`: checks a corpus as `cargo test` does, best first, until a schedule fails.

use modelfuzz_core::Target;
use modelfuzz_pipeline::corpus::Replayer;
use modelfuzz_pipeline::{self as pipeline, Session};
use modelfuzz_report::{counted, printable};

use crate::json::{self, FailureEntry};
use crate::schedule_files::list_corpus;
use crate::{Activity, CommandError, Console, Exit, Outcome, ReplayArgs, next_commands};

/// Runs the command.
pub(crate) fn run(target: &dyn Target, args: &ReplayArgs, console: &mut Console<'_>) -> Outcome {
    let directory = &args.file;
    if !args.is_plain() || args.at.is_some() {
        return Err(CommandError::usage(format!(
            "'--format', '--out' and '--at' need a single schedule, but {directory} is a directory"
        )));
    }

    if args.runs_once() {
        return Err(CommandError::usage(format!(
            "'--once' and '--break-at' need a single schedule, but {directory} is a directory"
        )));
    }

    let entries = list_corpus(directory)?;
    let activity = Activity::for_schedules("replaying", entries.len());
    let settings = args.execution.to_search_args().settings(target)?;
    let mut replayer = Replayer::new(Session::new(target, settings)?);

    let mut count = 0;
    for (index, entry) in entries.iter().enumerate() {
        activity.set_count(index as u64);
        let Some(file) = replayer.read(entry)? else {
            continue;
        };
        if let Some(reason) = (replayer.session_for(entry, &file)?).objection(&file.schedule) {
            replayer.unchecked.add(entry, &reason);
            continue;
        }

        if let pipeline::Outcome::Failed(found) = replayer.check(entry, &file, &mut ())? {
            let (failure, file, path) = (&found.failure, &found.file, entry.path.to_string_lossy());
            json::add_failure(|| {
                FailureEntry::new(failure, &file.schedule, &file.text_format, Some(&path))
            });

            let options = replayer.session().settings.replay_args(target);
            let commands = next_commands(target.name(), &path, &options);
            write!(console.out, "{}{commands}", printable(&failure.to_string()))?;
            return Ok(Exit::Failure);
        }
        count += 1;
    }

    if let Some(reason) = replayer.unknown() {
        console.explain(reason)?;
        return Ok(Exit::Unknown);
    }
    if count == 0 {
        return Err(CommandError::usage(format!("{directory} has no schedules")));
    }

    writeln!(console.out, "no failure in {}", counted(count, "schedule"))?;
    Ok(Exit::Success)
}
