//! Runs one of the crate's servers as a simulated node.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use async_raft::Config;
use modelfuzz::{AdapterError, Boot, CheckError, Context, Node, NodeId, Text, Value};
use tokio::sync::oneshot;

use crate::disk::Contents;
use crate::network::{Answer, Calls, Request};
use crate::report;
use crate::server::{Process, Reply};
use crate::storage::Storage;

#[derive(Clone, Debug)]
pub struct Wire {
    /// The RPC number, which a response shares with its request.
    call: u64,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    Request(Request),
    Response(Answer),
}

#[derive(Debug)]
pub struct Settings {
    pub config: Arc<Config>,
    /// A cluster-wide RPC counter. Unique numbers distinguish responses from before a crash.
    pub calls: Rc<Cell<u64>>,
}

pub struct Server {
    id: NodeId,
    numbers: Rc<Cell<u64>>,
    /// `None` if the server could not start.
    process: Option<Process>,
    storage: Storage,
    /// The storage at the time of the last report.
    before: Contents,
    calls: Calls,
    waiting: BTreeMap<u64, oneshot::Sender<Answer>>,
    writes: Vec<(u64, Reply)>,
    reads: Vec<(u64, Reply)>,
    failure: Option<String>,
}

impl Node for Server {
    type Message = Wire;
    type Durable = Contents;
    type Options = Settings;

    fn start(
        id: NodeId,
        nodes: u8,
        settings: &Settings,
        boot: Boot,
        cx: &mut Context<'_, Server>,
    ) -> Server {
        let before = cx.disk.contents().clone();
        let storage = Storage::load(before.clone(), nodes);
        let calls = Calls::default();
        let started = Process::start(
            u64::from(id.0),
            &settings.config,
            calls.clone(),
            storage.clone(),
        );
        let (process, failure) = match started {
            Ok(process) => (Some(process), None),
            Err(error) => (None, Some(error)),
        };

        if boot == Boot::Restart {
            cx.emit(report::restarted(id, &before));
        }

        let mut node = Server {
            id,
            numbers: Rc::clone(&settings.calls),
            process,
            storage,
            before,
            calls,
            waiting: BTreeMap::new(),
            writes: Vec::new(),
            reads: Vec::new(),
            failure,
        };
        node.settle(cx);
        node
    }

    fn receive(&mut self, from: NodeId, message: Wire, cx: &mut Context<'_, Server>) {
        cx.emit(report::node_event("Handle", self.id).with("m", Server::describe(&message)));

        match message.content {
            Content::Request(request) => {
                let answer = self.run(|process| process.answer(&request)).flatten();
                self.settle(cx);

                if let Some(answer) = answer {
                    let response = Wire {
                        call: message.call,
                        content: Content::Response(answer),
                    };
                    cx.send(from, response);
                }
            }
            Content::Response(answer) => {
                if let Some(waiting) = self.waiting.remove(&message.call) {
                    // The caller may have stopped waiting.
                    let _ = waiting.send(answer);
                }
                self.run(Process::run);
                self.settle(cx);
            }
        }
    }

    fn timeout(&mut self, cx: &mut Context<'_, Server>) {
        cx.emit(report::node_event("Pass", self.id));
        self.run(Process::pass);
        self.settle(cx);
    }

    fn accepts_call(&self, _: &str) -> bool {
        self.process.as_ref().is_some_and(Process::leads)
    }

    fn call(
        &mut self,
        request: modelfuzz::Request,
        cx: &mut Context<'_, Server>,
    ) -> Result<(), AdapterError> {
        // The value of a write is the number of its call.
        let number = request.number();
        if request.name() == "write" {
            if let Some(reply) = self.run(|process| process.write(number)) {
                self.writes.push((number, reply));
            }
        } else if let Some(reply) = self.run(Process::read) {
            self.reads.push((number, reply));
        }

        self.settle(cx);
        Ok(())
    }

    fn check(&mut self) -> Result<(), CheckError> {
        match self.failure.clone() {
            Some(message) => Err(message.into()),
            None => Ok(()),
        }
    }

    fn describe(message: &Wire) -> Value {
        Value::Str(Text::Owned(format!("{:?}", message.content)))
    }
}

impl Server {
    fn run<T>(&self, act: impl FnOnce(&Process) -> T) -> Option<T> {
        self.process.as_ref().map(act)
    }

    /// Writes to disk, reports the changes, sends messages and answers clients.
    fn settle(&mut self, cx: &mut Context<'_, Server>) {
        let now = self.storage.contents().clone();
        if let Some(event) = report::step(self.id, &self.before, &now) {
            cx.disk.write(now.clone());
            cx.disk.sync();
            cx.emit(event);
        }

        for value in done(&mut self.writes) {
            cx.succeed(value, ());
        }
        for read in done(&mut self.reads) {
            cx.succeed(read, report::applied_values(&now));
        }
        self.before = now;

        self.send_calls(cx);
        if self.failure.is_none() && self.run(Process::has_stopped) == Some(true) {
            self.failure = Some("the server has stopped".to_owned());
        }
    }

    fn send_calls(&mut self, cx: &mut Context<'_, Server>) {
        // The server closes a channel when its call times out.
        self.waiting.retain(|_, waiting| !waiting.is_closed());

        for call in self.calls.take() {
            let number = self.numbers.get() + 1;
            self.numbers.set(number);
            self.waiting.insert(number, call.waiting);

            let to = NodeId(u8::try_from(call.to).expect("the number belongs to a node"));
            let request = Wire {
                call: number,
                content: Content::Request(call.request),
            };
            cx.send(to, request);
        }
    }
}

/// Returns the completed client requests, and drops those that failed.
fn done(asked: &mut Vec<(u64, Reply)>) -> Vec<u64> {
    let mut done = Vec::new();
    asked.retain_mut(|(number, reply)| match reply.try_recv() {
        Err(oneshot::error::TryRecvError::Empty) => true,
        Ok(true) => {
            done.push(*number);
            false
        }
        _ => false,
    });
    done
}
