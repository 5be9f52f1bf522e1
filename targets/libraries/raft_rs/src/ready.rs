//! The implementation of the crate's asynchronous `Ready` interface.

use modelfuzz::{Context, Disk, Event, assert_always, assert_sometimes};
use raft::eraftpb::{Entry, EntryType, Message, MessageType};
use raft::util::limit_size;
use raft::{RawNode, Ready, SnapshotStatus};
use raft_spec::{COMPACT_EVERY, Part};

use crate::disk::{Base, Contents, Record, Write};
use crate::injected_bugs::{self, Bug};
use crate::members::Members;
use crate::message;
use crate::node::{FAILED_SNAPSHOT, RaftNode, Running, SLOW_READ};
use crate::report::{Outcome, Report};
use crate::step::{Input, Step};
use crate::storage::Log;

/// The parts of the next `Ready` that events have already described.
#[derive(Default)]
struct Reported {
    messages: Vec<Message>,
    reads: usize,
}

impl Reported {
    /// Removes these parts. The crate can add entries to a message, which then counts as merged.
    fn remove_from(&self, outcome: &mut Outcome) {
        let count = self.messages.len().min(outcome.messages.len());
        for ((message, _), known) in outcome.messages.drain(..count).zip(&self.messages) {
            if message != *known {
                outcome.merged.push(message);
            }
        }

        outcome.reads.drain(..self.reads.min(outcome.reads.len()));
    }
}

impl Running {
    /// Passes the waiting messages and an input to the crate, processes its requests and reports the
    /// events. If an applied entry changes the members, the crate is called again.
    pub fn handle(&mut self, input: Input, cx: &mut Context<'_, RaftNode>) {
        self.raft.mut_store().is_slow = self.is_leader() && cx.decide(SLOW_READ);

        // A leader's messages need not wait for this sync, so the spec must see the sync before them.
        let inbox = match input {
            Input::Synced(_) if self.is_leader() => Vec::new(),
            _ => std::mem::take(&mut self.inbox),
        };

        // Unless this is the sync itself, the node goes on while its disk is busy.
        let is_busy = match input {
            Input::Synced(durable_writes) if inbox.is_empty() => {
                self.pending.split(durable_writes).1 > 0
            }
            _ => !self.pending.is_empty(),
        };
        if is_busy {
            self.pending.queue();
            cx.emit(Event::new("QueueWrite").with("i", self.id));
        }

        let mut reported = Reported::default();
        for message in inbox {
            let step = self.step(Input::Message(message));
            reported = self.report_before_ready(step, &reported, cx);
        }

        let mut step = self.step(input);
        while let Some(change) = self.finish(step, &std::mem::take(&mut reported), cx) {
            step = self.step(Input::Change(change));
        }
    }

    /// Reports a step whose `Ready` comes later. Returns what the events have described so far.
    fn report_before_ready(
        &mut self,
        step: Step,
        reported: &Reported,
        cx: &mut Context<'_, RaftNode>,
    ) -> Reported {
        let raft = &self.raft.raft;
        let mut outcome = Outcome::default();
        let may_send = self.is_leader() && !self.awaits_term(cx.disk());
        outcome.send(raft.msgs.clone(), self.needs_sync() && !may_send);
        outcome.reads.clone_from(&raft.read_states);
        let all = Reported {
            messages: raft.msgs.clone(),
            reads: raft.read_states.len(),
        };

        reported.remove_from(&mut outcome);
        self.report(step, &outcome, cx);
        all
    }

    /// Processes the crate's requests and reports the events. Returns an entry that changes the
    /// members, if the next entry to apply is one.
    fn finish(
        &mut self,
        step: Step,
        reported: &Reported,
        cx: &mut Context<'_, RaftNode>,
    ) -> Option<Entry> {
        let mut outcome = Outcome::default();
        let change = self.process_ready(&mut outcome, cx);

        if reported.messages.is_empty() && reported.reads == 0 {
            self.report(step, &outcome, cx);
        } else {
            let mut new = outcome.clone();
            reported.remove_from(&mut new);
            self.report(step, &new, cx);
        }
        self.answer_calls(&outcome, cx);

        for (message, held) in outcome.messages {
            let to = message::node(message.to);
            if held {
                cx.send_after_sync(to, message)
            } else {
                cx.send(to, message)
            }
        }
        change
    }

