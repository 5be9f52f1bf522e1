//! Fuzzes the `omnipaxos` crate.

modelfuzz::fuzz_target!(omnipaxos_target::simulation());
