//! The fuzz target of unmodified servers that a cluster file describes.

use std::process::ExitCode;

fn main() -> ExitCode {
    modelfuzz_libfuzzer::run(&modelfuzz_server::Server)
}
