//! Notices when a node wakes a task of another node, which it can only reach through shared memory.
//!
//! The task would do the work under the wrong name, or never, and the system would be blamed for the result.

use std::cell::RefCell;

use modelfuzz_core::environment;
use tokio::runtime::RuntimeMetrics;

use crate::NodeId;

/// The runtimes of a cluster's running nodes.
#[derive(Default)]
pub(super) struct Neighbours(RefCell<Vec<(NodeId, RuntimeMetrics)>>);

impl Neighbours {
    pub fn add(&self, node: NodeId, runtime: RuntimeMetrics) {
        self.0.borrow_mut().push((node, runtime));
    }

    pub fn remove(&self, node: NodeId) {
        self.0.borrow_mut().retain(|(known, _)| *known != node);
    }

    /// Runs a node's tasks, and reports an error if they wake any others.
    pub fn watch<T>(&self, node: NodeId, run_tasks: impl FnOnce() -> T) -> T {
        let before = self.woken_tasks(node);
        let result = run_tasks();

        if self.woken_tasks(node) > before {
            environment::report_sharing(&format!(
                "{node} wakes another node's task, for example to use its pooled connection"
            ));
        }
        result
    }

    /// A task that is woken from outside its runtime waits in the global queue.
    fn woken_tasks(&self, except: NodeId) -> usize {
        let runtimes = self.0.borrow();
        let others = runtimes.iter().filter(|(node, _)| *node != except);
        others.map(|(_, it)| it.global_queue_depth()).sum()
    }
}
