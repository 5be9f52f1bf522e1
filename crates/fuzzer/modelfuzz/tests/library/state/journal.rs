//! A whole system against Journal.tla, which has the difficulties of published specs.

use std::collections::BTreeSet;

use modelfuzz::{Context, Event, Node, NodeId, Persistent, Simulation, Value, include_spec};
use modelfuzz_core::Target;
use modelfuzz_engine::failure::Failure;
use modelfuzz_engine::runner::Runner;
use serde::Serialize;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Variant {
    Correct,
    HidesBackers,
    EmitsHints,
    CampaignsAtStart,
    EmitsWrongHint,
    EndorsesTwice,
    EndorsesBeforeSync,
    NeedsNoMajority,
    Resigns,
}

#[derive(Clone, Copy, PartialEq, Serialize)]
enum Role {
    Idle,
    Asking,
    Writer,
}

#[derive(Clone, Copy, Debug, Serialize)]
enum Message {
    Ask {
        from: NodeId,
        to: NodeId,
        epoch: u64,
    },
    Endorse {
        from: NodeId,
        to: NodeId,
        epoch: u64,
    },
}

#[derive(Clone, Debug, Serialize)]
struct Entry {
    epoch: u64,
    value: usize,
}

#[derive(Clone, Default, Serialize)]
struct Stored {
    epoch: u64,
    endorsed: Option<NodeId>,
    journal: Vec<Entry>,
}

struct Scribe {
    stored: Stored,
    role: Role,
    backers: BTreeSet<NodeId>,
    variant: Variant,
}

#[derive(Serialize)]
struct State<'a> {
    #[serde(flatten)]
    stored: &'a Stored,
    role: Role,
    #[serde(skip_serializing_if = "Option::is_none")]
    backers: Option<&'a BTreeSet<NodeId>>,
}

impl Scribe {
    fn start(variant: &Variant, cx: &mut Context<'_, Self>) -> Self {
        let stored = cx.disk().contents().clone().unwrap_or_default();
        let mut scribe = Scribe {
            stored,
            role: Role::Idle,
            backers: BTreeSet::new(),
            variant: *variant,
        };

        if *variant == Variant::CampaignsAtStart {
            scribe.campaign(cx);
        }
        scribe
    }

    fn campaign(&mut self, cx: &mut Context<'_, Self>) {
        let from = cx.id();
        self.stored.epoch += 1;
        self.stored.endorsed = Some(from);
        self.role = Role::Asking;
        self.backers = BTreeSet::from([from]);
        cx.disk().write(self.stored.clone());

        let epoch = self.stored.epoch;
        for to in cx.peers() {
            cx.send_after_sync(to, Message::Ask { from, to, epoch });
        }

        match self.variant {
            Variant::NeedsNoMajority => self.role = Role::Writer,
            Variant::EmitsHints | Variant::CampaignsAtStart => {
                cx.emit(Event::new("Campaign").with("i", from))
            }
            Variant::EmitsWrongHint => cx.emit(Event::new("Write").with("i", from).with("v", 1)),
            _ => {}
        }
    }
}

impl Persistent for Scribe {
    type Durable = Option<Stored>;
}

