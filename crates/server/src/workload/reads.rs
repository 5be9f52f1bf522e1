//! The reads whose answers `check.replicas` and `check.restart` compare, and the parts of these
//! answers that may differ.

use modelfuzz_core::operation::{Domain, Habits, Operation};
use modelfuzz_core::schedule::{Call, Rng};
use modelfuzz_core::trace::{Text, Value};

use super::Plans;
use super::protocol::Protocol;
use crate::config::{ClusterFile, REPLICAS, RESTART, suggestion};

/// The maximum number of values that a comparison tries for each of a read's arguments.
const MAX_KEYS: usize = 8;

/// The maximum number of combinations of these values.
const MAX_COMBINATIONS: usize = 32;

/// The number of further requests that are drawn from a read's grammar.
const DRAWN_REQUESTS: usize = 2;

/// Lists the calls with which a comparison reads through the operation at this position. `typical`
/// has the typical requests of its grammar.
///
/// The list does not depend on the schedule, so that the minimiser can remove any other call.
pub(super) fn calls(
    operation: &Operation,
    position: usize,
    typical: &[u128],
    is_stream: bool,
) -> Result<Vec<Call>, String> {
    if is_stream || operation.has_fresh_argument() {
        return Err("`compare` needs a read with a single reply and no fresh argument".to_owned());
    }

    let mut combinations = vec![Call::of(position)];
    for (bytes, _, domain) in operation.chosen_arguments() {
        let Domain::OneOf(values) = domain else {
            continue;
        };

        let earlier = combinations.clone();
        for index in 1..values.len().min(MAX_KEYS) {
            for mut call in earlier.iter().copied() {
                call.set_argument(&bytes, index as u128);
                combinations.push(call);
            }
        }
        combinations.truncate(MAX_COMBINATIONS);
    }

    let mut requests = Vec::from_iter(typical.iter().copied().take(MAX_KEYS));
    if let Some((_, grammar)) = operation.grammar() {
        let rng = &mut Rng::new(0);
        requests.extend((0..DRAWN_REQUESTS).map(|_| grammar.draw(&mut Habits::default(), rng)));
    }

    let mut calls = Vec::new();
    for mut call in combinations {
        match operation.grammar() {
            Some((bytes, _)) => calls.extend(requests.iter().map(|request| {
                call.set_argument(&bytes, *request);
                call
            })),
            None => calls.push(call),
        }
    }
    Ok(calls)
}

/// Fails if the comparisons would check nothing.
pub(super) fn check(file: &ClusterFile, plans: &Plans) -> Result<(), String> {
    let key = if file.check.replicas {
        REPLICAS
    } else {
        RESTART
    };
    let mut reads = plans.calls.iter().filter(|plan| !plan.reads.is_empty());
    if file.compares() && reads.all(|plan| plans.tolerances.ignores(&plan.name)) {
        let message = "there is no read to compare\nhelp: add `compare = true` to the reads";
        return Err(file.source.error(key, message));
    }

    if let Some(name) = &file.check.shard
        && plans.operations.position(name).is_none()
    {
        let help = suggestion(name, &Vec::from_iter(file.operations.keys()));
        let message = format!("unknown operation `{name}`\nhelp: {help}");
        return Err(file.source.error("check.shard", message));
    }
    Ok(())
}

/// The entries of `check.ignore` and `check.sort`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tolerances {
    ignore: Vec<Selector>,
    sort: Vec<Selector>,
    /// Whether a list of names and values counts as an object, as in RESP2.
    has_flat_maps: bool,
}

/// A part of the answers, such as `member_list.members[].ID`.
#[derive(Clone, Debug)]
struct Selector {
    /// The operation, or an empty string for all of them.
    operation: String,
    path: String,
}

impl Selector {
    fn parse(text: &str) -> Result<Selector, String> {
        let (operation, path) = text.split_at(text.find(['.', '[']).unwrap_or(text.len()));

        let is_name = operation
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !is_name
            || text.is_empty()
            || path.ends_with('.')
            || path.replace("[]", "").contains('[')
        {
            return Err(format!(
                "invalid entry `{text}`: expected an optional operation and a path, as in \
                 `.header.member_id`, `list.members[].name` or `..created_at`"
            ));
        }

        Ok(Selector {
            operation: operation.to_owned(),
            path: path.replace(".[]", "[]"),
        })
    }

    fn matches(&self, operation: &str, path: &str) -> bool {
        let has_path = match self.path.strip_prefix('.') {
            Some(end) if end.starts_with('.') => path.ends_with(end),
            _ => path == self.path,
        };
        has_path && (self.operation.is_empty() || self.operation == operation)
    }
}

impl Tolerances {
    pub(super) fn read(file: &ClusterFile) -> Result<Tolerances, String> {
        let read = |key, texts: &[String]| {
            let selectors = texts.iter().map(|text| Selector::parse(text));
            let selectors = selectors.collect::<Result<_, _>>();
            selectors.map_err(|error| file.source.error(key, error))
        };

        Ok(Tolerances {
            ignore: read("check.ignore", &file.check.ignore)?,
            sort: read("check.sort", &file.check.sort)?,
            has_flat_maps: file.client.protocol == Protocol::Redis
                && file.client.command.is_empty(),
        })
    }

