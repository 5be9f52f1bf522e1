//! Checks the logs of running systems against a TLA+ spec.
//!
//! A line's event must be a step of the action with the same name, and any variables that it logs
//! must match the spec state. For a line without an event, the steps are inferred.
//!
//! ```
//! use modelfuzz_spec::Spec;
//! use modelfuzz_tla::loader::Memory;
//! use modelfuzz_validate::{Log, LogFormat, Settings, Validator, Verdict};
//!
//! let module = r"
//! ---- MODULE Lock ----
//! EXTENDS Naturals
//! VARIABLE holder
//! Init == holder = 0
//! Acquire(client) == holder = 0 /\ holder' = client
//! Release(client) == holder = client /\ holder' = 0
//! Next == \E client \in 1..2 : Acquire(client) \/ Release(client)
//! ====";
//! let files = [("Lock.tla", module), ("Lock.cfg", "INIT Init NEXT Next")];
//! let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
//! let spec = Spec::load(&Memory::new(files.to_vec()), "Lock.tla", "Lock.cfg")?;
//!
//! let log = r#"{"event": "Acquire", "client": 1, "holder": 1}
//! {"event": "Acquire", "client": 2}"#;
//! let format = LogFormat::default();
//! let mut validator = Validator::new(spec, &format, Settings::default())?;
//! let log = Log { name: "lock.log".to_owned(), text: Box::new(log.as_bytes()) };
//! let report = validator.check(vec![log], None, &mut |_| ());
//!
//! let Verdict::Rejected(rejection) = report.verdict else { panic!("{report:?}") };
//! assert_eq!(rejection.line, 2);
//! assert_eq!(rejection.signature, "conformance: Acquire needs holder = 0");
//! # Ok::<(), modelfuzz_spec::LoadError>(())
//! ```

mod causal;
mod decimal;
mod depth_first;
mod entry;
mod event_reader;
mod fields;
mod format;
mod history;
mod itf;
mod json;
mod lines;
mod names;
mod near_misses;
mod report;
mod source;
#[cfg(test)]
mod tests;
mod time;
mod trace_spec;
mod tracing;
mod validator;
mod values;

pub use event_reader::EventReader;
pub use format::{FormatError, LogFormat};
pub use history::{HistorySettings, HistoryValidator};
pub use itf::{DEFAULT_ITF_LIMIT, check_itf};
pub use json::{from_json, quote_inexact_numbers};
pub use lines::{InputError, LineError};
pub use report::{AcceptedLine, LogReport, Outcomes, Rejection, Verdict};
pub use trace_spec::check_log;
pub use validator::{Log, Order, Settings, Validator};
