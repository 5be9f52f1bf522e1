//! Text files that reproduce a failure years later: a schedule with its options, its events and its
//! failure.
//!
//! A file contains a schedule in its [text form](modelfuzz_core::schedule::text). Comments at
//! the start and after each choice contain the rest:
//!
//! ```text
//! # modelfuzz schedule, format 1
//! # target raft_rs
//! # nodes 5
//! # options --nodes=5 '--set=name=a b'
//! # defaults pre-vote=off          the settings that apply unless the schedule configures others
//! # pinned batch=1                 the settings that the schedule could not choose
//! # spec 1:8f3d0c5b7a9e1f24        version of the hash, and XXH3-64 of the modules
//! # config 1:02a4b1c93d5e6f70      the same for the configuration
//! # api 1:7c1d90aa35be0f42         the same for the API spec, unless it is built in
//! # uses program etcd = 1:5c0e...  a dependency of the system, with its version
//! # finding conformance: ...       the signature of the failure
//! # obligation restart/get         what else must hold before the failure counts as fixed
//! # checks api=5e1f03aa            hashes of the failure's checks, and of a cluster file's other keys
//! # note The leader forgets ...    a description of the bug, which the user adds
//! #> Event(...)                    an event of the start, or of the choice above
//! #= 51b0e2f7a3c4d689              XXH3-64 of the spec states that match these events
//! timeout n1
//! #> Timeout(...)
//! #= ...
//! ```
//!
//! Further comments record what each choice acted on: see `script_text`.
//!
//! The first line distinguishes this format from a libFuzzer input, which may contain arbitrary
//! bytes. All commands accept both.

use std::collections::BTreeMap;
use std::fmt;
use std::str::Utf8Error;

use crate::regression::{
    CallOutcome, FIXED_AT, RecordedCall, RecordedSetup, Script, Step, StoredFailure, check_hashes,
    is_involved,
};
use modelfuzz_core::schedule::text::{TextError, TextFormat};
use modelfuzz_core::schedule::{Choice, Configuration, Schedule};
use modelfuzz_core::system::CLIENT_FILES;
use modelfuzz_core::trace::OBSERVATION;
use modelfuzz_core::{ApiSpec, Options, SpecFiles, Target};
use modelfuzz_engine::failure::{Failure, Signature};
use modelfuzz_tla::hash::{STABLE_VERSION, stable64};

use super::execution_log::{ExecutionLog, LoggedStep};
use super::quote::{join_options, printable, split_options};
use super::schedule_text::is_setting;
use super::{script_text, settings_text};

/// The start of the first line, followed by the format version.
pub(crate) const MAGIC: &str = "# modelfuzz schedule, format ";

/// The only format so far.
const FORMAT: u32 = 1;

/// The one dependency that is not part of the system.
const PROCESSOR: &str = "processor";

/// The placeholder hash for steps with no spec states.
const NO_STATES: &str = "-";

/// A schedule with everything that is needed to run it again and to compare the executions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReproFile {
    /// The target name.
    pub target: Option<String>,
    /// The options that differ from the defaults, as arguments. They are not checked and may name
    /// code.
    pub options: Vec<String>,
    /// The failure signature.
    pub failure: Option<String>,
    /// See [`Failure::obligation`].
    pub obligation: Option<String>,
    /// A description of the bug, which the user has added.
    pub note: Option<String>,
    /// The schedule.
    pub schedule: Schedule,
    /// What the schedule's choices acted on, if that was recorded.
    pub script: Option<Script>,
    /// The number in the `# fixed at choice` line, which only users write.
    fixed_at: Option<usize>,
    /// The names used for the schedule's calls and faults.
    pub text_format: TextFormat,
    /// The number of nodes, as text.
    pub nodes: Option<String>,
    /// The other cluster sizes that a schedule may choose. The file does not store them.
    pub other_sizes: Vec<u8>,
    /// The result of [`System::dependencies`](modelfuzz_core::system::System::dependencies).
    /// The names are only compared, and never used as paths.
    dependencies: Vec<(String, String)>,
    /// The words of the `# defaults` line, if the file was read.
    defaults: Vec<String>,
    /// The settings that the schedule could not choose, as `NAME=VALUE`.
    pinned: Vec<String>,
    /// See [`RecordedSetup::checks`].
    checks: BTreeMap<String, String>,
    /// See [`StoredFailure::reported`].
    reported: Vec<String>,
    spec: Option<String>,
    config: Option<String>,
    api: Option<String>,
    /// The recorded start of the system, then one step for each executed choice. Empty if nothing
    /// was recorded.
    pub steps: Vec<RecordedStep>,
}

