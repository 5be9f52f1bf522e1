//! Failures, including those that only a running system can have: panics and its own checks.

use std::panic::PanicHookInfo;

use modelfuzz_core::{RUNNING_NODE, without_numbers};

pub use modelfuzz_conformance::failure::*;

/// Converts a panic to a failure. The signature omits the file's directory so that it is the same
/// on every machine, and replaces numbers in the message with `#` because one assertion can fail
/// with many values.
pub fn panicked(info: &PanicHookInfo<'_>) -> Failure {
    // A formatted message is a `String`, and a literal message is a `&str`.
    let payload = info.payload();
    let message = payload
        .downcast_ref::<String>()
        .map(String::as_str)
        .or(payload.downcast_ref::<&str>().copied());
    let message = message.unwrap_or("the panic has no message");

    let place = info.location().map(|at| (at.file(), at.line()));
    let signature = Signature {
        oracle: CRASH,
        detail: panic_signature(message, place),
    };

    let place = place.map_or_else(String::new, |(file, line)| format!(" at {file}:{line}"));
    let thread = std::thread::current();
    let name = thread.name().unwrap_or("<unnamed>");
    let reason = format!("thread {name} panicked{place}:\n{message}");
    Failure {
        node: RUNNING_NODE.get(),
        ..Failure::new(signature, "a panic".to_owned(), reason)
    }
}

/// Describes a panic that the system's own hook has kept from us.
pub(crate) fn panicked_silently() -> Failure {
    let signature = Signature {
        oracle: CRASH,
        detail: "panic under the system's own hook".to_owned(),
    };
    let reason = "the system panicked while it had put our panic hook aside, so the message is unknown\n\
        help: let its hook call the one that `take_hook` has returned";
    Failure {
        node: RUNNING_NODE.get(),
        ..Failure::new(signature, "a panic".to_owned(), reason.to_owned())
    }
}

fn panic_signature(message: &str, place: Option<(&str, u32)>) -> String {
    let first = without_numbers(message.lines().next().unwrap_or(""));
    let Some((file, line)) = place else {
        return format!("panic: {first}");
    };

    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    format!("panic at {name}:{line}: {first}")
}

/// Converts a message of [`System::check`](modelfuzz_core::system::System::check) to a failure.
/// The first line is the signature.
pub fn wrong(message: &str) -> Failure {
    let detail = message.lines().next().unwrap_or("no message").to_owned();
    let signature = Signature {
        oracle: CHECK,
        detail,
    };
    let event = "the system's own check".to_owned();
    Failure::new(signature, event, message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_is_the_signature() {
        let failure = wrong("assertion `a < b` failed\na = 3, b = 2");
        assert_eq!(
            failure.signature.to_string(),
            "check: assertion `a < b` failed"
        );
        assert!(failure.reason.ends_with("b = 2"));
    }

    #[test]
    fn panic_signatures_omit_the_directory() {
        let signature = panic_signature("no leader\nterm 3", Some(("src/raft/node.rs", 7)));
        assert_eq!(signature, "panic at node.rs:7: no leader");
    }

    #[test]
    fn panic_signatures_ignore_numbers() {
        for message in [
            "n1 has no entry 9",
            "n3 has no entry 10",
            "n2 has no entry 8e9e05c5",
            "n2 has no entry 0x7f",
        ] {
            let signature = panic_signature(message, Some(("v2.rs", 7)));
            assert_eq!(signature, "panic at v2.rs:7: n# has no entry #");
        }
    }
}
