//! Takes the options for a single input from the text file beside it.
//!
//! cargo-fuzz prints commands such as `cargo fuzz run raft crash-1f3a` without the options that the
//! failure needs, so they come from `text/crash-1f3a.txt`. The user never named that file, so it
//! may configure the system and add checks, but never turn a check off.

use std::fmt;
use std::path::PathBuf;

use modelfuzz_core::Target;
use modelfuzz_core::oracle::Selection;
use modelfuzz_core::schedule::codec::CHOICE_BYTES;

use crate::options::add_recorded_options;
use crate::schedule_files::options_of_cargo_fuzz;
use crate::{CommandError, ExecutionArgs, SearchArgs};

/// A text file whose options a run uses.
#[derive(Debug)]
pub struct OptionsFile {
    path: PathBuf,
    /// The names of the options that would have turned checks off.
    overruled: Vec<&'static str>,
}

impl fmt::Display for OptionsFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "modelfuzz: using the options in {}", self.path.display())?;
        for name in &self.overruled {
            writeln!(
                f,
                "modelfuzz: warning: this file cannot turn checks off with '--{name}'; pass the \
                 option on the command line if you want that"
            )?;
        }
        Ok(())
    }
}

/// When running a single input, adds the options under which it failed.
pub(super) fn add_options_of_input(
    target: &dyn Target,
    inputs: &[PathBuf],
    search: &mut SearchArgs,
) -> Result<Option<OptionsFile>, CommandError> {
    let [input] = inputs else {
        return Ok(None);
    };
    let Some(metadata) = input.metadata().ok().filter(|data| data.is_file()) else {
        return Ok(None);
    };
    let Some((options, path)) = options_of_cargo_fuzz(target, input) else {
        return Ok(None);
    };

    let in_file = |error| {
        let path = path.display();
        CommandError::usage(format!("in the '# options' line of {path}: {error}"))
    };
    let mut recorded =
        add_recorded_options(target, &search.execution, &options).map_err(in_file)?;

    let length = metadata.len() as usize / CHOICE_BYTES;
    let overruled = restore_checks(target, search, &mut recorded.execution, length)?;

    *search = search.clone().or(recorded);
    Ok(Some(OptionsFile { path, overruled }))
}

/// Ensures that `merged` checks an input of `length` choices at least as thoroughly as the command
/// line alone would. Returns the names of the overridden options.
fn restore_checks(
    target: &dyn Target,
    command_line: &SearchArgs,
    merged: &mut ExecutionArgs,
    length: usize,
) -> Result<Vec<&'static str>, CommandError> {
    let wanted = command_line.settings(target)?.options;
    let actual = merged.to_search_args().settings(target)?.options;
    let mut overruled = Vec::new();

    if wanted.model && !actual.model {
        merged.no_model = false;
        overruled.push("no-model");
    }

    let oracles = wanted.oracles.iter().fold(actual.oracles, Selection::with);
    if oracles != actual.oracles {
        merged.oracles = Some(oracles.to_string());
        overruled.push("oracles");
    }

    // A low limit would cut off the choices that fail.
    if actual.max_choices < wanted.max_choices.min(length) {
        merged.choices = None;
        overruled.push("max-choices");
    }

    for option in target.description().options {
        if option.weakens_checks && actual.extra.get(option.name) != wanted.extra.get(option.name) {
            merged.extra.remove(option.name);
            overruled.push(option.name);
        }
    }
    Ok(overruled)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use modelfuzz_core::system::System;
    use modelfuzz_core::{Description, Options, SpecFiles, TargetError, TargetOption};

    use super::*;
    use crate::parse_options;

    struct Lenient;

    impl Target for Lenient {
        fn name(&self) -> &'static str {
            "lenient"
        }

        fn description(&self) -> Description {
            Description {
                options: vec![
                    TargetOption::switch("batch", ""),
                    TargetOption::switch("lax", "").weakening_checks(),
                ],
                ..Description::default()
            }
        }

        fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
            unreachable!("the tests only parse options")
        }

        fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
            unreachable!("the tests only parse options")
        }
    }

    /// Returns the options that apply to `input`, which has ten choices, or to the `corpus`
    /// directory.
    fn options(name: &str, command_line: &str, in_file: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        fs::write(path("input"), [0; 10 * CHOICE_BYTES]).unwrap();
        fs::create_dir(path("corpus")).unwrap();

        let text = format!("# modelfuzz schedule, format 1\n# target lenient\n# options {in_file}");
        fs::create_dir(path("text")).unwrap();
        fs::write(path(&format!("text/{name}.txt")), text).unwrap();

        let words = Vec::from_iter(command_line.split_whitespace().map(String::from));
        let mut search = parse_options(&Lenient, &words).unwrap();
        add_options_of_input(&Lenient, &[path(name)], &mut search).unwrap();

        let settings = search.settings(&Lenient).unwrap();
        settings.to_args(&Lenient).join(" ")
    }

    #[test]
    fn only_the_command_line_turns_checks_off() {
        for option in [
            "--oracles=none",
            "--no-model",
            "--max-choices=9",
            "--lax=on",
        ] {
            assert_eq!(options("input", "", option), "");
            assert_eq!(options("input", option, option), option);
        }
    }

    #[test]
    fn the_file_configures_the_system_and_adds_checks() {
        let harmless = "--batch=on --max-choices=10 --nodes=5";
        assert_eq!(options("input", "", harmless), harmless);

        let oracles = options("input", "", "--oracles=agreement");
        assert_eq!(oracles, "--oracles=conformance,agreement,liveness");
    }

    #[test]
    fn a_corpus_has_no_options_file() {
        assert_eq!(options("corpus", "", "--nodes=1"), "");
    }
}