/// The recorded effects of system startup or of one choice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedStep {
    events: Vec<String>,
    /// The hash of the spec states in hexadecimal, or [`NO_STATES`].
    states: String,
}

/// An error in the text of a [`ReproFile`].
#[derive(Debug)]
pub enum ReproFileError {
    /// The first line names a format that this version cannot read.
    Format(String),
    /// The file is text, but not UTF-8.
    Encoding(Utf8Error),
    /// This line belongs in a header, which the file lacks.
    NoHeader(String),
    /// This line is misspelt, or comes after the header.
    IgnoredLine(String),
    /// The file has neither a header nor a choice.
    NoChoices,
    /// A quote in the `# options` line is not closed.
    OpenQuote,
    /// A line is not a choice.
    Schedule(TextError),
    /// The target no longer has this value from the `# defaults` line.
    Setting(String),
}

impl fmt::Display for ReproFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReproFileError::Format(format) => write!(
                f,
                "unsupported format '{format}': this version reads format {FORMAT}; use the \
                 version of modelfuzz that wrote the file, or a newer one"
            ),
            ReproFileError::Encoding(error) => write!(f, "{error}\nhelp: save the file as UTF-8"),
            ReproFileError::NoHeader(line) => write!(
                f,
                "the line `{}` would be ignored, because the file does not start with a header\n\
                 help: make this the first line of the file: {MAGIC}{FORMAT}",
                printable(line)
            ),
            ReproFileError::IgnoredLine(line) => write!(
                f,
                "the line `{}` would be ignored\n\
                 help: write `# nodes N` or `# options ...` directly below the file's first line",
                printable(line)
            ),
            ReproFileError::NoChoices => {
                f.write_str("the file contains no choices\nhelp: restore it, or delete it")
            }
            ReproFileError::OpenQuote => f.write_str("unterminated quote in the '# options' line"),
            ReproFileError::Schedule(error) => error.fmt(f),
            ReproFileError::Setting(setting) => write!(
                f,
                "it was recorded with the setting {setting:?}, which the target no longer offers; \
                 restore that value, or change the '# defaults' line"
            ),
        }
    }
}

impl std::error::Error for ReproFileError {}

impl ReproFile {
    /// Creates the contents of a file for a schedule that has not been executed. The caller
    /// adds [`ReproFile::options`] if the options are not the defaults of the target.
    pub fn new(target: &dyn Target, options: &Options, schedule: &Schedule) -> ReproFile {
        let mut file = ReproFile {
            target: Some(target.name().to_owned()),
            schedule: schedule.clone(),
            nodes: Some(options.nodes.to_string()),
            other_sizes: options.sizes()[1..].to_vec(),
            ..ReproFile::default()
        };

        // Without operations, calls have numbers instead of names. The execution reports the error.
        if let Ok(profile) = target.profile(options) {
            file.text_format = TextFormat::new(target, &profile);
            file.pinned = settings_text::pinned(&file.text_format, options);
            file.checks = check_hashes(&profile);
            if let Some(ApiSpec::Files(files)) = profile.api.as_ref().map(|api| &api.spec) {
                file.api = Some(hash_texts(files.files.iter().map(|(_, text)| &**text)));
            }
        }

        // A missing spec is reported when the execution is set up.
        if options.model
            && let Ok(files) = target.spec(options)
        {
            file.spec = Some(hash_files(&files, |name| name != files.config));
            file.config = Some(hash_files(&files, |name| name == files.config));
        }
        file
    }

