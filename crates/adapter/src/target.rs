//! A target: an adapter to a system, together with the TLA+ spec of the system.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use crate::Owner;
use crate::TargetError;
use crate::cluster::System;
use crate::observation::Observe;
use crate::oracle::Selection;
use crate::schedule::{Kind, Schedule};

/// The files of a spec. The binary of a target contains them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecFiles {
    /// The modules (`Protocol.tla`) and configurations (`Protocol.cfg`), as pairs of file name and text.
    pub files: Vec<(String, String)>,
    /// The file name of the root module: the mapping module if there is one, otherwise the spec.
    pub root: String,
    /// The file name of the configuration.
    pub config: String,
}

impl SpecFiles {
    /// Creates the files from modules and one configuration, which are pairs of file name and text.
    ///
    /// `root` is the file name of the root module.
    ///
    /// ```
    /// use modelfuzz_adapter::SpecFiles;
    ///
    /// let module = ("Clock.tla", "---- MODULE Clock ----\nVARIABLE hour\n====");
    /// let files = SpecFiles::new([module], "Clock.tla", ("Clock.cfg", "INIT Init\nNEXT Next"));
    /// assert_eq!(files.config, "Clock.cfg");
    /// ```
    pub fn new<'a>(
        modules: impl IntoIterator<Item = (&'a str, &'a str)>,
        root: &str,
        config: (&'a str, &'a str),
    ) -> SpecFiles {
        let all = modules.into_iter().chain([config]);
        let files = all
            .map(|(name, text)| (name.to_owned(), text.to_owned()))
            .collect();
        SpecFiles {
            files,
            root: root.to_owned(),
            config: config.0.to_owned(),
        }
    }

    /// Reads the root module, the other modules in its folder, and the configuration.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if a file cannot be read.
    pub fn read(root: &Path, config: &Path) -> Result<SpecFiles, TargetError> {
        let (name, config_name) = (file_name(root)?, file_name(config)?);
        let mut files = vec![
            (name.clone(), read_text(root)?),
            (config_name.clone(), read_text(config)?),
        ];
        let folder = root
            .parent()
            .filter(|folder| !folder.as_os_str().is_empty())
            .unwrap_or(Path::new("."));
        let entries = fs::read_dir(folder).map_err(|error| read_error(folder, &error))?;
        let mut modules: Vec<_> = entries
            .filter_map(|entry| entry.ok().map(|entry| entry.path()))
            .collect();
        modules.sort();
        for path in modules
            .iter()
            .filter(|path| path.extension().is_some_and(|end| end == "tla") && path.is_file())
        {
            let module = file_name(path)?;
            if module != name {
                files.push((module, read_text(path)?));
            }
        }
        Ok(SpecFiles {
            files,
            root: name,
            config: config_name,
        })
    }
}

fn file_name(path: &Path) -> Result<String, TargetError> {
    let name = path
        .file_name()
        .map(|name| name.to_string_lossy().into_owned());
    name.ok_or_else(|| format!("{} is not a file", path.display()).into())
}

fn read_error(path: &Path, error: &io::Error) -> TargetError {
    TargetError::Read {
        path: path.to_owned(),
        reason: error.to_string(),
    }
}

fn read_text(path: &Path) -> Result<String, TargetError> {
    if path.exists() && !path.is_file() {
        return Err(format!("{} is not a file", path.display()).into());
    }
    fs::read_to_string(path).map_err(|error| read_error(path, &error))
}

/// The default of [`Options::choices`].
///
/// With 240 choices, fuzzing finds rare bugs of a small consensus protocol 2 to 80 times as fast as with 60. Doubling the
/// number again makes little difference (benches/guidance.md).
const CHOICES: usize = 240;

/// The options of an execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// The number of nodes.
    pub nodes: u8,
    /// The maximum number of choices to execute. The rest of a longer schedule is ignored.
    pub choices: usize,
    /// Whether to check executions against the spec.
    pub model: bool,
    /// The oracles that check executions.
    pub oracles: Selection,
    /// The maximum number of model states that may match a trace. An execution with more matching states is abandoned.
    pub frontier: usize,
    /// The operator of the root module to use as the view, instead of the view in the configuration.
    pub view: Option<String>,
    /// Whether views that differ only in the names of nodes count as equal.
    pub symmetry: bool,
    /// Whether to evaluate the spec with both evaluators and compare the results.
    pub compare_evaluators: bool,
    /// The name of the injected bug to enable. Only tests set it.
    pub injected_bug: Option<String>,
    /// Options that only this target has, by name. [`Target::option_help`] describes them.
    pub extra: BTreeMap<String, String>,
}

impl Default for Options {
    /// Returns options for three nodes and 240 choices, which are checked against the spec alone.
    fn default() -> Options {
        Options {
            nodes: 3,
            choices: CHOICES,
            model: true,
            oracles: Selection::default(),
            frontier: 16,
            view: None,
            symmetry: false,
            compare_evaluators: false,
            injected_bug: None,
            extra: BTreeMap::new(),
        }
    }
}

/// An adapter to a system, together with the spec that the system must follow.
///
/// The documentation of the [crate](crate) has a complete example.
pub trait Target {
    /// Returns the name of the target. Its folder under `targets/` and its fuzz target have the same name.
    fn name(&self) -> &'static str;

