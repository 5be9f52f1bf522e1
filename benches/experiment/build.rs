//! Redirects the systems' coverage counters to this binary, hiding them from libFuzzer.

fn main() {
    for function in ["8bit_counters_init", "pcs_init"] {
        println!("cargo::rustc-link-arg-bins=-Wl,--wrap=__sanitizer_cov_{function}");
    }
}
