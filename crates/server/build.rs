//! Compiles the library that is preloaded into each server.

use std::path::PathBuf;
use std::process::Command;

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn main() {
    println!("cargo:rerun-if-changed=shim");

    // The library contains machine code for x86_64, and the crate is empty on other systems.
    let has = |key: &str, value: &str| {
        std::env::var(format!("CARGO_CFG_TARGET_{key}")).is_ok_and(|found| found == value)
    };
    if !(has("OS", "linux") && has("ARCH", "x86_64") && has("ENV", "gnu")) {
        return;
    }

    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));

    let mut sources = Vec::new();
    for entry in std::fs::read_dir("shim").expect("the package contains the folder") {
        let path = entry.expect("the folder is readable").path();
        if path.extension().is_some_and(|extension| extension == "c") {
            sources.push(path);
        }
    }
    // The order decides the addresses in the library, which must not depend on the file system.
    sources.sort();

    let compiler = cc::Build::new().opt_level(2).get_compiler();
    let status = Command::new(compiler.path())
        .args(["-std=gnu11", "-O2", "-Wall", "-Wextra"])
        .args(["-fno-stack-protector", "-fvisibility=hidden"])
        .args(["-shared", "-fPIC", "-o"])
        .arg(out.join("shim.so"))
        .args(sources)
        .status()
        .expect("a C compiler is installed");
    assert!(status.success(), "could not compile crates/server/shim");
}
