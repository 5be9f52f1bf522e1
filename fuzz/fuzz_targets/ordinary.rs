//! An ordinary fuzz target: libFuzzer mutates the bytes, and the spec provides the oracle and
//! coverage. The system is two-phase commit with an injected bug.

#![no_main]

use modelfuzz::Schedule;

libfuzzer_sys::fuzz_target!(|schedule: Schedule| {
    modelfuzz::execute(&schedule, || {
        two_phase_commit_target::simulation().inject("late_vote_counted")
    });
});
