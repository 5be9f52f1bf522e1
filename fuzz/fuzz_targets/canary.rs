//! Fuzzes the canary, which tests the fuzzer itself.

modelfuzz::fuzz_target!(canary_target::simulation());
