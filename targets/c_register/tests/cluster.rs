//! Tests of simulated clusters.

use c_register_target::CRegister;
use modelfuzz_adapter::cluster::foreign::{Foreign, Settings};
use modelfuzz_adapter::{Target, TargetError, linked_library};
use modelfuzz_testkit::{check_determinism, check_sizes};

#[test]
fn the_system_is_deterministic() {
    check_determinism(&CRegister, &CRegister.defaults());
}

#[test]
fn small_and_large_clusters_work() {
    check_sizes(&CRegister, &[], 2..=16);
}

/// Libraries keep their nodes in arrays, which `mf_create` would overflow.
#[test]
fn a_library_is_not_asked_for_too_many_nodes() {
    // `mf_create` refuses this option, so a call would give another error.
    let settings = Settings {
        library: linked_library!().unwrap(),
        seed: 0,
        options: vec![("bug".to_owned(), "unknown".to_owned())],
    };

    let error = Foreign::new(17, settings).err().unwrap();
    assert!(matches!(error, TargetError::Nodes { .. }), "{error}");
}
