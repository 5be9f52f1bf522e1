//! Builds the system if Go is installed, and sets `cfg(go)`.
//!
//! The `ETCD_RAFT_VERSION` environment variable selects the library release. The default is the
//! newest one. `cfg(contexts_name_reads)` is set for releases before 3.7. If cargo-fuzz builds
//! with code coverage, the library registers its own counters with libFuzzer.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script reads its environment"
)]

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The environment variable that selects the release.
const VARIABLE: &str = "ETCD_RAFT_VERSION";

/// A release's module file and build tag, or `None` for the newest release.
type Release = Option<(&'static str, &'static str)>;

const RELEASES: [(&str, Release); 2] =
    [("3.7.0", None), ("3.6.0", Some(("go.3_6.mod", "raft_3_6")))];

fn main() {
    println!("cargo:rerun-if-changed=go");
    println!("cargo:rerun-if-changed=../../../sdk/c/modelfuzz.h");
    println!("cargo:rerun-if-env-changed=PATH");
    println!("cargo:rerun-if-env-changed=GOFLAGS");
    println!("cargo:rerun-if-env-changed={VARIABLE}");
    println!("cargo:rustc-check-cfg=cfg(go)");
    println!("cargo:rustc-check-cfg=cfg(contexts_name_reads)");

    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    match build(&out) {
        Ok(release) => {
            println!("cargo:rustc-cfg=go");

            // Only 3.6 has a module file of its own.
            if release.is_some() {
                println!("cargo:rustc-cfg=contexts_name_reads");
            }
            println!("cargo:rustc-link-search=native={}", out.display());
            println!("cargo:rustc-link-lib=static=etcd_raft");
        }
        Err(why) => {
            println!("cargo:warning=skipping etcd_raft: {why}");
            println!("cargo:rustc-env=ETCD_RAFT_LEFT_OUT={why}");
        }
    }
}

fn selected_release() -> Result<Release, String> {
    let wanted = std::env::var_os(VARIABLE).unwrap_or_default();
    for (version, release) in RELEASES {
        // Without the variable, the first release matches, which is the newest one.
        if wanted.is_empty() || wanted == version {
            return Ok(release);
        }
    }

    let known = RELEASES.map(|(version, _)| version).join(" or ");
    Err(format!(
        "invalid value `{}` for {VARIABLE}: expected {known}",
        wanted.display()
    ))
}

/// Builds the selected release.
fn build(out: &Path) -> Result<Release, String> {
    let release = selected_release()?;
    build_with_go(release, out)?;
    Ok(release)
}

fn build_with_go(release: Release, out: &Path) -> Result<(), String> {
    let mut go = Command::new("go");
    go.args(["build", "-buildmode=c-archive", "-trimpath"]);

    let mut tags = Vec::new();
    if let Some((file, tag)) = release {
        go.args(["-modfile", file]);
        tags.push(tag);
    }

    // cargo-fuzz links the program with libFuzzer, which needs the coverage counters. Only the raft
    // library has counters, not the adapter.
    if std::env::var_os("CARGO_CFG_FUZZING").is_some() {
        go.arg("-gcflags=go.etcd.io/raft/v3/...=-d=libfuzzer");
        tags.push("libfuzzer");
    }

    go.arg(format!("-tags={}", tags.join(",")));
    go.arg("-o").arg(out.join("libetcd_raft.a")).arg(".");
    go.current_dir("go").env("CGO_ENABLED", "1");

    // Go's cache ignores headers outside the package, but notices changed flags.
    let mut header = DefaultHasher::new();
    include_str!("../../../sdk/c/modelfuzz.h").hash(&mut header);
    go.env("CGO_CPPFLAGS", format!("-DHEADER_HASH={}", header.finish()));

    let output = go
        .output()
        .map_err(|error| format!("go cannot be run ({error}); it needs Go 1.27 or newer"))?;
    if !output.status.success() {
        // A build script warning must fit on one line.
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(format!("go build: {}", errors.trim().replace('\n', "; ")));
    }
    Ok(())
}
