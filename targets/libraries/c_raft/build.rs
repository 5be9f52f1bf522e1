//! Compiles the adapter if C-Raft is installed, and sets `cfg(libraft)`.

#![allow(
    clippy::disallowed_methods,
    reason = "a build script asks the C compiler"
)]

const SOURCES: [&str; 7] = [
    "../../../specs/raft/c/disk.c",
    "../../../specs/raft/c/messages.c",
    "../../../specs/raft/c/report.c",
    "../../../specs/raft/c/schema.c",
    "c/io.c",
    "c/node.c",
    "c/system.c",
];

fn main() {
    println!("cargo:rerun-if-changed=c");
    println!("cargo:rerun-if-changed=../../../specs/raft/c");
    println!("cargo:rerun-if-changed=../../../sdk/c/modelfuzz.h");
    println!("cargo:rustc-check-cfg=cfg(libraft)");

    match has_library() {
        Ok(true) => {
            cc::Build::new()
                .files(SOURCES)
                .includes(["../../../sdk/c", "../../../specs/raft/c"])
                .warnings(true)
                .extra_warnings(true)
                .compile("c_raft");
            println!("cargo:rustc-cfg=libraft");
            println!("cargo:rustc-link-lib=raft");
        }
        Ok(false) => leave_out("C-Raft is not installed (Debian: libraft-dev)"),
        Err(error) => leave_out(&format!("the C compiler cannot be run: {error}")),
    }
}

/// Prints the reason why the system is missing. The missing file makes cargo run this script again
/// in the next build.
fn leave_out(why: &str) {
    println!("cargo:warning=skipping c_raft: {why}");
    println!("cargo:rerun-if-changed=/usr/include/raft.h");
}

/// Returns whether the C compiler finds C-Raft's headers. Other libraries also have a `raft.h`, but
/// without this type.
fn has_library() -> Result<bool, std::io::Error> {
    let compiler = cc::Build::new().get_compiler();
    let out = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    let (probe, object) = (format!("{out}/probe.c"), format!("{out}/probe.o"));
    std::fs::write(
        &probe,
        "#include <raft.h>\nint probe(struct raft_io *io) { return io->version; }\n",
    )?;

    let output = compiler
        .to_command()
        .args(["-c", "-o", &object, &probe])
        .output()?;
    Ok(output.status.success())
}