    /// Replaces the schedule, and the number of nodes if the schedule chooses another.
    #[must_use]
    pub fn with_schedule(mut self, schedule: Schedule) -> ReproFile {
        let chosen = Configuration::of(&schedule.0).nodes;
        if let Some(nodes) = chosen.filter(|it| self.other_sizes.contains(it)) {
            // The hash is that of the configuration for the usual size.
            (self.nodes, self.config) = (Some(nodes.to_string()), None);
        }
        ReproFile { schedule, ..self }
    }

    /// Adds the names and versions of the system's dependencies.
    #[must_use]
    pub fn with_dependencies(mut self, dependencies: &[(String, String)]) -> ReproFile {
        for (name, version) in dependencies {
            self.dependencies.push((one_line(name), one_line(version)));
        }
        self
    }

    /// Adds the events and the failure of an execution.
    #[must_use]
    pub fn with_execution(self, log: &ExecutionLog, failure: Option<&Failure>) -> ReproFile {
        let mut steps = Vec::from_iter(log.steps.iter().map(RecordedStep::new));

        // A stable phase can have thousands of steps, which matter only for a safety failure.
        if failure.is_none_or(|failure| failure.signature.needs_stable_phase()) {
            steps.truncate(1 + self.schedule.0.len());
        }

        let mut reported = Vec::new();
        if let Some(failure) = failure.filter(|it| it.signature.depends_on_spec_state()) {
            reported.extend(log.reported(failure).iter().map(|name| one_line(name)));
        }

        ReproFile {
            steps,
            reported,
            obligation: failure
                .and_then(|it| it.obligation.as_deref())
                .map(one_line),
            failure: failure.map(|failure| one_line(&failure.signature.to_string())),
            ..self
        }
    }

    /// Adds the signature of a failure whose events are not known.
    #[must_use]
    pub fn with_signature(self, signature: &impl fmt::Display) -> ReproFile {
        ReproFile {
            failure: Some(one_line(&signature.to_string())),
            ..self
        }
    }

