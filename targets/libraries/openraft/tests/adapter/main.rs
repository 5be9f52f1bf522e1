//! Tests the adapter, and replays the bugs that it must detect.

mod cluster;
mod known_bugs;
