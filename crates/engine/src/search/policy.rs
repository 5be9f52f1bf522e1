//! An experiment: a linear actor-critic policy over the relations of nodes.
use crate::scheduler::Chooser;
use modelfuzz_adapter::cluster::System;
use modelfuzz_adapter::schedule::{Choice, Kind, LinkRef, Rng};

type Row = [f32; 16];
const NODE: [(Kind, f32); 6] = [(Kind::Timeout, 0.3), (Kind::Write, 0.3), (Kind::Read, 0.1), (Kind::Tick, 0.1), (Kind::Crash, 0.07), (Kind::Restart, 0.3)];
const LINK: [(Kind, f32); 4] = [(Kind::Deliver, 1.0), (Kind::Drop, 0.15), (Kind::Duplicate, 0.04), (Kind::Reorder, 0.06)];

#[derive(Debug, Default)]
pub struct Policy {
    weights: Vec<Row>,
    counts: Vec<(u32, u32)>,
    episode: u32,
    now: Vec<Vec<usize>>,
    steps: Vec<(Vec<Vec<usize>>, Vec<Row>, f32, f32)>,
}

impl Policy {
    pub fn look(&mut self, now: Vec<Vec<usize>>, rarity: f32) {
        let mut reward = rarity.min(20.0).sqrt() * t!("prare", 3) as f32 / 10.0;
        for r in now.iter().flatten() {
            if self.weights.len() <= *r {
                self.weights.resize(r + 1, [0.0; 16]);
                self.counts.resize(r + 1, (0, 0));
            }
            let c = &mut self.counts[*r];
            if c.1 != self.episode {
                *c = (c.0 + 1, self.episode);
                reward += 0.3 * (self.episode as f32 / c.0 as f32).ln();
            }
        }
        if let Some(last) = self.steps.last_mut() { last.3 = reward.min(4.0) }
        self.now = now;
    }
}

impl Chooser for Policy {
    fn begin(&mut self, _: usize, _: &mut Rng) {
        let (mut advantage, mut next) = (0.0, self.steps.last().map_or(0.0, |s| s.2));
        let rate = t!("rate", 10) as f32 / 10000.0;
        for (relations, gradients, value, reward) in self.steps.drain(..).rev() {
            advantage = (reward + 0.95 * next - value + 0.85 * advantage).clamp(-5.0f32, 5.0);
            next = value;
            for (node, gradient) in relations.iter().zip(gradients) {
                for r in node {
                    let w = &mut self.weights[*r];
                    for k in 0..15 { w[k] += rate * (advantage * gradient[k] - 0.05 * w[k]) }
                    w[15] += 0.0001 * advantage;
                }
            }
        }
        self.episode += 1;
        self.now.clear();
    }
    fn skipped(&mut self) { }
    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        let n = usize::from(system.nodes());
        let mut sums = vec![[0.0f32; 16]; n];
        for (sum, node) in sums.iter_mut().zip(&self.now) {
            for r in node { for k in 0..16 { sum[k] += self.weights[*r][k] } }
        }
        let mut moves = vec![(Kind::Heal, 0, 0.1, (0, 14), (0, 14))];
        for i in 0..n {
            for (k, (kind, prior)) in NODE.into_iter().enumerate() {
                moves.push((kind, i as u8, prior * sums[i][k].clamp(-3.0, 3.0).exp(), (i, k), (i, 14)));
            }
        }
        for link in system.pending() {
            let (i, j) = (link.from.index(), link.to.index());
            for (k, (kind, prior)) in LINK.into_iter().enumerate() {
                moves.push((kind, LinkRef::between(link.from, link.to).0, prior * (sums[i][6 + k] + sums[j][10 + k]).clamp(-3.0, 3.0).exp(), (i, 6 + k), (j, 10 + k)));
            }
        }
        let total: f32 = moves.iter().map(|m| m.2).sum();
        let taken = rng.weighted(moves.iter().map(|m| (m.2 * 1e4) as u32)).expect("x");
        let mut gradients = vec![[0.0; 16]; n];
        for (index, m) in moves.iter().enumerate() {
            for (i, k) in [m.3, m.4] { gradients[i][k] += f32::from(u8::from(index == taken)) - m.2 / total }
        }
        self.steps.push((self.now.clone(), gradients, sums.iter().map(|s| s[15]).sum(), 0.0));
        let small = if rng.percent(50) { 0 } else { rng.byte() };
        Choice::from_parts(moves[taken].0, small, moves[taken].1)
    }
}
