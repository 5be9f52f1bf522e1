//! Sets this crate's optimisation, and exempts it from cargo-fuzz's instrumentation.

fn main() {
    modelfuzz_instrumentation::configure();
}
