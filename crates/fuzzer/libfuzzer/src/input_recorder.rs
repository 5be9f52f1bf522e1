//! Keeps the current input, so that it is not lost when the process dies.
//!
//! libFuzzer saves a failing input, but cannot do so if the process is killed, for example by the
//! OOM killer. This module therefore copies every input into a small memory-mapped file, which
//! outlives the process. The next run converts it into an ordinary artifact
//! (`recorded_input::recover`).
//!
//! Each process keeps one file in a hidden directory next to the artifacts, and holds a lock on it
//! while alive. After a crash or timeout, libFuzzer exits without running exit handlers. In that
//! case the next run finds the input already saved and simply removes the file.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use modelfuzz_runner::child::has_parent;
use modelfuzz_runner::fuzz::artifacts::Artifacts;
use modelfuzz_runner::fuzz::recorded_input::{HEAD, RecorderFile, create_file, kept_at, remove};
use modelfuzz_runner::print_message;

/// The current input, or `None` between executions.
static INPUT: Mutex<Option<Vec<u8>>> = Mutex::new(None);

/// Whether another thread is reporting the current input before exiting. Once this is set, the
/// input must not change.
static IS_FROZEN: AtomicBool = AtomicBool::new(false);

/// The index of the choice that the system is applying.
pub(crate) static CHOICE: AtomicUsize = AtomicUsize::new(0);

/// The number of attempts to lock [`INPUT`].
const MAX_LOCK_ATTEMPTS: u32 = 1000;

/// Unset in processes that do not fuzz.
static SETTINGS: OnceLock<Settings> = OnceLock::new();

/// The recorder, or `None` if its file could not be created. It is created before the first
/// execution, because libFuzzer also starts processes that execute nothing.
static RECORDER: OnceLock<Option<Recorder>> = OnceLock::new();

struct Settings {
    artifacts: Artifacts,
    capacity: u32,
    description: String,
}

/// Records inputs of at most `capacity` bytes from now on. `description` is the text of a
/// [`ReproFile`](modelfuzz_report::ReproFile) without choices.
pub(crate) fn install(artifacts: Artifacts, capacity: usize, description: String) {
    let capacity = u32::try_from(capacity).unwrap_or(u32::MAX / 2);
    SETTINGS.get_or_init(|| Settings {
        artifacts,
        capacity,
        description,
    });
}

/// Marks the start of an execution.
pub(crate) fn begin(input: &[u8]) {
    let mut current = INPUT.lock().unwrap_or_else(PoisonError::into_inner);
    let bytes = current.get_or_insert_default();
    bytes.clear();
    bytes.extend_from_slice(input);

    if let Some(recorder) = RECORDER.get_or_init(Recorder::start) {
        recorder.begin(input);
    }
}

/// Replaces some bytes of the current input.
pub(crate) fn change(at: usize, bytes: &[u8]) {
    let mut current = INPUT.lock().unwrap_or_else(PoisonError::into_inner);
    let input = current.as_mut().expect("an execution is running");
    input[at..at + bytes.len()].copy_from_slice(bytes);

    if let Some(Some(recorder)) = RECORDER.get() {
        recorder.write(at, bytes);
    }
}

/// Marks the end of an execution.
pub(crate) fn end() {
    *INPUT.lock().unwrap_or_else(PoisonError::into_inner) = None;
    if let Some(Some(recorder)) = RECORDER.get() {
        recorder.running().store(0, Ordering::Release);
    }
}

/// Prevents changes to the current input while it is being reported.
pub(crate) fn freeze() {
    IS_FROZEN.store(true, Ordering::Relaxed);
}

pub(crate) fn is_frozen() -> bool {
    IS_FROZEN.load(Ordering::Relaxed)
}

/// Returns the current input and the index of the current choice. Returns `None` between
/// executions.
pub(crate) fn current() -> Option<(Vec<u8>, usize)> {
    // Waiting for the lock could block a thread that panics while another one holds the lock.
    for _ in 0..MAX_LOCK_ATTEMPTS {
        if let Ok(input) = INPUT.try_lock() {
            return Some((input.clone()?, CHOICE.load(Ordering::Relaxed)));
        }
        std::thread::yield_now();
    }
    None
}

