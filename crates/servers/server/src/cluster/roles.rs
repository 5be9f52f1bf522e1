//! What a machine's role means for the running cluster: its name, and whether it may exit.

use modelfuzz_core::node::NodeId;
use modelfuzz_loader::protocol::Ending;

use super::Cluster;
use super::faults::Crash;
use crate::config::RoleKind;
use crate::config::roles::Machine;

impl Cluster {
    pub(crate) fn machine(&self, id: NodeId) -> &Machine {
        &self.machines[id.index()]
    }

    /// Returns the client program's node, which is invisible to schedules.
    pub(super) fn client_program(&self) -> Option<NodeId> {
        let machine = self.machines.get(usize::from(self.size))?;
        machine.runs_requests.then_some(machine.id)
    }

    /// Returns whether a machine is a job, or a client that only runs its own program.
    pub(super) fn may_finish(&self, id: NodeId) -> bool {
        let machine = self.machine(id);
        !machine.is_server() && !machine.runs_requests
    }

    /// Stops a job or a client that has terminated. Anything but exit code 0 is a failure.
    pub(super) fn finish(&mut self, id: NodeId, ending: Ending) {
        if !matches!(ending, Ending::Exit { code: 0 }) && self.failure.is_none() {
            let role = &self.machine(id).role;
            let kind = if role.kind == RoleKind::Job {
                "job"
            } else {
                "client"
            };
            let subject = format!("the {kind} {}", role.name);
            self.failure = Some(self.describe_ending(&subject, id, ending));
        }
        self.stop(id, Crash::Keep);
    }

    /// Lists the clients that have programs of their own, each with whether that is still running.
    pub(crate) fn workloads(&self) -> impl Iterator<Item = (&Machine, bool)> {
        let clients = self
            .machines
            .iter()
            .filter(|it| it.role.kind == RoleKind::Client);
        clients.filter(|it| it.role.has_program).map(|machine| {
            if machine.runs_requests {
                (machine, self.clients.runs_own_program())
            } else {
                (machine, self.is_up(machine.id))
            }
        })
    }

    pub(crate) fn has_running_workload(&self) -> bool {
        self.workloads().any(|(_, is_running)| is_running)
    }

    /// Fails if a client's program has exited during the bootstrap, and so would check nothing. Only the
    /// one that has set up the tests may do so.
    pub(crate) fn check_workloads(&self) -> Result<(), String> {
        for (client, is_running) in self.workloads() {
            let is_setup = client.runs_requests && self.is_setup_complete();
            if !is_running && !is_setup {
                return Err(format!(
                    "the program of the client {client} exits before the first fault\n\
                     help: if it only prepares the cluster, make it a job or a `first_` test command. \
                     If you do not need it, remove the role's `command` and `entrypoint`"
                ));
            }
        }
        Ok(())
    }

    /// Returns whether a program has called `setup_complete` in an Antithesis SDK.
    pub(crate) fn is_setup_complete(&self) -> bool {
        self.sdk_output.is_setup_complete
    }

    /// Returns a note with the name of each node, unless none has a role.
    pub(crate) fn describe_names(&self) -> Option<String> {
        let has_names = self.ids().any(|id| self.machine(id).name.is_some());
        let names = Vec::from_iter(self.ids().map(|id| self.machine(id).to_string()));
        has_names.then(|| format!("the nodes are {}", names.join(", ")))
    }

    /// Returns the paragraphs to append to an error from the bootstrap.
    pub(crate) fn advise_on_start(&self) -> String {
        let mut advice = self.missing_features.advice();

        if let Some((id, Ending::Exit { code })) = self.unexpected_exit()
            && self.machine(id).name.is_some()
        {
            let machine = self.machine(id);
            advice += &if code == 0 {
                format!(
                    "\nhelp: if {machine} is meant to run once, set `kind = \"job\"` in its role"
                )
            } else {
                format!(
                    "\nhelp: if {machine} has started too early, set `after` or `start_delay` in its role"
                )
            };
        }
        advice
    }
}
