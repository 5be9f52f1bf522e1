//! Gives the calls of an execution their numbers and the values of their arguments.

use std::collections::BTreeMap;

use super::{Operations, Range, Request};
use crate::node::NodeId;
use crate::schedule::Call;
use crate::trace::{Event, Fields, Text, Value};

/// The distance between the fresh arguments of one call. It is greater than all numbers of calls.
const FRESH_DISTANCE: i64 = 1000;

/// The calls of one execution.
///
/// ```
/// use modelfuzz_adapter::operation::{Operation, Operations, Range, Workload};
/// use modelfuzz_adapter::schedule::Call;
/// use modelfuzz_adapter::trace::Value;
///
/// let operations = Operations::new([Operation::new("add").with("value", Range::Fresh)])?;
/// let mut workload = Workload::new(operations);
///
/// let first = workload.begin(Call::default(), 3).ok_or("not possible")?;
/// let second = workload.begin(Call::default(), 3).ok_or("not possible")?;
/// assert_eq!(first.arguments[0].1, Value::Int(1));
/// assert_eq!(second.arguments[0].1, Value::Int(2));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Workload {
    operations: Operations,
    /// The position of the operation of each call, by the number of the call.
    calls: BTreeMap<u8, usize>,
    /// The numbers and results of the calls that have succeeded, oldest first.
    results: Vec<(u8, Value)>,
}

impl Workload {
    /// Creates a workload without calls.
    pub fn new(operations: Operations) -> Workload {
        Workload {
            operations,
            ..Workload::default()
        }
    }

    /// Returns the operations.
    pub fn operations(&self) -> &Operations {
        &self.operations
    }

    /// Forgets all calls, for the next execution.
    pub fn reset(&mut self) {
        self.calls.clear();
        self.results.clear();
    }

    /// Begins a call in a cluster of `nodes` nodes.
    ///
    /// Returns `None` if the call is not possible: the target has no operations, all numbers are
    /// used, or an argument needs a result that does not exist yet.
    pub fn begin(&mut self, mut call: Call, nodes: u8) -> Option<Request> {
        let position = self.operations.position_of(call)?;
        let operation = &self.operations[position];
        call.operation = u8::try_from(position).expect("the remainder of a byte is a byte");

        if call.number == 0 || self.calls.contains_key(&call.number) {
            call.number = (1..=u8::MAX).find(|number| !self.calls.contains_key(number))?;
        }

        let mut fresh = i64::from(call.number);
        let mut bytes = std::mem::take(&mut call.arguments).into_iter().enumerate();
        let mut arguments = Vec::new();
        for (name, range) in &operation.arguments {
            if *range == Range::Fresh {
                arguments.push((name.clone(), Value::Int(fresh)));
                fresh += FRESH_DISTANCE;
                continue;
            }

            let (index, byte) = bytes.next().expect("the operation was checked");
            let (byte, value) = self.select(range, byte, nodes)?;
            call.arguments[index] = byte;
            arguments.push((name.clone(), value));
        }

        self.calls.insert(call.number, position);
        Some(Request {
            call,
            operation: operation.name.clone(),
            arguments,
        })
    }

    /// Returns whether a call of this execution has this number.
    pub fn has_begun(&self, number: u64) -> bool {
        u8::try_from(number).is_ok_and(|number| self.calls.contains_key(&number))
    }

    /// Records the first result of a call, so that later calls can use it.
    pub fn succeed(&mut self, number: u64, result: &Value) {
        if let Ok(number) = u8::try_from(number)
            && self.calls.contains_key(&number)
            && !self.results.iter().any(|(known, _)| *known == number)
        {
            self.results.push((number, result.clone()));
        }
    }

    /// Records the result if the event is `observe Returned`.
    pub fn observe(&mut self, event: &Event) {
        if event.name == "observe Returned"
            && let Some(result) = event.field("result")
        {
            self.succeed(Fields(&event.fields).number("call"), result);
        }
    }

