//! The novelty scheduler prefers choices that it has rarely made in a similar situation.

use super::words::words;
use super::{Effect, Kinds, Random, Scheduler};
use crate::features::Place;
use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::Fault;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, Rng};
use modelfuzz_core::state::STATE_EVENT;
use modelfuzz_core::system::{Moved, Movement, Pending, PendingLinks, System};
use modelfuzz_core::trace::{Event, Value};
use modelfuzz_tla::hash::{Map, stable64};

/// The percentage of draws that are macros, as in random schedules.
const MACRO_PERCENT: u8 = 10;

/// The number of candidates for each choice, if they may be of different kinds.
const CANDIDATES: u32 = 3;

/// The number of candidates for each choice, if all are of the same kind.
const SAME_KIND_CANDIDATES: u32 = 8;

/// The maximum number of situations to remember, at 50 to 100 bytes each. The table is cleared when
/// full.
const MAX_SITUATIONS: usize = 1 << 20;

/// Draws several random candidates for each choice and takes the one that it has made least often
/// in the same situation. For example, it prefers to deliver an old message to a node that has just
/// restarted.
///
/// This is count-based exploration. Mukherjee, Deligiannis, Biswas and Lal use Q-learning for the
/// same purpose ("Learning-Based Controlled Concurrency Testing", 2020).
///
/// In half of the executions, all candidates for a choice have the same kind, so that kinds stay as
/// frequent as in random schedules. In the other half, rare kinds are preferred as well. Each half
/// finds bugs that the other one misses.
#[derive(Clone, Debug)]
pub struct NoveltyScheduler {
    /// How often each choice was made in each situation.
    counts: Map<Situation, u32>,
    /// The hash of each node's latest event.
    last_events: Vec<u64>,
    /// Content hashes, by message number.
    content: Map<u64, u64>,
    /// Whether the system has ever reported pending messages.
    reports_messages: bool,
    /// Whether all candidates for a choice have the same kind.
    same_kind: bool,
    /// The remaining choices of a macro, in reverse order.
    rest: Vec<Choice>,
    /// The source of candidates.
    random: Random,
    pending: PendingLinks,
}

/// A choice and the situation in which it is made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Situation {
    /// Whether all candidates have the same kind. The counts of the two modes are separate.
    same_kind: bool,
    /// A hash of the choice kinds, in order.
    kinds: u64,
    /// The last event of the node that sent the message.
    sender: u64,
    /// The last event of the node that the choice concerns, or that receives the message.
    node: u64,
    /// The message's content.
    content: u64,
    /// The bit length of the distance to the newest message, which buckets similar ages together.
    age: u32,
}

impl NoveltyScheduler {
    /// Creates a scheduler that also draws the faults among these kinds.
    pub fn new(kinds: &Kinds) -> NoveltyScheduler {
        NoveltyScheduler {
            counts: Map::default(),
            last_events: Vec::new(),
            content: Map::default(),
            reports_messages: false,
            same_kind: false,
            rest: Vec::new(),
            random: Random::with_macros(MACRO_PERCENT).with_faults(kinds),
            pending: PendingLinks::default(),
        }
    }

    /// Draws a random choice or macro.
    fn candidate(&self, rng: &mut Rng) -> Vec<Choice> {
        let mut drawn = Vec::new();
        self.random.draw(&mut drawn, rng);
        drawn
    }

    /// Returns the candidate that was made least often: a choice or a macro.
    fn draw(&mut self, system: &dyn System, rng: &mut Rng) -> Vec<Choice> {
        self.pending.read(system);
        self.reports_messages |= !self.pending.is_empty();

        let mut best = self.candidate(rng);
        let mut best_situation = self.situation(&best, system.nodes(), &self.pending);
        let mut best_count = self.times(&best_situation);

        let candidates = if !self.same_kind {
            CANDIDATES
        } else if best.len() == 1 {
            SAME_KIND_CANDIDATES
        } else {
            // The choices of a macro belong together, so their operands must stay.
            1
        };

        for _ in 1..candidates {
            let candidate = self.next_candidate(&best, rng);
            let situation = self.situation(&candidate, system.nodes(), &self.pending);
            let count = self.times(&situation);
            if count < best_count {
                best = candidate;
                best_situation = situation;
                best_count = count;
            }
        }

        self.count(best_situation);
        best
    }

    /// Draws another candidate. If all candidates have the same kind, only the operands and counts
    /// of `drawn` change.
    fn next_candidate(&self, drawn: &[Choice], rng: &mut Rng) -> Vec<Choice> {
        if self.same_kind {
            return drawn
                .iter()
                .map(|choice| self.random.another(*choice, rng))
                .collect();
        }
        self.candidate(rng)
    }

