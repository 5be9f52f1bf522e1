//! Tests the `redeliver` choice, and the search that draws it.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::cell::Cell;
use std::fs;

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles, Value};
use modelfuzz_core::Target;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::search::{Input, Search};
use tempfile::{TempDir, tempdir};

thread_local! {
    /// The number of times that a node has received `First` after ten other messages.
    static LATE_ARRIVALS: Cell<u32> = const { Cell::new(0) };
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    /// A node panics if it receives `First` again after another message.
    Panics,
    /// The same, but each timeout sends two messages.
    Talkative,
    Correct,
}

/// `n1` sends `First` to `n2` when it starts, and a `Note` at each timeout. `n2` counts the notes.
struct Peer {
    version: Version,
    has_first: bool,
    notes: u64,
}

impl Node for Peer {
    type Message = &'static str;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if cx.id() == NodeId(0) {
            if self.version == Version::Talkative {
                cx.send(NodeId(1), "Noise");
            }
            cx.send(NodeId(1), "Note");
        }
    }

    fn receive(&mut self, _: NodeId, message: &'static str, _: &mut Context<'_, Self>) {
        if message == "Note" {
            self.notes += 1;
        } else if message == "First" && std::mem::replace(&mut self.has_first, true) {
            assert!(
                self.version == Version::Correct || self.notes == 0,
                "a late copy"
            );
            LATE_ARRIVALS.set(LATE_ARRIVALS.get() + u32::from(self.notes >= 10));
        }
    }

    fn state(&self) -> impl serde::Serialize {
        Value::record([("notes", self.notes.into())])
    }
}

fn simulation(version: Version) -> Simulation<Peer> {
    let start = move |cx: &mut Context<'_, Peer>| {
        if cx.id() == NodeId(0) {
            cx.send(NodeId(1), "First");
        }
        Peer {
            version,
            has_first: false,
            notes: 0,
        }
    };
    Simulation::new("late", start)
        .nodes(2)
        .disable(&[ChoiceKind::Crash])
        .waive("state", "Only some tests have a spec.")
}

const CONFIG: (&str, &str) = ("Notes.cfg", "INIT Init NEXT Next CONSTANT Node = {n1, n2}");

/// Returns a spec with further definitions.
fn spec(definitions: &str) -> SpecFiles {
    let module = format!(
        "---- MODULE Notes ----
        EXTENDS Naturals
        CONSTANT Node
        VARIABLE notes
        Init == notes = [i \\in Node |-> 0]
        Next == \\E i \\in Node : notes' = [notes EXCEPT ![i] = @ + 1]
        {definitions}
        ===="
    );
    SpecFiles::new([("Notes.tla", &*module)], "Notes.tla", CONFIG)
}

const LATE_COPY: &str = "timeout n1\ndeliver n1->n2 2\nredeliver n1->n2 2";

fn fails(simulation: &Simulation<Peer>, schedule: &str) -> bool {
    let mut runner = Runner::new(simulation, &simulation.defaults()).unwrap();
    let Some(failure) = runner.run(&schedule.parse().unwrap(), &mut ()).unwrap() else {
        return false;
    };

    assert!(
        failure.signature.to_string().contains("a late copy"),
        "{failure:?}"
    );
    true
}

#[test]
fn the_age_selects_a_message_that_has_left_the_link() {
    let simulation = simulation(Version::Panics);

    for (rest, expected) in [
        ("redeliver n1->n2 2", true),
        ("redeliver n1->n2 1", false),
        // The age wraps around, and the link falls back to a possible one.
        ("redeliver n2->n1 4", true),
        // A lost message counts, but a copy and a message in flight do not.
        ("timeout n1\ndrop n1->n2\nredeliver n1->n2 3", true),
        ("redeliver n1->n2 1\ntimeout n1\nredeliver n1->n2 2", true),
        ("partition {n1}\nredeliver n1->n2 2", false),
    ] {
        let schedule = format!("timeout n1\ndeliver n1->n2 2\n{rest}");
        assert_eq!(fails(&simulation, &schedule), expected, "{rest}");
    }
}

