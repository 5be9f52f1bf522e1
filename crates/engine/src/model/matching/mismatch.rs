//! Describes a report that the spec cannot explain, as a diff against the nearest spec state.

use modelfuzz_core::state::{Message, StateReport, Trigger};
use modelfuzz_core::trace::Value;
use modelfuzz_tla::fast::{Kind, Word};
use modelfuzz_tla::{EvalError, nearest};

use super::compare::{Comparer, Difference, is_collection};
use super::goal::Goal;
use super::hints::Hint;
use super::history::History;
use super::search::{Effort, Search};
use super::{FaultAction, Matcher};
use crate::failure::Failure;
use crate::model::{Model, failures};

/// The maximum number of differences that are shown for one value.
const MAX_DIFFERENCES: usize = 4;

/// The maximum number of steps that are listed, or searched for the cause of a mismatch.
pub(super) const MAX_STEPS: usize = 20;

/// The maximum length of a spec value in a diff, in bytes.
const MAX_VALUE: usize = 200;

/// How a report differs from the nearest spec state.
#[derive(Default)]
struct Diff {
    lines: Vec<String>,
    /// What differs first, for the failure signature.
    subject: Option<String>,
    /// A difference that no behaviour of the code could remove, such as a string for a number.
    type_error: Option<String>,
    /// Whether the node has not reported before. Later, a string may be a placeholder like "none".
    is_first_report: bool,
}

impl Model {
    /// Repeats a search that has failed, and reports how far it got.
    pub(super) fn reject(
        &mut self,
        matcher: &Matcher,
        history: &History,
        report: &StateReport,
        hints: &[Hint],
    ) -> Failure {
        let mut context = self.context(matcher);
        let reported = context.resolve(&history.belief.reported, report);
        let reported = reported.expect("the first search has resolved the fields");
        if let Err(failure) = context.compile_relaxed() {
            return failure;
        }

        let goal = Goal::new(&context, report, &reported, hints);
        let mut search = Search::new(&mut context, &goal, &history.entries, Effort::Thorough);
        let failure = search
            .run(&history.belief.states)
            .and_then(|_| search.describe(history));
        failure.unwrap_or_else(|error| {
            failures::faulty(&report.to_string(), &error, self.spec.sources())
        })
    }
}

impl Search<'_, '_> {
    fn describe(&mut self, history: &History) -> Result<Failure, EvalError> {
        let nearest = (0..self.candidates.len()).min_by_key(|index| {
            let candidate = &self.candidates[*index];

            // A path that overshoots in one variable to match another would make a confusing diff.
            let overshot = candidate
                .distances
                .iter()
                .filter(|(distance, smallest)| distance > smallest && *smallest > 0);
            let mismatches = candidate.mismatches() + candidate.cost + 2 * overshot.count();
            (
                candidate.hints_left,
                mismatches,
                candidate.cost,
                candidate.unhandled,
                candidate.step.is_none(),
                candidate.distance(),
            )
        });
        let nearest = nearest.expect("the search starts from a state");

        let failure = if self.candidates[nearest].hints_left > 0 {
            self.explain_hint(nearest)?
        } else {
            let is_first_report = self.history.is_empty() || self.is_start_up();
            let diff = self.diff(nearest, is_first_report)?;
            if let Some(error) = diff.type_error.clone()
                && !self.context.matcher.names.is_log
            {
                return Ok(Failure::from_setup_error(error));
            }
            self.explain_diff(nearest, diff)?
        };

        Ok(match self.doubt(&history.belief) {
            Some(doubt) => failures::undecided(&failure, &doubt),
            None => failure,
        })
    }

    fn explain_diff(&mut self, nearest: usize, diff: Diff) -> Result<Failure, EvalError> {
        let mut reason = String::from("the spec cannot reach this state\n");
        for line in &diff.lines {
            reason += &format!("    {line}\n");
        }

        let path = self.path(nearest);
        let steps = path
            .iter()
            .filter_map(|index| Some(&*self.candidates[*index].step.as_ref()?.1));
        match Vec::from_iter(steps).as_slice() {
            [] => reason += "the nearest spec state is the current one\n",
            steps @ [.., last] if steps.len() > MAX_STEPS => {
                let count = steps.len();
                reason +=
                    &format!("the nearest spec state follows {count} steps, ending with {last}\n");
            }
            steps => reason += &format!("the nearest spec state follows {}\n", steps.join(", ")),
        }

        let mut detail = diff.subject.expect("a failed search leaves a difference");
        let mut has_false_guard = false;
        if let Some(obstacle) = self.find_obstacle(nearest)? {
            has_false_guard = obstacle.signature.is_some();
            reason += &obstacle.text;
            detail = obstacle.signature.unwrap_or(detail);
        }
        reason += &self.notes();

        let bound = self.context.matcher.max_detours;
        if !has_false_guard && self.candidates.iter().any(|next| next.cost > bound) {
            reason += &format!(
                "note: not every path with more than {bound} detours was tried; InternalSteps sets this bound\n"
            );
        }

        let event = describe_trigger(self.goal.report);
        Ok(Failure::new(failures::signature(detail), event, reason))
    }

