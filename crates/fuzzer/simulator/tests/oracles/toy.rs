//! A replicated log on three nodes, which share memory instead of sending messages. It has one
//! injected bug for each oracle.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::observation::{Entry, Observation};
use modelfuzz_core::operation::AdapterError;
use modelfuzz_core::operation::{FIRST_READ, Operation, Operations};
use modelfuzz_core::schedule::{Choice, LinkRef, NodeRef};
use modelfuzz_core::system::{Applied, Status, System};
use modelfuzz_core::trace::{Event, Fields, Trace, Value};
use modelfuzz_core::{ApiSpec, Description, Options, Profile, SpecFiles, Target, TargetError};

/// The injected bugs, each named after the only oracle that finds it.
pub const BUGS: [(&str, &str); 10] = [
    ("conformance", "a node that is down stores an entry"),
    ("invariant", "a leader is still the leader after it crashes"),
    ("agreement", "a node that catches up applies another value"),
    (
        "quorum",
        "a leader decides before the other nodes have stored the entry",
    ),
    ("commit", "the commit index of a node decreases"),
    ("leader", "two nodes lead in one term"),
    (
        "durability",
        "the disks forget the last entry when a node restarts",
    ),
    ("linearizability", "a read misses the last write"),
    ("liveness", "no leader accepts writes after a partition"),
    ("crash", "the third leader panics"),
];

const NODES: u8 = 3;

#[derive(Debug)]
pub struct Toy;

impl Target for Toy {
    fn name(&self) -> &'static str {
        "toy"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.nodes = NODES;
        defaults.max_choices = 40;
        defaults.oracles = "all".parse().unwrap();
        defaults.frontier = 4;

        Description {
            defaults,
            injected_bugs: &BUGS,
            ..Description::default()
        }
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            ignored_events: vec!["Decide", "Commit", "Apply", "Give", "Keep"],
            observe: Some(observe),
            operations: Operations::new([Operation::write(), Operation::read()])?,
            api: Some(ApiSpec::built_in("Log").into()),
            ..Profile::default()
        })
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let files = vec![
            ("Toy.tla".to_owned(), include_str!("Toy.tla").to_owned()),
            ("Toy.cfg".to_owned(), include_str!("Toy.cfg").to_owned()),
        ];
        Ok(SpecFiles::from_files(files, "Toy.tla", "Toy.cfg"))
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Logs {
            bug: options.injected_bug.clone(),
            ..Logs::default()
        }))
    }
}

/// Converts an event into observations for the oracles.
fn observe(event: &Event, observations: &mut Vec<Observation>) -> Result<(), AdapterError> {
    let fields = Fields(&event.fields);
    let entry = || fields.read("v").map(|value| Entry { term: 0, value });

    observations.push(match event.name.as_ref() {
        "Lead" => Observation::Leader {
            node: fields.read("i")?,
            term: fields.read("t")?,
        },
        "Store" => Observation::Stored {
            node: fields.read("i")?,
            index: fields.read("index")?,
            entry: entry()?,
        },
        "Restart" => Observation::Restarted {
            node: fields.read("i")?,
        },
        "Decide" => Observation::Decided {
            node: fields.read("i")?,
            index: fields.read("index")?,
            voters: (0..NODES).map(NodeId).collect(),
        },
        "Commit" => Observation::Committed {
            node: fields.read("i")?,
            index: fields.read("index")?,
        },
        "Apply" => Observation::Applied {
            node: fields.read("i")?,
            index: fields.read("index")?,
            entry: entry()?,
        },
        _ => return Ok(()),
    });
    Ok(())
}

#[derive(Debug, Default)]
struct Logs {
    bug: Option<String>,
    down: [bool; NODES as usize],
    term: u64,
    leader: Option<NodeId>,
    /// The values of all decided writes, in order.
    decided: Vec<u64>,
    /// For each node, the number of entries that it has stored.
    stored: [usize; NODES as usize],
    /// For each node, the number of entries that it has applied since it started.
    applied: [usize; NODES as usize],
    reads: u64,
    stuck: bool,
}

impl System for Logs {
    fn nodes(&self) -> u8 {
        NODES
    }

    fn reset(&mut self, _: &mut Trace) {
        *self = Logs {
            bug: self.bug.take(),
            ..Logs::default()
        };
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let before = trace.len();
        match choice {
            Choice::Timeout { node } => self.lead(named(node), trace),
            Choice::Call { call, .. } if call.operation % 2 == 0 => self.write(trace),
            Choice::Deliver { link, .. } => self.catch_up(named(NodeRef(link.to.0)), trace),
            Choice::Call { .. } => self.read(trace),
            Choice::Crash { node, .. } => self.crash(named(node), trace),
            Choice::Restart { node } => self.restart(named(node), trace),
            Choice::Partition { .. } if self.has("liveness") => self.stuck = true,
            _ => {}
        }

        if trace.len() == before {
            Applied::Skipped
        } else {
            Applied::Done(exact(choice))
        }
    }

    fn status(&self) -> Status {
        let nodes = (0..NODES).map(NodeId);
        Status {
            down: nodes.filter(|node| self.is_down(*node)).collect(),
            ..Status::default()
        }
    }

    fn accepts_call(&self, node: NodeId, _: &str) -> bool {
        self.leader == Some(node) && !self.stuck
    }
}

fn named(node: NodeRef) -> NodeId {
    NodeId(node.0 % NODES)
}

