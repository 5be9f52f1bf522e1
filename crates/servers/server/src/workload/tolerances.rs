//! The parts of compared answers that may differ.
//!
//! Each entry of `check.ignore` and `check.sort` is a jq path into `{OPERATION: ANSWER}`. jq only
//! selects the parts, so an entry that matches nothing leaves the whole answer to be compared.

use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::trace::{Text, Value};
use modelfuzz_jq::{PathFilter, constant_path};

use super::protocol::Protocol;
use super::{Plan, Transport};
use crate::config::ClusterFile;
use crate::config::template::Part;

#[derive(Debug, Default)]
pub(crate) struct Tolerances {
    ignore: Vec<PathFilter>,
    sort: Vec<PathFilter>,
    /// The operations that are not compared at all, because of an entry such as `.status`.
    ignored_reads: BTreeSet<String>,
    /// Whether a list of names and values counts as an object, as in RESP2.
    has_flat_maps: bool,
    /// The operations that may return a Redis hash, whose field names need not look like names.
    hash_reads: BTreeSet<String>,
}

impl Tolerances {
    pub(super) fn read(file: &ClusterFile, calls: &[Rc<Plan>]) -> Result<Tolerances, String> {
        let mut tolerances = Tolerances {
            has_flat_maps: file.client.protocol == Protocol::Redis
                && file.client.command.is_empty(),
            ..Tolerances::default()
        };
        let parse = |key, text| {
            let help = "write a jq path that starts with the operation, as in `.list.members[].id`";
            PathFilter::parse(text)
                .map_err(|error| file.source.error(key, format!("{error}\nhelp: {help}")))
        };

        for text in &file.check.ignore {
            if let Some([operation]) = constant_path(text).as_deref() {
                tolerances.ignored_reads.insert(operation.clone());
            } else {
                tolerances.ignore.push(parse("check.ignore", text)?);
            }
        }
        for text in &file.check.sort {
            tolerances.sort.push(parse("check.sort", text)?);
        }

        for plan in calls {
            if tolerances.has_flat_maps && returns_hash(plan) {
                tolerances.hash_reads.insert(plan.name.clone());
            }
        }
        Ok(tolerances)
    }

    /// Returns whether all of an operation's answer may differ.
    pub(crate) fn ignores(&self, operation: &str) -> bool {
        self.ignored_reads.contains(operation)
    }

    /// Removes the ignored parts of an answer, and sorts its unordered lists. `drawn` is the read's
    /// request, if it comes from a grammar.
    pub(crate) fn normalise(
        &self,
        operation: &Text,
        drawn: Option<&str>,
        answer: Value,
    ) -> Result<Value, String> {
        // Most answers have no parts, and jq would dominate the cost of reading them.
        match &answer {
            Value::Seq(items) if !items.is_empty() => {}
            Value::Record(_) => {}
            _ => return Ok(answer),
        }

        let input = Value::Record(vec![(operation.clone(), self.with_objects(&answer))]);
        let selection = Selection {
            ignored: select("check.ignore", &self.ignore, &input)?,
            unordered: select("check.sort", &self.sort, &input)?,
            has_flat_maps: self.has_flat_maps,
            is_hash: self.hash_reads.contains(&**operation) && drawn.is_none_or(reads_hash),
        };

        // The read would count as compared, although nothing is left of it.
        let rest = selection.apply(&[], operation.to_string(), answer);
        rest.ok_or_else(|| {
            format!(
                "`check.ignore`: a pattern selects the whole answer of `{operation}`\n\
                 help: narrow the pattern, or add \".{operation}\" to leave out this read"
            )
        })
    }

    /// Returns an answer as jq sees it, with objects in place of flat maps.
    fn with_objects(&self, value: &Value) -> Value {
        match value {
            Value::Seq(items) if self.has_flat_maps && is_flat_map(items) => {
                self.with_objects(&Value::Record(fields_of(items)))
            }
            Value::Seq(items) => Value::Seq(items.iter().map(|it| self.with_objects(it)).collect()),
            Value::Record(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, field)| (name.clone(), self.with_objects(field)));
                Value::Record(fields.collect())
            }
            other => other.clone(),
        }
    }
}

/// Returns whether an operation's result is the unfiltered reply to `HGETALL` or `CONFIG GET`.
fn returns_hash(plan: &Plan) -> bool {
    let Some(step) = plan.steps.last() else {
        return false;
    };
    if step.transport != Transport::BuiltIn || plan.result.is_some() {
        return false;
    }

    // With a grammar, the template lists all alternatives, so the command need not come first.
    reads_hash(&String::from_iter(
        step.request.parts.iter().map(Part::source),
    ))
}

