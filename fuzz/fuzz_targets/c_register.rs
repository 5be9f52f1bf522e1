//! The fuzz target of the register in C, the sample of a system behind the C interface.

modelfuzz::fuzz_target!(c_register_target::simulation());
