//! Finds, reads and writes schedules and the text files beside them. Existing files are never overwritten.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_pipeline::corpus::{self, Entry, is_schedule};
use modelfuzz_report::file_name;

use crate::output::not_created;
use crate::{CommandError, ReproFile, cargo_fuzz, files, warn};

/// The maximum size of a schedule file.
const MAX_BYTES: u64 = 16 << 20;

/// The length of the hash in an artifact's name.
pub(crate) const SHA1_DIGITS: usize = 40;

pub(crate) fn not_a_schedule(path: &str, error: impl Display) -> CommandError {
    CommandError::usage(format!("{path} is not a schedule: {error}"))
}

/// Returns whether a file that the user has named must be a text schedule. Unlike a corpus, it holds no other text.
pub(crate) fn is_named_text(path: &Path, bytes: &[u8], faults: FaultTable) -> bool {
    ReproFile::is_any_text(path, bytes) || ReproFile::is_text(path, bytes, faults)
}

pub(crate) fn head_beside(path: &str) -> Option<ReproFile> {
    read_head(&text_path(Path::new(path)))
}

/// Like [`read_repro_file`], but reads only the header.
fn read_head(path: &Path) -> Option<ReproFile> {
    let bytes = read_bytes(path.to_str()?).ok()?;
    ReproFile::parse_comments(&ReproFile::decode(&bytes).ok()?).ok()
}

/// Returns whether a file is named like those in which libFuzzer saves failing inputs.
pub(crate) fn has_artifact_name(path: &Path) -> bool {
    let kinds = [
        "crash-",
        "leak-",
        "oom-",
        "timeout-",
        "minimized-from-",
        "clusterfuzz-testcase-",
    ];
    kinds.iter().any(|kind| has_kind(path, kind))
}

fn has_kind(path: &Path, kind: &str) -> bool {
    let name = files::name(path);
    let name = name.strip_suffix(".txt").unwrap_or(&name);

    // `-artifact_prefix` can put anything in front of the name.
    let stem = name.trim_end_matches(|c: char| c.is_ascii_hexdigit());
    let has_hash = name.len() - stem.len() == SHA1_DIGITS;
    name.starts_with(kind) || has_hash && stem.ends_with(kind)
}

/// Returns whether only its name shows that a file has failed before. The input of a killed run has a
/// text file, but no signature.
pub(crate) fn is_unrecorded_artifact(path: &Path, has_text_file: bool) -> bool {
    has_kind(path, "killed-") || !has_text_file && has_artifact_name(path)
}

/// Returns whether a schedule is known to have failed.
pub(crate) fn has_failed_before(path: &Path) -> bool {
    let head = read_head(path).or_else(|| head_beside(&path.to_string_lossy()));
    is_unrecorded_artifact(path, head.is_some()) || head.is_some_and(|head| head.failure.is_some())
}

/// Reads a file that was found implicitly. Returns `None` if it is missing or in another format.
pub(crate) fn read_repro_file(path: &Path, format: &TextFormat) -> Option<ReproFile> {
    let bytes = read_bytes(path.to_str()?).ok()?;
    ReproFile::parse(&ReproFile::decode(&bytes).ok()?, format).ok()
}

pub(crate) fn read_bytes(path: &str) -> Result<Vec<u8>, CommandError> {
    let failed = |error| CommandError::unreadable(Path::new(path), error);
    // A file descriptor is often a pipe that the user passed deliberately.
    if !files::is_descriptor(path) {
        files::regular(Path::new(path))?;
    }

    // Read one byte past the limit to detect oversized files.
    let mut bytes = Vec::new();
    File::open(path)
        .map_err(failed)?
        .take(MAX_BYTES + 1)
        .read_to_end(&mut bytes)
        .map_err(failed)?;

    if bytes.len() as u64 > MAX_BYTES {
        return Err(CommandError::usage(format!(
            "{path} is not a schedule: it is larger than {MAX_BYTES} bytes"
        )));
    }
    Ok(bytes)
}

