//! The files and directories that a fuzz run writes to.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use modelfuzz_report::replace;

use crate::bugs::{Storage, StoredFailure};
use crate::fuzz::flags::{flag_value, is_flag_on};
use crate::fuzz::recorded_input::input_name;
use crate::output::unused_path;
use crate::schedule_files::{
    SHA1_DIGITS, has_other_recording, text_path, write_schedule, write_text_beside,
};
use crate::{CommandError, ReproFile, files, output, warn, writable};

/// The smallest block of a file system.
const BLOCK_BYTES: usize = 512;

/// The location of artifacts: the files to which libFuzzer writes failing inputs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Artifacts {
    prefix: String,
    exact: Option<String>,
    /// The input files, if the command line lists only files. libFuzzer writes no artifacts in that
    /// mode.
    files: Vec<PathBuf>,
}

impl Artifacts {
    /// Reads the location from libFuzzer's arguments, excluding the program name.
    pub(crate) fn from_arguments(arguments: &[OsString]) -> Artifacts {
        let mut files: Vec<PathBuf> = inputs(arguments).map(Path::to_owned).collect();
        if !files.iter().all(|input| input.is_file()) {
            files.clear();
        }

        Artifacts {
            prefix: flag_value(arguments, "artifact_prefix")
                .unwrap_or("")
                .to_owned(),
            exact: flag_value(arguments, "exact_artifact_path").map(str::to_owned),
            files,
        }
    }

    /// Returns the path prefix shared by all artifacts.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Returns the files on the command line, if it names only files.
    pub fn files(&self) -> &[PathBuf] {
        &self.files
    }

    /// Returns the artifact directory.
    pub fn directory(&self) -> PathBuf {
        // A prefix may end with `/` or with the start of a file name. `Path::parent` would remove
        // the last directory in the first case.
        let path = self.exact.as_deref().unwrap_or(&self.prefix);
        match path.rsplit_once('/') {
            Some(("", _)) => PathBuf::from("/"),
            Some((directory, _)) => PathBuf::from(directory),
            None => PathBuf::from("."),
        }
    }

    /// Returns the value of `-exact_artifact_path`, if given.
    pub fn exact(&self) -> Option<&str> {
        self.exact.as_deref()
    }

    /// Saves a failing input where libFuzzer would, and returns the path. Writes nothing if the
    /// input was a file on the command line and no exact path is set. `kind` starts the file name,
    /// and is `crash` or `leak`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn store(
        &self,
        kind: &str,
        input: &[u8],
        recording: &ReproFile,
    ) -> Result<String, CommandError> {
        let path = self.path(kind, input, recording);

        // cargo-fuzz only shows files that have changed, so rewrite the file even if it is
        // identical.
        let is_input = self.files.iter().any(|file| file == Path::new(&path));
        if self.exact.is_some() || !is_input {
            replace(Path::new(&path), input)
                .map_err(|error| CommandError::unwritable(Path::new(&path), error))?;
        }
        Ok(path)
    }

    /// Saves the result of minimising `original` under libFuzzer's name for it, and returns the path.
    pub(crate) fn store_minimized(
        &self,
        original: &[u8],
        result: &[u8],
    ) -> Result<String, CommandError> {
        let path = match &self.exact {
            Some(exact) => relative(exact),
            None => {
                let name = input_name(original);
                let mut path = relative(&format!("{}minimized-from-{name}", self.prefix));
                while std::fs::read(&path).is_ok_and(|bytes| bytes != result) {
                    path += "-new";
                }
                path
            }
        };

        // cargo-fuzz names the file that has changed last, so rewrite it even if it is identical.
        replace(Path::new(&path), result)
            .map_err(|error| CommandError::unwritable(Path::new(&path), error))?;
        Ok(path)
    }

    /// Saves a failing schedule under a free name, along with its text file, and returns its path.
    pub(crate) fn add(&self, file: &ReproFile) -> Result<String, CommandError> {
        self.add_as("crash", file)
    }

    /// Saves a schedule that state matching could not decide, and returns its path.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn add_undecided(&self, file: &ReproFile) -> Result<String, CommandError> {
        self.add_as("undecided", file)
    }

    /// Saves the schedule that has reached the user's goal, and returns its path.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn add_reached(&self, file: &ReproFile) -> Result<String, CommandError> {
        self.add_as("reached", file)
    }

    fn add_as(&self, kind: &str, file: &ReproFile) -> Result<String, CommandError> {
        let path = self.free_path(kind, &file.schedule.to_bytes(), file);
        write_schedule(Path::new(&path), &file.schedule)?;

        if let Err(error) = write_text_beside(Path::new(&path), file) {
            warn(error);
        }
        Ok(path)
    }

    /// Returns the path of the file that contains a failing input, or will contain it.
    fn path(&self, kind: &str, input: &[u8], recording: &ReproFile) -> String {
        if let Some(exact) = &self.exact {
            return relative(exact);
        }

        for file in &self.files {
            // libFuzzer truncates inputs to `-max_len` bytes.
            if std::fs::read(file).is_ok_and(|bytes| bytes.starts_with(input)) {
                return file.to_string_lossy().into_owned();
            }
        }
        self.free_path(kind, input, recording)
    }

    /// Returns a path for a failing input that does not clash with a different file or recording.
    fn free_path(&self, kind: &str, input: &[u8], recording: &ReproFile) -> String {
        let mut path = relative(&format!("{}{kind}-{}", self.prefix, input_name(input)));
        while std::fs::read(&path).is_ok_and(|bytes| bytes != input)
            || has_other_recording(Path::new(&path), recording)
        {
            path += "-new";
        }
        path
    }
}

