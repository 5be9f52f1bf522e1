//! A gRPC client without sockets, threads or timers, for the workloads of cluster files.
//!
//! A request is a method and a message in protobuf's text format:
//!
//! ```text
//! etcdserverpb.KV/Put key: "a" value: "b"
//! ```
//!
//! [`Services`] knows the methods and their messages. A [`Connection`] turns requests into bytes and
//! bytes into replies. It is plain data, so a snapshot of a cluster can include open connections,
//! which rules out the usual asynchronous clients.

mod connection;
mod descriptors;
mod error;
mod messages;
#[cfg(test)]
mod tests;

pub use connection::{Connection, Reply};
pub use descriptors::Services;
pub use error::{CallError, DescriptorError, RequestError, Status};
pub use prost_reflect as reflect;
