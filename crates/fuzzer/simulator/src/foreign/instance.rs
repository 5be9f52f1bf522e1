//! A safe wrapper around a cluster inside a library.

use std::collections::BTreeSet;
use std::ffi::{CStr, CString, c_char};
use std::ptr;

use super::abi::{Config, Functions, NodeStep, Opaque, StepKind};
use super::library::Library;
use super::records::{Reader, Record};
use modelfuzz_core::node::NodeId;
use modelfuzz_core::trace::Value;

/// The arguments for creating a cluster.
#[derive(Clone, Debug)]
pub(super) struct Plan {
    pub(super) library: Library,
    pub(super) nodes: u8,
    pub(super) seed: u64,
    pub(super) options: CString,
}

/// A cluster inside a library.
#[derive(Debug)]
pub(super) struct Instance {
    plan: Plan,
    /// The result of `mf_create`. It is never null.
    system: *mut Opaque,
    /// A fatal error, which stops the cluster until the next reset.
    error: Option<String>,
    /// Whether the cluster has taken a step since its last reset.
    is_used: bool,
    /// The nodes that have reported their state since then.
    reporting_nodes: BTreeSet<NodeId>,
}

impl Instance {
    /// Creates a cluster.
    pub(super) fn new(plan: Plan) -> Result<Instance, String> {
        let system = create(&plan)?;
        Ok(Instance {
            plan,
            system,
            error: None,
            is_used: false,
            reporting_nodes: BTreeSet::new(),
        })
    }

    fn functions(&self) -> &Functions {
        &self.plan.library.functions
    }

    /// Resets the cluster to its initial state. If the cluster has failed, it is replaced by a new
    /// one.
    pub(super) fn reset(&mut self) {
        self.reporting_nodes.clear();

        if self.error.is_none() {
            if std::mem::take(&mut self.is_used) {
                // SAFETY: `system` is a valid cluster of this library.
                unsafe { (self.functions().mf_reset)(self.system) };
            }
            return;
        }

        // If creation fails, keep the old cluster so that `system` remains valid.
        match create(&self.plan) {
            Ok(system) => {
                // SAFETY: `system` is a valid cluster of this library and is not used again.
                unsafe { (self.functions().mf_destroy)(self.system) };
                self.system = system;
                self.error = None;
            }
            Err(message) => self.error = Some(message),
        }
    }

