//! Finds out whether Cargo lets a build script give rustc a flags file. See `src/lib.rs`.

use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::{env, fs, io};

const MANIFEST: &str = "[package]\nname = 'probe'\nedition = '2024'\n[workspace]\n";

/// This library compiles only if rustc has read the flags file, even if `RUSTFLAGS` denies warnings.
const LIBRARY: &str =
    "#![allow(warnings)]\n#[cfg(not(has_read_flags))]\ncompile_error!(\"no flags\");\n";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(has_flags_files)");

    if probe().is_ok_and(|has_compiled| has_compiled) {
        println!("cargo::rustc-cfg=has_flags_files");
    }
}

/// Compiles an empty library with a flags file. The build inherits this one's compiler and wrapper.
#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn probe() -> io::Result<bool> {
    let variable = |name| env::var(name).map_err(io::Error::other);
    let package = Path::new(&variable("OUT_DIR")?).join("probe");
    let flags = package.join("flags");

    let instruction = format!("cargo::rustc-cfg=@{}", flags.display());
    let script = format!("fn main() {{ println!(\"{{}}\", {instruction:?}); }}");
    fs::create_dir_all(package.join("src"))?;
    fs::write(flags, "has_read_flags")?;
    fs::write(package.join("Cargo.toml"), MANIFEST)?;
    fs::write(package.join("build.rs"), script)?;
    fs::write(package.join("src/lib.rs"), LIBRARY)?;

    // The outer build holds the lock on its own directories.
    let output = Command::new(variable("CARGO")?)
        .args(["check", "--offline", "--target", &variable("HOST")?])
        .env("CARGO_TARGET_DIR", package.join("target"))
        .env("CARGO_BUILD_BUILD_DIR", package.join("target"))
        .current_dir(&package)
        .output()?;
    fs::remove_dir_all(package)?;

    // Cargo keeps this in the file `stderr`, and shows it with `-vv`.
    io::stderr().write_all(&output.stderr)?;
    Ok(output.status.success())
}
