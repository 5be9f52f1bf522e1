//! Keeps the current input, so that it is not lost when the process dies.
//!
//! If an execution fails, libFuzzer writes its input to a file. It cannot do so if the process is killed, for example
//! because the system runs out of memory. So this module copies each input to a small file that is mapped into memory.
//! The operating system keeps the file after the death of the process. The next run turns its contents into an ordinary
//! file ([`recover`]).
//!
//! Each process has one file, in the folder [`FOLDER`] next to the artifacts. The file is locked as long as the process
//! lives.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicPtr, AtomicU32, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use modelfuzz_adapter::schedule::Schedule;
use modelfuzz_cli::{CommandError, create, print_message};
use modelfuzz_commands::{ReproFile, minimize_command, replay_command, write_text_beside};
use sha1::{Digest, Sha1};

use crate::artifacts::Artifacts;

/// The hidden folder for the files of all processes. libFuzzer does not read hidden folders.
pub const FOLDER: &str = ".modelfuzz";

/// The current input, or `None` between executions.
static INPUT: Mutex<Option<Vec<u8>>> = Mutex::new(None);

/// Whether another thread reports the current input and will end the process. The input must not change any more.
static IS_FROZEN: AtomicBool = AtomicBool::new(false);

/// The index of the choice that the system is applying.
pub static CHOICE: AtomicUsize = AtomicUsize::new(0);

/// The number of attempts to lock [`INPUT`].
const LOCK_ATTEMPTS: u32 = 1000;

/// The settings of the recorder. Processes that do not fuzz have none.
static SETTINGS: OnceLock<Settings> = OnceLock::new();

/// The recorder, or `None` if its file could not be created. It is created before the first execution, because
/// libFuzzer also starts processes that execute nothing.
static RECORDER: OnceLock<Option<Recorder>> = OnceLock::new();

struct Settings {
    artifacts: Artifacts,
    capacity: u32,
    description: String,
}

/// Records inputs of at most `capacity` bytes from now on. `description` is the text of a [`ReproFile`] without
/// choices.
pub fn install(artifacts: Artifacts, capacity: usize, description: String) {
    let capacity = u32::try_from(capacity).unwrap_or(u32::MAX / 2);
    SETTINGS.get_or_init(|| Settings {
        artifacts,
        capacity,
        description,
    });
}

/// Starts the execution of an input.
pub fn begin(input: &[u8]) {
    let mut current = INPUT.lock().unwrap_or_else(PoisonError::into_inner);
    let bytes = current.get_or_insert_default();
    bytes.clear();
    bytes.extend_from_slice(input);
    if let Some(recorder) = RECORDER.get_or_init(Recorder::start) {
        recorder.begin(input);
    }
}

/// Replaces some bytes of the current input.
pub fn change(at: usize, bytes: &[u8]) {
    let mut current = INPUT.lock().unwrap_or_else(PoisonError::into_inner);
    let places = current.iter_mut().flatten().skip(at);
    places.zip(bytes).for_each(|(place, byte)| *place = *byte);
    if let Some(Some(recorder)) = RECORDER.get() {
        recorder.write(at, bytes);
    }
}

/// Ends the execution.
pub fn end() {
    *INPUT.lock().unwrap_or_else(PoisonError::into_inner) = None;
    if let Some(Some(recorder)) = RECORDER.get() {
        recorder.running().store(0, Ordering::Release);
    }
}

/// Forbids changes of the current input, because it is being reported.
pub fn freeze() {
    IS_FROZEN.store(true, Ordering::Relaxed);
}

/// Returns whether changes of the current input are forbidden.
pub fn is_frozen() -> bool {
    IS_FROZEN.load(Ordering::Relaxed)
}

/// Returns the current input and the index of the current choice. Returns `None` between executions.
pub fn current() -> Option<(Vec<u8>, usize)> {
    // Waiting for the lock could block a thread that panics while another one holds the lock.
    let mut attempts = 0..LOCK_ATTEMPTS;
    let input = attempts
        .find_map(|_| {
            INPUT
                .try_lock()
                .inspect_err(|_| std::thread::yield_now())
                .ok()
        })?
        .clone()?;
    Some((input, CHOICE.load(Ordering::Relaxed)))
}

