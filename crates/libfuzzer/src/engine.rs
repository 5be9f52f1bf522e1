//! The interface to libFuzzer: starts libFuzzer, and provides the functions that libFuzzer calls.
//!
//! An execution may replace choices in its input, because the novelty scheduler needs the running
//! system. libFuzzer has the input twice. The custom mutator writes to a buffer, from which
//! libFuzzer takes inputs for the corpus and for artifacts. Then libFuzzer passes a copy to the
//! target. After the execution, libFuzzer checks that the copy still equals the buffer. So
//! [`Input::set`] changes both, and libFuzzer keeps the schedule that was executed. Only inputs
//! that the mutator has just written are changed.

use std::cell::{Cell, RefCell};
use std::ffi::CString;
use std::process::ExitCode;

use modelfuzz_adapter::cluster::{Movement, System};
use modelfuzz_adapter::schedule::codec::CHOICE_BYTES;
use modelfuzz_adapter::schedule::{Choice, Rng, Schedule};
use modelfuzz_adapter::trace::Event;
use modelfuzz_cli::Exit;
use modelfuzz_engine::mutate::Mutator;
use modelfuzz_engine::scheduler::{Chooser, NoveltyScheduler};

use crate::{driver, input_recorder, signals};

unsafe extern "C" {
    fn LLVMFuzzerRunDriver(
        argc: *mut libc::c_int,
        argv: *mut *mut *mut libc::c_char,
        callback: unsafe extern "C" fn(*const u8, usize) -> libc::c_int,
    ) -> libc::c_int;
}

/// Runs libFuzzer. It usually ends the process and does not return.
pub(crate) fn run(arguments: &[CString]) -> ExitCode {
    let mut pointers: Vec<*mut libc::c_char> = arguments
        .iter()
        .map(|argument| argument.as_ptr().cast_mut())
        .collect();
    let mut count =
        libc::c_int::try_from(pointers.len()).expect("the arguments of a process fit into an int");
    pointers.push(std::ptr::null_mut());
    let mut argv = pointers.as_mut_ptr();

    // OSS-Fuzz finds fuzz targets by this name, which each binary must contain.
    std::hint::black_box("LLVMFuzzerTestOneInput");

    // SAFETY: the arguments are C strings that live until the end of this function, followed by a
    // null pointer. libFuzzer does not write to them.
    let code = unsafe { LLVMFuzzerRunDriver(&raw mut count, &raw mut argv, test_one_input) };
    ExitCode::from(u8::try_from(code).unwrap_or(Exit::Internal as u8))
}

/// Executes one input for libFuzzer.
///
/// # Safety
///
/// `data` must point to `size` bytes that libFuzzer allocated for this call.
unsafe extern "C" fn test_one_input(data: *const u8, size: usize) -> libc::c_int {
    // SAFETY: the caller guarantees it.
    driver::test(unsafe { Input::from_libfuzzer(data, size) });
    0
}

thread_local! {
    /// The mutator. libFuzzer calls it on the main thread only. It is leaked, because libFuzzer
    /// ends the process without running destructors.
    static MUTATOR: Cell<Option<&'static RefCell<Mutator>>> = const { Cell::new(None) };

    /// Whether an execution may replace choices in its input.
    static MAY_REPLACE: Cell<bool> = const { Cell::new(false) };

    /// The buffer of the last mutated input.
    static BUFFER: Cell<*mut u8> = const { Cell::new(std::ptr::null_mut()) };
}

/// Installs the mutator that libFuzzer calls. `may_replace` says whether an execution may replace
/// choices in its input.
pub(crate) fn install_mutator(mutator: Mutator, may_replace: bool) {
    MAY_REPLACE.set(may_replace);
    MUTATOR.set(Some(Box::leak(Box::new(RefCell::new(mutator)))));
}

fn mutator() -> &'static RefCell<Mutator> {
    MUTATOR
        .get()
        .expect("the mutator is installed before libFuzzer starts")
}

/// Reports to the mutator that its last mutation was executed.
pub(crate) fn mutation_executed() {
    mutator().borrow_mut().executed();
}

/// Returns whether the current input is a new mutation; see [`Mutator::made_next`].
pub(crate) fn is_new_mutation() -> bool {
    mutator().borrow().made_next()
}

/// Mutates the first `size` bytes in place, to at most `max_size` bytes. `max_size` is less than
/// `size` when libFuzzer minimises.
///
/// # Safety
///
/// `data` must point to `size` and to `max_size` bytes that nothing else refers to.
#[unsafe(no_mangle)]
unsafe extern "C" fn LLVMFuzzerCustomMutator(
    data: *mut u8,
    size: usize,
    max_size: usize,
    seed: libc::c_uint,
) -> usize {
    if MAY_REPLACE.get() {
        BUFFER.set(data);
    }

    // SAFETY: the caller guarantees it.
    let bytes = unsafe { std::slice::from_raw_parts_mut(data, size.max(max_size)) };
    mutator().borrow_mut().mutate(bytes, size, max_size, seed)
}

