//! A fuzz run's command line: modelfuzz options, libFuzzer flags and corpora.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use clap::FromArgMatches;
use clap::builder::StyledStr;
use modelfuzz_core::Target;
use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::verdict::Scope;
use modelfuzz_report::{quoted, split_options};

use crate::error::sanitize;
use crate::fuzz::artifacts::{Artifacts, Directories, missing_path};
use crate::fuzz::options_file::{OptionsFile, add_options_of_input};
use crate::fuzz::seeds;
use crate::options::add_own_options;
use crate::schedule_files::{has_failed_before, has_text_name, is_named_text, read_bytes};
use crate::{
    CommandError, FuzzArgs, ResultFormat, SearchArgs, Settings, cargo_fuzz, files, help,
    parse_options,
};

/// The environment variable that passes options to child processes. libFuzzer forwards only its own
/// flags when it spawns them for `-jobs`, `-fork` and `-merge`. Command-line
/// options take precedence.
pub const OPTIONS_VARIABLE: &str = "MODELFUZZ_OPTIONS";

/// The timeout for one execution. Most take less than a millisecond, but a busy machine can stall a
/// process for ten seconds. libFuzzer's default is 1,200.
const TIMEOUT_SECONDS: u32 = 60;

/// The same limit for a target that detects hangs itself.
const LONG_TIMEOUT_SECONDS: u32 = 1200;

/// `-runs` values up to this are treated as a smoke test, which OSS-Fuzz runs after every build.
const START_TEST_RUNS: u64 = 4;

/// A parsed command line.
#[derive(Debug)]
pub struct CommandLine {
    /// Execution settings.
    pub settings: Settings,
    /// The greatest number of choices in a new schedule. The settings may [allow](CommandLine::allow) more.
    pub new_choices: usize,
    /// The coverage log file.
    pub log: Option<PathBuf>,
    /// The file for the schedules that reach new features, if this is a campaign's worker.
    pub journal: Option<PathBuf>,
    /// The number of processes.
    pub jobs: u16,
    /// Whether the run continues after a failure.
    pub keep_going: bool,
    /// Whether failures are minimised and get an HTML report. Only a search started by
    /// `modelfuzz run` or `cargo fuzz run` does this: other drivers, such as ClusterFuzz, expect an
    /// immediate exit.
    pub follows_up: bool,
    /// Whether the result is printed as JSON, which only a parent process can guarantee.
    pub prints_json: bool,
    /// The hashes of the inputs that have killed this job's predecessors.
    pub fatal_inputs: Vec<String>,
    /// Whether libFuzzer runs the inputs in child processes.
    pub has_children: bool,
    /// What the run must check to pass, or `None` if the exit code "unknown" would confuse its caller.
    pub scope: Option<Scope>,
    /// The corpus directories, and the files on the command line and in `-seed_inputs`.
    pub seeds: Vec<PathBuf>,
    /// libFuzzer's arguments, starting with the program name.
    pub arguments: Vec<OsString>,
    /// Where libFuzzer saves failing inputs.
    pub artifacts: Artifacts,
    /// The directories that the run writes to, or `None` if nothing is fuzzed.
    pub directories: Option<Directories>,
    /// The search's dictionary.
    pub dictionary: Option<PathBuf>,
    /// The text file that supplied the options, when rerunning a single input.
    pub options_file: Option<OptionsFile>,
    /// A path that does not exist.
    pub missing: Option<PathBuf>,
}

/// The result of parsing a command line.
#[derive(Debug)]
pub enum Parsed {
    /// A libFuzzer run.
    Run(Box<CommandLine>),
    /// The requested help text.
    Help(StyledStr),
}