/// Every turn writes new files, because the user may already be working with an earlier result. The
/// name `.min` is left free for a full `minimize`.
impl Storage for Artifacts {
    fn save(&mut self, failure: &mut StoredFailure, file: &ReproFile) -> Result<(), CommandError> {
        let Some(previous) = &failure.file else {
            failure.file = Some(self.add(file)?);
            return Ok(());
        };

        let path = match previous
            .strip_suffix(".txt")
            .and_then(|it| it.rsplit_once(".short"))
        {
            Some((original, _)) => unused_path(&format!("{original}.short"), ".txt"),
            None => unused_path(&format!("{}.short", text_stem(previous)), ".txt"),
        };
        output::write_text(Path::new(&path), &file.text())?;
        failure.file = Some(path);
        Ok(())
    }

    fn save_page(&mut self, failure: &mut StoredFailure, html: &str) -> Result<(), CommandError> {
        let file = failure.file.as_ref().expect("the schedule was saved first");
        let path = unused_path(file.strip_suffix(".txt").unwrap_or(file), ".html");

        output::write_text(Path::new(&path), html)?;
        failure.page = Some(path);
        Ok(())
    }
}

/// Returns the path of an input's text file, without its extension.
fn text_stem(input: &str) -> String {
    text_path(Path::new(input))
        .with_extension("")
        .display()
        .to_string()
}

/// Makes a path relative if it is under the current directory. cargo-fuzz passes absolute paths.
fn relative(path: &str) -> String {
    if let Ok(directory) = std::env::current_dir()
        && let Ok(relative) = Path::new(path).strip_prefix(directory)
    {
        return relative.to_string_lossy().into_owned();
    }
    path.to_owned()
}

/// Flags that, when non-zero, select a libFuzzer mode other than fuzzing.
const OTHER_MODES: [&str; 7] = [
    "merge",
    "set_cover_merge",
    "merge_inner",
    "minimize_crash",
    "cleanse_crash",
    "analyze_dict",
    "help",
];

/// Returns the first path in libFuzzer's arguments that does not exist and that libFuzzer will not
/// create.
pub(crate) fn missing_path(arguments: &[OsString], artifacts: &Artifacts) -> Option<PathBuf> {
    let mut required: Vec<PathBuf> = inputs(arguments).map(Path::to_owned).collect();

    // With this flag, libFuzzer creates the first corpus and the artifact directory.
    if !is_flag_on(arguments, "create_missing_dirs") {
        required.push(artifacts.directory());
    } else if !required.is_empty() {
        required.remove(0);
    }

    required.into_iter().find(|path| !path.exists())
}

/// Returns the arguments that are not flags: corpora and files.
pub(super) fn inputs(arguments: &[OsString]) -> impl Iterator<Item = &Path> {
    arguments
        .iter()
        .filter(|argument| !argument.to_string_lossy().starts_with('-'))
        .map(Path::new)
}

/// The directories that a fuzz run writes to. libFuzzer prints no error if it cannot write a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Directories {
    /// The directory for new inputs, if any.
    corpus: Option<PathBuf>,
    artifacts: PathBuf,
}

impl Directories {
    /// Reads the directories from libFuzzer's arguments, excluding the program name. Returns `None`
    /// if nothing will be fuzzed.
    pub(crate) fn from_arguments(
        arguments: &[OsString],
        artifacts: &Artifacts,
    ) -> Option<Directories> {
        let has_other_mode = OTHER_MODES.iter().any(|mode| is_flag_on(arguments, mode));
        let only_replays =
            !artifacts.files.is_empty() || flag_value(arguments, "runs") == Some("0");
        if has_other_mode || only_replays {
            return None;
        }

        let corpus = inputs(arguments).next().filter(|input| input.is_dir());
        Some(Directories {
            corpus: corpus.map(Path::to_owned),
            artifacts: artifacts.directory(),
        })
    }

    /// Removes the inputs that libFuzzer has written only in part. It ignores errors, such as a full disk, and names
    /// each input by its hash.
    pub fn remove_partial_inputs(&self) {
        let entries = self.corpus.iter().flat_map(std::fs::read_dir).flatten();
        for path in entries.flatten().map(|entry| entry.path()) {
            let name = files::name(&path);
            let is_hash =
                name.len() == SHA1_DIGITS && name.bytes().all(|it| it.is_ascii_hexdigit());

            // A disk fills up at the end of a block. Any other mismatch is an edit, and must be kept.
            let is_cut = |bytes: Vec<u8>| {
                bytes.len().is_multiple_of(BLOCK_BYTES) && input_name(&bytes) != name
            };
            if is_hash && std::fs::read(&path).is_ok_and(is_cut) {
                let _ = std::fs::remove_file(path);
            }
        }
    }

