//! Differences between values, described by the innermost parts that differ.

use crate::State;
use crate::value::{Set, Symbol, Value};

/// The maximum number of differences to list.
const MAX_LISTED: usize = 12;

/// The number of differences after which the search stops. Shared parts are compared at every
/// occurrence, so there can be a huge number of differences.
const MAX_FOUND: usize = 1_000;

/// The length of a path such as `log[2].term`, in bytes, above which parts are not compared one by
/// one.
const MAX_PATH: usize = 1_000;

/// The maximum length of a value in [`Comparison::differences`], in bytes.
const MAX_DIFFERENCE_VALUE: usize = 300;

/// The maximum length of a value in [`changes`], in bytes.
const MAX_CHANGE_VALUE: usize = 10_000;

/// The labels for the sides of an equation.
pub(crate) const LEFT_AND_RIGHT: [&str; 2] = ["the left side has", "the right side has"];

/// Two values that should be equal.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The source text of the expression that was compared.
    pub place: String,
    /// A label such as `the spec has`, and the first value.
    pub first: (&'static str, Value),
    /// A label such as `the event has`, and the second value.
    pub second: (&'static str, Value),
}

impl Comparison {
    /// Compares a record or another function with the most similar of `elements`: the one that
    /// differs in the fewest fields, and then in the fewest innermost parts.
    pub(crate) fn with_nearest(
        place: &str,
        value: &Value,
        elements: &[Value],
    ) -> Option<Comparison> {
        let functions = elements.iter().filter(|element| element.is_function());
        let comparisons = functions.map(|element| Comparison {
            place: place.to_owned(),
            first: ("the value has", value.clone()),
            second: ("the nearest element has", element.clone()),
        });

        let domain = value.domain()?;
        comparisons.min_by_key(|comparison| {
            let element = &comparison.second.1;
            let keys = domain.union(&element.domain().expect("the element is a function"));
            let differing = keys
                .iter()
                .filter(|key| value.apply(key) != element.apply(key));
            (differing.count(), comparison.differences().len())
        })
    }

    /// Describes the differences, one per line, such as
    /// `log[2].term: the spec has 1, the event has 2`.
    pub fn differences(&self) -> Vec<String> {
        let mut lines = Vec::new();
        self.compare(
            &self.place,
            Some(&self.first.1),
            Some(&self.second.1),
            &mut lines,
        );
        shortened(lines, &self.place, "differences")
    }

    /// Returns whether one of the values has parts. Otherwise, the differences say no more than the
    /// two values.
    pub fn has_parts(&self) -> bool {
        has_parts(&self.first.1) || has_parts(&self.second.1)
    }

    /// Returns whether the labels say where the values come from, rather than just their sides.
    pub fn names_origins(&self) -> bool {
        self.first.0 != LEFT_AND_RIGHT[0]
    }

    /// Checks whether [`Comparison::differences`] describes `value`: it is one of the two values,
    /// and it has parts.
    pub fn covers(&self, value: &Value) -> bool {
        has_parts(value) && (*value == self.first.1 || *value == self.second.1)
    }

    /// Adds a line for each innermost part that differs. `None` means that a value lacks this part.
    fn compare(
        &self,
        place: &str,
        first: Option<&Value>,
        second: Option<&Value>,
        lines: &mut Vec<String>,
    ) {
        if first == second || lines.len() >= MAX_FOUND {
            return;
        }

        if let (Some(first), Some(second)) = (first, second)
            && place.len() <= MAX_PATH
        {
            if let (Value::Set(first), Value::Set(second)) = (first, second) {
                self.compare_sets(place, first, second, lines);
                return;
            }

            if let (Some(domain), Some(other_domain)) = (first.domain(), second.domain()) {
                let added = other_domain.iter().filter(|key| !domain.contains(key));
                for key in domain.iter().chain(added) {
                    let path = path_to(place, key, MAX_DIFFERENCE_VALUE);
                    self.compare(&path, first.apply(key), second.apply(key), lines);
                }
                return;
            }
        }

        self.push_difference(place, first, second, lines);
    }

    fn push_difference(
        &self,
        place: &str,
        first: Option<&Value>,
        second: Option<&Value>,
        lines: &mut Vec<String>,
    ) {
        let shown = |value: Option<&Value>| match value {
            Some(value) => value.brief(MAX_DIFFERENCE_VALUE).to_string(),
            None => "nothing".to_owned(),
        };

        lines.push(format!(
            "{place}: {} {}, {} {}",
            self.first.0,
            shown(first),
            self.second.0,
            shown(second)
        ));
    }

    fn compare_sets(&self, place: &str, first: &Set, second: &Set, lines: &mut Vec<String>) {
        let only = [(first, second), (second, first)].map(|(set, other)| {
            Vec::from_iter(set.iter().filter(|it| !other.contains(it)).cloned())
        });

        // If each record has a counterpart, they probably share one wrong field.
        if only[0].len() == only[1].len()
            && let Some(record) = only[0].first()
            && let Some(nearest) = Comparison::with_nearest(place, record, &only[1])
            && record.domain() == nearest.second.1.domain()
        {
            let place = format!("an element of {place}");
            self.compare(&place, Some(record), Some(&nearest.second.1), lines);
        }

        for (word, only) in [self.first.0, self.second.0].into_iter().zip(only) {
            let shown = only
                .iter()
                .map(|it| it.brief(MAX_DIFFERENCE_VALUE).to_string());
            if !only.is_empty() {
                lines.push(format!(
                    "{place}: only {word}: {}",
                    Vec::from_iter(shown).join(", ")
                ));
            }
        }
    }
}

/// Returns whether a value is a set or a function, which includes records and sequences.
fn has_parts(value: &Value) -> bool {
    value.as_set().is_ok() || value.domain().is_some()
}

/// Describes the changes from one state to the next, one per line, like [`changes`]. `variables`
/// names the variables in the same order as their values.
pub fn state_changes(variables: &[Symbol], before: &State, after: &State) -> Vec<String> {
    let values = before.values().iter().zip(after.values());

    let mut lines = Vec::new();
    for (name, (old, new)) in variables.iter().zip(values) {
        lines.extend(changes(name.as_str(), old, new));
    }
    lines
}

/// Describes the changes to a variable, one per line.
///
/// A line is `term[n1]: 1 -> 2` for a new value, or `votes: -n1 +n2` for elements removed from and
/// added to a set.
pub fn changes(name: &str, old: &Value, new: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    compare(name, old, new, &mut lines);
    shortened(lines, name, "changes")
}

/// Adds a line for each changed part. A sequence is shown as a whole.
fn compare(place: &str, old: &Value, new: &Value, lines: &mut Vec<String>) {
    if old == new || lines.len() >= MAX_FOUND {
        return;
    }

    match (old, new) {
        (Value::Set(before), Value::Set(after)) => compare_sets(place, before, after, lines),
        (Value::Seq(_), Value::Seq(_)) => lines.push(replacement(place, old, new)),
        _ if place.len() > MAX_PATH => lines.push(replacement(place, old, new)),
        _ => match (old.domain(), new.domain()) {
            (Some(before), Some(after)) => {
                compare_functions(place, (old, &before), (new, &after), lines)
            }
            _ => lines.push(replacement(place, old, new)),
        },
    }
}

fn replacement(place: &str, old: &Value, new: &Value) -> String {
    format!(
        "{place}: {} -> {}",
        old.brief(MAX_CHANGE_VALUE),
        new.brief(MAX_CHANGE_VALUE)
    )
}

fn compare_sets(place: &str, before: &Set, after: &Set, lines: &mut Vec<String>) {
    let mut line = format!("{place}:");
    for removed in before.iter().filter(|element| !after.contains(element)) {
        line += &format!(" -{}", removed.brief(MAX_CHANGE_VALUE));
    }
    for added in after.iter().filter(|element| !before.contains(element)) {
        line += &format!(" +{}", added.brief(MAX_CHANGE_VALUE));
    }
    lines.push(line);
}

fn compare_functions(
    place: &str,
    (old, before): (&Value, &Set),
    (new, after): (&Value, &Set),
    lines: &mut Vec<String>,
) {
    for key in before.iter() {
        let value = old.apply(key).expect("the key is in the domain");
        if let Some(changed) = new.apply(key) {
            compare(
                &path_to(place, key, MAX_CHANGE_VALUE),
                value,
                changed,
                lines,
            );
        } else {
            let key = key.brief(MAX_CHANGE_VALUE);
            let value = value.brief(MAX_CHANGE_VALUE);
            lines.push(format!("{place}: -{key} (was {value})"));
        }
    }

    for key in after.iter().filter(|key| !before.contains(key)) {
        let value = new.apply(key).expect("the key is in the domain");
        let key = key.brief(MAX_CHANGE_VALUE);
        let value = value.brief(MAX_CHANGE_VALUE);
        lines.push(format!("{place}: +{key} (is {value})"));
    }
}

/// Keeps the first lines and counts the others.
fn shortened(mut lines: Vec<String>, place: &str, what: &str) -> Vec<String> {
    if lines.len() > MAX_LISTED {
        let more = lines.len() - MAX_LISTED;
        let at_least = if lines.len() < MAX_FOUND {
            ""
        } else {
            "at least "
        };
        lines.truncate(MAX_LISTED);
        lines.push(format!("{place}: {at_least}{more} more {what}"));
    }
    lines
}

/// Returns the path to a part of `place`, such as `log[2]` or `(a \cup b)[2]`.
fn path_to(place: &str, argument: &Value, limit: usize) -> String {
    let place = if place.contains([' ', '\n']) {
        format!("({place})")
    } else {
        place.to_owned()
    };

    match argument {
        Value::Str(field) => format!("{place}.{field}"),
        other => format!("{place}[{}]", other.brief(limit)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn differences(first: Value, second: Value) -> Vec<String> {
        Comparison {
            place: "x".to_owned(),
            first: ("A has", first),
            second: ("B has", second),
        }
        .differences()
    }

    fn entry(term: i64) -> Value {
        Value::record(vec![
            ("term".into(), Value::Int(term)),
            ("value".into(), Value::Int(7)),
        ])
    }

    #[test]
    fn the_innermost_differences_are_listed() {
        let set = |numbers: &[i64]| {
            Value::set(numbers.iter().map(|number| Value::Int(*number)).collect())
        };
        assert_eq!(
            differences(Value::Int(1), Value::Int(2)),
            ["x: A has 1, B has 2"]
        );
        assert_eq!(
            differences(set(&[1, 2, 3]), set(&[2, 4])),
            ["x: only A has: 1, 3", "x: only B has: 4"]
        );
        assert_eq!(
            differences(entry(1), entry(2)),
            ["x.term: A has 1, B has 2"]
        );

        let logs = (
            Value::seq(vec![entry(1), entry(1)]),
            Value::seq(vec![entry(3)]),
        );
        let second = "x[2]: A has [term |-> 1, value |-> 7], B has nothing";
        assert_eq!(
            differences(logs.0, logs.1),
            ["x[1].term: A has 1, B has 3", second]
        );
    }

    #[test]
    fn many_differences_are_counted() {
        let long =
            |from: i64| Value::seq((0..20).map(|number| Value::Int(from + number)).collect());
        let lines = differences(long(0), long(1));
        assert_eq!(
            (lines.len(), lines[12].as_str()),
            (13, "x: 8 more differences")
        );
    }

    #[test]
    fn differences_of_huge_values_are_limited() {
        let deep =
            |end: i64| (0..100_000).fold(Value::Int(end), |value, _| Value::seq(vec![value]));
        let lines = differences(deep(1), deep(2));
        assert!(
            lines.len() == 1 && lines[0].starts_with("x[1][1]") && lines[0].len() < 3 * MAX_PATH,
            "{lines:?}"
        );

        let shared = |end: i64| {
            (0..60).fold(Value::Int(end), |value, _| {
                Value::seq(vec![value.clone(), value])
            })
        };
        let lines = differences(shared(1), shared(2));
        assert_eq!(
            (lines.len(), lines[12].as_str()),
            (13, "x: at least 988 more differences")
        );
    }

    /// Nests pairs of two equal values. The printed result is exponentially larger than its
    /// in-memory representation.
    fn doubled(times: usize) -> Value {
        (0..times).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        })
    }

    #[test]
    fn changes_print_only_the_beginning_of_huge_values() {
        let lines = changes("x", &doubled(60), &doubled(61));
        assert!(
            lines.len() == 1 && lines[0].len() < 3 * MAX_CHANGE_VALUE,
            "{}",
            lines[0].len()
        );
        assert_eq!(
            changes("x", &doubled(1), &doubled(2)),
            ["x: <<1, 1>> -> <<<<1, 1>>, <<1, 1>>>>"]
        );
    }

    #[test]
    fn the_search_for_changes_is_limited() {
        let pair =
            |value: Value| Value::record(vec![("a".into(), value.clone()), ("b".into(), value)]);
        let shared = |end: i64| (0..60).fold(Value::Int(end), |value, _| pair(value));
        let lines = changes("x", &shared(1), &shared(2));
        assert_eq!(
            (lines.len(), lines[12].as_str()),
            (13, "x: at least 988 more changes")
        );
    }

    #[test]
    fn changes_of_deep_values_are_limited() {
        let deep = |end: i64| {
            (0..100_000).fold(Value::Int(end), |value, _| {
                Value::record(vec![(Symbol::new("a"), value)])
            })
        };
        let lines = changes("x", &deep(1), &deep(2));
        assert!(
            lines.len() == 1 && lines[0].starts_with("x.a.a.a"),
            "{lines:?}"
        );
    }
}
