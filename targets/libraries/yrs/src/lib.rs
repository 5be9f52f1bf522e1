//! The shared array of yrs as a target. Each node edits its replica, and broadcasts the updates.
//!
//! Nodes report only what yrs exposes. The spec infers which updates they hold back and which items they know
//! to be deleted.

use std::collections::BTreeSet;
use std::time::Duration;

use modelfuzz::{
    AdapterError, ChoiceKind, Context, Domain, Node, NodeId, Operation, Request, Simulation, Value,
    include_spec,
};
use serde::Serialize;
use yrs::updates::decoder::Decode;
use yrs::{Array, ArrayRef, ClientID, Doc, ReadTxn, StateVector, Transact, Update};

const SYNC_INTERVAL: Duration = Duration::from_secs(5);

/// The array holds each item as the number `ITEMS_PER_AUTHOR * author + clock`.
const ITEMS_PER_AUTHOR: u32 = 1000;

/// Returns the `yrs` target.
pub fn simulation() -> Simulation<Replica> {
    let index = || Domain::one_of([0, 1, 2]);

    Simulation::new("yrs", Replica::start)
        .operation(Operation::new("insert").with("index", index()))
        .operation(Operation::new("delete").with("index", index()))
        .spec(include_spec!("../Doc.cfg", "../Doc.tla"))
        .message_variable("msgs")
        .disable(&[ChoiceKind::Crash])
}

/// An element of the array: its author, and the author's clock after inserting it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Item {
    by: NodeId,
    at: u32,
}

/// The items that an update inserts and deletes.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Change {
    ins: BTreeSet<Item>,
    del: BTreeSet<Item>,
}

/// A message of the Yjs sync protocol.
#[derive(Clone, Debug)]
pub enum Message {
    /// The first step, which asks for everything that the sender lacks.
    Have(StateVector),
    /// An encoded update, and what it means in the spec.
    Update(Vec<u8>, Change),
}

/// A replica's entries of the spec's variables.
#[derive(Serialize)]
struct State {
    integrated: BTreeSet<Item>,
    visible: Vec<Item>,
}

/// A document with one array.
pub struct Replica {
    doc: Doc,
    array: ArrayRef,
}

fn client_id(node: NodeId) -> ClientID {
    ClientID::new(u64::from(node.0) + 1)
}

fn decode(bytes: &[u8]) -> Update {
    Update::decode_v1(bytes).expect("yrs has encoded the update")
}

impl Replica {
    fn start(cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(SYNC_INTERVAL, Self::sync);

        let doc = Doc::with_client_id(client_id(cx.id()).get());
        Replica {
            array: doc.get_or_insert_array("list"),
            doc,
        }
    }

    fn sync(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            cx.send(peer, Message::Have(self.doc.transact().state_vector()));
        }
        cx.set_timer(SYNC_INTERVAL, Self::sync);
    }

    /// Returns the items in the document, including the deleted ones. The state vector would omit those that
    /// follow a gap in their author's clock.
    fn integrated(&self) -> BTreeSet<Item> {
        let bytes = self.doc.transact().encode_diff_v1(&StateVector::default());
        let insertions = decode(&bytes).insertions(true);

        let mut items = BTreeSet::new();
        for (client, ranges) in insertions.iter() {
            let by = NodeId(client.get() as u8 - 1);
            let clocks = ranges.iter().flat_map(Clone::clone);
            items.extend(clocks.map(|clock| Item { by, at: clock + 1 }));
        }
        items
    }

    fn items(&self) -> Vec<Item> {
        let mut items = Vec::new();
        for value in self.array.iter(&self.doc.transact()) {
            let number: u32 = value.cast().expect("the array holds numbers");
            items.push(Item {
                by: NodeId((number / ITEMS_PER_AUTHOR) as u8),
                at: number % ITEMS_PER_AUTHOR,
            });
        }
        items
    }

    /// Returns all items that the replica has integrated, and those of them that it has deleted.
    fn everything(&self) -> Change {
        let ins = self.integrated();
        let del = &ins - &BTreeSet::from_iter(self.items());
        Change { ins, del }
    }
}

impl Node for Replica {
    type Message = Message;

    fn call(&mut self, request: Request, cx: &mut Context<'_, Self>) -> Result<(), AdapterError> {
        let index: u32 = request.argument("index")?;
        let (items, by) = (self.items(), cx.id());
        let at = self.doc.transact().state_vector().get(&client_id(by)) + 1;

        let mut change = Change::default();
        let mut transaction = self.doc.transact_mut();
        if request.name() == "insert" {
            let number = ITEMS_PER_AUTHOR * u32::from(by.0) + at;
            self.array
                .insert(&mut transaction, index.min(items.len() as u32), number);
            change.ins.insert(Item { by, at });
        } else if let Some(item) = items.get(index as usize) {
            self.array.remove(&mut transaction, index);
            change.del.insert(*item);
        } else {
            cx.fail(request.number(), "no such index");
            return Ok(());
        }

        for peer in cx.peers() {
            cx.send(
                peer,
                Message::Update(transaction.encode_update_v1(), change.clone()),
            );
        }
        cx.succeed(request.number(), ());
        Ok(())
    }

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Have(vector) => {
                let bytes = self.doc.transact().encode_diff_v1(&vector);
                cx.send(from, Message::Update(bytes, self.everything()));
            }
            Message::Update(bytes, _) => {
                self.doc
                    .transact_mut()
                    .apply_update(decode(&bytes))
                    .expect("the update is valid");
            }
        }
    }

    fn describe(message: &Message) -> Value {
        match message {
            Message::Have(_) => Value::str("Have"),
            Message::Update(_, change) => Value::from_serde(change),
        }
    }

    fn spec_messages(_from: NodeId, _to: NodeId, message: &Message) -> Vec<Value> {
        match message {
            Message::Have(_) => Vec::new(),
            Message::Update(..) => vec![Self::describe(message)],
        }
    }

    fn state(&self) -> impl Serialize {
        State {
            integrated: self.integrated(),
            visible: self.items(),
        }
    }
}
