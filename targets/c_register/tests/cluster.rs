//! Tests of simulated clusters.

use c_register_target::CRegister;
use modelfuzz_adapter::Target;
use modelfuzz_testkit::check_determinism;

#[test]
fn the_system_is_deterministic() {
    check_determinism(&CRegister, &CRegister.defaults());
}
