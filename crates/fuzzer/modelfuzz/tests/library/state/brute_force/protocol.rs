//! Random protocols for three nodes, and their TLA+ specs.
//!
//! Each node has a counter, which it reports, and a mode, which it may hide. Counters only grow, because
//! steps that cancel out within one report are a documented limit.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};

pub const NODES: usize = 3;
pub const KINDS: [&str; 2] = ["A", "B"];
pub const MODES: i64 = 3;

/// An index into [`KINDS`].
pub type Kind = usize;

/// How the spec keeps its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Network {
    /// A bag of messages with receivers. Handling one removes it.
    Bag,
    /// The same, but messages wait in an outbox until one step releases them all.
    BagWithOutbox,
    /// The same, but one step releases only the oldest message.
    BagWithQueue,
    /// A set of messages with receivers, which only grows.
    Set,
    /// One such set for each receiver.
    Inboxes,
    /// A set of messages without receivers. A node cannot handle its own.
    Broadcast,
    /// The same, but it can.
    BroadcastToAll,
    /// Like `Broadcast`, but actions test whether a message exists instead of choosing one.
    TestedBroadcast,
    /// Like `Broadcast`, with one set for each sender.
    SetPerSender,
}

impl Network {
    pub const ALL: [Network; 9] = [
        Network::Bag,
        Network::BagWithOutbox,
        Network::BagWithQueue,
        Network::Set,
        Network::Inboxes,
        Network::Broadcast,
        Network::BroadcastToAll,
        Network::TestedBroadcast,
        Network::SetPerSender,
    ];

    pub fn is_bag(self) -> bool {
        self == Network::Bag || self.has_outbox()
    }

    pub fn has_outbox(self) -> bool {
        matches!(self, Network::BagWithOutbox | Network::BagWithQueue)
    }

    pub fn has_receivers(self) -> bool {
        self.is_bag() || matches!(self, Network::Set | Network::Inboxes)
    }
}

/// An action of any node. A message with a receiver goes to the next node in a ring.
#[derive(Clone, Debug)]
pub struct Rule {
    pub receives: Option<Kind>,
    pub mode: i64,
    pub increment: i64,
    pub next_mode: i64,
    pub sends: Option<Kind>,
    /// Whether the message goes to the node itself instead.
    pub is_loopback: bool,
    /// Whether the action is declared as the request action of calls.
    pub is_request: bool,
}

#[derive(Clone, Debug)]
pub struct Protocol {
    pub network: Network,
    pub rules: Vec<Rule>,
    pub hides_mode: bool,
    /// The kind of message that is declared as buffered.
    pub buffered: Option<Kind>,
    /// The kind of message that is declared as unsent.
    pub unsent: Option<Kind>,
    /// The message variable of each kind.
    pub variables: [&'static str; KINDS.len()],
    /// Whether a variable holds one set of broadcasts for each round, which is the parity of the sender's counter.
    pub is_indexed: bool,
    /// Whether the last node sends whatever it likes.
    pub has_faulty_node: bool,
    /// Whether clients call the nodes, and nodes send old messages again.
    pub has_clients: bool,
    /// Whether a node handles every copy of a message, although its sender has taken only one step.
    pub handles_resends: bool,
}

pub fn random_kind(probability: f64, rng: &mut StdRng) -> Option<Kind> {
    rng.random_bool(probability)
        .then(|| rng.random_range(0..KINDS.len()))
}

impl Protocol {
    pub fn random(rng: &mut StdRng) -> Protocol {
        let network = *Network::ALL.choose(rng).expect("there are networks");
        let has_loopback = network.has_receivers() && !network.has_outbox();

        let mut rules = Vec::new();
        for _ in 0..8 {
            rules.push(Rule {
                receives: random_kind(0.5, rng),
                mode: rng.random_range(0..MODES),
                increment: rng.random_range(0..3),
                next_mode: rng.random_range(0..MODES),
                sends: random_kind(0.5, rng),
                is_loopback: has_loopback && rng.random_bool(0.1),
                is_request: false,
            });
        }

        // One rule gets the protocol going.
        rules[0] = Rule {
            receives: None,
            mode: 0,
            increment: 1,
            sends: Some(0),
            is_loopback: false,
            ..rules[0]
        };

        Protocol {
            network,
            rules,
            hides_mode: rng.random_bool(0.8),
            buffered: random_kind(0.2, rng),
            unsent: random_kind(0.2, rng).filter(|_| !network.has_receivers()),
            variables: ["msgs"; KINDS.len()],
            is_indexed: false,
            has_faulty_node: false,
            has_clients: false,
            handles_resends: false,
        }
    }

