//! Commands on a target that reports its state.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::state::{NodeState, StateReport};
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{Options, SpecFiles, TargetError};

use super::*;

const SPEC: &str = r"---- MODULE Pairs ----
EXTENDS Naturals
VARIABLES count, last
Init == count = 0 /\ last = 0
Add == count' = count + 1 /\ last' = count
Wrap == count > 0 /\ count = 999 /\ count' = 0 /\ last' = count
Clear == count' = 0 /\ last' = 0 /\ count > 0
Next == Add \/ Wrap \/ Clear
====";

/// A counter that adds 2 for every call.
struct Pairs(u64);

impl System for Pairs {
    fn nodes(&self) -> u8 {
        1
    }

    fn reset(&mut self, _: &mut Trace) {
        self.0 = 0;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        if let Choice::Call { .. } = choice {
            self.0 += 2;
        }

        let nodes = vec![NodeState::new(
            NodeId(0).into(),
            vec![("count".into(), self.0.into())],
        )];
        let mut event = StateReport {
            nodes,
            ..StateReport::default()
        }
        .into_event();
        if let Choice::Crash { .. } = choice {
            event.name = "Crash".into();
        }

        trace.push(event);
        Applied::Done(choice)
    }
}

impl Target for Pairs {
    fn name(&self) -> &'static str {
        "pairs"
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        let config = ("Pairs.cfg", "INIT Init NEXT Next");
        Ok(SpecFiles::new([("Pairs.tla", SPEC)], "Pairs.tla", config))
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Pairs(0)))
    }
}

#[test]
fn check_target_lists_uncompared_variables_and_needs_no_crash_action() {
    let (out, err, _) = run_line_on(&Pairs(0), "check-target --runs=10");

    assert!(out.contains("note: never compared: last\n"), "{out}{err}");
    assert!(out.contains("ok      restart: 10 nodes"), "{out}");
    assert!(!out.contains(" events: "), "{out}");
}

#[test]
fn check_target_and_coverage_say_why_an_action_never_occurs() {
    for command in ["check-target --runs=3", "coverage --runs=3"] {
        let (out, err, _) = run_line_on(&Pairs(0), command);
        for reason in [
            "Wrap is blocked by `count = 999` at Pairs.tla:6:22",
            "the code never takes Clear, which is enabled in",
        ] {
            assert!(out.contains(reason), "{out}{err}");
        }
    }
}

#[test]
fn inferred_steps_replace_the_reported_state() {
    let directory = Directory::new();
    let file = directory.file("calls", &writes(2));
    let replay = |options: &str| run_line_on(&Pairs(0), &format!("replay {file} {options}"));

    for (format, step) in [
        ("text", "n1 takes Add"),
        ("html", "n1 takes Add"),
        ("itf", "\"Add\""),
    ] {
        let (out, err, _) = replay(&format!("--format={format}"));
        assert_eq!(out.matches(step).count(), 4, "{out}{err}");
        assert!(!out.contains("n1 reports"), "{out}");
    }

    assert!(replay("--no-model").0.contains("n1 reports count = 4"));

    let (_, err, _) = replay(&format!("--format=tla --out={file}.spec"));
    assert!(err.contains("this target reports its state"), "{err}");
}
