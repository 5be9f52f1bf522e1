//! Checks a log's events against a spec.

use std::collections::{BTreeSet, VecDeque};
use std::io::BufRead;
use std::rc::Rc;

use modelfuzz_conformance::failure::{self, Doubt, Failure, FailureKind};
use modelfuzz_conformance::{Model, Violations};
use modelfuzz_core::Options;
use modelfuzz_mismatch::Mismatches;
use modelfuzz_spec::{LoadError, Spec};
use modelfuzz_tla::value::Symbol;
use modelfuzz_tla::{State, shorten, state_changes};

use crate::entry::Interpreter;
use crate::format::LogFormat;
use crate::lines::{InputError, Lines};
use crate::report::{AcceptedLine, LogReport, Rejection, Verdict};
use crate::source::{ByTime, LogReader, Record, Source};
use crate::{causal, depth_first};

/// The number of accepted lines that a report shows before a rejected line.
pub(crate) const MAX_CONTEXT: usize = 10;

/// The maximum length of a value in a report, in bytes.
pub(crate) const MAX_VALUE: usize = 10_000;

/// The order of the events in several logs of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Timestamp order.
    Time,
    /// Any order in which the lines of each log keep their order and each message is sent before it
    /// is received.
    Causal,
}

/// Limits for the spec states that can match a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The maximum number of steps that the system may take before each line without logging them.
    pub unlogged: usize,
    /// The maximum number of states that the check follows at the same time. If more states match,
    /// the check continues depth-first.
    pub max_matching_states: usize,
    /// The maximum number of states that a depth-first search visits.
    pub search_limit: u64,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            unlogged: 0,
            max_matching_states: 10_000,
            search_limit: 5_000_000,
        }
    }
}

/// A log to check.
pub struct Log<'r> {
    /// The name, which appears in messages.
    pub name: String,
    /// The log's contents.
    pub text: Box<dyn BufRead + 'r>,
}

/// Checks logs against one spec.
pub struct Validator {
    pub(crate) model: Model,
    interpreter: Interpreter,
    settings: Settings,
    variables: Vec<Symbol>,
    /// The actions of the next-state relation.
    actions: Vec<String>,
}

impl Validator {
    /// Creates a validator.
    ///
    /// # Errors
    ///
    /// Fails if the initial spec states cannot be computed.
    pub fn new(spec: Spec, format: &LogFormat, settings: Settings) -> Result<Validator, LoadError> {
        let interpreter = Interpreter::new(&spec, Rc::new(format.clone()));
        let actions = spec.action_names();
        let variables = spec.variables().to_vec();

        let mut options = Options::default();
        options.frontier = settings.max_matching_states;
        let mut model = Model::from_spec(spec, &[], &options, &Mismatches)?;
        // A log may leave several states possible. One state that satisfies the invariants is
        // enough.
        model.set_violations(Violations::Skip);
        if settings.unlogged > 0 {
            model.allow_unreported_steps(settings.unlogged);
        }

        Ok(Validator {
            model,
            interpreter,
            settings,
            variables,
            actions,
        })
    }

    /// Returns the spec.
    pub fn spec(&self) -> &Spec {
        self.model.spec()
    }

