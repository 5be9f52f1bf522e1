//! Assigns numbers and argument values to the calls in an execution.

use super::{Domain, Operation, Operations, Request};
use crate::node::NodeId;
use crate::schedule::Call;
use crate::trace::{Event, Fields, Text, Value, call_number};

/// The spacing between one call's fresh arguments. It exceeds any call number that a schedule can
/// assign.
const FRESH_DISTANCE: i64 = 100_000;

/// The number of the first call to [`Operation::read`]. Lower numbers are used for writes, so that
/// written values do not depend on the reads in between.
pub const FIRST_READ: u64 = 1001;

/// An argument that refers to the result of an earlier call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EarlierResult {
    /// The call's number, or 0 for the latest result.
    pub call: u16,
    /// The offset from -1 to 1, for a domain with [neighbours](Domain::near_result).
    pub offset: i8,
}

impl EarlierResult {
    /// Reads an [argument](Call::argument). The two bits above the call number hold the offset.
    pub fn decode(code: u128) -> EarlierResult {
        EarlierResult {
            call: code as u16 & Call::MAX_NUMBER,
            offset: [0, 1, 0, -1][usize::from(code as u16 >> 14)],
        }
    }

    /// Returns the [argument](Call::argument).
    pub fn encode(self) -> u128 {
        u128::from(self.call | u16::from(self.offset.cast_unsigned() & 0b11) << 14)
    }
}

/// How a workload numbers its calls. Adapters may rely on predefined writes having increasing
/// values, even in a mutated input, so schedules cannot choose their numbers.
#[derive(Clone, Copy, Debug, Default)]
enum Numbering {
    /// A call keeps the number in its schedule, if that number is free.
    #[default]
    Scheduled,
    /// Calls count up from 1.
    Consecutive,
    /// Writes count up from 1, and reads from [`FIRST_READ`]. Schedules do not store the numbers.
    SeparateReads,
}

/// The calls of one execution.
///
/// ```
/// use modelfuzz_core::operation::{Operation, Operations, Domain, Workload};
/// use modelfuzz_core::schedule::Call;
/// use modelfuzz_core::trace::Value;
///
/// let operations = Operations::new([Operation::new("add").with("value", Domain::Fresh)])?;
/// let mut workload = Workload::new(operations);
///
/// let first = workload.begin(&mut Call::default(), 3).ok_or("not possible")?;
/// let second = workload.begin(&mut Call::default(), 3).ok_or("not possible")?;
/// assert_eq!(first.arguments[0].1, Value::Int(1));
/// assert_eq!(second.arguments[0].1, Value::Int(2));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default)]
pub struct Workload {
    operations: Operations,
    numbering: Numbering,
    /// Each call's operation index, indexed by call number.
    calls: Vec<Option<u16>>,
    /// The number of calls that have the numbers from 1 on without a gap.
    consecutive: u64,
    /// The numbers and results of successful calls, oldest first. Empty if no operation uses
    /// earlier results.
    results: Vec<(u16, Value)>,
}

impl Workload {
    /// Creates a workload without calls.
    pub fn new(operations: Operations) -> Workload {
        Workload::numbered(operations, Numbering::Consecutive)
    }

    /// Like [`Workload::new`], but if all operations are [predefined](Operation::is_predefined),
    /// reads are numbered from [`FIRST_READ`] and the number of calls is unlimited.
    pub fn with_separate_reads(operations: Operations) -> Workload {
        Workload::numbered(operations, Numbering::SeparateReads)
    }

    fn numbered(operations: Operations, if_predefined: Numbering) -> Workload {
        let numbering = if operations.are_predefined() {
            if_predefined
        } else {
            Numbering::Scheduled
        };

        Workload {
            operations,
            numbering,
            ..Workload::default()
        }
    }

    /// Returns the operations.
    pub fn operations(&self) -> &Operations {
        &self.operations
    }

    /// Clears all calls for the next execution.
    pub fn reset(&mut self) {
        self.calls.clear();
        self.consecutive = 0;
        self.results.clear();
    }

