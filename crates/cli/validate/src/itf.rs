//! Checks traces in the Informal Trace Format (ITF), which Quint, Apalache and `modelfuzz check`
//! write.
//!
//! A trace has whole states instead of events. Its first state must be an initial state, and each
//! other state must be a successor of the state before.

use modelfuzz_conformance::failures::{describe_invariant, describe_step};
use modelfuzz_spec::{Spec, itf};
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{Comparison, EvalError, Evaluator, State, state_changes};
use serde_json::Value as Json;

use crate::{AcceptedLine, InputError, Log, LogReport, Rejection, Verdict};

/// The default limit on spec states compared with each trace state.
pub const DEFAULT_ITF_LIMIT: u64 = 10_000_000;

const FORMAT_HELP: &str = "write the trace with `quint run --out-itf`, and use the same spec here";

/// Checks a trace. Line numbers in the report are 1-based state numbers.
///
/// The verdict is unknown if none of the first `limit` successors of a state fits the trace.
pub fn check_itf(spec: &Spec, log: Log<'_>, limit: Option<u64>) -> LogReport {
    let mut checker = Checker {
        spec,
        evaluator: Evaluator::new(spec),
        limit: limit.unwrap_or(DEFAULT_ITF_LIMIT),
        state: None,
        accepted: Vec::new(),
        report: LogReport::new(log.name.clone()),
    };

    if let Err(verdict) = checker.check(log) {
        checker.report.verdict = verdict;
    }
    checker.report
}

struct Checker<'s> {
    spec: &'s Spec,
    evaluator: Evaluator,
    limit: u64,
    /// The last accepted state.
    state: Option<State>,
    accepted: Vec<AcceptedLine>,
    report: LogReport,
}

/// A state that the spec allows next.
struct Candidate {
    action: String,
    state: State,
    /// The number of variables that differ from the trace.
    distance: usize,
}