    /// Applies a step and calls `each` for every record that the library writes.
    pub(super) fn step(&mut self, step: &NodeStep, mut each: impl FnMut(Record<'_>)) {
        // A failed cluster takes no more steps. `check` reports its error.
        if self.error.is_some() {
            return;
        }
        self.is_used = true;

        // SAFETY: `system` is valid; `step` points to one step, and the bytes of its message
        // outlive the call.
        let failed = unsafe { (self.functions().mf_apply)(self.system, step, 1) } != 0;

        // Read the records even if the step failed, because they explain the failure.
        let mut has_state = false;
        let read = self.read_records(NodeId(step.node), |record| {
            has_state |= matches!(record, Record::State(_));
            each(record);
        });

        if let Err(message) = read {
            self.error = Some(format!("invalid output from the library: {message}"));
        } else if failed {
            // SAFETY: `system` is valid; the string is read before any other call.
            let message = unsafe { text((self.functions().mf_error)(self.system)) };
            let no_message = "mf_apply failed, but mf_error returned NULL";
            self.error = Some(message.unwrap_or_else(|| no_message.to_owned()));
        } else {
            self.check_state_report(step, has_state);
        }
    }

    /// Validates the records from `node`'s last step, and passes them to `each`.
    fn read_records(
        &mut self,
        node: NodeId,
        mut each: impl FnMut(Record<'_>),
    ) -> Result<(), String> {
        let mut length = 0;
        // SAFETY: `system` is valid, `length` is written by the call.
        let at = unsafe { (self.functions().mf_take)(self.system, &raw mut length) };
        // SAFETY: the words stay valid until the next call into the library, and are read before
        // then.
        let words = unsafe { words(at, length) }?;

        let mut reader = Reader::new(words, &self.plan.library.names);
        while !reader.is_empty() {
            let (about, record) = reader.record()?;
            if about != node {
                return Err(format!("a step on {node} wrote a record for {about}"));
            }
            if let Record::Send { to, .. } = &record
                && (*to == node || to.0 >= self.plan.nodes)
            {
                return Err(format!(
                    "{node} sends a message to {to}: expected another node from n1 to n{}",
                    self.plan.nodes
                ));
            }

            each(record);
        }
        Ok(())
    }

    /// Rejects a node that has stopped reporting its state. The spec would accept its old state as a
    /// stuttering step, whatever the node has done.
    fn check_state_report(&mut self, step: &NodeStep, has_state: bool) {
        let node = NodeId(step.node);
        if has_state {
            self.reporting_nodes.insert(node);
        } else if step.kind != StepKind::Crash && self.reporting_nodes.contains(&node) {
            let kind = format!("{:?}", step.kind).to_uppercase();
            self.error = Some(format!(
                "invalid output from the library: an MF_{kind} step reports no state\n\
                 help: {node} has called `mf_state` before, so it must do so in every step except MF_CRASH"
            ));
        }
    }

    /// Returns whether a running node accepts a tick now.
    pub(super) fn accepts_tick(&self, node: NodeId) -> bool {
        // SAFETY: `system` is valid.
        self.error.is_none()
            && unsafe { (self.functions().mf_accepts_tick)(self.system, node.0) } != 0
    }

    /// Returns whether a running node currently accepts calls to an operation.
    pub(super) fn accepts_call(&self, node: NodeId, operation: &str) -> bool {
        if self.error.is_some() {
            return false;
        }

        let operation = CString::new(operation).expect("names have no NUL bytes");
        let accepts = self.functions().mf_accepts_call;
        // SAFETY: `system` is valid, and the name outlives the call.
        unsafe { accepts(self.system, node.0, operation.as_ptr()) != 0 }
    }

    /// Returns a message as it appears in events.
    pub(super) fn describe(&self, message: &[u64], bytes: u32) -> Value {
        let mut length = 0;
        let describe = self.functions().mf_describe;
        // SAFETY: `system` is valid; the message is at least `bytes` long and outlives the call,
        // which writes `length`.
        let at = unsafe { describe(self.system, message.as_ptr().cast(), bytes, &raw mut length) };
        // SAFETY: the words stay valid until the next call into the library, and are read before
        // then.
        let words = unsafe { words(at, length) };

        // A library does not have to describe its messages.
        match words.and_then(|words| Reader::new(words, &self.plan.library.names).value(0)) {
            Ok(value) => value,
            Err(_) => Value::Str(format!("{bytes} bytes").into()),
        }
    }

    /// Returns a hash of the complete state, if the library supports it.
    pub(super) fn digest(&self) -> Option<u64> {
        // SAFETY: `system` is valid.
        let digest = unsafe { (self.functions().mf_digest)(self.system) };

        // A library without this feature returns 0.
        if digest == 0 || self.error.is_some() {
            return None;
        }
        Some(digest)
    }

    /// Returns the cluster's error, if any.
    pub(super) fn check(&self) -> Result<(), String> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }

        // SAFETY: `system` is valid; the string is read before any other call.
        match unsafe { text((self.functions().mf_check)(self.system)) } {
            Some(message) => Err(message),
            None => Ok(()),
        }
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        // SAFETY: `system` is valid and is not used again.
        unsafe { (self.functions().mf_destroy)(self.system) };
    }
}

fn create(plan: &Plan) -> Result<*mut Opaque, String> {
    let config = Config {
        size: size_of::<Config>() as u32,
        nodes: u32::from(plan.nodes),
        seed: plan.seed,
        options: plan.options.as_ptr(),
    };

    // SAFETY: `config` and its options string outlive the call.
    let system = unsafe { (plan.library.functions.mf_create)(&raw const config) };
    if !system.is_null() {
        return Ok(system);
    }

    // SAFETY: `mf_error` accepts NULL after `mf_create` fails. The string is read before any other
    // call.
    let message = unsafe { text((plan.library.functions.mf_error)(ptr::null_mut())) };
    Err(message
        .unwrap_or_else(|| "mf_create returned NULL, but mf_error has no message".to_owned()))
}

/// Copies a C string from the library. Returns `None` for a null pointer.
///
/// # Safety
///
/// The pointer must be null, or point to a NUL-terminated string that stays valid during the call.
unsafe fn text(at: *const c_char) -> Option<String> {
    if at.is_null() {
        return None;
    }

    // SAFETY: the pointer is not null, so the caller guarantees a valid string.
    let text = unsafe { CStr::from_ptr(at) };
    Some(text.to_string_lossy().into_owned())
}

/// Returns a slice of words that the library wrote.
///
/// # Safety
///
/// The pointer must point to `length` words, which stay valid as long as the result is used.
unsafe fn words<'a>(at: *const u64, length: usize) -> Result<&'a [u64], String> {
    if length == 0 {
        return Ok(&[]);
    }
    if at.is_null() || !at.is_aligned() {
        return Err(format!("{length} words at an invalid address"));
    }

    // SAFETY: the caller guarantees the length. The address is aligned and not null.
    Ok(unsafe { std::slice::from_raw_parts(at, length) })
}
