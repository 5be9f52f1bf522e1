//! The fuzz target of unmodified servers that a cluster file describes.

#[cfg(target_arch = "x86_64")]
modelfuzz::fuzz_target!(modelfuzz_server::Server);

#[cfg(not(target_arch = "x86_64"))]
#[expect(clippy::print_stderr, reason = "the program does nothing else")]
fn main() -> std::process::ExitCode {
    eprintln!("error: the target `server` needs an x86_64 processor");
    std::process::ExitCode::from(2)
}
