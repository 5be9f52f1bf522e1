//! ModelFuzz's inputs and mutations, with the defaults of its etcd experiment.
//!
//! An input has 100 steps. Each may crash a node, restart one, deliver some messages on one link and
//! submit a request, and then time passes for every node. Unlike a choice, a delivery does nothing
//! if its link is empty.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::{Choice, ChoiceKind, LinkRef, NodeRef, Rng, Unsynced};
use modelfuzz_core::system::PendingLinks;
use modelfuzz_engine::execution::{Execution, Observer};
use modelfuzz_engine::failure::Failure;

const STEPS: usize = 100;
const CRASHES: usize = 10;
const MAX_MESSAGES: usize = 4;

/// How often a mutation swaps two crashed nodes, and how often two deliveries and two message counts.
const CRASH_SWAPS: usize = 2;
const DELIVERY_SWAPS: usize = 20;

/// The number of silent steps after which the first node times out, if it does not count ticks.
/// Each further node waits two steps longer, as in the `etcd_raft` target.
const TIMEOUT_STEPS: usize = 10;

#[derive(Clone, Copy)]
struct Delivery {
    from: NodeId,
    to: NodeId,
    count: u8,
}

/// A crash or a restart.
#[derive(Clone, Copy)]
struct NodeAt {
    node: NodeId,
    step: usize,
}

/// One input.
#[derive(Clone)]
pub struct Steps {
    deliveries: Vec<Delivery>,
    crashes: Vec<NodeAt>,
    restarts: Vec<NodeAt>,
    /// The steps that submit a request.
    requests: Vec<usize>,
}

impl Steps {
    /// Draws an input uniformly.
    pub fn draw(nodes: u8, requests: usize, rng: &mut Rng) -> Steps {
        let draw_node = |rng: &mut Rng| NodeId(rng.below(nodes.into()) as u8);

        let mut deliveries = Vec::new();
        for _ in 0..STEPS {
            deliveries.push(Delivery {
                from: draw_node(rng),
                to: draw_node(rng),
                count: rng.within(0, MAX_MESSAGES) as u8,
            });
        }

        let (mut crashes, mut restarts) = (Vec::new(), Vec::new());
        for _ in 0..CRASHES {
            let (node, step) = (draw_node(rng), rng.below(STEPS));
            crashes.push(NodeAt { node, step });

            let step = rng.within(step, STEPS - 1);
            restarts.push(NodeAt { node, step });
        }

        Steps {
            deliveries,
            crashes,
            restarts,
            requests: (0..requests).map(|_| rng.below(STEPS)).collect(),
        }
    }

    /// Applies all three of the paper's mutations.
    pub fn mutate(&mut self, rng: &mut Rng) {
        let crashes = &mut self.crashes;
        for _ in 0..CRASH_SWAPS {
            let (one, other) = (rng.below(CRASHES), rng.below(CRASHES));
            (crashes[one].node, crashes[other].node) = (crashes[other].node, crashes[one].node);
        }

        let list = &mut self.deliveries;
        for _ in 0..DELIVERY_SWAPS {
            list.swap(rng.below(STEPS), rng.below(STEPS));

            let (one, other) = (rng.below(STEPS), rng.below(STEPS));
            (list[one].count, list[other].count) = (list[other].count, list[one].count);
        }
    }

    /// Runs the input from the initial state.
    pub fn run(
        &self,
        execution: &mut Execution,
        observer: &mut dyn Observer,
    ) -> Result<(), Failure> {
        execution.begin_with(&[], observer)?;

        let nodes = usize::from(execution.nodes());
        let mut cluster = Cluster {
            execution,
            observer,
            choices: 0,
            is_up: vec![true; nodes],
            silent_steps: vec![0; nodes],
            pending: PendingLinks::default(),
        };

        for (step, delivery) in self.deliveries.iter().enumerate() {
            for crash in self.crashes.iter().filter(|crash| crash.step == step) {
                cluster.crash(crash.node)?;
            }
            for restart in self.restarts.iter().filter(|restart| restart.step == step) {
                cluster.restart(restart.node)?;
            }

            cluster.deliver(*delivery)?;
            if self.requests.contains(&step) {
                cluster.submit_request()?;
            }
            cluster.pass_time()?;
        }
        Ok(())
    }
}

/// Translates steps into choices, and omits those that would be redirected to another node or link.
struct Cluster<'a> {
    execution: &'a mut Execution,
    observer: &'a mut dyn Observer,
    choices: usize,
    is_up: Vec<bool>,
    /// The number of steps since each node last started, received a message or timed out.
    silent_steps: Vec<usize>,
    pending: PendingLinks,
}

impl Cluster<'_> {
    fn apply(&mut self, choice: Choice) -> Result<(), Failure> {
        self.choices += 1;
        self.execution.step(self.choices - 1, choice, self.observer)
    }

    fn running(&self) -> Vec<NodeId> {
        let nodes = (0..self.execution.nodes()).map(NodeId);
        nodes.filter(|node| self.is_up[node.index()]).collect()
    }

    fn crash(&mut self, node: NodeId) -> Result<(), Failure> {
        if !std::mem::replace(&mut self.is_up[node.index()], false) {
            return Ok(());
        }

        self.apply(Choice::Crash {
            node: NodeRef::to(node),
            unsynced: Unsynced::Kept,
        })
    }

    fn restart(&mut self, node: NodeId) -> Result<(), Failure> {
        if std::mem::replace(&mut self.is_up[node.index()], true) {
            return Ok(());
        }

        self.silent_steps[node.index()] = 0;
        self.apply(Choice::Restart {
            node: NodeRef::to(node),
        })
    }

    fn deliver(&mut self, Delivery { from, to, count }: Delivery) -> Result<(), Failure> {
        let links = self.pending.read(self.execution.system());
        let has_message = links.iter().any(|link| (link.from, link.to) == (from, to));
        if count == 0 || !has_message || !self.is_up[to.index()] {
            return Ok(());
        }

        self.silent_steps[to.index()] = 0;
        self.apply(Choice::Deliver {
            link: LinkRef::between(from, to),
            count,
        })
    }

    /// Offers a request to every node. Only a leader accepts it.
    fn submit_request(&mut self) -> Result<(), Failure> {
        for node in self.running() {
            self.apply(Choice::calls(NodeRef::to(node), 1))?;
        }
        Ok(())
    }

    fn pass_time(&mut self) -> Result<(), Failure> {
        let unused = self.execution.profile().not_drawn();
        let counts_ticks = !unused.contains(&ChoiceKind::Tick);

        for id in self.running() {
            let node = NodeRef::to(id);
            let silent_steps = &mut self.silent_steps[id.index()];
            *silent_steps += 1;

            if counts_ticks {
                self.apply(Choice::Tick { node, count: 1 })?;
            } else if *silent_steps >= TIMEOUT_STEPS + 2 * id.index() {
                *silent_steps = 0;
                self.apply(Choice::Timeout { node })?;
            }
        }
        Ok(())
    }
}
