//! The follower's side of replication: it stores entries, applies them and compacts its log.

use crate::injected_bugs::Bug;
use crate::log::{Entry, Snapshot};
use crate::message::{Body, Message};
use crate::node::{Cx, MicroRaft};
use crate::report;

impl MicroRaft {
    pub(crate) fn handle_append_request(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let Body::AppendRequest {
            prev,
            prev_term,
            ref entries,
            commit,
            read,
        } = message.body
        else {
            unreachable!("the message is an append request");
        };

        let accepted = self.accept_leader(message, cx) || self.has(Bug::StaleAppend);
        let attaches = accepted && self.attaches(prev, prev_term);
        let end = prev + entries.len() as u64;
        let reply = if attaches {
            self.merge(prev, entries, cx);
            self.learn_commit(commit, end);
            Body::AppendResponse {
                success: true,
                index: end,
                hint: 0,
                read,
            }
        } else if accepted {
            // The leader should go back by one entry, or to the end of this log if that is earlier.
            let hint = prev.saturating_sub(1).min(self.log.last());
            Body::AppendResponse {
                success: false,
                index: prev,
                hint,
                read,
            }
        } else {
            // The reply's term tells the sender that it is no longer the leader.
            Body::AppendResponse {
                success: false,
                index: prev,
                hint: 0,
                read: 0,
            }
        };

        let reply = self.reply(message, reply, cx);
        self.emit(cx, || report::received_entries(self, message, &reply));
        self.apply(cx);
    }

    /// Follows the sender of a message that only leaders send, unless its term is over. Returns
    /// whether the node follows it.
    pub(crate) fn accept_leader(&mut self, message: &Message, cx: &mut Cx<'_>) -> bool {
        if message.term < self.term {
            return false;
        }

        self.follow(message.term, Some(message.from), cx);
        true
    }

    /// Returns whether the log contains an entry with this index and term. Compacted entries are
    /// committed, so every leader has them.
    fn attaches(&self, prev: u64, prev_term: u64) -> bool {
        prev < self.log.snapshot.last
            || self.log.term_at(prev) == Some(prev_term)
            || (self.has(Bug::PreviousTermUnchecked) && prev <= self.log.last())
    }

    /// Stores the entries after the index `prev`, at which both logs match. Entries that the log
    /// already contains stay, and so do the entries after them.
    fn merge(&mut self, prev: u64, entries: &[Entry], cx: &mut Cx<'_>) {
        let old_end = (self.log.last(), self.log.last_term());
        if self.has(Bug::MatchingTruncated) && !entries.is_empty() {
            self.log.truncate_after(prev);
        }

        // The loop skips the entries up to this index, because the snapshot contains them.
        let compacted = if self.has(Bug::CompactedMerged) {
            0
        } else {
            self.log.snapshot.last
        };

        let mut changed = false;
        for (index, entry) in (prev + 1..).zip(entries) {
            let trusted = self.has(Bug::BatchTrusted)
                && index > prev + 1
                && !changed
                && index <= self.log.last();
            if index > compacted && !trusted {
                changed |= self.place(*entry, index);
            }
        }

        // The second condition notices a truncation by the injected bug above.
        if !changed && old_end == (self.log.last(), self.log.last_term()) {
            return;
        }

        if self.has(Bug::AckBeforeSync) {
            self.write_log(cx);
        } else {
            self.save_log(cx);
        }
    }

    /// Stores an entry at an index. Returns whether this changed the log.
    fn place(&mut self, entry: Entry, index: u64) -> bool {
        match self.log.term_at(index) {
            // Entries with the same index and term are equal.
            Some(term) if term == entry.term => return false,
            Some(_) if self.has(Bug::LogNotTruncated) => self.log.replace(index, entry),
            Some(_) => {
                self.give_up_after(index - 1);
                self.log.push(entry);
            }
            None => self.log.push(entry),
        }
        true
    }

    /// Removes the entries after an index, because another leader replaces them.
    fn give_up_after(&mut self, index: u64) {
        let members = self.log.members();
        self.log.truncate_after(index);
        if self.has(Bug::ChangeStays) && self.log.changed_at() == 0 {
            self.log.snapshot.members = members;
        }
    }

