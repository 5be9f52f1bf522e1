//! `campaign`: independent workers that share only a directory, and a merge after each round.
//!
//! Nothing here schedules or coordinates. A [worker](worker) and the [merge](merge) are ordinary
//! commands that can be killed at any time, and an [engine](engines) merely starts them.

mod corpus;
mod directory;
mod engines;
mod failures;
mod merge;
mod report;
mod state;
mod worker;
mod worker_directory;

use std::time::Duration;

use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::{Profile, Target};

use crate::{CampaignArgs, CommandError, Console, KnownBugs, Outcome, Settings};
use directory::Directory;

/// Everything that the parts of a campaign have in common.
struct Campaign<'a> {
    target: &'a dyn Target,
    args: &'a CampaignArgs,
    settings: Settings,
    /// The options that affect executions and their checks.
    replay_options: Vec<String>,
    profile: Profile,
    known_bugs: KnownBugs,
    format: TextFormat,
    directory: Directory,
}

/// Runs the command.
pub(crate) fn run(target: &dyn Target, args: &CampaignArgs, console: &mut Console<'_>) -> Outcome {
    let settings = args.search.settings_without_trace(target)?;
    let profile = target.profile(&settings.options)?;

    if args.merge && !args.directory.exists() {
        return Err(CommandError::usage(format!(
            "there is no campaign to merge in {}; check the directory's name",
            args.directory.display()
        )));
    }

    let campaign = Campaign {
        target,
        args,
        replay_options: settings.replay_args(target),
        settings,
        known_bugs: KnownBugs::read(target, &profile),
        format: TextFormat::new(target, &profile),
        profile,
        directory: Directory::open(&args.directory)?,
    };

    if let Some(index) = args.worker {
        worker::run(&campaign, index, console)
    } else if args.merge {
        let limit = Duration::from_secs(args.seconds.into());
        merge::run(&campaign, args.jobs, limit, console)?;
        report::conclude(&campaign, console)
    } else {
        engines::run(&campaign, console)
    }
}
