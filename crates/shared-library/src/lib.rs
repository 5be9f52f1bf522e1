//! A system in a shared library, with a spec from a file. The options `--library`, `--spec` and
//! `--config` name the files.
//!
//! The library implements the C interface in `modelfuzz.h`, so the user needs no Rust code:
//!
//! ```text
//! modelfuzz run shared_library --library=./libprotocol.so --spec=Protocol.tla
//! ```
//!
//! A program passes the same options in [`Options::extra`]:
//!
//! ```no_run
//! use modelfuzz_adapter::Target;
//! use modelfuzz_shared_library::SharedLibrary;
//!
//! let mut options = SharedLibrary.defaults();
//! options.extra.insert("library".into(), "./libprotocol.so".into());
//!
//! let system = SharedLibrary.system(&options)?;
//! assert_eq!(system.nodes(), 3);
//! # Ok::<(), modelfuzz_adapter::TargetError>(())
//! ```

use std::collections::BTreeMap;
use std::path::Path;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::cluster::foreign::{Foreign, Library, Settings};
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::operation::Operations;
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Api, Options, Owner, SpecFiles, Target, TargetError};

/// The target `shared_library`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SharedLibrary;

/// One line of help for each option that only this target has. All options except the seed are
/// empty by default.
const OPTION_HELP: [(&str, &str); 6] = [
    (
        "library",
        "the shared library that contains the system, such as ./libprotocol.so",
    ),
    ("spec", "the root module of the spec, such as Protocol.tla"),
    (
        "config",
        "the configuration of the spec [default: the file of the spec with the extension .cfg]",
    ),
    (
        "options",
        "options for the library: key=value, separated by commas",
    ),
    (
        "library-seed",
        "the seed for random numbers that the library draws",
    ),
    (
        "unused",
        "kinds of choice that have no effect on the system, such as tick,read",
    ),
];

impl Target for SharedLibrary {
    fn name(&self) -> &'static str {
        "shared_library"
    }

    fn defaults(&self) -> Options {
        let default = |name| if name == "library-seed" { "0" } else { "" };
        let extra = OPTION_HELP.map(|(name, _)| (name.to_owned(), default(name).to_owned()));
        Options {
            extra: BTreeMap::from(extra),
            ..Options::default()
        }
    }

    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &OPTION_HELP
    }

    fn schedule_may_set(&self, option: &str) -> bool {
        // Only the library knows what `--options` means, so this option may name code, too.
        matches!(option, "library-seed" | "unused")
    }

    fn owner(&self) -> Owner {
        Owner::Modelfuzz
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let spec = required_file(options, "spec").map_err(|error| {
            error + "\nhelp: to run without a spec of the protocol, pass `--no-model`"
        })?;
        let config = match value(options, "config") {
            "" => None,
            config => Some(Path::new(config)),
        };

        SpecFiles::read(spec, config)
    }

    fn operations(&self, options: &Options) -> Result<Operations, TargetError> {
        Ok(open(options)?.declaration().operations())
    }

    fn api(&self, options: &Options) -> Result<Option<Api>, TargetError> {
        // The path of a spec starts at the folder of the library.
        let folder = required_file(options, "library")?.with_file_name("");
        open(options)?.declaration().api(&folder)
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage"]
    }

    fn unused_choices(&self, options: &Options) -> Vec<Kind> {
        // `system` reports an invalid value.
        unused(options).unwrap_or_default()
    }

    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let library = open(options)?;

        let seed = value(options, "library-seed");
        let seed = seed.parse().map_err(|_| {
            format!(
                "invalid value `{seed}` for `--library-seed`: expected a number from 0 to {}",
                u64::MAX
            )
        })?;
        unused(options)?;

        let settings = Settings {
            library,
            seed,
            options: for_library(options)?,
        };
        Ok(Box::new(Foreign::new(options.nodes, settings)?))
    }
}

fn open(options: &Options) -> Result<Library, String> {
    let path = required_file(options, "library")?;
    Library::open(path).map_err(|error| format!("--library={}: {error}", path.display()))
}

/// Returns the value of an option. An empty value means that the option is not set.
fn value<'a>(options: &'a Options, name: &str) -> &'a str {
    options.extra.get(name).map_or("", String::as_str)
}

/// Returns the items of an option whose value is a list with commas.
fn items<'a>(options: &'a Options, name: &str) -> impl Iterator<Item = &'a str> {
    value(options, name)
        .split(',')
        .filter(|item| !item.is_empty())
}

fn required_file<'a>(options: &'a Options, name: &str) -> Result<&'a Path, String> {
    let path = value(options, name);
    if path.is_empty() {
        let help = BTreeMap::from(OPTION_HELP)[name];
        return Err(format!("missing option `--{name}=FILE`: {help}"));
    }
    Ok(Path::new(path))
}

/// Parses the options for the library: `--options=key=value,key=value`.
fn for_library(options: &Options) -> Result<Vec<(String, String)>, String> {
    let mut pairs = Vec::new();
    for item in items(options, "options") {
        let Some((key, value)) = item.split_once('=') else {
            return Err(format!(
                "invalid option `{item}` in `--options`: expected key=value"
            ));
        };
        pairs.push((key.to_owned(), value.to_owned()));
    }
    Ok(pairs)
}

/// Parses the kinds of choice without effect on the system: `--unused=tick,read`.
fn unused(options: &Options) -> Result<Vec<Kind>, String> {
    let mut kinds = Vec::new();
    for word in items(options, "unused") {
        let Some(kind) = Kind::COMMON.into_iter().find(|kind| kind.word() == word) else {
            let words = Kind::COMMON.map(Kind::word).join(", ");
            return Err(format!(
                "invalid value `{word}` for `--unused`: expected some of {words}"
            ));
        };
        kinds.push(kind);
    }
    Ok(kinds)
}
