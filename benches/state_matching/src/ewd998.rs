//! Safra's termination detection on a ring, for EWD998.tla.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, Value};
use serde::Serialize;

use crate::Bug;

pub const BUGS: &[Bug] = &["stays_white", "passes_while_active", "omits_counter"];

/// The number of jobs that each node hands out.
const JOBS: u8 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")] // glue
enum Color {
    White,
    Black,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct Token {
    pos: u8,
    q: i64,
    color: Color,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub enum Message {
    Job,
    Token(Token),
}

#[derive(Serialize)] // glue
pub struct Worker {
    active: bool,
    color: Color,
    counter: i64,
    #[serde(skip_serializing_if = "Option::is_none")] // glue
    token: Option<Token>,
    #[serde(skip)] // glue
    jobs: u8,
    #[serde(skip)] // glue
    bug: Bug,
}

impl Worker {
    fn start(bug: &Bug, cx: &mut Context<'_, Self>) -> Self {
        let token = Token {
            pos: 0,
            q: 0,
            color: Color::Black,
        };
        Worker {
            active: true,
            color: Color::White,
            counter: 0,
            token: (cx.id().0 == 0).then_some(token),
            jobs: JOBS,
            bug,
        }
    }

    fn pass_token(&mut self, cx: &mut Context<'_, Self>) {
        // The spec lets the first node start a probe while it is active, so that would be no bug.
        let is_idle = !self.active || (self.bug == "passes_while_active" && cx.id().0 > 0);
        let Some(token) = self.token.filter(|_| is_idle) else {
            return;
        };

        let color = token.color.max(self.color);
        let q = token.q + self.counter;
        let next = match token.pos.checked_sub(1) {
            Some(pos) if self.bug == "omits_counter" => Token {
                pos,
                color,
                ..token
            },
            Some(pos) => Token { pos, q, color },
            // The computation has terminated.
            None if color == Color::White && q == 0 => return,
            None => Token {
                pos: cx.peers().count() as u8,
                q: 0,
                color: Color::White,
            },
        };

        self.token = None;
        self.color = Color::White;
        cx.send(NodeId(next.pos), Message::Token(next));
    }
}

impl Node for Worker {
    type Message = Message;

    /// Does some work, which may create a job for another node.
    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if self.active && self.jobs > 0 {
            let peers = Vec::from_iter(cx.peers());
            cx.send(peers[usize::from(self.jobs) % peers.len()], Message::Job);
            self.counter += 1;
            self.jobs -= 1;
        }

        self.active &= self.jobs % 3 == 1;
        self.pass_token(cx);
    }

    fn receive(&mut self, _: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Job => {
                self.active = true;
                self.counter -= 1;
                if self.bug != "stays_white" {
                    self.color = Color::Black;
                }
            }
            Message::Token(token) => {
                self.token = Some(token);
                self.pass_token(cx);
            }
        }
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }

    // The rest of this block is glue.
    fn state(&self) -> impl Serialize {
        self
    }

    fn spec_messages(_: NodeId, _: NodeId, message: &Message) -> Vec<Value> {
        match message {
            Message::Token(token) => vec![Value::from_serde(token)],
            Message::Job => Vec::new(),
        }
    }
}

pub fn simulation(bug: Bug) -> Simulation<Worker> {
    // The algorithm assumes reliable nodes and channels.
    Simulation::new("ewd998", move |cx| Worker::start(&bug, cx))
        .disable(&[ChoiceKind::Crash, ChoiceKind::Drop, ChoiceKind::Duplicate])
        .message_variable("token") // glue
}