/// Removes the file of this process, unless it has the only copy of an input.
pub fn close() {
    let Some(Some(recorder)) = RECORDER.get() else {
        return;
    };
    // A process that the system forked has the same recorder.
    if std::process::id() == recorder.process && !recorder.has_only_copy() {
        remove(&recorder.path);
    }
}

/// Replaces the function of the C library. libFuzzer calls it after it has written an artifact or was interrupted, and
/// no exit handlers run then.
#[unsafe(no_mangle)]
pub extern "C" fn _Exit(code: libc::c_int) -> ! {
    close();
    // SAFETY: the function has no preconditions.
    unsafe { libc::_exit(code) }
}

/// The file of this process, mapped into memory.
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
        let recorder = created.and_then(|(file, path)| Recorder::new(file, path, *capacity));
        let warn = |error: &io::Error| {
            print_message(format_args!(
                "modelfuzz: could not record inputs: {error}; if the process is killed, its input is lost\n"
            ));
        };
        recorder.inspect_err(warn).ok()
    }

    fn new(file: File, path: PathBuf, capacity: u32) -> io::Result<Recorder> {
        let (length, access) = (HEAD + capacity as usize, libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: this is a new mapping of an open file, which is at least as long. Nothing refers to the memory yet.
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
        // SAFETY: the words of the head are within the mapping, which is never removed. They are aligned to four bytes,
        // and all access to them is atomic.
        unsafe { AtomicU32::from_ptr(self.memory.load(Ordering::Relaxed).add(at).cast()) }
    }

    fn running(&self) -> &AtomicU32 {
        self.word(RecorderFile::RUNNING)
    }

    fn begin(&self, input: &[u8]) {
        let length = self.write(0, input);
        self.word(RecorderFile::LENGTH)
            .store(length as u32, Ordering::Relaxed);
        self.running().store(1, Ordering::Release);
    }

    /// Writes bytes of the input, and returns how many fit.
    fn write(&self, at: usize, bytes: &[u8]) -> usize {
        let capacity = self.capacity as usize;
        let (at, length) = (
            at.min(capacity),
            bytes.len().min(capacity.saturating_sub(at)),
        );
        // SAFETY: the mapping has `capacity` bytes after the head, and only one thread executes inputs.
        unsafe {
            ptr::copy_nonoverlapping(
                bytes.as_ptr(),
                self.memory.load(Ordering::Relaxed).add(HEAD + at),
                length,
            )
        };
        length
    }

    /// Returns whether an execution is running whose input is in no other file.
    fn has_only_copy(&self) -> bool {
        let input = fs::read(&self.path)
            .ok()
            .and_then(|bytes| RecorderFile::parse(&bytes)?.input);
        let artifacts = SETTINGS.get().map(|settings| &settings.artifacts);
        let is_kept = |input: &Vec<u8>| {
            artifacts.is_some_and(|all| is_kept(all.prefix(), all.exact(), input))
        };
        input.is_some_and(|input| !is_kept(&input))
    }
}

/// The first bytes of every file.
const MAGIC: &[u8; 16] = b"modelfuzz input\n";

/// The length of the head. It contains the magic bytes, whether an execution is running, the length of the input, and
/// the capacity for inputs (32 bits each). The input and the description follow.
const HEAD: usize = 28;

/// The number of names that are tried for a new file.
const NAMES: u32 = 100;

/// The contents of a file.
#[derive(Debug, PartialEq, Eq)]
pub struct RecorderFile {
    /// The input of the execution that is running, or was running when the process died.
    pub input: Option<Vec<u8>>,
    /// The text of a [`ReproFile`] without choices.
    pub description: String,
}

impl RecorderFile {
    const RUNNING: usize = 16;
    const LENGTH: usize = 20;
    const CAPACITY: usize = 24;

