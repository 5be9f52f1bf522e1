//! Changes events on their way to the checks, for a negative control.

use std::sync::Arc;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Waiting;
use modelfuzz_core::system::WrongResult;
use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value, call_number};

/// The distance of an invented number from the real one. No schedule writes a value that far away.
const INVENTED_OFFSET: i64 = 1_000_003;

/// A change to the events, between the system and the checks.
pub(crate) enum Tampering {
    Results(WrongResults),
    Reports(Standstill),
}

impl Tampering {
    /// Changes the results of an operation.
    pub fn results(operation: Text, how: WrongResult) -> Tampering {
        Tampering::Results(WrongResults {
            operation,
            how,
            calls: Vec::new(),
            first: None,
        })
    }

    /// Hides what a node does after this many reports of any node.
    pub fn standstill(node: NodeId, reports: usize) -> Tampering {
        Tampering::Reports(Standstill {
            node,
            reports_left: reports,
            fields: Vec::new(),
            is_over: false,
        })
    }

    /// Changes an event, and returns whether the checks get to see it.
    pub fn apply(&mut self, event: &mut Event) -> bool {
        match self {
            Tampering::Results(results) => {
                results.apply(event);
                true
            }
            Tampering::Reports(standstill) => standstill.apply(event),
        }
    }
}

/// Changes the results of one operation.
pub(crate) struct WrongResults {
    operation: Text,
    how: WrongResult,
    /// The numbers of its calls.
    calls: Vec<u64>,
    first: Option<Value>,
}

impl WrongResults {
    fn apply(&mut self, event: &mut Event) {
        match event.name.strip_prefix(OBSERVATION) {
            Some("Called") => {
                if matches!(event.field("operation"), Some(Value::Str(it) | Value::Constant(it)) if *it == self.operation)
                {
                    self.calls.push(call_number(event));
                }
            }
            Some("Returned") if self.calls.contains(&call_number(event)) => {
                let mut fields = event.fields.iter_mut();
                let Some((_, result)) =
                    fields.find(|(name, it)| name == "result" && is_informative(it))
                else {
                    return;
                };

                match self.how {
                    WrongResult::Invented => invent(result),
                    WrongResult::Repeated => {
                        *result = self.first.get_or_insert_with(|| result.clone()).clone()
                    }
                }
            }
            _ => {}
        }
    }
}

fn invent(value: &mut Value) {
    match value {
        Value::Bool(truth) => *truth = !*truth,
        Value::Int(number) => *number = number.wrapping_add(INVENTED_OFFSET),
        Value::Node(node) => *node = NodeId(u8::from(node.0 == 0)),
        Value::Seq(items) | Value::Set(items) => items.iter_mut().for_each(invent),
        Value::Record(fields) => fields.iter_mut().for_each(|(_, it)| invent(it)),
        _ if *value == Value::NIL => {}
        _ => *value = Value::str("invented"),
    }
}

/// Returns whether a call's result could be wrong, unlike `()`.
pub(crate) fn is_informative(result: &Value) -> bool {
    *result != Value::NIL && !matches!(result, Value::Seq(items) if items.is_empty())
}

/// Makes a node seem to take its inputs without doing anything, from some report until it stops waiting for its disk.
pub(crate) struct Standstill {
    node: NodeId,
    reports_left: usize,
    /// Its last state before that.
    fields: Vec<(Text, Value)>,
    is_over: bool,
}

impl Standstill {
    fn apply(&mut self, event: &mut Event) -> bool {
        let is_own = event.node == Some(self.node);
        if self.reports_left > 0 {
            if let Some(report) = &event.report {
                self.reports_left -= 1;
                if let (true, [state]) = (is_own, &report.nodes[..]) {
                    self.fields.clone_from(&state.fields);
                }
            }
            return true;
        }

        // Whatever the other nodes do from now on may depend on the step.
        let Some(report) = event.report.as_mut().filter(|_| is_own && !self.is_over) else {
            return false;
        };
        let report = Arc::make_mut(report);
        report.sent.clear();
        for state in &mut report.nodes {
            state.fields.clone_from(&self.fields);
        }

        self.is_over = report.waiting == Waiting::No;
        true
    }
}
