//! Compiles this crate a second time, as a static program without the standard library.
//!
//! Stable Cargo has no artifact dependencies, so this script invokes rustc directly. That is why
//! the crate's only dependency is the disk model, which has none.

#![expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]

use std::env;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo:rerun-if-changed=src");
    println!("cargo:rustc-check-cfg=cfg(program)");

    // The loader contains x86_64 machine code, so the crate is empty on other platforms.
    let target = env::var("TARGET").expect("cargo sets TARGET");
    if target != "x86_64-unknown-linux-gnu" {
        return;
    }

    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    let disk = env::var("DEP_MODELFUZZ_DISK_SOURCES").expect("the disk's build script has run");
    println!("cargo:rerun-if-changed={disk}");

    // A vendored crate cannot have attributes, so the disk's root gets this one here.
    let root = out.join("disk.rs");
    let text = fs::read_to_string(format!("{disk}/lib.rs")).expect("the disk has a root");
    fs::write(&root, format!("#![no_std] {text}")).expect("OUT_DIR is writable");

    let library = out.join("libmodelfuzz_disk.rlib");
    let mut rustc = compiler(&target);
    rustc
        .current_dir(&disk)
        .stdin(File::open(root).expect("the file has just been written"))
        .arg("-")
        .args(["--crate-type=rlib", "--crate-name=modelfuzz_disk", "-o"])
        .arg(&library);
    run(&mut rustc);

    let mut rustc = compiler(&target);
    rustc
        .args(["src/lib.rs", "--crate-type=bin", "--crate-name=loader"])
        .arg(format!("--extern=modelfuzz_disk={}", library.display()))
        .args(["--cfg=program", "-Cstrip=debuginfo"])
        .args(["-Clink-args=-static -nostdlib", "-o"])
        .arg(out.join("loader"));

    // The linker script places the loader at `machine::LOADER`, which servers do not use.
    rustc.arg("-Clink-arg=-Tsrc/simulation/machine/layout.ld");
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    run(&mut rustc);
}

/// Returns a command with the settings that both parts of the program need.
fn compiler(target: &str) -> Command {
    let mut rustc = Command::new(env::var_os("RUSTC").expect("cargo sets RUSTC"));
    rustc
        .args(["--edition=2024", "--target", target])
        // Level 2 takes twice as long to compile, and servers gain little from it.
        .args(["-Copt-level=s", "-Ccodegen-units=1", "-Cpanic=abort"])
        .arg("-Crelocation-model=static");

    // The loader is always optimised, which disables these checks, but tests need them.
    if env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        rustc.arg("-Coverflow-checks=on");
    }
    rustc
}

fn run(rustc: &mut Command) {
    let status = rustc.status().expect("cargo has found rustc");
    assert!(status.success(), "could not compile the loader");
}
