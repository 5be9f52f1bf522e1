//! Compiles the adapter if C-Raft is available, and sets `cfg(libraft)`.
//!
//! The library is the installed one, unless the variable `C_RAFT_DIR` names a directory with its source.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script asks the C compiler"
)]

use std::path::Path;

/// The variable that names the source of C-Raft 0.15.0.
const SOURCE_VARIABLE: &str = "C_RAFT_DIR";

const SOURCES: [&str; 13] = [
    "../../../specs/raft/c/disk.c",
    "../../../specs/raft/c/messages.c",
    "../../../specs/raft/c/report.c",
    "../../../specs/raft/c/schema.c",
    "c/calls.c",
    "c/disk.c",
    "c/entries.c",
    "c/events.c",
    "c/machine.c",
    "c/network.c",
    "c/node.c",
    "c/patches.c",
    "c/system.c",
];

fn main() {
    println!("cargo:rerun-if-changed=c");
    println!("cargo:rerun-if-changed=../../../specs/raft/c");
    println!("cargo:rerun-if-changed=../../../sdk/c/modelfuzz.h");
    println!("cargo:rustc-check-cfg=cfg(libraft)");
    println!("cargo:rerun-if-env-changed={SOURCE_VARIABLE}");

    if let Some(directory) = std::env::var_os(SOURCE_VARIABLE).filter(|value| !value.is_empty()) {
        let directory = Path::new(&directory);
        compile_adapter(Some(&directory.join("include")));
        compile_library(directory);
        return;
    }

    match has_library() {
        Ok(true) => {
            compile_adapter(None);
            println!("cargo:rustc-link-lib=raft");
        }
        Ok(false) => leave_out("C-Raft is not installed (Debian: libraft-dev)"),
        Err(error) => leave_out(&format!("the C compiler cannot be run: {error}")),
    }
}

fn compile_adapter(headers: Option<&Path>) {
    cc::Build::new()
        .files(SOURCES)
        .includes(["../../../sdk/c", "../../../specs/raft/c"])
        .includes(headers)
        .warnings(true)
        .extra_warnings(true)
        .compile("c_raft");
    println!("cargo:rustc-cfg=libraft");
}

/// Compiles the protocol. The adapter replaces the library's libuv backend and needs no test fixture.
fn compile_library(directory: &Path) {
    let source = directory.join("src");
    println!("cargo:rerun-if-changed={}", source.display());

    let entries = std::fs::read_dir(&source).unwrap_or_else(|error| {
        panic!(
            "cannot read {}: {error}: set {SOURCE_VARIABLE} to the absolute path of C-Raft's source",
            source.display()
        )
    });

    let mut files = Vec::new();
    for entry in entries {
        let name = entry.expect("the directory is readable").file_name();
        let name = name.to_string_lossy();

        let unused = ["uv", "compress", "syscall", "fixture"];
        if name.ends_with(".c") && !unused.iter().any(|start| name.starts_with(start)) {
            files.push(source.join(&*name));
        }
    }
    files.sort();

    cc::Build::new()
        .files(files)
        .define("_GNU_SOURCE", None)
        // Debian's build has no assertions either, so schedules behave the same in both.
        .define("NDEBUG", None)
        // The library's encoder breaks the aliasing rules, and fails at higher optimisation levels.
        .flag("-fno-strict-aliasing")
        .warnings(false)
        .compile("raft_from_source");
}

/// Prints the reason why the system is missing. The missing file makes cargo run this script again
/// in the next build.
fn leave_out(why: &str) {
    println!("cargo:warning=skipping c_raft: {why}");
    println!("cargo:rerun-if-changed=/usr/include/raft.h");
}

/// Returns whether the C compiler finds C-Raft's headers. Other libraries also have a `raft.h`, but
/// without this type.
fn has_library() -> Result<bool, std::io::Error> {
    let compiler = cc::Build::new().get_compiler();
    let out = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    let (probe, object) = (format!("{out}/probe.c"), format!("{out}/probe.o"));
    std::fs::write(
        &probe,
        "#include <raft.h>\nint probe(struct raft_io *io) { return io->version; }\n",
    )?;

    let output = compiler
        .to_command()
        .args(["-c", "-o", &object, &probe])
        .output()?;
    Ok(output.status.success())
}
