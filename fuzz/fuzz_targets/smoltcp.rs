//! Fuzzes the TCP of the `smoltcp` crate.

modelfuzz::fuzz_target!(smoltcp_target::simulation());
