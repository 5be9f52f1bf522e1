//! A schedule that the user has named, with the settings that it was recorded with.

use std::path::Path;

use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{ChoiceKind, Configuration, Schedule};
use modelfuzz_core::{Options, Target};
use modelfuzz_engine::failure::{KnownFailures, SPEC, Signature};
use modelfuzz_pipeline::dependencies;
use modelfuzz_report::{join_options, printable, quoted_or};
use modelfuzz_tla::shorten;

use crate::options::add_recorded_options;
use crate::schedule_files::{
    head_beside, is_named_text, not_a_schedule, read_bytes, read_repro_file, text_path,
};
use crate::{CommandError, Console, ExecutionArgs, KnownBugs, Needs, ReproFile, Runner, Settings};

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
    pub(crate) fn read(
        target: &dyn Target,
        path: &str,
        args: &ExecutionArgs,
        console: &mut Console<'_>,
    ) -> Result<Input, CommandError> {
        // Check the command line first, so that its errors are not blamed on the file.
        let mut settings = args.to_search_args().settings(target)?;

        let bytes = read_bytes(path)?;
        let own_head = parse_head(target, path, &bytes)?;
        if let Some(head) = own_head.clone().or_else(|| view_beside(path)) {
            let merged = add_recorded_options(target, args, &head.options)
                .and_then(|args| args.settings(target));
            settings = merged.map_err(|error| {
                CommandError::usage(format!("in the '# options' line of {path}: {error}"))
            })?;
        }

        if let Some(head) = own_head.filter(|_| args.nodes.is_none()) {
            apply_nodes_line(target, path, &head, &mut settings.options)?;
        }

        let profile = target.profile(&settings.options)?;
        let text_format = TextFormat::new(target, &profile);
        let recorded = is_named_text(path.as_ref(), &bytes, text_format.faults)
            .then(|| ReproFile::from_text(&bytes, &text_format))
            .transpose()
            .map_err(|error| not_a_schedule(path, error))?;

        // The target's own limit is for new schedules.
        let limit = args.choices.unwrap_or(usize::MAX);
        let schedule = to_schedule(path, &bytes, recorded.as_ref(), limit, console)?;
        let settings = settings.allowing(&schedule);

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
        runner.resize(Configuration::of(&self.schedule.0))?;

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

/// Parses the file's header comments, if any. Fails if the file belongs to another target.
fn parse_head(
    target: &dyn Target,
    path: &str,
    bytes: &[u8],
) -> Result<Option<ReproFile>, CommandError> {
    let mut head = None;
    if ReproFile::has_header(bytes) {
        let parsed = ReproFile::decode(bytes).and_then(|text| ReproFile::parse_comments(&text));
        head = Some(parsed.map_err(|error| not_a_schedule(path, error))?);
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

/// Gives the cluster the size in a file's `# nodes` line, unless a cluster file fixes it.
fn apply_nodes_line(
    target: &dyn Target,
    path: &str,
    head: &ReproFile,
    options: &mut Options,
) -> Result<(), CommandError> {
    let nodes = head
        .node_count()
        .map_err(|error| not_a_schedule(path, error))?;
    let has_option = head.options.iter().any(|it| it.starts_with("--nodes"));
    let Some(nodes) = nodes.filter(|_| !has_option) else {
        return Ok(());
    };

    match target.profile(options)?.fixed_nodes {
        None => options.nodes = nodes,
        // A recorded failure gets a verdict of its own.
        Some(fixed) if fixed != nodes && head.is_hand_written() => {
            return Err(CommandError::usage(format!(
                "{path} asks for {nodes} nodes, but the cluster file sets `nodes = {fixed}`; change or \
                 remove one of them"
            )));
        }
        Some(_) => {}
    }
    Ok(())
}

/// Returns the text file beside a libFuzzer input, if both have the same schedule.
fn text_beside(path: &str, bytes: &[u8], format: &TextFormat) -> Option<ReproFile> {
    let recorded = read_repro_file(&text_path(Path::new(path)), format)?;

    // The text omits choices beyond `--max-choices`, so compare prefixes. An empty schedule would
    // be a prefix of anything, so it matches only an empty input.
    let mut prefix = Schedule::from_bytes(bytes, usize::MAX);
    prefix.0.truncate(recorded.schedule.0.len().max(1));

    let is_same = format.are_equivalent(&recorded.schedule, &prefix);
    is_same.then_some(recorded)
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