    /// Returns a protocol with calls and resends.
    pub fn with_clients(rng: &mut StdRng) -> Protocol {
        let mut protocol = Protocol::random(rng);
        if protocol.network.has_outbox() || rng.random_bool(0.4) {
            (protocol.network, protocol.unsent) = (Network::Bag, None);
        }

        for rule in &mut protocol.rules {
            rule.is_request = rule.receives.is_none() && rng.random_bool(0.4);
        }
        Protocol {
            buffered: None,
            has_clients: true,
            ..protocol
        }
    }

    /// Returns a protocol with a faulty node, and usually with one message variable for each kind.
    pub fn byzantine(rng: &mut StdRng) -> Protocol {
        let mut protocol = Protocol::random(rng);
        while protocol.network.is_bag() {
            protocol = Protocol::random(rng);
        }

        let is_one_set =
            !protocol.network.has_receivers() && protocol.network != Network::SetPerSender;
        Protocol {
            variables: ["msgs", if rng.random_bool(0.9) { "more" } else { "msgs" }],
            is_indexed: is_one_set && rng.random_bool(0.5),
            has_faulty_node: true,
            ..protocol
        }
    }

    pub fn is_faulty(&self, node: usize) -> bool {
        self.has_faulty_node && node == NODES - 1
    }

    /// Returns the TLA+ module, with its definitions and its disjuncts in a random order.
    pub fn spec(&self, rng: &mut StdRng) -> String {
        let empty = match self.network {
            _ if self.is_indexed => r"[n \in 0..1 |-> {}]",
            Network::Inboxes | Network::SetPerSender => r"[i \in Node |-> {}]",
            network if network.is_bag() => "<<>>",
            _ => "{}",
        };
        let release = match self.network {
            Network::BagWithOutbox => r"msgs' = msgs (+) out[i] /\ out' = [out EXCEPT ![i] = <<>>]",
            Network::BagWithQueue => {
                r"out[i] # <<>> /\ msgs' = msgs (+) SetToBag({Head(out[i])}) /\ out' = [out EXCEPT ![i] = Tail(@)]"
            }
            _ => "FALSE",
        };

        let mut actions = vec![(
            "Release".to_owned(),
            format!(r"{release} /\ UNCHANGED <<count, mode, more>>"),
        )];
        for (number, rule) in self.rules.iter().enumerate() {
            actions.push((format!("R{number}"), self.action(rule)));
        }

        actions.shuffle(rng);
        let definitions = Vec::from_iter(
            actions
                .iter()
                .map(|(name, body)| format!("{name}(i) == {body}")),
        );
        actions.shuffle(rng);
        let disjuncts = Vec::from_iter(actions.iter().map(|(name, _)| format!("{name}(i)")));

        // Such specs let a faulty node send anything at any time, which must not explain a bug.
        let mut lies = String::new();
        if self.has_faulty_node && rng.random_bool(0.5) {
            for kind in 0..KINDS.len() {
                let lie = Rule {
                    receives: None,
                    mode: 0,
                    increment: 0,
                    next_mode: 0,
                    sends: Some(kind),
                    is_loopback: false,
                    is_request: false,
                };
                lies += &format!("\n  \\/ (\\E i \\in Faulty : {})", self.action(&lie));
            }
        }

        format!(
            r"---- MODULE M ----
EXTENDS Integers, Sequences, Bags
CONSTANTS n1, n2, n3, Faulty
VARIABLES count, mode, msgs, more, out
Node == {{n1, n2, n3}}
After(i) == CASE i = n1 -> n2 [] i = n2 -> n3 [] i = n3 -> n1
Init == count = [i \in Node |-> 0] /\ mode = count /\ msgs = {empty} /\ more = {empty} /\ out = [i \in Node |-> <<>>]
{}
Next == (\E i \in Node \ Faulty : {}){lies}
====",
            definitions.join("\n"),
            disjuncts.join(r" \/ ")
        )
    }

