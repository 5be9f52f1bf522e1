//! Prints executions for people and for other tools.
//!
//! A [`Recording`] observes an execution. Together with the failure it becomes an [`Explanation`],
//! which each format prints in its own file.

mod explanation;
mod html;
mod mermaid;
mod ndjson;
mod plot;
mod recording;
mod shiviz;
mod text;
mod trace_spec;

pub use explanation::{Explanation, Subject};
pub use html::html;
pub use mermaid::mermaid;
pub use ndjson::{VERSION as NDJSON_VERSION, ndjson};
pub use plot::{Curve, Plot};
pub use recording::{End, Message, RecordedEvent, Recording, SpecStep, Step};
pub use shiviz::shiviz;
pub use text::{itf, text};
pub use trace_spec::{MODULE as TRACE_MODULE, TraceSpecError, trace_spec};
