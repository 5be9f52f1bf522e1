//! The parts of a fuzz run that do not link libFuzzer: its command line, its files, its status
//! line, `--jobs` and `--keep-going`. The `modelfuzz-libfuzzer` crate connects them to libFuzzer.

pub mod artifacts;
pub mod flags;
mod follow_up;
pub mod foreign_seeds;
pub mod fork;
pub mod jobs;
pub mod journal;
pub mod keep_going;
pub mod minimize_crash;
pub mod options_file;
pub mod overview;
pub mod recorded_input;
pub mod seeds;
pub mod shutdown;
pub mod signals;
pub mod standard_error;
mod status;
pub mod supervised;
pub mod verdict;
