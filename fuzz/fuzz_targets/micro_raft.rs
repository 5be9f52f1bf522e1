//! The fuzz target of the small Raft with injected bugs.

modelfuzz::fuzz_target!(micro_raft_target::simulation());
