//! `campaign`: independent workers that share only a directory, and a merge after each round.
//!
//! Nothing here schedules or coordinates. A [worker](worker) and the [merge](merge) are ordinary
//! commands that can be killed at any time, and an [engine](engines) merely starts them.

mod corpus;
mod directory;
mod engines;
mod merge;
mod report;
mod state;
mod triage;
mod worker;

use std::time::Duration;

use modelfuzz_core::Target;

use crate::{CampaignArgs, Console, Outcome, Settings};
use directory::Directory;

/// Everything that the parts of a campaign have in common.
struct Campaign<'a> {
    target: &'a dyn Target,
    args: &'a CampaignArgs,
    settings: Settings,
    directory: Directory,
}

/// Runs the command.
pub(crate) fn run(target: &dyn Target, args: &CampaignArgs, console: &mut Console<'_>) -> Outcome {
    let settings = Settings::from_args(target, &args.search)?;
    crate::schedule_files::profile(target, &settings.options)?;

    let campaign = Campaign {
        target,
        args,
        settings,
        directory: Directory::open(&args.directory)?,
    };

    if let Some(index) = args.worker {
        worker::run(&campaign, index, console)
    } else if args.merge {
        let limit = Duration::from_secs(args.seconds.into());
        merge::run(&campaign, args.workers, limit, console)?;
        report::conclude(&campaign, console)
    } else {
        engines::run(&campaign, console)
    }
}
