//! Checks that the first schedules of a test always produce the same execution.

use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::system::{Moved, Movement};
use modelfuzz_core::trace::Value;
use modelfuzz_engine::execution::{Observer, SetUpError};
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use modelfuzz_report::ExecutionLog;

/// The number of schedules that are checked.
pub const REPEATED_SCHEDULES: u64 = 10;

/// The help text for a nondeterministic system.
pub const DETERMINISM_HELP: &str = "help: look for shared statics, files, and maps whose hashers \
    use addresses, as in `ahash` and `hashbrown`: see docs/concepts/determinism.md";

/// Reruns a passing schedule twice. Returns the failure if it fails this time.
pub fn check(runner: &mut Runner<'_>, schedule: &Schedule) -> Result<Option<Failure>, SetUpError> {
    let mut executions: [(ExecutionLog, SentMessages); 2] = Default::default();
    for (log, sent) in &mut executions {
        if let Some(failure) = runner.run(schedule, &mut (log, sent))? {
            return Ok(Some(failure));
        }
    }

    let [(first, first_sent), (second, second_sent)] = executions;
    let mut messages = first_sent.0.iter().zip(&second_sent.0);
    let difference = if let Some((one, other)) = messages.find(|(one, other)| one != other) {
        format!(
            "the system is not deterministic: the same schedule sends different messages\n  \
             first execution:  {one}\n  \
             second execution: {other}\n"
        )
    } else if first != second {
        first.difference(&second)
    } else {
        return Ok(None);
    };
    Err(SetUpError::Options(difference + DETERMINISM_HELP))
}

#[derive(Default)]
struct SentMessages(Vec<Value>);

impl Observer for SentMessages {
    fn watches_messages(&self) -> bool {
        true
    }

    fn movement(&mut self, movement: &Movement) {
        if let Moved::Sent { content, .. } = &movement.what {
            self.0.push(content.clone());
        }
    }
}
