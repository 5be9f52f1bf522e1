//! Shows each bug of FINDINGS.md through the crate's public API, without modelfuzz.

use viewstamped_replication::buffer::{BufferedMailbox, ProtocolPayload};
use viewstamped_replication::{Client, Configuration, Protocol, Replica, Service};

/// Appends a letter to a text, and replies with all of it.
struct Text(String);

impl Protocol for Text {
    type Request = char;
    type Prediction = ();
    type Reply = String;
    type Checkpoint = String;
}

impl From<String> for Text {
    fn from(text: String) -> Text {
        Text(text)
    }
}

impl Service for Text {
    fn predict(&self, _: &char) {}

    fn checkpoint(&self) -> String {
        self.0.clone()
    }

    fn invoke(&mut self, letter: &char, (): &()) -> String {
        self.0.push(*letter);
        self.0.clone()
    }
}

type Message = ProtocolPayload<Text>;

/// Three replicas. The primary of view `v` is replica `v % 3`.
struct Net {
    replicas: [Replica<Text>; 3],
    /// Each message in flight, after its sender and receiver.
    flight: Vec<(usize, usize, Message)>,
    replies: Vec<String>,
}

fn empty(index: usize) -> Replica<Text> {
    Replica::new(Configuration::from(3), index, Text(String::new()))
}

impl Net {
    fn new() -> Net {
        Net {
            replicas: [0, 1, 2].map(empty),
            flight: Vec::new(),
            replies: Vec::new(),
        }
    }

    fn step(
        &mut self,
        at: usize,
        act: impl FnOnce(&mut Replica<Text>, &mut BufferedMailbox<Text>),
    ) {
        let mut out = BufferedMailbox::default();
        act(&mut self.replicas[at], &mut out);

        self.replies
            .extend(out.drain_replies().map(|it| it.payload.payload));
        for message in out.drain_broadcast() {
            let peers = (0..3).filter(|to| *to != at);
            self.flight
                .extend(peers.map(|to| (at, to, message.clone())));
        }
        for envelope in out.drain_send() {
            match envelope.destination {
                to if to == at => self.handle(at, envelope.payload),
                to => self.flight.push((at, to, envelope.payload)),
            }
        }
    }

    fn handle(&mut self, at: usize, message: Message) {
        self.step(at, |replica, out| match message {
            Message::Prepare(m) => replica.handle_prepare(m, out),
            Message::PrepareOk(m) => replica.handle_prepare_ok(m, out),
            Message::Commit(m) => replica.handle_commit(m, out),
            Message::GetState(m) => replica.handle_get_state(m, out),
            Message::NewState(m) => replica.handle_new_state(m, out),
            Message::StartViewChange(m) => replica.handle_start_view_change(m, out),
            Message::DoViewChange(m) => replica.handle_do_view_change(m, out),
            Message::StartView(m) => replica.handle_start_view(m, out),
            Message::Recovery(m) => replica.handle_recovery(m, out),
            Message::RecoveryResponse(m) => replica.handle_recovery_response(m, out),
        });
    }

    fn write(&mut self, at: usize, letter: char) {
        let request = Client::new(Configuration::from(3)).new_request(letter);
        self.step(at, |replica, out| replica.handle_request(request, out));
    }

    fn time_out(&mut self, at: usize) {
        self.step(at, |replica, out| replica.idle(out));
    }

    fn restart(&mut self, at: usize) {
        self.step(at, |replica, out| {
            *replica = Replica::recovering(Configuration::from(3), at, empty(at).checkpoint(), out);
        });
    }

    /// Lets two replicas exchange messages until they are quiet.
    fn talk(&mut self, one: usize, other: usize) {
        let is_theirs =
            |it: &(usize, usize, Message)| [(one, other), (other, one)].contains(&(it.0, it.1));
        while let Some(position) = self.flight.iter().position(is_theirs) {
            let (_, to, message) = self.flight.remove(position);
            self.handle(to, message);
        }
    }

    /// Loses all messages, and lets a backup change the view with the help of one peer.
    fn change_view(&mut self, backup: usize, peer: usize) {
        self.flight.clear();
        self.time_out(backup);
        self.talk(backup, peer);
    }
}

#[test]
fn a_request_during_a_view_change_loses_a_write() {
    let mut net = Net::new();
    net.write(0, 'a');
    net.talk(0, 2);

    net.flight.clear();
    net.time_out(1);
    net.write(1, 'b');
    net.flight.retain(|it| !matches!(it.2, Message::Prepare(_)));
    net.talk(1, 2);
    assert_eq!(net.replies, ["a", "b"]);
}

#[test]
fn a_stale_log_loses_a_write() {
    let mut net = Net::new();
    net.write(0, 'a');
    net.change_view(1, 2);
    net.write(1, 'b');
    net.change_view(2, 0);
    net.change_view(0, 1);
    assert_eq!(net.replies, ["a", "b"]);
}

#[test]
#[cfg(debug_assertions)]
#[should_panic = "attempt to subtract with overflow"]
fn state_transfer_truncates_a_log_without_commits() {
    let mut net = Net::new();
    net.write(0, 'a');
    net.change_view(1, 2);

    net.flight.clear();
    net.time_out(1);
    net.talk(1, 0);
}

#[test]
fn an_old_answer_recovers_an_empty_primary() {
    let mut net = Net::new();
    net.write(0, 'a');
    net.talk(0, 1);

    net.flight.clear();
    net.restart(0);
    net.talk(0, 1);
    net.time_out(1);
    net.talk(1, 2);
    net.flight.retain(|it| matches!(it.2, Message::Recovery(_)));
    net.talk(0, 2);

    net.write(0, 'b');
    let (_, _, last) = net.flight.pop().expect("the replica has sent a message");
    assert_eq!(net.replies[0], "a");
    assert_eq!(
        format!("{:?}", last.unwrap_prepare().op_number),
        "OpNumber(1)"
    );
}

#[test]
fn an_old_start_of_a_view_loses_a_write() {
    let mut net = Net::new();
    net.change_view(1, 2);
    let start = net
        .flight
        .iter()
        .find(|it| matches!(it.2, Message::StartView(_)));
    let (_, _, start) = start.expect("the new primary has sent this").clone();

    net.talk(1, 0);
    net.write(1, 'a');
    net.talk(1, 0);

    net.restart(0);
    net.handle(0, start);
    net.change_view(2, 0);
    net.write(2, 'b');
    net.talk(2, 0);
    assert_eq!(net.replies, ["a", "b"]);
}
