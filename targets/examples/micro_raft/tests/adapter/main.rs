//! Tests the adapter, and replays the bugs that it must detect.

mod cluster;
mod hard_bugs;
mod harmless_changes;
mod state;
mod stored_failures;
