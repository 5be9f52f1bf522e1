//! Runs cargo and reads its output.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use modelfuzz_runner::CommandError;
use serde_json::Value;

/// A package and its workspace, as `cargo metadata` describes them.
///
/// The `cargo_metadata` crate would add several seconds to every CLI build.
pub struct Package {
    pub manifest: PathBuf,
    pub workspace_root: PathBuf,
    pub target_directory: PathBuf,
    targets: Vec<Value>,
}

/// A binary or a test in a package.
#[derive(Debug)]
pub struct CargoTarget<'a> {
    pub name: &'a str,
    pub source: &'a Path,
    pub required_features: Vec<&'a str>,
}

impl Package {
    /// Asks cargo for the package that a manifest defines. Returns `None` for a virtual manifest.
    ///
    /// # Errors
    ///
    /// Returns an error if cargo cannot read the manifest.
    pub fn read(manifest: &Path) -> Result<Option<Package>, CommandError> {
        let metadata = read_metadata(manifest)?;
        let path =
            |key: &str| PathBuf::from(metadata[key].as_str().expect("cargo prints this path"));

        // Package paths may contain symlinks.
        let wanted = manifest.canonicalize()?;
        for package in list(&metadata["packages"]) {
            if let Some(own) = package["manifest_path"].as_str()
                && fs::canonicalize(own)? == wanted
            {
                return Ok(Some(Package {
                    manifest: manifest.to_owned(),
                    workspace_root: path("workspace_root"),
                    target_directory: path("target_directory"),
                    targets: list(&package["targets"]).to_vec(),
                }));
            }
        }
        Ok(None)
    }

    /// Returns the targets of one kind, such as `bin` or `test`.
    pub fn targets(&self, kind: &str) -> Vec<CargoTarget<'_>> {
        let mut targets = Vec::new();
        for target in &self.targets {
            if texts(&target["kind"]).contains(&kind) {
                targets.push(CargoTarget {
                    name: target["name"].as_str().expect("a target has a name"),
                    source: Path::new(target["src_path"].as_str().expect("a target has a file")),
                    required_features: texts(&target["required-features"]),
                });
            }
        }
        targets
    }

    /// Returns a cargo command for this package.
    pub fn cargo(&self, subcommand: &str) -> Command {
        let mut cargo = Command::new("cargo");
        cargo.args([subcommand, "--manifest-path"]);
        cargo.arg(&self.manifest);
        cargo
    }
}

/// Asks cargo for the packages in the workspace of a manifest.
#[cfg(test)]
pub fn read_packages(manifest: &Path) -> Result<Vec<Value>, CommandError> {
    Ok(list(&read_metadata(manifest)?["packages"]).to_vec())
}

fn read_metadata(manifest: &Path) -> Result<Value, CommandError> {
    let output = Command::new("cargo")
        .args(["metadata", "--format-version=1", "--no-deps"])
        .arg("--manifest-path")
        .arg(manifest)
        .output()
        .map_err(|error| no_cargo(&error))?;
    if !output.status.success() {
        return Err(CommandError::usage(format!(
            "cargo could not read {}: {}",
            manifest.display(),
            String::from_utf8_lossy(&output.stderr).trim_end()
        )));
    }

    serde_json::from_slice(&output.stdout).map_err(|error| {
        CommandError::usage(format!("`cargo metadata` printed invalid JSON: {error}"))
    })
}

/// The packages that a build links, each with its direct dependencies. All versions of a package
/// count as one, as they do in a profile.
pub struct Dependencies {
    pub root: String,
    direct: BTreeMap<String, BTreeSet<String>>,
}

impl Dependencies {
    /// Runs a `cargo tree` command for the build of the target `name`.
    ///
    /// # Errors
    ///
    /// Returns an error if cargo cannot resolve the dependencies.
    pub fn read(mut tree: Command, name: &str) -> Result<Dependencies, CommandError> {
        tree.args(["--prefix=depth", "--format= {p}", "--color=never"]);
        Ok(Dependencies::parse(&run(&mut tree, name)?))
    }

