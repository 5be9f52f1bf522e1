//! Reads and writes schedules and other command output. Existing files are never overwritten.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::schedule::text::{TextError, TextFormat};
use modelfuzz_core::schedule::{Choice, ChoiceKind, Schedule};
use modelfuzz_core::{Options, Profile, Target};
use modelfuzz_engine::failure::{KnownFailures, SPEC, Signature};
use modelfuzz_report::{file_name, join_options, printable, quoted_or};
use modelfuzz_tla::shorten;

use super::Runner;
use super::options::add_recorded_options;
use crate::Settings;
use crate::files;
use crate::settings::dependencies;
use crate::{CommandError, Console, ExecutionArgs, KnownBugs, Needs, ReproFile, warn};

/// The maximum size of a schedule file.
const MAX_BYTES: u64 = 16 << 20;

/// The length of the hash in an artifact's name.
const SHA1_DIGITS: usize = 40;

/// A schedule from a file, with the settings to run it.
#[derive(Debug)]
pub(crate) struct Input {
    /// The path of the file.
    pub path: String,
    /// The file's settings, overridden by the command line.
    pub settings: Settings,
    /// The schedule.
    pub schedule: Schedule,
    /// The names of the schedule's calls and faults.
    pub text_format: TextFormat,
    /// Describes any choices that will not run because the target disables them.
    pub disabled: Option<String>,
    ignored: KnownFailures,
    known_bugs: KnownBugs,
    /// The parsed file, if it is in text format.
    pub recorded: Option<ReproFile>,
    /// The text file beside a libFuzzer input.
    beside: Option<ReproFile>,
    /// Whether a text file beside the input records a failure, but with other choices.
    pub has_outdated_recording: bool,
}

impl Input {
    /// Reads a file. Command-line options override those in the file.
    ///
    /// # Errors
    ///
    /// Returns an error if an option is invalid, or if the file cannot be read, is too large or
    /// belongs to another target.
    pub(crate) fn read(
        target: &dyn Target,
        path: &str,
        args: &ExecutionArgs,
        console: &mut Console<'_>,
    ) -> Result<Input, CommandError> {
        // Check the command line first, so that its errors are not blamed on the file.
        let mut settings = Settings::from_args(target, &args.to_search_args())?;

        let bytes = read_bytes(path)?;
        if let Some(head) = parse_head(target, path, &bytes)?.or_else(|| view_beside(path)) {
            let merged = add_recorded_options(target, args, &head.options)
                .and_then(|args| Settings::from_args(target, &args));
            settings = merged.map_err(|error| {
                CommandError::usage(format!("in the '# options' line of {path}: {error}"))
            })?;
        }

        let profile = profile(target, &settings.options)?;
        let text_format = TextFormat::new(target, &profile);
        let recorded = parse_text(path, &bytes, &text_format)?;
        let schedule = to_schedule(
            path,
            &bytes,
            recorded.as_ref(),
            settings.options.max_choices,
            console,
        )?;

        let beside = text_beside(path, &bytes, &text_format);
        if recorded.is_none() && beside.is_none() && head_beside_calls(path, &bytes).is_some() {
            writeln!(
                console.err,
                "warning: the calls in {path} differ from those in its text file; if you have \
                 changed the operations since then, use {}",
                text_path(Path::new(path)).display()
            )?;
        }

        Ok(Input {
            has_outdated_recording: recorded.is_none()
                && beside.is_none()
                && head_beside(path).is_some_and(|head| head.failure.is_some()),
            path: path.to_owned(),
            disabled: profile.disabled.describe_in(&schedule.0),
            ignored: KnownFailures::of(&profile),
            known_bugs: KnownBugs::read(target, &profile),
            settings,
            schedule,
            recorded,
            beside,
            text_format,
        })
    }

    /// Returns the text file that describes how the schedule was recorded.
    pub(crate) fn text_file(&self) -> Option<&ReproFile> {
        self.recorded.as_ref().or(self.beside.as_ref())
    }