impl CommandLine {
    /// Parses a command line. `inherited` holds the options passed down by a parent process.
    ///
    /// # Errors
    ///
    /// Returns an error if an option is unknown or has an invalid value.
    pub fn parse(
        target: &dyn Target,
        arguments: &[OsString],
        inherited: &str,
    ) -> Result<Parsed, CommandError> {
        // clap would read `-runs=5` as several short options, so libFuzzer flags bypass clap.
        let (mut flags, options): (Vec<OsString>, Vec<OsString>) = arguments
            .iter()
            .skip(1)
            .filter(|argument| *argument != "--")
            .cloned()
            .partition(|argument| is_libfuzzer_flag(argument));

        let command = help::for_target(help::run_command(), target).no_binary_name(true);
        let matches = match command.try_get_matches_from(options) {
            Ok(matches) => matches,
            // clap returns the help as an error.
            Err(help) if !help.use_stderr() => return Ok(Parsed::Help(help.render())),
            Err(error) => return Err(error.into()),
        };

        let mut args = FuzzArgs::from_arg_matches(&matches)?;
        flags.splice(..0, equivalent_flags(&args));
        add_own_options(target, &matches, &mut args.search.execution);

        let mut search = args.search.or(parse_inherited(target, inherited)?);
        let options_file = add_options_of_input(target, &args.corpus, &mut search)?;
        let settings = search.settings(target)?;
        check_view(&search, &settings)?;

        let mut corpora = args.corpus;
        if let Some(root) = &args.project {
            // The last occurrence of a flag wins, so the user can still override these.
            flags.insert(0, "-verbosity=0".into());
            flags.insert(0, project_files(root, target.name(), &mut corpora)?);
            flags.splice(..0, project_dictionary(root, target.name()));
        }
        // libFuzzer reloads recent files after a second and counts them as runs, which would make
        // the stopping point depend on timing.
        if is_flag_on(&flags, "seed") && is_flag_on(&flags, "runs") {
            flags.insert(0, "-reload=0".into());
        }
        flags.extend(corpora.into_iter().map(OsString::from));

        check_input_flags(&flags)?;
        check_shell_arguments(&flags)?;
        if let Some(mode) = child_mode(&flags).filter(|_| args.jobs > 1) {
            return Err(CommandError::usage(format!(
                "'--jobs' cannot be used with '-{mode}', which starts its own processes"
            )));
        }
        let prints_json = args.format == ResultFormat::Json;
        let other_mode = ["minimize_crash", "help"]
            .into_iter()
            .find(|it| is_flag_on(&flags, it));
        if let Some(mode) = child_mode(&flags).or(other_mode).filter(|_| prints_json) {
            return Err(CommandError::usage(format!(
                "'--format=json' cannot be used with '-{mode}'; remove one of them"
            )));
        }
        if args.keep_going {
            check_keep_going(&flags)?;
        }

        let program = arguments[..1].to_vec();
        let defaults = default_flags(target, &settings, &flags);
        let artifacts = Artifacts::from_arguments(&flags);
        check_exact_artifact(&artifacts)?;

        let directories = Directories::from_arguments(&flags, &artifacts);

        // With `-fork -ignore_crashes`, the search would minimise the same failure again and again.
        let is_interactive = args.project.is_some()
            || cargo_fuzz::is_caller() && !is_flag_on(&flags, "ignore_crashes");

        let scope = scope(&flags, directories.is_some(), args.project.is_some());
        Ok(Parsed::Run(Box::new(CommandLine {
            follows_up: is_interactive && directories.is_some() && artifacts.exact().is_none(),
            scope: scope.map(|it| it.min(settings.scope())),
            seeds: seeds::sources(&flags)?,
            directories,
            has_children: child_mode(&flags).is_some(),
            dictionary: flag_value(&flags, "dict").map(PathBuf::from),
            options_file,
            missing: missing_path(&flags, &artifacts),
            arguments: [program, defaults, flags].concat(),
            new_choices: settings.options.max_choices,
            settings,
            log: args.log,
            journal: args.journal,
            jobs: args.jobs,
            keep_going: args.keep_going,
            prints_json,
            fatal_inputs: args.fatal_input,
            artifacts,
        })))
    }

    /// Raises the limits of the settings and of libFuzzer, so that a stored schedule with this many choices runs whole.
    pub fn allow(&mut self, choices: usize) {
        if choices > self.settings.options.max_choices {
            self.settings.options.ask_for_choices(choices);
        }

        let bytes = choices * CHOICE_BYTES;
        if let Some(limit @ 1..) = self.number::<usize>("max_len")
            && bytes > limit
        {
            self.new_choices = self.new_choices.min(limit / CHOICE_BYTES);
            self.arguments.push(format!("-max_len={bytes}").into());
        }
    }

    /// Makes room for the files on the command line, in a mode that cannot convert them.
    ///
    /// # Errors
    ///
    /// Fails if one is text, which would decode as unrelated choices.
    pub fn allow_binary_files(&mut self, target: &dyn Target) -> Result<(), CommandError> {
        for file in self.artifacts.files().to_vec() {
            let path = file.to_string_lossy();
            let bytes = read_bytes(&path)?;
            if is_named_text(&file, &bytes, target.description().faults) {
                return Err(CommandError::usage(format!(
                    "{path} is text, but libFuzzer only reads binary schedules\n\
                     help: use `modelfuzz replay` or `modelfuzz minimize`"
                )));
            }
            self.allow(bytes.len() / CHOICE_BYTES);
        }
        Ok(())
    }

