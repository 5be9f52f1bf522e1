//! The fuzz target of early versions of the raft crate.

modelfuzz::fuzz_target!(raft_early_target::simulation());