impl Node for Scribe {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.role != Role::Writer {
            self.campaign(cx);
        } else if self.variant == Variant::Resigns {
            self.role = Role::Idle;
            self.backers.clear();
        } else {
            let Stored { epoch, journal, .. } = &mut self.stored;
            let values = (100 + journal.len()..).take(6);
            journal.extend(values.map(|value| Entry {
                epoch: *epoch,
                value,
            }));
            cx.disk().write(self.stored.clone());
        }
    }

    fn receive(&mut self, peer: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let (Message::Ask { epoch, .. } | Message::Endorse { epoch, .. }) = message;
        if epoch > self.stored.epoch {
            (self.stored.epoch, self.stored.endorsed) = (epoch, None);
            self.role = Role::Idle;
            self.backers.clear();
        }

        let is_free = self.stored.endorsed.is_none_or(|node| node == peer);
        match message {
            _ if epoch < self.stored.epoch => {}
            Message::Ask { .. } if is_free || self.variant == Variant::EndorsesTwice => {
                self.stored.endorsed = Some(peer);
                cx.disk().write(self.stored.clone());

                let reply = Message::Endorse {
                    from: cx.id(),
                    to: peer,
                    epoch,
                };
                if self.variant == Variant::EndorsesBeforeSync {
                    cx.send(peer, reply);
                } else {
                    cx.send_after_sync(peer, reply);
                }
            }
            Message::Endorse { .. } if self.role == Role::Asking => {
                self.backers.insert(peer);
                self.role = Role::Writer;
            }
            _ => {}
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    fn state(&self) -> impl Serialize {
        let backers = (self.variant != Variant::HidesBackers).then_some(&self.backers);
        State {
            stored: &self.stored,
            role: self.role,
            backers,
        }
    }
}

fn simulation(variant: Variant) -> Simulation<Scribe> {
    Simulation::new("journal", move |cx| Scribe::start(&variant, cx))
        .max_choices(50)
        .spec(include_spec!("Journal.cfg", "Journal.tla"))
        .message_variable("net")
}

/// Runs a schedule whose choices are separated by commas.
fn run(variant: Variant, choices: &str) -> Option<Failure> {
    let simulation = simulation(variant);
    let mut runner = Runner::new(&simulation, &simulation.defaults()).expect("the spec loads");
    let schedule = choices
        .replace(", ", "\n")
        .parse()
        .expect("the schedule is valid");
    runner
        .run(&schedule, &mut ())
        .expect("the run has a verdict")
}

/// Asserts that only the buggy variant fails, at the last choice, with these lines in its report.
#[track_caller]
fn assert_fails_at_end(variant: Variant, choices: &str, lines: &[&str]) {
    assert_eq!(run(Variant::Correct, choices), None);

    let failure = run(variant, choices).expect("the bug is found");
    assert_eq!(
        failure.choice,
        Some(choices.matches(',').count()),
        "{failure}"
    );
    for line in lines {
        assert!(failure.to_string().contains(line), "{failure}");
    }
}

#[test]
fn correct_code_conforms_under_all_faults() {
    for variant in [Variant::Correct, Variant::HidesBackers, Variant::EmitsHints] {
        let actions = ["Write", "Restart", "DropMessage", "DuplicateMessage"];
        let simulation = simulation(variant).require(&actions);
        let failures = tempfile::tempdir().unwrap();
        modelfuzz::test(&simulation)
            .runs(15)
            .failures(failures.path())
            .run();
    }
}

#[test]
fn a_mismatch_names_the_node_the_values_and_the_false_guard() {
    assert_fails_at_end(
        Variant::EndorsesTwice,
        "timeout n1, timeout n2, deliver n1->n3, deliver n2->n3",
        &[
            r"conformance: Answer needs endorsed[m.to] \in {Nil, m.from}",
            "at choice 4 of the schedule, on n3\n",
            "endorsed[n3]: the code has n2, the spec has n1",
            "n3 sent n2 a message that the spec does not",
        ],
    );
}

#[test]
fn the_spec_does_not_act_for_other_nodes() {
    let lines = [
        "role[n1]: the code has \"Writer\"",
        "the nearest action is Promote(i = n1)",
    ];
    assert_fails_at_end(Variant::NeedsNoMajority, "timeout n1", &lines);
}

#[test]
fn a_crash_may_undo_only_what_no_other_node_can_see() {
    assert_fails_at_end(
        Variant::EndorsesBeforeSync,
        "timeout n1, deliver n1->n2, crash n2 lose, deliver n1->n3, restart n2",
        &[
            "n2 restarted",
            "epoch[n2]: the code has 0, the spec has 1",
            "write first and then call `send_after_sync`",
        ],
    );
}

#[test]
fn the_spec_restarts_a_node_only_if_the_simulation_does() {
    let choices = "timeout n1, deliver n1->n2, deliver n2->n1, timeout n1";
    assert_fails_at_end(
        Variant::Resigns,
        choices,
        &["the spec cannot reach this state"],
    );
}

#[test]
fn an_event_must_be_one_of_the_steps() {
    let lines = ["conformance: Write needs role[i] = Writer"];
    assert_fails_at_end(Variant::EmitsWrongHint, "timeout n1", &lines);
}

#[test]
fn a_node_may_act_and_emit_events_before_its_first_report() {
    let choices = "crash n1 lose, restart n1, deliver n2->n1, crash n2 keep, restart n2";
    assert_eq!(run(Variant::CampaignsAtStart, choices), None);
}
