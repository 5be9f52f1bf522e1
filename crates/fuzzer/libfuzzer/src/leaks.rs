//! Finds the input that is responsible for a memory leak, in builds with LeakSanitizer.
//!
//! libFuzzer would scan the heap after every execution that allocates more than it frees, which
//! includes all that store spec states. We scan after a batch of executions instead. Once a process
//! has leaked, every later scan fails too, so a child process reruns the batch and scans after each
//! input.

use std::process::{Command, Stdio};
use std::{fs, io};

use modelfuzz_core::{Runtime, Target};
use modelfuzz_engine::failure::Signature;
use modelfuzz_runner::fuzz::flags::CommandLine;
use modelfuzz_runner::this_program;

use crate::signature::{OriginalSignature, token_line};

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
    AfterBatch(Batch),
}

impl LeakCheck {
    /// `original` is the signature that libFuzzer is minimising, if any.
    pub(crate) fn new(
        target: &dyn Target,
        line: &CommandLine,
        original: Option<&OriginalSignature>,
    ) -> LeakCheck {
        // Servers and WebAssembly modules do not use this process's heap.
        let is_possible = SCAN_HEAP.is_some() && target.description().runtime == Runtime::Native;
        let is_wanted = original.is_none_or(|known| known.is(&Signature::memory_leak()));

        if !is_possible || !is_wanted {
            LeakCheck::Never
        } else if line.artifacts.files().is_empty() {
            LeakCheck::AfterBatch(Batch::default())
        } else {
            LeakCheck::AfterEachInput
        }
    }
}

/// Scans the heap, and returns whether memory has leaked. If so, LeakSanitizer prints its report.
pub(crate) fn scan() -> bool {
    SCAN_HEAP.is_some_and(|scan_heap| scan_heap() != 0)
}

/// The inputs that have run since the last scan.
#[derive(Default)]
pub(crate) struct Batch {
    inputs: Vec<Vec<u8>>,
    limit: usize,
}

impl Batch {
    pub(crate) fn add(&mut self, input: &[u8]) {
        self.inputs.push(input.to_vec());
    }

    pub(crate) fn is_full(&self) -> bool {
        self.inputs.len() >= self.limit
    }

    /// Starts the next batch after a clean scan.
    pub(crate) fn clear(&mut self) {
        self.limit = MAX_BATCH.min(2 * self.inputs.len());

        // The last execution's nodes are still alive, and may leak when they are dropped.
        self.inputs = Vec::from_iter(self.inputs.pop());
    }

    /// Returns the first input that leaks in a new process, which inherits this run's options.
    pub(crate) fn find_leaking_input(&self) -> io::Result<Vec<u8>> {
        let directory = tempfile::tempdir()?;
        let found = directory.path().join("found");

        // The first batch has the whole corpus, which may not fit on a command line.
        for inputs in self.inputs.chunks(MAX_BATCH) {
            let mut child = Command::new(this_program()?);
            child.arg(format!("-exact_artifact_path={}", found.display()));

            for (index, input) in inputs.iter().enumerate() {
                let path = directory.path().join(index.to_string());
                fs::write(&path, input)?;
                child.arg(path);
            }

            // The child also saves an input that fails for another reason.
            let output = child.stdout(Stdio::null()).output()?;
            let leak = token_line(&Signature::memory_leak());
            if String::from_utf8_lossy(&output.stderr).contains(&leak) {
                return fs::read(found);
            }
        }
        Err(io::Error::other("no recent input leaks in a new process"))
    }
}
