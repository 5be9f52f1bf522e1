//! A durable counter in each of three embedded stores, which the tests and the fuzz target share.

mod node;
pub mod stores;

pub use node::{Node, simulation};

/// An error that can leave a thread.
pub type Error = Box<dyn std::error::Error + Send + Sync>;
