//! Connects the clients with the servers and with the client program.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Trace;

use modelfuzz_loader::protocol::SECOND;

use super::Cluster;
use crate::workload::Transport;
use crate::workload::client::ClientFault;

/// The time within which the client program must read a call.
const READ_TIMEOUT: i64 = 2 * SECOND;

/// The maximum number of requests and packets in one call of [`Cluster::serve_clients`].
const MAX_OPERATIONS: usize = 50_000;

impl Cluster {
    /// Updates the address at which clients reach a node.
    pub(super) fn update_client_address(&mut self, id: NodeId) {
        let mut addresses = self.listeners(id).into_iter();
        let address = addresses.find(|address| address.port() == self.clients.saved.port(id));
        self.clients.set_address(id, address);
    }

    /// Returns whether a server accepts requests.
    pub(crate) fn accepts_clients(&self, id: NodeId) -> bool {
        self.is_up(id) && self.clients.can_reach(id)
    }

    /// Sends the requests with which each execution starts.
    pub(crate) fn send_start_requests(&mut self, trace: &mut Trace) {
        for step in &self.clients.plans.clone().async_bootstrap {
            for id in self.receivers(step) {
                self.clients.begin_bootstrap_step(&step.plan, id, trace);
                self.serve_clients(trace);
            }
        }
    }

    /// Delivers the requests of the clients, and all packets from and to the client program. No
    /// timer fires.
    pub(crate) fn serve_clients(&mut self, trace: &mut Trace) {
        for _ in 0..MAX_OPERATIONS {
            if self.send_request(trace) {
                continue;
            }

            // Other clients may never pause, so their packets arrive only while time passes.
            let program = self.client_program();
            let Some((from, to)) = self
                .network
                .oldest(|from, to| [Some(from), Some(to)].contains(&program))
            else {
                return;
            };
            self.deliver(from, to, trace);
        }
    }

    /// Delivers the next client command to its node. Returns whether there was one.
    pub(super) fn send_request(&mut self, trace: &mut Trace) -> bool {
        self.clients.send_repetitions(self.now, trace);
        let Some((id, command)) = self.clients.next_command(trace) else {
            return false;
        };

        self.run(id, [command], trace);
        true
    }

    /// Records an error if the client program can no longer answer calls. Otherwise all later calls
    /// would have unknown outcomes, and the execution would check nothing.
    pub(crate) fn check_client_program(&mut self) {
        let Some(id) = self.client_program() else {
            return;
        };

        // A wrong result is the most likely one to break the client, and would go unchecked.
        if let Some(report) = self.output.dead_thread(id) {
            return self.setup_errors.add_error(format!(
                "a thread of the client program ended with an uncaught error{report}\n\
                 help: the client program must report every reply, even an unexpected one. If this \
                 thread handles no calls, add a known failure with an `exception` pattern"
            ));
        }

        let node = &self.nodes[id.index()];
        let problem = if self.clients.has_lost_program() {
            "has closed its standard input or output".to_owned()
        } else if node
            .unread_since
            .is_some_and(|since| self.now - since > READ_TIMEOUT)
        {
            format!(
                "hangs: it has not read its next call for {} seconds",
                READ_TIMEOUT / SECOND
            )
        } else {
            return;
        };

        self.setup_errors.add_error(format!(
            "the client program {problem}\n\
             help: this is not a bug in the servers. The client program must keep reading its \
             standard input, so handle each call in its own thread{}",
            self.output.last_lines(id)
        ));
    }

    /// Sends the status requests to each server that has run since its last status.
    pub(crate) fn ask_status(&mut self, trace: &mut Trace) {
        if self.clients.plans.status.is_empty() || self.failure.is_some() {
            return;
        }

        self.forget_outdated_states();
        for id in self.ids() {
            let may_ask =
                self.nodes[id.index()].has_run && self.is_up(id) && !self.network.delays_client(id);
            if may_ask {
                // Status requests would consume most of the preemption points that a pause counts.
                self.nodes[id.index()].faults.count_points(false);
                let has_asked = self.clients.ask_status(id, trace);
                self.serve_clients(trace);
                self.nodes[id.index()].faults.count_points(true);

                self.nodes[id.index()].has_run = !has_asked;
            }
        }

        // A late reply to an earlier request may have arrived in the meantime.
        self.forget_outdated_states();
        let ids = self.ids();
        self.clients.statuses.report(ids, trace);
    }

    fn forget_outdated_states(&mut self) {
        for id in self.ids() {
            if self.nodes[id.index()].has_run {
                self.clients.statuses.forget_state(id);
            }
        }
    }

    /// Delays or breaks a server's client connections. Returns whether this has an effect.
    pub(crate) fn add_client_fault(
        &mut self,
        id: NodeId,
        fault: ClientFault,
        trace: &mut Trace,
    ) -> bool {
        // Shell commands have connections of their own, beside those of the built-in clients.
        let mut has_effect = false;
        if self.clients.plans.uses(Transport::BuiltIn) {
            has_effect |= self.clients.add_fault(id, fault);
        }
        if let Some(program) = self.client_program() {
            has_effect |= match fault {
                ClientFault::Requests => self.network.delayed.insert((program, id)),
                ClientFault::Replies => self.network.delayed.insert((id, program)),
                ClientFault::Break => self.disconnect_program(program, id, trace),
            };
        }
        has_effect
    }

    /// Breaks a program's connections to a server, and ends their delays. Returns whether there were any.
    fn disconnect_program(&mut self, program: NodeId, server: NodeId, trace: &mut Trace) -> bool {
        let mut ends = self.network.open_ends(program);
        ends.retain(|end| self.network.destination(*end) == Some(server));
        for end in &ends {
            self.cut(*end, server, trace);
        }

        let delayed_requests = self.network.delayed.remove(&(program, server));
        let delayed_replies = self.network.delayed.remove(&(server, program));
        !ends.is_empty() || delayed_requests || delayed_replies
    }

    /// Removes all client delays, and returns whether there were any.
    pub(super) fn heal_clients(&mut self) -> bool {
        self.clients.heal() | !std::mem::take(&mut self.network.delayed).is_empty()
    }
}
