//! A system in a shared library, with a spec from a file. The options `--library`, `--spec` and `--config` name the
//! files.
//!
//! README.md describes how to use it.

use std::collections::BTreeMap;
use std::path::Path;

use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::cluster::foreign::{Foreign, Library, Settings};
use modelfuzz_adapter::observation::{Observe, declared};
use modelfuzz_adapter::schedule::Kind;
use modelfuzz_adapter::{Options, SpecFiles, Target, TargetError};

/// The target `shared_library`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SharedLibrary;

/// One line of help for each option that only this target has. All options except the seed are empty by default.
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

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let spec = named(
            options,
            "spec",
            "the root module of the spec, such as Protocol.tla",
        )?;
        let config = match named(options, "config", "") {
            Ok(config) => config.to_owned(),
            Err(_) => Path::new(spec)
                .with_extension("cfg")
                .to_string_lossy()
                .into_owned(),
        };
        SpecFiles::read(Path::new(spec), Path::new(&config))
    }

    fn ignored_events(&self) -> &'static [&'static str] {
        &["DropMessage", "DuplicateMessage"]
    }

    fn unused_choices(&self, options: &Options) -> Vec<Kind> {
        unused(options).unwrap_or_default()
    }

    fn observe(&self) -> Option<Observe> {
        Some(declared)
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        let path = named(
            options,
            "library",
            "the shared library that holds the system, such as ./libprotocol.so",
        )?;
        let library =
            Library::open(Path::new(path)).map_err(|error| format!("--library={path}: {error}"))?;
        let seed = named(options, "library-seed", "a number")?;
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

/// Returns the value of a required option.
fn named<'a>(options: &'a Options, name: &str, what: &str) -> Result<&'a str, String> {
    let value = options.extra.get(name).map_or("", String::as_str);
    match value {
        "" => Err(format!("missing option `--{name}=FILE`: {what}")),
        _ => Ok(value),
    }
}

/// Parses the options for the library: `--options=key=value,key=value`.
fn for_library(options: &Options) -> Result<Vec<(String, String)>, String> {
    let text = options.extra.get("options").map_or("", String::as_str);
    let split = |option: &str| {
        let found = option
            .split_once('=')
            .map(|(key, value)| (key.to_owned(), value.to_owned()));
        found.ok_or_else(|| format!("invalid option `{option}` in `--options`: expected key=value"))
    };
    text.split(',')
        .filter(|option| !option.is_empty())
        .map(split)
        .collect()
}

/// Parses the kinds of choice without effect on the system: `--unused=tick,read`.
fn unused(options: &Options) -> Result<Vec<Kind>, String> {
    let text = options.extra.get("unused").map_or("", String::as_str);
    let kind = |word: &str| {
        let found = Kind::ALL.into_iter().find(|kind| kind.word() == word);
        let words = || Kind::ALL.map(Kind::word).join(", ");
        found.ok_or_else(|| {
            format!(
                "invalid value `{word}` for `--unused`: expected some of {}",
                words()
            )
        })
    };
    text.split(',')
        .filter(|word| !word.is_empty())
        .map(kind)
        .collect()
}