    /// Points out faults that the spec does not know about.
    fn notes(&self) -> String {
        let matcher = self.context.matcher;
        let mut notes = String::new();

        let models_crashes =
            matcher.models(FaultAction::Restart) || matcher.models(FaultAction::Crash);
        if self.goal.fault == Some(FaultAction::Restart) && !models_crashes {
            notes += "note: the spec has no Crash or Restart action, so a node must recover all the \
                      state that it reports\n";
        }

        let was_duplicated = self.history.iter().any(|entry| {
            matches!(&entry.report.trigger, Trigger::Duplicated(messages) if messages == self.goal.inputs)
        });
        if was_duplicated
            && matches!(self.goal.report.trigger, Trigger::Received(_))
            && !matcher.models(FaultAction::Duplication)
        {
            notes += "note: the network duplicated such a message; if the spec rules that out, call \
                      `.disable(&[ChoiceKind::Duplicate])`\n";
        }
        notes
    }

    fn diff(&mut self, nearest: usize, is_first_report: bool) -> Result<Diff, EvalError> {
        let mut diff = Diff {
            is_first_report,
            ..Diff::default()
        };
        let candidate = self.candidates[nearest].clone();

        for ((part, value), (distance, _)) in self.goal.fields.iter().zip(&candidate.distances) {
            if *distance > 0 {
                diff.subject
                    .get_or_insert(format!("{} differs from the spec", part.name));
                self.context.read(part, candidate.state, |comparer, word| {
                    diff.add(comparer, &part.label(), value, word);
                })?;
            }
        }

        // The messages of a broadcast usually share their mistake, so one is enough.
        if let Some(message) = self
            .goal
            .sent
            .get(candidate.unsent.trailing_zeros() as usize)
        {
            let Message { from, to, content } = message;
            diff.subject.get_or_insert(format!(
                "the spec does not send this {}",
                message_kind(content)
            ));
            diff.lines.push(format!(
                "{from} sent {to} a message that the spec does not: {content}"
            ));

            if let Some(word) = self.nearest_message(nearest, message)? {
                diff.add(self.context.comparer(), "message", content, word);
            }
            diff.check_field_names(self.context.comparer(), content);
        }
        Ok(diff)
    }

    /// Returns the most similar message that the spec could have sent on the way to a candidate.
    fn nearest_message(
        &mut self,
        nearest: usize,
        message: &Message,
    ) -> Result<Option<Word>, EvalError> {
        let matcher = self.context.matcher;
        let network = matcher.network.expect("messages are compared");

        let mut packets = Vec::new();
        for index in self.path(nearest).into_iter().rev().take(MAX_STEPS) {
            let before = self.candidates[index].state;
            for (_, state) in self.successors(index)? {
                if self
                    .goal
                    .changed_lock(self.context, self.history, before, state)?
                    .is_none()
                {
                    packets.extend(
                        network
                            .traffic(self.context.comparer(), before, state)
                            .added,
                    );
                }
            }
        }

        // A message with other fields is of another kind, and its differences would mean nothing.
        let comparer = self.context.comparer();
        let is_comparable = |difference: &Difference<'_>| match difference.field {
            Some(name) => difference.spec.is_some() || !comparer.names.fields.contains(name),
            None => !difference.path.is_empty(),
        };

        let mut similar = Vec::new();
        for packet in packets.iter().filter(|packet| packet.is_on_route(message)) {
            let differences = comparer.differences(&message.content, packet.content);
            if differences.iter().all(is_comparable) {
                let names = differences
                    .iter()
                    .filter(|found| matches!(found.reported, Some(Value::Node(_) | Value::Str(_))));
                similar.push(((names.count(), differences.len()), packet.content));
            }
        }
        Ok(similar
            .into_iter()
            .min_by_key(|(rank, _)| *rank)
            .map(|(_, content)| content))
    }
}

/// Describes how a reported value differs from a spec value, with one line per difference.
pub(super) fn diff_lines(
    comparer: Comparer<'_>,
    label: &str,
    value: &Value,
    word: Word,
) -> Vec<String> {
    let mut diff = Diff::default();
    diff.add(comparer, label, value, word);
    diff.lines
}

