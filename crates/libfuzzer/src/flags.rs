//! The command line of a fuzz run: options of modelfuzz, flags of libFuzzer, and corpora.

use std::ffi::{CString, OsString};
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use clap::{Args, Command, FromArgMatches};
use modelfuzz_adapter::Target;
use modelfuzz_adapter::schedule::codec::CHOICE_BYTES;
use modelfuzz_cli::{CommandError, FuzzArgs};
use modelfuzz_commands::Settings;
use modelfuzz_commands::{add_own_options, parse_options, with_own_options};

use crate::artifacts::{Artifacts, Folders, missing_path};

/// The environment variable that passes options to child processes. libFuzzer starts them for `-jobs`, `-fork`,
/// `-merge` and `-minimize_crash`, with its own flags alone. Options on the command line win.
pub const OPTIONS_VARIABLE: &str = "MODELFUZZ_OPTIONS";

/// The seconds that one execution may take. Most take less than a millisecond, but a loaded machine may stop a process
/// for ten seconds. libFuzzer's default is 1,200.
const TIMEOUT: u32 = 60;

/// A parsed command line.
#[derive(Debug)]
pub struct CommandLine {
    /// Settings of executions.
    pub settings: Settings,
    /// The file to which the growth of coverage is logged.
    pub log: Option<PathBuf>,
    /// The number of processes.
    pub jobs: u16,
    /// The arguments for libFuzzer. The first one is the name of the program.
    pub arguments: Vec<CString>,
    /// The place where libFuzzer writes failing inputs.
    pub artifacts: Artifacts,
    /// The folders that the run writes to, or `None` if nothing is fuzzed.
    pub folders: Option<Folders>,
    /// A path that does not exist.
    pub missing: Option<PathBuf>,
}

/// The result of parsing a command line: a run, or a help text that the user asked for.
pub type Parsed = Result<CommandLine, String>;

impl CommandLine {
    /// Parses a command line. `inherited` has the options that a parent process passed on.
    ///
    /// # Errors
    ///
    /// Returns an error if an option does not exist or its value is not allowed.
    pub fn parse(
        target: &dyn Target,
        arguments: &[OsString],
        inherited: &str,
    ) -> Result<Parsed, CommandError> {
        let program = arguments
            .first()
            .cloned()
            .unwrap_or_else(|| target.name().into());
        let is_flag = |argument: &OsString| {
            let bytes = argument.as_bytes();
            bytes.len() > 2 && bytes[0] == b'-' && bytes[1] != b'-'
        };
        let (mut flags, options): (Vec<OsString>, Vec<OsString>) = arguments
            .iter()
            .skip(1)
            .filter(|argument| *argument != "--")
            .cloned()
            .partition(is_flag);
        let command = FuzzArgs::augment_args(Command::new(target.name()).no_binary_name(true))
            .about(format!("Fuzz {}", target.name()))
            .override_usage(format!(
                "{} [OPTIONS] [-LIBFUZZER_FLAG=VALUE]... [CORPUS]...",
                target.name()
            ));
        let matches = match with_own_options(target, command).try_get_matches_from(options) {
            Ok(matches) => matches,
            Err(error) if !error.use_stderr() => return Ok(Err(error.to_string())),
            Err(error) => return Err(CommandError::usage(error.to_string())),
        };
        let args = FuzzArgs::from_arg_matches(&matches);
        let mut args = args.map_err(|error| CommandError::usage(error.to_string()))?;
        add_own_options(target, &matches, &mut args.execution);
        let inherited: Vec<String> = inherited.split_whitespace().map(str::to_owned).collect();
        let execution = args.execution.or(parse_options(target, &inherited)?);
        let settings = Settings::from_args(target, &execution)?;
        let mut corpora = args.corpus;
        if let Some(root) = &args.project {
            flags.insert(0, project_files(root, target.name(), &mut corpora)?);
        }
        let rest: Vec<OsString> = flags
            .into_iter()
            .chain(corpora.into_iter().map(OsString::from))
            .collect();
        let artifacts = Artifacts::from_arguments(&rest);
        let (folders, missing) = (
            Folders::from_arguments(&rest, &artifacts),
            missing_path(&rest, &artifacts),
        );
        let arguments = to_c(&[vec![program], default_flags(&settings, &rest), rest].concat())?;
        Ok(Ok(CommandLine {
            arguments,
            settings,
            log: args.log,
            jobs: args.jobs,
            artifacts,
            folders,
            missing,
        }))
    }
}

/// Adds the corpora of a project to those that the user named, and returns the flag for its artifacts.
///
/// libFuzzer adds new inputs to the first folder, so a folder that the user names replaces `fuzz/corpus/NAME`. The
/// seeds in `corpus/NAME` are read unless the user names a file, which libFuzzer runs alone.
fn project_files(
    root: &Path,
    target: &str,
    corpora: &mut Vec<PathBuf>,
) -> Result<OsString, CommandError> {
    let create = |folder: PathBuf| {
        let created = fs::create_dir_all(&folder);
        let failed = |error| {
            CommandError::usage(format!(
                "could not create the folder {}: {error}",
                folder.display()
            ))
        };
        created.map_err(failed).map(|()| folder.clone())
    };
    let artifacts = create(root.join("fuzz/artifacts").join(target))?;
    let mut flag = OsString::from("-artifact_prefix=");
    flag.push(artifacts.join(""));
    let runs_file = corpora.first().is_some_and(|path| path.is_file());
    if corpora.is_empty() {
        corpora.push(create(root.join("fuzz/corpus").join(target))?);
    }
    let seeds = root.join("corpus").join(target);
    if seeds.is_dir() && !runs_file {
        corpora.push(seeds);
    }
    Ok(flag)
}