fn exact(choice: Choice) -> Choice {
    match choice {
        Choice::Deliver { link, .. } => Choice::Deliver {
            link: LinkRef::between(NodeId(0), named(NodeRef(link.to.0))),
            count: 1,
        },
        other => other,
    }
}

impl Logs {
    fn has(&self, bug: &str) -> bool {
        self.bug.as_deref() == Some(bug)
    }

    fn is_down(&self, node: NodeId) -> bool {
        self.down[node.index()]
    }

    fn up(&self) -> Vec<NodeId> {
        (0..NODES)
            .map(NodeId)
            .filter(|node| !self.is_down(*node))
            .collect()
    }

    fn lead(&mut self, node: NodeId, trace: &mut Trace) {
        if self.is_down(node) || self.up().len() < 2 {
            return;
        }

        let repeats_term = self.has("leader") && self.term == 2 && self.leader.is_some();
        if !repeats_term {
            self.term += 1;
        }
        assert!(
            !self.has("crash") || self.term != 3,
            "the third leader panics"
        );

        for other in self.up() {
            self.store_all(other, trace);
        }
        self.leader = Some(node);
        trace.push(node_event("Lead", node).with("t", Value::uint(self.term)));
    }

    /// Stores all decided entries.
    fn store_all(&mut self, node: NodeId, trace: &mut Trace) {
        let decided = self.decided.iter().enumerate();
        for (index, value) in decided.skip(self.stored[node.index()]) {
            trace.push(entry("Store", node, index, *value));
        }
        self.stored[node.index()] = self.decided.len();
    }

    fn write(&mut self, trace: &mut Trace) {
        let Some(leader) = self.leader.filter(|_| self.up().len() > 1 && !self.stuck) else {
            return;
        };

        let value = self.decided.len() as u64 + 1;
        trace.push(called(value, "write").with("value", value));
        self.decided.push(value);
        self.store_all(leader, trace);

        if !self.has("quorum") {
            for node in self.up() {
                self.store_all(node, trace);
            }
        }
        trace.push(entry("Decide", leader, self.decided.len() - 1, value));
        self.apply_all(leader, trace);

        // With the `quorum` bug, the other nodes store the entry only now.
        for node in self.up() {
            self.store_all(node, trace);
        }

        trace.push(returned(value, Value::NIL));
        if self.has("conformance")
            && let Some(node) = (0..NODES).map(NodeId).find(|node| self.is_down(*node))
        {
            self.store_all(node, trace);
        }
    }

    fn apply_all(&mut self, node: NodeId, trace: &mut Trace) {
        let first = self.applied[node.index()];
        for index in first..self.decided.len() {
            let other = u64::from(self.has("agreement") && self.leader != Some(node)) * 100;
            trace.push(entry("Commit", node, index, 0));
            trace.push(entry("Apply", node, index, self.decided[index] + other));
        }

        self.applied[node.index()] = self.decided.len();
    }

    fn catch_up(&mut self, node: NodeId, trace: &mut Trace) {
        let behind = self.applied[node.index()] < self.decided.len();
        if self.leader.is_none() || self.is_down(node) || !behind {
            return;
        }

        self.store_all(node, trace);
        self.apply_all(node, trace);

        if self.has("commit") && self.decided.len() > 1 {
            trace.push(entry("Commit", node, self.decided.len() - 2, 0));
        }
    }

    fn read(&mut self, trace: &mut Trace) {
        if self.leader.is_none() {
            return;
        }

        self.reads += 1;
        let missed = usize::from(self.has("linearizability") && !self.decided.is_empty());
        let values = self.decided[..self.decided.len() - missed]
            .iter()
            .map(|value| Value::uint(*value))
            .collect();

        let call = FIRST_READ + self.reads;
        trace.push(called(call, "read"));
        trace.push(returned(call, Value::Seq(values)));
    }

    fn crash(&mut self, node: NodeId, trace: &mut Trace) {
        if self.is_down(node) {
            return;
        }

        self.down[node.index()] = true;
        let deposed = self.leader == Some(node);
        if deposed {
            self.leader = None;
        }

        trace.push(
            node_event("Crash", node)
                .with("deposed", Value::Bool(deposed && !self.has("invariant"))),
        );
    }

    fn restart(&mut self, node: NodeId, trace: &mut Trace) {
        if !self.is_down(node) {
            return;
        }

        self.down[node.index()] = false;
        self.applied[node.index()] = 0;
        trace.push(node_event("Restart", node));

        if self.has("durability") && !self.decided.is_empty() {
            let last = self.decided.len() - 1;
            for other in self.up() {
                if self.stored[other.index()] > last {
                    trace.push(entry("Store", other, last, 0));
                }
            }
        }
    }
}

fn called(call: u64, operation: &'static str) -> Event {
    Event::new("observe Called")
        .with("call", call)
        .with("operation", operation)
}

fn returned(call: u64, result: Value) -> Event {
    Event::new("observe Returned")
        .with("call", call)
        .with("result", result)
}

fn node_event(name: &'static str, node: NodeId) -> Event {
    Event::new(name).with("i", Value::Node(node))
}

/// Returns an event for the entry at a zero-based position.
fn entry(name: &'static str, node: NodeId, position: usize, value: u64) -> Event {
    node_event(name, node)
        .with("index", Value::uint(position as u64 + 1))
        .with("v", Value::uint(value))
}
