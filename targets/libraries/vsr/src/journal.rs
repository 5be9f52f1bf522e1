//! The replicated service: a list of numbers that only grows.

use serde::{Deserialize, Serialize};
use viewstamped_replication::{Protocol, Service};

/// A write of a value, or a read of all values.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Command {
    pub call: u64,
    pub write: Option<u64>,
}

impl Command {
    /// Returns the command's value in the spec.
    pub fn operation(self) -> u64 {
        self.write.unwrap_or(self.call)
    }
}

#[derive(Default)]
pub struct Journal(Vec<u64>);

impl Protocol for Journal {
    type Request = Command;
    type Prediction = ();
    /// The call, and the result of a read.
    type Reply = (u64, Option<Vec<u64>>);
    type Checkpoint = Vec<u64>;
}

impl From<Vec<u64>> for Journal {
    fn from(values: Vec<u64>) -> Journal {
        Journal(values)
    }
}

impl Service for Journal {
    fn predict(&self, _: &Command) {}

    fn checkpoint(&self) -> Vec<u64> {
        self.0.clone()
    }

    fn invoke(&mut self, command: &Command, (): &()) -> Self::Reply {
        self.0.extend(command.write);
        (
            command.call,
            command.write.is_none().then(|| self.0.clone()),
        )
    }
}