    /// Begins a call in a cluster of `nodes` nodes, and rewrites `call` to the resolved form that
    /// the schedule should store.
    ///
    /// Returns `None` if the call is not possible: the target has no operations, all numbers are
    /// used, or an argument needs a result that does not exist yet.
    pub fn begin(&mut self, call: &mut Call, nodes: u8) -> Option<Request> {
        let position = self.operations.position_of(*call)?;
        call.operation = Call::of(position).operation;

        let is_valid = (1..=Call::MAX_NUMBER).contains(&call.number);
        match self.numbering {
            Numbering::Scheduled if is_valid && !self.has_begun(call.number.into()) => {}
            Numbering::Scheduled | Numbering::Consecutive => {
                let number = u16::try_from(self.first_free(1)).ok();
                call.number = number.filter(|number| *number <= Call::MAX_NUMBER)?;
            }
            Numbering::SeparateReads => {
                *call = Call::of(position);
                return Some(self.add_read_or_write(position));
            }
        }

        let drawn = *call;
        call.arguments.fill(0);

        let operation = &self.operations[position];
        let mut chosen = operation.chosen_arguments();
        let mut fresh = i64::from(call.number);
        let mut arguments = Vec::new();
        for (name, domain) in &operation.arguments {
            if *domain == Domain::Fresh {
                arguments.push((name.clone(), Value::Int(fresh)));
                fresh += FRESH_DISTANCE;
                continue;
            }

            let (bytes, ..) = chosen.next().expect("the argument is not fresh");
            let (code, value) = self.select(domain, drawn.argument(&bytes), nodes)?;
            call.set_argument(&bytes, code);
            arguments.push((name.clone(), value));
        }
        drop(chosen);

        Some(self.add(call.number.into(), position, arguments))
    }

    fn add_read_or_write(&mut self, position: usize) -> Request {
        let Some((name, _)) = self.operations[position].arguments.first() else {
            return self.add(self.first_free(FIRST_READ), position, Vec::new());
        };

        let number = self.first_free(1);
        self.add(number, position, vec![(name.clone(), number.into())])
    }

    fn first_free(&self, from: u64) -> u64 {
        (from.max(self.consecutive + 1)..)
            .find(|number| !self.has_begun(*number))
            .expect("an execution has fewer calls than numbers")
    }

    fn add(&mut self, number: u64, position: usize, arguments: Vec<(Text, Value)>) -> Request {
        let index = number as usize;
        if self.calls.len() <= index {
            self.calls.resize(index + 1, None);
        }
        self.calls[index] = Some(Call::of(position).operation);
        while self.has_begun(self.consecutive + 1) {
            self.consecutive += 1;
        }

        Request {
            number,
            operation: self.operations[position].name.clone(),
            arguments,
        }
    }

    /// Returns the operation of the call with this number, if the call has begun.
    fn operation_of(&self, number: u64) -> Option<&Operation> {
        let position = (*self.calls.get(usize::try_from(number).ok()?)?)?;
        Some(&self.operations[usize::from(position)])
    }

    /// Returns whether this call number is in use.
    pub fn has_begun(&self, number: u64) -> bool {
        self.operation_of(number).is_some()
    }