/// Removes this process's file, so that the next run does not report the current input.
pub(crate) fn discard() {
    if let Some(Some(recorder)) = RECORDER.get() {
        remove(&recorder.path);
    }
}

/// Removes this process's file, unless it holds an input that is still needed.
pub(crate) fn close() {
    let Some(Some(recorder)) = RECORDER.get() else {
        return;
    };

    // Processes forked by the system inherit the recorder.
    if std::process::id() == recorder.process && !recorder.is_needed() {
        remove(&recorder.path);
    }
}

/// This process's memory-mapped file.
struct Recorder {
    memory: AtomicPtr<u8>,
    capacity: u32,
    path: PathBuf,
    /// The file stays locked as long as it is open.
    _file: File,
    process: u32,
}

impl Recorder {
    fn start() -> Option<Recorder> {
        let Settings {
            artifacts,
            capacity,
            description,
        } = SETTINGS.get()?;
        let created = create_file(artifacts.prefix(), *capacity, description);

        match created.and_then(|(file, path)| Recorder::new(file, path, *capacity)) {
            Ok(recorder) => Some(recorder),
            Err(error) => {
                print_message(format_args!(
                    "modelfuzz: could not record inputs: {error}; if the process is killed, its \
                     input will be lost\n"
                ));
                None
            }
        }
    }

    fn new(file: File, path: PathBuf, capacity: u32) -> io::Result<Recorder> {
        let length = HEAD + capacity as usize;
        let access = libc::PROT_READ | libc::PROT_WRITE;

        // SAFETY: this is a new mapping of an open file, which is at least as long. Nothing refers
        // to the memory yet.
        let memory = unsafe {
            libc::mmap(
                ptr::null_mut(),
                length,
                access,
                libc::MAP_SHARED,
                file.as_raw_fd(),
                0,
            )
        };

        if memory == libc::MAP_FAILED {
            let error = io::Error::last_os_error();
            remove(&path);
            return Err(error);
        }

        Ok(Recorder {
            memory: AtomicPtr::new(memory.cast()),
            capacity,
            path,
            _file: file,
            process: std::process::id(),
        })
    }

    fn word(&self, at: usize) -> &AtomicU32 {
        // SAFETY: the header words lie within the mapping, which is never unmapped. They are
        // four-byte aligned and only accessed atomically.
        unsafe { AtomicU32::from_ptr(self.memory.load(Ordering::Relaxed).add(at).cast()) }
    }

    fn running(&self) -> &AtomicU32 {
        self.word(RecorderFile::RUNNING)
    }

    fn begin(&self, input: &[u8]) {
        let length = self.write(0, input);
        self.word(RecorderFile::LENGTH)
            .store(length as u32, Ordering::Relaxed);

        // The flag comes last, so that an incomplete input is never recovered.
        self.running().store(1, Ordering::Release);
    }

    /// Writes bytes of the input, and returns how many fit.
    fn write(&self, at: usize, bytes: &[u8]) -> usize {
        let capacity = self.capacity as usize;
        let at = at.min(capacity);
        let length = bytes.len().min(capacity - at);

        // SAFETY: the mapping has `capacity` bytes after the header, and only one thread executes
        // inputs.
        unsafe {
            ptr::copy_nonoverlapping(
                bytes.as_ptr(),
                self.memory.load(Ordering::Relaxed).add(HEAD + at),
                length,
            )
        };
        length
    }

    /// Returns whether the currently executing input is saved nowhere else, or a parent will ask for it.
    fn is_needed(&self) -> bool {
        let Ok(bytes) = fs::read(&self.path) else {
            return false;
        };
        let Some(input) = RecorderFile::parse(&bytes).and_then(|file| file.input) else {
            return false;
        };

        let artifacts = &SETTINGS.get().expect("a recorder has settings").artifacts;
        has_parent() || kept_at(artifacts.prefix(), artifacts.exact(), &input).is_none()
    }
}
