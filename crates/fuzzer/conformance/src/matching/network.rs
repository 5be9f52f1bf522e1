//! Reads the spec's message variable.
//!
//! Messages live in containers: sets, bags, queues, or a slot for a single message such as a token.
//! The variable is one container, or a function that holds one per node or per link.

use std::borrow::Cow;
use std::cmp::Ordering;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Message;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word, bit};
use modelfuzz_tla::hash::mix;
use modelfuzz_tla::value::{Set, Value};

use super::compare::Comparer;

/// The message variable and its layout.
#[derive(Clone, Copy, Debug)]
pub(super) struct Network {
    pub variable: usize,
    /// The number of function applications that lead to a container.
    pub depth: usize,
    /// Whether the containers are bags or queues, which can hold a message twice.
    pub counts_copies: bool,
    /// Whether each container is a single message, which the next one replaces.
    pub has_slots: bool,
}

/// The nodes among the keys that lead to a container, innermost first.
pub(super) type Route = [Option<NodeId>; 2];

/// One copy of a message in the spec.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Packet {
    pub content: Word,
    pub route: Route,
    pub is_queued: bool,
}

impl Packet {
    /// Hashes the content and the route. Unlike the packet itself, this stays valid when states are moved.
    pub fn key(&self, evaluator: &FastEvaluator) -> u64 {
        let ends = self.route.iter().flatten().map(|node| node.0.into());
        ends.fold(evaluator.fingerprint(self.content), mix)
    }

    pub fn matches(&self, comparer: Comparer<'_>, message: &Message) -> bool {
        self.is_on_route(message) && comparer.matches(&message.content, self.content)
    }

    /// Specs index their containers by sender, by receiver, or by both in either order.
    pub fn is_on_route(&self, message: &Message) -> bool {
        let ends = [message.from, message.to];
        match self.route {
            [Some(one), Some(other)] => ends == [one, other] || ends == [other, one],
            [Some(one), None] => ends.contains(&one),
            _ => true,
        }
    }
}

/// What a step did to the message variable.
#[derive(Debug, Default)]
pub(super) struct Traffic {
    pub added: Vec<Packet>,
    pub removed: Vec<Packet>,
}

impl Network {
    /// Derives the layout from an initial state, in which containers are usually empty.
    pub fn new(comparer: Comparer<'_>, initial: StateRef, variable: usize) -> Network {
        let evaluator = comparer.evaluator;
        let is_per_node = |value| {
            let len = evaluator.parts(value).len();
            len > 1 && (0..len).all(|at| comparer.node(evaluator.key(value, at)).is_some())
        };
        let is_container = |part: &Word| {
            matches!(
                evaluator.kind(*part),
                Kind::Set | Kind::Seq | Kind::Function
            ) || evaluator
                .parts(*part)
                .first()
                .is_some_and(|first| matches!(evaluator.kind(*first), Kind::Set | Kind::Seq))
        };

        let mut value = evaluator.values(initial)[variable];
        let mut depth = 0;
        while let parts @ [first, ..] = evaluator.parts(value)
            && evaluator.kind(value) != Kind::Set
            && (parts.iter().all(is_container) || is_per_node(value))
        {
            value = *first;
            depth += 1;
        }

        Network {
            variable,
            depth,
            has_slots: matches!(
                evaluator.kind(value),
                Kind::Record | Kind::Model | Kind::Other
            ),
            counts_copies: matches!(evaluator.kind(value), Kind::Seq | Kind::Function),
        }
    }

    pub fn bit(self) -> u64 {
        bit(self.variable)
    }

    /// Lists every copy of every message in a state.
    pub fn packets(self, comparer: Comparer<'_>, state: StateRef) -> Vec<Packet> {
        let mut traffic = Traffic::default();
        let value = comparer.evaluator.values(state)[self.variable];
        self.descend(
            comparer,
            [None, Some(value)],
            self.depth,
            [None; 2],
            &mut traffic,
        );
        traffic.added
    }

    /// Returns the message variable without the messages that `keep` rejects. A slot then has its `initial`
    /// content.
    pub fn restrict(
        self,
        comparer: Comparer<'_>,
        [state, initial]: [StateRef; 2],
        keep: &dyn Fn(Word, Route) -> bool,
    ) -> Value {
        let values = [state, initial].map(|state| comparer.evaluator.values(state)[self.variable]);
        self.restrict_part(comparer, values, self.depth, [None; 2], keep)
    }

    fn restrict_part(
        self,
        comparer: Comparer<'_>,
        [whole, initial]: [Word; 2],
        depth: usize,
        route: Route,
        keep: &dyn Fn(Word, Route) -> bool,
    ) -> Value {
        let evaluator = comparer.evaluator;
        if depth == 0 && self.has_slots {
            return evaluator.value(if keep(whole, route) { whole } else { initial });
        }

        let kind = evaluator.kind(whole);
        let is_bag = depth == 0 && matches!(kind, Kind::Function | Kind::Record);
        let (mut keys, mut values) = (Vec::new(), Vec::new());
        for (at, part) in evaluator.parts(whole).iter().enumerate() {
            if depth > 0 {
                let key = evaluator.key(whole, at);
                let initial = evaluator.parts(initial).get(at).unwrap_or(part);
                let route = extend_route(comparer, route, key);
                keys.push(evaluator.value(key));
                values.push(self.restrict_part(
                    comparer,
                    [*part, *initial],
                    depth - 1,
                    route,
                    keep,
                ));
            } else if is_bag && keep(evaluator.key(whole, at), route) {
                keys.push(evaluator.value(evaluator.key(whole, at)));
                values.push(evaluator.value(*part));
            } else if !is_bag && keep(*part, route) {
                values.push(evaluator.value(*part));
            }
        }

        match kind {
            Kind::Set => Value::set(values),
            Kind::Seq => Value::seq(values),
            _ => {
                let mut entries = Vec::from_iter(keys.into_iter().zip(values));
                cold_sort::sort(&mut entries);
                let (keys, values): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
                Value::function(Set::new(keys), values)
            }
        }
    }

