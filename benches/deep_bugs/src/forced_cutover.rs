//! Live shard migration. The forced cutover after `--depth` dirty passes loses the last writes.

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Node, NodeId, Operation, Options, Request, Simulation,
    SpecFiles, TargetError, Value,
};
use serde::Serialize;

use crate::{Settings, family, settings};

#[derive(Clone, Debug, Serialize)]
pub enum Message {
    Copy { ticket: u64, version: u64 },
    Copied { ticket: u64, version: u64 },
    Own { ticket: u64, version: u64 },
}

#[derive(Debug, Default, Serialize)]
pub struct Server {
    owns: bool,
    version: u64,
    pass: u64,
    dirty: bool,
    /// Grows with every request, and travels with the shard.
    #[serde(skip)]
    ticket: u64,
    #[serde(skip)]
    handover: Option<Message>,
    #[serde(skip)]
    settings: Settings,
}

fn send_on(message: Message, cx: &mut Context<'_, Server>) {
    cx.send(NodeId((cx.id().0 + 1) % 3), message);
}

impl Server {
    fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Self {
        Server {
            owns: cx.id().0 == 0,
            settings: *settings,
            ..Server::default()
        }
    }

    fn set_pass(&mut self, pass: u64, cx: &mut Context<'_, Self>) {
        (self.pass, self.dirty) = (pass, false);
        self.ticket += 1;
        if pass > 0 {
            send_on(
                Message::Copy {
                    ticket: self.ticket,
                    version: self.version,
                },
                cx,
            );
        }
    }
}

impl Node for Server {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        // An owner begins or abandons a migration, and a former owner repeats its handover.
        if self.owns {
            self.set_pass(u64::from(self.pass == 0), cx);
        } else if let Some(message) = self.handover.clone() {
            send_on(message, cx);
        }
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.owns
    }

    fn call(&mut self, write: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        self.version += 1;
        self.dirty = self.pass > 0;
        cx.succeed(write.number(), ());
        Ok(())
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Copy { ticket, version } => cx.send(from, Message::Copied { ticket, version }),
            Message::Copied { ticket, version } if ticket == self.ticket => {
                if self.dirty && self.pass < self.settings.depth {
                    return self.set_pass(self.pass + 1, cx);
                }

                self.set_pass(0, cx);
                self.owns = false;

                // The bug: a forced cutover also hands over only what has been copied.
                let version = if self.settings.has_bug {
                    version
                } else {
                    self.version
                };
                let message = Message::Own {
                    ticket: self.ticket,
                    version,
                };
                send_on(self.handover.insert(message).clone(), cx);
            }
            Message::Own { ticket, version } if ticket > self.ticket => {
                (self.owns, self.ticket, self.version) = (true, ticket, version);
            }
            _ => {}
        }
    }

    fn state(&self) -> impl Serialize {
        self
    }

    fn describe(message: &Message) -> Value {
        Value::from_serde(message)
    }
}

fn spec(options: &Options) -> Result<SpecFiles, TargetError> {
    let config = format!(
        "CONSTANTS Node = {{n1, n2, n3}} First = n1 Depth = {}\nINIT Init\nNEXT Next",
        settings(options)?.depth,
    );
    let module = ("Cutover.tla", include_str!("../specs/Cutover.tla"));
    Ok(SpecFiles::new([module], module.0, ("Cutover.cfg", &config)))
}

pub fn simulation() -> Simulation<Server> {
    family("forced_cutover", "the number of passes", Server::start)
        .injected_bugs(&[("lost_writes", "a forced cutover omits the last writes")])
        .operation(Operation::write())
        .spec_from_options(spec)
        .disable(&[ChoiceKind::Crash])
}
