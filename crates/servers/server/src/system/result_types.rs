//! Tells a server's wrongly typed result from a mistake in the cluster file.
//!
//! TLA+ cannot compare `""` with `1`, so both look like an error in the API spec. The server is to
//! blame only if it returned another type while healthy. Earlier executions are not consulted,
//! because a failure must reproduce on its own.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_core::trace::Value;

/// The types seen in an operation's results, by path, such as `result[].offset`.
#[derive(Debug, Default)]
pub(super) struct ResultTypes(BTreeMap<String, BTreeSet<&'static str>>);

impl ResultTypes {
    pub fn of(results: &[Value]) -> ResultTypes {
        let mut types = ResultTypes::default();
        for result in results {
            types.add("result".to_owned(), result);
        }
        types
    }

    fn add(&mut self, path: String, value: &Value) {
        let name = match value {
            // Model values such as `Nil` are comparable with everything.
            Value::Node(_) | Value::Constant(_) => return,
            Value::Bool(_) => "a Boolean",
            Value::Int(_) => "an integer",
            Value::Str(_) => "a string",
            Value::Seq(items) | Value::Set(items) => {
                for item in items {
                    self.add(format!("{path}[]"), item);
                }
                "a list"
            }
            Value::Record(fields) => {
                for (name, field) in fields {
                    self.add(format!("{path}.{name}"), field);
                }
                "a record"
            }
            other => unreachable!("unknown type of value: {other:?}"),
        };
        self.0.entry(path).or_default().insert(name);
    }

    /// Describes the first part of a result that has only been seen with other types.
    pub fn mismatch(&self, result: &Value) -> Option<String> {
        for (path, types) in ResultTypes::of(std::slice::from_ref(result)).0 {
            if let Some(known) = self.0.get(&path)
                && let Some(found) = types.difference(known).next()
            {
                let expected = Vec::from_iter(known.iter().copied()).join(" or ");
                return Some(format!(
                    "`{path}` is {found}, but was {expected} on the healthy cluster"
                ));
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_values_are_compared_and_nil_fits_every_type() {
        let nested = |value: Value| Value::Seq(vec![Value::record([("offset", value)])]);
        let types = ResultTypes::of(&[nested(Value::Int(1))]);

        let mismatch = types.mismatch(&nested(Value::str(""))).unwrap();
        assert!(mismatch.starts_with("`result[].offset` is a string, but was an integer"));
        assert_eq!(types.mismatch(&nested(Value::NIL)), None);
        assert_eq!(
            ResultTypes::of(&[Value::NIL]).mismatch(&Value::Int(1)),
            None
        );
    }
}