    /// Returns the options that apply if the user sets none.
    ///
    /// The keys of [`Options::extra`] are the names of the options that only this target has.
    fn defaults(&self) -> Options {
        Options::default()
    }

    /// Describes each option in [`Options::extra`], as pairs of name and one line of help.
    fn option_help(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns whether the line `# options` of a schedule may set an option of [`Options::extra`].
    ///
    /// Users replay the schedules of strangers. So return `false` for each option that names code
    /// or a file, or that weakens a sandbox. The user must pass these options on the command line.
    ///
    /// By default, a schedule may set `ignore-bug`, `patch-bug`, and the options whose default is
    /// `on`, `off` or a number.
    fn schedule_may_set(&self, option: &str) -> bool {
        let Some(default) = self.defaults().extra.remove(option) else {
            return false;
        };

        matches!(option, "ignore-bug" | "patch-bug")
            || matches!(default.as_str(), "on" | "off")
            || default.parse::<u64>().is_ok()
    }

    /// Returns who is responsible for a panic in the target. Adapters keep the default.
    fn owner(&self) -> Owner {
        Owner::System
    }

    /// Lists the bugs that [`Options::injected_bug`] may name, as pairs of name and description.
    fn injected_bugs(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns the spec for these options.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if there is no spec for these options, for example for this number of nodes.
    fn spec(&self, options: &Options) -> Result<SpecFiles, TargetError>;

    /// Lists the names of events that have no action in the spec. The model ignores them.
    ///
    /// Any other event without an action is an error in the target.
    fn ignored_events(&self) -> &'static [&'static str] {
        &[]
    }

    /// Lists the kinds of choice that have no effect on the system. Executions always skip them.
    fn unused_choices(&self, _: &Options) -> Vec<Kind> {
        Vec::new()
    }

    /// Lists the kinds of choice that executions skip because the spec does not describe them, for example crashes.
    fn left_out_choices(&self, _: &Options) -> Vec<Kind> {
        Vec::new()
    }

    /// Lists the kinds of [`Kind::OPTIONAL`] that schedulers should draw.
    fn optional_choices(&self, _: &Options) -> Vec<Kind> {
        Vec::new()
    }

    /// Returns the function that translates events for the oracles that need no spec.
    ///
    /// Without this function, only the spec checks the target.
    fn observe(&self) -> Option<Observe> {
        None
    }

    /// Writes a script that repeats a schedule without modelfuzz, so that others can check a failure.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if there is no such script for this target.
    fn script(&self, _: &Options, _: &Schedule) -> Result<String, TargetError> {
        Err(format!(
            "the target {} runs inside modelfuzz, so no script can repeat a schedule",
            self.name()
        )
        .into())
    }

    /// Returns whether the system takes longer than its model.
    ///
    /// If so, the model checks every execution of a fuzz run. Otherwise modelfuzz first runs each schedule without the
    /// model, and again with the model if the events are new.
    fn is_slow(&self) -> bool {
        false
    }

    /// Creates a system, such as a [`Cluster`](crate::cluster::Cluster).
    ///
    /// # Errors
    ///
    /// Returns a message for the user if there is no system for these options.
    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;
}

/// Lists the kinds of choice that executions of a target skip or that schedulers do not draw.
pub fn unused(target: &dyn Target, options: &Options) -> Vec<Kind> {
    let mut kinds = target.unused_choices(options);
    kinds.extend(target.left_out_choices(options));
    let drawn = target.optional_choices(options);
    kinds.extend(
        Kind::OPTIONAL
            .into_iter()
            .filter(|kind| !drawn.contains(kind)),
    );
    kinds
}

/// Selects the configuration of a spec for a number of nodes. `all` holds pairs of number of nodes and configuration.
///
/// ```
/// let all = [(3, "CONSTANT Node = {n1, n2, n3}"), (4, "CONSTANT Node = {n1, n2, n3, n4}")];
/// let config = modelfuzz_adapter::configuration("my_raft", 4, &all);
/// assert_eq!(config, Ok("CONSTANT Node = {n1, n2, n3, n4}"));
/// ```
///
/// # Errors
///
/// Returns a message for the user if there is no configuration for this number of nodes.
pub fn configuration(
    target: &str,
    nodes: u8,
    all: &[(u8, &'static str)],
) -> Result<&'static str, TargetError> {
    let found = all.iter().find(|(number, _)| *number == nodes);
    found.map(|(_, text)| *text).ok_or_else(|| {
        let numbers: Vec<String> = all.iter().map(|(number, _)| number.to_string()).collect();
        format!(
            "{target} has no configuration for {nodes} nodes: expected {}",
            one_of(&numbers)
        )
        .into()
    })
}

/// Lists the allowed values for an error message.
pub(crate) fn one_of<S: AsRef<str>>(allowed: &[S]) -> String {
    let names: Vec<&str> = allowed.iter().map(AsRef::as_ref).collect();
    if names.len() > 1 {
        format!("one of {}", names.join(", "))
    } else {
        names.concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_for_a_missing_configuration_lists_the_numbers_of_nodes() {
        let message = configuration("toy", 6, &[(3, "three"), (4, "four")])
            .unwrap_err()
            .to_string();
        assert_eq!(
            message,
            "toy has no configuration for 6 nodes: expected one of 3, 4"
        );
    }
}
