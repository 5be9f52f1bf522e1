//! Lets time pass for the checks that a system carries out itself, such as comparing its replicas.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::system::{Patience, Progress, StableCheck};

use super::StablePhase;
use crate::failure::Failure;

impl StablePhase<'_> {
    /// Runs the cluster until a check is done.
    pub(super) fn wait_for_check(&mut self, check: StableCheck) -> Result<(), Failure> {
        if self.execution.system.processes().is_none() {
            return Ok(());
        }

        for round in 0..=self.limit {
            let patience = Patience {
                round,
                expected: self.expected,
                limit: self.limit,
            };
            let serving = self.nodes_that_must_serve()?;
            let execution = &mut *self.execution;
            let processes = execution.system.processes().expect("the nodes are servers");
            let progress =
                processes.continue_check(check, patience, &serving, &mut execution.trace);

            // The minimiser cannot turn the check's requests into choices, so a failure that they
            // cause belongs to the check.
            execution.report_effects(self.observer);
            let checked = execution.check_system(self.observer);
            checked.map_err(|failure| failure.during(check))?;

            let choices = match progress {
                Progress::Done(results) => {
                    for (obligation, checked) in results {
                        self.observer.checked(&obligation, &checked);
                    }
                    return Ok(());
                }
                Progress::Failed(message) => return Err(Failure::of_check(check, &message)),
                Progress::Waiting(choices) => choices,
            };
            for choice in choices {
                self.apply(choice)?;
            }

            // Only a test command keeps running between two steps of its check.
            match self.pass_round() {
                Err(failure) if check == StableCheck::Test => return Err(failure.during(check)),
                result => result?,
            }
        }
        unreachable!("a check ends when its patience does");
    }

    /// Runs the cluster until every server listens for clients again. The stable calls cannot reach one that does not.
    pub(super) fn wait_for_listeners(&mut self) -> Result<(), Failure> {
        let start = self.now();
        for round in 0.. {
            let Some(node) = self.closed_server()? else {
                break;
            };

            if round >= self.limit {
                let reason = format!(
                    "{}, but {node} has not opened its port again\n\
                     help: if it needs more time, increase `check.stable_rounds`\n\
                     help: if it may stay away, add \"availability/{node}\" to `waivers`",
                    self.describe_wait(start)
                );
                return Err(Failure::of_liveness("a node does not listen", reason));
            }
            self.pass_round()?;
        }
        Ok(())
    }

    fn closed_server(&mut self) -> Result<Option<NodeId>, Failure> {
        let execution = &mut *self.execution;
        let closed = execution.system.status().closed;
        if closed.is_empty() || execution.stable_operations.is_empty() {
            return Ok(None);
        }

        // The stable calls are ordinary reads and writes, whereas another one may have removed the node.
        let processes = execution.system.processes().expect("the nodes are servers");
        let unchecked = processes.unchecked_calls();
        let is_stable = |name: &String| {
            let position = execution.operations().position(name);
            position.is_some_and(|it| execution.stable_operations.contains(&it))
        };
        if !unchecked.iter().all(is_stable) {
            return Ok(None);
        }

        let serving = self.nodes_that_must_serve()?;
        Ok(closed.into_iter().find(|node| serving.contains(node)))
    }

    fn nodes_that_must_serve(&mut self) -> Result<Vec<NodeId>, Failure> {
        // Only the user's spec knows which members were removed.
        let lacks_spec =
            !self.execution.profile.has_generic_spec && self.execution.checked_model().is_none();
        if lacks_spec || !self.tolerates(&self.missing_nodes())? {
            return Ok(Vec::new());
        }

        let status = self.execution.system.status();
        let mut nodes = self.reachable_nodes();
        nodes.retain(|node| !status.damaged.contains(node) && !status.new_nodes.contains(node));
        if let Some(model) = self.execution.checked_model_mut() {
            model.retain_serving(&mut nodes)?;
        }
        Ok(nodes)
    }
}