    /// Returns the actions of the next-state relation that no event in these reports exercised.
    pub fn missing_actions<'r>(
        &self,
        reports: impl IntoIterator<Item = &'r LogReport>,
    ) -> Vec<String> {
        let mut missing = self.actions.clone();
        let mut seen = BTreeSet::new();
        for report in reports {
            // Any action may have occurred between two states.
            if report.state_lines > 0 {
                return Vec::new();
            }
            seen.extend(report.actions.keys());
        }

        for name in seen {
            // An action of a mapping module covers the actions that it uses.
            let used = self.model.spec().uses(name);
            missing.retain(|action| action != name && !used.contains(action.as_str()));
        }
        missing
    }

    /// Checks one log, or several logs of one run. Several logs need an `order`.
    ///
    /// The function reads the text line by line and returns at the first line that is rejected. It
    /// calls `progress` with the number of events so far after each line.
    pub fn check(
        &mut self,
        logs: Vec<Log<'_>>,
        order: Option<Order>,
        progress: &mut dyn FnMut(u64),
    ) -> LogReport {
        let names: Vec<&str> = logs.iter().map(|log| log.name.as_str()).collect();
        let mut report = LogReport::new(names.join(", "));

        let verdict = self.find_verdict(logs, order, &mut report, progress);
        report.verdict = verdict.unwrap_or_else(Verdict::Invalid);
        report
    }

    fn find_verdict(
        &mut self,
        logs: Vec<Log<'_>>,
        order: Option<Order>,
        report: &mut LogReport,
        progress: &mut dyn FnMut(u64),
    ) -> Result<Verdict, InputError> {
        let is_merged = logs.len() > 1;
        let mut readers = Vec::new();
        for log in logs {
            let lines = Lines::new(&log.name, log.text);
            readers.push(LogReader::new(lines, &self.interpreter, is_merged));
        }

        let mut follower = Follower {
            model: &mut self.model,
            settings: &self.settings,
            variables: &self.variables,
            recent: VecDeque::new(),
        };

        match (readers.len(), order) {
            (1, _) => follower.follow(&mut readers[0], report, progress),
            (2.., Some(Order::Time)) => {
                follower.follow(&mut ByTime::new(readers)?, report, progress)
            }
            (2.., Some(Order::Causal)) => causal::check(&mut follower, readers, report, progress),
            (count, _) => Err(InputError::new(
                &report.log,
                &format!("cannot check {count} logs as one run"),
                "pass one log, or several logs with an order",
            )),
        }
    }
}

/// The state of a check.
pub(crate) struct Follower<'v> {
    pub model: &'v mut Model,
    pub settings: &'v Settings,
    variables: &'v [Symbol],
    /// The last accepted lines.
    pub recent: VecDeque<LineTransition>,
}

/// An accepted line, with a spec state before it and a state after it.
pub(crate) struct LineTransition {
    pub record: Record,
    pub before: State,
    pub after: State,
}

/// Why a line is not accepted.
pub(crate) struct Refusal {
    pub failure: Box<Failure>,
    /// Additional detail, such as why the other logs cannot continue either.
    pub notes: Vec<String>,
}

impl Refusal {
    pub fn new(failure: Failure) -> Refusal {
        Refusal {
            failure: Box::new(failure),
            notes: Vec::new(),
        }
    }
}