    fn times(&self, situation: &Situation) -> u32 {
        self.counts.get(situation).copied().unwrap_or(0)
    }

    fn count(&mut self, situation: Situation) {
        if self.counts.len() >= MAX_SITUATIONS {
            self.counts.clear();
        }

        let times = self.counts.entry(situation).or_default();
        *times = times.saturating_add(1);
    }

    /// Returns the situation of a candidate. For a macro, the first choice counts.
    fn situation(&self, drawn: &[Choice], nodes: u8, pending: &[Pending]) -> Situation {
        // This is a polynomial hash. Without the added 1, leading deliveries would not change it.
        let mut kinds = 0u64;
        for choice in drawn {
            let number = match choice.kind() {
                kind @ ChoiceKind::Fault(position) => u64::from(kind.code()) + u64::from(position),
                kind => u64::from(kind.code()),
            };
            kinds = kinds.wrapping_mul(13).wrapping_add(number + 1);
        }

        let mut situation = Situation {
            same_kind: self.same_kind,
            kinds,
            ..Situation::default()
        };
        match drawn[0] {
            Choice::Deliver { link, .. }
            | Choice::Reorder { link, .. }
            | Choice::Drop { link, .. }
            | Choice::Duplicate { link } => {
                self.describe_link(&mut situation, link, nodes, pending)
            }
            Choice::Timeout { node }
            | Choice::Tick { node, .. }
            | Choice::Crash { node, .. }
            | Choice::Restart { node }
            | Choice::Fault(Fault { node, .. })
            | Choice::Call { node, .. } => situation.node = self.last_event(resolve(node.0, nodes)),
            Choice::Partition { .. } | Choice::Heal | Choice::Configure(_) => {}
        }
        situation
    }

    /// Adds the nodes of a link and its next message to a situation.
    fn describe_link(
        &self,
        situation: &mut Situation,
        link: LinkRef,
        nodes: u8,
        pending: &[Pending],
    ) {
        let Some((queue, first)) = next_message(link, nodes, pending) else {
            // All empty links are alike, but a system that reports no messages may still have some.
            if !self.reports_messages {
                situation.sender = self.last_event(resolve(link.from.0, nodes));
                situation.node = self.last_event(resolve(link.to.0, nodes));
            }
            return;
        };

        situation.sender = self.last_event(queue.from);
        situation.node = self.last_event(queue.to);
        situation.content = self.content.get(&first).copied().unwrap_or(0);

        // The last message of a link may not be the newest, because messages can be reordered.
        let messages = pending.iter().flat_map(|link| &link.messages);
        let newest = messages.max().expect("the link has a message");
        situation.age = match newest - first {
            0 => 0,
            later => later.ilog2() + 1,
        };
    }

    /// Returns the hash of a node's last event, or 0 before its first event.
    fn last_event(&self, node: NodeId) -> u64 {
        self.last_events.get(node.index()).copied().unwrap_or(0)
    }
}

/// Returns the node that an operand names. Operands wrap around.
fn resolve(operand: u8, nodes: u8) -> NodeId {
    NodeId(operand % nodes.max(1))
}

/// Returns the link that a choice would use, and the number of its first message.
fn next_message(link: LinkRef, nodes: u8, pending: &[Pending]) -> Option<(&Pending, u64)> {
    let find = |from, to| {
        pending
            .iter()
            .find(|link| (link.from, link.to) == (from, to))
    };

    let (from, to) = link.resolve(nodes, |from, to| find(from, to).is_some())?;
    let queue = find(from, to)?;
    Some((queue, *queue.messages.first()?))
}

impl Scheduler for NoveltyScheduler {
    fn begin(&mut self, _: usize, _: Option<Place>, rng: &mut Rng) {
        self.last_events.clear();
        self.content.clear();
        self.rest.clear();
        self.same_kind = rng.percent(50);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        if self.rest.is_empty() {
            self.rest = self.draw(system, rng);
            self.rest.reverse();
        }
        self.rest.pop().expect("a candidate has a choice")
    }

    fn watches_messages(&self) -> bool {
        true
    }

    fn observe(&mut self, effect: Effect<'_>) {
        match effect {
            Effect::Movement(movement) => self.movement(movement),
            Effect::Event(event) => self.event(event),
            Effect::Skipped | Effect::Line(..) => {}
        }
    }
}

impl NoveltyScheduler {
    fn movement(&mut self, movement: &Movement) {
        let content = match &movement.what {
            Moved::Sent { content, .. } => words(content),
            // A copy counts as different from the original.
            Moved::Copied { of } => self.content.get(of).copied().unwrap_or(0).wrapping_add(1),
            Moved::Delivered | Moved::Lost | Moved::Unsent => return,
        };
        self.content.insert(movement.message, content);
    }

