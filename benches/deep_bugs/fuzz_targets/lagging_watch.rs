//! Searches the `lagging_watch` family.

modelfuzz::fuzz_target!(deep_bugs::lagging_watch::simulation());
