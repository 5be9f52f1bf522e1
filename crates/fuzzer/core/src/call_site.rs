//! Reduces a stack trace to the frames that show where a node made a call.

use std::backtrace::Backtrace;

const MAX_FRAMES: usize = 12;

/// Prefixes of the functions that surround every call.
const HIDDEN: [&str; 9] = [
    "std::",
    "core::",
    "alloc::",
    "__rust",
    "mio::",
    "tokio::runtime::",
    "tokio::task::coop::",
    "modelfuzz::",
    "modelfuzz_",
];

struct Frame<'a> {
    function: &'a str,
    /// The file, line and column. Empty without debug information.
    location: &'a str,
}

impl Frame<'_> {
    fn is_hidden(&self) -> bool {
        let function = self.function.trim_start_matches('<');
        let is_libc = !function.contains("::") && !self.location.contains(".rs:");
        let is_interposed = self.location.contains("src/replaced/mod.rs:");

        is_libc
            || is_interposed
            || self.location.starts_with("/rustc/")
            || HIDDEN.iter().any(|prefix| function.starts_with(prefix))
    }

    /// Returns the frame's package, if Cargo downloaded it.
    fn dependency(&self) -> Option<&str> {
        let (_, path) = self.location.split_once("/registry/src/")?;
        path.split('/').nth(1)
    }
}

/// Returns one line per relevant frame, innermost first.
pub(crate) fn describe(stack: &Backtrace) -> String {
    // Stable Rust exposes the frames only as text.
    shorten(&stack.to_string())
}

fn shorten(stack: &str) -> String {
    let mut frames = parse(stack);
    frames.retain(|frame| !frame.is_hidden());

    // Keep only a dependency's entry point, so that its internals do not crowd out the caller.
    frames.reverse();
    frames.dedup_by(|inner, outer| {
        inner.dependency().is_some() && inner.dependency() == outer.dependency()
    });

    let mut text = String::new();
    for Frame { function, location } in frames.iter().rev().take(MAX_FRAMES) {
        text += &format!("  in {}", function.trim_end_matches("::{{closure}}"));
        if !location.is_empty() {
            text += &format!(" at {location}");
        }
        text.push('\n');
    }

    if frames.iter().all(|frame| frame.location.is_empty()) {
        text += "note: source locations require `debug = true` in the Cargo profile\n";
    }
    text
}

fn parse(stack: &str) -> Vec<Frame<'_>> {
    let mut frames: Vec<Frame<'_>> = Vec::new();
    for line in stack.lines().map(str::trim) {
        if let Some(location) = line.strip_prefix("at ")
            && let Some(frame) = frames.last_mut()
        {
            frame.location = location;
        } else {
            let function = line.split_once(": ").map_or(line, |(_, name)| name);
            frames.push(Frame {
                function,
                location: "",
            });
        }
    }
    frames
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_caller_and_the_entry_points_of_dependencies_remain() {
        let stack = "0: open64
                 at /modelfuzz/src/replaced/mod.rs:32:9
              1: std::fs::File::create
              2: db::file::open
                 at /registry/src/index/db-1.0.0/src/file.rs:1:2
              3: db::create
                 at /registry/src/index/db-1.0.0/src/lib.rs:3:4
              4: kv::start::{{closure}}
                 at ./src/lib.rs:5:6
              5: <modelfuzz_simulator::Cluster<N> as System>::reset
              6: start_thread
                 at ./nptl/pthread_create.c:442:8";

        assert_eq!(
            shorten(stack),
            "  in db::create at /registry/src/index/db-1.0.0/src/lib.rs:3:4\n  \
               in kv::start at ./src/lib.rs:5:6\n"
        );
    }
}
