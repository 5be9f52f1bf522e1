//! Reads the spec's message variable.
//!
//! Messages live in containers: sets, bags, queues, or a slot for a single message such as a token.
//! The variable is one container, or a function that holds one per node or per link.

use std::cmp::Ordering;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::Message;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word, bit};

use super::compare::Comparer;

/// The message variable and its layout.
#[derive(Clone, Copy, Debug)]
pub(super) struct Network {
    pub variable: usize,
    /// The number of function applications that lead to a container.
    pub depth: usize,
    /// Whether the containers are bags or queues, which can hold a message twice.
    pub counts_copies: bool,
}

/// The nodes among the keys that lead to a container, innermost first.
pub(super) type Route = [Option<NodeId>; 2];

/// One copy of a message in the spec.
#[derive(Clone, Copy, Debug)]
pub(super) struct Packet {
    pub content: Word,
    pub route: Route,
    pub is_queued: bool,
}

impl Packet {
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
    pub fn new(evaluator: &FastEvaluator, initial: StateRef, variable: usize) -> Network {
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
            && parts.iter().all(is_container)
        {
            value = *first;
            depth += 1;
        }

        Network {
            variable,
            depth,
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
            let route = match comparer.node(evaluator.key(new, at)) {
                Some(node) => [Some(node), route[0]],
                None => route,
            };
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
        let packet = |content: &Word| Packet {
            content: *content,
            route,
            is_queued,
        };

        let old = old.map_or_else(Vec::new, |old| self.sorted_contents(evaluator, old));
        let new = self.sorted_contents(evaluator, new);
        let (mut old, mut new) = (&old[..], &new[..]);
        while let ([one, other_old @ ..], [other, other_new @ ..]) = (old, new) {
            let order = if one == other {
                Ordering::Equal
            } else {
                evaluator.order(*one, *other)
            };
            match order {
                Ordering::Equal => (old, new) = (other_old, other_new),
                Ordering::Less => {
                    traffic.removed.push(packet(one));
                    old = other_old;
                }
                Ordering::Greater => {
                    traffic.added.push(packet(other));
                    new = other_new;
                }
            }
        }

        traffic.removed.extend(old.iter().map(packet));
        traffic.added.extend(new.iter().map(packet));
    }

    fn sorted_contents(self, evaluator: &FastEvaluator, container: Word) -> Vec<Word> {
        let parts = evaluator.parts(container);
        match evaluator.kind(container) {
            Kind::Set => parts.to_vec(),
            _ if !self.counts_copies => vec![container],
            Kind::Seq => {
                let mut contents = parts.to_vec();
                contents.sort_by(|one, other| evaluator.order(*one, *other));
                contents
            }
            _ => {
                let mut contents = Vec::with_capacity(parts.len());
                for (at, count) in parts.iter().enumerate() {
                    // Some specs map each message to a flag instead of a count.
                    let copies = 0..count.to_int().unwrap_or(1);
                    contents.extend(copies.map(|_| evaluator.key(container, at)));
                }
                contents
            }
        }
    }
}
