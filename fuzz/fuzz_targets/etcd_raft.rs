//! The fuzz target of etcd's raft, in Go.

modelfuzz::fuzz_target!(etcd_raft_target::simulation());
