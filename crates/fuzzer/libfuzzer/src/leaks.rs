//! Finds the input that is responsible for a memory leak, in builds with LeakSanitizer.
//!
//! libFuzzer would scan the heap after every execution that allocates more than it frees, which
//! includes all that store spec states. We scan after a batch of executions instead. Once a process
//! has leaked, every later scan fails too, so a child process reruns the batch and scans after each
//! input.

use std::error::Error;
use std::fs;

use modelfuzz_core::Runtime;
use modelfuzz_core::schedule::{Configuration, Schedule};
use modelfuzz_engine::execution::SetUpError;
use modelfuzz_engine::failure::Signature;
use modelfuzz_engine::runner::Runner;
use modelfuzz_runner::child::{Message, messages_of};
use modelfuzz_runner::print_message;

use crate::report;

/// Batches double up to this many inputs, so that a frequent leak is traced quickly.
const MAX_BATCH: usize = 2048;

// Stable Rust has no weak symbols.
std::arch::global_asm!(
    ".weak __lsan_do_recoverable_leak_check",
    ".pushsection .data.rel.ro.modelfuzz_scan_heap, \"aw\"",
    ".balign 8",
    ".globl modelfuzz_scan_heap",
    "modelfuzz_scan_heap: .dc.a __lsan_do_recoverable_leak_check",
    ".popsection",
);

unsafe extern "C" {
    #[link_name = "modelfuzz_scan_heap"]
    safe static SCAN_HEAP: Option<extern "C" fn() -> libc::c_int>;
}

/// When a run scans the heap.
pub(crate) enum LeakCheck {
    Never,
    AfterEachInput,
    /// With the inputs that have run since the last scan, and their number at the next.
    AfterBatch(Vec<Vec<u8>>, usize),
}

impl LeakCheck {
    pub(crate) fn new(runtime: Runtime, runs_named_files: bool) -> LeakCheck {
        // Servers and WebAssembly modules do not use this process's heap.
        if SCAN_HEAP.is_none() || runtime != Runtime::Native {
            LeakCheck::Never
        } else if runs_named_files {
            LeakCheck::AfterEachInput
        } else {
            LeakCheck::AfterBatch(Vec::new(), 0)
        }
    }

    /// Exits if an input that has just passed has leaked memory, or leaves that to the check of its batch.
    pub(crate) fn add(&mut self, runner: &mut Runner<'_>, input: &[u8]) -> Result<(), SetUpError> {
        match self {
            LeakCheck::Never => {}
            LeakCheck::AfterBatch(inputs, _) => inputs.push(input.to_vec()),
            LeakCheck::AfterEachInput => {
                // A reference cycle leaks only once its node is dropped.
                let configuration = Configuration::of(&Schedule::from_bytes(input, 1).0);
                runner.run_with(configuration, |execution| {
                    execution.reset_system();
                    Ok(())
                })?;

                if scan() {
                    report::leak(Ok(input.to_vec()));
                }
            }
        }
        Ok(())
    }

    /// Scans the heap if the batch is full or the run `has_ended`. After a leak, looks for its input.
    pub(crate) fn leaking_input(&mut self, has_ended: bool) -> Option<Result<Vec<u8>, String>> {
        let LeakCheck::AfterBatch(inputs, limit) = self else {
            return None;
        };
        if inputs.len() < *limit && !has_ended {
            return None;
        }
        if scan() {
            print_message("modelfuzz: looking for the input that leaks\n");
            return Some(find_leaking_input(inputs).map_err(|error| error.to_string()));
        }

        // The last execution's nodes are still alive, and may leak when they are dropped.
        *limit = MAX_BATCH.min(2 * inputs.len());
        *inputs = Vec::from_iter(inputs.pop());
        None
    }
}

/// Scans the heap, and returns whether memory has leaked. If so, LeakSanitizer prints its report.
fn scan() -> bool {
    SCAN_HEAP.is_some_and(|scan_heap| scan_heap() != 0)
}

/// Returns the first input that leaks in a new process, which inherits this run's options.
fn find_leaking_input(inputs: &[Vec<u8>]) -> Result<Vec<u8>, Box<dyn Error>> {
    let directory = tempfile::tempdir()?;

    // The first batch has the whole corpus, which may not fit on a command line.
    for inputs in inputs.chunks(MAX_BATCH) {
        let mut arguments =
            vec![format!("-artifact_prefix={}/", directory.path().display()).into()];
        for (index, input) in inputs.iter().enumerate() {
            let path = directory.path().join(index.to_string());
            fs::write(&path, input)?;
            arguments.push(path.into());
        }

        for message in messages_of(&arguments)? {
            if let Message::Failures(sighting) = message
                && sighting.signature == Signature::memory_leak().to_string()
            {
                return Ok(sighting.failing.expect("a leak has an input").bytes);
            }
        }
    }
    Err("no recent input leaks in a new process".into())
}
