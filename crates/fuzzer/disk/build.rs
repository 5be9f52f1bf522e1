//! Sets this crate's optimisation, and exempts it from cargo-fuzz's instrumentation, and tells the loader's build script where the sources are.

fn main() {
    modelfuzz_instrumentation::configure();
    println!("cargo::metadata=sources={}/src", env!("CARGO_MANIFEST_DIR"));
}
