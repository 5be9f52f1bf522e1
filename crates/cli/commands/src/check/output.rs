//! Formats the result of `modelfuzz check`, as text and as JSON.

use std::io::{self, Write};

use modelfuzz_checker::{CheckResult, Limit, Verdict};
use modelfuzz_conformance::failures::describe_culprit;
use modelfuzz_spec::{Spec, itf};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, State, changes, shorten};
use serde_json::{Value as Json, json};

/// The JSON format version. Bump it when a field is removed or changes meaning.
const SCHEMA: &str = "modelfuzz-check/1";

/// Values are truncated to this many bytes.
const MAX_VALUE: usize = 10_000;

/// The result of a search.
pub(super) struct Report<'r> {
    pub spec: &'r Spec,
    pub found: &'r CheckResult,
    pub shown: &'r Shown,
    /// The memory limit, in bytes.
    pub memory: Option<u64>,
}

/// The names and values to print for a state.
pub(super) type Fields = Vec<(String, Value)>;

/// What a counterexample prints: each state's variables, or the ALIAS fields.
pub(super) struct Shown {
    pub states: Vec<Fields>,
    /// The error from evaluating the ALIAS, if any, in which case the variables are printed
    /// instead.
    pub alias_error: Option<String>,
}

impl Shown {
    pub(super) fn new(spec: &Spec, verdict: &Verdict) -> Shown {
        let path = verdict.path();
        // An ALIAS can use primed variables. In a loop, the last state leads to the first repeated
        // state.
        let after_last = if let Verdict::Liveness { repeats_from, .. } = verdict {
            path.get(*repeats_from)
        } else {
            None
        };

        match aliased(spec, path, after_last) {
            Ok(Some(states)) => Shown {
                states,
                alias_error: None,
            },
            Ok(None) => Shown {
                states: plain(spec, path),
                alias_error: None,
            },
            Err(alias_error) => Shown {
                states: plain(spec, path),
                alias_error: Some(alias_error),
            },
        }
    }
}

/// Returns the variables of each state with their values.
fn plain(spec: &Spec, path: &[State]) -> Vec<Fields> {
    let mut states = Vec::new();
    for state in path {
        let names = spec.variables().iter().map(ToString::to_string);
        states.push(names.zip(state.values().iter().cloned()).collect());
    }
    states
}

/// Evaluates the ALIAS in each state. Without a loop, the last state is its own successor, as in
/// TLC.
fn aliased(
    spec: &Spec,
    path: &[State],
    after_last: Option<&State>,
) -> Result<Option<Vec<Fields>>, String> {
    let Some(alias) = spec.alias() else {
        return Ok(None);
    };

    let mut evaluator = Evaluator::new(spec);
    let mut states = Vec::new();
    for (at, state) in path.iter().enumerate() {
        let next = path.get(at + 1).or(after_last).unwrap_or(state);
        let value = evaluator.eval_between(spec, alias, state, next);
        let value = value.map_err(|error| error.to_diagnostic().render(spec.sources()))?;

        let Value::Record(record) = &value else {
            let kind = value.kind();
            return Err(format!("expected a record as the ALIAS, found {kind}\n"));
        };
        let fields = record
            .fields()
            .map(|(name, value)| (name.to_string(), value.clone()));
        states.push(fields.collect());
    }

    Ok(Some(states))
}

