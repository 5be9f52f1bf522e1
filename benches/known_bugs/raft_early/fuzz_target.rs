//! The fuzz target for early versions of the `raft` crate.

modelfuzz::fuzz_target!(raft_early_target::simulation());