    /// Updates the commit index from the leader's. Both logs match up to `end`.
    fn learn_commit(&mut self, commit: u64, end: u64) {
        // The entries after `end` may differ from the leader's.
        let known = if self.has(Bug::CommitPastLog) {
            commit
        } else {
            commit.min(end)
        };

        // A delayed message can have an older commit index.
        self.commit = if self.has(Bug::CommitGoesBack) {
            known
        } else {
            known.max(self.commit)
        };
    }
}

/// The number of entries that a node applies before it compacts its log.
const COMPACT_AFTER: u64 = 4;

impl MicroRaft {
    /// Applies committed entries. A request that was applied before has no effect.
    pub(crate) fn apply(&mut self, cx: &mut Cx<'_>) {
        let first = self.applied + 1;
        // With an injected bug, the commit index can be beyond the end of the log.
        let entries: Vec<Entry> = (first..=self.commit)
            .map_while(|index| self.log.entry(index).copied())
            .collect();
        if entries.is_empty() {
            return;
        }

        let first_effect = self.machine.len();
        for entry in entries.iter().filter(|entry| entry.is_write()) {
            if !self.was_applied(entry.request) {
                self.machine.push(entry.request);
            }
        }
        self.applied += entries.len() as u64;

        let effects = &self.machine[first_effect..];
        self.emit(cx, || report::applied(self.id, first, &entries, effects));
        self.compact_if_long(cx);
    }

    fn was_applied(&self, request: u64) -> bool {
        let known = &self.machine[self.forgotten..];
        known.contains(&request) && !self.has(Bug::AppliedTwice)
    }

    fn compact_if_long(&mut self, cx: &mut Cx<'_>) {
        if self.applied < self.log.snapshot.last + COMPACT_AFTER {
            return;
        }

        let last = self.applied;
        let last_term = match self.log.term_at(last) {
            Some(term) if !self.has(Bug::SnapshotLosesTerm) => term,
            _ => 0,
        };
        let members = if self.has(Bug::EarlyMembers) {
            self.log.members()
        } else {
            self.log.members_at(last)
        };

        self.log.compact(Snapshot {
            last,
            last_term,
            applied: self.machine.clone(),
            members,
        });
        self.save_log(cx);
        self.emit(cx, || report::compacted(self));
    }

    pub(crate) fn handle_snapshot_request(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let Body::SnapshotRequest { ref snapshot, read } = message.body else {
            unreachable!("the message is a snapshot request");
        };

        let accepted = self.accept_leader(message, cx);
        // A snapshot that ends at or before the commit index contains nothing new.
        if accepted && (snapshot.last > self.commit || self.has(Bug::OldSnapshotInstalled)) {
            self.install(snapshot, cx);
        }

        let reply = if accepted {
            let index = if self.has(Bug::SnapshotVouchesLog) {
                self.log.last()
            } else {
                snapshot.last
            };
            Body::AppendResponse {
                success: true,
                index,
                hint: 0,
                read,
            }
        } else {
            Body::AppendResponse {
                success: false,
                index: snapshot.last,
                hint: 0,
                read: 0,
            }
        };

        let reply = self.reply(message, reply, cx);
        self.emit(cx, || report::received_snapshot(self, message, &reply));
    }

    /// Installs a snapshot. It replaces the log, or only its beginning if the log contains the
    /// snapshot's last entry.
    fn install(&mut self, snapshot: &Snapshot, cx: &mut Cx<'_>) {
        let mut snapshot = snapshot.clone();
        if self.has(Bug::SnapshotLosesState) {
            snapshot.applied.clone_from(&self.machine);
        }
        if self.has(Bug::SnapshotLosesMembers) {
            snapshot.members = self.log.members();
        }

        self.commit = snapshot.last;
        self.applied = snapshot.last;
        self.machine.clone_from(&snapshot.applied);
        if self.has(Bug::DuplicatesAfterSnapshot) {
            self.forgotten = self.machine.len();
        }

        match self.log.term_at(snapshot.last) {
            Some(term) if term == snapshot.last_term => self.log.compact(snapshot),
            Some(_) if self.has(Bug::SnapshotKeepsTail) => self.log.compact(snapshot),
            _ => self.log.install(snapshot),
        }
        self.save_log(cx);
    }
}