    /// Returns the value that a byte selects, and the byte that names this value directly.
    fn select(&self, range: &Range, byte: u8, nodes: u8) -> Option<(u8, Value)> {
        match range {
            Range::OneOf(values) => {
                let index = usize::from(byte) % values.len();
                Some((index as u8, values[index].clone()))
            }
            Range::Node => {
                let node = byte.checked_rem(nodes)?;
                Some((node, Value::Node(NodeId(node))))
            }
            Range::Result { operations, path } => self.select_result(operations, path, byte),
            Range::Fresh => unreachable!("a schedule does not choose fresh values"),
        }
    }

    /// Selects a part of the result of the call `number`. If that call has no such part, another
    /// call is used. The number 0 selects the latest result.
    fn select_result(&self, operations: &[Text], path: &str, number: u8) -> Option<(u8, Value)> {
        let mut parts = Vec::new();
        for (call, result) in self.results.iter().rev() {
            if operations.contains(&self.operations[self.calls[call]].name)
                && let Some(part) = find_part(result, path)
            {
                parts.push((*call, part));
            }
        }

        let index = match parts.iter().position(|(call, _)| *call == number) {
            Some(index) => index,
            None => usize::from(number).checked_rem(parts.len())?,
        };
        Some((parts[index].0, parts[index].1.clone()))
    }
}

/// Follows a path such as `items.0.revision`.
fn find_part<'v>(mut value: &'v Value, path: &str) -> Option<&'v Value> {
    for step in path.split('.').filter(|step| !step.is_empty()) {
        value = match value {
            Value::Record(fields) => Fields(fields).get(step)?,
            Value::Seq(items) | Value::Set(items) => items.get(step.parse::<usize>().ok()?)?,
            _ => return None,
        };
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::Operation;
    use crate::schedule::Choice;
    use crate::schedule::text::TextFormat;

    fn operations() -> Operations {
        Operations::new([
            Operation::new("put")
                .with("key", Range::keys(2))
                .with("value", Range::Fresh)
                .with("other", Range::Fresh),
            Operation::new("compact").with("to", Range::result("put", "revisions.1")),
        ])
        .unwrap()
    }

    /// Runs calls that all succeed. Returns their events, and the calls as they were resolved.
    fn run(text: &str) -> Vec<(String, String)> {
        let operations = operations();
        let mut workload = Workload::new(operations.clone());

        let mut done = Vec::new();
        let format = TextFormat::from(operations);
        for choice in format.parse(text).unwrap().0 {
            let Choice::Call { node, call } = choice else {
                panic!("{choice} is no call");
            };
            let Some(request) = workload.begin(call, 3) else {
                continue;
            };

            let revisions = Value::from(vec![0, 100 + request.number()]);
            workload.succeed(request.number(), &Value::record([("revisions", revisions)]));

            let call = request.call;
            let resolved = format.show(Choice::Call { node, call });
            done.push((request.event(NodeId(node.0)).to_string(), resolved));
        }
        done
    }

    #[test]
    fn removing_a_call_changes_no_other_call() {
        let all = run("call n1 put key=key1\n\
                       call n2 put key=key2\n\
                       call n1 put key=key2\n\
                       call n3 compact to=@2");
        assert_eq!(
            all[1].0,
            r#"observe Called(call = 2, operation = "put", node = n2, key = "key2", value = 2, other = 1002)"#
        );
        assert!(all[3].0.ends_with("to = 102)"), "{}", all[3].0);

        for removed in [0, 2, 3] {
            let mut rest = all.clone();
            rest.remove(removed);
            let lines = Vec::from_iter(rest.iter().map(|(_, call)| call.as_str()));
            assert_eq!(run(&lines.join("\n")), rest);
        }
    }

    #[test]
    fn a_missing_result_is_replaced_or_skips_the_call() {
        assert_eq!(run("call n1 compact to=@1"), []);

        let done = run("call 5 n1 put key=key1\ncall 5 n1 put key=key1\ncall n1 compact to=@last");
        assert_eq!(done[1].1, "call 1 n1 put key=key1");
        assert_eq!(done[2].1, "call 2 n1 compact to=@1");
    }

    #[test]
    fn calls_end_when_all_numbers_are_used() {
        assert_eq!(run(&"call n1 put key=key1\n".repeat(300)).len(), 255);
    }
}