impl Report<'_> {
    /// Prints the verdict, the counterexample, the counts of each action, and the totals.
    pub(super) fn print_text(&self, out: &mut dyn Write) -> io::Result<()> {
        self.print_verdict(out)?;
        let found = self.found;
        for other in &self.others() {
            let shown = Shown::new(self.spec, &other.verdict);
            Report {
                found: other,
                shown: &shown,
                ..*self
            }
            .print_verdict(out)?;
        }

        if let Some(behaviours) = found.behaviours {
            return writeln!(
                out,
                "{behaviours} random behaviours, {} states generated",
                found.generated
            );
        }

        if !found.coverage.is_empty() {
            writeln!(out, "Actions (distinct states : generated states)")?;
            for action in &found.coverage {
                writeln!(
                    out,
                    "    {}: {}:{}",
                    shorten(&action.action),
                    action.distinct,
                    action.generated
                )?;
            }
        }

        if found.distinct > 0 {
            write!(
                out,
                "Probability of a fingerprint collision: {} calculated",
                probability(found.collision.calculated)
            )?;
            match found.collision.actual {
                Some(actual) => writeln!(
                    out,
                    ", {} based on the actual fingerprints",
                    probability(actual)
                )?,
                None => writeln!(out)?,
            }
        }

        writeln!(
            out,
            "{} states generated, {} distinct states found, {} states left on queue, depth {}",
            found.generated, found.distinct, found.left_on_queue, found.depth
        )
    }

    /// Returns the results for any additional violations.
    fn others(&self) -> Vec<CheckResult> {
        let mut results = Vec::new();
        for (verdict, actions) in &self.found.others {
            results.push(CheckResult {
                verdict: verdict.clone(),
                actions: actions.clone(),
                others: Vec::new(),
                ..self.found.clone()
            });
        }
        results
    }

    /// Prints the verdict and its counterexample.
    fn print_verdict(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}", shorten(&self.message()))?;
        print_path(self, out)?;

        if let Some((invariant, state)) = self.found.verdict.false_invariant(self.spec)
            && let Some(culprit) = Evaluator::new(self.spec).culprit(self.spec, invariant, state)
        {
            let why = describe_culprit(&culprit, self.spec.sources());
            writeln!(out, "in the last state, {}", shorten(&why))?;
        }

        if let Verdict::Liveness {
            path, repeats_from, ..
        } = &self.found.verdict
        {
            // The action following the path leads back to the start of the loop.
            let action = self.found.actions.get(path.len());
            writeln!(out, "{}\n", repetition(path.len(), *repeats_from, action))?;
        }
        Ok(())
    }

    /// Prints one JSON object:
    ///
    /// - `schema`: [`SCHEMA`];
    /// - `verdict`: `ok`, `invariant`, `property`, `assumption`, `postcondition`, `possible`,
    ///   `deadlock`, `error` (an error in the spec), or the reason for an early end: `bound`,
    ///   `time`, `memory`, `fault`;
    /// - `message`: the verdict as a sentence;
    /// - `generated`, `distinct`, `depth`, `left_on_queue`: counts;
    /// - `collision`: the `calculated` and `actual` (or null) fingerprint collision probabilities;
    /// - `coverage`: for each action its `action`, `distinct` and `generated`;
    /// - `counterexample`: null, or an ITF trace, which uses the ALIAS fields if there is an ALIAS;
    /// - `others`: messages for additional violations, with `--keep-going`;
    /// - `behaviours`: null, or the number of random behaviours, with `--runs`.
    pub(super) fn print_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let found = self.found;

        let mut coverage = Vec::new();
        for counts in &found.coverage {
            coverage.push(json!({
                "action": counts.action,
                "distinct": counts.distinct,
                "generated": counts.generated,
            }));
        }

        let mut others = Vec::new();
        for found in &self.others() {
            others.push(Report { found, ..*self }.message());
        }

        let counterexample = if self.shown.states.is_empty() {
            Json::Null
        } else {
            itf::trace_of(&self.shown.states, &found.actions)
        };
        let counterexample = with_verdict(counterexample, &found.verdict);

        let object = json!({
            "schema": SCHEMA,
            "verdict": self.word(),
            "message": self.message(),
            "generated": found.generated,
            "distinct": found.distinct,
            "depth": found.depth,
            "left_on_queue": found.left_on_queue,
            "collision": {
                "calculated": found.collision.calculated,
                "actual": found.collision.actual,
            },
            "coverage": coverage,
            "counterexample": counterexample,
            "behaviours": found.behaviours,
            "others": others,
        });
        writeln!(out, "{object:#}")
    }

    /// Returns the verdict as a machine-readable word.
    pub(super) fn word(&self) -> &'static str {
        match &self.found.verdict {
            Verdict::Ok => "ok",
            Verdict::Invariant { .. } => "invariant",
            Verdict::Property { .. } | Verdict::Liveness { .. } => "property",
            Verdict::Impossible { .. } => "possible",
            Verdict::Assumption { .. } => "assumption",
            Verdict::Postcondition { .. } => "postcondition",
            Verdict::Deadlock { .. } => "deadlock",
            Verdict::Error { .. } => "error",
            Verdict::LimitReached(Limit::Time) => "time",
            Verdict::LimitReached(Limit::Memory) => "memory",
            Verdict::LimitReached(Limit::InternalError) => "fault",
            Verdict::LimitReached(_) => "bound",
        }
    }

    /// Returns the verdict as a sentence, with its source location.
    pub(super) fn message(&self) -> String {
        match &self.found.verdict {
            Verdict::Ok => "no error found".to_owned(),
            Verdict::Invariant { name, .. } => format!("invariant {name} is violated"),
            Verdict::Property { name, .. } | Verdict::Liveness { name, .. } => {
                format!("property {name} is violated")
            }
            Verdict::Impossible { name } => {
                let is_step = self
                    .spec
                    .possible()
                    .iter()
                    .any(|possible| possible.name == *name && possible.is_step);
                format!(
                    "no {} satisfies {name}, which is _POSSIBLE",
                    if is_step { "step" } else { "state" }
                )
            }
            Verdict::Postcondition { name } => format!("postcondition {name} is false"),
            Verdict::Deadlock { .. } => "deadlock reached".to_owned(),
            Verdict::Assumption { index } => self.assumption(*index),
            Verdict::Error { error, .. } => error
                .to_diagnostic()
                .render(self.spec.sources())
                .trim_end()
                .to_owned(),
            Verdict::LimitReached(limit) => self.limit(*limit),
        }
    }

    fn assumption(&self, index: usize) -> String {
        let spec = self.spec;
        let (_, id) = spec.assumptions()[index];
        let (span, _) = spec.expression_place(id);

        Diagnostic::new(span, format!("assumption {} is false", index + 1))
            .describe(spec.sources())
            .trim_end()
            .to_owned()
    }

    fn limit(&self, limit: Limit) -> String {
        let reached = match limit {
            Limit::States => "distinct state limit reached".to_owned(),
            Limit::Depth => "depth limit reached".to_owned(),
            Limit::Successors => "one state has more than 4,194,304 successors".to_owned(),
            Limit::Time => "time limit reached".to_owned(),
            Limit::Memory => match self.memory {
                Some(bytes) => format!(
                    "memory limit reached: the process uses more than {} MiB",
                    bytes >> 20
                ),
                None => "memory limit reached".to_owned(),
            },
            Limit::InternalError => {
                return "internal error: a worker was lost; please report this with the spec"
                    .to_owned();
            }
        };
        format!("unknown: {reached}; the search is incomplete")
    }
}

