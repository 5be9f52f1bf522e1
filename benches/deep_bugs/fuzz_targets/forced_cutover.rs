//! Searches the `forced_cutover` family.

modelfuzz::fuzz_target!(deep_bugs::forced_cutover::simulation());
