//! Compiles the adapter if `REDIS_RAFT_DIR` points to the library's directory, and sets
//! `cfg(redis_raft)`.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script reads its environment"
)]

use std::path::{Path, PathBuf};

const SOURCES: [&str; 8] = [
    "../../../specs/raft/c/disk.c",
    "../../../specs/raft/c/messages.c",
    "../../../specs/raft/c/report.c",
    "../../../specs/raft/c/schema.c",
    "c/heap.c",
    "c/log.c",
    "c/node.c",
    "c/system.c",
];

fn main() {
    println!("cargo:rerun-if-changed=c");
    println!("cargo:rerun-if-changed=../../../specs/raft/c");
    println!("cargo:rerun-if-changed=../../../sdk/c/modelfuzz.h");
    println!("cargo:rerun-if-env-changed=REDIS_RAFT_DIR");
    println!("cargo:rustc-check-cfg=cfg(redis_raft)");

    let Some(directory) = std::env::var_os("REDIS_RAFT_DIR").map(PathBuf::from) else {
        return;
    };
    println!("cargo:rerun-if-changed={}", directory.display());

    match build(&directory) {
        Ok(()) => println!("cargo:rustc-cfg=redis_raft"),
        Err(why) => println!("cargo:warning=skipping redis_raft: {why}"),
    }
}

/// Builds the adapter and links it with the library. If this fails, returns the reason.
fn build(directory: &Path) -> Result<(), String> {
    let library = directory.join("libraft.a");
    for file in ["raft.h", "raft_types.h", "libraft.a"] {
        if !directory.join(file).is_file() {
            return Err(format!(
                "REDIS_RAFT_DIR={} has no {file}",
                directory.display()
            ));
        }
    }

    // Other libraries are also called `raft`, so this one gets a different name.
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    let copied = std::fs::copy(&library, out.join("libredis_raft_library.a"));
    copied.map_err(|error| format!("{} cannot be copied: {error}", library.display()))?;

    cc::Build::new()
        .include(directory)
        .files(SOURCES)
        .includes(["../../../sdk/c", "../../../specs/raft/c"])
        .warnings(true)
        .extra_warnings(true)
        .try_compile("redis_raft")
        .map_err(|error| error.to_string())?;

    println!("cargo:rustc-link-search=native={}", out.display());
    println!("cargo:rustc-link-lib=static=redis_raft_library");
    Ok(())
}
