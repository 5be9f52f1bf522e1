//! Fuzzes Malachite's consensus driver.

modelfuzz::fuzz_target!(malachite_target::simulation());
