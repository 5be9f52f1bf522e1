//! Wraps the crate's `RawNode`. Before 0.6, a node blocks until its last `Ready` is written; later
//! versions have an asynchronous API.

use raft::eraftpb::{Entry, HardState, Message};
use raft::{Config, Error, RawNode, ReadState};

use crate::disk::{Record, State, Write};
use crate::storage::Log;

/// The work that a node requests.
pub struct Batch {
    pub writes: Vec<Write>,
    pub messages: Vec<Message>,
    /// Messages that may only be sent after the writes.
    pub held: Vec<Message>,
    pub committed: Vec<Entry>,
    pub reads: Vec<ReadState>,
}

pub struct Core {
    pub raw: RawNode<Log>,
    #[cfg(not(feature = "0.6.0"))]
    asked: Option<raft::Ready>,
    #[cfg(feature = "0.6.0")]
    asked: Option<u64>,
}

fn writes(entries: &[Entry], state: Option<&HardState>) -> Vec<Write> {
    let mut writes = Vec::new();
    if let Some(first) = entries.first() {
        writes.push(Write::Entries {
            first: first.get_index(),
            records: entries.iter().map(Record::of).collect(),
        });
    }
    if let Some(state) = state {
        writes.push(Write::State(State {
            term: state.get_term(),
            vote: state.get_vote(),
            commit: state.get_commit(),
        }));
    }
    writes
}

impl Core {
    /// Returns whether the node waits until its last request is written.
    pub fn is_asking(&self) -> bool {
        self.asked.is_some()
    }

    /// Returns whether an entry of the current term is committed.
    pub fn has_committed_in_its_term(&self) -> bool {
        let raft = &self.raw.raft;
        raft.raft_log.term(raft.raft_log.committed).unwrap_or(0) == raft.term
    }

    pub fn log(&mut self) -> &mut Log {
        self.raw.mut_store()
    }
}

#[cfg(not(feature = "0.6.0"))]
impl Core {
    pub fn new(config: &Config, log: Log) -> Result<Core, Error> {
        Ok(Core {
            raw: RawNode::new(config, log, Vec::new())?,
            asked: None,
        })
    }

    /// Returns the next batch, if any. A leader may send messages while it writes.
    pub fn ask(&mut self) -> Option<Batch> {
        if self.asked.is_some() || !self.raw.has_ready() {
            return None;
        }

        let mut ready = self.raw.ready();
        let messages = std::mem::take(&mut ready.messages);
        let leads = self.raw.raft.state == raft::StateRole::Leader;
        let (messages, held) = if leads {
            (messages, Vec::new())
        } else {
            (Vec::new(), messages)
        };

        let committed = ready.committed_entries.take().unwrap_or_default();
        let writes = writes(&ready.entries, ready.hs.as_ref());
        let batch = Batch {
            writes,
            messages,
            held,
            committed,
            reads: ready.read_states.clone(),
        };

        self.asked = Some(ready);
        Some(batch)
    }

    pub fn written(&mut self) {
        if let Some(ready) = self.asked.take() {
            self.raw.advance_append(ready);
        }
    }

    pub fn applied(&mut self, index: u64) {
        self.raw.advance_apply(index);
    }
}

#[cfg(feature = "0.6.0")]
impl Core {
    pub fn new(config: &Config, log: Log) -> Result<Core, Error> {
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        Ok(Core {
            raw: RawNode::new(config, log, &logger)?,
            asked: None,
        })
    }

    /// Returns the next batch, if any.
    pub fn ask(&mut self) -> Option<Batch> {
        if self.asked.is_some() || !self.raw.has_ready() {
            return None;
        }

        let mut ready = self.raw.ready();
        let writes = writes(ready.entries(), ready.hs());
        let batch = Batch {
            writes,
            messages: ready.take_messages(),
            held: ready.take_persisted_messages(),
            committed: ready.take_committed_entries(),
            reads: ready.take_read_states(),
        };

        self.asked = Some(ready.number());
        self.raw.advance_append_async(ready);
        Some(batch)
    }

    pub fn written(&mut self) {
        if let Some(number) = self.asked.take() {
            self.raw.on_persist_ready(number);
        }
    }

    pub fn applied(&mut self, index: u64) {
        self.raw.advance_apply_to(index);
    }
}
