//! Searches the `ack_holes` family.

modelfuzz::fuzz_target!(deep_bugs::ack_holes::simulation());
