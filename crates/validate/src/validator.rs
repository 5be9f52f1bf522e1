//! Checks the events of a log against a spec.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::BufRead;
use std::rc::Rc;

use modelfuzz_adapter::Options;
use modelfuzz_engine::model::{Model, Violations};
use modelfuzz_engine::oracle::{self, Failure};
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{
    Comparison, EvalError, Evaluator, LoadError, Spec, State, shorten, state_changes,
};

use crate::causal;
use crate::entry::{Interpreter, Observable, Observed};
use crate::format::LogFormat;
use crate::lines::{InputError, Lines};
use crate::report::{AcceptedLine, LogReport, Rejection, Verdict};
use crate::source::{ByTime, LogReader, Record, Source};

/// The number of accepted lines that a report shows before a rejected line.
pub(crate) const CONTEXT: usize = 10;

/// The order of the events in several logs of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// The order of the time field.
    Time,
    /// Any order in which the lines of each log keep their order and each message is sent before it is received.
    Causal,
}

/// Limits for the states of the spec that can match a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The maximum number of steps that the system may take before each line without logging them.
    pub unlogged: usize,
    /// The maximum number of states that may match the lines so far.
    pub max_matching_states: usize,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            unlogged: 0,
            max_matching_states: 10_000,
        }
    }
}

/// A log to check.
pub struct Log<'r> {
    /// The name, which appears in messages.
    pub name: String,
    /// The text.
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
    /// Fails if the initial states of the spec cannot be computed.
    pub fn new(
        mut spec: Spec,
        format: &LogFormat,
        settings: Settings,
    ) -> Result<Validator, LoadError> {
        let interpreter = Interpreter::new(&mut spec, Rc::new(format.clone()));
        let actions = modelfuzz_tla::checker::next_actions(&spec);
        let variables = spec.variables().to_vec();
        let options = Options {
            frontier: settings.max_matching_states,
            ..Options::default()
        };
        let mut model = Model::from_spec(spec, &[], &options)?;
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

    /// Returns the actions of the next-state relation that no event of these reports was a step of.
    pub fn missing_actions<'r>(
        &self,
        reports: impl IntoIterator<Item = &'r LogReport>,
    ) -> Vec<String> {
        let mut missing = self.actions.clone();
        let seen: BTreeSet<&String> = reports
            .into_iter()
            .flat_map(|report| report.actions.keys())
            .collect();
        for name in seen {
            let used = self.model.spec().uses(name);
            missing.retain(|action| action != name && !used.contains(action.as_str()));
        }
        missing
    }

    /// Checks a log. With an `order`, several logs are merged first; otherwise only the first one is read.
    ///
    /// The function reads the text line by line and returns at the first line that is rejected. It calls `progress` with
    /// the number of events so far after each line.
    pub fn check(
        &mut self,
        logs: Vec<Log<'_>>,
        order: Option<Order>,
        progress: &mut dyn FnMut(u64),
    ) -> LogReport {
        let name = logs
            .iter()
            .map(|log| log.name.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        let mut report = LogReport::new(name);
        let Validator {
            model,
            interpreter,
            settings,
            variables,
            ..
        } = self;
        let interpreter = &*interpreter;
        let mut follower = Follower {
            model,
            interpreter,
            settings,
            variables,
            recent: VecDeque::new(),
        };
        let merged = order.is_some() && logs.len() > 1;
        let mut readers = logs
            .into_iter()
            .map(|log| LogReader::new(Lines::new(&log.name, log.text), interpreter, merged));
        let verdict = match order {
            Some(Order::Time) if merged => match ByTime::new(readers.collect()) {
                Ok(mut source) => follower.follow(&mut source, &mut report, progress),
                Err(error) => Verdict::Invalid(error),
            },
            Some(Order::Causal) if merged => {
                causal::check(&mut follower, readers.collect(), &mut report, progress)
            }
            _ => match readers.next() {
                Some(mut source) => follower.follow(&mut source, &mut report, progress),
                None => Verdict::Accepted,
            },
        };
        report.verdict = verdict;
        report
    }
}

/// The state of a check.
pub(crate) struct Follower<'v> {
    pub model: &'v mut Model,
    interpreter: &'v Interpreter,
    settings: &'v Settings,
    variables: &'v [Symbol],
    /// The last accepted lines.
    pub recent: VecDeque<Step>,
}

/// An accepted line, with a state of the spec before it and a state after it.
pub(crate) struct Step {
    pub record: Record,
    pub before: State,
    pub after: State,
}

