//! The fuzz target of unmodified servers that a cluster file describes.

use std::process::ExitCode;

#[cfg(target_arch = "x86_64")]
fn main() -> ExitCode {
    modelfuzz_libfuzzer::run(&modelfuzz_server::Server)
}

#[cfg(not(target_arch = "x86_64"))]
#[expect(clippy::print_stderr, reason = "the program does nothing else")]
fn main() -> ExitCode {
    eprintln!("error: the target `server` needs an x86_64 processor");
    ExitCode::from(2)
}
