//! A small target for testing subcommands.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{Description, Options, SpecFiles, Target, TargetError, TargetOption};

/// A counter modulo 8. Each write adds 1.
#[derive(Debug)]
pub(crate) struct Toy;

/// The counter's spec.
const SPEC: &str = "---- MODULE Toy ----
EXTENDS Naturals
CONSTANT Server
VARIABLE count
Init == count = 0
Add(node) == count' = (count + 1) % 8
Bad(node) == count > 7 /\\ Add(node)
Next == \\E node \\in Server : Add(node)
====
";

/// The spec's configuration.
const CONFIG: &str = "CONSTANT Server = {n1, n2, n3, n4}
INIT Init
NEXT Next
";

impl Target for Toy {
    fn name(&self) -> &'static str {
        "toy"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.max_choices = 8;

        Description {
            defaults,
            options: vec![
                TargetOption::new("speed", "slow", "Option of this target").allow_in_schedules(),
            ],
            injected_bugs: &[
                ("bad", "the third write does what the spec forbids"),
                ("panic", "the third write panics"),
            ],
            ..Description::default()
        }
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let files = vec![
            ("Toy.tla".to_owned(), SPEC.to_owned()),
            ("Toy.cfg".to_owned(), CONFIG.to_owned()),
        ];
        Ok(SpecFiles::from_files(files, "Toy.tla", "Toy.cfg"))
    }

    fn system(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        match options.nodes {
            3 | 4 => Ok(Box::new(Counter {
                nodes: options.nodes,
                bug: options.injected_bug.clone(),
                writes: 0,
            })),
            nodes => Err(format!("--nodes={nodes}: toy has 3 or 4 nodes").into()),
        }
    }
}

struct Counter {
    nodes: u8,
    bug: Option<String>,
    writes: u64,
}

impl System for Counter {
    fn nodes(&self) -> u8 {
        self.nodes
    }

    fn reset(&mut self, _: &mut Trace) {
        self.writes = 0;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        let Choice::Call { node, .. } = choice else {
            return Applied::Skipped;
        };

        self.writes += 1;
        let name = match self.bug.as_deref() {
            Some("bad") if self.writes == 3 => "Bad",
            Some("panic") if self.writes == 3 => panic!("the counter fell over\nand broke"),
            _ => "Add",
        };
        trace.push(Event::new(name).with("node", Value::Node(NodeId(node.0 % self.nodes))));
        Applied::Done(choice)
    }
}
