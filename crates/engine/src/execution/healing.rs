//! Heals the cluster after a schedule, and checks the conditions that must then become true.

use modelfuzz_adapter::CheckError;
use modelfuzz_adapter::cluster::PendingLinks;
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::oracle::Kind;
use modelfuzz_adapter::schedule::{Choice, LinkRef, NodeRef};

use super::{Execution, Observer};
use crate::failure::{Class, Failure, HEALING};
use crate::model::Model;

/// The maximum number of deliveries in a row. It stops nodes that answer each other for ever.
const MAX_DELIVERIES: usize = 1000;

/// The limit of the wait for the condition of a spec, unless the user sets one.
const DEFAULT_CHOICES: usize = 2000;

/// The same limit if each choice lets the whole cluster run for eight ticks. With the default tick
/// of cluster files, the wait takes four minutes.
const DEFAULT_TICK_CHOICES: usize = 60;

/// A condition for a healed cluster that is still false.
enum Unmet {
    System(CheckError),
    Spec,
}

impl Execution {
    /// Returns the number of choices within which the cluster must heal, or `None` if there is no
    /// condition for a healed cluster.
    pub(super) fn healing_choices(&mut self) -> Option<usize> {
        let of_system = self.profile.healing_choices;
        let Some(model) = self.model_with_condition() else {
            return of_system;
        };

        let limit = model.healing_choices().or(of_system);
        Some(limit.unwrap_or(if self.runtime.ticks_deliver_messages() {
            DEFAULT_TICK_CHOICES
        } else {
            DEFAULT_CHOICES
        }))
    }

    /// Returns the model if its spec has a condition for a healed cluster.
    ///
    /// Like an invariant, the condition needs the oracle `conformance`. Without this oracle, the
    /// model may have stopped at an earlier event.
    fn model_with_condition(&mut self) -> Option<&mut Model> {
        let is_checked = self.selection.has(Kind::Conformance);
        self.model
            .as_mut()
            .filter(|model| is_checked && model.has_after_healing())
    }

    fn unmet_condition(&mut self) -> Result<Option<Unmet>, Failure> {
        if let Err(error) = self.system.check_healed() {
            return Ok(Some(Unmet::System(error)));
        }
        if let Some(model) = self.model_with_condition()
            && !model.is_healed()?
        {
            return Ok(Some(Unmet::Spec));
        }
        Ok(None)
    }

    fn not_healed(&mut self, unmet: Unmet, how_long: &str) -> Failure {
        match unmet {
            Unmet::System(error) => system_not_healed(error.message(), how_long),
            Unmet::Spec => {
                let model = self.model.as_mut().expect("the model has the condition");
                model.explain_unhealed(how_long)
            }
        }
    }
}

/// Makes the choices that follow the schedule.
pub(super) struct Repair<'a> {
    pub execution: &'a mut Execution,
    pub observer: &'a mut dyn Observer,
    /// The index of the next choice. Only choices with an effect count.
    pub index: usize,
}