#[test]
fn a_target_that_rules_out_a_late_copy_never_gets_one() {
    for kind in [ChoiceKind::Duplicate, ChoiceKind::Reorder] {
        assert!(!fails(
            &simulation(Version::Panics).disable(&[kind]),
            LATE_COPY
        ));
    }

    for (definition, expected) in [
        ("", true),
        ("DuplicateMessage(i, j, m) == UNCHANGED notes", false),
        ("LoseMsg == UNCHANGED notes", false),
    ] {
        let simulation = simulation(Version::Panics).spec(spec(definition));
        assert_eq!(fails(&simulation, LATE_COPY), expected, "{definition}");
    }
}

#[test]
fn a_fault_action_of_a_named_instance_rules_out_a_late_copy_too() {
    let inner = r"---- MODULE Network ----
        VARIABLES notes, net
        DuplicateMessage == \E m \in net : net' = net \cup {m} /\ UNCHANGED notes
        ====";
    let outer = r#"---- MODULE Notes ----
        EXTENDS Naturals
        CONSTANT Node
        VARIABLES notes, net
        Net == INSTANCE Network
        Init == notes = [i \in Node |-> 0] /\ net = {"First"}
        Send == net' = net \cup {"Note"} /\ UNCHANGED notes
        Count(i) == "Note" \in net /\ notes' = [notes EXCEPT ![i] = @ + 1] /\ UNCHANGED net
        Next == Send \/ Net!DuplicateMessage \/ \E i \in Node : Count(i)
        ===="#;

    for (action, expected) in [("Stutter", true), ("DuplicateMessage", false)] {
        let [outer, inner] = [outer, inner].map(|text| text.replace("DuplicateMessage", action));
        let modules = [("Notes.tla", &*outer), ("Network.tla", &*inner)];

        let simulation =
            simulation(Version::Panics).spec(SpecFiles::new(modules, "Notes.tla", CONFIG));
        assert_eq!(
            fails(&simulation.message_variable("net"), LATE_COPY),
            expected,
            "{action}"
        );
    }
}

#[test]
fn a_stored_failure_finds_its_message_at_another_age() {
    // An ordinary duplicate can trigger this bug too.
    let mut directories = (0..50).map(|seed| {
        let directory = tempdir().unwrap();
        let simulation = simulation(Version::Panics);
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.seed(seed).try_run().unwrap_err();
        directory
    });
    let has_late_copy = |directory: &TempDir| {
        let text = fs::read_to_string(&crate::files(directory)[0]).unwrap();
        text.contains("redeliver n1->n2 2")
    };
    let directory = directories.find(has_late_copy).unwrap();

    let run = |version, runs| {
        let simulation = simulation(version);
        modelfuzz::test(&simulation)
            .failures(directory.path())
            .runs(runs)
            .try_run()
    };

    let error = run(Version::Talkative, 0).unwrap_err().to_string();
    assert!(
        error.contains("when the recorded messages are followed"),
        "{error}"
    );
    assert_eq!(run(Version::Correct, 0).unwrap().fixed.len(), 1);
}

#[test]
fn the_spec_makes_the_search_release_the_unusual_message() {
    let late_arrivals = |coverage| {
        let target = simulation(Version::Correct)
            .spec(spec(""))
            .max_choices(480)
            .reuse_thread();
        let runner = &mut Runner::new(&target, &target.defaults()).unwrap();
        let (mut search, mut totals) = (Search::new(runner, coverage), runner.new_totals());

        // Most schedules are guided once there is a corpus.
        let input = &mut Input::Stored(&"heal".parse().unwrap());
        search
            .run(runner, &mut totals, input, &mut |_, _| {}, &mut ())
            .unwrap();

        LATE_ARRIVALS.set(0);
        for seed in 0..200 {
            search
                .run_next(runner, &mut totals, usize::MAX, seed)
                .unwrap();
        }
        LATE_ARRIVALS.get()
    };

    let (guided, blind) = (
        late_arrivals(CoverageSource::Model),
        late_arrivals(CoverageSource::None),
    );
    assert!(blind > 0 && guided > 2 * blind, "{guided} against {blind}");
}
