//! The build script of targets whose system is written in Go. It builds the node program in the folder `go` if Go is installed,
//! and sets `cfg(go)`. Otherwise, the environment variable `LEFT_OUT` says why the program is missing.
//!
//! The environment variable `GOROUTINE_ORDER=random` lets goroutines run in random order.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script reads its environment"
)]

use std::path::{Path, PathBuf};
use std::process::Command;

/// The environment variable that selects the order of goroutines.
const ORDER: &str = "GOROUTINE_ORDER";

/// The output of `go list`: a line for Cargo for each file of a local module, such as a changed library.
const FILES: &str = r#"{{if and .Module (or .Module.Main .Module.Replace)}}{{range .GoFiles -}}
cargo:rerun-if-changed={{$.Dir}}/{{.}}
{{end}}{{end}}"#;

fn main() {
    println!("cargo:rerun-if-changed=go");
    println!("cargo:rerun-if-changed=../../sdk/go");
    println!("cargo:rerun-if-env-changed=PATH");
    println!("cargo:rerun-if-env-changed={ORDER}");
    println!("cargo:rustc-check-cfg=cfg(go)");
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    // The Go that `.ci/setup` installs is the second choice.
    let installed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/tools/go/bin/go");
    let built = build(Path::new("go"), &out).or_else(|why| {
        if installed.is_file() {
            build(&installed, &out)
        } else {
            Err(why)
        }
    });
    match built {
        Ok(()) => println!("cargo:rustc-cfg=go"),
        Err(why) => {
            println!("cargo:warning={package} has no system: {why}");
            println!("cargo:rustc-env=LEFT_OUT={why}");
        }
    }
}

fn build(program: &Path, out: &Path) -> Result<(), String> {
    let mut go = Command::new(program);
    go.args([
        "build",
        "-buildmode=c-shared",
        "-trimpath",
        "-ldflags=-checklinkname=0",
    ]);
    match std::env::var(ORDER).unwrap_or_default().as_str() {
        "" => {}
        "random" => {
            run(Command::new(program)
                .args(["run", "modelfuzz/order"])
                .arg(out))?;
            go.arg(format!("-overlay={}", out.join("overlay.json").display()))
                .arg("-tags=goroutine_order");
        }
        value => {
            return Err(format!(
                "invalid value `{value}` for {ORDER}: expected random"
            ));
        }
    }
    go.arg("-o").arg(out.join("node.wasm")).arg(".");
    run(go.env("GOOS", "wasip1").env("GOARCH", "wasm"))?;
    let mut list = Command::new(program);
    run(list
        .args(["list", "-deps", "-f", FILES, "."])
        .env("GOOS", "wasip1")
        .env("GOARCH", "wasm"))
}

/// Runs a command, and passes its output on to Cargo.
fn run(go: &mut Command) -> Result<(), String> {
    let output = go.current_dir("go").output();
    let output =
        output.map_err(|error| format!("go cannot be run ({error}); it needs Go 1.26 or newer"))?;
    let errors = String::from_utf8_lossy(&output.stderr)
        .trim()
        .replace('\n', "; ");
    print!("{}", String::from_utf8_lossy(&output.stdout));
    if output.status.success() {
        Ok(())
    } else {
        Err(format!("go: {errors}"))
    }
}
