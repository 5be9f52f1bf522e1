//! Systems in C, C++, Zig, Go and other languages, behind the C interface in `sdk/c/modelfuzz.h`.
//!
//! A [`Library`] contains the state machines of the nodes and the contents of their disks. It is
//! loaded from a shared object ([`Library::open`]) or linked into the program
//! ([`linked_library!`](crate::linked_library)). [`Foreign`] is a cluster of its nodes. Network,
//! crashes and choices work as in every [`Cluster`].
//!
//! The header documents the interface. If a library writes invalid output, the execution ends with
//! a failure: [`System::check`] returns the error.

mod abi;
mod call;
mod instance;
mod library;
mod node;
mod records;

use std::cell::RefCell;
use std::ffi::CString;
use std::rc::Rc;

pub use abi::{ABI, Accepts, Config, Functions, Opaque, Step, StepKind};
pub use library::{Library, LibraryError};
pub use records::SchemaError;

use super::{Applied, Cluster, Movement, NODES, PendingLinks, System, check_nodes};
use crate::operation::Operations;
use crate::schedule::Choice;
use crate::trace::Trace;
use crate::{CheckError, TargetError};
use instance::{Instance, Plan};
use node::{LibraryNode, SharedInstance};

/// The settings of a cluster inside a library.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The library.
    pub library: Library,
    /// The seed for random numbers that the system draws.
    pub seed: u64,
    /// Names and values of options for the library. They must not contain line breaks or zero
    /// bytes.
    pub options: Vec<(String, String)>,
}

/// A cluster of nodes inside a library, on a simulated network.
pub struct Foreign {
    cluster: Cluster<LibraryNode>,
    instance: SharedInstance,
}

impl Foreign {
    /// Creates a cluster of `nodes` nodes.
    ///
    /// # Errors
    ///
    /// Fails if an option is invalid, if the library cannot create the cluster, or if
    /// [`Cluster::new`] fails.
    pub fn new(nodes: u8, settings: Settings) -> Result<Foreign, TargetError> {
        // Libraries keep their nodes in arrays of a fixed size, so they must not see other numbers.
        check_nodes(nodes, NODES)?;

        let options = option_lines(&settings.options)?;
        let operations = settings.library.declaration().operations();
        let instance = Instance::new(Plan {
            library: settings.library,
            nodes,
            seed: settings.seed,
            options,
        })?;
        let instance = Rc::new(RefCell::new(instance));

        let cluster = Cluster::new(nodes, Rc::clone(&instance))?.with_operations(operations);
        Ok(Foreign { cluster, instance })
    }
}

impl System for Foreign {
    fn nodes(&self) -> u8 {
        self.cluster.nodes()
    }

    fn reset(&mut self, trace: &mut Trace) {
        self.instance.borrow_mut().reset();
        self.cluster.reset(trace);
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        self.cluster.apply(choice, trace)
    }

    fn operations(&self) -> Option<Operations> {
        self.cluster.operations()
    }

    fn setup_error(&self) -> Option<String> {
        self.cluster.setup_error()
    }

    fn pending(&self, links: &mut PendingLinks) {
        self.cluster.pending(links);
    }

    fn check(&mut self) -> Result<(), CheckError> {
        Ok(self.instance.borrow().check()?)
    }

    fn digest(&mut self) -> Option<u64> {
        self.instance.borrow().digest()
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.watch_messages(on);
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.cluster.take_movements()
    }
}

/// Formats options for `mf_config`.
fn option_lines(options: &[(String, String)]) -> Result<CString, TargetError> {
    let mut lines = String::new();
    for (key, value) in options {
        if key.contains(['=', '\n']) || value.contains('\n') {
            return Err(TargetError::Other(format!(
                "invalid option {key:?} = {value:?}: \
                 the name contains `=`, or there is a line break"
            )));
        }
        lines += &format!("{key}={value}\n");
    }

    CString::new(lines).map_err(|_| "an option contains a zero byte".into())
}