impl Repair<'_> {
    /// Repairs the network, restarts every node, and delivers all messages.
    pub fn heal(&mut self) -> Result<(), Failure> {
        // `heal` comes first, because it cancels delayed crashes. Otherwise, a node could crash
        // again while it restarts.
        self.apply(Choice::Heal)?;
        self.restart_all()?;
        self.deliver_all()
    }

    fn restart_all(&mut self) -> Result<(), Failure> {
        for node in self.nodes() {
            self.apply(Choice::Restart { node })?;
        }
        Ok(())
    }

    pub fn nodes(&self) -> Vec<NodeRef> {
        let count = self.execution.system.nodes();
        (0..count).map(NodeId).map(NodeRef::to).collect()
    }

    /// Applies a choice and returns whether it had an effect.
    pub fn apply(&mut self, choice: Choice) -> Result<bool, Failure> {
        let applied = self.execution.apply(self.index, choice, self.observer)?;
        self.index += usize::from(applied);
        Ok(applied)
    }

    /// Delivers messages until no link has any, with at most [`MAX_DELIVERIES`] choices.
    pub fn deliver_all(&mut self) -> Result<(), Failure> {
        for turn in 0..MAX_DELIVERIES {
            // If the link has no message, the system uses another one. A different operand each
            // time reaches them all.
            let delivery = Choice::Deliver {
                link: self.resolve(LinkRef((turn % 256) as u8)),
                count: Choice::MAX_COUNT,
            };
            if !self.apply(delivery)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the link that the system will use. The system cannot report this link if it panics.
    fn resolve(&self, link: LinkRef) -> LinkRef {
        let system = &self.execution.system;
        let mut links = PendingLinks::default();
        let pending = links.read(&**system);
        let has_messages = |from, to| {
            pending
                .iter()
                .any(|known| (known.from, known.to) == (from, to))
        };

        match link.resolve(system.nodes(), has_messages) {
            Some((from, to)) => LinkRef::between(from, to),
            None => link,
        }
    }

    /// Lets the cluster run without faults until the conditions of the system and of the spec hold.
    ///
    /// # Errors
    ///
    /// Returns a failure if a condition is still false after `limit` choices or when the nodes are
    /// idle, or if another check fails before that.
    pub fn check_healing(&mut self, limit: usize) -> Result<(), Failure> {
        // A cluster cannot heal without restarts or timeouts, even if its schedules have none.
        let left_out = std::mem::take(&mut self.execution.profile.left_out);
        let result = if self.execution.runtime.ticks_deliver_messages() {
            self.wait_with_ticks(limit)
        } else {
            self.wait_with_timers(limit)
        };
        self.execution.profile.left_out = left_out;
        result
    }

    fn wait_with_timers(&mut self, limit: usize) -> Result<(), Failure> {
        self.heal()?;

        let end = self.index.saturating_add(limit);
        let nodes = self.nodes();
        let mut turns = turns(&nodes);
        // The nodes whose turn had no effect, since the last choice that had an effect.
        let mut idle = Vec::new();

        while let Some(unmet) = self.execution.unmet_condition()? {
            if self.index >= end {
                let how_long = format!("for {limit} choices");
                return Err(self.execution.not_healed(unmet, &how_long));
            }
            if nodes.iter().all(|node| idle.contains(node)) {
                let how_long = "until they had nothing left to do";
                return Err(self.execution.not_healed(unmet, how_long));
            }

            let (round, node) = turns.next().expect("the turns never end");
            let before = self.index;
            self.wait(round, node)?;
            if self.index == before {
                idle.push(node);
            } else {
                idle.clear();
            }
        }
        Ok(())
    }

    /// Waits in a cluster whose ticks let all nodes run. A timeout would suspend the other nodes,
    /// so it would be a new fault.
    fn wait_with_ticks(&mut self, limit: usize) -> Result<(), Failure> {
        self.apply(Choice::Heal)?;

        let mut waited = 0;
        loop {
            // A server may end long after an error of its disk, so each round restarts nodes.
            self.restart_all()?;

            // The tick comes before the first check. Until the nodes have run, the state of the
            // spec may still be the state from before the last faults.
            self.apply(Choice::Tick {
                node: NodeRef(0),
                count: Choice::MAX_COUNT,
            })?;
            waited += 1;

            let Some(unmet) = self.execution.unmet_condition()? else {
                return Ok(());
            };
            if waited >= limit {
                let how_long = format!("for {waited} choices of {} ticks", Choice::MAX_COUNT);
                return Err(self.execution.not_healed(unmet, &how_long));
            }
        }
    }

    /// Lets time pass until the next timer fires. `node` gets a timeout if it has set no timer.
    fn wait(&mut self, round: usize, node: NodeRef) -> Result<(), Failure> {
        let waiting = self.execution.system.nodes_with_timers();
        if let Some(first) = waiting.first() {
            // Timers fire on time and in order, as in a healthy cluster.
            self.apply(Choice::Timeout {
                node: NodeRef::to(*first),
            })?;
        } else {
            // Time passes slowly at first. After a long tick, nodes would suspect each other.
            let count = round.min(usize::from(Choice::MAX_COUNT)) as u8;
            self.apply(Choice::Tick { node, count })?;
        }
        self.deliver_all()?;

        // A node that has just fired its last timer may have set a new timer.
        let waiting = self.execution.system.nodes_with_timers();
        if !waiting.contains(&NodeId(node.0)) {
            self.apply(Choice::Timeout { node })?;
            self.deliver_all()?;
        }
        Ok(())
    }
}

/// Returns the rounds and nodes of all timeouts. In round `n`, each node has `n` turns in a row.
/// With one turn per round, two candidates could always start elections of the same term.
fn turns(nodes: &[NodeRef]) -> impl Iterator<Item = (usize, NodeRef)> {
    (1..).flat_map(move |round| {
        nodes
            .iter()
            .flat_map(move |node| std::iter::repeat_n((round, *node), round))
    })
}

/// Converts the message of a condition to a failure. The first line is the class.
fn system_not_healed(message: &str, how_long: &str) -> Failure {
    let (detail, explanation) = message.split_once('\n').unwrap_or((message, ""));
    let class = Class {
        oracle: HEALING,
        detail: detail.to_owned(),
    };
    let reason = format!(
        "after the schedule, all nodes ran without faults {how_long}, but the condition \
         stayed false\n{explanation}"
    );

    Failure::new(class, "none: the end of the execution".to_owned(), reason)
}
