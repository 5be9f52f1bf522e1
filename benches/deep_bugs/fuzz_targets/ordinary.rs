//! An ordinary fuzz target for the family that the variable `FAMILY` names.

#![no_main]
#![expect(clippy::disallowed_methods, reason = "libFuzzer owns the command line")]

use deep_bugs::{ack_holes, early_handover, forced_cutover, lagging_watch, last_task};
use modelfuzz::{Schedule, execute};

libfuzzer_sys::fuzz_target!(|schedule: Schedule| {
    match std::env::var("FAMILY").as_deref() {
        Ok("ack_holes") => execute(&schedule, ack_holes::simulation),
        Ok("early_handover") => execute(&schedule, early_handover::simulation),
        Ok("forced_cutover") => execute(&schedule, forced_cutover::simulation),
        Ok("lagging_watch") => execute(&schedule, lagging_watch::simulation),
        Ok("last_task") => execute(&schedule, last_task::simulation),
        other => panic!("invalid FAMILY {other:?}: expected a name from bugs.toml"),
    }
});