impl Checker<'_> {
    fn check(&mut self, log: Log<'_>) -> Result<(), Verdict> {
        let trace: Json = serde_json::from_reader(log.text)
            .map_err(|error| self.invalid(&format!("the trace is not JSON: {error}")))?;
        let Some(states) = trace["states"].as_array().filter(|all| !all.is_empty()) else {
            return Err(self.invalid("the trace has no states"));
        };

        for state in states {
            self.report.events += 1;
            let values = read_state(state, self.spec.variables())
                .map_err(|message| self.invalid(&message))?;

            match self.nearest(&values)? {
                Some(found) if found.distance == 0 => self.accept(found)?,
                nearest => return Err(self.reject_step(nearest, &values)),
            }
        }
        Ok(())
    }

    /// Finds the next spec state that is most similar to the values of the trace.
    fn nearest(&mut self, values: &[Value]) -> Result<Option<Candidate>, Verdict> {
        let (spec, limit) = (self.spec, self.limit);
        // Only a configuration can create model values.
        let has_models = !spec.config().assignments.is_empty();
        let differs = |(own, traced): &(&Value, &Value)| {
            own != traced && (!has_models || as_in_trace(own) != **traced)
        };

        let mut nearest: Option<Candidate> = None;
        let mut count = 0;
        let mut visit = |action: &str, state: State| {
            count += 1;
            let distance = state.values().iter().zip(values).filter(differs).count();
            if nearest.as_ref().is_none_or(|old| distance < old.distance) {
                let action = action.to_owned();
                nearest = Some(Candidate {
                    action,
                    state,
                    distance,
                });
            }
            distance > 0 && count <= limit
        };

        let evaluator = &mut self.evaluator;
        let result = match &self.state {
            Some(state) => evaluator.visit_successors(spec, state, &mut visit),
            None => evaluator.visit_initial_states(spec, &mut |state| visit("initial", state)),
        };
        result.map_err(|error| self.failed(&error))?;

        if count > limit {
            let message = format!("the spec allows more than {limit} states here");
            let help = "raise --max-steps, or let the spec choose from smaller sets";
            return Err(Verdict::Unknown(self.error(&message, help)));
        }
        Ok(nearest)
    }

    /// Checks the invariants and properties in a state, and continues from this state.
    fn accept(&mut self, found: Candidate) -> Result<(), Verdict> {
        let variables = self.spec.variables();
        let changes = match &self.state {
            Some(before) => state_changes(variables, before, &found.state),
            None => Vec::new(),
        };

        for (name, invariant) in self.spec.invariants() {
            let holds = self.evaluator.holds(self.spec, *invariant, &found.state);
            if !holds.map_err(|error| self.failed(&error))? {
                let reason = format!("the invariant {name} is false\n{}", changes.join("\n"));
                let help = "the spec allows this state, so fix the spec or its invariant";
                return Err(self.reject(&format!("invariant: {name}"), reason, help));
            }
        }
        self.check_properties(&found.state)?;

        self.accepted.push(AcceptedLine {
            log: self.report.log.clone(),
            line: self.report.events,
            text: format!("state {} ({})", self.report.events, found.action),
            changes,
        });
        for variable in variables {
            *self
                .report
                .compared
                .entry(variable.to_string())
                .or_default() += 1;
        }
        if self.state.is_some() {
            *self.report.actions.entry(found.action).or_default() += 1;
        }

        self.state = Some(found.state);
        Ok(())
    }

    /// Checks the safety properties for the next state and the step to it.
    fn check_properties(&mut self, state: &State) -> Result<(), Verdict> {
        let spec = self.spec;
        let properties = spec.properties();

        let is_initial = self.state.is_none();
        let initially = properties.initially.iter().filter(|_| is_initial);
        for (name, predicate) in initially.chain(&properties.always) {
            let holds = self.evaluator.holds(spec, *predicate, state);
            if !holds.map_err(|error| self.failed(&error))? {
                return Err(
                    self.reject_property(name, &describe_invariant(spec, *predicate, state).text)
                );
            }
        }

        let Some(before) = &self.state else {
            return Ok(());
        };
        for (name, action) in &properties.steps {
            let holds = self.evaluator.eval_step(spec, *action, before, state);
            if !holds.map_err(|error| self.failed(&error))? {
                return Err(
                    self.reject_property(name, &describe_step(spec, *action, before, state).text)
                );
            }
        }
        Ok(())
    }

    fn reject_property(&self, name: &str, why: &str) -> Verdict {
        let reason = format!("the property {name} is false\n{}", why.trim_end());
        let help = "the spec allows this state, so fix the spec or its property";
        self.reject(&format!("property: {name}"), reason, help)
    }

    fn reject_step(&self, nearest: Option<Candidate>, values: &[Value]) -> Verdict {
        let signature = match self.state {
            Some(_) => "conformance: no action leads to this state",
            None => "conformance: this is not an initial state",
        };
        let help = "check that the trace and the spec have the same constants";
        let Some(nearest) = nearest else {
            return self.reject(signature, "the spec allows no state here".to_owned(), help);
        };

        let mut reason = format!("the most similar state ({}) differs:\n", nearest.action);
        for (index, variable) in self.spec.variables().iter().enumerate() {
            let comparison = Comparison {
                place: variable.to_string(),
                first: ("the spec has", as_in_trace(&nearest.state.values()[index])),
                second: ("the trace has", values[index].clone()),
            };
            for difference in comparison.differences() {
                reason += &format!("  {difference}\n");
            }
        }
        self.reject(signature, reason, help)
    }

    fn reject(&self, signature: &str, reason: String, help: &str) -> Verdict {
        let mut state = Vec::new();
        if let Some(before) = &self.state {
            for (name, value) in self.spec.variables().iter().zip(before.values()) {
                state.push((name.to_string(), value.to_string()));
            }
        }

        let text = format!("state {}", self.report.events);
        Verdict::Rejected(Box::new(Rejection {
            log: self.report.log.clone(),
            line: self.report.events,
            event: text.clone(),
            text,
            signature: signature.to_owned(),
            reason,
            state,
            possible: Vec::new(),
            accepted: self.accepted.clone(),
            help: help.to_owned(),
            history: None,
        }))
    }

    fn failed(&self, error: &EvalError) -> Verdict {
        let message = error.to_diagnostic().describe(self.spec.sources());
        let message = message.trim_end();
        let help = "fix the spec; to check a trace, modelfuzz must be able to enumerate the values of \
             each choice";
        Verdict::Invalid(self.error(message, help))
    }

    fn invalid(&self, message: &str) -> Verdict {
        Verdict::Invalid(self.error(message, FORMAT_HELP))
    }

    fn error(&self, message: &str, help: &str) -> InputError {
        InputError {
            line: Some(self.report.events).filter(|state| *state > 0),
            ..InputError::new(&self.report.log, message, help)
        }
    }
}

