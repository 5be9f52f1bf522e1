//! Tests the adapter, and replays the bugs that it must detect.

mod bugs;
mod cluster;
mod hard_bugs;
mod repeated_executions;
