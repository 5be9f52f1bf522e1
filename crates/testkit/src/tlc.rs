//! Runs TLC, for tests that compare modelfuzz with it.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the path to `tla2tools.jar`: either `$TLA2TOOLS_JAR` or `target/tools/tla2tools.jar`.
///
/// If the file does not exist, calls [`skip`](crate::skip) and returns `None`.
#[expect(
    clippy::disallowed_methods,
    reason = "the developer sets this environment variable"
)]
pub fn jar() -> Option<PathBuf> {
    let given = std::env::var_os("TLA2TOOLS_JAR").map(PathBuf::from);
    let jar = given.unwrap_or_else(|| crate::repository().join("target/tools/tla2tools.jar"));
    if jar.is_file() {
        return Some(jar);
    }

    crate::skip("TLC is missing; set TLA2TOOLS_JAR to the path of tla2tools.jar");
    None
}

/// Creates a command that runs TLC with one worker. The caller adds the spec.
///
/// `work` is a temporary directory for this run. `library` is a directory with additional modules.
/// `brief` tunes the JVM for small specs, whose run time is mostly start-up.
pub fn command(jar: &Path, work: &Path, library: Option<&Path>, brief: bool) -> Command {
    let mut command = Command::new("java");
    if let Some(library) = library {
        command.arg(format!("-DTLA-Library={}", library.display()));
    }

    // TLC unpacks its standard modules into the temporary directory and removes them at the end. Parallel runs must not
    // share this directory.
    command.arg(format!("-Djava.io.tmpdir={}", work.display()));
    if brief {
        command.args([
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-BytecodeVerificationRemote",
            "-XX:CompileThresholdScaling=10",
            "-XX:TieredStopAtLevel=1",
            "-Xmx256m",
        ]);
    }

    command.args(["-XX:+UseSerialGC", "-cp"]).arg(jar);
    command
        .args(["tlc2.TLC", "-workers", "1", "-metadir"])
        .arg(work.join("states"));
    command
}
