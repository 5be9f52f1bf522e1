//! The fuzz target of the async-raft crate.

modelfuzz::fuzz_target!(async_raft_target::simulation());
