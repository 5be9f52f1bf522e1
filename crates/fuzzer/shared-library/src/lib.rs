//! Loads a system from a shared library and its spec from disk, as given by `--library`, `--spec`
//! and `--config`.
//!
//! The library implements the C interface in `modelfuzz.h`, so the user needs no Rust code:
//!
//! ```text
//! modelfuzz run shared_library --library=./libprotocol.so --spec=Protocol.tla
//! ```
//!
//! From Rust, pass the same options in [`Options::extra`]:
//!
//! ```no_run
//! use modelfuzz_core::Target;
//! use modelfuzz_shared_library::SharedLibrary;
//!
//! let mut options = SharedLibrary.defaults();
//! options.extra.insert("library".into(), "./libprotocol.so".into());
//!
//! let system = SharedLibrary.system(&options)?;
//! assert_eq!(system.nodes(), 3);
//! # Ok::<(), modelfuzz_core::TargetError>(())
//! ```

mod loaded_code;

use std::path::Path;

use modelfuzz_core::interned::permanent;
use modelfuzz_core::obligation::Waiver;
use modelfuzz_core::observation::declared;
use modelfuzz_core::schedule::ChoiceKind;
use modelfuzz_core::state::{Exception, FaultAction, Matching};
use modelfuzz_core::system::System;
use modelfuzz_core::trace::Text;
use modelfuzz_core::{
    ApiSpec, Description, Disabled, KnownFailure, Options, Owner, Profile, SpecFiles, Target,
    TargetError, TargetOption,
};
use modelfuzz_simulator::Faults;
use modelfuzz_simulator::foreign::{ForeignCode, Library};

/// The `shared_library` target.
#[derive(Clone, Copy, Debug, Default)]
pub struct SharedLibrary;

const LIBRARY: TargetOption = TargetOption::new(
    "library",
    "",
    "shared library to test, such as ./libprotocol.so",
)
.file();

const SPEC: TargetOption =
    TargetOption::new("spec", "", "root module of the spec, such as Protocol.tla").file();

const OPTIONS: [TargetOption; 15] = [
    LIBRARY,
    SPEC,
    TargetOption::new(
        "config",
        "",
        "TLC configuration, if it is not the .cfg file next to the spec",
    )
    .file(),
    TargetOption::new(
        "message-variable",
        "",
        "spec variables that hold the messages, if the nodes report their state",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "urgent",
        "",
        "spec actions that a node must take as soon as they are enabled",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "buffered-messages",
        "",
        "kinds of message that a node may handle after their delivery, or never",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "unsent-messages",
        "",
        "kinds of message that the spec may send although the code does not",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "fault-actions",
        "",
        "spec actions that model faults, such as restart=Recover,loss=Vanish",
    )
    .list()
    .allow_in_schedules(),
    // This option is opaque to us, so it could also refer to code.
    TargetOption::new(
        "options",
        "",
        "comma-separated key=value pairs to pass to the library",
    )
    .list(),
    TargetOption::new(
        "library-seed",
        "0",
        "seed for the library's own random numbers",
    )
    .allow_in_schedules(),
    TargetOption::new(
        "disable",
        "",
        "choice kinds to disable, such as duplicate,crash",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "unused",
        "",
        "choice kinds that the library ignores, such as tick,timeout",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "ignore-fields",
        "",
        "event fields that need no parameter in their action",
    )
    .list()
    .allow_in_schedules(),
    TargetOption::new(
        "waive",
        "",
        "obligations that a run may leave unchecked, written as 'NAME -- REASON'",
    )
    .list()
    .filter(),
    TargetOption::new(
        "known-failure",
        "",
        "suppress failures whose signature contains TEXT, written as 'TEXT -- REASON'",
    )
    .list()
    .allow_in_schedules(),
];

