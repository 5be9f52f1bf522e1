// This file is appended to the library's lib.rs.

/// Prints a canary's name the first time that its condition holds. Returns whether it holds.
#[doc(hidden)]
#[macro_export]
macro_rules! canary {
    ($name:literal, $condition:expr) => {{
        static MODELFUZZ_FIRST: std::sync::Once = std::sync::Once::new();

        let holds: bool = $condition;
        if holds {
            MODELFUZZ_FIRST.call_once(|| eprintln!("canary: {}", $name));
        }
        holds
    }};
}

/// Takes the place of a historical bug's `BUG`. The faulty branch is never taken.
#[doc(hidden)]
#[macro_export]
macro_rules! known_bug {
    ($name:literal, $condition:expr) => {
        ($crate::canaries::apart(
            #[inline(always)]
            || $crate::canary!($name, $condition),
        ) && false)
    };
}

#[doc(hidden)]
pub mod canaries {
    /// Tests a condition in a function of its own, whose edge coverage can be hidden.
    #[inline(never)]
    pub fn apart(condition: impl FnOnce() -> bool) -> bool {
        condition()
    }
}
