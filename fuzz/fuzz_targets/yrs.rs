//! Fuzzes the shared array of the `yrs` crate.

modelfuzz::fuzz_target!(yrs_target::simulation());
