//! The fuzz target of C-Raft, in C.

modelfuzz::fuzz_target!(c_raft_target::simulation());
