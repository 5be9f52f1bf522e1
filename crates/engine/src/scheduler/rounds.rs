//! Schedules in rounds: one node acts, and a group of nodes exchanges the resulting messages.

use super::Chooser;
use modelfuzz_adapter::cluster::{Pending, System};
use modelfuzz_adapter::schedule::{Choice, Kind, LinkRef, NodeRef, Rng};

/// A chooser that works in rounds.
#[derive(Clone, Debug, Default)]
pub struct Rounds {
    nodes: usize,
    kinds: Vec<Kind>,
    weights: Vec<u32>,
    backlog_weights: [u32; 3],
    stay: u8,
    mean: usize,
    writes: usize,
    single: u8,
    node: usize,
    group: u32,
    backlog: usize,
    newest: u64,
    left: usize,
    rest: Vec<Choice>,
}

impl Rounds {
    /// Creates a chooser.
    pub fn new(nodes: u8, unused: &[Kind]) -> Rounds {
        let mut kinds = Kind::ALL.to_vec();
        kinds.retain(|kind| *kind == Kind::Heal || !unused.contains(kind));
        Rounds {
            nodes: nodes.into(),
            kinds,
            ..Rounds::default()
        }
    }

    fn start(&mut self, pending: &[Pending], rng: &mut Rng) {
        let n = self.nodes;
        let moved = self.group == 0 || !rng.percent(self.stay);
        if moved {
            self.node = rng.below(n);
        }
        if moved || rng.percent(t!("regroup", 30) as u8) {
            let size = if rng.percent(t!("major", 75) as u8) {
                n / 2 + 1
            } else {
                rng.within(2.min(n), n)
            };
            self.group = 1 << self.node;
            while (self.group.count_ones() as usize) < size {
                self.group |= 1 << rng.below(n);
            }
        }
        self.backlog = rng.weighted(self.backlog_weights).unwrap_or(0);
        self.newest = pending
            .iter()
            .flat_map(|link| &link.messages)
            .copied()
            .max()
            .unwrap_or(0);
        let peers = self.group.count_ones() as usize - 1;
        self.left = rng.within(0, self.mean * peers);

        let mut kind = self.kinds[rng.weighted(self.weights.iter().copied()).expect("x")];
        if moved && rng.percent(t!("mtime", 60) as u8) {
            kind = Kind::Timeout;
            self.left = self.left.max(t!("minleft", 2) * peers);
        }
        let node = NodeRef(self.node as u8);
        match kind {
            Kind::Deliver => self.backlog = 0,
            Kind::Crash => {
                let node = if rng.percent(50) {
                    node
                } else {
                    NodeRef(rng.below(n) as u8)
                };
                self.rest.push(Choice::Restart { node });
                self.rest.push(Choice::from_parts(kind, rng.byte(), node.0));
            }
            Kind::Duplicate | Kind::Reorder => {
                self.rest
                    .push(Choice::from_parts(kind, rng.byte(), rng.byte()))
            }
            Kind::Write => self.rest.push(Choice::from_parts(
                kind,
                rng.below(self.writes) as u8,
                node.0,
            )),
            Kind::Timeout if moved && rng.percent(t!("twice", 30) as u8) => {
                self.rest.extend([Choice::Timeout { node }; 2])
            }
            _ => self.rest.push(Choice::from_parts(kind, rng.byte(), node.0)),
        }
        if moved
            && self.kinds.contains(&Kind::Crash)
            && rng.percent(
                self.weights[self
                    .kinds
                    .iter()
                    .position(|k| *k == Kind::Crash)
                    .expect("x")]
                .min(t!("mcrash", 0) as u32) as u8,
            )
        {
            self.rest.push(Choice::Restart { node });
            self.rest
                .push(Choice::from_parts(Kind::Crash, rng.byte(), node.0));
        }
    }
}

impl Chooser for Rounds {
    fn begin(&mut self, _: usize, rng: &mut Rng) {
        self.weights.clear();
        for kind in &self.kinds {
            let w = [5, 10, 20, 40][rng.below(4)];
            self.weights.push(match kind {
                Kind::Timeout | Kind::Write => 2 * w,
                Kind::Deliver => w / 2,
                Kind::Heal => 1,
                Kind::Drop | Kind::Partition | Kind::Restart => 0,
                _ if rng.percent(50) => 0,
                Kind::Read | Kind::Tick => 2 * w,
                Kind::Crash => w,
                _ => w / 2,
            });
        }
        self.backlog_weights = [t!("bdeliver", 2), t!("bdrop", 3), t!("bover", 1)]
            .map(|w| w as u32 * [0, 1, 4][rng.below(3)]);
        self.stay = [30, 50, 70][rng.below(3)];
        self.mean = [3, 5, t!("hops", 9)][rng.below(3)];
        self.writes = [1, 2, 4][rng.below(3)];
        self.single = [0, 30, 70][rng.below(3)];
        self.group = 0;
        self.left = 0;
        self.rest.clear();
        self.rest.extend([
            Choice::Heal,
            Choice::Restart { node: NodeRef(0) },
            Choice::Restart { node: NodeRef(1) },
        ]);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        loop {
            if let Some(choice) = self.rest.pop() {
                return choice;
            }
            let pending = system.pending();
            let old = |link: &Pending| {
                if self.backlog == 0 {
                    0
                } else {
                    link.messages
                        .iter()
                        .take_while(|m| **m <= self.newest)
                        .count()
                }
            };
            let inside = pending.iter().filter(|link| {
                self.group >> link.from.0 & self.group >> link.to.0 & 1 == 1
                    && old(link) < link.messages.len()
            });
            let Some(next) = inside
                .min_by_key(|link| link.messages[old(link)])
                .filter(|_| self.left > 0)
            else {
                self.start(&pending, rng);
                continue;
            };
            self.left -= 1;
            let link = LinkRef::between(next.from, next.to);
            let mut old = old(next);
            if self.backlog == 2 && (1..=8).contains(&old) {
                self.rest.push(Choice::Deliver { link, count: 1 });
                return Choice::Reorder {
                    link,
                    depth: old as u8,
                };
            }
            self.rest.push(Choice::Deliver {
                link,
                count: if rng.percent(self.single) {
                    rng.within(1, next.messages.len() - old).min(8) as u8
                } else {
                    8
                },
            });
            while old > 0 {
                self.rest.push(Choice::Drop {
                    link,
                    count: old.min(8) as u8,
                });
                old -= old.min(8);
            }
        }
    }
}
