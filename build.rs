//! Records where `modelfuzz new` can obtain the `modelfuzz` crate. This script embeds the crate
//! sources and looks for a git remote that contains them.

#[path = "src/new/remote.rs"]
#[expect(dead_code, reason = "the CLI uses the other functions")]
mod remote;

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use remote::{Remote, git};

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    fs::write(out.join("library_sources.rs"), sources()?)?;

    let remote = Remote::of_clone(Path::new("."));
    let remote = remote.map(|remote| remote.to_string()).unwrap_or_default();
    println!("cargo::rustc-env=MODELFUZZ_REMOTE={remote}");

    // Both editing and pushing can change whether the remote contains these sources.
    watch(Path::new("src"));
    for name in ["config", "refs/remotes"] {
        if let Some(path) = git(Path::new("."), &["rev-parse", "--git-path", name]) {
            watch(Path::new(&path));
        }
    }
    Ok(())
}

/// Returns a Rust expression listing the path and contents of every crate's source files.
fn sources() -> io::Result<String> {
    // A registry package lacks these directories, in which case projects also use the registry.
    let mut roots = Vec::new();
    if Path::new("crates/fuzzer/modelfuzz").is_dir() {
        roots.extend(["Cargo.toml", "LICENSE-APACHE", "LICENSE-MIT"].map(PathBuf::from));

        // The library does not depend on the server simulator.
        for layer in ["crates/fuzzer", "crates/tla"] {
            for entry in fs::read_dir(layer)? {
                let directory = entry?.path();
                roots.extend(["Cargo.toml", "build.rs", "src"].map(|part| directory.join(part)));
            }
        }
    }

    let mut paths = Vec::new();
    for root in roots.into_iter().filter(|root| root.exists()) {
        watch(&root);
        add_files(root, &mut paths)?;
    }
    paths.sort();

    let mut list = String::from("&[\n");
    for path in paths {
        let path = path.to_string_lossy().replace('\\', "/");
        let text = format!("include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/{path}\"))");
        list += &format!("    (\"{path}\", {text}),\n");
    }
    Ok(list + "]\n")
}

/// Tells cargo to rerun this script when a file or directory changes.
fn watch(path: &Path) {
    // Cargo would treat a missing path as changed on every build.
    if path.exists() {
        println!("cargo::rerun-if-changed={}", path.display());
    }
}

/// Adds a file or a whole directory, skipping tests and hidden editor files.
fn add_files(path: PathBuf, paths: &mut Vec<PathBuf>) -> io::Result<()> {
    let name = path.file_name().expect("the path has a name");
    let name = name.to_string_lossy();
    if name.starts_with('.') || name == "tests" || name == "tests.rs" {
        return Ok(());
    }

    if path.is_dir() {
        for entry in fs::read_dir(&path)? {
            add_files(entry?.path(), paths)?;
        }
    } else {
        paths.push(path);
    }
    Ok(())
}