    /// Records the first result of a call, so that later calls can use it.
    pub fn succeed(&mut self, number: u64, result: &Value) {
        if self.has_begun(number)
            && self.operations.iter().any(Operation::needs_result)
            && let Ok(number) = u16::try_from(number)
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
            self.succeed(call_number(event), result);
        }
    }

    /// Returns the canonical form of an argument, and the value that it selects.
    fn select(&self, domain: &Domain, code: u128, nodes: u8) -> Option<(u128, Value)> {
        match domain {
            Domain::OneOf(values) => {
                let index = code as usize % values.len();
                Some((index as u128, values[index].clone()))
            }
            Domain::Node => {
                let node = (code as u8).checked_rem(nodes)?;
                Some((node.into(), Value::Node(NodeId(node))))
            }
            Domain::Result {
                operations,
                path,
                has_neighbours,
            } => {
                let wanted = EarlierResult::decode(code);
                let (call, mut value) = self.select_result(operations, path, wanted.call)?;

                let mut used = EarlierResult { call, offset: 0 };
                if *has_neighbours && let Value::Int(number) = &mut value {
                    *number = number.saturating_add(wanted.offset.into());
                    used.offset = wanted.offset;
                }
                Some((used.encode(), value))
            }
            Domain::Request(grammar) => Some((code, grammar.show(code).into())),
            Domain::Fresh => unreachable!("a schedule does not choose fresh values"),
        }
    }

    /// Selects part of call `number`'s result, falling back to another call if that part is
    /// missing. Number 0 selects the latest result.
    fn select_result(&self, operations: &[Text], path: &str, number: u16) -> Option<(u16, Value)> {
        let mut parts = Vec::new();
        for (call, result) in self.results.iter().rev() {
            if let Some(operation) = self.operation_of((*call).into())
                && operations.contains(&operation.name)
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
    use crate::schedule::text::TextFormat;
    use crate::schedule::{Choice, Schedule};

    fn operations() -> Operations {
        Operations::new([
            Operation::new("put")
                .with("key", Domain::keys(2))
                .with("value", Domain::Fresh)
                .with("other", Domain::Fresh),
            Operation::new("compact").with("to", Domain::result("put", "revisions.1")),
            Operation::new("scan")
                .with("from", Domain::near_result("put", "revisions.1"))
                .with("to", Domain::near_result("put", "revisions.1")),
        ])
        .unwrap()
    }

    #[test]
    fn the_numbers_increase_if_all_operations_are_predefined() {
        let mut workload = Workload::new(Operations::new([Operation::write()]).unwrap());

        let numbers = [253, 7, 0].map(|number| {
            let mut call = Call {
                number,
                ..Call::default()
            };
            workload.begin(&mut call, 3).unwrap().number
        });
        assert_eq!(numbers, [1, 2, 3]);
    }

    /// Runs calls that all succeed. Returns their events, and the calls as they were resolved.
    fn run(text: &str) -> Vec<(String, String)> {
        let operations = operations();
        let mut workload = Workload::new(operations.clone());

        let mut done = Vec::new();
        let format = TextFormat::from(operations);
        for choice in format.parse(text).unwrap().0 {
            let Choice::Call { node, mut call } = choice else {
                panic!("{choice} is no call");
            };
            let Some(request) = workload.begin(&mut call, 3) else {
                continue;
            };

            let revisions = Value::from(vec![0, 100 + request.number()]);
            workload.succeed(request.number(), &Value::record([("revisions", revisions)]));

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
            r#"observe Called(call = 2, operation = "put", node = n2, key = "key2", value = 2, other = 100002)"#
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
    fn only_near_result_offsets_a_result() {
        let done = run("call 5 n1 put key=key1\n\
                        call n1 scan from=@last-1 to=@5+1\n\
                        call n1 1 5 64");

        assert!(done[1].0.ends_with("from = 104, to = 106)"), "{done:?}");
        assert_eq!(done[1].1, "call 1 n1 scan from=@5-1 to=@5+1");
        assert!(done[2].0.ends_with("to = 105)"), "{done:?}");
    }

    #[test]
    fn a_missing_result_is_replaced_or_skips_the_call() {
        assert_eq!(run("call n1 compact to=@1"), []);

        let done = run("call 5 n1 put key=key1\ncall 5 n1 put key=key1\ncall n1 compact to=@last");
        assert_eq!(done[1].1, "call 1 n1 put key=key1");
        assert_eq!(done[2].1, "call 2 n1 compact to=@1");
    }

    #[test]
    fn predefined_calls_get_unused_numbers_without_a_limit() {
        let operations = Operations::new([Operation::write(), Operation::read()]).unwrap();
        let mut workload = Workload::with_separate_reads(operations);
        let mut begin = |operation| {
            let mut call = Call {
                operation,
                ..Call::default()
            };
            workload.begin(&mut call, 3).unwrap()
        };

        let mut numbers = Vec::new();
        for _ in 0..1500 {
            let write = begin(0);
            assert_eq!(write.argument("value"), Ok(write.number()));
            numbers.extend([write.number(), begin(1).number()]);
        }

        assert_eq!(numbers[..4], [1, FIRST_READ, 2, FIRST_READ + 1]);
        numbers.sort_unstable();
        assert!(numbers.into_iter().eq(1..=3000));
    }

    #[test]
    fn calls_end_when_all_numbers_are_used() {
        let mut workload = Workload::new(operations());
        let calls = std::iter::from_fn(|| workload.begin(&mut Call::default(), 3));

        assert_eq!(calls.count(), usize::from(Call::MAX_NUMBER));
    }

    #[test]
    fn a_call_can_have_a_high_number_and_ten_arguments_for_one_of_many_operations() {
        let mut all = Vec::from_iter((0..300).map(|index| Operation::new(format!("o{index}"))));
        let mut text = "call 9000 n1 o299".to_owned();
        for index in 0..10 {
            all[299] = all[299].clone().with(format!("a{index}"), Domain::keys(20));
            text += &format!(" a{index}=key{}", index + 2);
        }
        let operations = Operations::new(all).unwrap();

        let bytes = TextFormat::from(operations.clone())
            .parse(&text)
            .unwrap()
            .to_bytes();
        let Choice::Call { mut call, .. } = Schedule::from_bytes(&bytes, 1).0[0] else {
            panic!("the choice is a call");
        };
        let request = Workload::new(operations).begin(&mut call, 3).unwrap();

        assert_eq!((request.number(), request.name()), (9000, "o299"));
        assert_eq!(request.argument("a9"), Ok("key11".to_owned()));
    }
}
