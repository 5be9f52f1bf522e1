//! The parts of the spec state that the nodes report.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::StateReport;
use modelfuzz_core::trace::{Text, Value, same_text};
use modelfuzz_tla::ExprId;
use modelfuzz_tla::value::Symbol;

/// A variable, or a state function such as `lastIndex == [i \in Server |-> Len(log[i])]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Observable {
    Variable(usize),
    Operator(ExprId),
}

/// The part of the spec state that one node reports in one field.
#[derive(Clone, Debug)]
pub struct Part {
    pub name: Text,
    pub name_hash: u64,
    pub node: Value,
    pub observable: Observable,
    /// Whether the observable is indexed by node, so that the part is only the node's entry.
    pub is_entry: bool,
    /// Whether the first value that was reported omitted a record field of the initial state.
    pub omits_fields: bool,
    /// The variables that the part depends on.
    pub reads: u64,
}

impl Part {
    #[inline]
    pub fn belongs_to(&self, node: &Value) -> bool {
        match (&self.node, node) {
            (Value::Node(own), Value::Node(other)) => own == other,
            (own, other) => own == other,
        }
    }

    /// Returns an expression for the part, such as `log[n2]`.
    pub fn label(&self) -> String {
        if self.is_entry {
            format!("{}[{}]", self.name, self.node)
        } else {
            self.name.to_string()
        }
    }
}

/// The parts in each node's latest report.
#[derive(Debug, Default)]
pub struct Reported {
    pub parts: Vec<Part>,
    /// The variables that some part depends on, and the message variable.
    pub observed: u64,
    /// The variables that are not history variables.
    pub relevant: u64,
    /// The relevant variables that the nodes do not report directly and in full.
    pub hidden: u64,
    /// The message variable and any dedicated outbox.
    pub transport: u64,
    pub outbox: Outbox,
    pub locality: Locality,
    /// The last node to have started. Nodes start in order.
    pub newest: Option<NodeId>,
}

impl Reported {
    /// Returns the hidden variables and the history variables.
    pub fn unseen(&self) -> u64 {
        self.hidden | !self.observed
    }

    /// Returns whether each node in a report has the same fields as last time.
    pub fn has_same_fields(&self, report: &StateReport) -> bool {
        report.nodes.iter().all(|state| {
            let mut known = self
                .parts
                .iter()
                .filter(|part| part.belongs_to(&state.node));
            let mut names = state.fields.iter().map(|(name, _)| name);
            names.all(|name| known.next().is_some_and(|part| same_text(&part.name, name)))
                && known.next().is_none()
        })
    }
}

/// How the spec's state is divided among the nodes.
#[derive(Debug, Default)]
pub struct Locality {
    /// The variables in which each node has an entry of its own.
    pub per_node: u64,
    /// Whether every hidden variable has one entry per node, which only that node's actions use.
    pub is_local: bool,
    /// Whether all owners of these entries are nodes that report their state, and so their messages.
    pub all_report: bool,
    /// For each action, the parameter that selects the node whose state it uses.
    pub own_parameters: Vec<Option<usize>>,
    /// For each action, whether it uses another node's entries.
    pub reads_others: Vec<bool>,
    /// Whether the message variable has a container for each sender, rather than for each receiver.
    pub has_sender_containers: bool,
    /// The message field that selects the receiver's state in every handler.
    pub destination: Option<Symbol>,
}

/// A spec's unreported outboxes.
#[derive(Debug, Default)]
pub struct Outbox {
    pub variables: u64,
    /// The indices of the release actions.
    pub releases: Vec<usize>,
    /// The variables that decide what they send.
    pub reads: u64,
    /// Whether only these actions depend on the content. Staging a message is then pointless unless it is
    /// sent.
    pub is_dedicated: bool,
    /// Whether a release may build a new message, so that a staged record need not fit its pattern.
    pub rewrites: bool,
    /// Whether a release may take the message out of an envelope, with the same effect on patterns.
    pub unwraps: bool,
}
