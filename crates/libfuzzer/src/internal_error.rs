//! Separates panics of modelfuzz from panics of the system.
//!
//! The main thread belongs to [`Owner::Modelfuzz`]. [`ScopedTarget`] hands the thread over for each
//! call of the target or its system, and the panic hook looks at the owner.

use std::panic;

use modelfuzz_adapter::Owner;
use modelfuzz_cli::{Exit, print_bug_notice};

use crate::{input_recorder, signals};

/// Lets a panic of modelfuzz end the process with [`Exit::Internal`].
///
/// The process ends before the panic unwinds, so no `catch_unwind` can take the panic for a
/// failure. Later hooks must pass panics of modelfuzz on to this hook.
pub(crate) fn install_panic_hook() {
    let print_panic = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        print_panic(info);

        if Owner::current() == Owner::Modelfuzz {
            print_bug_notice();
            exit_without_failure(Exit::Internal);
        }
    }));
}

/// Ends the process during an execution, and stores no input.
pub(crate) fn exit_without_failure(exit: Exit) -> ! {
    input_recorder::discard();

    // The exit handlers would report that the system has ended the process.
    signals::exit(exit as i32)
}
