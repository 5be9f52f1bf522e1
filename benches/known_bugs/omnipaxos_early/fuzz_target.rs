//! The fuzz target for early omnipaxos versions.

modelfuzz::fuzz_target!(omnipaxos_early_target::simulation());