    /// Reads lines such as `2 serde v1.0.0`, which start with the depth in the tree.
    pub(super) fn parse(tree: &str) -> Dependencies {
        let mut direct: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut ancestors: Vec<&str> = Vec::new();

        for line in tree.lines() {
            let mut words = line.split(' ');
            let (Some(Ok(depth)), Some(name)) = (words.next().map(str::parse), words.next()) else {
                continue;
            };

            ancestors.truncate(depth);
            if let Some(parent) = ancestors.last() {
                let siblings = direct.entry((*parent).to_owned()).or_default();
                siblings.insert(name.to_owned());
            }
            ancestors.push(name);
        }

        let root = ancestors.first().expect("a tree has a root");
        Dependencies {
            root: (*root).to_owned(),
            direct,
        }
    }

    /// Lists a package's direct dependencies.
    pub fn direct(&self, name: &str) -> impl Iterator<Item = &str> + use<'_> {
        let direct = self.direct.get(name).into_iter().flatten();
        direct.map(String::as_str)
    }

    /// Returns some packages with everything that they depend on, without passing through `except`.
    pub fn closure<'a>(&'a self, roots: &[&'a str], except: &[&str]) -> BTreeSet<&'a str> {
        let mut found = BTreeSet::new();
        let mut open = roots.to_vec();

        while let Some(name) = open.pop() {
            if !except.contains(&name) && found.insert(name) {
                open.extend(self.direct(name));
            }
        }
        found
    }
}

/// The option that makes a build print the messages that [`build`] reads.
pub const JSON_MESSAGES: &str = "--message-format=json-render-diagnostics";

/// What a build has produced.
pub struct Artifacts {
    pub executable: PathBuf,
    /// The directory with the root module of each library, by package.
    pub sources: BTreeMap<String, PathBuf>,
    /// Each compiled library, with its package.
    pub rlibs: Vec<(String, PathBuf)>,
}

/// Runs a build command with [`JSON_MESSAGES`] for a target.
///
/// # Errors
///
/// Returns an error if the target does not build.
pub fn build(cargo: &mut Command, target: &CargoTarget<'_>) -> Result<Artifacts, CommandError> {
    let (mut executable, mut sources, mut rlibs) = (None, BTreeMap::new(), Vec::new());

    // Procedural macros can print other lines.
    let output = run(cargo, target.name)?;
    for message in output.lines().flat_map(serde_json::from_str::<Value>) {
        let built = &message["target"];
        let Some(source) = built["src_path"].as_str().map(Path::new) else {
            continue;
        };

        // A test may share its name with a binary.
        if built["name"] == target.name && source == target.source {
            executable = executable.or(message["executable"].as_str().map(PathBuf::from));
        }

        if texts(&built["kind"])
            .iter()
            .any(|kind| kind.ends_with("lib"))
            && let Some(name) = message["package_id"].as_str().and_then(package_name)
        {
            sources.insert(name.to_owned(), source.with_file_name(""));

            for file in texts(&message["filenames"]) {
                if file.ends_with(".rlib") {
                    rlibs.push((name.to_owned(), PathBuf::from(file)));
                }
            }
        }
    }

    let Some(executable) = executable else {
        return Err(CommandError::Internal(format!(
            "cargo did not report the path of the binary {}",
            target.name
        )));
    };
    Ok(Artifacts {
        executable,
        sources,
        rlibs,
    })
}

/// Returns the name in a package ID, which ends in `#name@1.0.0`, or in `/name#1.0.0`.
fn package_name(id: &str) -> Option<&str> {
    let (url, fragment) = id.rsplit_once('#')?;
    match fragment.split_once('@') {
        Some((name, _)) => Some(name),
        None => url.split('?').next()?.rsplit('/').next(),
    }
}

/// Runs a command for the build of the target `name`, and returns its standard output. The user sees
/// its standard error.
fn run(cargo: &mut Command, name: &str) -> Result<String, CommandError> {
    let output = cargo
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| no_cargo(&error))?;

    if !output.status.success() {
        return Err(CommandError::usage(format!(
            "could not build the `{name}` target; see cargo's output above"
        )));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Creates the error for when cargo cannot be started.
fn no_cargo(error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "could not run cargo, which is needed to build targets: {error}\n\
         help: install Rust, or add cargo to your PATH"
    ))
}

fn list(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn texts(array: &Value) -> Vec<&str> {
    list(array).iter().filter_map(Value::as_str).collect()
}