    /// Handles each `Ready` until the crate is idle, or until an entry changes the members.
    fn process_ready(
        &mut self,
        outcome: &mut Outcome,
        cx: &mut Context<'_, RaftNode>,
    ) -> Option<Entry> {
        let mut seen = 0;
        loop {
            if let Some(change) = self.apply(outcome) {
                return Some(change);
            }
            if self.settings.parts.has(Part::Snapshots) {
                outcome.compacted |= compact(&mut self.raft, cx.disk());
            }
            if !self.raft.has_ready() {
                self.check_idle();
                return None;
            }
            self.handle_ready(cx.disk(), outcome);

            // The adapter does not know whether a snapshot arrives. If the snapshot is lost, the
            // entries that follow do not match.
            for to in outcome.snapshots_to(&mut seen) {
                if cx.decide(FAILED_SNAPSHOT) {
                    self.failed_snapshots.push(to);
                } else {
                    self.raft.report_snapshot(to, SnapshotStatus::Finish);
                }
            }
        }
    }

    /// Checks that the crate has told the application everything.
    fn check_idle(&self) {
        let (raft, log) = (&self.raft.raft, &self.raft.raft.raft_log);
        let is_stored = self.raft.store().term_and_vote == (raft.term, raft.vote)
            && log.unstable_entries().is_empty()
            && raft.snap().is_none();
        let is_told = raft.msgs.is_empty()
            && raft.read_states.is_empty()
            && self.soft_state == raft.soft_state();
        assert_always!(is_stored && is_told, "a node without a Ready has no news");

        assert_always!(
            !self.pending.is_empty() || log.applied == log.committed,
            "a node with a synced disk returns all committed entries"
        );
    }

    /// Takes one `Ready` from the crate, writes its data, and collects its messages, reads and
    /// committed entries.
    fn handle_ready(&mut self, disk: &mut Disk<Contents>, outcome: &mut Outcome) {
        let mut ready = self.raft.ready();
        self.check_sizes(&ready);
        write(&mut self.raft, &mut ready, disk, self.settings.bug);

        if let Some(state) = ready.ss() {
            self.soft_state.leader_id = state.leader_id;
            self.soft_state.raft_state = state.raft_state;
        }

        // If there are no entries, term or vote to sync, the crate continues as if the disk had
        // been synced.
        let number = ready.number();
        if ready.must_sync() {
            let snapshot = Some(ready.snapshot()).filter(|snapshot| !snapshot.is_empty());
            let index = snapshot.map(|snapshot| snapshot.get_metadata().index);
            self.pending.add(number, index, disk.writes());
        } else {
            self.pending.add_behind_others(number);
        }

        let held = !self.pending.is_empty() && self.settings.bug != Some(Bug::AckBeforeSync);
        let mut messages = ready.take_messages();
        if self.settings.bug == Some(Bug::LossySnapshot) {
            for message in &mut messages {
                injected_bugs::shorten_snapshot(message);
            }
        }

        // The crate separates messages that may leave at once from those that promise durable data.
        outcome.send(messages, self.awaits_term(disk));
        outcome.send(ready.take_persisted_messages(), held);

        outcome.reads.append(&mut ready.take_read_states());
        self.committed.extend(ready.take_committed_entries());

        self.raft.advance_append_async(ready);
        if self.pending.is_empty() {
            self.raft.on_persist_ready(number);
        }
    }

