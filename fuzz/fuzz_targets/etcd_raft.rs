//! Fuzzes etcd's Raft library, written in Go.

modelfuzz::fuzz_target!(etcd_raft_target::simulation());
