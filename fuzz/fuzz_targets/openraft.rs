//! Fuzzes the `openraft` crate.

modelfuzz::fuzz_target!(openraft_target::simulation());
