//! Reads corpora for tests, fuzz runs and subcommands.
//!
//! [`list`] finds a directory's files, a [`Reader`] turns each into a schedule with the setup that it asks for, and a
//! [`Replayer`] runs that. A schedule runs whole, with its header and its stable phase, or the verdict names it among the
//! [`Unchecked`] files.

mod header;
mod listing;
mod names;
mod reader;
mod replayer;
mod unchecked;

pub use listing::{Entry, list};
pub use names::{Rank, selected_name};
pub use reader::{Contents, File, ReadError, Reader, is_schedule};
pub use replayer::Replayer;
pub use unchecked::Unchecked;
