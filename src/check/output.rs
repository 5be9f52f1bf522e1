//! Formats the result of `modelfuzz check`, as text and as JSON.

use std::io::{self, Write};

use modelfuzz_tla::checker::{CheckResult, Limit, Verdict};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Evaluator, Spec, State, changes, itf, shorten};
use serde_json::{Value as Json, json};

/// The version of the JSON. It changes if a field changes its meaning or is removed.
const SCHEMA: &str = "modelfuzz-check/1";

/// The number of bytes of a value that are printed.
const MAX_VALUE: usize = 10_000;

/// The result of a search.
pub(super) struct Result<'r> {
    pub spec: &'r Spec,
    pub found: &'r CheckResult,
    pub shown: &'r Shown,
    /// The memory limit, in bytes.
    pub memory: Option<u64>,
}

/// The names and values that are printed of a state.
pub(super) type Fields = Vec<(String, Value)>;

/// The printed parts of a counterexample: the variables of each state, or the fields of the ALIAS.
pub(super) struct Shown {
    pub states: Vec<Fields>,
    /// The error of an ALIAS that cannot be evaluated. The variables are printed instead.
    pub trouble: Option<String>,
}

impl Shown {
    pub(super) fn new(spec: &Spec, verdict: &Verdict) -> Shown {
        let path = verdict.path();
        let after_last = if let Verdict::Liveness { repeats_from, .. } = verdict {
            path.get(*repeats_from)
        } else {
            None
        };
        match aliased(spec, path, after_last) {
            Ok(Some(states)) => Shown {
                states,
                trouble: None,
            },
            Ok(None) => Shown {
                states: plain(spec, path),
                trouble: None,
            },
            Err(trouble) => Shown {
                states: plain(spec, path),
                trouble: Some(trouble),
            },
        }
    }
}

fn plain(spec: &Spec, path: &[State]) -> Vec<Fields> {
    let names: Vec<String> = spec.variables().iter().map(ToString::to_string).collect();
    path.iter()
        .map(|state| {
            names
                .iter()
                .cloned()
                .zip(state.values().iter().cloned())
                .collect()
        })
        .collect()
}

/// Evaluates the ALIAS in each state. Without a loop, the last state is its own successor, as in TLC.
fn aliased(
    spec: &Spec,
    path: &[State],
    after_last: Option<&State>,
) -> std::result::Result<Option<Vec<Fields>>, String> {
    let Some(alias) = spec.alias() else {
        return Ok(None);
    };
    let mut evaluator = Evaluator::new(spec);
    let mut states = Vec::new();
    for (at, state) in path.iter().enumerate() {
        let next = path.get(at + 1).or(after_last).unwrap_or(state);
        let value = evaluator.eval_between(spec, alias, state, next);
        match value.map_err(|error| error.to_diagnostic().render(spec.sources()))? {
            Value::Record(record) => {
                states.push(
                    record
                        .fields()
                        .map(|(name, value)| (name.to_string(), value.clone()))
                        .collect(),
                );
            }
            other => {
                return Err(format!(
                    "expected a record as the ALIAS, found {}\n",
                    other.kind()
                ));
            }
        }
    }
    Ok(Some(states))
}