    /// Creates a runner for the schedule. Warns if it was recorded with different executables or on
    /// a different processor, or contains disabled choices.
    ///
    /// # Errors
    ///
    /// Fails like [`Runner::new`]. The error names the options from the file.
    pub(crate) fn runner<'t>(
        &self,
        target: &'t dyn Target,
        console: &mut Console<'_>,
    ) -> Result<Runner<'t>, CommandError> {
        let mut runner = Runner::new(target, &self.settings.options)
            .map_err(|error| self.with_options(error.into()))?;

        if let Some(disabled) = &self.disabled {
            writeln!(console.err, "warning: {}: {disabled}", self.path)?;
        }
        if let Some(then) = self.text_file() {
            let now = ReproFile::default()
                .with_dependencies(&dependencies(runner.execution_mut().system_mut()));
            for change in then.changed_dependencies(&now) {
                writeln!(console.err, "warning: {}", printable(&shorten(&change)))?;
            }
        }
        Ok(runner)
    }

    /// Returns notes on whether the failure is known and whether fuzz runs suppress it.
    pub(crate) fn notes(&self, signature: Option<&Signature>, schedule: &Schedule) -> String {
        let mut text = String::new();
        let Some(signature) = signature else {
            return text;
        };

        let needs = Needs::of(&schedule.0, &self.text_format);
        for note in self.known_bugs.notes(&signature.to_string(), &needs) {
            push_line!(text, "{note}");
        }
        if let Some(entry) = self.ignored.entry(signature) {
            push_line!(
                text,
                "note: runs suppress this as the known failure {:?}: {}",
                entry.pattern,
                entry.reason
            );
        }
        text
    }

    /// Adds the options from the file to an error that they may have caused.
    pub(crate) fn with_options(&self, error: CommandError) -> CommandError {
        if let CommandError::Usage(message) = &error
            && let Some(recorded) = &self.recorded
            && !recorded.options.is_empty()
        {
            return CommandError::usage(format!(
                "{}\nnote: the file {} sets these options: {}",
                message.trim_end(),
                self.path,
                join_options(&recorded.options)
            ));
        }
        error
    }
}

/// Reads the choices to execute from a file, printing a note if part of it is ignored.
///
/// # Errors
///
/// Returns an error if the file cannot be read, is too large or belongs to another target.
pub(crate) fn read_schedule(
    target: &dyn Target,
    path: &str,
    options: &Options,
    console: &mut Console<'_>,
) -> Result<Schedule, CommandError> {
    let bytes = read_bytes(path)?;
    parse_head(target, path, &bytes)?;

    let profile = profile(target, options)?;
    let recorded = parse_text(path, &bytes, &TextFormat::new(target, &profile))?;
    let schedule = to_schedule(
        path,
        &bytes,
        recorded.as_ref(),
        options.max_choices,
        console,
    )?;

    if let Some(disabled) = profile.disabled.describe_in(&schedule.0) {
        writeln!(console.err, "warning: {path}: {disabled}")?;
    }
    Ok(schedule)
}

/// Returns a target's profile.
pub(crate) fn profile(target: &dyn Target, options: &Options) -> Result<Profile, CommandError> {
    target
        .profile(options)
        .map_err(|error| CommandError::usage(error.to_string()))
}

fn not_a_schedule(path: &str, error: impl Display) -> CommandError {
    CommandError::usage(format!("{path} is not a schedule: {error}"))
}

/// Parses the file's header comments, if any. Fails if the file belongs to another target.
fn parse_head(
    target: &dyn Target,
    path: &str,
    bytes: &[u8],
) -> Result<Option<ReproFile>, CommandError> {
    let mut head = None;
    if ReproFile::is_text(bytes) {
        let text = std::str::from_utf8(bytes).map_err(|error| not_a_schedule(path, error))?;
        head = Some(ReproFile::parse_comments(text).map_err(|error| not_a_schedule(path, error))?);
    }

    let recorded_target = match &head {
        Some(head) => head.target.clone(),
        None => text_beside(path, bytes, &TextFormat::from(target.description().faults))
            .or_else(|| head_beside_calls(path, bytes))
            .and_then(|beside| beside.target),
    };
    if let Some(name) = recorded_target
        && name != target.name()
    {
        return Err(CommandError::usage(format!(
            "{path} was recorded for target {name}, not for {}; run `modelfuzz replay {} {}`",
            target.name(),
            quoted_or(&name, "TARGET"),
            quoted_or(path, "FILE")
        )));
    }

    Ok(head)
}