    fn action(&self, rule: &Rule) -> String {
        let mut text = format!(r"mode[i] = {} /\ ", rule.mode);
        let variable = rule.sends.map_or("msgs", |kind| self.variables[kind]);
        let other = if variable == "msgs" { "more" } else { "msgs" };
        let (mut msgs, mut out) = (variable.to_owned(), "out".to_owned());

        if let Some(kind) = rule.receives {
            text += &self.receipt(kind);
            if self.network.is_bag() {
                msgs = "(msgs (-) SetToBag({m}))".to_owned();
            }
        }

        if let Some(kind) = rule.sends {
            let to = if rule.is_loopback { "i" } else { "After(i)" };
            let receiver = if self.network.has_receivers() {
                format!(", to |-> {to}")
            } else if self.is_indexed {
                ", round |-> count[i] % 2".to_owned()
            } else {
                String::new()
            };
            let kind = KINDS[kind];
            text += &format!(
                r#"LET new == [type |-> "{kind}", from |-> i, n |-> count[i]{receiver}] IN "#
            );

            match self.network {
                _ if self.is_indexed => {
                    msgs = format!(r"[{msgs} EXCEPT ![count[i] % 2] = @ \cup {{new}}]")
                }
                Network::Bag => msgs += " (+) SetToBag({new})",
                Network::BagWithOutbox => {
                    out = "[out EXCEPT ![i] = @ (+) SetToBag({new})]".to_owned()
                }
                Network::BagWithQueue => out = "[out EXCEPT ![i] = Append(@, new)]".to_owned(),
                Network::Inboxes => msgs = format!(r"[{msgs} EXCEPT ![{to}] = @ \cup {{new}}]"),
                Network::SetPerSender => msgs = format!(r"[{msgs} EXCEPT ![i] = @ \cup {{new}}]"),
                _ => msgs += r" \cup {new}",
            }
        }

        let add = |name: &str, amount: i64| match amount {
            0 => format!("UNCHANGED {name}"),
            _ => format!("{name}' = [{name} EXCEPT ![i] = @ + ({amount})]"),
        };
        let (count, mode) = (
            add("count", rule.increment),
            add("mode", rule.next_mode - rule.mode),
        );
        text + &format!(
            r"{variable}' = {msgs} /\ UNCHANGED {other} /\ out' = {out} /\ {count} /\ {mode}"
        )
    }

    /// Returns the start of an action that needs a message of this kind.
    fn receipt(&self, kind: Kind) -> String {
        let is_kind = format!(r#"m.type = "{}""#, KINDS[kind]);
        let mut msgs = self.variables[kind].to_owned();
        if self.is_indexed {
            msgs = format!(r"UNION {{{msgs}[n] : n \in 0..1}}");
        }

        match self.network {
            Network::Set => format!(r"\E m \in {msgs} : m.to = i /\ {is_kind} /\ "),
            Network::Inboxes => format!(r"\E m \in {msgs}[i] : {is_kind} /\ "),
            Network::Broadcast => format!(r"\E m \in {msgs} : m.from # i /\ {is_kind} /\ "),
            Network::SetPerSender => {
                format!(r"\E j \in Node \ {{i}} : \E m \in {msgs}[j] : {is_kind} /\ ")
            }
            Network::BroadcastToAll => format!(r"\E m \in {msgs} : {is_kind} /\ "),
            Network::TestedBroadcast => {
                format!(r"{{m \in {msgs} : m.from # i /\ {is_kind}}} # {{}} /\ ")
            }
            _ => format!(r"\E m \in DOMAIN msgs : m.to = i /\ {is_kind} /\ "),
        }
    }
}