/// Returns libFuzzer flags that suit coverage of a model. They come before the flags of the user, which win.
///
/// - `-len_control=0`: with constant novelty libFuzzer would keep inputs at a few bytes.
/// - `-entropic=0`: the entropic schedule takes time in proportion to the corpus, and found fewer failures.
/// - `-detect_leaks=0`: with AddressSanitizer, libFuzzer would search for leaks after each execution that stored spec
///   states. Leaks are still reported at the end.
/// - `-max_len`: the size of a schedule. libFuzzer sets a length of its own when it minimises, and accepts no other.
fn default_flags(settings: &Settings, rest: &[OsString]) -> Vec<OsString> {
    let mut flags = ["-len_control=0", "-entropic=0", "-detect_leaks=0"]
        .map(str::to_owned)
        .to_vec();
    flags.push(format!("-timeout={TIMEOUT}"));
    let minimises = |flag: &OsString| {
        flag.to_str()
            .is_some_and(|flag| flag.starts_with("-minimize_crash"))
    };
    if !rest.iter().any(minimises) {
        flags.push(format!(
            "-max_len={}",
            settings.options.choices.saturating_mul(CHOICE_BYTES)
        ));
    }
    flags.into_iter().map(OsString::from).collect()
}

fn to_c(arguments: &[OsString]) -> Result<Vec<CString>, CommandError> {
    let convert = |argument: &OsString| CString::new(argument.as_bytes());
    let converted = arguments.iter().map(convert).collect::<Result<_, _>>();
    converted.map_err(|_| CommandError::usage("an argument contains a zero byte"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsStr;

    use canary_target::Canary;

    fn parse(line: &str, inherited: &str) -> Result<CommandLine, CommandError> {
        let arguments: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        CommandLine::parse(&Canary, &arguments, inherited)
            .map(|parsed| parsed.expect("the line does not ask for help"))
    }

    fn for_libfuzzer(line: &CommandLine) -> String {
        line.arguments
            .iter()
            .map(|argument| argument.to_str().unwrap())
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn options_are_removed_and_default_flags_are_added() {
        let line = parse(
            "canary -runs=5 --choices=30 corpus --inject panic -max_len=7 more",
            "",
        )
        .unwrap();
        let expected = "canary -len_control=0 -entropic=0 -detect_leaks=0 -timeout=60 -max_len=60 -runs=5 -max_len=7 corpus more";
        assert_eq!(for_libfuzzer(&line), expected);
        assert_eq!(
            (
                line.settings.options.choices,
                line.settings.options.injected_bug.as_deref()
            ),
            (30, Some("panic"))
        );
    }

    #[test]
    fn the_command_line_wins_over_inherited_options() {
        let line = parse("canary --choices=30", "--choices=40 --state-counters=64").unwrap();
        assert_eq!(
            (
                line.settings.options.choices,
                line.settings.capacities.states
            ),
            (30, 64)
        );
    }

    #[test]
    fn a_child_process_inherits_the_settings() {
        let parent = parse(
            "canary --choices=30 --no-model --inject=hang --step-counters=2",
            "",
        )
        .unwrap();
        let child = parse("canary", &parent.settings.to_args(&Canary).join(" ")).unwrap();
        assert_eq!(child.settings, parent.settings);
    }

    #[test]
    fn no_length_is_set_when_libfuzzer_minimises() {
        for flag in ["-minimize_crash=1", "-minimize_crash_internal_step=1"] {
            let line = parse(&format!("canary {flag} file"), "").unwrap();
            let expected = format!(
                "canary -len_control=0 -entropic=0 -detect_leaks=0 -timeout=60 {flag} file"
            );
            assert_eq!(for_libfuzzer(&line), expected);
        }
    }

    #[test]
    fn paths_need_not_be_utf_8() {
        let path = OsStr::from_bytes(b"corpus\xff");
        let line = CommandLine::parse(&Canary, &["canary".into(), path.to_owned()], "")
            .unwrap()
            .unwrap();
        assert_eq!(line.arguments.last().unwrap().as_bytes(), b"corpus\xff");
    }

    #[test]
    fn errors_name_the_argument() {
        for (line, message) in [
            (
                "canary --choices=0",
                "error: invalid value '0' for '--choices <N>': expected a number from 1 to 1048576",
            ),
            (
                "canary --runs=5",
                "error: unexpected argument '--runs' found",
            ),
            (
                "canary --choices",
                "error: a value is required for '--choices <N>' but none was supplied",
            ),
            (
                "canary --inject=none",
                "invalid value 'none' for '--inject': no such bug",
            ),
        ] {
            let error = parse(line, "").unwrap_err().to_string();
            assert!(error.starts_with(message), "{line}: {error}");
        }
    }

    #[test]
    fn a_project_provides_corpora() {
        let root = std::env::temp_dir().join(format!("modelfuzz-run-{}", std::process::id()));
        let path = |rest: &str| root.join(rest).to_str().unwrap().to_owned();
        let line = |more: &str| {
            let line = for_libfuzzer(
                &parse(&format!("canary --project={} {more}", root.display()), "").unwrap(),
            );
            line.split_once("-max_len=480 ").unwrap().1.to_owned()
        };
        let prefix = format!("-artifact_prefix={}", path("fuzz/artifacts/canary/"));
        assert_eq!(line(""), format!("{prefix} {}", path("fuzz/corpus/canary")));
        fs::create_dir_all(root.join("corpus/canary")).unwrap();
        assert_eq!(
            line(""),
            format!(
                "{prefix} {} {}",
                path("fuzz/corpus/canary"),
                path("corpus/canary")
            )
        );
        assert_eq!(
            line("-runs=3 mine"),
            format!("{prefix} -runs=3 mine {}", path("corpus/canary"))
        );
        fs::remove_dir_all(root).unwrap();
    }
}