/// Parses a text schedule. Returns `None` for a binary one.
pub(crate) fn parse_text(
    path: &str,
    bytes: &[u8],
    format: &TextFormat,
) -> Result<Option<ReproFile>, CommandError> {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return Ok(None);
    };

    if ReproFile::is_text(bytes) {
        let file = ReproFile::parse(text, format);
        file.map(Some).map_err(|error| not_a_schedule(path, error))
    } else {
        parse_choices(text, format).map_err(|error| not_a_schedule(path, error))
    }
}

/// Parses bare choices, as printed by `replay --format=schedule`. Returns `None` if no line starts
/// with a choice name, in which case the file is a binary schedule.
fn parse_choices(text: &str, format: &TextFormat) -> Result<Option<ReproFile>, TextError> {
    let mut first_words = text
        .lines()
        .filter_map(|line| line.split_whitespace().next());
    if !first_words.any(|word| format.faults.kind(word).is_some()) {
        return Ok(None);
    }

    Ok(Some(
        ReproFile::default().with_schedule(format.parse(text)?),
    ))
}

/// Returns the text file beside a libFuzzer input, if both have the same schedule.
fn text_beside(path: &str, bytes: &[u8], format: &TextFormat) -> Option<ReproFile> {
    let recorded = read_repro_file(&text_path(Path::new(path)), format)?;
    let choices = Schedule::from_bytes(bytes, usize::MAX).0;

    // The text omits choices beyond `--max-choices`, so compare prefixes. An empty schedule would
    // be a prefix of anything, so it matches only an empty input.
    let prefix = &recorded.schedule.0;
    if prefix.len() > choices.len() || prefix.is_empty() != choices.is_empty() {
        return None;
    }

    // An ambiguous grammar has several encodings of one request.
    let show = |choice: &Choice| format.show(*choice).to_string();
    let is_same = |(one, other)| one == other || show(one) == show(other);
    if prefix.iter().zip(&choices).all(is_same) {
        Some(recorded)
    } else {
        None
    }
}

/// Returns the header of the text file next to a binary schedule, if the schedule contains calls.
///
/// The binary form identifies operations by index and the text form by name, so the two files may
/// belong together even if they disagree under the current operations.
fn head_beside_calls(path: &str, bytes: &[u8]) -> Option<ReproFile> {
    let choices = Schedule::from_bytes(bytes, usize::MAX).0;
    if !choices
        .iter()
        .any(|choice| choice.kind() == ChoiceKind::Call)
    {
        return None;
    }
    head_beside(path)
}

/// Returns the header beside a binary schedule, with only its `--view`, if the spec could not be
/// evaluated. The error may have been in that view, and `replay` has no option for it.
fn view_beside(path: &str) -> Option<ReproFile> {
    let mut head = head_beside(path)?;
    head.options.retain(|option| option.starts_with("--view="));
    head.failure.as_ref()?.starts_with(SPEC).then_some(head)
}

fn head_beside(path: &str) -> Option<ReproFile> {
    let text = read_bytes(text_path(Path::new(path)).to_str()?).ok()?;
    ReproFile::parse_comments(std::str::from_utf8(&text).ok()?).ok()
}

/// Returns whether a file is named like those in which libFuzzer saves failing inputs.
pub(crate) fn has_artifact_name(path: &Path) -> bool {
    let kinds = [
        "crash-",
        "leak-",
        "oom-",
        "timeout-",
        "minimized-from-",
        "clusterfuzz-testcase-",
    ];
    kinds.iter().any(|kind| has_kind(path, kind))
}

