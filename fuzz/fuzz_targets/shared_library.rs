//! Fuzzes a system in a user-supplied shared library.

modelfuzz::fuzz_target!(modelfuzz_shared_library::SharedLibrary);
