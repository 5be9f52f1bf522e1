//! The part of the report that lists the library's functions that no schedule has reached.
//!
//! The CLI compiles the library with `-C instrument-coverage`. In LLVM's continuous mode, the counters live
//! in a file, so `llvm-profdata` and `llvm-cov` can read them while this process is still running.
//!
//! A function counts as run if any instance of it has been entered. Derived code and disabled Cargo features have no counters.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use modelfuzz_report::Document;
use serde::{Deserialize, Serialize};

use crate::CommandError;
use crate::arguments::InstrumentationArgs;

/// The number of a package's functions that the table names, unless the user has chosen the package.
const MAX_NAMES: usize = 10;

/// The functions of each instrumented package.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(crate) struct Library {
    packages: Vec<Package>,
    #[serde(skip)]
    shows_all: bool,
}

#[derive(Debug, Serialize)]
struct Package {
    /// A Cargo package, or a directory of C files.
    package: String,
    /// Both lists start with the largest function.
    reached: Vec<Function>,
    missed: Vec<Function>,
}

/// A function in the source, with all its instances and closures.
#[derive(Debug, Serialize)]
struct Function {
    name: String,
    /// The path within the package's source directory.
    file: String,
    line: u64,
    /// The number of lines with code.
    lines: usize,
}

/// The parts of the output of `llvm-cov export` that we need.
#[derive(Deserialize)]
struct Export {
    data: Vec<Binary>,
}

#[derive(Deserialize)]
struct Binary {
    functions: Vec<Instance>,
}

/// A compiled function or closure.
#[derive(Deserialize)]
struct Instance {
    name: String,
    count: u64,
    filenames: Vec<PathBuf>,
    /// Each has its first line and column, its last line and column, a count, and an index into `filenames`.
    regions: Vec<Vec<u64>>,
}

impl Library {
    /// Reads this process's counters, if the CLI has instrumented it.
    ///
    /// # Errors
    ///
    /// Fails if LLVM's tools fail, or if the user has chosen a package of a binary without counters.
    pub(super) fn measure(args: &InstrumentationArgs) -> Result<Library, CommandError> {
        let (Some(counters), Some(tools)) = (&args.counters, &args.llvm_tools) else {
            if args.package.is_empty() {
                return Ok(Library::default());
            }
            return Err(CommandError::usage(
                "the argument '--package' needs a build with source coverage\n\
                 help: install LLVM's tools with `rustup component add llvm-tools`, and run \
                 `modelfuzz coverage` on a Rust target in your project",
            ));
        };

        let instances = read_instances(tools, counters, &env::current_exe()?, &args.rlibs)?;
        fs::remove_file(counters)?;

        Ok(Library {
            packages: group(instances, &args.sources),
            shows_all: !args.package.is_empty(),
        })
    }

    pub(super) fn add_to(&self, document: &mut Document) {
        if self.packages.is_empty() {
            return;
        }

        document.heading("Functions that never ran");
        document.line("No check can find a bug in these functions. The largest come first.");

        for Package {
            package,
            reached,
            missed,
        } in &self.packages
        {
            let total = reached.len() + missed.len();
            let mut summary = format!("{package}: {} of {total} functions ran.", reached.len());

            let mut shown = &missed[..];
            if !self.shows_all && missed.len() > MAX_NAMES {
                shown = &missed[..MAX_NAMES];
                summary += &format!(" To list all that did not, pass --package={package}.");
            }
            document.line(summary);

            let mut rows = Vec::new();
            for function in shown {
                let place = format!("{}:{}", function.file, function.line);
                rows.push(vec![
                    function.name.clone(),
                    place,
                    function.lines.to_string(),
                ]);
            }
            if !rows.is_empty() {
                document.table(&["function", "place", "lines"], rows);
            }
        }
    }
}

/// Returns every function in an executable and its libraries, with the number of its calls.
fn read_instances(
    tools: &Path,
    counters: &Path,
    executable: &Path,
    rlibs: &[PathBuf],
) -> Result<Vec<Instance>, CommandError> {
    let directory = tempfile::tempdir()?;
    let merged = directory.path().join("merged.profdata");
    let mut merge = Command::new(tools.join("llvm-profdata"));
    run(merge.args(["merge", "-o"]).arg(&merged).arg(counters))?;

    let mut export = Command::new(tools.join("llvm-cov"));
    export.args(["export", "-skip-expansions", "-instr-profile"]);
    export.arg(&merged).arg(executable);

    // The linker leaves out objects that nothing refers to, and their functions would be in neither list.
    for rlib in rlibs {
        let mut unpack = Command::new(tools.join("llvm-ar"));
        unpack.args(["x", "--output"]).arg(directory.path());
        run(unpack.arg(rlib))?;
    }
    for object in machine_code_in(directory.path())? {
        export.arg("-object").arg(object);
    }

    let export: Export = serde_json::from_slice(&run(&mut export)?).map_err(|error| {
        CommandError::Internal(format!("`llvm-cov export` printed unknown JSON: {error}"))
    })?;
    let instances = export.data.into_iter().flat_map(|binary| binary.functions);
    Ok(instances.collect())
}

