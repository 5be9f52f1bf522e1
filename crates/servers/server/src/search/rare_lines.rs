//! Finds log lines that few executions print.

use modelfuzz_core::system::log_template;
use modelfuzz_tla::hash::Map;

/// A log template is rare if at most one in this many executions has printed it.
const EXECUTIONS_PER_RARE_LINE: u64 = 8;

/// Counts how many executions have printed each [log template](log_template).
#[derive(Debug, Default)]
pub(super) struct RareLines {
    executions: u64,
    kinds: Map<u64, Printed>,
}

#[derive(Debug, Default)]
struct Printed {
    executions: u64,
    last_execution: u64,
}

impl RareLines {
    /// Begins the next execution.
    pub fn begin(&mut self) {
        self.executions += 1;
    }

    /// Counts a line and returns whether its template is rare.
    pub fn count(&mut self, line: &str) -> bool {
        let printed = self.kinds.entry(log_template(line)).or_default();
        if printed.last_execution != self.executions {
            printed.last_execution = self.executions;
            printed.executions += 1;
        }

        printed.executions <= self.executions.div_ceil(EXECUTIONS_PER_RARE_LINE)
    }
}
