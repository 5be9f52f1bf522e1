//! Tests of simulated clusters.

use c_register_target::simulation;
use modelfuzz::{Options, TargetError, linked_library};
use modelfuzz_simulator::foreign::ForeignCode;
use modelfuzz_testkit::{check_determinism, check_sizes, options};

#[test]
fn the_system_is_deterministic() {
    check_determinism(&simulation(), &options(&simulation(), &[]));
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&simulation(), &[], 2..=16);
}

/// Libraries keep their nodes in arrays, which `mf_create` would overflow.
#[test]
fn a_library_is_not_asked_for_too_many_nodes() {
    // `mf_create` refuses this option, so a call would give another error.
    let library = linked_library!().unwrap().with_option("bug", "unknown");
    let mut options = Options::default();
    options.nodes = 17;

    let error = library.start(&options).err().unwrap();
    assert!(matches!(error, TargetError::Nodes { .. }), "{error}");
}

#[test]
fn a_linked_library_gets_the_handler_for_its_assertions() {
    unsafe extern "C" {
        safe static mf_assertion_handler: std::sync::atomic::AtomicUsize;
    }

    linked_library!().unwrap();
    assert_ne!(
        mf_assertion_handler.load(std::sync::atomic::Ordering::Relaxed),
        0
    );
}
