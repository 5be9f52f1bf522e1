//! The fuzz target of the small two-phase commit with injected bugs.

modelfuzz::fuzz_target!(two_phase_commit_target::simulation());
