//! Cargo accepts the manifest's `links` key only if the package has a build script.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
