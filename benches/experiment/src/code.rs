//! Code coverage of the system under test. The Rust and Go compilers count edges, not lines.

use std::ops::Range;
use std::sync::Mutex;

/// Each instrumented module's counter addresses.
static MODULES: Mutex<Vec<Range<usize>>> = Mutex::new(Vec::new());

/// Registers a module's counters. `build.rs` has the linker redirect calls here.
#[unsafe(no_mangle)]
extern "C" fn __wrap___sanitizer_cov_8bit_counters_init(start: *mut u8, end: *mut u8) {
    let counters = start.expose_provenance()..end.expose_provenance();

    let mut modules = MODULES.lock().expect("no code panics with this lock");
    if !modules.contains(&counters) {
        modules.push(counters);
    }
}

#[unsafe(no_mangle)]
extern "C" fn __wrap___sanitizer_cov_pcs_init(_: *const usize, _: *const usize) {}

/// Returns the numbers of the edges that ran since the last call.
pub fn take_edges() -> Vec<u64> {
    let modules = MODULES.lock().expect("no code panics with this lock");

    let mut edges = Vec::new();
    for (number, address) in (0..).zip(modules.iter().cloned().flatten()) {
        let counter = std::ptr::with_exposed_provenance_mut::<u8>(address);

        // SAFETY: the counters are static bytes, and the system is not running.
        if unsafe { counter.replace(0) } > 0 {
            edges.push(number);
        }
    }
    edges
}
