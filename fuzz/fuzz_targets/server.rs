//! Fuzzes unmodified servers described by a cluster file.

#[cfg(target_arch = "x86_64")]
modelfuzz::fuzz_target!(modelfuzz_server::Server);

#[cfg(not(target_arch = "x86_64"))]
#[expect(clippy::print_stderr, reason = "the program does nothing else")]
fn main() -> std::process::ExitCode {
    eprintln!("error: the `server` target requires an x86_64 processor");
    std::process::ExitCode::from(2)
}