impl Target for SharedLibrary {
    fn name(&self) -> &'static str {
        "shared_library"
    }

    fn description(&self) -> Description {
        Description {
            options: OPTIONS.into(),
            owner: Owner::Modelfuzz,
            faults: Faults::foreign_table(),
            ..Description::default()
        }
    }

    fn profile(&self, options: &Options) -> Result<Profile, TargetError> {
        let declaration = open(options)?.declaration()?;

        // Spec paths are relative to the library's directory.
        let directory = required_file(options, LIBRARY)?.with_file_name("");
        let mut api = declaration.api(&directory)?;
        if let Some(api) = &mut api
            && let ApiSpec::BuiltIn(name) = &api.spec
            && name.ends_with(".qnt")
        {
            api.spec = modelfuzz_quint::read_api(&directory.join(name), None)?;
        }

        let path = required_file(options, LIBRARY)?;
        let mut code =
            std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
        code.extend(loaded_code::bytes());

        let mut unused = Faults::foreign(declaration.has_slow_disks).unused();
        unused.extend(choice_kinds(options, "unused")?);

        Ok(Profile {
            source: code,
            matching: Matching {
                message_variables: items(options, "message-variable").map(permanent).collect(),
                urgent: items(options, "urgent").map(permanent).collect(),
                faulty: Vec::new(),
                request_actions: Vec::new(),
                fault_actions: fault_actions(options)?,
                exceptions: exceptions(options),
                has_options: true,
            },
            operations: declaration.operations(),
            api,
            observe: Some(declared),
            call_filter: Some(Library::CALL_FILTER),
            ignored_events: vec!["DropMessage", "DuplicateMessage"],
            ignored_fields: Some(items(options, "ignore-fields").map(str::to_owned).collect()),
            unused,
            disabled: disabled(options)?,
            waivers: with_reasons(options, "waive", Waiver::new)?,
            known_failures: with_reasons(options, "known-failure", |text, reason| {
                KnownFailure::signature(text, reason)
            })?,
            ..Profile::default()
        })
    }

    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError> {
        let spec = required_file(options, SPEC)
            .map_err(|error| error + "\nhelp: to run without a protocol spec, pass `--no-model`")?;
        let config = match value(options, "config") {
            "" => None,
            config => Some(Path::new(config)),
        };

        modelfuzz_quint::read_spec(spec, config)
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

        let mut library = library.with_seed(seed);
        for (name, value) in for_library(options)? {
            library = library.with_option(&name, &value);
        }
        library.start(options)
    }
}

fn open(options: &Options) -> Result<Library, String> {
    let path = required_file(options, LIBRARY)?;
    loaded_code::load(path).map_err(|error| format!("--library={}: {error}", path.display()))
}

/// Returns the value of an option. An empty value means that the option is not set.
fn value<'a>(options: &'a Options, name: &str) -> &'a str {
    options.extra.get(name).map_or("", String::as_str)
}

/// Splits a comma-separated option into its items.
fn items<'a>(options: &'a Options, name: &str) -> impl Iterator<Item = &'a str> {
    value(options, name)
        .split(',')
        .filter(|item| !item.is_empty())
}

fn required_file(options: &Options, option: TargetOption) -> Result<&Path, String> {
    let TargetOption { name, help, .. } = option;
    let path = value(options, name);
    if path.is_empty() {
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

/// Parses a list option whose items have the form `NAME -- REASON`.
fn with_reasons<T>(
    options: &Options,
    option: &str,
    new: fn(&str, &str) -> T,
) -> Result<Vec<T>, String> {
    let mut parsed = Vec::new();
    for item in items(options, option) {
        let Some((name, reason)) = item.split_once(" -- ") else {
            return Err(format!(
                "invalid value `{item}` for `--{option}`: expected 'NAME -- REASON', without commas"
            ));
        };
        parsed.push(new(name, reason));
    }
    Ok(parsed)
}

fn fault_actions(options: &Options) -> Result<Vec<(FaultAction, &'static str)>, String> {
    let mut actions = Vec::new();
    for item in items(options, "fault-actions") {
        let (fault, name) = item.split_once('=').unwrap_or_default();
        let Some(fault) = FaultAction::from_name(fault) else {
            return Err(format!(
                "invalid value `{item}` for `--fault-actions`: expected FAULT=ACTION, where FAULT is \
                 crash, restart, loss or duplication"
            ));
        };
        actions.push((fault, permanent(name)));
    }
    Ok(actions)
}

fn exceptions(options: &Options) -> Vec<(Exception, Text)> {
    let mut declared = Vec::new();
    for (exception, option) in [
        (Exception::Buffered, "buffered-messages"),
        (Exception::Unsent, "unsent-messages"),
    ] {
        declared.extend(items(options, option).map(|kind| (exception, permanent(kind).into())));
    }
    declared
}

fn disabled(options: &Options) -> Result<Disabled, String> {
    let mut kinds = choice_kinds(options, "disable")?;
    if kinds.contains(&ChoiceKind::Crash) {
        kinds.push(ChoiceKind::Restart);
    }
    Ok(Disabled {
        kinds,
        ..Disabled::default()
    })
}

/// Parses an option such as `--unused=tick,timeout`.
fn choice_kinds(options: &Options, option: &str) -> Result<Vec<ChoiceKind>, String> {
    let mut kinds = Vec::new();
    for word in items(options, option) {
        let Some(kind) = ChoiceKind::COMMON
            .into_iter()
            .find(|kind| kind.word() == word)
        else {
            let words = ChoiceKind::COMMON.map(ChoiceKind::word).join(", ");
            return Err(format!(
                "invalid value `{word}` for `--{option}`: expected any of {words}"
            ));
        };
        kinds.push(kind);
    }
    Ok(kinds)
}
