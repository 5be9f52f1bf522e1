//! Failures that only libFuzzer or a build with a sanitizer detects. The CLI builds targets without one.

use modelfuzz_engine::failure::Signature;

/// The signature of a job that has exceeded libFuzzer's memory limit.
pub(crate) const OUT_OF_MEMORY: &str = "crash: the process ran out of memory";

/// Returns whether a failure shows only in a job, where libFuzzer runs the schedule.
pub(crate) fn needs_job(signature: &str) -> bool {
    signature == OUT_OF_MEMORY || signature == Signature::memory_leak().to_string()
}

/// Returns whether a signature comes from a sanitizer in the fuzzer's own process.
pub(crate) fn is_needed_for(signature: &str) -> bool {
    let tool = signature
        .strip_prefix("crash: ")
        .and_then(|it| it.split(' ').next());
    tool.is_some_and(|tool| tool.ends_with("Sanitizer:"))
        || signature == Signature::memory_leak().to_string()
}