/// Returns the object files in a directory, except the bitcode for link-time optimisation, which `llvm-cov`
/// cannot read.
fn machine_code_in(directory: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let mut objects = BTreeSet::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension() == Some("o".as_ref()) && !fs::read(&path)?.starts_with(b"BC") {
            objects.insert(path);
        }
    }
    Ok(objects)
}

/// Runs one of LLVM's tools, and returns its standard output.
fn run(command: &mut Command) -> Result<Vec<u8>, CommandError> {
    let program = Path::new(command.get_program()).display().to_string();
    let failed = |reason: &dyn std::fmt::Display| {
        CommandError::usage(format!(
            "{program} failed: {reason}\n\
             help: it must belong to the LLVM version of every compiler that built this target"
        ))
    };

    let output = command.output().map_err(|error| failed(&error))?;
    if !output.status.success() {
        return Err(failed(&String::from_utf8_lossy(&output.stderr).trim_end()));
    }
    Ok(output.stdout)
}

/// Merges the instances of each function, and sorts the functions into packages.
fn group(instances: Vec<Instance>, sources: &[(String, PathBuf)]) -> Vec<Package> {
    let mut by_name: BTreeMap<_, (bool, BTreeSet<u64>)> = BTreeMap::new();
    for instance in instances {
        let Some((package, file)) = locate(&instance.filenames[0], sources) else {
            continue;
        };

        let key = (package, file, source_name(&instance.name));
        let (has_run, lines) = by_name.entry(key).or_default();
        *has_run |= instance.count > 0;

        // The other files hold macros that the function expands.
        for region in instance.regions.iter().filter(|region| region[5] == 0) {
            lines.extend(region[0]..=region[2]);
        }
    }

    // A default method or a blanket implementation has another name for each type that uses it.
    let mut by_place: BTreeMap<_, (bool, Function)> = BTreeMap::new();
    for ((package, file, name), (has_run, lines)) in by_name {
        let function = Function {
            name: short_name(&name),
            file: file.clone(),
            line: *lines.first().expect("a function has a region"),
            lines: lines.len(),
        };

        let key = (package, file, function.line, last_segment(&name).to_owned());
        by_place.entry(key).or_insert((false, function)).0 |= has_run;
    }

    let mut packages: BTreeMap<String, [Vec<Function>; 2]> = BTreeMap::new();
    for ((package, ..), (has_run, function)) in by_place {
        packages.entry(package).or_default()[usize::from(has_run)].push(function);
    }

    let mut result = Vec::new();
    for (package, mut lists) in packages {
        for list in &mut lists {
            list.sort_by_key(|function| Reverse(function.lines));
        }

        let [missed, reached] = lists;
        result.push(Package {
            package,
            reached,
            missed,
        });
    }

    // The library under test does most of the work, unlike those that only log or encode.
    result.sort_by_key(|package| Reverse(package.reached.len()));
    result
}

/// Returns a file's package and its path there. C files count whenever the user has instrumented them.
fn locate(file: &Path, sources: &[(String, PathBuf)]) -> Option<(String, String)> {
    let text = |path: &Path| path.display().to_string();
    if file.extension()? != "rs" {
        return Some((text(file.parent()?), text(file.file_name()?.as_ref())));
    }

    let containing = sources.iter().filter(|(_, root)| file.starts_with(root));
    let (package, root) = containing.max_by_key(|(_, root)| root.as_os_str().len())?;
    Some((package.clone(), text(file.strip_prefix(root).ok()?)))
}

/// Returns the path of the function that a symbol belongs to, without closures and generic arguments.
fn source_name(symbol: &str) -> String {
    // A private C function has its file's name in front.
    let symbol = symbol.rsplit([':', ';']).next().unwrap_or(symbol);
    let full = format!("{:#}", rustc_demangle::demangle(symbol)).replace("->", "");

    let mut name = String::new();
    let mut depth = 0;
    for character in full.chars() {
        match character {
            // At the start, an angle bracket encloses the type of a method.
            '<' if !name.is_empty() => depth += 1,
            '>' if depth > 0 => depth -= 1,
            _ if depth == 0 => name.push(character),
            _ => {}
        }
    }

    let outer = name.split("::{").next().expect("a split has a part");
    outer.replace("::::", "::").trim_end_matches(':').to_owned()
}