fn reads_hash(request: &str) -> bool {
    let text = request.to_uppercase();
    let words = Vec::from_iter(text.split_whitespace());
    words
        .windows(2)
        .any(|pair| matches!(pair, ["HGETALL", _] | ["CONFIG", "GET"]))
}

type Paths = BTreeSet<Vec<String>>;

fn select(key: &str, filters: &[PathFilter], input: &Value) -> Result<Paths, String> {
    let mut paths = Paths::new();
    for filter in filters {
        let selected = filter.paths(input);
        paths.extend(selected.map_err(|error| format!("`{key}`: {error}"))?);
    }
    Ok(paths)
}

/// The parts of one answer that may differ.
struct Selection {
    ignored: Paths,
    unordered: Paths,
    has_flat_maps: bool,
    is_hash: bool,
}

impl Selection {
    /// Normalises the value one `step` below `parent`. Returns `None` if it is ignored.
    fn apply(&self, parent: &[String], step: String, value: Value) -> Option<Value> {
        let path = [parent, &[step]].concat();
        if self.ignored.contains(&path) {
            return None;
        }

        let is_unordered = self.unordered.contains(&path);
        Some(match value {
            // It may be an ordinary list after all, so its order counts.
            Value::Seq(items) if self.has_flat_maps && !is_unordered && is_flat_map(&items) => {
                self.apply_to_fields(&path, fields_of(&items))
            }
            Value::Seq(items) | Value::Set(items) => {
                let mut kept = Vec::new();
                for (index, item) in items.into_iter().enumerate() {
                    let item = self.apply(&path, index.to_string(), item);
                    kept.push(item.unwrap_or(Value::NIL));
                }
                if is_unordered && self.is_hash {
                    let (fields, _) = kept.as_chunks_mut();
                    fields.sort_by_cached_key(|[name, _]| name.to_string());
                } else if is_unordered {
                    kept.sort_by_cached_key(Value::to_string);
                }
                Value::Seq(kept)
            }
            Value::Record(mut fields) => {
                fields.sort_by(|one, other| one.0.cmp(&other.0));
                self.apply_to_fields(&path, fields)
            }
            other => other,
        })
    }

    fn apply_to_fields(&self, path: &[String], fields: Vec<(Text, Value)>) -> Value {
        // An ignored field may also be absent, as protobuf's default values are.
        let mut kept = Vec::new();
        for (name, field) in fields {
            if let Some(field) = self.apply(path, name.to_string(), field) {
                kept.push((name, field));
            }
        }
        Value::Record(kept)
    }
}

