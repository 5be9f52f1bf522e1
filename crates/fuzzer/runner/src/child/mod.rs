//! Child processes: fuzzing jobs, campaign workers, and tasks that may crash or hang.
//!
//! Every child runs under a `Supervisor`, and reports to it in typed [`Message`]s. The system under
//! test shares a child's standard streams, so no decision depends on what we print there.

pub(crate) mod executions;
mod message;
mod supervisor;
mod task;

pub(crate) use message::Mailbox;
pub use message::{Message, connect, has_parent, send, send_error};
pub use supervisor::messages_of;
pub(crate) use supervisor::{Event, Supervisor, own_command};
pub use task::WATCHED;
pub(crate) use task::{Finished, Task, TaskRunner, run_task};
