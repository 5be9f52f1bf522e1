//! The fuzz target of a system in a shared library that the user names.

modelfuzz::fuzz_target!(modelfuzz_shared_library::SharedLibrary);
