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
