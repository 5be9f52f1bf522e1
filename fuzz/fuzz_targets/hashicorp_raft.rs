//! The fuzz target of hashicorp/raft, in Go.

modelfuzz::fuzz_target!(hashicorp_raft_target::simulation());
