//! Text files that reproduce a failure years later: a schedule with its options, its events and its failure.
//!
//! A file contains a schedule in its [text form](modelfuzz_adapter::schedule::text). Comments at the start and after
//! each choice contain the rest:
//!
//! ```text
//! # modelfuzz schedule, format 1
//! # target raft_rs
//! # nodes 5
//! # options --nodes=5
//! # spec 1:8f3d0c5b7a9e1f24        version of the hash, and XXH3-64 of the modules
//! # config 1:02a4b1c93d5e6f70      the same for the configuration
//! # finding conformance: ...       the class of the failure
//! #> Event(...)                    an event of the start, or of the choice above
//! #= 51b0e2f7a3c4d689              XXH3-64 of the spec states that match these events
//! timeout n1
//! #> Timeout(...)
//! #= ...
//! ```
//!
//! The first line distinguishes the file from an input of libFuzzer, which may contain any bytes. All commands accept
//! both.

use std::fmt::Write;

use super::execution_log::{ExecutionLog, LoggedStep};
use crate::Settings;
use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_adapter::{SpecFiles, Target};
use modelfuzz_engine::oracle::{Class, Failure};
use modelfuzz_tla::hash::{STABLE_VERSION, stable64};

/// The start of the first line. The number of the format follows.
const MAGIC: &str = "# modelfuzz schedule, format ";

/// The only format so far.
const FORMAT: u32 = 1;

/// Replaces the hash of spec states in steps without any.
const NO_STATES: &str = "-";

/// A schedule with everything that is needed to run it again and to compare the executions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReproFile {
    /// The name of the target.
    pub target: Option<String>,
    /// The options that differ from the defaults, as arguments.
    pub options: Vec<String>,
    /// The class of the failure.
    pub failure: Option<String>,
    /// The schedule.
    pub schedule: Schedule,
    nodes: Option<String>,
    spec: Option<String>,
    config: Option<String>,
    /// The recorded start of the system, then one step for each executed choice. Empty if nothing was recorded.
    pub steps: Vec<RecordedStep>,
}

/// The recorded effects of the start of the system or of one choice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedStep {
    events: Vec<String>,
    /// The hash of the spec states in hexadecimal, or [`NO_STATES`].
    states: String,
}

impl ReproFile {
    /// Creates the contents of a file for a schedule that has not been executed.
    pub fn new(target: &dyn Target, settings: &Settings, schedule: &Schedule) -> ReproFile {
        let files = target
            .spec(&settings.options)
            .ok()
            .filter(|_| settings.options.model);
        ReproFile {
            target: Some(target.name().to_owned()),
            options: settings.to_args(target),
            schedule: schedule.clone(),
            nodes: Some(settings.options.nodes.to_string()),
            spec: files
                .as_ref()
                .map(|files| hash_files(files, |name| name != files.config)),
            config: files
                .as_ref()
                .map(|files| hash_files(files, |name| name == files.config)),
            ..ReproFile::default()
        }
    }

    /// Replaces the schedule.
    #[must_use]
    pub fn with_schedule(self, schedule: Schedule) -> ReproFile {
        ReproFile { schedule, ..self }
    }

    /// Adds the events and the failure of an execution.
    #[must_use]
    pub fn with_execution(self, log: &ExecutionLog, failure: Option<&Failure>) -> ReproFile {
        let steps = log.steps.iter().map(RecordedStep::new).collect();
        ReproFile {
            steps,
            failure: failure.map(|failure| one_line(&failure.class.to_string())),
            ..self
        }
    }

    /// Adds the class of a failure whose events are not known.
    #[must_use]
    pub fn with_class(self, class: &Class) -> ReproFile {
        ReproFile {
            failure: Some(one_line(&class.to_string())),
            ..self
        }
    }

    /// Returns whether the bytes of a file have this format.
    pub fn is_text(bytes: &[u8]) -> bool {
        bytes.starts_with(MAGIC.as_bytes())
    }