fn has_kind(path: &Path, kind: &str) -> bool {
    let name = files::name(path);
    let name = name.strip_suffix(".txt").unwrap_or(&name);

    // `-artifact_prefix` can put anything in front of the name.
    let stem = name.trim_end_matches(|c: char| c.is_ascii_hexdigit());
    let has_hash = name.len() - stem.len() == SHA1_DIGITS;
    name.starts_with(kind) || has_hash && stem.ends_with(kind)
}

/// Returns whether only its name shows that a file has failed before. The input of a killed run has a
/// text file, but no signature.
pub(crate) fn is_unrecorded_artifact(path: &Path, has_text_file: bool) -> bool {
    has_kind(path, "killed-") || !has_text_file && has_artifact_name(path)
}

/// Returns whether a libFuzzer input is known to have failed.
#[cfg(target_os = "linux")]
pub(crate) fn has_failed_before(path: &Path) -> bool {
    let head = head_beside(&path.to_string_lossy());
    is_unrecorded_artifact(path, head.is_some()) || head.is_some_and(|head| head.failure.is_some())
}

/// Reads a file that was found implicitly. Returns `None` if it is missing or in another format.
pub(crate) fn read_repro_file(path: &Path, format: &TextFormat) -> Option<ReproFile> {
    let bytes = read_bytes(path.to_str()?).ok()?;
    ReproFile::parse(std::str::from_utf8(&bytes).ok()?, format).ok()
}

/// Returns the first `choices` choices of a file, and prints notes about the unused parts.
fn to_schedule(
    path: &str,
    bytes: &[u8],
    recorded: Option<&ReproFile>,
    choices: usize,
    console: &mut Console<'_>,
) -> Result<Schedule, CommandError> {
    let mut schedule = match recorded {
        Some(recorded) => recorded.schedule.clone(),
        None => Schedule::from_bytes(bytes, usize::MAX),
    };

    if bytes.is_empty() {
        writeln!(
            console.err,
            "note: {path} is empty, so the schedule has no choices"
        )?;
    }
    if recorded.is_none() && !bytes.len().is_multiple_of(CHOICE_BYTES) {
        writeln!(
            console.err,
            "note: {path}: ignoring trailing bytes, because a choice takes {CHOICE_BYTES} bytes"
        )?;
    }

    let ignored = schedule.0.len().saturating_sub(choices);
    if ignored > 0 {
        writeln!(
            console.err,
            "note: {path}: only the first {choices} choices are run; --max-choices={} runs them \
             all",
            choices + ignored
        )?;
    }

    schedule.0.truncate(choices);
    Ok(schedule)
}

pub(crate) fn read_bytes(path: &str) -> Result<Vec<u8>, CommandError> {
    let failed = |error| CommandError::unreadable(Path::new(path), error);
    // A file descriptor is often a pipe that the user passed deliberately.
    if !files::is_descriptor(path) {
        files::regular(Path::new(path))?;
    }

    // Read one byte past the limit to detect oversized files.
    let mut bytes = Vec::new();
    File::open(path)
        .map_err(failed)?
        .take(MAX_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(failed)?;

    if bytes.len() as u64 > MAX_BYTES {
        return Err(CommandError::usage(format!(
            "{path} is not a schedule: it is larger than {MAX_BYTES} bytes"
        )));
    }
    Ok(bytes)
}

/// Lists a directory's files by name, skipping subdirectories and files that describe other files.
///
/// # Errors
///
/// Returns an error if the directory cannot be read.
pub(crate) fn files_in(directory: &str) -> Result<Vec<String>, CommandError> {
    let failed =
        |error| CommandError::usage(format!("could not read the directory {directory}: {error}"));

    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        let file = entry.map_err(failed)?.path();
        if file.is_file() && !is_description(&file) {
            files.push(file.to_string_lossy().into_owned());
        }
    }

    files.sort();
    Ok(files)
}

/// Like [`files_in`], but includes the subdirectories that libFuzzer would read.
#[cfg(target_os = "linux")]
pub(crate) fn seeds_in(directory: &str) -> Result<Vec<String>, CommandError> {
    let mut seeds = files_in(directory)?;
    for subdirectory in subdirectories(directory) {
        seeds.extend(seeds_in(&subdirectory)?);
    }
    Ok(seeds)
}

