//! Fuzzes a small Raft implementation with injectable bugs.

modelfuzz::fuzz_target!(micro_raft_target::simulation());