impl Follower<'_> {
    /// Follows a log to its end, or to the first line that is rejected.
    fn follow(
        &mut self,
        source: &mut dyn Source,
        report: &mut LogReport,
        progress: &mut dyn FnMut(u64),
    ) -> Result<Verdict, InputError> {
        self.begin(&report.log)?;

        loop {
            let Some(record) = read_next(source, report)? else {
                return Ok(Verdict::Accepted);
            };

            let before = self.current_state();
            let matching = self.model.frontier_len();
            if let Err(refusal) = self.step(&record) {
                if refusal.failure.kind != FailureKind::Ambiguous {
                    return self.reject(&record, refusal, &before);
                }

                // The step has added the states after unlogged steps to the end of the frontier.
                let states = self.model.frontier().take(matching).collect();
                return depth_first::check(self, states, record, source, report, progress);
            }

            self.accept(record, before, report);
            progress(report.events);
        }
    }

    /// Resets to the spec's initial states.
    pub fn begin(&mut self, log: &str) -> Result<(), InputError> {
        if let Err(failure) = self.model.begin(&mut ()) {
            return Err(spec_error(log, None, &failure));
        }

        if self.model.frontier().next().is_none() {
            return Err(InputError::new(
                log,
                "no state satisfies the initial predicate",
                "fix the spec or its configuration",
            ));
        }
        Ok(())
    }

    /// Returns a state that matches the lines so far.
    fn current_state(&self) -> State {
        self.model
            .frontier()
            .next()
            .expect("a state matches the accepted lines")
    }

    /// Applies a line to the model.
    pub fn step(&mut self, record: &Record) -> Result<(), Refusal> {
        self.model
            .follow_line(&record.event)
            .map_err(Refusal::new)?;

        // A log can be long, so the model must forget old states from time to time.
        self.model.trim().map_err(Refusal::new)
    }

    /// Counts an accepted line and keeps it as context for later lines.
    fn accept(&mut self, record: Record, before: State, report: &mut LogReport) {
        report.count(&record.event);
        self.remember(LineTransition {
            record,
            before,
            after: self.current_state(),
        });
    }

    /// Keeps a step as context for later lines.
    pub fn remember(&mut self, step: LineTransition) {
        if self.recent.len() >= MAX_CONTEXT {
            self.recent.pop_front();
        }
        self.recent.push_back(step);
    }

    /// Returns the "unknown" verdict if a line may have failed only because of a limit.
    pub fn undecided(&self, record: &Record, failure: &Failure) -> Option<Verdict> {
        if failure.signature.oracle == failure::SPEC {
            return None;
        }

        let Doubt { limit, help } = self.model.log_doubt()?;
        Some(Verdict::Unknown(InputError {
            log: record.log.to_string(),
            line: Some(record.line),
            message: format!("no steps were found for this line, but {limit}"),
            help: help.to_owned(),
        }))
    }

    /// Describes a line that the spec does not allow. `before` is a spec state before the line.
    pub fn reject(
        &mut self,
        record: &Record,
        refusal: Refusal,
        before: &State,
    ) -> Result<Verdict, InputError> {
        let failure = *refusal.failure;
        if let Some(unknown) = self.undecided(record, &failure) {
            return Ok(unknown);
        }

        // An error in the spec says nothing about the system.
        if failure.signature.oracle == failure::SPEC || failure.is_setup_error() {
            return Err(spec_error(&record.log, Some(record.line), &failure));
        }

        let accepted = self.recent.iter().map(|step| AcceptedLine {
            log: step.record.log.to_string(),
            line: step.record.line,
            text: step.record.text.clone(),
            changes: state_changes(self.variables, &step.before, &step.after),
        });

        Ok(Verdict::Rejected(Box::new(Rejection {
            log: record.log.to_string(),
            line: record.line,
            text: record.text.clone(),
            event: failure.event,
            signature: failure.signature.to_string(),
            reason: failure.reason.trim_end().to_owned() + &refusal.notes.concat(),
            state: describe_state(self.variables, before),
            possible: self.model.enabled().into_iter().collect(),
            accepted: accepted.collect(),
            help: unlogged_help(self.settings.unlogged),
            history: None,
        })))
    }
}

/// Reads the next event and updates the report's line counts.
pub(crate) fn read_next(
    source: &mut dyn Source,
    report: &mut LogReport,
) -> Result<Option<Record>, InputError> {
    // The report needs the counts even if the line is invalid.
    let next = source.next();
    report.events = source.count().events;
    report.ignored = source.count().ignored;
    next
}

/// Returns the name and value of each variable, as text.
pub(crate) fn describe_state(variables: &[Symbol], state: &State) -> Vec<(String, String)> {
    variables
        .iter()
        .zip(state.values())
        .map(|(name, value)| (name.to_string(), value.brief(MAX_VALUE).to_string()))
        .collect()
}

/// Suggests what to try if the system is believed to be correct.
fn unlogged_help(allowed: usize) -> String {
    match allowed {
        0 => "if the system takes steps that it does not log, allow them with --unlogged=1"
            .to_owned(),
        1 => "the check allowed 1 unlogged step; --unlogged=2 allows more".to_owned(),
        steps => format!(
            "the check allowed {steps} unlogged steps; --unlogged={} allows more",
            steps + 1
        ),
    }
}

/// Converts a failure that says nothing about the system.
pub(crate) fn spec_error(log: &str, line: Option<u64>, failure: &Failure) -> InputError {
    let help = if failure.kind == FailureKind::Ambiguous {
        "log more state variables, or lower --unlogged"
    } else {
        "fix the spec or its configuration, or the value in the log"
    };

    let reason = failure.reason.trim_end();
    let message = match line {
        Some(_) => format!("{}: {reason}", shorten(&failure.event)),
        None => reason.to_owned(),
    };

    InputError {
        log: log.to_owned(),
        line,
        message,
        help: help.to_owned(),
    }
}