/// The reason why a line is not accepted.
pub(crate) struct Refusal {
    pub failure: Box<Failure>,
    /// More lines of the reason, such as differences between the logged state and the most similar state of the spec.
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
    ) -> Verdict {
        if let Err(failure) = self.model.begin(&mut ()) {
            return Verdict::Invalid(spec_error(&report.log, None, &failure));
        }
        loop {
            let next = source.next();
            let count = source.count();
            (report.events, report.ignored) = (count.events, count.ignored);
            let record = match next {
                Ok(Some(record)) => record,
                Ok(None) => return Verdict::Accepted,
                Err(error) => return Verdict::Invalid(error),
            };
            let before = self.current_state();
            if let Err(refusal) = self.step(&record) {
                return self.reject(&record, refusal, before);
            }
            self.accept(record, before, report);
            progress(report.events);
        }
    }

    /// Returns a state that matches the lines so far.
    pub fn current_state(&self) -> Option<State> {
        self.model.frontier().next()
    }

    /// Takes the step of a line.
    pub fn step(&mut self, record: &Record) -> Result<(), Refusal> {
        let entry = &record.entry;
        let mut closest: Option<Vec<Comparison>> = None;
        let Follower {
            model, interpreter, ..
        } = self;
        let mut matches = |spec: &Spec, evaluator: &mut Evaluator, state: &State| {
            let compared = entry.state.iter().filter_map(|(index, logged)| {
                let Observable { name, value, .. } = interpreter.observable(*index)?;
                let value = match value {
                    Observed::Variable(index) => state.get(*index)?.clone(),
                    Observed::Operator(id) => evaluator
                        .eval(spec, *id, state)
                        .unwrap_or_else(|error| undefined(&error)),
                };
                interpreter
                    .values
                    .compare(name, &value, logged, entry.node.as_deref())
            });
            let differences: Vec<Comparison> = compared.collect();
            let is_equal = differences.is_empty();
            if !is_equal
                && closest
                    .as_ref()
                    .is_none_or(|closest| differences.len() < closest.len())
            {
                closest = Some(differences);
            }
            is_equal
        };
        let taken = model.step_to(entry.event.clone(), &mut matches, &mut ());
        let taken = taken.map_err(|failure| {
            // Other failures do not depend on the logged state.
            let differences = closest.iter().flatten().flat_map(Comparison::differences);
            Refusal {
                failure: Box::new(failure),
                notes: differences.map(|line| format!("\n    {line}")).collect(),
            }
        });
        taken?;
        model.trim().map_err(Refusal::new)
    }

    /// Counts an accepted line and keeps it as context for later lines.
    fn accept(&mut self, record: Record, before: Option<State>, report: &mut LogReport) {
        self.count(&record, report);
        if self.recent.len() >= CONTEXT {
            self.recent.pop_front();
        }
        if let (Some(before), Some(after)) = (before, self.current_state()) {
            self.recent.push_back(Step {
                record,
                before,
                after,
            });
        }
    }

    /// Counts the action of a line, and the variables that were compared.
    pub fn count(&self, record: &Record, report: &mut LogReport) {
        count(&mut report.actions, &record.entry.event.name);
        for (variable, _) in &record.entry.state {
            self.interpreter
                .observable(*variable)
                .iter()
                .for_each(|found| count(&mut report.compared, &found.name));
        }
    }

    /// Describes a line that the spec does not allow. `before` is a state of the spec before the line.
    pub fn reject(&mut self, record: &Record, refusal: Refusal, before: Option<State>) -> Verdict {
        let Refusal { failure, notes } = refusal;
        let failure = *failure;
        if failure.class.oracle == oracle::SPEC || oracle::is_ambiguous(&failure) {
            return Verdict::Invalid(spec_error(&record.log, Some(record.line), &failure));
        }
        let reason = failure.reason.trim_end().to_owned() + &notes.concat();
        let state = before
            .iter()
            .flat_map(|state| self.variables.iter().zip(state.values()));
        let accepted = self.recent.iter().map(
            |Step {
                 record,
                 before,
                 after,
             }| AcceptedLine {
                log: record.log.to_string(),
                line: record.line,
                text: record.text.clone(),
                changes: state_changes(self.variables, before, after),
            },
        );
        Verdict::Rejected(Box::new(Rejection {
            log: record.log.to_string(),
            line: record.line,
            text: record.text.clone(),
            event: failure.event,
            cause: failure.class.to_string(),
            reason,
            state: state
                .map(|(name, value)| (name.to_string(), value.brief(10_000).to_string()))
                .collect(),
            possible: self.model.enabled().into_iter().collect(),
            accepted: accepted.collect(),
            help: unlogged_help(self.settings.unlogged),
        }))
    }
}

/// Returns the value that reports show if an operator cannot be evaluated. No value of a log equals it.
fn undefined(error: &EvalError) -> Value {
    Value::model(&format!("(an error: {})", error.message))
}

/// Returns advice for logs of correct systems.
fn unlogged_help(allowed: usize) -> String {
    match allowed {
        0 => "if the system takes steps that it does not log, allow them with --unlogged=1"
            .to_owned(),
        1 => "the check allowed 1 step without a line; --unlogged=2 allows more".to_owned(),
        steps => format!(
            "the check allowed {steps} steps without a line; --unlogged={} allows more",
            steps + 1
        ),
    }
}

fn count(counts: &mut BTreeMap<String, u64>, name: &str) {
    match counts.get_mut(name) {
        Some(count) => *count += 1,
        None => drop(counts.insert(name.to_owned(), 1)),
    }
}

/// Converts a failure that says nothing about the system.
pub(crate) fn spec_error(log: &str, line: Option<u64>, failure: &Failure) -> InputError {
    let help = match oracle::is_ambiguous(failure) {
        true => "log more values of the state, or use a smaller number for --unlogged",
        false => "correct the spec or its configuration, or the value in the log",
    };
    let event = if line.is_some() {
        format!("{}: ", shorten(&failure.event))
    } else {
        String::new()
    };
    let message = event + failure.reason.trim_end();
    InputError {
        log: log.to_owned(),
        line,
        message,
        help: help.to_owned(),
    }
}