    /// Checks that the directories are writable.
    ///
    /// # Errors
    ///
    /// Returns an error that names the directory and suggests a remedy.
    pub fn check(&self) -> Result<(), CommandError> {
        let check = |directory: &Path, help: &str| match writable(directory) {
            // libFuzzer creates missing directories.
            Err(error) if directory.exists() => Err(CommandError::usage(format!(
                "could not write to the directory {}: {error}; {help}",
                directory.display()
            ))),
            _ => Ok(()),
        };

        if let Some(corpus) = &self.corpus {
            check(
                corpus,
                "pass a writable directory for new inputs before it, or use --runs=0 to run \
                 only the existing inputs",
            )?;
        }
        check(
            &self.artifacts,
            "choose another directory for failing inputs with -artifact_prefix=DIRECTORY/",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(line: &str) -> Vec<OsString> {
        line.split_whitespace().map(OsString::from).collect()
    }

    fn path(line: &str) -> String {
        Artifacts::from_arguments(&arguments(line)).path("crash", b"abc", &ReproFile::default())
    }

    #[test]
    fn only_inputs_that_a_full_disk_has_cut_short_are_removed() {
        let corpus = tempfile::tempdir().unwrap();
        let [whole, cut, empty, edited] = [1, 2, 3, 4].map(|byte| input_name(&[byte; 1024]));
        for (name, length) in [
            (&*whole, 1024),
            (&cut, 512),
            (&empty, 0),
            (&edited, 16),
            ("mine", 0),
        ] {
            std::fs::write(corpus.path().join(name), vec![1; length]).unwrap();
        }

        let arguments = [corpus.path().into()];
        let directories = Directories::from_arguments(&arguments, &Artifacts::default());
        directories.unwrap().remove_partial_inputs();

        let exists = |name: &str| corpus.path().join(name).exists();
        assert!(exists(&whole) && exists(&edited) && exists("mine"));
        assert!(!exists(&cut) && !exists(&empty));
    }

    const NAME: &str = "crash-a9993e364706816aba3e25717850c26c9cd0d89d";

    #[test]
    fn artifacts_are_where_libfuzzer_writes_them() {
        assert_eq!(path("-runs=5 corpus"), NAME);
        assert_eq!(
            path("-artifact_prefix=out/a- -artifact_prefix=out/"),
            format!("out/{NAME}")
        );
        assert_eq!(
            path("-artifact_prefix=out/ -exact_artifact_path=here"),
            "here"
        );

        let absolute = std::env::current_dir().unwrap().join("artifacts/");
        assert_eq!(
            path(&format!("-artifact_prefix={}", absolute.display())),
            format!("artifacts/{NAME}")
        );
    }

    #[test]
    fn a_file_that_is_run_is_its_own_artifact() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        let other = directory.path().join("other");
        std::fs::write(&file, b"abc").unwrap();
        std::fs::write(&other, b"xyz").unwrap();

        let (file, other) = (file.to_str().unwrap(), other.to_str().unwrap());
        assert_eq!(path(&format!("{other} {file}")), file);
        assert_eq!(path(other), NAME);
    }

    #[test]
    fn missing_paths_are_found() {
        let missing = |line: &str| {
            let arguments = arguments(line);
            let missing = missing_path(&arguments, &Artifacts::from_arguments(&arguments));
            missing
                .map(|path| path.display().to_string())
                .unwrap_or_default()
        };

        assert_eq!(missing("-merge=1 src nowhere"), "nowhere");
        assert_eq!(missing("-runs=0 -artifact_prefix=nowhere/ src"), "nowhere");
        assert_eq!(
            missing("-create_missing_dirs=1 -artifact_prefix=nowhere/ nowhere src"),
            ""
        );
        assert_eq!(
            missing("-create_missing_dirs=1 nowhere nor/here"),
            "nor/here"
        );
        assert_eq!(missing("-runs=5 src Cargo.toml"), "");
    }

    #[test]
    fn only_fuzz_runs_write_to_directories() {
        let corpus = |line: &str| {
            let arguments = arguments(line);
            Directories::from_arguments(&arguments, &Artifacts::from_arguments(&arguments))
                .map(|directories| directories.corpus)
        };

        assert_eq!(
            corpus("-runs=0 -runs=5 -merge=0 src Cargo.toml"),
            Some(Some("src".into()))
        );
        assert_eq!(corpus(""), Some(None));
        assert_eq!(corpus("Cargo.toml src"), Some(None));

        for other in [
            "-runs=0 src",
            "-merge=1 src tests",
            "-minimize_crash=1 Cargo.toml",
            "Cargo.toml",
            "-help=1",
        ] {
            assert_eq!(corpus(other), None, "{other}");
        }
    }
}
