//! Fuzzes the example register that demonstrates the C interface.

modelfuzz::fuzz_target!(c_register_target::simulation());