/// Lists the subdirectories that are neither hidden nor symbolic links, by name.
#[cfg(target_os = "linux")]
pub(crate) fn subdirectories(directory: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|it| it.is_dir()) && !files::name(&path).starts_with('.') {
            paths.push(path.display().to_string());
        }
    }

    paths.sort();
    paths
}

/// Returns whether a file is an HTML report, or the text form of a binary schedule beside it.
fn is_description(file: &Path) -> bool {
    if file
        .extension()
        .is_some_and(|extension| extension == "html")
    {
        return true;
    }

    let input = file.with_extension("");
    input.is_file() && text_path(&input) == file
}

/// Returns the path of the text file that describes a libFuzzer input.
pub(crate) fn text_path(path: &Path) -> PathBuf {
    let in_subdirectory = text_path_for_cargo_fuzz(path);
    if cfg!(fuzzing) || in_subdirectory.is_file() {
        return in_subdirectory;
    }

    let mut name = path.as_os_str().to_owned();
    name.push(".txt");
    PathBuf::from(name)
}

/// Returns the text file's path under cargo-fuzz. It goes in a subdirectory, because cargo-fuzz
/// treats every new file next to an input as another input.
fn text_path_for_cargo_fuzz(path: &Path) -> PathBuf {
    path.with_file_name("text").join(files::name(path) + ".txt")
}

/// Returns the unchecked options under which a cargo-fuzz binary found this input, and the file
/// they came from.
#[cfg(target_os = "linux")]
pub(crate) fn options_of_cargo_fuzz(
    target: &dyn Target,
    input: &Path,
) -> Option<(Vec<String>, PathBuf)> {
    let path = text_path_for_cargo_fuzz(input);
    let bytes = read_bytes(path.to_str()?).ok()?;
    let head = ReproFile::parse_comments(std::str::from_utf8(&bytes).ok()?).ok()?;

    let is_needed = head.target.as_deref() == Some(target.name()) && !head.options.is_empty();
    is_needed.then_some((head.options, path))
}

/// Creates a directory if necessary and checks up front that it is writable, since it may not be
/// needed for hours.
///
/// # Errors
///
/// Returns an error if the directory or a file in it cannot be created.
pub(crate) fn create_directory(path: &str) -> Result<PathBuf, CommandError> {
    if path.is_empty() {
        return Err(CommandError::usage(
            "the directory name is empty; use '.' for the current directory",
        ));
    }

    let failed =
        |error| CommandError::usage(format!("could not create the directory {path}: {error}"));
    fs::create_dir_all(path).map_err(failed)?;

    let directory = PathBuf::from(path);
    files::writable(&directory).map_err(|error| {
        CommandError::usage(format!("could not write to the directory {path}: {error}"))
    })?;
    Ok(directory)
}

/// Writes a failing schedule to a directory in binary and text form, and returns the binary file's
/// path.
///
/// # Errors
///
/// Returns an error if a file cannot be written.
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
pub(crate) fn write_failure(directory: &Path, file: &ReproFile) -> Result<PathBuf, CommandError> {
    let mut path = directory.join(format!("failure-{}", file_name(&file.schedule.to_bytes())));
    while has_other_recording(&path, file) {
        path.as_mut_os_string().push("-new");
    }

    write_schedule(&path, &file.schedule)?;
    write_text_beside(&path, file)?;
    Ok(path)
}

/// Returns whether the text file beside an input comes from another setup or failure than `file`.
pub(crate) fn has_other_recording(input: &Path, file: &ReproFile) -> bool {
    let bytes = read_bytes(&text_path(input).to_string_lossy()).unwrap_or_default();
    ReproFile::parse_comments(&String::from_utf8_lossy(&bytes))
        .is_ok_and(|existing| !existing.has_same_origin(file))
}