/// Lists the files of a corpus, best first.
pub(crate) fn list_corpus(directory: impl AsRef<Path>) -> Result<Vec<Entry>, CommandError> {
    let directory = directory.as_ref();
    corpus::list(directory).map_err(|error| {
        let name = directory.display();
        CommandError::usage(format!("could not read the directory {name}: {error}"))
    })
}

/// Lists the schedules in a directory of failures by name, skipping subdirectories and files that describe other files.
pub(crate) fn failures_in(
    directory: &str,
    faults: FaultTable,
) -> Result<Vec<String>, CommandError> {
    let failed =
        |error| CommandError::usage(format!("could not read the directory {directory}: {error}"));

    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(failed)? {
        let file = entry.map_err(failed)?.path();
        let path = file.to_string_lossy().into_owned();

        // The caller reports a file that cannot be read.
        let is_other = || read_bytes(&path).is_ok_and(|it| !is_schedule(&file, &it, faults));
        if file.is_file() && !is_description(&file) && !is_other() {
            files.push(path);
        }
    }

    files.sort();
    Ok(files)
}

/// Lists the subdirectories that are neither hidden nor symbolic links, by name.
pub(crate) fn subdirectories(directory: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|it| it.is_dir()) && !files::name(&path).starts_with('.') {
            paths.push(path.display().to_string());
        }
    }

    paths.sort();
    paths
}

/// Returns whether a file is an HTML report, or the text form of a binary schedule beside it.
fn is_description(file: &Path) -> bool {
    if file
        .extension()
        .is_some_and(|extension| extension == "html")
    {
        return true;
    }

    let input = file.with_extension("");
    input.is_file() && text_path(&input) == file
}

/// Returns the path of the text file that describes a libFuzzer input.
pub(crate) fn text_path(path: &Path) -> PathBuf {
    let in_subdirectory = text_path_for_cargo_fuzz(path);
    if cargo_fuzz::is_in_use() || in_subdirectory.is_file() {
        return in_subdirectory;
    }

    let mut name = path.as_os_str().to_owned();
    name.push(".txt");
    PathBuf::from(name)
}

/// Returns the text file's path under cargo-fuzz. It goes in a subdirectory, because cargo-fuzz
/// treats every new file next to an input as another input.
fn text_path_for_cargo_fuzz(path: &Path) -> PathBuf {
    path.with_file_name("text").join(files::name(path) + ".txt")
}

/// Returns the unchecked options under which a cargo-fuzz binary found this input, and the file
/// they came from.
pub(crate) fn options_of_cargo_fuzz(
    target: &dyn Target,
    input: &Path,
) -> Option<(Vec<String>, PathBuf)> {
    let path = text_path_for_cargo_fuzz(input);
    let head = read_head(&path)?;

    let is_needed = head.target.as_deref() == Some(target.name()) && !head.options.is_empty();
    is_needed.then_some((head.options, path))
}

/// Writes a failing schedule to a directory in binary and text form, and returns the binary file's
/// path.
pub(crate) fn write_failure(directory: &Path, file: &ReproFile) -> Result<PathBuf, CommandError> {
    let mut path = directory.join(format!("failure-{}", file_name(&file.schedule.to_bytes())));
    while has_other_recording(&path, file) {
        path.as_mut_os_string().push("-new");
    }

    write_schedule(&path, &file.schedule)?;
    write_text_beside(&path, file)?;
    Ok(path)
}

/// Returns whether the text file beside an input comes from another setup or failure than `file`.
pub(crate) fn has_other_recording(input: &Path, file: &ReproFile) -> bool {
    read_head(&text_path(input)).is_some_and(|existing| !existing.has_same_origin(file))
}

/// Writes the text file that describes a libFuzzer input, and returns its path.
///
/// An existing file with the same schedule is kept, since it may contain the user's notes or record
/// the behaviour before a fix. A warning points out if it comes from another setup or failure.
///
/// # Errors
///
/// Returns an error if the file cannot be written or has different contents.
pub fn write_text_beside(path: &Path, file: &ReproFile) -> Result<PathBuf, CommandError> {
    let is_stale = has_other_recording(path, file);
    let path = text_path(path);
    if cargo_fuzz::is_in_use() {
        files::create_directory(files::directory(&path))?;
    }

    write_repro_file(&path, file)?;
    if is_stale {
        warn(format_args!(
            "kept {}, which records another setup or failure",
            path.display()
        ));
    }
    Ok(path)
}

