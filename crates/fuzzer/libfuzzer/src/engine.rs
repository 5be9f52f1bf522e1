//! The interface to libFuzzer: starts libFuzzer, and provides the functions that libFuzzer calls.
//!
//! The search makes choices while the system runs, so an execution may rewrite its own input.
//! libFuzzer holds two copies of that input: the buffer that the custom mutator writes, from which
//! corpus entries and artifacts are saved, and the copy passed to the target. It checks afterwards
//! that the two still match. [`Input::set`] therefore updates both, and libFuzzer saves the
//! schedule that actually ran. Only inputs fresh from the mutator are modified.

use std::cell::Cell;
use std::ffi::{CString, OsString};
use std::fs::File;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;

use modelfuzz_core::schedule::codec::CHOICE_BYTES;
use modelfuzz_core::schedule::{Choice, Schedule};
use modelfuzz_engine::search::Plan;
use modelfuzz_runner::Exit;

use crate::{driver, input_recorder, signals};

/// A function that executes one input.
type Callback = unsafe extern "C" fn(*const u8, usize) -> libc::c_int;

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut libc::c_int,
        argv: *mut *mut *mut libc::c_char,
        callback: Callback,
    ) -> libc::c_int;
}

/// Runs libFuzzer, which usually exits instead of returning.
pub(crate) fn run(arguments: &[OsString]) -> ExitCode {
    let to_c = |it: &OsString| CString::new(it.as_bytes()).expect("arguments have no zero byte");
    let arguments = Vec::from_iter(arguments.iter().map(to_c));

    let mut pointers: Vec<*mut libc::c_char> = arguments
        .iter()
        .map(|argument| argument.as_ptr().cast_mut())
        .collect();
    let mut count =
        libc::c_int::try_from(pointers.len()).expect("the argument count fits in an int");
    pointers.push(std::ptr::null_mut());
    let mut argv = pointers.as_mut_ptr();

    // OSS-Fuzz identifies fuzz targets by searching binaries for this name.
    std::hint::black_box("LLVMFuzzerTestOneInput");

    hide_warnings();

    // SAFETY: the arguments are C strings that live until the end of this function, followed by a
    // null pointer. libFuzzer does not write to them.
    let code = unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut argv, test_one_input) };
    ExitCode::from(u8::try_from(code).unwrap_or(Exit::Internal as u8))
}

/// Discards standard error until libFuzzer calls [`initialize`]. Before that call, libFuzzer only
/// warns that no sanitizer provides its functions.
fn hide_warnings() {
    if let Ok(null) = File::options().write(true).open("/dev/null")
        && let Ok(stderr) = std::io::stderr().as_fd().try_clone_to_owned()
    {
        STDERR.set(Some(stderr));
        replace_stderr(&null);
    }
}

/// Restores standard error once libFuzzer has started.
pub fn initialize() {
    if let Some(stderr) = STDERR.take() {
        replace_stderr(&stderr);
    }
}

fn replace_stderr(file: &impl AsRawFd) {
    // SAFETY: the file is open, and no Rust value owns standard error.
    let result = unsafe { libc::dup2(file.as_raw_fd(), libc::STDERR_FILENO) };
    assert!(result >= 0, "an open file can replace standard error");
}

/// Executes one input for libFuzzer.
///
/// # Safety
///
/// `data` must point to `size` bytes that libFuzzer allocated for this call.
unsafe extern "C" fn test_one_input(data: *const u8, size: usize) -> libc::c_int {
    // SAFETY: guaranteed by the caller.
    driver::test(unsafe { Input::from_libfuzzer(data, size) })
}

thread_local! {
    /// The plan for the next input, and the buffer to which the mutator wrote its schedule.
    static PLANNED: Cell<Option<(Plan, *mut u8)>> = const { Cell::new(None) };

    /// The real standard error, while libFuzzer starts.
    static STDERR: Cell<Option<OwnedFd>> = const { Cell::new(None) };
}

/// Mutates the first `size` bytes in place, to at most `max_size` bytes.
///
/// # Safety
///
/// `data` must be valid and unaliased for the larger of `size` and `max_size` bytes.
pub unsafe fn mutate(data: *mut u8, size: usize, max_size: usize, seed: libc::c_uint) -> usize {
    // SAFETY: guaranteed by the caller.
    let bytes = unsafe { std::slice::from_raw_parts_mut(data, size.max(max_size)) };

    // Not even one choice fits.
    let limit = max_size / CHOICE_BYTES;
    if limit == 0 {
        return size.min(max_size);
    }

    let input = Schedule::from_bytes(&bytes[..size], usize::MAX);
    let plan = driver::plan(&input, limit, seed.into());
    let mutated = plan.schedule().to_bytes();
    PLANNED.set(Some((plan, data)));

    bytes[..mutated.len()].copy_from_slice(&mutated);
    mutated.len()
}

/// An input that is being executed.
pub(crate) struct Input {
    /// The copy that libFuzzer passed to the target.
    data: *const u8,
    size: usize,
    /// The mutator's buffer, if the execution may replace choices.
    buffer: Option<*mut u8>,
    /// The search's plan, if the input is fresh from the mutator.
    plan: Option<Plan>,
}

impl Input {
    /// Creates an input that the execution does not change.
    ///
    /// # Safety
    ///
    /// `data` must point to `size` bytes that stay valid as long as the input is used.
    pub(crate) unsafe fn fixed(data: *const u8, size: usize) -> Input {
        Input {
            data,
            size,
            buffer: None,
            plan: None,
        }
    }

    /// Creates an input from the arguments of [`test_one_input`].
    ///
    /// # Safety
    ///
    /// `data` must point to `size` bytes that libFuzzer allocated for this call. They must stay
    /// valid as long as the input is used, and nothing else may refer to them.
    unsafe fn from_libfuzzer(data: *const u8, size: usize) -> Input {
        // SAFETY: guaranteed by the caller.
        let mut input = unsafe { Input::fixed(data, size) };

        if let Some((plan, buffer)) = PLANNED.take()
            && plan.schedule().to_bytes() == input.bytes()
        {
            input.buffer = Some(buffer);
            input.plan = Some(plan);
        }
        input
    }

    /// Returns the current bytes.
    pub(crate) fn bytes(&self) -> &[u8] {
        if self.size == 0 {
            return &[];
        }

        // SAFETY: the creator guarantees that the bytes are valid. Only `set` writes to them, and
        // it borrows `self` mutably.
        unsafe { std::slice::from_raw_parts(self.data, self.size) }
    }

    /// Takes the search's plan. Corpus inputs have none.
    pub(crate) fn take_plan(&mut self) -> Option<Plan> {
        self.plan.take()
    }

    /// Replaces a choice in both copies of the input.
    pub(crate) fn set(&mut self, index: usize, choice: Choice) {
        // Another thread has panicked and is storing the input.
        if input_recorder::is_frozen() {
            signals::wait();
        }

        let buffer = self.buffer.expect("a planned input has a buffer");
        let bytes = &choice.encode();
        let at = index * CHOICE_BYTES;
        assert!(
            at + CHOICE_BYTES <= self.size,
            "choice {index} is outside the input"
        );

        for place in [buffer, self.data.cast_mut()] {
            // SAFETY: libFuzzer allocated both buffers as writable, and each holds `size` bytes.
            unsafe {
                place
                    .add(at)
                    .copy_from_nonoverlapping(bytes.as_ptr(), CHOICE_BYTES)
            };
        }
        input_recorder::change(at, bytes);
    }
}
