//! Compiles the system with the C interface.

fn main() {
    println!("cargo:rerun-if-changed=register.c");
    println!("cargo:rerun-if-changed=../../../sdk/c/modelfuzz.h");

    cc::Build::new()
        .file("register.c")
        .include("../../../sdk/c")
        .warnings(true)
        .extra_warnings(true)
        .compile("c_register");
}
