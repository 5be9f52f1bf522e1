//! Searches the `early_handover` family.

modelfuzz::fuzz_target!(deep_bugs::early_handover::simulation());