    /// Parses the text of a file.
    ///
    /// # Errors
    ///
    /// Returns an error if the schedule is invalid or the format is newer than this version.
    pub fn parse(text: &str) -> Result<ReproFile, String> {
        let first = text.lines().next().unwrap_or("");
        let format = first.strip_prefix(MAGIC).unwrap_or("").trim();
        if format != FORMAT.to_string() {
            return Err(format!(
                "unsupported format '{format}': this version reads format {FORMAT}; use the version of modelfuzz that wrote \
                 the file, or a newer one"
            ));
        }
        let schedule = text.parse().map_err(|error| format!("{error}"))?;
        let mut file = ReproFile {
            schedule,
            ..ReproFile::default()
        };
        let mut step = RecordedStep::default();
        // Comments after the head are ordinary comments.
        let mut is_head = true;
        for line in text.lines().skip(1) {
            is_head &= line.is_empty() || line.starts_with("# ");
            if let Some(event) = line.strip_prefix("#> ") {
                step.events.push(event.to_owned());
            } else if let Some(states) = line.strip_prefix("#= ") {
                states.trim().clone_into(&mut step.states);
                file.steps.push(std::mem::take(&mut step));
            } else if is_head
                && let Some((key, value)) = line
                    .strip_prefix("# ")
                    .and_then(|rest| rest.split_once(' '))
            {
                file.set(key, value.trim());
            }
        }
        Ok(file)
    }

    fn set(&mut self, key: &str, value: &str) {
        let text = Some(value.to_owned());
        match key {
            "target" => self.target = text,
            "nodes" => self.nodes = text,
            "spec" => self.spec = text,
            "config" => self.config = text,
            "finding" => self.failure = text,
            "options" => self.options = value.split_whitespace().map(str::to_owned).collect(),
            _ => {}
        }
    }

    /// Lists what has changed since the file was written: the spec, its configuration, the number of nodes.
    pub fn changes(&self, now: &ReproFile) -> Vec<String> {
        let version = |hash: &String| hash.split_once(':').map(|(version, _)| version.to_owned());
        let is_changed = |then: &Option<String>, now: &Option<String>| {
            then.as_ref()
                .zip(now.as_ref())
                .is_some_and(|(then, now)| then != now && version(then) == version(now))
        };
        let all = [
            ("spec", &self.spec, &now.spec),
            ("configuration", &self.config, &now.config),
            ("number of nodes", &self.nodes, &now.nodes),
        ];
        let changed = all
            .into_iter()
            .filter(|(_, then, now)| is_changed(then, now));
        changed
            .map(|(name, ..)| format!("the {name} has changed since the schedule was recorded"))
            .collect()
    }

    /// Describes the first difference between this recorded execution and a new one.
    pub fn difference(&self, now: &ReproFile) -> Option<String> {
        let none = RecordedStep::default();
        for (number, then) in self.steps.iter().enumerate() {
            let choice = number
                .checked_sub(1)
                .and_then(|index| self.schedule.0.get(index));
            let place = match (number, choice) {
                (0, _) => "when the system starts".to_owned(),
                (_, Some(choice)) => format!("at choice {number} ({choice})"),
                (_, None) => "after the schedule, when all nodes and links are repaired".to_owned(),
            };
            if let Some(difference) = then.difference(now.steps.get(number).unwrap_or(&none)) {
                return Some(format!("{place}, {difference}"));
            }
        }
        let is_same =
            self.failure == now.failure || self.steps.is_empty() && self.failure.is_none();
        let shown =
            |failure: &Option<String>| failure.clone().unwrap_or_else(|| "no failure".to_owned());
        (!is_same).then(|| {
            format!(
                "in the failure\n  recorded: {}\n  now:      {}",
                shown(&self.failure),
                shown(&now.failure)
            )
        })
    }

