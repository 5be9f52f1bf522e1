//! Fuzzes hashicorp/raft, written in Go.

modelfuzz::fuzz_target!(hashicorp_raft_target::simulation());
