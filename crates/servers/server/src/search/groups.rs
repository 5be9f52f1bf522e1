//! Concentrates an execution on a few related operations.
//!
//! An API has hundreds of operations, and an execution makes a few dozen calls. Drawn uniformly,
//! `HEXPIRE` would almost never follow an `HSET` of the same field. Each execution therefore uses one
//! or two groups, and favours a few operations within them (swarm testing, Groce et al., 2012).

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::Operations;
use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::system::System;
use modelfuzz_engine::scheduler::one_of;

/// The possible numbers of groups in an execution.
const COUNTS: [usize; 3] = [1, 2, 2];

/// The probability, in per cent, that a group is that of a call in the prefix.
const PREFIX_PERCENT: u8 = 75;

/// Per-execution multipliers for an operation's weight.
const FACTORS: [u32; 6] = [0, 1, 1, 4, 4, 16];

/// The groups of a target's operations.
#[derive(Clone, Debug)]
pub(super) struct Groups {
    operations: Operations,
    /// The positions of each group's operations, except those with weight 0.
    members: Vec<Vec<usize>>,
    /// The group of each call in the prefix.
    of_prefix: Vec<usize>,
    has_drawn: bool,
}

impl Groups {
    /// Returns `None` if no operation with a weight has a group.
    pub fn of(operations: &Operations) -> Option<Groups> {
        let mut members: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, operation) in operations.iter().enumerate() {
            if let Some(group) = &operation.group
                && operation.weight > 0
            {
                members.entry(group).or_default().push(position);
            }
        }

        (!members.is_empty()).then(|| Groups {
            operations: operations.clone(),
            members: members.into_values().collect(),
            of_prefix: Vec::new(),
            has_drawn: false,
        })
    }

    /// Prepares an execution.
    pub fn begin(&mut self) {
        self.of_prefix.clear();
        self.has_drawn = false;
    }

    /// Favours the groups that a prefix has used, because it has created their data.
    pub fn continue_after(&mut self, prefix: &[Choice]) {
        for choice in prefix {
            if let Choice::Call { call, .. } = choice
                && let Some(position) = self.operations.position_of(*call)
            {
                let mut groups = self.members.iter();
                let group = groups.position(|members| members.contains(&position));
                self.of_prefix.extend(group);
            }
        }
    }

    /// Returns the weight of each operation in this execution, unless it has done so before.
    /// Operations without a group are part of every execution.
    pub fn draw_once(&mut self, system: &dyn System, rng: &mut Rng) -> Option<Vec<u32>> {
        if std::mem::replace(&mut self.has_drawn, true) {
            return None;
        }

        let mut selected = Vec::from_iter(0..self.operations.len());
        selected.retain(|position| self.operations[*position].group.is_none());
        for _ in 0..one_of(COUNTS, rng) {
            selected.extend(&self.members[self.draw_group(system, rng)]);
        }

        let mut weights = vec![0; self.operations.len()];
        while weights.iter().all(|weight| *weight == 0) {
            for &position in &selected {
                weights[position] = self.operations[position].weight * one_of(FACTORS, rng);
            }
        }
        Some(weights)
    }

    fn draw_group(&self, system: &dyn System, rng: &mut Rng) -> usize {
        if let Some(group) = rng.pick(&self.of_prefix)
            && rng.percent(PREFIX_PERCENT)
        {
            return *group;
        }

        // A large group has more combinations to try, but must not crowd out the small ones.
        let mut weights = Vec::new();
        for members in &self.members {
            let name = &self.operations[members[0]].name;
            let is_offered =
                (0..system.nodes()).any(|node| system.accepts_call(NodeId(node), name));
            weights.push(u32::from(is_offered) * (members.len() as u32).isqrt());
        }

        // All nodes may be down.
        let drawn = rng.weighted(weights);
        drawn.unwrap_or_else(|| rng.below(self.members.len()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use modelfuzz_core::operation::Operation;
    use modelfuzz_core::schedule::{Call, NodeRef};

    use super::*;
    use crate::search::toy::Idle;

    /// Returns the groups that each of 300 executions uses. There are 20 groups of 10 operations, and
    /// the last operation, which has no group, counts as group 20.
    fn used_groups(prefix: &[Choice]) -> Vec<BTreeSet<usize>> {
        let mut all = Vec::from_iter((0..=200).map(|index| Operation::new(format!("o{index}"))));
        for (index, operation) in all[..200].iter_mut().enumerate() {
            operation.group = Some(format!("g{}", index / 10).into());
        }
        let mut groups = Groups::of(&Operations::new(all).unwrap()).unwrap();

        let rng = &mut Rng::new(1);
        let draw = |_| {
            groups.begin();
            groups.continue_after(prefix);
            let weights = groups.draw_once(&Idle, rng).unwrap();
            let used = (0..=200).filter(|position| weights[*position] > 0);
            used.map(|position| position / 10).collect()
        };
        (0..300).map(draw).collect()
    }

    #[test]
    fn an_execution_uses_at_most_two_groups_and_the_other_operations() {
        let used = used_groups(&[]);

        assert!(used.iter().all(|groups| groups.range(..20).count() <= 2));
        assert!(used.iter().filter(|groups| groups.contains(&20)).count() > 200);
        assert_eq!(BTreeSet::from_iter(used.into_iter().flatten()).len(), 21);
    }

    #[test]
    fn most_tails_continue_the_group_of_their_prefix() {
        let (node, call) = (NodeRef(0), Call::of(73));
        let used = used_groups(&[Choice::Call { node, call }]);

        let same = used.iter().filter(|groups| groups.contains(&7)).count();
        assert!((230..295).contains(&same), "{same}");
    }
}
