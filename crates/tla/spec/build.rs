//! Exempts this crate from cargo-fuzz's instrumentation.

fn main() {
    modelfuzz_instrumentation::configure();
}