    /// Returns the failure, if the file records enough to tell whether it has been fixed.
    pub fn stored_failure(&self) -> Option<StoredFailure<'_>> {
        Some(StoredFailure {
            schedule: &self.schedule,
            script: self.script.as_ref()?,
            signature: self.failure.as_deref()?,
            obligation: self.obligation.as_deref(),
            setup: self.setup(),
            calls: self.calls(),
            last_choice: (self.steps.len().checked_sub(2))
                .filter(|index| *index < self.schedule.0.len()),
            reported: &self.reported,
            fixed_at: self.fixed_at,
        })
    }

    /// Returns what a file that was read says about its setup.
    pub fn setup(&self) -> RecordedSetup {
        let options = settings_text::pairs(&self.options);
        let pinned = settings_text::pairs(&self.pinned);

        let mut settings = BTreeMap::new();
        for name in settings_text::pairs(&self.defaults).into_keys() {
            let value = pinned.get(&name).or(options.get(&name));
            settings.insert(name, value.filter(|it| *it != Options::ANY).cloned());
        }

        RecordedSetup {
            nodes: self.nodes.clone(),
            options,
            settings,
            checks: self.checks.clone(),
            has_same_system: false,
            has_other_clients: false,
        }
    }

    /// Reads [`StoredFailure::calls`] from the recorded events.
    fn calls(&self) -> Vec<RecordedCall<'_>> {
        let mut calls: Vec<RecordedCall<'_>> = Vec::new();

        let steps = self.steps.iter().skip(1).take(self.schedule.0.len());
        for (index, step) in steps.enumerate() {
            for event in &step.events {
                let Some((name, number, rest)) = split_call_event(event) else {
                    continue;
                };

                if name == "Called"
                    && let Some(rest) = rest.strip_prefix(" operation = \"")
                    && let Some((operation, _)) = rest.split_once('"')
                {
                    calls.push(RecordedCall {
                        index,
                        number,
                        operation,
                        outcome: CallOutcome::Open,
                    });
                } else if let Some(call) = calls.iter_mut().find(|call| call.number == number) {
                    match name {
                        "Returned" => call.outcome = CallOutcome::Returned { index },
                        "Failed" | "Unknown" => call.outcome = CallOutcome::Error { index },
                        _ => {}
                    }
                }
            }
        }
        calls
    }

    /// Returns whether both files record the same failure with the same target, options and
    /// dependencies, and with the same events if both have any.
    pub fn has_same_origin(&self, other: &ReproFile) -> bool {
        self.target == other.target
            && self.options == other.options
            && self.nodes == other.nodes
            && (self.steps.is_empty() || other.steps.is_empty() || self.steps == other.steps)
            && self.dependencies == other.dependencies
            && self.failure.as_deref().map(str::trim) == other.failure.as_deref().map(str::trim)
    }

    /// Returns the line that starts a file in this format.
    pub fn first_line() -> String {
        format!("{MAGIC}{FORMAT}")
    }

    /// Parses the text of a file.
    ///
    /// # Errors
    ///
    /// Returns an error if the schedule is invalid or the format is newer than this version.
    pub fn parse(text: &str, text_format: &TextFormat) -> Result<ReproFile, ReproFileError> {
        let file = ReproFile::parse_comments(text)?;
        let mut file = ReproFile {
            schedule: text_format.parse(text).map_err(ReproFileError::Schedule)?,
            script: script_text::parse(text, text_format),
            text_format: text_format.clone(),
            ..file
        };

        if let Some(choice) = settings_text::restored(text, text_format) {
            file.configure(choice.map_err(ReproFileError::Setting)?);
        }
        Ok(file)
    }

    /// Starts the schedule with a `configure` choice, in place of any other.
    fn configure(&mut self, choice: Choice) {
        if !matches!(self.schedule.0.first(), Some(Choice::Configure(_))) {
            self.schedule.0.insert(0, choice);
            if let Some(script) = &mut self.script {
                script.0.insert(0, Step::default());
            }
            if !self.steps.is_empty() {
                self.steps
                    .insert(1, RecordedStep::new(&LoggedStep::default()));
            }
        }

        self.schedule.0[0] = choice;
        if let Some(step) = self.script.as_mut().and_then(|script| script.0.first_mut()) {
            step.choice = Some(choice);
        }
    }

    /// Parses everything except the schedule, whose valid operations depend on the target and
    /// options parsed here.
    ///
    /// # Errors
    ///
    /// Returns an error if the format is too new or the options are not valid shell words.
    pub fn parse_comments(text: &str) -> Result<ReproFile, ReproFileError> {
        let first = text.lines().next().unwrap_or("");
        let format = first.strip_prefix(MAGIC).unwrap_or("").trim();
        if format != FORMAT.to_string() {
            return Err(ReproFileError::Format(format.to_owned()));
        }

        let mut file = ReproFile::default();
        let mut step = RecordedStep::default();
        // Header keys have no special meaning in later comments.
        let mut is_head = true;
        for line in text.lines().skip(1) {
            is_head &= line.is_empty() || line.starts_with("# ");

            if let Some(event) = line.strip_prefix("#> ") {
                step.events.push(event.to_owned());
            } else if let Some(states) = line.strip_prefix("#= ") {
                // This line ends a step.
                states.trim().clone_into(&mut step.states);
                file.steps.push(std::mem::take(&mut step));
            } else if let Some(number) = line.strip_prefix(FIXED_AT) {
                file.fixed_at = number.trim().parse().ok();
            } else if is_head
                && let Some(comment) = line.strip_prefix("# ")
                && let Some((key, value)) = comment.split_once(' ')
                && file.set(key, value.trim())?
            {
                continue;
            }

            if is_setting(line) {
                return Err(ReproFileError::IgnoredLine(line.to_owned()));
            }
        }

        Ok(file)
    }

    /// Applies a header line, and returns whether its key is known.
    fn set(&mut self, key: &str, value: &str) -> Result<bool, ReproFileError> {
        let text = Some(value.to_owned());
        let words = || split_options(value).ok_or(ReproFileError::OpenQuote);
        match key {
            "target" => self.target = text,
            "nodes" => self.nodes = text,
            "spec" => self.spec = text,
            "config" => self.config = text,
            "api" => self.api = text,
            "finding" => self.failure = text,
            "obligation" => self.obligation = text,
            "note" => self.note = text,
            "options" => self.options = words()?,
            "defaults" => self.defaults = words()?,
            "reported" => self.reported = words()?,
            "pinned" => self.pinned = words()?,
            "checks" => self.checks = settings_text::checks(&words()?),
            "uses" => {
                if let Some((name, version)) = value.rsplit_once(" = ") {
                    self.dependencies
                        .push((name.to_owned(), version.to_owned()));
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Returns the number in the `# nodes` line.
    ///
    /// # Errors
    ///
    /// Fails if it is no cluster size.
    pub fn node_count(&self) -> Result<Option<u8>, String> {
        let parse = |text: &String| {
            let count = text.parse().ok().filter(|count| *count > 0);
            count.ok_or_else(|| format!("invalid value {text:?} for `# nodes`: expected a number"))
        };
        self.nodes.as_ref().map(parse).transpose()
    }

    /// Moves the number in the `# nodes` line into the schedule, if the options list that size. The file can then run
    /// in a corpus, where its header does not count.
    #[must_use]
    pub fn with_size_in_schedule(mut self, options: &Options) -> ReproFile {
        let nodes = self.node_count().ok().flatten();
        let Some(nodes) =
            nodes.filter(|it| options.sizes().len() > 1 && options.sizes.contains(it))
        else {
            return self;
        };

        // Without `--nodes`, the usual size only applies to a schedule that names none.
        let is_fixed = (self
            .options
            .extract_if(.., |it| *it == format!("--nodes={nodes}")))
        .count()
            > 0;
        let mut configuration = Configuration::of(&self.schedule.0);
        if nodes != options.nodes || is_fixed && configuration.nodes.is_some() {
            configuration.nodes = Some(nodes).filter(|it| *it != options.nodes);
            configuration.put_first(&mut self.schedule.0);
        }
        self.nodes = None;
        self
    }

    /// Describes each recorded dependency whose version has changed or that is no longer used. The
    /// strings may contain control characters.
    pub fn changed_dependencies(&self, now: &ReproFile) -> Vec<String> {
        let mut changes = Vec::new();
        for dependency @ (name, recorded) in &self.dependencies {
            if now.dependencies.contains(dependency) {
                continue;
            }

            // Two programs can have the same name, for example before and after an upgrade.
            let mut unmatched = now.dependencies.iter();
            let current = unmatched
                .find(|current| current.0 == *name && !self.dependencies.contains(current))
                .map_or("(not used)", |(_, version)| version);
            changes.push(format!(
                "the schedule was recorded with a different {name}\n  recorded: {recorded}\n  \
                 now:      {current}"
            ));
        }
        changes
    }

    /// Returns whether the programs, their arguments and files, and the specs are the recorded ones. Only
    /// servers record their programs, so this is false for a library.
    pub fn has_same_system(&self, now: &ReproFile) -> bool {
        let mut parts = self.dependencies.clone();
        parts.retain(|(name, _)| name != PROCESSOR && name != CLIENT_FILES);

        !parts.is_empty()
            && parts.iter().all(|part| now.dependencies.contains(part))
            && self.changes(now).is_empty()
    }

    /// Returns whether a client program, a script of a request or a test command has changed.
    pub fn has_other_clients(&self, now: &ReproFile) -> bool {
        let mut parts = self.dependencies.iter();
        parts.any(|part| part.0 == CLIENT_FILES && !now.dependencies.contains(part))
    }

    /// Returns whether the processor has changed, but no program, library or spec.
    pub fn differs_only_in_processor(&self, now: &ReproFile) -> bool {
        self.has_same_system(now)
            && !self.has_other_clients(now)
            && !self.changed_dependencies(now).is_empty()
    }

    /// Lists what has changed since the file was written: the specs, the configuration, the number
    /// of nodes.
    pub fn changes(&self, now: &ReproFile) -> Vec<String> {
        let mut changes = Vec::new();
        for (name, recorded, current) in [
            ("spec", &self.spec, &now.spec),
            ("configuration", &self.config, &now.config),
            ("API spec", &self.api, &now.api),
            ("number of nodes", &self.nodes, &now.nodes),
        ] {
            let (Some(recorded), Some(current)) = (recorded, current) else {
                continue;
            };

            // Hashes of different versions cannot be compared.
            if recorded != current && hash_version(recorded) == hash_version(current) {
                changes.push(format!(
                    "the {name} has changed since the schedule was recorded"
                ));
            }
        }
        changes
    }

    /// Describes the first difference between this recorded execution and a new one.
    pub fn difference(&self, now: &ReproFile) -> Option<String> {
        let no_step = RecordedStep::default();
        for (number, recorded) in self.steps.iter().enumerate() {
            let current = now.steps.get(number).unwrap_or(&no_step);
            if let Some(difference) = recorded.difference(current) {
                return Some(format!("{}, {difference}", self.describe_step(number)));
            }
        }

        // A file with only a schedule does not claim that there is no failure.
        let has_no_result = self.steps.is_empty() && self.failure.is_none();
        if has_no_result || self.failure == now.failure {
            return None;
        }
        Some(format!(
            "in the failure\n  recorded: {}\n  now:      {}",
            self.failure.as_deref().unwrap_or("no failure"),
            now.failure.as_deref().unwrap_or("no failure")
        ))
    }

    fn describe_step(&self, number: usize) -> String {
        if number == 0 {
            return "when the system starts".to_owned();
        }

        match self.schedule.0.get(number - 1) {
            Some(choice) => format!("at choice {number} ({})", self.text_format.show(*choice)),
            None => "after the schedule, when all nodes and links are repaired".to_owned(),
        }
    }

    /// Returns the words of the `# checks` line.
    fn involved_checks(&self) -> Vec<String> {
        let Some(signature) = self.failure.as_deref().and_then(Signature::parse) else {
            return Vec::new();
        };

        let operations = self.text_format.faults_and_operations(&self.schedule.0);
        let involved = self
            .checks
            .iter()
            .filter(|(key, _)| is_involved(key, &signature, &operations));
        involved
            .map(|(key, hash)| format!("{key}={hash}"))
            .collect()
    }

    /// Returns the text of the file.
    pub fn text(&self) -> String {
        let mut text = ReproFile::first_line() + "\n";
        let line = |words: &[String]| Some(join_options(words)).filter(|line| !line.is_empty());
        let head = [
            ("target", &self.target),
            ("nodes", &self.nodes),
            ("options", &line(&self.options)),
            ("defaults", &settings_text::defaults(&self.text_format)),
            ("pinned", &line(&self.pinned)),
            ("spec", &self.spec),
            ("config", &self.config),
            ("api", &self.api),
        ];
        for (key, value) in head {
            if let Some(value) = value {
                push_line!(text, "# {key} {value}");
            }
        }
        if self.script.is_some() {
            let choices = self.text_format.show_schedule(&self.schedule);
            push_line!(text, "{}", script_text::header(&choices));
        }
        for (name, version) in &self.dependencies {
            push_line!(text, "# uses {name} = {version}");
        }
        if let Some(failure) = &self.failure {
            push_line!(text, "# finding {failure}");
        }
        if let Some(name) = &self.obligation {
            push_line!(text, "# obligation {name}");
        }
        if let Some(checks) = line(&self.involved_checks()) {
            push_line!(text, "# checks {checks}");
        }
        if let Some(fields) = line(&self.reported) {
            push_line!(text, "# reported {fields}");
        }
        if let Some(number) = self.fixed_at {
            push_line!(text, "{FIXED_AT}{number}");
        }
        if let Some(note) = &self.note {
            push_line!(text, "# note {note}");
        }

        // The first step is system startup. Each other step follows its choice.
        let mut steps = self.steps.iter();
        text.extend(steps.next().map(RecordedStep::text));
        for (index, choice) in self.schedule.0.iter().enumerate() {
            push_line!(text, "{}", self.text_format.show(*choice));
            if let Some(script) = &self.script {
                text += &script_text::comments(script, index, *choice, &self.text_format);
            }
            text.extend(steps.next().map(RecordedStep::text));
        }

        // The steps of the stable phase have no choices.
        text.extend(steps.map(RecordedStep::text));
        text
    }
}

impl RecordedStep {
    fn new(step: &LoggedStep) -> RecordedStep {
        let bytes: Vec<u8> = step
            .states
            .iter()
            .flat_map(|state| state.to_le_bytes())
            .collect();
        let states = if bytes.is_empty() {
            NO_STATES.to_owned()
        } else {
            format!("{:016x}", stable64(&bytes))
        };

        RecordedStep {
            events: step.events.clone(),
            states,
        }
    }

    fn text(&self) -> String {
        let events: String = self
            .events
            .iter()
            .map(|event| format!("#> {event}\n"))
            .collect();
        format!("{events}#= {}\n", self.states)
    }

    fn difference(&self, now: &RecordedStep) -> Option<String> {
        for number in 0..self.events.len().max(now.events.len()) {
            let (then, now) = (self.events.get(number), now.events.get(number));
            if then != now {
                return Some(format!(
                    "event {}\n  recorded: {}\n  now:      {}",
                    number + 1,
                    then.map_or("(no event)", String::as_str),
                    now.map_or("(no event)", String::as_str)
                ));
            }
        }

        // An execution without the model has no states to compare.
        if self.states == now.states || self.states == NO_STATES || now.states == NO_STATES {
            return None;
        }
        Some("the events are the same, but the spec reaches different states".to_owned())
    }
}

/// Returns the versioned hash of the files that `select` accepts by name.
fn hash_files(files: &SpecFiles, select: impl Fn(&str) -> bool) -> String {
    let selected = files.files.iter().filter(|(name, _)| select(name));
    hash_texts(selected.flat_map(|(name, text)| [&**name, &**text]))
}

fn hash_texts<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let mut bytes = Vec::new();
    for text in texts {
        // Length prefixes keep the boundaries between the texts unambiguous.
        bytes.extend((text.len() as u64).to_le_bytes());
        bytes.extend(text.as_bytes());
    }
    format!("{STABLE_VERSION}:{:016x}", stable64(&bytes))
}

/// Splits an event such as `observe Returned(call = 3, result = 7)` into its name, the number of its call
/// and the remaining fields.
fn split_call_event(event: &str) -> Option<(&str, u64, &str)> {
    let (name, fields) = event.strip_prefix(OBSERVATION)?.split_once("(call = ")?;
    let (number, rest) = fields.split_once([',', ')'])?;
    Some((name, number.parse().ok()?, rest))
}

fn hash_version(hash: &str) -> Option<&str> {
    hash.split_once(':').map(|(version, _)| version)
}

fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::TargetError;
    use modelfuzz_core::schedule::{Choice, NodeRef};
    use modelfuzz_core::system::{Applied, System};
    use modelfuzz_core::trace::Event;
    use modelfuzz_engine::execution::Observer;
    use modelfuzz_engine::failure::Signature;

    use super::*;

    /// A target that has only a name and a spec.
    struct Toy;

    impl Target for Toy {
        fn name(&self) -> &'static str {
            "toy"
        }

        fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
            Ok(SpecFiles::new([("T.tla", "")], "T.tla", ("T.cfg", "")))
        }

        fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
            Err("the tests run no system".into())
        }
    }

    fn file(events: &[&'static str]) -> ReproFile {
        let choice = Choice::calls(NodeRef(0), 1);
        let mut options = Options::default();
        options.nodes = 4;

        let mut log = ExecutionLog::default();
        log.event(&Event::new("Start"));
        log.choice(0, choice, &Applied::Done(choice));
        for name in events {
            log.event(&Event::new(*name));
        }

        let signature = Signature {
            oracle: "crash",
            detail: "panic".to_owned(),
        };
        let failure = Failure::new(signature, String::new(), String::new());
        let mut file = ReproFile::new(&Toy, &options, &Schedule(vec![choice; 2]));
        file.options = vec!["--nodes=4".to_owned()];
        file.with_dependencies(&[("program a = b\nheal".to_owned(), "1:00".to_owned())])
            .with_execution(&log, Some(&failure))
    }

    fn parse(text: &str) -> Result<ReproFile, ReproFileError> {
        ReproFile::parse(text, &TextFormat::default())
    }

    #[test]
    fn files_survive_a_round_trip() {
        let file = file(&["Add", "Add"]);
        let text = file.text();
        assert!(text.starts_with(
            "# modelfuzz schedule, format 1\n\
             # target toy\n\
             # nodes 4\n\
             # options --nodes=4\n\
             # spec 1:"
        ));
        assert_eq!(parse(&text).unwrap(), file, "{text}");
        assert!(
            ReproFile::has_header(text.as_bytes())
                && !ReproFile::has_header(&file.schedule.to_bytes())
        );
    }

    #[test]
    fn only_comments_at_the_start_have_a_meaning() {
        let text = "# modelfuzz schedule, format 1\n\
                    # options --nodes=4   --speed=fast \n\n\
                    # target toy\n\
                    heal\n\
                    # target practice: n1 is the target of all writes\n\
                    # options are few here\n\
                    call n1 0\n";
        let file = parse(text).unwrap();
        assert_eq!(file.options, ["--nodes=4", "--speed=fast"]);
        assert_eq!(
            (file.target.as_deref(), file.schedule.0.len()),
            (Some("toy"), 2)
        );
    }

    #[test]
    fn the_first_difference_is_described() {
        let (then, now) = (file(&["Add", "Add"]), file(&["Add", "Sub"]));
        assert_eq!(then.difference(&then), None);
        let difference = then.difference(&now).unwrap();
        assert_eq!(
            difference,
            "at choice 1 (call n1 0), event 2\n  recorded: Add()\n  now:      Sub()"
        );

        let fixed = ReproFile {
            failure: None,
            ..then.clone()
        };
        assert!(
            then.difference(&fixed)
                .unwrap()
                .contains("recorded: crash: panic\n  now:      no failure")
        );

        let other = ReproFile {
            spec: Some("1:00".to_owned()),
            config: Some("2:00".to_owned()),
            ..then.clone()
        };
        assert_eq!(
            then.changes(&other),
            ["the spec has changed since the schedule was recorded"]
        );
    }

    #[test]
    fn newer_formats_are_errors() {
        let message = parse("# modelfuzz schedule, format 2\n")
            .unwrap_err()
            .to_string();
        assert!(
            message.starts_with("unsupported format '2': this version reads format 1; use "),
            "{message}"
        );

        assert!(
            parse("# modelfuzz schedule, format 1\ncall n1 0 x\n")
                .unwrap_err()
                .to_string()
                .contains("line 2")
        );
    }
}