    /// Returns the text of the file.
    pub fn text(&self) -> String {
        let mut text = format!("{MAGIC}{FORMAT}\n");
        let options = Some(self.options.join(" ")).filter(|options| !options.is_empty());
        let head = [
            ("target", &self.target),
            ("nodes", &self.nodes),
            ("options", &options),
            ("spec", &self.spec),
            ("config", &self.config),
            ("finding", &self.failure),
        ];
        // Writing to a string cannot fail.
        for (key, value) in head {
            let _ = value
                .iter()
                .try_for_each(|value| writeln!(text, "# {key} {value}"));
        }
        let mut steps = self.steps.iter();
        text.extend(steps.next().map(RecordedStep::text));
        for choice in &self.schedule.0 {
            let _ = writeln!(text, "{choice}");
            text.extend(steps.next().map(RecordedStep::text));
        }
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
                let shown =
                    |event: Option<&String>| event.map_or("(no event)", String::as_str).to_owned();
                return Some(format!(
                    "event {}\n  recorded: {}\n  now:      {}",
                    number + 1,
                    shown(then),
                    shown(now)
                ));
            }
        }
        let is_same =
            self.states == now.states || self.states == NO_STATES || now.states == NO_STATES;
        (!is_same).then(|| "the events are the same, but the spec reaches other states".to_owned())
    }
}

/// Returns the versioned hash of the files that `select` accepts by name.
fn hash_files(files: &SpecFiles, select: impl Fn(&str) -> bool) -> String {
    let mut bytes = Vec::new();
    for (name, text) in files.files.iter().filter(|(name, _)| select(name)) {
        for part in [name, text] {
            bytes.extend((part.len() as u64).to_le_bytes());
            bytes.extend(part.as_bytes());
        }
    }
    format!("{STABLE_VERSION}:{:016x}", stable64(&bytes))
}

fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::toy::Toy;
    use modelfuzz_adapter::cluster::Applied;
    use modelfuzz_adapter::schedule::{Choice, NodeRef};
    use modelfuzz_adapter::trace::Event;
    use modelfuzz_engine::execution::Observer;

    fn file(events: &[&'static str]) -> ReproFile {
        let choice = Choice::Write {
            node: NodeRef(0),
            count: 1,
        };
        let mut settings = Settings::defaults(&Toy);
        settings.options.nodes = 4;
        let mut log = ExecutionLog::default();
        log.event(&Event::new("Start"));
        log.choice(0, choice, &Applied::Done(choice));
        events.iter().for_each(|name| log.event(&Event::new(*name)));
        let class = Class {
            oracle: "crash",
            detail: "panic".to_owned(),
        };
        let failure = Failure::new(class, String::new(), String::new());
        ReproFile::new(&Toy, &settings, &Schedule(vec![choice; 2]))
            .with_execution(&log, Some(&failure))
    }

    #[test]
    fn files_survive_a_round_trip() {
        let file = file(&["Add", "Add"]);
        let text = file.text();
        assert!(
            text.starts_with("# modelfuzz schedule, format 1\n# target toy\n# nodes 4\n# options --nodes=4\n# spec 1:")
        );
        assert_eq!(ReproFile::parse(&text).unwrap(), file, "{text}");
        assert!(
            ReproFile::is_text(text.as_bytes()) && !ReproFile::is_text(&file.schedule.to_bytes())
        );
    }

    #[test]
    fn only_comments_at_the_start_have_a_meaning() {
        let text = "# modelfuzz schedule, format 1\n# options --nodes=4   --speed=fast \n\n# target toy\nheal\n\
                    # target practice: n1 is the target of all writes\n# options are few here\nwrite n1 1\n";
        let file = ReproFile::parse(text).unwrap();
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
            "at choice 1 (write n1 1), event 2\n  recorded: Add()\n  now:      Sub()"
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
        let message = ReproFile::parse("# modelfuzz schedule, format 2\n").unwrap_err();
        assert!(
            message.starts_with("unsupported format '2': this version reads format 1; use "),
            "{message}"
        );
        assert!(
            ReproFile::parse("# modelfuzz schedule, format 1\nwrite n1 x\n")
                .unwrap_err()
                .contains("line 2")
        );
    }
}
