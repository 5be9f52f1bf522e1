//! Describes how reported values differ from the spec's.

use std::borrow::Cow;

use modelfuzz_conformance::matching::compare::{Comparer, Difference, is_collection};
use modelfuzz_conformance::matching::effects::MAX_VALUE;
use modelfuzz_conformance::matching::network::kind_of;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{Kind, Word};
use modelfuzz_tla::nearest;

/// The maximum number of differences that are shown for one value.
const MAX_DIFFERENCES: usize = 4;

/// How a report differs from the nearest spec state.
#[derive(Default)]
pub struct Diff {
    pub lines: Vec<String>,
    /// What differs first, for the failure signature.
    pub subject: Option<String>,
    /// The line that matters most, unless it is the first.
    pub summary: String,
    /// A difference that no behaviour of the code could remove, such as a string for a number.
    pub type_error: Option<String>,
    /// Whether the node has not reported before. Later, a string may be a placeholder like "none".
    pub is_first_report: bool,
}

/// Describes how a reported value differs from a spec value, with one line per difference.
pub fn diff_lines(comparer: Comparer<'_>, label: &str, value: &Value, word: Word) -> Vec<String> {
    let mut diff = Diff::default();
    diff.add(comparer, label, value, word);
    diff.lines
}

impl Diff {
    pub fn add(&mut self, comparer: Comparer<'_>, label: &str, value: &Value, word: Word) {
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

        if differs_only_in_tags(&differences) {
            self.type_error.get_or_insert(format!(
                "the spec lacks {label}{}, which names a Rust type in {value}\n\
                 help: convert a message with `Value::from_serde`, and mark an enum `#[serde(untagged)]`",
                differences[0].path
            ));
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
            Value::Str(text)
                if word.to_int().is_some()
                    && text.parse::<u128>().is_ok()
                    && text.parse::<i64>().is_err() =>
            {
                return Some(
                    "integers must fit in an `i64`; unless this is a bug, report a smaller one",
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
            other => unreachable!("unknown type of value: {other:?}"),
        };
        is_mistyped.then_some("report a value of the type that the spec uses")
    }

    /// Finds a struct field that no record in the spec has. A record in which no name is known
    /// may be a map.
    pub fn check_field_names(&mut self, comparer: Comparer<'_>, value: &Value) {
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
                        cold_sort::sort(&mut names);
                        let help = match nearest(name, names) {
                            Some(field) => format!("did you mean `{field}`?"),
                            None => "rename the field, or omit it with `#[serde(skip)]`; for a message, \
                                     this needs `Value::from_serde` in `Node::describe`".to_owned(),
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

/// Returns whether a value would match without its `type` fields. `Debug` output gives one to each struct.
pub fn differs_only_in_tags(differences: &[Difference<'_>]) -> bool {
    let is_tag = |it: &Difference<'_>| it.field == Some("type") && it.spec.is_none();
    !differences.is_empty() && differences.iter().all(is_tag)
}

/// Returns the kind of a message, such as `Vote` or `Append/heartbeat`.
pub fn message_kind(content: &Value) -> Option<String> {
    fn name(value: &Value) -> Option<&str> {
        match value {
            Value::Str(name) | Value::Constant(name) => Some(name),
            _ => None,
        }
    }

    match content {
        Value::Record(fields) => kind_of(
            fields
                .iter()
                .filter_map(|(field, value)| Some((&**field, name(value)?))),
        )
        .map(Cow::into_owned),
        other => name(other).map(str::to_owned),
    }
}