    fn event(&mut self, event: &Event) {
        // A report would hide the event that names the step.
        if event.name == STATE_EVENT {
            return;
        }

        // An event belongs to the first node in its fields.
        let node = event.fields.iter().find_map(|(_, value)| match value {
            Value::Node(node) => Some(node.index()),
            _ => None,
        });
        let Some(node) = node else { return };

        if self.last_events.len() <= node {
            self.last_events.resize(node + 1, 0);
        }
        self.last_events[node] = stable64(event.name.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::toy::{Relay, pending};
    use modelfuzz_core::trace::Trace;

    /// Returns the choices of several executions with 60 choices each.
    fn choices(same_kind: bool, executions: u64) -> Vec<Choice> {
        let mut scheduler = NoveltyScheduler::new(&Kinds::default());
        let mut system = Relay::new(3);
        let mut trace = Trace::new();

        let mut choices = Vec::new();
        for seed in 0..executions {
            let mut rng = Rng::new(seed);
            system.reset(&mut trace);
            scheduler.begin(60, None, &mut rng);
            scheduler.same_kind = same_kind;
            for _ in 0..60 {
                let choice = scheduler.next(&system, &mut rng);
                system.apply(choice, &mut trace);
                choices.push(choice);
            }
        }
        choices
    }

    fn share(choices: &[Choice], kind: ChoiceKind) -> f64 {
        let matching = choices.iter().filter(|choice| choice.kind() == kind);
        matching.count() as f64 / choices.len() as f64
    }

    #[test]
    fn rare_kinds_are_drawn_more_often_unless_kinds_are_kept() {
        let drawn = Random::with_macros(MACRO_PERCENT)
            .schedule(&mut Rng::new(1), 12_000)
            .0;
        let chance = |kind| share(&drawn, kind);
        let (free, kept) = (choices(false, 200), choices(true, 200));

        for kind in [ChoiceKind::Duplicate, ChoiceKind::Reorder] {
            assert!(
                share(&free, kind) > 1.5 * chance(kind),
                "{kind:?}: {} of {}",
                share(&free, kind),
                chance(kind)
            );
            assert!(
                share(&kept, kind) < 1.3 * chance(kind),
                "{kind:?}: {} of {}",
                share(&kept, kind),
                chance(kind)
            );
        }
    }

    #[test]
    fn the_same_seeds_make_the_same_choices() {
        assert_eq!(choices(false, 20), choices(false, 20));
    }

    #[test]
    fn each_situation_has_its_own_count() {
        let mut scheduler = NoveltyScheduler::new(&Kinds::default());
        let links = pending(&[(0, 1, &[1]), (2, 1, &[9])]);
        let deliver = |from: u8| {
            [Choice::Deliver {
                link: LinkRef::between(NodeId(from), NodeId(1)),
                count: 1,
            }]
        };

        let old = scheduler.situation(&deliver(0), 3, &links);
        let new = scheduler.situation(&deliver(2), 3, &links);
        assert_ne!(old, new, "one message is older");

        scheduler.count(old);
        assert_eq!((scheduler.times(&old), scheduler.times(&new)), (1, 0));

        scheduler.event(&Event::new("Restart").with("i", Value::Node(NodeId(1))));
        assert_ne!(
            scheduler.situation(&deliver(0), 3, &links),
            old,
            "the receiver did something else last"
        );
    }

    #[test]
    fn messages_may_be_out_of_order() {
        let scheduler = NoveltyScheduler::new(&Kinds::default());
        let choice = [Choice::Duplicate {
            link: LinkRef::between(NodeId(0), NodeId(1)),
        }];

        let links = pending(&[(0, 1, &[7, 1])]);
        assert_eq!(scheduler.situation(&choice, 3, &links).age, 0);

        let links = pending(&[(0, 1, &[3, 1]), (2, 1, &[2, 7, 6])]);
        assert_eq!(scheduler.situation(&choice, 3, &links).age, 3);
    }

    #[test]
    fn links_count_by_their_nodes_if_the_system_reports_no_messages() {
        let mut scheduler = NoveltyScheduler::new(&Kinds::default());
        scheduler.event(&Event::new("Restart").with("i", Value::Node(NodeId(1))));
        let deliver = |link: u8| {
            [Choice::Deliver {
                link: LinkRef::between(NodeId(link >> 4), NodeId(link & 15)),
                count: 1,
            }]
        };

        assert_ne!(
            scheduler.situation(&deliver(0x01), 3, &[]),
            scheduler.situation(&deliver(0x02), 3, &[])
        );

        scheduler.reports_messages = true;
        assert_eq!(
            scheduler.situation(&deliver(0x01), 3, &[]),
            scheduler.situation(&deliver(0x02), 3, &[])
        );
    }
}