/// Shortens `<raft::Raft as core::Clone>::clone` to `Raft::clone`, and `raft::util::max` to `max`.
fn short_name(name: &str) -> String {
    match name.strip_prefix('<').and_then(|rest| rest.split_once('>')) {
        Some((implementation, method)) => {
            let owner = implementation
                .split(" as ")
                .next()
                .unwrap_or(implementation);
            format!("{}{method}", last_segment(owner))
        }
        None => last_segment(name).to_owned(),
    }
}

fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(name: &str, file: &str, [first, last]: [u64; 2], count: u64) -> Instance {
        Instance {
            name: name.to_owned(),
            count,
            filenames: vec![file.into(), "/macros.rs".into()],
            regions: vec![vec![first, 1, last, 1, count, 0], vec![1, 1, 99, 1, 0, 1]],
        }
    }

    #[test]
    fn instances_and_closures_count_as_their_function() {
        let file = "/log/src/store.rs";
        let instances = vec![
            // `<log::Store<u8>>::put`, and the same for `u64`.
            instance("_RNvMC3logINtC3log5StorehE3put", file, [1, 3], 0),
            instance("_RNvMC3logINtC3log5StoreyE3put", file, [1, 3], 7),
            // `log::trim`, `log::compact` and a closure in the latter.
            instance("_RNvC3log4trim", file, [5, 8], 0),
            instance("_RNvC3log7compact", file, [10, 10], 0),
            instance("_RNCNvC3log7compact0", file, [10, 20], 0),
            instance("_RNvC5other3get", "/other/src/lib.rs", [1, 2], 0),
            instance("tick.c:elect", "/c/tick.c", [4, 5], 0),
        ];

        let sources = [("log".to_owned(), "/log/src".into())];
        let mut lines = Vec::new();
        for package in group(instances, &sources) {
            for (verb, list) in [("ran", package.reached), ("missed", package.missed)] {
                lines.extend(list.iter().map(|it| {
                    let Function {
                        name,
                        file,
                        line,
                        lines,
                    } = it;
                    format!("{} {verb} {name} {file}:{line} {lines}", package.package)
                }));
            }
        }

        assert_eq!(
            lines,
            [
                "log ran Store::put store.rs:1 3",
                "log missed compact store.rs:10 11",
                "log missed trim store.rs:5 4",
                "/c missed elect tick.c:4 2",
            ]
        );
    }

    /// Every function is generic, so the program refers to none of the library's objects.
    const GENERIC_LIBRARY: &str = "
        pub struct Log<T>(pub T);
        impl<T> Log<T> {
            pub fn append(&self) {}
            pub fn compact(&self) {}
            pub async fn install_snapshot(&self) {
                self.compact();
            }
        }

        pub trait Store {
            fn sync(&self) {}
            fn close(&self) {}
        }
        impl Store for u8 {}
    ";

    const PROGRAM: &str = "fn main() { log::Log(1).append(); log::Store::sync(&1u8); }";

    #[test]
    fn functions_that_the_linker_leaves_out_are_listed_once() {
        let libraries = run(Command::new("rustc").arg("--print=target-libdir")).unwrap();
        let libraries = String::from_utf8(libraries).unwrap();
        let tools = Path::new(libraries.trim_end()).with_file_name("bin");
        if !tools.join("llvm-cov").is_file() {
            return modelfuzz_testkit::skip("run `rustup component add llvm-tools`");
        }

        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        fs::create_dir(path("log")).unwrap();
        fs::write(path("log/log.rs"), GENERIC_LIBRARY).unwrap();
        fs::write(path("main.rs"), PROGRAM).unwrap();

        for (source, option) in [
            ("log/log.rs", "--crate-type=lib"),
            ("main.rs", "--extern=log=liblog.rlib"),
        ] {
            let mut rustc = Command::new("rustc");
            rustc.args(["--edition=2021", "-Cinstrument-coverage", option]);
            run(rustc.arg(path(source)).current_dir(directory.path())).unwrap();
        }
        run(Command::new(path("main")).env("LLVM_PROFILE_FILE", path("counters"))).unwrap();

        let rlibs = [path("liblog.rlib")];
        let instances = read_instances(&tools, &path("counters"), &path("main"), &rlibs).unwrap();
        let package = &group(instances, &[("log".to_owned(), path("log"))])[0];

        let names = |list: &[Function]| -> Vec<String> {
            let names = list.iter().map(|function| last_segment(&function.name));
            names.map(str::to_owned).collect()
        };
        assert_eq!(names(&package.reached), ["append", "sync"]);
        assert_eq!(
            names(&package.missed),
            ["install_snapshot", "compact", "close"]
        );
    }
}
