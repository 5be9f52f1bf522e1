//! The fuzz target of the canary, which tests the fuzzing itself.

modelfuzz::fuzz_target!(canary_target::simulation());
