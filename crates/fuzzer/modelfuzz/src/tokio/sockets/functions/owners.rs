//! Detects a node that uses a socket which it has not opened itself.
//!
//! All nodes and executions share the process's statics, so a global connection pool hands one
//! node's sockets to another. Separate processes could not do that, so it is a setup error.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use modelfuzz_core::environment;

use super::Sockets;
use crate::NodeId;

/// The simulated socket that last had each descriptor, in any of the process's tests.
static OWNERS: Mutex<BTreeMap<c_int, Owner>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct Owner {
    node: NodeId,
    life: Weak<()>,
    /// We do not see every `close`, so the descriptor may belong to another file by now.
    file: FileId,
}

/// A device and an inode.
type FileId = (libc::dev_t, libc::ino_t);

impl Owner {
    fn is_running(&self) -> bool {
        self.life.strong_count() > 0
    }

    fn report(&self, user: NodeId, action: &str) {
        let node = self.node;
        let when = if self.is_running() {
            ""
        } else {
            " before a crash or in an earlier execution"
        };

        environment::report_sharing(&format!(
            "{user} {action} a socket that {node} opened{when}"
        ));
    }
}

/// Records that a node has opened a descriptor.
pub(super) fn register(sockets: &Sockets, descriptor: c_int) {
    let owner = Owner {
        node: sockets.node,
        life: Arc::downgrade(&sockets.life),
        file: file_id(descriptor).expect("the descriptor is open"),
    };
    owners().insert(descriptor, owner);
}

/// Reports an error and returns true if a descriptor that the node does not know is a simulated
/// socket.
pub(super) fn refuses_use(sockets: &Sockets, descriptor: c_int) -> bool {
    let Some(owner) = owner_of(descriptor) else {
        return false;
    };
    owner.report(sockets.node, "uses");
    true
}

/// Reports an error if a node closes a running node's socket. Clearing away an old one is harmless.
pub(super) fn check_close(sockets: &Sockets, descriptor: c_int) {
    if let Some(owner) = owner_of(descriptor).filter(Owner::is_running) {
        owner.report(sockets.node, "closes");
    }
}

/// Returns whether a descriptor is a running node's socket.
pub(super) fn is_simulated(descriptor: c_int) -> bool {
    let _real = environment::enter(None);
    owner_of(descriptor).is_some_and(|owner| owner.is_running())
}

fn owner_of(descriptor: c_int) -> Option<Owner> {
    let owner = owners().get(&descriptor)?.clone();
    (file_id(descriptor)? == owner.file).then_some(owner)
}

fn owners() -> MutexGuard<'static, BTreeMap<c_int, Owner>> {
    OWNERS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn file_id(descriptor: c_int) -> Option<FileId> {
    let mut status = MaybeUninit::uninit();

    // SAFETY: `fstat` fills in the structure if it succeeds.
    let status = unsafe {
        (libc::fstat(descriptor, status.as_mut_ptr()) == 0).then(|| status.assume_init())?
    };
    Some((status.st_dev, status.st_ino))
}
