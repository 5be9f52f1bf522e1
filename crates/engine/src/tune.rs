//! Temporary settings for tuning the search.
#![allow(clippy::disallowed_methods)]
macro_rules! t {
    ($name:literal, $default:expr) => {{
        static V: std::sync::LazyLock<usize> = std::sync::LazyLock::new(|| {
            std::env::var(concat!("T_", $name)).map_or($default, |v| v.parse().expect($name))
        });
        *V
    }};
}
