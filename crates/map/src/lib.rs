//! Proposes a module that maps the events in logs to the actions of a TLA+ spec.
//!
//! ```
//! use modelfuzz_map::{Settings, SpecFiles, propose};
//! use modelfuzz_tla::loader::Memory;
//! use modelfuzz_validate::{Log, LogFormat};
//!
//! let module = r"
//! ---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLE count
//! Init == count = 0
//! Raise(n) == n = count + 1 /\ count' = n
//! Next == \E n \in 1..9 : Raise(n)
//! ====";
//! let files = [("Counter.tla", module), ("Counter.cfg", "INIT Init NEXT Next")];
//! let loader = Memory::new(files.map(|(name, text)| (name.into(), text.into())).to_vec());
//! let files = SpecFiles { loader: &loader, root: "Counter.tla", config: "Counter.cfg" };
//!
//! let text = r#"{"event": "tick", "thread": 1, "value": 1}
//! {"event": "tick", "thread": 1, "value": 2}"#;
//! let log = Log { name: "counter.log".to_owned(), text: Box::new(text.as_bytes()) };
//!
//! let proposal = propose(&files, &LogFormat::default(), vec![vec![log]], Settings::default())?;
//! assert_eq!(proposal.operators[0].cases[0].actions, [("Raise(value)".to_owned(), 2)]);
//! # Ok::<(), modelfuzz_map::MapError>(())
//! ```
//!
//! The spec does not define the `tick` event. The search infers that `tick` is the `Raise` action,
//! with the `value` field as its parameter. [`Proposal::module`] returns this as a mapping module,
//! which [`modelfuzz_validate::Validator`] can check.

mod calls;
mod candidate;
mod equations;
mod events;
mod files;
mod forms;
mod hypothesis;
mod names;
mod operator;
mod pass;
mod search;
mod stepper;
#[cfg(test)]
mod tests;
mod text;

use std::fmt;

use modelfuzz_tla::{Evaluator, LoadError, Spec, State};
use modelfuzz_validate::{InputError, LineReader, Log, LogFormat};

use events::Events;
use search::Search;
use stepper::Stepper;

pub use files::SpecFiles;
pub use operator::{Case, Operator};
pub use text::is_name;

/// The maximum number of events that the search reads.
const MAX_LINES: usize = 20_000;

/// The maximum number of initial states that the search computes.
const MAX_INITIAL_STATES: usize = 10_000;

/// Search settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The maximum number of unlogged steps that the system may take before each line.
    pub unlogged: usize,
    /// The work budget, roughly in evaluator steps.
    pub max_work: u64,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            unlogged: 0,
            max_work: 1_000_000_000,
        }
    }
}

/// Why no mapping could be proposed.
#[derive(Debug)]
pub enum MapError {
    /// The spec is invalid.
    Spec(LoadError),
    /// A log is invalid or contains no events.
    Log(InputError),
    /// No logs were supplied.
    NoLogs,
    /// The next-state relation contains no named action.
    NoActions,
}

impl fmt::Display for MapError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MapError::Spec(error) => error.fmt(f),
            MapError::Log(error) => error.fmt(f),
            MapError::NoLogs => f.write_str("no log given"),
            MapError::NoActions => f.write_str(
                "found no action in the next-state relation\n\
                 help: define an operator for each kind of step, as in `Next == Send \\/ Receive`",
            ),
        }
    }
}

impl std::error::Error for MapError {}

/// The result of the search. It may be wrong or incomplete, so check it with the validator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The operators, in the order in which their events first appear.
    pub operators: Vec<Operator>,
    /// Whether the search exhausted [`Settings::max_work`]. A larger budget may yield a better
    /// proposal.
    pub reached_limit: bool,
}

impl Proposal {
    /// Returns whether the search found an action for every case of every event.
    pub fn has_all_actions(&self) -> bool {
        let mut cases = self.operators.iter().flat_map(|operator| &operator.cases);
        cases.all(|case| !case.actions.is_empty())
    }

    /// Returns the text of a mapping module with this name.
    pub fn module(&self, files: &SpecFiles<'_>, name: &str) -> String {
        let mut body = String::new();
        for operator in &self.operators {
            let Some(definition) = &operator.definition else {
                continue;
            };

            body.push('\n');
            for case in &operator.cases {
                body += &comments(case);
            }
            body += &format!("{definition}\n");
        }
        files.extension(name, &body)
    }
}

/// Returns the comments that tell the user what to check.
fn comments(case: &Case) -> String {
    let mut lines = Vec::new();
    if case.actions.is_empty() {
        lines.push("No action explains these lines.".to_owned());
    }
    for tie in &case.ties {
        lines.push(format!("This fits the logs as well: {tie}"));
    }
    for condition in &case.disabled {
        lines.push(format!("Omitted to fit the logs: {condition}"));
    }

    if let Some(condition) = &case.condition
        && !lines.is_empty()
    {
        lines.insert(0, format!("For {condition}:"));
    }
    lines.iter().map(|line| format!("\\* {line}\n")).collect()
}

/// Searches for operators that explain the logs. Each run consists of one log, or of several merged
/// by timestamp.
///
/// # Errors
///
/// Fails if the spec or a log is invalid, or if a log contains no events.
pub fn propose(
    files: &SpecFiles<'_>,
    format: &LogFormat,
    runs: Vec<Vec<Log<'_>>>,
    settings: Settings,
) -> Result<Proposal, MapError> {
    if runs.is_empty() || runs.iter().any(Vec::is_empty) {
        return Err(MapError::NoLogs);
    }

    let mut spec = Spec::load(files.loader, files.root, files.config).map_err(MapError::Spec)?;
    let initial = initial_states(&spec).map_err(MapError::Spec)?;

    let reader = LineReader::new(&mut spec, format);
    let mut lines = Vec::new();
    let mut count = 0;
    for logs in runs {
        let run = reader.read(&spec, logs, MAX_LINES - count);
        let run = run.map_err(MapError::Log)?;
        count += run.len();
        lines.push(run);
    }
    let events = Events::new(lines);

    let forms = forms::all(&spec);
    let mut stepper = Stepper::new(files, spec, reader, forms).map_err(MapError::Spec)?;
    if stepper.forms.iter().all(|form| form.is_stuttering) {
        return Err(MapError::NoActions);
    }

    let mut search = Search::new(&mut stepper, &events, initial, settings);
    search.run();
    let Search {
        beam,
        reached_limit,
        ..
    } = search;

    Ok(Proposal {
        operators: operator::all(&stepper.spec, &stepper.forms, &events, beam),
        reached_limit,
    })
}

fn initial_states(spec: &Spec) -> Result<Vec<State>, LoadError> {
    let mut states = Vec::new();
    let mut add = |state| {
        states.push(state);
        states.len() < MAX_INITIAL_STATES
    };

    let result = Evaluator::new(spec).visit_initial_states(spec, &mut add);
    result.map_err(|error| LoadError {
        sources: spec.sources().clone(),
        diagnostics: vec![error.to_diagnostic()],
    })?;
    Ok(states)
}