    /// Returns whether even a leader's messages must wait. The crate elects a single voter before its term
    /// is durable, and would send them at once: see FINDINGS.md.
    fn awaits_term(&self, disk: &Disk<Contents>) -> bool {
        disk.contents().term != self.raft.raft.term
            && self.settings.bug != Some(Bug::LeadsBeforeSync)
    }

    /// Checks `Config::max_committed_size_per_ready` and `Config::max_size_per_msg`.
    fn check_sizes(&self, ready: &Ready) {
        let fits = |entries: &[Entry]| {
            entries.len() <= 1 || {
                let mut limited = entries.to_vec();
                limit_size(&mut limited, Some(self.settings.limits.batch_bytes));
                limited.len() == entries.len()
            }
        };
        assert_always!(
            fits(ready.committed_entries()),
            "the committed entries of a Ready keep their limit"
        );

        // The crate merges messages without a limit.
        for message in ready.messages() {
            if message.msg_type == MessageType::MsgAppend {
                assert_always!(
                    self.settings.batches_appends || fits(&message.entries),
                    "a message keeps its limit"
                );
            }
        }
    }

    /// Applies committed entries, up to an entry that changes the members. Returns this entry. The
    /// crate returns only entries that are durable on this node.
    fn apply(&mut self, outcome: &mut Outcome) -> Option<Entry> {
        let mut last = None;
        while let Some(entry) = self.committed.pop_front() {
            outcome.applied.push(entry.clone());

            // The next step tells the crate that this entry and the earlier ones are applied.
            if entry.entry_type != EntryType::EntryNormal {
                return Some(entry);
            }
            last = Some(entry.index);
        }

        if let Some(last) = last {
            self.raft.advance_apply_to(last);
        }
        None
    }

    fn report(&mut self, step: Step, outcome: &Outcome, cx: &mut Context<'_, RaftNode>) {
        assert_sometimes!(step.restored, "a snapshot replaces a log");

        let report = Report {
            id: self.id,
            raft: &self.raft.raft,
            before: step.before,
            restored: step.restored,
            outcome,
            settings: &self.settings,
        };
        report.emit(step.cause, &mut self.clients, |event| cx.emit(event));

        if let Some(bug) = self.settings.bug
            && report.leader_committed()
        {
            bug.on_leader_commit();
        }
    }
}

/// Writes a `Ready`'s data to disk. The crate can read the data immediately.
fn write(raft: &mut RawNode<Log>, ready: &mut Ready, disk: &mut Disk<Contents>, bug: Option<Bug>) {
    if !ready.snapshot().is_empty() {
        let base = Base::of(ready.snapshot());
        disk.write(match bug {
            Some(Bug::RestoreKeepsTail) => Write::RestoreBeforeTail(base.clone()),
            _ => Write::Restore(base.clone()),
        });
        raft.mut_store().restore(base);
    }

    let entries = ready.take_entries();
    if let Some(first) = entries.first().map(|entry| entry.index) {
        disk.write(Write::Entries {
            first,
            records: entries.iter().map(Record::of).collect(),
        });
        raft.mut_store().append(entries);
    }

    if let Some(state) = ready.hs() {
        let (term, vote, commit) = (state.term, state.vote, state.commit);
        raft.mut_store().term_and_vote = (term, vote);
        disk.write(match bug {
            Some(Bug::LoneVoteNotPersisted) => Write::StateUnlessVote { term, vote, commit },
            _ => Write::State { term, vote, commit },
        });
    }
}

/// Compacts the log if enough entries were applied since the last time, or if a new member needs a
/// snapshot. Returns whether it did.
fn compact(raft: &mut RawNode<Log>, disk: &mut Disk<Contents>) -> bool {
    let applied = raft.raft.raft_log.applied;
    let store = raft.store();
    let distance = if store.is_outdated() {
        1
    } else {
        COMPACT_EVERY
    };
    if applied < store.base().last + distance {
        return false;
    }

    let members = Members::used_by(&raft.raft);
    raft.mut_store().compact(applied, &members);
    disk.write(Write::Compact {
        last: applied,
        members,
    });
    true
}
