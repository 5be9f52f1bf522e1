//! The entry point for `cargo test`.

use modelfuzz_test::Test;

use crate::Simulation;

/// Creates a test for a simulation. Call [`Test::run`] to start it.
///
/// ```no_run
/// # fn check(simulation: &modelfuzz::Simulation<()>) {
/// modelfuzz::test(simulation).runs(5000).run();
/// # }
/// ```
///
/// The test first replays the schedules in your package's `modelfuzz-failures/NAME` directory, then
/// searches for a new failure. If it finds one, it minimises the schedule and saves it there.
/// Commit this directory: each schedule is a regression test that passes once its bug is fixed.
/// HTML reports go into its `reports` subdirectory, which git ignores.
///
/// After three seconds, the test starts to print its progress to standard error, even without
/// `--nocapture`.
///
/// Given the same code, seed and number of runs, the result is always the same. These environment
/// variables override the settings in your code:
///
/// | Variable | Overrides |
/// | --- | --- |
/// | `MODELFUZZ_RUNS` | [`Test::runs`] |
/// | `MODELFUZZ_SECONDS` | [`Test::time`] |
/// | `MODELFUZZ_SEED` | [`Test::seed`] |
/// | `MODELFUZZ_JOBS` | [`Test::jobs`], unless that is 0 or 1 |
///
/// On Linux, the search runs in child processes, so a hang, a stack overflow or a panic on any thread is a failure like
/// any other. Each of them repeats the test's code up to this simulation. See [`Test::jobs`].
pub fn test<N>(simulation: &Simulation<N>) -> Test<'_> {
    Test::new(simulation)
}
