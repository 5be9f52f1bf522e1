//! Systems in C, C++, Zig, Go and other languages, behind the C interface in `sdk/c/modelfuzz.h`.
//!
//! A [`Library`] holds the nodes' state machines and disk contents. It is either loaded from a
//! shared object ([`Library::open`]) or linked into the binary
//! ([`linked_library!`](crate::linked_library)). The network, crashes and choices work as in any
//! other [`Cluster`].
//!
//! The header documents the interface. If a library writes invalid output, the execution ends with
//! a failure: [`System::check`] returns the error.

mod abi;
mod assertions;
mod call;
mod instance;
mod library;
mod node;
mod records;

use std::cell::RefCell;
use std::ffi::CString;
use std::rc::Rc;

pub use abi::{ABI, Config, Functions, NodeStep, Opaque, StepKind};
pub use assertions::{AssertionHandler, connect_assertions};
pub use library::{Library, LibraryError};
pub use records::SchemaError;

use super::{Cluster, Faults, NODES, Start, check_nodes};
use instance::{Instance, Plan};
use modelfuzz_assert::recording::{self, Claim, Recorder};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::obligation::Obligation;
use modelfuzz_core::operation::Declaration;
use modelfuzz_core::schedule::{Choice, ChoiceKind};
use modelfuzz_core::system::{Applied, Controllable, Movement, PendingLinks, Status, System};
use modelfuzz_core::trace::Trace;
use modelfuzz_core::{CheckError, Options, Profile, Runtime, TargetError};
use node::{LibraryNode, SharedInstance};

/// Node code written in a language other than Rust: a [`Library`] or a Go program.
///
/// This trait is not meant to be implemented outside modelfuzz.
pub trait ForeignCode {
    /// How the nodes run.
    #[doc(hidden)]
    const RUNTIME: Runtime;

    /// The choice kinds that never affect nodes of this type.
    #[doc(hidden)]
    const UNUSED: &[ChoiceKind];

    /// This language's name for `Node::accepts_call`.
    #[doc(hidden)]
    const CALL_FILTER: &str;

    /// Returns the operations and the API spec that the code declares.
    ///
    /// # Errors
    ///
    /// Fails if running the code fails or its declaration is invalid.
    #[doc(hidden)]
    fn declaration(&self) -> Result<Declaration, TargetError>;

    /// Starts a cluster that supports the declared operations.
    ///
    /// # Errors
    ///
    /// Fails if the nodes cannot start with these options.
    #[doc(hidden)]
    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError>;
}

impl ForeignCode for Library {
    const RUNTIME: Runtime = Runtime::Native;
    const UNUSED: &[ChoiceKind] = &[];
    const CALL_FILTER: &str = "mf_accepts_call";

    fn declaration(&self) -> Result<Declaration, TargetError> {
        Ok(self.declaration.clone())
    }

    fn start(&self, options: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(Foreign::new(options.nodes, self)?))
    }
}

/// A cluster of nodes inside a library, on a simulated network.
struct Foreign {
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
    fn new(nodes: u8, library: &Library) -> Result<Foreign, TargetError> {
        // Libraries keep their nodes in fixed-size arrays, so validate the size before they see it.
        check_nodes(nodes, NODES)?;

        let options = option_lines(&library.options)?;
        let operations = library.declaration.operations();

        let plan = Plan {
            library: library.clone(),
            nodes,
            seed: library.seed,
            options,
        };

        // A fuzz run never destroys its cluster, so try that once now.
        let trial = checking_assertions("mf_create", || Instance::new(plan.clone()))??;
        checking_assertions("mf_destroy", || drop(trial))?;

        let instance = checking_assertions("mf_create", || Instance::new(plan))??;
        let instance = Rc::new(RefCell::new(instance));

        let shared = Rc::clone(&instance);
        let start: Start<_> = Rc::new(move |cx| LibraryNode::start(&shared, cx));
        let mut cluster = Cluster::new(nodes, start, LibraryNode::hooks())?
            .with_operations(operations)
            .with_faults(Faults::foreign(library.declaration.has_slow_disks));
        cluster.reset(&mut Trace::new());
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

    fn stop(&mut self) {
        self.instance.borrow_mut().reset();
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        self.cluster.apply(choice, trace)
    }

    fn obligations(&self, profile: &Profile) -> Vec<(Obligation, bool)> {
        self.cluster.obligations(profile)
    }

    fn setup_error(&self) -> Option<String> {
        self.cluster.setup_error()
    }

    fn status(&self) -> Status {
        self.cluster.status()
    }

    fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        self.cluster.accepts_call(node, operation)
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

    fn report_calls(&mut self, operations: &[&'static str]) {
        self.cluster.report_calls(operations);
    }

    fn keep_past_messages(&mut self, on: bool) {
        self.cluster.keep_past_messages(on);
    }

    fn watch_messages(&mut self, on: bool) {
        self.cluster.watch_messages(on);
    }

    fn controllable(&mut self) -> Option<&mut dyn Controllable> {
        self.cluster.controllable()
    }

    fn take_movements(&mut self) -> Vec<Movement> {
        self.cluster.take_movements()
    }
}

/// Calls a library function while no execution is running that could report its assertions.
fn checking_assertions<T>(function: &str, call: impl FnOnce() -> T) -> Result<T, String> {
    let assertions = Recorder::start();
    recording::clear();
    let result = call();

    let mut outcomes = assertions.take().into_iter();
    match outcomes.find(|it| !it.holds && it.claim != Claim::Sometimes) {
        Some(failed) => Err(format!(
            "the assertion {:?} failed in {function}",
            failed.name
        )),
        None => Ok(result),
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

    CString::new(lines).map_err(|_| "an option contains a NUL byte".into())
}