impl Result<'_> {
    /// Prints the verdict, the counterexample, what each action did, and the counts.
    pub(super) fn print_text(&self, coverage: bool, out: &mut dyn Write) -> io::Result<()> {
        self.print_verdict(out)?;
        let found = self.found;
        for other in &self.others() {
            let shown = Shown::new(self.spec, &other.verdict);
            Result {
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
        if coverage && !found.coverage.is_empty() {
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

    /// Returns the results for the further violated conditions.
    fn others(&self) -> Vec<CheckResult> {
        let result = |(verdict, actions): &(Verdict, Vec<String>)| {
            let (verdict, actions) = (verdict.clone(), actions.clone());
            CheckResult {
                verdict,
                actions,
                others: Vec::new(),
                ..self.found.clone()
            }
        };
        self.found.others.iter().map(result).collect()
    }

    /// Prints the verdict and its counterexample.
    fn print_verdict(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}", shorten(&self.message()))?;
        path(self, out)?;
        match &self.found.verdict {
            Verdict::Liveness {
                path, repeats_from, ..
            } => {
                writeln!(
                    out,
                    "{}\n",
                    repetition(
                        path.len(),
                        *repeats_from,
                        self.found.actions.get(path.len())
                    )
                )
            }
            _ => Ok(()),
        }
    }

    /// Prints one JSON object:
    ///
    /// - `schema`: [`SCHEMA`];
    /// - `verdict`: `ok`, `invariant`, `property`, `assumption`, `postcondition`, `possible`, `deadlock`, `error` (a fault of the spec),
    ///   or what stopped it: `bound`, `time`, `memory`, `fault`; and `message`, the same for people;
    /// - `generated`, `distinct`, `depth`, `left_on_queue`: counts;
    /// - `collision`: `calculated` and `actual` (or null), probabilities that two states were taken for one;
    /// - `coverage`: for each action its `action`, `distinct` and `generated`;
    /// - `counterexample`: null, or a trace in the Informal Trace Format, of the fields of the ALIAS where there is one;
    /// - `others`: the messages about further violated conditions, with `--continue`;
    /// - `behaviours`: null, or the number of random behaviours, with `--simulate`.
    pub(super) fn print_json(&self, out: &mut dyn Write) -> io::Result<()> {
        let found = self.found;
        let coverage: Vec<Json> = found
            .coverage
            .iter()
            .map(|one| json!({"action": one.action, "distinct": one.distinct, "generated": one.generated}))
            .collect();
        let counterexample = if self.shown.states.is_empty() {
            Json::Null
        } else {
            itf::trace_of(&self.shown.states, &found.actions)
        };
        let counterexample = with_loop(counterexample, &found.verdict);
        let object = json!({
            "schema": SCHEMA,
            "verdict": self.word(),
            "message": self.message(),
            "generated": found.generated,
            "distinct": found.distinct,
            "depth": found.depth,
            "left_on_queue": found.left_on_queue,
            "collision": {"calculated": found.collision.calculated, "actual": found.collision.actual},
            "coverage": coverage,
            "counterexample": counterexample,
            "behaviours": found.behaviours,
            "others": self.others().iter().map(|other| Result { found: other, ..*self }.message()).collect::<Vec<_>>(),
        });
        writeln!(out, "{object:#}")
    }

    /// Returns the verdict in one word, for programs.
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

    /// Returns the verdict in a sentence, with its place in the source.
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
        let place = spec
            .assumptions()
            .get(index)
            .map(|(_, id)| spec.expression_place(*id).0);
        let message = format!("assumption {} is false", index + 1);
        let fault = Diagnostic::new(place.unwrap_or_default(), message);
        fault
            .render(spec.sources())
            .trim_end()
            .replacen("error: ", "", 1)
    }

    fn limit(&self, limit: Limit) -> String {
        let reached = match limit {
            Limit::States => "limit of distinct states reached".to_owned(),
            Limit::Depth => "depth limit reached".to_owned(),
            Limit::Successors => "one state has more than 4,194,304 successors".to_owned(),
            Limit::Time => "time limit reached".to_owned(),
            Limit::Memory => {
                let mebibytes = self.memory.unwrap_or_default() >> 20;
                format!("memory limit reached: the process uses more than {mebibytes} MiB")
            }
            Limit::InternalError => {
                "internal error: a worker was lost; please report this with the spec".to_owned()
            }
        };
        format!("{reached}; the search is incomplete")
    }
}

/// Adds the index of the first state that is repeated forever, if there is one.
pub(super) fn with_loop(mut trace: Json, verdict: &Verdict) -> Json {
    if let (Json::Object(trace), Verdict::Liveness { repeats_from, .. }) = (&mut trace, verdict) {
        trace.insert("loop".to_owned(), json!(repeats_from));
    }
    trace
}

/// Describes the end of a behaviour: the states from index `from` on are repeated forever.
fn repetition(states: usize, from: usize, action: Option<&String>) -> String {
    if from + 1 >= states {
        return format!(
            "nothing changes after state {states}, and no fairness condition forbids this"
        );
    }
    let action = action.map_or(String::new(), |action| format!(" ({})", shorten(action)));
    format!("back to state {}{action}, and so on forever", from + 1)
}

fn probability(value: f64) -> String {
    if value == 0.0 {
        "0".to_owned()
    } else {
        format!("{value:.1E}")
    }
}

/// The states of a counterexample: the first in full, then what changes, and the last in full again.
fn path(result: &Result<'_>, out: &mut dyn Write) -> io::Result<()> {
    let states = &result.shown.states;
    if let Some(trouble) = &result.shown.trouble {
        writeln!(out, "could not evaluate the ALIAS:\n{}", trouble.trim_end())?;
    }
    let mut before: Option<&Vec<(String, Value)>> = None;
    for (index, state) in states.iter().enumerate() {
        let action = result
            .found
            .actions
            .get(index)
            .map_or(String::new(), |action| format!(" ({})", shorten(action)));
        writeln!(out, "\nstate {}{action}", index + 1)?;
        if let Some(before) = before {
            changed(before, state, out)?;
        }
        if before.is_none() || index + 1 == states.len() {
            full(state, out)?;
        }
        before = Some(state);
    }
    if states.is_empty() {
        Ok(())
    } else {
        writeln!(out)
    }
}

fn changed(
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
    if any {
        Ok(())
    } else {
        writeln!(out, "    nothing changes")
    }
}

fn full(state: &[(String, Value)], out: &mut dyn Write) -> io::Result<()> {
    state.iter().try_for_each(|(name, value)| {
        writeln!(out, "/\\ {} = {}", shorten(name), value.brief(MAX_VALUE))
    })
}

fn cut(line: String) -> String {
    if line.len() <= MAX_VALUE {
        return line;
    }
    let end = (0..=MAX_VALUE)
        .rev()
        .find(|at| line.is_char_boundary(*at))
        .unwrap_or(0);
    format!(
        "{}... (cut: {} bytes in all)",
        line.get(..end).unwrap_or_default(),
        line.len()
    )
}