/// Writes the text file that describes a libFuzzer input, and returns its path.
///
/// An existing file with the same schedule is kept, since it may contain the user's notes or record
/// the behaviour before a fix. A warning points out if it comes from another setup or failure.
///
/// # Errors
///
/// Returns an error if the file cannot be written or has different contents.
pub fn write_text_beside(path: &Path, file: &ReproFile) -> Result<PathBuf, CommandError> {
    let is_stale = has_other_recording(path, file);
    let path = text_path(path);
    if cfg!(fuzzing) {
        let directory = files::directory(&path);
        fs::create_dir_all(&directory)
            .map_err(|error| CommandError::unwritable(&directory, error))?;
    }

    write_repro_file(&path, file)?;
    if is_stale {
        warn(format_args!(
            "kept {}, which records another setup or failure",
            path.display()
        ));
    }
    Ok(path)
}

/// Returns whether a file name promises text.
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
pub(crate) fn has_text_name(path: &str) -> bool {
    path.to_ascii_lowercase().ends_with(".txt")
}

/// Writes a schedule as text. An existing file with the same schedule is left untouched.
pub(crate) fn write_repro_file(path: &Path, file: &ReproFile) -> Result<(), CommandError> {
    if read_repro_file(path, &file.text_format)
        .is_some_and(|existing| existing.schedule == file.schedule)
    {
        return Ok(());
    }

    modelfuzz_report::create(path, file.text().as_bytes()).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CommandError::usage(format!(
            "the file {} already exists and contains a different schedule; move or delete it",
            path.display()
        )),
        _ => CommandError::unwritable(path, &error),
    })
}

/// Writes a binary schedule to a new file. An existing identical file is not an error.
///
/// # Errors
///
/// Returns an error if the file has different contents or cannot be written.
pub fn write_schedule(path: &Path, schedule: &Schedule) -> Result<(), CommandError> {
    let bytes = schedule.to_bytes();
    match modelfuzz_report::create(path, &bytes) {
        Ok(()) => Ok(()),
        Err(error)
            if error.kind() == ErrorKind::AlreadyExists
                && fs::read(path).is_ok_and(|old| old == bytes) =>
        {
            Ok(())
        }
        Err(error) => Err(not_created(path, &error)),
    }
}

/// Checks that [`write_schedule`] can create a file, before the schedule is known.
///
/// # Errors
///
/// Returns an error if the path exists and is not a regular file, or if no file can be created
/// there.
#[cfg_attr(not(target_os = "linux"), expect(dead_code))]
pub(crate) fn check_schedule_path(path: &Path) -> Result<(), CommandError> {
    match files::creatable(path) {
        // The file may already have the same schedule, which `write_schedule` accepts.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => files::regular(path),
        Err(error) => Err(CommandError::unwritable(path, &error)),
        Ok(()) => Ok(()),
    }
}

/// Writes text to a new file, or to standard output if `path` is `None`.
///
/// # Errors
///
/// Returns an error if the file exists or the text cannot be written.
pub(crate) fn print_or_write(
    path: Option<&str>,
    text: &str,
    console: &mut Console<'_>,
) -> Result<(), CommandError> {
    match path {
        Some(path) => {
            write_text(Path::new(path), text)?;
            writeln!(console.err, "wrote {path}")?;
        }
        None => write!(console.out, "{text}")?,
    }
    Ok(())
}

/// Writes text to a new file.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be written.
pub(crate) fn write_text(path: &Path, text: &str) -> Result<(), CommandError> {
    modelfuzz_report::create(path, text.as_bytes()).map_err(|error| not_created(path, &error))
}

/// Validates `--out` before any work starts. Returns `None` for standard output, including `-`.
///
/// # Errors
///
/// Returns an error if the file exists or cannot be created.
pub(crate) fn check_out(out: Option<&str>) -> Result<Option<&str>, CommandError> {
    let Some(path) = out.filter(|path| *path != "-") else {
        return Ok(None);
    };

    files::creatable(Path::new(path)).map_err(|error| not_created(Path::new(path), &error))?;
    Ok(Some(path))
}

fn not_created(path: &Path, error: &io::Error) -> CommandError {
    match error.kind() {
        ErrorKind::AlreadyExists => CommandError::usage(format!(
            "the file {} already exists; choose another path with --out",
            path.display()
        )),
        _ => CommandError::unwritable(path, error),
    }
}