    /// Returns the bytes of a new file.
    fn new_bytes(capacity: u32, description: &str) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend([0; 8]);
        bytes.extend(capacity.to_ne_bytes());
        bytes.resize(HEAD + capacity as usize, 0);
        bytes.extend(description.as_bytes());
        bytes
    }

    /// Parses the bytes of a file. Returns `None` if the file is incomplete or has another format.
    pub fn parse(bytes: &[u8]) -> Option<RecorderFile> {
        let number = |at: usize| {
            bytes
                .get(at..at + 4)?
                .try_into()
                .ok()
                .map(u32::from_ne_bytes)
        };
        bytes.strip_prefix(MAGIC)?;
        let (running, length, capacity) = (
            number(Self::RUNNING)?,
            number(Self::LENGTH)?,
            number(Self::CAPACITY)?,
        );
        let description = bytes.get(HEAD.checked_add(capacity as usize)?..)?;
        let input = bytes.get(HEAD..HEAD + length.min(capacity) as usize)?;
        let description = String::from_utf8_lossy(description).into_owned();
        Some(RecorderFile {
            input: (running == 1).then(|| input.to_vec()),
            description,
        })
    }
}

/// Returns the folder of the files for a prefix of artifacts, and the start of their names.
fn location(prefix: &str) -> (PathBuf, String) {
    let (folder, start) = match prefix.rsplit_once('/') {
        Some(("", start)) => ("/", start),
        Some(parts) => parts,
        None => ("", prefix),
    };
    (Path::new(folder).join(FOLDER), format!("{start}running-"))
}

/// Creates and locks the file of this process. The file has its full size, so that a full disk does no harm later.
fn create_file(prefix: &str, capacity: u32, description: &str) -> io::Result<(File, PathBuf)> {
    let (folder, start) = location(prefix);
    let mut last_error = io::Error::from(ErrorKind::AlreadyExists);
    for number in 0..NAMES {
        // Processes on different machines may have the same ID.
        let path = folder.join(format!("{start}{}-{number}", std::process::id()));
        match create_locked(
            &folder,
            &path,
            &RecorderFile::new_bytes(capacity, description),
        ) {
            Ok(Some(file)) => return Ok((file, path)),
            Ok(None) => {}
            // Another process may have just removed the folder with its last file.
            Err(error)
                if matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound) =>
            {
                last_error = error
            }
            Err(error) => return Err(error),
        }
    }
    Err(last_error)
}

/// Creates a file. Returns `None` if another process removed the file before it was locked.
fn create_locked(folder: &Path, path: &Path, bytes: &[u8]) -> io::Result<Option<File>> {
    fs::create_dir_all(folder)?;
    let mut file = File::options()
        .read(true)
        .write(true)
        .create_new(true)
        .open(path)?;
    if let Err(error) = file.lock().and_then(|()| file.write_all(bytes)) {
        remove(path);
        return Err(error);
    }
    Ok(is_at(&file, path).then_some(file))
}

/// Returns whether a path still names an open file.
fn is_at(file: &File, path: &Path) -> bool {
    let identity = |metadata: fs::Metadata| (metadata.dev(), metadata.ino());
    file.metadata().map(identity).ok() == fs::symlink_metadata(path).map(identity).ok()
}

/// Removes a file, and its folder if the folder is empty.
fn remove(path: &Path) {
    let _ = fs::remove_file(path);
    let _ = path.parent().map(fs::remove_dir);
}

/// Returns the name that libFuzzer gives to an input: the SHA-1 of its bytes in hexadecimal.
pub fn input_name(input: &[u8]) -> String {
    Sha1::digest(input)
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect()
}

/// Returns whether libFuzzer has written an input to a file.
fn is_kept(prefix: &str, exact: Option<&str>, input: &[u8]) -> bool {
    let contains = |path: &str| fs::read(path).is_ok_and(|bytes| bytes.starts_with(input));
    let kinds = ["crash-", "timeout-", "oom-", "slow-unit-"];
    let name = input_name(input);
    exact.is_some_and(contains)
        || kinds
            .iter()
            .any(|kind| contains(&format!("{prefix}{kind}{name}")))
}

