//! Lease handover. A grant has room for fewer than `--depth` unfenced epochs, and drops the oldest.
//! The spec does not know this limit.

use modelfuzz::{ChoiceKind, Context, Node, NodeId, Simulation, SpecFiles, Value};
use serde::Serialize;

use crate::{Settings, family};

#[derive(Clone, Debug, Serialize)]
pub enum Message {
    Grant { epoch: u64, unfenced: Vec<u64> },
    Fence { epoch: u64 },
    Fenced { epoch: u64 },
}

#[derive(Debug, Default, Serialize)]
pub struct Holder {
    holds: bool,
    epoch: u64,
    unfenced: Vec<u64>,
    fence: u64,
    #[serde(skip)]
    grant: Option<Message>,
    #[serde(skip)]
    settings: Settings,
}

impl Holder {
    fn start(settings: &Settings, cx: &mut Context<'_, Self>) -> Self {
        let holds = cx.id().0 == 0;
        Holder {
            holds,
            epoch: holds.into(),
            settings: *settings,
            ..Holder::default()
        }
    }
}

impl Node for Holder {
    type Message = Message;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        if std::mem::take(&mut self.holds) {
            let mut unfenced = std::mem::take(&mut self.unfenced);
            unfenced.push(self.epoch);
            if unfenced.len() as u64 == self.settings.depth && self.settings.has_bug {
                unfenced.remove(0); // The bug.
            }
            self.grant = Some(Message::Grant {
                epoch: self.epoch + 1,
                unfenced,
            });
        }

        // A former holder repeats its grant until it sees a later epoch.
        if let Some(grant) = self.grant.clone() {
            cx.send(NodeId((cx.id().0 + 1) % 3), grant);
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Grant { epoch, unfenced } if epoch > self.epoch => {
                (self.holds, self.epoch, self.unfenced) = (true, epoch, unfenced);
                for peer in cx.peers() {
                    cx.send(peer, Message::Fence { epoch });
                }
            }
            Message::Fence { epoch } => {
                self.fence = self.fence.max(epoch);
                if epoch > self.epoch {
                    self.grant = None;
                }
                cx.send(from, Message::Fenced { epoch });
            }
            Message::Fenced { epoch } if epoch == self.epoch => self.unfenced.clear(),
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

pub fn simulation() -> Simulation<Holder> {
    let config = "CONSTANTS Node = {n1, n2, n3} First = n1\nINIT Init\nNEXT Next";
    let module = ("Handover.tla", include_str!("../specs/Handover.tla"));

    family(
        "early_handover",
        "the list length that overflows",
        Holder::start,
    )
    .injected_bugs(&[("dropped_epoch", "a full grant drops its oldest epoch")])
    .spec(SpecFiles::new([module], module.0, ("Handover.cfg", config)))
    .disable(&[ChoiceKind::Crash])
}