/// Returns whether a file name promises text.
pub(crate) fn has_text_name(path: &str) -> bool {
    path.to_ascii_lowercase().ends_with(".txt")
}

/// Writes a schedule as text. An existing file with the same schedule is left untouched.
pub(crate) fn write_repro_file(path: &Path, file: &ReproFile) -> Result<(), CommandError> {
    let format = &file.text_format;
    if let Some(existing) = read_repro_file(path, format)
        && format.are_equivalent(&existing.schedule, &file.schedule)
    {
        return Ok(());
    }

    modelfuzz_report::create(path, file.text().as_bytes()).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CommandError::usage(format!(
            "the file {} already exists and contains a different schedule; move or delete it",
            path.display()
        )),
        _ => CommandError::unwritable(path, &error),
    })
}

/// Writes a binary schedule to a new file. An existing identical file is not an error.
pub(crate) fn write_schedule(path: &Path, schedule: &Schedule) -> Result<(), CommandError> {
    write_new(path, &schedule.to_bytes())
}

/// Copies a link, unless there is a file at `copy`. A relative link to the `real` file stays relative, so that it works in
/// another checkout.
#[cfg(unix)]
fn copy_link(link: &Path, real: Option<PathBuf>, copy: &Path) -> Result<bool, CommandError> {
    if copy.symlink_metadata().is_ok() {
        return Ok(false);
    }

    let mut target = fs::read_link(link)?;
    if let Some(real) = real.filter(|_| target.is_relative()) {
        let directory = fs::canonicalize(files::directory(copy))?;
        let mut ancestors = directory.ancestors().enumerate();
        let (levels, rest) = ancestors
            .find_map(|(levels, it)| Some((levels, real.strip_prefix(it).ok()?)))
            .expect("both paths start at the root");
        target = PathBuf::from_iter(std::iter::repeat_n("..", levels)).join(rest);
    }

    std::os::unix::fs::symlink(target, copy).map_err(|it| not_created(copy, &it))?;
    Ok(true)
}

/// Copies a file from one corpus to the same place in another, which may have a different file there. Returns whether the
/// copy is new.
pub(crate) fn copy_into_corpus(
    file: &Path,
    from: &Path,
    into: &Path,
) -> Result<bool, CommandError> {
    let mut copy = into.join(file.strip_prefix(from).expect("the corpus has the file"));
    files::create_directory(files::directory(&copy))?;

    // The corpus may be untrusted, so a link must not get a private file published. A link within it may lose its target.
    #[cfg(unix)]
    if file.is_symlink() {
        let real = fs::canonicalize(file);
        let corpus = fs::canonicalize(from)?;
        if !(real.as_ref()).is_ok_and(|it| it.starts_with(corpus) && it.is_file()) {
            return copy_link(file, real.ok(), &copy);
        }
    }
    if !file.is_file() {
        return Ok(false);
    }

    let bytes = fs::read(file).map_err(|error| CommandError::unreadable(file, error))?;
    if fs::read(&copy).is_ok_and(|other| other != bytes) {
        // The start and the end of a name say what kind of file it is.
        let (stem, hash) = (file.file_stem().unwrap_or_default(), file_name(&bytes));
        copy.set_file_name(format!("{}.{hash:.8}", stem.display()));
        copy.add_extension(file.extension().unwrap_or_default());
    }

    let is_new = !copy.exists();
    write_new(&copy, &bytes).map(|()| is_new)
}

/// Writes a new file. An existing identical file is not an error.
pub(crate) fn write_new(path: &Path, bytes: &[u8]) -> Result<(), CommandError> {
    match modelfuzz_report::create(path, bytes) {
        Ok(()) => Ok(()),
        Err(error)
            if error.kind() == ErrorKind::AlreadyExists
                && fs::read(path).is_ok_and(|old| old == bytes) =>
        {
            Ok(())
        }
        Err(error) => Err(not_created(path, &error)),
    }
}
