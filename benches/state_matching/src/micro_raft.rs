//! Compares `micro_raft`'s hand-written events with its state reports.

use cpu_time::ProcessTime;
use micro_raft_target::{simulation, simulation_with_state};
use modelfuzz_core::Target;
use modelfuzz_engine::runner::Runner;

use crate::{Result, find};

/// Times a search of the correct code in both modes. Then searches for each injected bug with events,
/// and replays the failing schedule with state, so that the luck of the search plays no part.
pub fn compare(runs: u64) -> Result<()> {
    for (mode, target) in [("events", simulation()), ("state", simulation_with_state())] {
        let start = ProcessTime::now();
        if let Some((_, _, failure)) = find(&target, 0, 0..runs)? {
            println!("{failure}");
            return Err("the correct code failed".into());
        }
        println!(
            "{mode}: {runs} executions in {:.1?} of CPU time",
            start.elapsed()
        );
    }

    for (bug, _) in simulation().description().injected_bugs {
        let Some((_, schedule, _)) = find(&simulation().inject(bug), 0, 0..runs)? else {
            println!("{bug}: not found with events");
            continue;
        };

        let target = simulation_with_state().inject(bug);
        match Runner::new(&target, &target.defaults())?.run(&schedule, &mut ()) {
            Ok(Some(failure)) => println!("{bug}: {}", failure.signature),
            Ok(None) => println!("{bug}: missed with state"),
            Err(error) => println!("{bug}: undecided with state: {error}"),
        }
    }
    Ok(())
}
