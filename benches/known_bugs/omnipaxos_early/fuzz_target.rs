//! The fuzz target of early versions of the omnipaxos crate.

modelfuzz::fuzz_target!(omnipaxos_early_target::simulation());
