//! Fuzzes RedisRaft's C library.

modelfuzz::fuzz_target!(redis_raft_target::simulation());
