//! Searches the `last_task` family.

modelfuzz::fuzz_target!(deep_bugs::last_task::simulation());