    /// Returns the numeric value of a libFuzzer flag's last occurrence.
    pub fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        flag_value(&self.arguments, name)?.parse().ok()
    }

    /// Explains why the run cannot pass, if it only reruns files and one of them has failed before.
    pub fn unverifiable_failure(&self) -> Option<String> {
        let file = self
            .artifacts
            .files()
            .iter()
            .find(|file| has_failed_before(file))?;
        Some(format!(
            "unknown: {} passes as written, but has failed before\n  \
             help: `modelfuzz replay` looks for evidence of a fix\n",
            sanitize(&file.to_string_lossy())
        ))
    }

    /// Returns the time limit, if there is one.
    pub fn seconds(&self) -> Option<u32> {
        self.number("max_total_time")
            .filter(|&seconds| seconds != 0)
    }

    /// Returns whether the command line is for `cargo fuzz tmin`.
    pub fn minimizes(&self) -> bool {
        is_flag_on(&self.arguments, "minimize_crash")
    }

    /// Returns whether the command line is for `cargo fuzz cmin`, or for one of its child processes.
    pub fn merges(&self) -> bool {
        merges(&self.arguments)
    }

    /// Returns whether this process starts the children of `-fork`.
    pub fn forks(&self) -> bool {
        is_flag_on(&self.arguments, "fork") && self.artifacts.files().is_empty()
    }

    /// Returns whether `-fork` has started this process to search.
    pub fn is_fork_child(&self) -> bool {
        is_fork_child(&self.arguments)
    }

    /// Returns whether the verdict depends on every seed. A merge has no verdict, and libFuzzer would mistake that of a
    /// child for a crash.
    pub fn answers_for_seeds(&self) -> bool {
        !self.merges() && !self.is_fork_child()
    }

    /// Prints a warning if an output directory has become read-only or its disk is full.
    pub fn warn_about_directories(&self) {
        if let Some(directories) = &self.directories
            && let Err(error) = directories.check()
        {
            directories.remove_partial_inputs();
            crate::warn(error);
        }
    }

    /// Returns the exit code after a failure.
    pub fn failure_code(&self) -> i32 {
        self.number("error_exitcode").unwrap_or(77)
    }

    /// Returns whether a fuzzing service may be reading the output, rather than a person or a parent process.
    pub fn has_service(&self) -> bool {
        !self.is_quiet() && !cargo_fuzz::is_caller()
    }

    /// Returns whether libFuzzer's per-input output is suppressed.
    pub fn is_quiet(&self) -> bool {
        self.number("verbosity") == Some(0)
    }
}

/// Returns the settings of a process without a command line of its own, given the value of
/// [`OPTIONS_VARIABLE`].
///
/// # Errors
///
/// Returns an error if an option is invalid.
pub fn inherited_settings(target: &dyn Target, inherited: &str) -> Result<Settings, CommandError> {
    parse_inherited(target, inherited)?.settings(target)
}

fn parse_inherited(target: &dyn Target, inherited: &str) -> Result<SearchArgs, CommandError> {
    let words = split_options(inherited)
        .ok_or_else(|| CommandError::usage(format!("unclosed quote in {OPTIONS_VARIABLE}")))?;
    parse_options(target, &words)
}

/// Translates the options that libFuzzer implements into its flags.
fn equivalent_flags(args: &FuzzArgs) -> Vec<OsString> {
    let mut flags = Vec::new();
    for (name, value) in [
        ("runs", args.runs),
        ("seed", args.seed),
        ("max_total_time", args.seconds),
        ("verbosity", args.verbose.then_some(1)),
    ] {
        if let Some(value) = value {
            flags.push(format!("-{name}={value}").into());
        }
    }
    flags
}

/// Rejects a name that promises text for a file that libFuzzer writes.
fn check_exact_artifact(artifacts: &Artifacts) -> Result<(), CommandError> {
    if let Some(path) = artifacts.exact()
        && has_text_name(path)
    {
        return Err(CommandError::usage(format!(
            "invalid value '{path}' for '-exact_artifact_path': the file will be binary\n\
             help: omit `.txt`; a text version is written automatically"
        )));
    }
    Ok(())
}

/// Rejects view options that would have no effect.
fn check_view(args: &SearchArgs, settings: &Settings) -> Result<(), CommandError> {
    let has_model = settings.options.model;
    if settings.coverage == CoverageSource::View && !has_model {
        return Err(CommandError::usage(
            "'--coverage=view' needs the spec; remove '--no-model'",
        ));
    }

    let uses_view = has_model
        && matches!(
            settings.coverage,
            CoverageSource::Model | CoverageSource::View
        );
    for (option, is_set) in [
        ("--view", args.view.is_some()),
        ("--symmetry", args.symmetry),
    ] {
        if is_set && !uses_view {
            return Err(CommandError::usage(format!(
                "'{option}' has no effect on this run, because it does not use coverage from \
                 the spec; remove the option"
            )));
        }
    }
    Ok(())
}