    pub fn traffic(self, comparer: Comparer<'_>, before: StateRef, after: StateRef) -> Traffic {
        let mut traffic = Traffic::default();
        let values =
            [before, after].map(|state| Some(comparer.evaluator.values(state)[self.variable]));
        self.descend(comparer, values, self.depth, [None; 2], &mut traffic);
        traffic
    }

    fn descend(
        self,
        comparer: Comparer<'_>,
        [old, new]: [Option<Word>; 2],
        depth: usize,
        route: Route,
        traffic: &mut Traffic,
    ) {
        let evaluator = comparer.evaluator;
        let Some(new) = new.filter(|new| Some(*new) != old) else {
            return;
        };
        if depth == 0 {
            return self.compare_containers(evaluator, old, new, route, traffic);
        }

        for (at, part) in evaluator.parts(new).iter().enumerate() {
            let route = extend_route(comparer, route, evaluator.key(new, at));
            let old = old.and_then(|old| evaluator.parts(old).get(at).copied());
            self.descend(comparer, [old, Some(*part)], depth - 1, route, traffic);
        }
    }

    fn compare_containers(
        self,
        evaluator: &FastEvaluator,
        old: Option<Word>,
        new: Word,
        route: Route,
        traffic: &mut Traffic,
    ) {
        let is_queue = |container| {
            evaluator.kind(container) == Kind::Seq && !evaluator.parts(container).is_empty()
        };
        let is_queued = is_queue(new) || old.is_some_and(is_queue);
        let add = |packets: &mut Vec<Packet>, content, copies| {
            packets.extend((0..copies).map(|_| Packet {
                content,
                route,
                is_queued,
            }));
        };

        let old = old.map_or_else(Contents::default, |old| self.contents(evaluator, old));
        let new = self.contents(evaluator, new);
        let (mut at_old, mut at_new) = (0, 0);
        loop {
            let unchanged = old.common_run(at_old, &new, at_new);
            (at_old, at_new) = (at_old + unchanged, at_new + unchanged);

            let (order, content) = match (old.messages.get(at_old), new.messages.get(at_new)) {
                (None, None) => return,
                (Some(one), None) => (Ordering::Less, *one),
                (None, Some(other)) => (Ordering::Greater, *other),
                (Some(one), Some(other)) => match evaluator.order(*one, *other) {
                    Ordering::Less => (Ordering::Less, *one),
                    order => (order, *other),
                },
            };

            let mut growth = 0;
            if order.is_le() {
                growth -= old.copies(at_old);
                at_old += 1;
            }
            if order.is_ge() {
                growth += new.copies(at_new);
                at_new += 1;
            }
            add(&mut traffic.added, content, growth);
            add(&mut traffic.removed, content, -growth);
        }
    }

    fn contents(self, evaluator: &FastEvaluator, container: Word) -> Contents<'_> {
        let parts = evaluator.parts(container);
        let (messages, counts) = match evaluator.kind(container) {
            _ if self.has_slots => (vec![container].into(), &[][..]),
            Kind::Set => (parts.into(), &[][..]),
            Kind::Seq => {
                let mut messages = parts.to_vec();
                messages.sort_by(|one, other| evaluator.order(*one, *other));
                (messages.into(), &[][..])
            }
            Kind::Function => (evaluator.keys(container).into(), parts),
            // A bag of strings is a record.
            _ => (
                (0..parts.len())
                    .map(|at| evaluator.key(container, at))
                    .collect(),
                parts,
            ),
        };
        Contents { messages, counts }
    }
}

/// Adds the nodes in a key, which may be a node or a pair such as `<<from, to>>`.
fn extend_route(comparer: Comparer<'_>, route: Route, key: Word) -> Route {
    if let Some(node) = comparer.node(key) {
        return [Some(node), route[0]];
    }

    // In any other key, a number may look like a node by chance.
    if let [one, other] = *comparer.evaluator.parts(key)
        && let link @ [Some(_), Some(_)] = [other, one].map(|end| comparer.node(end))
    {
        return link;
    }
    route
}

/// The messages in one container, in ascending order.
#[derive(Default)]
struct Contents<'e> {
    messages: Cow<'e, [Word]>,
    /// Empty unless the container is a bag.
    counts: &'e [Word],
}

impl Contents<'_> {
    fn copies(&self, at: usize) -> i64 {
        // Some specs map each message to a flag instead of a count.
        self.counts
            .get(at)
            .and_then(|count| count.to_int())
            .unwrap_or(1)
    }

    /// Counts the identical entries from these positions on. A step leaves most entries untouched.
    fn common_run(&self, at: usize, other: &Contents<'_>, at_other: usize) -> usize {
        let run = |one: &[Word], other: &[Word]| {
            one.iter()
                .zip(other)
                .take_while(|(one, other)| one == other)
                .count()
        };

        let len = run(&self.messages[at..], &other.messages[at_other..]);
        match (self.counts.get(at..at + len), other.counts.get(at_other..)) {
            (Some(one), Some(other)) => run(one, other),
            _ => len,
        }
    }
}
