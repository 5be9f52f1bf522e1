use modelfuzz_report::ReproFile;
use tempfile::TempDir;

use super::*;

const DESCRIPTION: &str = "# modelfuzz schedule, format 1\n# target toy\n# options --nodes=4\n";

/// The encoding of `heal` and `call n2 0`.
const HEAL: [u8; 16] = [0xb0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
const WRITE: [u8; 16] = [0xc1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Creates a directory for a test, and returns the directory and a prefix for artifacts.
fn directory() -> (TempDir, String) {
    let directory = tempfile::tempdir().unwrap();
    let prefix = format!("{}/a-", directory.path().display());
    (directory, prefix)
}

/// A process that lives until this is dropped.
pub(crate) struct Process(File);

impl Drop for Process {
    /// Closing the file would not do: a child that another test is starting shares its lock.
    fn drop(&mut self) {
        self.0.unlock().unwrap();
    }
}

/// Creates the file of a process that executes one choice.
pub(crate) fn execute(prefix: &str, input: [u8; 16]) -> Process {
    let (file, path) = create_file(prefix, 20, DESCRIPTION).unwrap();
    let mut bytes = fs::read(&path).unwrap();
    (bytes[RecorderFile::RUNNING], bytes[RecorderFile::LENGTH]) = (1, 16);
    bytes[HEAD..HEAD + 16].copy_from_slice(&input);
    fs::write(&path, bytes).unwrap();
    Process(file)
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
    let (directory, prefix) = directory();
    let (_first_lock, first) = create_file(&prefix, 10, "").unwrap();
    let (_second_lock, second) = create_file(&prefix, 10, "").unwrap();
    assert_ne!(first, second);
    assert!(File::open(&first).unwrap().try_lock().is_err());

    remove(&first);
    remove(&second);
    assert!(!directory.path().join(DIRECTORY).exists());
}

#[test]
fn input_names_match_libfuzzer() {
    assert_eq!(
        input_name(b"abc"),
        "a9993e364706816aba3e25717850c26c9cd0d89d"
    );
}

#[test]
fn only_the_inputs_of_dead_processes_are_recovered() {
    let (directory, prefix) = directory();
    let living = execute(&prefix, HEAL);
    drop(execute(&prefix, WRITE));

    let messages = recover(&prefix, &ReproFile::default()).unwrap();
    assert_eq!(messages.len(), 1, "{messages:?}");

    let path = format!("{prefix}killed-{}", input_name(&WRITE));
    assert_eq!(fs::read(&path).unwrap(), WRITE);
    assert_eq!(
        fs::read_to_string(format!("{path}.txt")).unwrap(),
        format!("{DESCRIPTION}call n2 0\n")
    );
    assert!(
        messages[0].contains(&format!("modelfuzz replay toy {path}.txt\n")),
        "{messages:?}"
    );

    assert!(
        recover(&prefix, &ReproFile::default()).unwrap().is_empty()
            && directory.path().join(DIRECTORY).exists()
    );
    drop(living);
    assert_eq!(recover(&prefix, &ReproFile::default()).unwrap().len(), 1);
    assert!(!directory.path().join(DIRECTORY).exists());
}

#[test]
fn inputs_that_libfuzzer_wrote_are_not_written_again() {
    let (directory, prefix) = directory();
    drop(execute(&prefix, HEAL));
    fs::write(format!("{prefix}oom-{}", input_name(&HEAL)), HEAL).unwrap();
    assert!(
        recover(&prefix, &ReproFile::default()).unwrap().is_empty()
            && !directory.path().join(DIRECTORY).exists()
    );
}

#[test]
fn inputs_that_cannot_be_written_stay() {
    let (directory, prefix) = directory();
    drop(execute(&prefix, HEAL));

    // The recorder's file name is valid, but the longer artifact name is not.
    let long = format!("{}/{}", directory.path().display(), "a".repeat(230));
    let recorder = fs::read_dir(directory.path().join(DIRECTORY))
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    fs::rename(
        recorder,
        directory
            .path()
            .join(DIRECTORY)
            .join(format!("{}running-1", "a".repeat(230))),
    )
    .unwrap();

    let message = recover(&long, &ReproFile::default())
        .unwrap_err()
        .to_string();
    assert!(message.contains("remains in"), "{message}");
    assert_eq!(
        fs::read_dir(directory.path().join(DIRECTORY))
            .unwrap()
            .count(),
        1
    );
}
