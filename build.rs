//! Embeds the sources of the library `modelfuzz` in the program. `modelfuzz new` copies them into
//! the user's project.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// The folders in `crates` that the library needs, with all its features.
const CRATES: [&str; 10] = [
    "adapter",
    "cli",
    "commands",
    "engine",
    "go",
    "libfuzzer",
    "modelfuzz",
    "report",
    "syntax",
    "tla",
];

#[expect(
    clippy::disallowed_methods,
    reason = "cargo configures build scripts with environment variables"
)]
fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");

    // A package from a registry lacks these folders. Projects then get the library from there, too.
    let mut paths = Vec::new();
    if Path::new("crates/modelfuzz").is_dir() {
        paths.extend(["Cargo.toml", "LICENSE-APACHE", "LICENSE-MIT"].map(PathBuf::from));
        for name in CRATES {
            for part in ["Cargo.toml", "build.rs", "src"] {
                let path = Path::new("crates").join(name).join(part);
                if path.exists() {
                    println!("cargo::rerun-if-changed={}", path.display());
                    add_files(path, &mut paths)?;
                }
            }
        }
    }
    paths.sort();

    let mut list = String::from("&[\n");
    for path in paths {
        let path = path.to_string_lossy().replace('\\', "/");
        let text = format!("include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/{path}\"))");
        list += &format!("    (\"{path}\", {text}),\n");
    }
    list += "]\n";

    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    fs::write(out.join("library_sources.rs"), list)
}

/// Adds a file, or all files in a folder. Leaves out tests, and the hidden files of editors.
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
