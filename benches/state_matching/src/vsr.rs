//! Times the search for each real bug of the `viewstamped-replication` crate.

use std::path::Path;
use std::slice;
use std::time::Duration;

use cpu_time::ProcessTime;
use vsr_target::{Bug, with_spec};

use crate::{Result, TRIALS, conform, find};

/// The CPU time after which a search counts as a miss.
const LIMIT: Duration = Duration::from_secs(10);

/// Lower seeds are for development, so that the result is not tuned to them.
const FIRST_SEED: u64 = 100;

pub fn measure(spec: &Path, runs: u64) -> Result<()> {
    conform(&with_spec(&[], spec)?, runs)?;

    for bug in &Bug::ALL {
        for trial in FIRST_SEED..FIRST_SEED + TRIALS {
            let start = ProcessTime::now();
            let target = with_spec(slice::from_ref(bug), spec)?;
            let runs = (0..).take_while(|_| start.elapsed() < LIMIT);

            match (find(&target, trial, runs)?, start.elapsed()) {
                (Some((executions, _, failure)), time) if time < LIMIT => {
                    println!(
                        "{bug:?}: found in execution {executions}, after {time:.1?}: {}",
                        failure.signature
                    );
                }
                _ => println!("{bug:?}: not found"),
            }
        }
    }
    Ok(())
}
