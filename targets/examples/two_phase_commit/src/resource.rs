//! A resource manager. It votes on a transaction. After a vote to commit, it waits for the outcome,
//! however long it takes.

use modelfuzz::NodeId;

use crate::disk::{Ledger, Record};
use crate::injected_bugs::Bug;
use crate::message::{Body, Message};
use crate::node::{Cx, MANAGER, Settings, force, send};
use crate::report;

/// A resource manager refuses one in this many transactions.
const REFUSES_EVERY: u64 = 7;

#[derive(Debug)]
pub struct Resource {
    pub id: NodeId,
    settings: Settings,
    /// The resource manager's state. The disk may lag behind.
    pub ledger: Ledger,
}

impl Resource {
    /// Starts a resource manager from its disk.
    pub fn start(id: NodeId, settings: Settings, cx: &mut Cx<'_>) -> Resource {
        let ledger = cx.disk().contents().ledger.clone();
        let mut resource = Resource {
            id,
            settings,
            ledger,
        };

        if cx.is_restarting() {
            if let Some(txn) = resource.ledger.doubt
                && settings.has(Bug::RecoversAsAborted)
            {
                resource.write(Record::Aborted(txn), cx);
            }
            cx.emit(report::resource_restarted(&resource));
            resource.inquire(cx);
        }
        resource
    }

    pub fn receive(&mut self, message: &Message, cx: &mut Cx<'_>) {
        match message.body {
            Body::Prepare => self.handle_prepare(message, cx),
            Body::Commit => self.handle_commit(message, cx),
            Body::Abort => self.handle_abort(message, cx),
            // Only the manager receives these messages.
            Body::Vote { .. } | Body::Inquiry | Body::Ack => {}
        }
    }

    /// Asks for the outcome of the in-doubt transaction.
    pub fn timeout(&mut self, cx: &mut Cx<'_>) {
        let Some(txn) = self.ledger.doubt else { return };

        // With these bugs, the resource manager acts as if the manager had sent a decision.
        let decision = |body| Message {
            from: MANAGER,
            to: self.id,
            txn,
            body,
        };
        match self.settings.bug {
            Some(Bug::UnilateralAbort) => self.handle_abort(&decision(Body::Abort), cx),
            Some(Bug::UnilateralCommit) => self.handle_commit(&decision(Body::Commit), cx),
            _ => self.inquire(cx),
        }
    }

    fn inquire(&self, cx: &mut Cx<'_>) {
        let Some(txn) = self.ledger.doubt else { return };

        let sent = [Message {
            from: self.id,
            to: MANAGER,
            txn,
            body: Body::Inquiry,
        }];
        cx.emit(report::inquired(self.id, &sent));
        send(&sent, cx);
    }

    /// Writes a record without a sync, so a crash can lose it.
    fn write(&mut self, record: Record, cx: &mut Cx<'_>) {
        self.ledger.apply(record);
        cx.disk().write(record);
    }

    /// Writes a record and syncs the disk.
    fn force(&mut self, record: Record, cx: &mut Cx<'_>) {
        self.ledger.apply(record);
        force(record, cx);
    }

    fn handle_prepare(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let mut sent = Vec::new();
        if let Some(yes) = self.vote(message.txn, cx) {
            sent.push(message.reply(Body::Vote { yes }));
        }

        cx.emit(report::prepared(self, message, &sent));
        send(&sent, cx);
    }

    /// Returns the vote on a transaction, or `None` if the transaction is already committed.
    fn vote(&mut self, txn: u64, cx: &mut Cx<'_>) -> Option<bool> {
        // A request can arrive again, and the vote must not change.
        let forgets = self.settings.has(Bug::OutcomeForgotten);
        if self.ledger.committed.contains(&txn) && !forgets {
            return None;
        }
        if self.ledger.doubt == Some(txn) {
            return Some(true);
        }
        if self.ledger.aborted.contains(&txn) {
            return Some(false);
        }

        let locked = self.ledger.doubt.is_some() && !self.settings.has(Bug::LockNotHeld);
        // The offset lets resource managers refuse different transactions.
        let refuses = (txn + 3 * u64::from(self.id.0)) % REFUSES_EVERY == 2;
        if locked || refuses {
            self.write(Record::Aborted(txn), cx);
            return Some(false);
        }

        match self.settings.bug {
            Some(Bug::PreparedNotLogged) => self.ledger.apply(Record::Prepared(txn)),
            Some(Bug::PreparedNotForced) => self.write(Record::Prepared(txn), cx),
            _ => self.force(Record::Prepared(txn), cx),
        }
        Some(true)
    }

    fn handle_commit(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let any = self.settings.has(Bug::AnyOutcomeTaken);
        let txn = self
            .ledger
            .doubt
            .filter(|doubt| any || *doubt == message.txn);
        match txn {
            Some(txn) if self.settings.has(Bug::CommitNotForced) => {
                self.write(Record::Committed(txn), cx)
            }
            Some(txn) => self.force(Record::Committed(txn), cx),
            // The transaction is not in doubt: it is already committed, or it was never prepared.
            None => {}
        }

        // A repeated decision is acknowledged again, because the first acknowledgement may be lost.
        let mut sent = Vec::new();
        if self.ledger.committed.contains(&message.txn) {
            sent.push(message.reply(Body::Ack));
        }
        cx.emit(report::learnt_commit(self, message, &sent, txn));
        send(&sent, cx);
    }

    fn handle_abort(&mut self, message: &Message, cx: &mut Cx<'_>) {
        let txn = match self.ledger.doubt {
            Some(doubt) if self.settings.has(Bug::AnyOutcomeTaken) => doubt,
            _ => message.txn,
        };
        let is_older = self.ledger.committed.last() != Some(&txn);
        if self.settings.has(Bug::LateAbortApplied)
            || (self.settings.has(Bug::OlderCommitAborted) && is_older)
        {
            self.ledger.committed.retain(|known| *known != txn);
        }

        // The manager answers a late inquiry with an abort if it has forgotten the commit, so a
        // committed transaction must stay committed.
        if !self.ledger.committed.contains(&txn) && !self.ledger.aborted.contains(&txn) {
            self.write(Record::Aborted(txn), cx);
        }
        cx.emit(report::learnt_abort(self, message));
    }
}