/// An input that is being executed.
pub(crate) struct Input {
    /// The copy that libFuzzer passed to the target.
    data: *const u8,
    size: usize,
    /// The buffer of the mutator, if the execution may replace choices.
    buffer: Option<*mut u8>,
    /// The index of the first choice that the execution should replace.
    undecided: Option<usize>,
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
            undecided: None,
        }
    }

    /// Creates an input from the arguments of [`test_one_input`].
    ///
    /// # Safety
    ///
    /// `data` must point to `size` bytes that libFuzzer allocated for this call. They must stay
    /// valid as long as the input is used, and nothing else may refer to them.
    unsafe fn from_libfuzzer(data: *const u8, size: usize) -> Input {
        // SAFETY: the caller guarantees it.
        let mut input = unsafe { Input::fixed(data, size) };

        let undecided = mutator().borrow().undecided();
        let buffer = BUFFER.get();
        if undecided.is_none() || buffer.is_null() {
            return input;
        }

        // SAFETY: the mutator has just written the next input to this buffer, so the buffer has at
        // least `size` bytes.
        let mutated = unsafe { std::slice::from_raw_parts(buffer, size) };
        if mutated == input.bytes() {
            input.buffer = Some(buffer);
            input.undecided = undecided;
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

    /// Returns the index of the first choice that the next execution should replace, if there is
    /// one. Later executions of the same input replace nothing.
    pub(crate) fn take_undecided(&mut self) -> Option<usize> {
        self.undecided.take()
    }

    /// Replaces a choice in both copies of the input.
    fn set(&mut self, index: usize, choice: Choice) {
        // Another thread has panicked and is storing the input.
        if input_recorder::is_frozen() {
            signals::wait();
        }

        let buffer = self.buffer.expect("an undecided input has a buffer");
        let bytes = choice.encode();
        let at = index * CHOICE_BYTES;
        assert!(
            at + CHOICE_BYTES <= self.size,
            "choice {index} is outside the input"
        );

        for place in [buffer, self.data.cast_mut()] {
            // SAFETY: libFuzzer allocated both places to write to, and both have `size` bytes.
            unsafe {
                place
                    .add(at)
                    .copy_from_nonoverlapping(bytes.as_ptr(), CHOICE_BYTES)
            };
        }
        input_recorder::change(at, &bytes);
    }
}

/// Replaces the undecided choices of an input by those of the novelty scheduler.
pub(crate) struct InputChooser<'a> {
    scheduler: &'a mut NoveltyScheduler,
    input: &'a mut Input,
    schedule: &'a mut Schedule,
    /// The number of choices that stay.
    undecided: usize,
    /// The index in the schedule for the next choice.
    next: usize,
    /// The number of decided choices that were used.
    used: usize,
}

impl<'a> InputChooser<'a> {
    /// Creates a chooser that keeps the first `undecided` choices of the schedule, and stores all
    /// choices in the input and in the schedule.
    pub(crate) fn new(
        scheduler: &'a mut NoveltyScheduler,
        input: &'a mut Input,
        schedule: &'a mut Schedule,
        undecided: usize,
    ) -> InputChooser<'a> {
        InputChooser {
            scheduler,
            input,
            schedule,
            undecided,
            next: 0,
            used: 0,
        }
    }
}

impl Chooser for InputChooser<'_> {
    fn begin(&mut self, choices: usize, rng: &mut Rng) {
        self.next = 0;
        self.used = 0;
        self.scheduler.begin(choices, rng);
    }

    fn next(&mut self, system: &dyn System, rng: &mut Rng) -> Choice {
        // Choices without an effect are left out. So `next` is never larger than `used`, and no
        // decided choice is overwritten before it is used.
        let choice = if self.used < self.undecided.min(self.schedule.0.len()) {
            self.used += 1;
            self.schedule.0[self.used - 1]
        } else {
            self.scheduler.next(system, rng)
        };

        // The schedule gets the choice as a replay would read it from the bytes.
        self.input.set(self.next, choice);
        self.schedule.0[self.next] = Choice::decode(choice.encode());
        self.next += 1;
        choice
    }

    fn skipped(&mut self) {
        // The next choice overwrites the choice without an effect.
        self.next -= 1;
        self.scheduler.skipped();
    }

    fn watches_messages(&self) -> bool {
        self.scheduler.watches_messages()
    }

    fn movement(&mut self, movement: &Movement) {
        self.scheduler.movement(movement);
    }

    fn event(&mut self, event: &Event) {
        self.scheduler.event(event);
    }
}
