//! Fuzzes the C-Raft library.

modelfuzz::fuzz_target!(c_raft_target::simulation());
