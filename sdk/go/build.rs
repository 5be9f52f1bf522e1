//! The build script for Go targets. If Go is installed, it builds the node program in the `go`
//! directory and sets `cfg(go)`. Otherwise, the `LEFT_OUT` environment variable explains why the
//! program is missing.
//!
//! Set `GOROUTINE_ORDER=random` to schedule goroutines in random order.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script reads its environment"
)]

use std::process::Command;

/// The Go program that patches the goroutine scheduler.
const ORDER_PACKAGE: &str = "modelfuzz/order";

fn main() {
    println!("cargo:rerun-if-changed=../../../sdk/go");
    println!("cargo:rerun-if-env-changed=PATH");
    println!("cargo:rerun-if-env-changed=GOFLAGS");
    println!("cargo:rustc-check-cfg=cfg(go)");

    match build() {
        Ok(()) => println!("cargo:rustc-cfg=go"),
        Err(error) => {
            let package = env!("CARGO_PKG_NAME");
            let reason = error.trim().replace('\n', "; ");
            println!("cargo:warning={package} has no system: {reason}");
            println!("cargo:rustc-env=LEFT_OUT={reason}");
        }
    }
}

// The rest of this file is also in src/new/templates/go_build.rs.txt. A test compares them.

/// The environment variable that selects the goroutine scheduling order.
const ORDER: &str = "GOROUTINE_ORDER";

/// The target platform.
const WASI: [(&str, &str); 2] = [("GOOS", "wasip1"), ("GOARCH", "wasm")];

/// A `go list` template that tells Cargo to watch every file in local modules.
const FILES: &str = r#"{{if and .Module (or .Module.Main .Module.Replace)}}{{range .GoFiles -}}
cargo:rerun-if-changed={{$.Dir}}/{{.}}
{{end}}{{end}}"#;

/// Builds the package in the `go` directory into `node.wasm`.
fn build() -> Result<(), String> {
    println!("cargo:rerun-if-changed=go");
    println!("cargo:rerun-if-env-changed={ORDER}");
    let out = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");

    let mut build = Command::new("go");
    build.args(["build", "-buildmode=c-shared", "-trimpath"]);
    // modelfuzz sets the size of new stacks, which Go only allows with this flag.
    build.arg("-ldflags=-checklinkname=0");

    match std::env::var(ORDER).unwrap_or_default().as_str() {
        "" => {}
        "random" => {
            run(Command::new("go").args(["run", ORDER_PACKAGE, &out]))?;
            build.arg(format!("-overlay={out}/overlay.json"));
            build.arg("-tags=goroutine_order");
        }
        value => panic!("invalid value `{value}` for {ORDER}: expected random"),
    }

    build.args(["-o", &format!("{out}/node.wasm"), "."]);
    run(build.envs(WASI))?;

    let mut list = Command::new("go");
    run(list.args(["list", "-deps", "-f", FILES, "."]).envs(WASI))
}

/// Runs a command, and passes its output on to Cargo.
fn run(command: &mut Command) -> Result<(), String> {
    let output = command
        .current_dir("go")
        .output()
        .map_err(|error| format!("could not run go ({error}); install Go 1.27 or newer"))?;
    if !output.status.success() {
        return Err(format!("go: {}", String::from_utf8_lossy(&output.stderr)));
    }

    print!("{}", String::from_utf8_lossy(&output.stdout));
    Ok(())
}
