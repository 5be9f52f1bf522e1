//! Small protocols whose bugs have an adjustable depth, for `bench.py depth`.
//!
//! Each family is correct unless it runs with `--inject`. No configuration has a `VIEW`.

#![expect(
    missing_docs,
    reason = "only this package's fuzz targets use the items"
)]

pub mod ack_holes;
pub mod early_handover;
pub mod forced_cutover;
pub mod lagging_watch;

pub use last_task_target as last_task;
use last_task_target::Settings;
use modelfuzz::{Context, Node, Options, Simulation, TargetError, TargetOption};

const DEFAULT_DEPTH: &str = "3";

/// Starts a family's simulation. `meaning` says what its depth counts.
fn family<N: Node + 'static>(
    name: &'static str,
    meaning: &'static str,
    start: fn(&Settings, &mut Context<'_, N>) -> N,
) -> Simulation<N> {
    Simulation::from_options(name, settings, start)
        .reuse_thread()
        .nodes(3)
        .options([TargetOption::new("depth", DEFAULT_DEPTH, meaning).allow_in_schedules()])
}

fn settings(options: &Options) -> Result<Settings, TargetError> {
    Settings::parse(options, DEFAULT_DEPTH)
}

#[cfg(test)]
mod tests {
    use modelfuzz_testkit::{failure, options, parse_schedule};

    use super::*;

    fn check_schedule<N>(simulation: &Simulation<N>, text: &str, depth: &str, bug: &str) {
        let schedule = parse_schedule(simulation, text);
        let run = |changes: &[&str]| failure(simulation, &schedule, &options(simulation, changes));

        assert_eq!(run(&[depth]), None);
        assert!(run(&[depth, bug]).is_some());
    }

    #[test]
    fn the_greatest_depths_of_the_held_out_families_are_reachable() {
        let text = include_str!("../schedules/ack_holes.txt");
        check_schedule(
            &ack_holes::simulation(),
            text,
            "depth=16",
            "inject=dropped_ranges",
        );

        let text = include_str!("../schedules/lagging_watch.txt");
        check_schedule(
            &lagging_watch::simulation(),
            text,
            "depth=100",
            "inject=lost_tombstone",
        );
    }

    #[test]
    fn the_other_families_fail_only_with_their_bugs() {
        fn check<N>(simulation: Simulation<N>, bug: &str) {
            modelfuzz::test(&simulation).runs(50).run();
            modelfuzz::test(&simulation.inject(bug)).expect_failure("differs from the spec");
        }

        check(forced_cutover::simulation(), "lost_writes");
        check(early_handover::simulation(), "dropped_epoch");
    }
}