    /// Returns whether all of an operation's answer may differ.
    pub(crate) fn ignores(&self, operation: &str) -> bool {
        self.ignore
            .iter()
            .any(|selector| selector.matches(operation, ""))
    }

    /// Removes the ignored parts of an answer at `path`, and sorts its unordered lists.
    pub(crate) fn normalise(&self, operation: &str, value: Value, path: &str) -> Value {
        let has = |selectors: &[Selector], path: &str| {
            selectors
                .iter()
                .any(|selector| selector.matches(operation, path))
        };
        let is_unordered = has(&self.sort, path);

        match value {
            _ if has(&self.ignore, path) => Value::NIL,
            Value::Seq(items) if self.has_flat_maps && !is_unordered && is_flat_map(&items) => {
                let pairs = items.chunks(2).map(|pair| match pair {
                    [Value::Str(name), value] => (name.clone(), value.clone()),
                    _ => unreachable!("the list is a map"),
                });

                // It may be an ordinary list after all, so its order counts.
                Value::Record(self.normalise_fields(operation, pairs.collect(), path))
            }
            Value::Seq(items) | Value::Set(items) => {
                let path = format!("{path}[]");
                let items = items.into_iter();
                let mut items =
                    Vec::from_iter(items.map(|item| self.normalise(operation, item, &path)));
                if is_unordered {
                    items.sort_by_cached_key(Value::to_string);
                }
                Value::Seq(items)
            }
            Value::Record(fields) => {
                let mut kept = self.normalise_fields(operation, fields, path);
                kept.sort_by(|one, other| one.0.cmp(&other.0));
                Value::Record(kept)
            }
            other => other,
        }
    }

    fn normalise_fields(
        &self,
        operation: &str,
        fields: Vec<(Text, Value)>,
        path: &str,
    ) -> Vec<(Text, Value)> {
        // An ignored field may also be absent, as protobuf's default values are.
        let mut kept = Vec::new();
        for (name, field) in fields {
            let path = format!("{path}.{name}");
            if !self.ignore.iter().any(|it| it.matches(operation, &path)) {
                kept.push((name, self.normalise(operation, field, &path)));
            }
        }
        kept
    }
}

/// Returns whether a list alternates between distinct field names, such as `last-id`, and values.
fn is_flat_map(items: &[Value]) -> bool {
    let names = Vec::from_iter(items.iter().step_by(2));
    let is_name = |(index, name): (usize, &&Value)| {
        let is_word = |text: &str| {
            text.chars()
                .all(|c| c.is_ascii_lowercase() || "-_".contains(c))
        };
        matches!(name, Value::Str(text) if text.len() > 2 && is_word(text))
            && !names[..index].contains(name)
    };
    items.len() >= 4 && items.len().is_multiple_of(2) && names.iter().enumerate().all(is_name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::values::{parse_json, to_json};

    fn normalised(ignore: &[&str], sort: &[&str], answer: &str) -> String {
        let read = |texts: &[&str]| {
            texts
                .iter()
                .map(|text| Selector::parse(text).unwrap())
                .collect()
        };
        let tolerances = Tolerances {
            ignore: read(ignore),
            sort: read(sort),
            has_flat_maps: true,
        };
        to_json(&tolerances.normalise("list", parse_json(answer).unwrap(), "")).to_string()
    }

    #[test]
    fn only_the_selected_parts_are_ignored() {
        let answer = r#"{"a":[{"id":1,"valid":2}],"id":3}"#;
        for (entry, expected) in [
            (".id", r#"{"a":[{"id":1,"valid":2}]}"#),
            ("list.a[].id", r#"{"a":[{"valid":2}],"id":3}"#),
            ("..id", r#"{"a":[{"valid":2}]}"#),
            ("get.id", answer),
        ] {
            assert_eq!(normalised(&[entry], &[], answer), expected);
        }
    }

    #[test]
    fn a_list_is_sorted_without_its_ignored_fields() {
        let answer = r#"[{"age":1,"n":"b"},{"age":2,"n":"a"}]"#;
        assert_eq!(
            normalised(&["[].age"], &["list"], answer),
            r#"[{"n":"a"},{"n":"b"}]"#
        );
    }

    #[test]
    fn a_list_of_names_and_values_has_fields() {
        let answer = r#"[["name","c","idle",7],["abc",1,"abc",2]]"#;
        assert_eq!(
            normalised(&["..idle"], &[], answer),
            r#"[{"name":"c"},["abc",1,"abc",2]]"#
        );
    }

    #[test]
    fn a_list_of_names_and_values_keeps_its_order() {
        let tolerances = Tolerances {
            has_flat_maps: true,
            ..Tolerances::default()
        };
        let [one, other] = [r#"["foo",1,"bar",2]"#, r#"["bar",2,"foo",1]"#]
            .map(|answer| tolerances.normalise("list", parse_json(answer).unwrap(), ""));
        assert_ne!(one, other);
    }

    #[test]
    fn filters_and_indices_are_no_paths() {
        for text in ["", ".", "del(.a)", ".a[0]"] {
            assert!(Selector::parse(text).is_err(), "{text}");
        }
    }
}