/// Writes the inputs of dead processes to files, and returns a message for each. The files of processes that still run
/// are left alone.
///
/// # Errors
///
/// Returns an error if an input cannot be written. The recorder's file then stays for the next run.
pub fn recover(prefix: &str) -> Result<Vec<String>, CommandError> {
    let (folder, start) = location(prefix);
    let Ok(entries) = fs::read_dir(folder) else {
        return Ok(Vec::new());
    };
    let has_name = |path: &PathBuf| {
        path.file_name()
            .and_then(|name| name.to_str()?.strip_prefix(&start))
            .is_some_and(|rest| !rest.is_empty())
    };
    let mut paths: Vec<PathBuf> = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(has_name)
        .collect();
    paths.sort();
    let mut messages = Vec::new();
    for path in paths {
        messages.extend(recover_file(prefix, &path)?);
    }
    Ok(messages)
}

fn recover_file(prefix: &str, path: &Path) -> Result<Option<String>, CommandError> {
    let Ok(mut file) = File::open(path) else {
        return Ok(None);
    };
    if file.try_lock().is_err() || !is_at(&file, path) {
        return Ok(None);
    }
    let mut bytes = Vec::new();
    if file.read_to_end(&mut bytes).is_err() {
        return Ok(None);
    }
    let message = match RecorderFile::parse(&bytes) {
        Some(RecorderFile {
            input: Some(input),
            description,
        }) if !is_kept(prefix, None, &input) => Some(write_input(prefix, &input, &description)?),
        _ => None,
    };
    remove(path);
    Ok(message)
}