impl Diff {
    fn add(&mut self, comparer: Comparer<'_>, label: &str, value: &Value, word: Word) {
        let source = if comparer.names.is_log { "log" } else { "code" };
        let differences = comparer.differences(value, word);
        for difference in differences.iter().take(MAX_DIFFERENCES) {
            let spec = difference
                .spec
                .map(|word| comparer.evaluator.value(word).brief(MAX_VALUE).to_string());
            let values = match (difference.reported, spec) {
                (Some(code), Some(spec)) => format!("the {source} has {code}, the spec has {spec}"),
                (Some(code), None) => format!("only the {source} has {code}"),
                (None, Some(spec)) => format!("only the spec has {spec}"),
                (None, None) => unreachable!("a difference has at least one side"),
            };

            let line = format!("{label}{}: {values}", difference.path);
            if let Some(help) = self.type_help(comparer, difference) {
                self.type_error
                    .get_or_insert(format!("mismatched types in {line}\nhelp: {help}"));
            }
            self.lines.push(line);
        }

        if let Some(more @ 1..) = differences.len().checked_sub(MAX_DIFFERENCES) {
            self.lines.push(format!("{label}: and {more} more"));
        }
        self.check_field_names(comparer, value);
    }

    fn type_help(
        &self,
        comparer: Comparer<'_>,
        difference: &Difference<'_>,
    ) -> Option<&'static str> {
        let (value, word) = difference.reported.zip(difference.spec)?;
        let kind = comparer.evaluator.kind(word);
        let is_name = comparer.evaluator.name(word).is_some();

        let is_mistyped = match value {
            _ if *value == Value::NIL && !comparer.names.has_null() => {
                return Some("`None` stands for the constant Nil; define it, as in `Nil == -1`");
            }
            Value::Int(_) if kind == Kind::Model && comparer.node(word).is_some() => {
                return Some(
                    "report nodes as `NodeId`, or number them in the spec with `n1 == 0` and so on",
                );
            }
            _ if kind == Kind::Function && !is_collection(value) => {
                return Some(
                    "if the variable is indexed by node, name the nodes n1, n2, ... in the configuration",
                );
            }
            _ if is_name => {
                self.is_first_report
                    && kind != Kind::Model
                    && matches!(value, Value::Int(_) | Value::Bool(_))
            }
            Value::Int(_) => word.to_int().is_none(),
            Value::Bool(_) => word.to_bool().is_none(),
            Value::Str(text) => {
                let is_quoted = word
                    .to_int()
                    .is_some_and(|number| text.parse() == Ok(number));
                is_quoted || (self.is_first_report && !comparer.spec.has_name(text))
            }
            Value::Node(_) | Value::Constant(_) => false,
            // A list may fit a function with another domain.
            Value::Seq(_) => kind != Kind::Function || self.is_first_report,
            Value::Set(_) | Value::Record(_) => true,
        };
        is_mistyped.then_some("report a value of the type that the spec uses")
    }

    /// Finds a struct field that no record in the spec has. A record in which no name is known
    /// may be a map.
    fn check_field_names(&mut self, comparer: Comparer<'_>, value: &Value) {
        let known = &comparer.names.fields;
        match value {
            Value::Seq(items) | Value::Set(items) => {
                for item in items {
                    self.check_field_names(comparer, item);
                }
            }
            Value::Record(fields) => {
                let is_struct = fields.iter().any(|(name, _)| known.contains(&**name));
                for (name, item) in fields {
                    if is_struct && !known.contains(&**name) {
                        let mut names = Vec::from_iter(known.iter().map(String::as_str));
                        names.sort_unstable();
                        let help = match nearest(name, names) {
                            Some(field) => format!("did you mean `{field}`?"),
                            None => "rename the field, or omit it with `#[serde(skip)]`".to_owned(),
                        };
                        self.type_error.get_or_insert(format!(
                            "no record in the spec has the field `{name}` of {value}\nhelp: {help}"
                        ));
                    }
                    self.check_field_names(comparer, item);
                }
            }
            _ => {}
        }
    }
}

/// Returns a phrase such as `Vote message`, if the message starts with its kind.
fn message_kind(content: &Value) -> String {
    let tag = match content {
        Value::Record(fields) => {
            let is_tag = |name: &str| {
                ["type", "kind", "tag"]
                    .iter()
                    .any(|end| name.to_lowercase().ends_with(end))
            };
            fields
                .iter()
                .find(|(name, _)| is_tag(name))
                .map(|(_, value)| value)
        }
        other => Some(other),
    };

    match tag {
        Some(Value::Str(kind) | Value::Constant(kind)) => format!("{kind} message"),
        _ => "message".to_owned(),
    }
}

fn describe_trigger(report: &StateReport) -> String {
    let nodes = Vec::from_iter(report.nodes.iter().map(|state| state.node.to_string())).join(", ");
    match &report.trigger {
        Trigger::Received(messages) if !messages.is_empty() => {
            format!(
                "{nodes} received {} from {}",
                messages[0].content, messages[0].from
            )
        }
        Trigger::Restart { .. } => format!("{nodes} restarted"),
        _ => format!("{nodes} reported a new state"),
    }
}