fn fields_of(flat_map: &[Value]) -> Vec<(Text, Value)> {
    let fields = flat_map.chunks(2).map(|pair| match pair {
        [Value::Str(name), value] => (name.clone(), value.clone()),
        _ => unreachable!("the list is a map"),
    });
    fields.collect()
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

    fn normalise(ignore: &[&str], sort: &[&str], answer: &str) -> Result<Value, String> {
        let parse = |text: &&str| PathFilter::parse(text).unwrap();
        let tolerances = Tolerances {
            ignore: ignore.iter().map(parse).collect(),
            sort: sort.iter().map(parse).collect(),
            has_flat_maps: true,
            ..Tolerances::default()
        };
        tolerances.normalise(&"list".into(), None, parse_json(answer).unwrap())
    }

    fn normalised(ignore: &[&str], sort: &[&str], answer: &str) -> String {
        to_json(&normalise(ignore, sort, answer).unwrap()).to_string()
    }

    #[test]
    fn only_the_selected_parts_are_ignored() {
        let answer = r#"{"a":[7,{"id":1,"valid":2}],"id":3}"#;
        for (entry, expected) in [
            (".[].id", r#"{"a":[7,{"id":1,"valid":2}]}"#),
            (".list.a[].id", r#"{"a":[7,{"valid":2}],"id":3}"#),
            (".list.a[1]", r#"{"a":[7,null],"id":3}"#),
            (".. | .id", r#"{"a":[7,{"valid":2}]}"#),
            (".get.a[].id", answer),
            ("empty", answer),
        ] {
            assert_eq!(normalised(&[entry], &[], answer), expected, "{entry}");
        }
    }

    #[test]
    fn a_long_list_of_nulls_has_no_fields_to_ignore() {
        let answer = format!("[{}]", ["null"; 20_000].join(","));
        let entry = format!(".. | .{}", "x".repeat(1000));
        assert_eq!(normalised(&[&entry], &[], &answer), answer);
    }

    #[test]
    fn a_list_is_sorted_without_its_ignored_fields() {
        let answer = r#"[{"age":1,"n":"b"},{"age":2,"n":"a"}]"#;
        assert_eq!(
            normalised(&[".list[].age"], &[".list"], answer),
            r#"[{"n":"a"},{"n":"b"}]"#
        );
    }

    #[test]
    fn a_list_of_names_and_values_has_fields() {
        let answer = r#"[["name","c","idle",7],["abc",1,"abc",2]]"#;
        assert_eq!(
            normalised(&[".. | .idle"], &[], answer),
            r#"[{"name":"c"},["abc",1,"abc",2]]"#
        );
    }

    #[test]
    fn a_list_of_names_and_values_keeps_its_order_unless_it_is_sorted() {
        let answer = r#"["foo",1,"bar",2]"#;
        for other in [r#"["bar",2,"foo",1]"#, r#"[1,2,"foo","bar"]"#] {
            let agree = |sort| normalised_equally(sort, answer, other);
            assert!(!agree(&[]) && agree(&[".list"]), "{other}");
        }
    }

    #[test]
    fn sorting_does_not_mix_the_fields_of_an_object() {
        assert!(!normalised_equally(
            &[".list"],
            r#"{"foo":1,"bar":2}"#,
            r#"{"foo":2,"bar":1}"#
        ));
    }

    #[test]
    fn sorting_does_not_mix_the_fields_of_a_redis_hash() {
        let text = r#"
            server.command = ["true"]
            client.protocol = "redis"
            check = { replicas = true, sort = [".[]"] }
            operations.hash = { request = "hgetall k", compare = true }
            operations.last = { request = ["PING", { send = "HGETALL k" }], compare = true }
            operations.config = { request = "CONFIG GET *", compare = true }
            operations.node = { request = "n1 HGETALL {key}", compare = true }
            operations.set = { request = "SMEMBERS k", compare = true }
            operations.shell = { request = "$ redis-cli HGETALL k | names", compare = true }
            operations.filter = { request = "HGETALL k", result = ".[1:]", compare = true }
        "#;
        let file = ClusterFile::from_text(text, ".".as_ref()).unwrap();
        let sorted = |operation: &'static str, answer| {
            let (tolerances, answer) = (&file.plans.tolerances, parse_json(answer).unwrap());
            to_json(
                &tolerances
                    .normalise(&operation.into(), None, answer)
                    .unwrap(),
            )
            .to_string()
        };

        for operation in ["hash", "last", "config", "node"] {
            assert_eq!(sorted(operation, "[4,1,2,3]"), "[2,3,4,1]", "{operation}");
        }
        for operation in ["set", "shell", "filter"] {
            assert_eq!(sorted(operation, "[4,1,2,3]"), "[1,2,3,4]", "{operation}");
        }
    }

    #[test]
    fn each_request_of_a_grammar_is_sorted_in_its_own_way() {
        let text = r#"
            server.command = ["true"]
            client.protocol = "redis"
            check = { replicas = true, sort = [".read"] }
            operations.read = { request = "{(HGETALL h|SMEMBERS s)}", compare = true }
        "#;
        let file = ClusterFile::from_text(text, ".".as_ref()).unwrap();

        for (request, expected) in [("HGETALL h", "[2,3,4,1]"), ("SMEMBERS s", "[1,2,3,4]")] {
            let (tolerances, answer) = (&file.plans.tolerances, parse_json("[4,1,2,3]").unwrap());
            let sorted = tolerances.normalise(&"read".into(), Some(request), answer);
            assert_eq!(to_json(&sorted.unwrap()).to_string(), expected);
        }
    }

    fn normalised_equally(sort: &[&str], one: &str, other: &str) -> bool {
        normalise(&[], sort, one).unwrap() == normalise(&[], sort, other).unwrap()
    }

    #[test]
    fn an_entry_that_fails_or_leaves_nothing_to_compare_is_an_error() {
        for entry in [
            "del(.list)",
            "null",
            "error",
            ".list[-1]",
            ".list[1:]",
            ".[]",
            ".. | .list",
        ] {
            assert!(normalise(&[entry], &[], "[1,2]").is_err(), "{entry}");
        }
    }
}