/// Writes an input with its text file. Returns a message with the next commands.
fn write_input(prefix: &str, input: &[u8], description: &str) -> Result<String, CommandError> {
    let path = format!("{prefix}killed-{}", input_name(input));
    match create(Path::new(&path), input) {
        // A file with this name has the same contents.
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            return Err(CommandError::usage(format!(
                "could not write {path}: {error}; the input of a killed process stays in {} until it can be written",
                location(prefix).0.display()
            )));
        }
        _ => {}
    }
    let recorded = ReproFile::parse(description).unwrap_or_default();
    let (target, options) = (
        recorded
            .target
            .clone()
            .unwrap_or_else(|| "TARGET".to_owned()),
        recorded.options.clone(),
    );
    // The bytes are enough to replay the input.
    let _ = write_text_beside(
        Path::new(&path),
        &recorded.with_schedule(Schedule::from_bytes(input, usize::MAX)),
    );
    Ok(format!(
        "modelfuzz: an earlier process was killed during an execution; the input may be the cause: {path}\n  \
         replay: {}\n  minimise: {}\n",
        replay_command(&target, &path, &options),
        minimize_command(&target, &path, &options)
    ))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    const DESCRIPTION: &str = "# modelfuzz schedule, format 1\n# target toy\n# options --nodes=4\n";

    /// Creates a folder for a test, and returns the folder and a prefix for artifacts.
    fn folder(test: &str) -> (PathBuf, String) {
        let folder =
            std::env::temp_dir().join(format!("modelfuzz-recorder-{test}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&folder);
        let prefix = format!("{}/a-", folder.display());
        (folder, prefix)
    }

    /// Creates the file of a process that executes two bytes. The process lives until the returned file is dropped.
    pub fn execute(prefix: &str, input: [u8; 2]) -> File {
        let (file, path) = create_file(prefix, 10, DESCRIPTION).unwrap();
        let mut bytes = fs::read(&path).unwrap();
        (bytes[RecorderFile::RUNNING], bytes[RecorderFile::LENGTH]) = (1, 2);
        bytes[HEAD..HEAD + 2].copy_from_slice(&input);
        fs::write(&path, bytes).unwrap();
        file
    }

    #[test]
    fn files_survive_a_round_trip() {
        let mut bytes = RecorderFile::new_bytes(6, "text");
        let parse = |bytes: &[u8]| RecorderFile::parse(bytes).unwrap();
        assert_eq!(
            parse(&bytes),
            RecorderFile {
                input: None,
                description: "text".to_owned()
            }
        );
        (bytes[RecorderFile::RUNNING], bytes[RecorderFile::LENGTH]) = (1, 2);
        bytes[HEAD..HEAD + 2].copy_from_slice(b"ab");
        assert_eq!(parse(&bytes).input.as_deref(), Some(&b"ab"[..]));
    }

    #[test]
    fn incomplete_files_are_rejected() {
        let bytes = RecorderFile::new_bytes(6, "");
        for length in 0..bytes.len() {
            assert_eq!(RecorderFile::parse(&bytes[..length]), None, "{length}");
        }
        assert!(RecorderFile::parse(&bytes).is_some() && RecorderFile::parse(&[7; 100]).is_none());
    }

    #[test]
    fn files_are_next_to_the_artifacts() {
        let path = |prefix: &str| {
            location(prefix)
                .0
                .join(location(prefix).1)
                .to_str()
                .unwrap()
                .to_owned()
        };
        assert_eq!(path(""), ".modelfuzz/running-");
        assert_eq!(path("out/"), "out/.modelfuzz/running-");
        assert_eq!(path("out/a-"), "out/.modelfuzz/a-running-");
        assert_eq!(path("/a-"), "/.modelfuzz/a-running-");
    }

    #[test]
    fn each_process_has_its_own_file() {
        let (folder, prefix) = folder("own");
        let (first, second) = (
            create_file(&prefix, 10, "").unwrap(),
            create_file(&prefix, 10, "").unwrap(),
        );
        assert!(first.1 != second.1 && File::open(&first.1).unwrap().try_lock().is_err());
        [&first.1, &second.1]
            .into_iter()
            .for_each(|path| remove(path));
        assert!(!folder.join(FOLDER).exists());
        fs::remove_dir(&folder).unwrap();
    }

    #[test]
    fn names_are_those_of_libfuzzer() {
        assert_eq!(
            input_name(b"abc"),
            "a9993e364706816aba3e25717850c26c9cd0d89d"
        );
    }

    #[test]
    fn only_the_inputs_of_dead_processes_are_recovered() {
        let (folder, prefix) = folder("dead");
        let living = execute(&prefix, [0xff, 0]);
        drop(execute(&prefix, [0xb8, 1]));
        let messages = recover(&prefix).unwrap();
        assert_eq!(messages.len(), 1, "{messages:?}");
        let path = format!("{prefix}killed-{}", input_name(&[0xb8, 1]));
        assert_eq!(fs::read(&path).unwrap(), [0xb8, 1]);
        assert_eq!(
            fs::read_to_string(format!("{path}.txt")).unwrap(),
            format!("{DESCRIPTION}write n2 1\n")
        );
        assert!(
            messages[0].contains(&format!("modelfuzz replay toy {path} --nodes=4\n")),
            "{messages:?}"
        );
        assert!(recover(&prefix).unwrap().is_empty() && folder.join(FOLDER).exists());
        drop(living);
        assert_eq!(recover(&prefix).unwrap().len(), 1);
        assert!(!folder.join(FOLDER).exists());
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn inputs_that_libfuzzer_wrote_are_not_written_again() {
        let (folder, prefix) = folder("artifact");
        drop(execute(&prefix, [0xff, 0]));
        fs::write(format!("{prefix}oom-{}", input_name(&[0xff, 0])), [0xff, 0]).unwrap();
        assert!(recover(&prefix).unwrap().is_empty() && !folder.join(FOLDER).exists());
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn inputs_that_cannot_be_written_stay() {
        let (folder, prefix) = folder("unwritable");
        drop(execute(&prefix, [0xff, 0]));
        // The name of the recorder's file is valid, but the longer name of the artifact is not.
        let long = format!("{}/{}", folder.display(), "a".repeat(230));
        let recorder = fs::read_dir(folder.join(FOLDER))
            .unwrap()
            .next()
            .unwrap()
            .unwrap()
            .path();
        fs::rename(
            recorder,
            folder
                .join(FOLDER)
                .join(format!("{}running-1", "a".repeat(230))),
        )
        .unwrap();
        let message = recover(&long).unwrap_err().to_string();
        assert!(message.contains("stays in"), "{message}");
        assert_eq!(fs::read_dir(folder.join(FOLDER)).unwrap().count(), 1);
        fs::remove_dir_all(folder).unwrap();
    }
}
