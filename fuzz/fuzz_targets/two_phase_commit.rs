//! Fuzzes a small two-phase commit implementation with injectable bugs.

modelfuzz::fuzz_target!(two_phase_commit_target::simulation());
