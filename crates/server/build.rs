//! Compiles the library that is preloaded into each server.

use std::path::PathBuf;
use std::process::Command;

#[expect(
    clippy::disallowed_methods,
    reason = "cargo names the folder for the output in the environment"
)]
fn main() {
    println!("cargo:rerun-if-changed=shim");
    let folder = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    let sources = std::fs::read_dir("shim")
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let mut sources: Vec<PathBuf> = sources
        .filter(|path| path.extension().is_some_and(|end| end == "c"))
        .collect();
    sources.sort();
    let compiler = cc::Build::new().opt_level(2).get_compiler();
    let mut command = Command::new(compiler.path());
    command.args([
        "-std=gnu11",
        "-O2",
        "-fno-stack-protector",
        "-fvisibility=hidden",
        "-shared",
        "-fPIC",
        "-o",
    ]);
    let built = command.arg(folder.join("shim.so")).args(sources).status();
    assert!(
        built.is_ok_and(|status| status.success()),
        "could not compile the library in crates/server/shim"
    );
}
