//! The callbacks that libFuzzer looks up by symbol name.
//!
//! A macro defines them in the binary. If this library defined them, they would also replace the
//! mutators of an ordinary fuzz target.

pub use crate::driver::test_bytes;
pub use crate::engine::{initialize, mutate};
pub use crate::system_exit::exit_immediately;

/// Defines the functions that libFuzzer calls. A binary that calls [`run`](crate::run) needs them.
#[macro_export]
macro_rules! define_callbacks {
    () => {
        const _: () = {
            use ::std::ffi::{c_int, c_uint, c_void};

            #[unsafe(no_mangle)]
            extern "C" fn LLVMFuzzerInitialize(_: *mut c_void, _: *mut c_void) -> c_int {
                $crate::callbacks::initialize();
                0
            }

            #[unsafe(no_mangle)]
            unsafe extern "C" fn LLVMFuzzerCustomMutator(
                data: *mut u8,
                size: usize,
                max_size: usize,
                seed: c_uint,
            ) -> usize {
                // SAFETY: libFuzzer passes its own buffer.
                unsafe { $crate::callbacks::mutate(data, size, max_size, seed) }
            }

            #[unsafe(no_mangle)]
            extern "C" fn _exit(code: c_int) -> ! {
                $crate::callbacks::exit_immediately(code)
            }

            #[unsafe(no_mangle)]
            extern "C" fn _Exit(code: c_int) -> ! {
                $crate::callbacks::exit_immediately(code)
            }

            // The simulator is generic, so cargo-fuzz traces its comparisons as part of this crate, and only libFuzzer's
            // own mutator has a use for them. These local symbols take the place of its hooks in this object file.
            #[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
            mod comparisons {
                ::std::arch::global_asm!(
                    ".pushsection .text.modelfuzz_comparisons,\"ax\"",
                    ".balign 4",
                    ".irp hook, cmp1, cmp2, cmp4, cmp8, const_cmp1, const_cmp2, const_cmp4, const_cmp8, switch",
                    "__sanitizer_cov_trace_\\hook:",
                    ".endr",
                    "ret",
                    ".popsection",
                );
            }

            // `libfuzzer-sys` refers to this symbol.
            #[unsafe(no_mangle)]
            #[allow(improper_ctypes_definitions, reason = "Rust is on both sides")]
            extern "C" fn rust_fuzzer_test_input(bytes: &[u8]) -> i32 {
                $crate::callbacks::test_bytes(bytes)
            }
        };
    };
}