/// Rejects flags that would make libFuzzer alter the search's schedules.
fn check_input_flags(flags: &[OsString]) -> Result<(), CommandError> {
    for name in ["only_ascii", "data_flow_trace", "collect_data_flow"] {
        if is_flag_on(flags, name) {
            return Err(CommandError::usage(format!(
                "'-{name}' would alter the schedules that the search generates; remove the flag"
            )));
        }
    }

    if let Some(value) = flag_value(flags, "max_len")
        && let Ok(1..CHOICE_BYTES) = value.parse()
    {
        return Err(CommandError::usage(format!(
            "invalid value '{value}' for '-max_len': a choice needs {CHOICE_BYTES} bytes"
        )));
    }
    Ok(())
}

/// Rejects libFuzzer flags that do not work with `--keep-going`.
fn check_keep_going(flags: &[OsString]) -> Result<(), CommandError> {
    if let Some(mode) = child_mode(flags) {
        return Err(CommandError::usage(format!(
            "'--keep-going' cannot be used with '-{mode}'; for several processes, use '--jobs'"
        )));
    }
    if flag_value(flags, "exact_artifact_path").is_some() {
        return Err(CommandError::usage(
            "'--keep-going' cannot be used with '-exact_artifact_path'; use '-artifact_prefix'",
        ));
    }
    Ok(())
}

/// Returns whether an argument looks like `-runs=5` rather than `-h` or `--nodes=5`.
fn is_libfuzzer_flag(argument: &OsStr) -> bool {
    let bytes = argument.as_bytes();
    bytes.len() > 2 && bytes[0] == b'-' && bytes[1] != b'-'
}

/// Returns the value of a libFuzzer flag's last occurrence.
pub(crate) fn flag_value<'a>(arguments: &'a [OsString], name: &str) -> Option<&'a str> {
    let prefix = format!("-{name}=");
    arguments
        .iter()
        .rev()
        .find_map(|argument| argument.to_str()?.strip_prefix(&prefix))
}

/// Returns whether a libFuzzer flag is set to a non-zero value.
pub(crate) fn is_flag_on(arguments: &[OsString], name: &str) -> bool {
    flag_value(arguments, name).is_some_and(|value| value != "0")
}

/// Returns [`CommandLine::scope`]. Without a project, a continuous fuzzing service may be the caller.
fn scope(flags: &[OsString], is_search: bool, has_project: bool) -> Option<Scope> {
    let runs = flag_value(flags, "runs").and_then(|runs| runs.parse::<u64>().ok());
    let is_start_test = runs.is_some_and(|runs| runs <= START_TEST_RUNS);

    // The children of `-fork` run only briefly, and libFuzzer would mistake the exit code for a crash.
    if is_fork_child(flags) || !has_project && (is_start_test || !is_search) {
        None
    } else if !is_search {
        Some(Scope::Schedules)
    } else if is_start_test || !has_project && is_flag_on(flags, "max_total_time") {
        Some(Scope::Sample)
    } else {
        Some(Scope::Search)
    }
}

/// Returns whether the flags include two that `-fork` passes to its children.
fn is_fork_child(flags: &[OsString]) -> bool {
    is_flag_on(flags, "stop_file") && is_flag_on(flags, "features_dir")
}

fn merges(flags: &[OsString]) -> bool {
    let modes = ["merge", "set_cover_merge", "merge_inner"];
    modes.iter().any(|mode| is_flag_on(flags, mode))
}

/// Returns the flag that makes libFuzzer spawn child processes, if any.
fn child_mode(arguments: &[OsString]) -> Option<&'static str> {
    let modes = ["merge", "set_cover_merge", "fork", "jobs", "cleanse_crash"];
    modes.into_iter().find(|mode| is_flag_on(arguments, mode))
}

/// Rejects arguments that a shell would run as commands.
///
/// libFuzzer spawns children through a shell without quoting their arguments, and corpus and input
/// names may be untrusted.
fn check_shell_arguments(arguments: &[OsString]) -> Result<(), CommandError> {
    let Some(mode) = child_mode(arguments) else {
        return Ok(());
    };

    for argument in arguments {
        let argument = argument.to_string_lossy();

        // After white space, the child process would read `-` as the start of an option.
        let has_option = argument
            .split_whitespace()
            .skip(1)
            .any(|word| word.starts_with('-'));
        if has_option || argument.contains(|c| ";&|<>()$`'\"\\*?[{\n".contains(c)) {
            return Err(CommandError::usage(format!(
                "with -{mode}, libFuzzer would pass {} to a shell without quotes; use a name \
                 without special characters",
                quoted(&argument)
            )));
        }
    }
    Ok(())
}

