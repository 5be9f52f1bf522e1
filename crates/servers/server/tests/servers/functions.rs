//! Tests function coverage of unmodified executables.

use modelfuzz_core::system::System;

use crate::assert_contains;
use crate::comparisons::registers;
use crate::workloads::outcomes;

/// Returns those functions of `programs/register.c` that have not run.
fn missed(system: &mut dyn System) -> Vec<String> {
    let mut packages = system.processes().unwrap().function_coverage().packages;
    packages.retain(|package| package.name.ends_with("register.c"));

    packages[0].missed.sort();
    packages[0].missed.clone()
}

#[test]
fn functions_count_once_they_have_run_in_any_execution() {
    let setup = registers("");
    let mut system = setup.start();
    system.processes().unwrap().trace_functions().unwrap();

    outcomes(&setup, &mut *system, "call n1 get");
    assert_eq!(missed(&mut *system), ["copy", "save"]);

    let lcov = system.processes().unwrap().function_coverage().lcov;
    assert_contains(
        &lcov,
        "register.c\nFN:15,address\nFNDA:1,address\nFN:21,save\nFNDA:0,save\n",
    );

    outcomes(
        &setup,
        &mut *system,
        "crash n1 keep\nrestart n1\ncall n1 set",
    );
    outcomes(&setup, &mut *system, "call n1 get");
    assert!(missed(&mut *system).is_empty());
}

#[test]
fn breakpoints_do_not_change_an_execution() {
    let setup = registers("");
    let schedule =
        "call n1 set\ntick n1\ncrash n2 lose\nrestart n2\ncall n2 get\ncall n2 set\ntick n1";

    let mut system = setup.start();
    let plain = outcomes(&setup, &mut *system, schedule);
    assert_eq!(plain.len(), 3);

    system.processes().unwrap().trace_functions().unwrap();
    for _ in 0..2 {
        assert_eq!(outcomes(&setup, &mut *system, schedule), plain);
    }
}