/// Adds the name of the violated invariant, or the index of the first state that is repeated forever.
pub(super) fn with_verdict(mut trace: Json, verdict: &Verdict) -> Json {
    match verdict {
        _ if trace.is_null() => {}
        Verdict::Invariant { name, .. } => trace["#meta"][itf::INVARIANT] = json!(&**name),
        Verdict::Liveness { repeats_from, .. } => trace["loop"] = json!(repeats_from),
        _ => {}
    }
    trace
}

/// Describes the end of a behaviour: the states from index `from` on are repeated forever.
fn repetition(states: usize, from: usize, action: Option<&String>) -> String {
    // A loop that has only the last state is stuttering.
    if from + 1 >= states {
        return format!(
            "nothing changes after state {states}, and no fairness condition forbids this"
        );
    }

    let action = action_suffix(action);
    format!("back to state {}{action}, and so on forever", from + 1)
}

/// Returns a suffix such as ` (Send)`, or an empty string if the action is unknown.
fn action_suffix(action: Option<&String>) -> String {
    match action {
        Some(action) => format!(" ({})", shorten(action)),
        None => String::new(),
    }
}

fn probability(value: f64) -> String {
    if value == 0.0 {
        "0".to_owned()
    } else {
        format!("{value:.1E}")
    }
}

/// Prints a counterexample: the whole first state, the changes of each step, and the whole last
/// state.
fn print_path(result: &Report<'_>, out: &mut dyn Write) -> io::Result<()> {
    let states = &result.shown.states;
    if let Some(alias_error) = &result.shown.alias_error {
        writeln!(
            out,
            "could not evaluate the ALIAS:\n{}",
            alias_error.trim_end()
        )?;
    }

    for (index, state) in states.iter().enumerate() {
        let action = action_suffix(result.found.actions.get(index));
        writeln!(out, "\nstate {}{action}", index + 1)?;

        if index > 0 {
            print_changes(&states[index - 1], state, out)?;
        }
        if index == 0 || index + 1 == states.len() {
            print_state(state, out)?;
        }
    }

    if !states.is_empty() {
        writeln!(out)?;
    }
    Ok(())
}

fn print_changes(
    before: &[(String, Value)],
    after: &[(String, Value)],
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut any = false;
    for ((name, old), (_, new)) in before.iter().zip(after) {
        for line in changes(name, old, new) {
            any = true;
            writeln!(out, "    {}", cut(line))?;
        }
    }

    if !any {
        writeln!(out, "    nothing changes")?;
    }
    Ok(())
}

fn print_state(state: &[(String, Value)], out: &mut dyn Write) -> io::Result<()> {
    for (name, value) in state {
        writeln!(out, "/\\ {} = {}", shorten(name), value.brief(MAX_VALUE))?;
    }
    Ok(())
}

/// Truncates a line to `MAX_VALUE` bytes and marks it as truncated.
fn cut(line: String) -> String {
    if line.len() <= MAX_VALUE {
        return line;
    }

    let start = &line[..line.floor_char_boundary(MAX_VALUE)];
    format!("{start}... (truncated from {} bytes)", line.len())
}
