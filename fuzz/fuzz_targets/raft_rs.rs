//! Fuzzes the `raft` crate.

modelfuzz::fuzz_target!(raft_rs_target::simulation());
