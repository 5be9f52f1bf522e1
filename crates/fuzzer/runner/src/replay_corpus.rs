//! `replay DIRECTORY`: checks a corpus as `cargo test` does, best first, until a schedule fails.

use modelfuzz_core::Target;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_pipeline::corpus::Rank;
use modelfuzz_pipeline::{self as pipeline, Session};
use modelfuzz_report::{counted, printable};

use crate::input::read_schedule;
use crate::json::{self, FailureEntry};
use crate::schedule_files::seeds_in;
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

    let mut paths = seeds_in(directory)?;
    paths.sort_by_cached_key(|path| Rank::of(path));
    if paths.is_empty() {
        return Err(CommandError::usage(format!("{directory} has no schedules")));
    }

    let activity = Activity::for_schedules("replaying", paths.len());
    let mut session = Session::new(target, args.execution.to_search_args().settings(target)?)?;
    let options = session.settings.replay_args(target);

    let mut count = 0;
    for (index, path) in paths.iter().enumerate() {
        activity.set_count(index as u64);
        let schedule = read_schedule(target, path, &session.settings.options, console)?;

        match session.replay(schedule, Rank::of(path), &mut ())? {
            Some(pipeline::Outcome::Failed(found)) => {
                let (failure, file) = (&found.failure, &found.file);
                json::add_failure(|| {
                    FailureEntry::new(failure, &file.schedule, &file.text_format, Some(path))
                });

                let commands = next_commands(target.name(), path, &options);
                let report = printable(&found.failure.to_string());
                write!(console.out, "{report}{commands}")?;
                return Ok(Exit::Failure);
            }
            Some(_) => count += 1,
            None => writeln!(console.err, "skipping {path}, which has a disabled choice")?,
        }
    }

    let unknown = match count {
        0 => Some("unknown: every schedule was skipped\n".to_owned()),
        _ => session.totals.ledger().unknown(Scope::Schedules),
    };
    if let Some(reason) = unknown {
        console.explain(reason)?;
        return Ok(Exit::Unknown);
    }

    writeln!(console.out, "no failure in {}", counted(count, "schedule"))?;
    Ok(Exit::Success)
}
