//! Fuzzes the `chitchat` crate.

modelfuzz::fuzz_target!(chitchat_target::simulation());
