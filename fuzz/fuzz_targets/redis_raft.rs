//! The fuzz target of RedisRaft's library, in C.

modelfuzz::fuzz_target!(redis_raft_target::simulation());