/// Adds the project's corpora to the user's, and returns its artifact prefix flag.
///
/// libFuzzer adds new inputs to the first directory, so a user-supplied directory replaces
/// `fuzz/corpus/NAME`. The seeds in `corpus/NAME` are loaded unless the user passes a file, which
/// libFuzzer runs on its own.
fn project_files(
    root: &Path,
    target: &str,
    corpora: &mut Vec<PathBuf>,
) -> Result<OsString, CommandError> {
    let flag = artifact_flag(root, target)?;

    let runs_file = corpora.first().is_some_and(|path| path.is_file());
    if corpora.is_empty() {
        corpora.push(files::create_directory(
            root.join("fuzz/corpus").join(target),
        )?);
    }

    let seeds = root.join("corpus").join(target);
    if seeds.is_dir() && !runs_file {
        corpora.push(seeds);
    }
    Ok(flag)
}

/// Creates the project's artifact directory for a target, and returns the flag that names it.
pub(crate) fn artifact_flag(root: &Path, target: &str) -> Result<OsString, CommandError> {
    let artifacts = files::create_directory(root.join("fuzz/artifacts").join(target))?;
    let mut flag = OsString::from("-artifact_prefix=");
    // Joining an empty name adds a final `/`. libFuzzer appends file names directly to the prefix.
    flag.push(artifacts.join(""));
    Ok(flag)
}

/// Returns the `-dict` flag if the project has a dictionary for this target.
pub(crate) fn project_dictionary(root: &Path, target: &str) -> Option<OsString> {
    let path = root.join("dictionaries").join(format!("{target}.dict"));

    let mut flag = OsString::from("-dict=");
    flag.push(&path);
    path.is_file().then_some(flag)
}

/// Returns default libFuzzer flags suited to model coverage. The user's flags follow and override
/// them.
///
/// - `-len_control=0`: with constant novelty libFuzzer would keep inputs at a few bytes.
/// - `-entropic=0`: the entropic schedule reaches rare scenarios later. The engine's design note has
///   the figures.
/// - `-mutate_depth=1`: otherwise the mutator would mostly get the last schedule, and not an input
///   that libFuzzer has selected.
/// - `-use_cmp=0`: mutations would copy comparison operands, which include addresses, so a seed
///   would not reproduce a run.
/// - `-detect_leaks=0`: with AddressSanitizer, libFuzzer would search for leaks after each
///   execution that stored spec states. modelfuzz checks batches of executions instead.
/// - `-report_slow_units`: a normal server execution can exceed libFuzzer's ten seconds, and its
///   input must not be saved among the failures.
/// - `-max_len`: the size of a schedule.
fn default_flags(target: &dyn Target, settings: &Settings, rest: &[OsString]) -> Vec<OsString> {
    let mut flags = vec![
        "-len_control=0".into(),
        "-entropic=0".into(),
        "-mutate_depth=1".into(),
        "-use_cmp=0".into(),
        "-detect_leaks=0".into(),
        format!("-timeout={}", timeout_seconds(target)).into(),
    ];

    // On these signals, libFuzzer exits with 0 and skips the verdict. A merge has none, and can resume.
    if !merges(rest) {
        flags.extend(["-handle_usr1=0".into(), "-handle_usr2=0".into()]);
    }

    // A single job would report these too.
    if is_flag_on(rest, "fork") && !is_flag_on(rest, "ignore_crashes") {
        flags.extend(["-ignore_timeouts=0".into(), "-ignore_ooms=0".into()]);
    }
    if target.description().runtime.detects_hangs() {
        flags.push(format!("-report_slow_units={LONG_TIMEOUT_SECONDS}").into());
    }

    let bytes = settings.options.max_choices.saturating_mul(CHOICE_BYTES);
    flags.push(format!("-max_len={bytes}").into());
    flags
}

/// Returns the wall-clock timeout for one execution, in seconds.
pub fn timeout_seconds(target: &dyn Target) -> u32 {
    if target.description().runtime.detects_hangs() {
        LONG_TIMEOUT_SECONDS
    } else {
        TIMEOUT_SECONDS
    }
}

#[cfg(test)]
mod tests;