/// Returns a state's values in variable order.
fn read_state(state: &Json, variables: &[Symbol]) -> Result<Vec<Value>, String> {
    let found = itf::read_state(state, variables, &|_| None)?;
    for (index, variable) in variables.iter().enumerate() {
        if !found.contains_key(&index) {
            return Err(format!("the state has no value for `{variable}`"));
        }
    }
    Ok(found.into_values().collect())
}

/// Replaces model values with strings, because ITF does not distinguish them.
fn as_in_trace(value: &Value) -> Value {
    // The JSON parser rejects such deep values, so no trace has them.
    const MAX_DEPTH: u32 = 128;
    let all = |items: &[Value]| items.iter().map(as_in_trace).collect();

    match value {
        _ if value.depth() > MAX_DEPTH => value.clone(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) => value.clone(),
        Value::Model(name) => Value::Str(name.clone()),
        Value::Seq(items) => Value::seq(all(items.as_slice())),
        Value::Set(_) | Value::Lazy(_) => match value.as_set() {
            Ok(set) => Value::set(all(set.as_slice())),
            Err(_) => value.clone(),
        },
        Value::Record(record) => {
            let fields = record
                .fields()
                .map(|(name, field)| (name.clone(), as_in_trace(field)));
            Value::record(fields.collect())
        }
        Value::Function(map) => {
            let entries = map
                .entries()
                .map(|(key, item)| (as_in_trace(key), as_in_trace(item)));
            itf::function(entries.collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use modelfuzz_tla::loader::Memory;

    use super::*;

    /// Returns the failure signature for a trace in which `x` counts from 0 to 2.
    fn signature(property: &str) -> Option<String> {
        let module = format!(
            "---- MODULE M ----\nEXTENDS Naturals\nVARIABLE x\n\
             Init == x = 0\nNext == x' = x + 1\nP == {property}\n===="
        );
        let config = "INIT Init NEXT Next PROPERTY P".to_owned();
        let files = Memory::new(vec![("M.tla".into(), module), ("M.cfg".into(), config)]);
        let spec = Spec::load(&files, "M.tla", "M.cfg").unwrap();

        let trace = r#"{"states": [{"x": 0}, {"x": 1}, {"x": 2}]}"#;
        let log = Log {
            name: "trace".into(),
            text: Box::new(trace.as_bytes()),
        };
        match check_itf(&spec, log, None).verdict {
            Verdict::Rejected(rejection) => Some(rejection.signature),
            _ => None,
        }
    }

    #[test]
    fn a_trace_must_satisfy_the_safety_properties() {
        assert_eq!(signature(r"x = 0 /\ [](x < 3) /\ [][x' > x]_x"), None);
        for property in ["x = 1", "[](x < 2)", "[][x = 0]_x"] {
            assert_eq!(signature(property).as_deref(), Some("property: P"));
        }
    }
}
