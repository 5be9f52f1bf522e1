//! libFuzzer treats the deepest stack as a feature, and that stack is usually the evaluator's.

/// Hides the depth of the last execution.
pub(crate) fn hide() {
    // Stable Rust cannot refer to a C thread-local variable.
    #[cfg(all(target_arch = "x86_64", any(fuzzing, test)))]
    // SAFETY: libFuzzer defines the variable as a pointer-sized integer, and resets it before
    // each execution.
    unsafe {
        std::arch::asm!(
            "mov {offset}, qword ptr [rip + __sancov_lowest_stack@GOTTPOFF]",
            "mov qword ptr fs:[{offset}], 0",
            offset = out(reg) _,
            options(nostack, preserves_flags),
        );
    }
}
