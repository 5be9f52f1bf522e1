//! Reads a file of a corpus.

use std::path::Path;
use std::{fmt, fs, io};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_report::{ReproFile, printable};

use super::{Entry, Rank, header};
use crate::Settings;

/// The maximum size of a schedule.
const MAX_BYTES: u64 = 16 << 20;

/// The extensions and the names of files that accompany schedules. A line of prose may look like a choice, and any bytes
/// decode as choices, so their contents cannot tell.
const OTHER_EXTENSIONS: [&str; 8] = ["gz", "html", "json", "md", "pdf", "png", "svg", "zip"];
const OTHER_STEMS: [&str; 2] = ["license", "readme"];

/// What a checkout without Git LFS has in place of a file.
const LFS_POINTER: &[u8] = b"version https://git-lfs";

/// Reads files for a test or a command with these settings.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "a target has nothing to show")]
#[expect(missing_docs, reason = "the fields are described above")]
pub struct Reader<'a> {
    pub target: &'a dyn Target,
    pub settings: &'a Settings,
}

/// What a file turns out to be.
#[derive(Debug)]
pub enum Contents {
    /// A schedule that can run.
    Schedule(Box<File>),
    /// A schedule that cannot run as it is meant to. The reason continues a sentence that starts with its name.
    Unusable(String),
    /// Something else, such as a README, or a file that another job has just removed.
    Other,
}

/// A schedule from a corpus.
#[derive(Debug)]
pub struct File {
    /// All of its choices, however few a new schedule may have.
    pub schedule: Schedule,
    /// Whether it is in text form.
    pub is_text: bool,
    /// The settings that its header asks for, if they differ from the reader's.
    pub own_settings: Option<Settings>,
}

/// A file that cannot be read, or is not a valid text schedule.
#[derive(Debug)]
pub struct ReadError(String);

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Reader<'_> {
    /// Reads a file. Only a text schedule makes the target load its profile.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or has a syntax error.
    pub fn read(self, entry: &Entry) -> Result<Contents, ReadError> {
        let (path, name) = (&*entry.path, entry.name());
        let unreadable = |error| ReadError(format!("could not read {name}: {error}"));
        let is_gone = |error: &io::Error| error.kind() == io::ErrorKind::NotFound;

        let metadata = match fs::metadata(path) {
            Ok(metadata) if metadata.is_file() => metadata,
            Ok(metadata) if metadata.is_dir() => {
                let reason = "is a link to a directory; copy its files into the corpus";
                return Ok(Contents::Unusable(reason.to_owned()));
            }
            Err(error) if !is_gone(&error) => return Err(unreadable(error)),
            Err(_) if path.is_symlink() && !is_hidden(path) => {
                let reason = "is a broken link; restore its target, or delete it";
                return Ok(Contents::Unusable(reason.to_owned()));
            }
            // Reading a named pipe could block forever.
            _ => return Ok(Contents::Other),
        };

        if metadata.len() > MAX_BYTES {
            let reason = format!("{name} is not a schedule: it is larger than {MAX_BYTES} bytes");
            return (has_other_name(path).then_some(Contents::Other)).ok_or(ReadError(reason));
        }

        match fs::read(path) {
            Ok(bytes) => (self.decode(entry, &bytes))
                .map_err(|error| ReadError(format!("{name} is not a schedule: {error}"))),
            Err(error) if is_gone(&error) => Ok(Contents::Other),
            Err(error) => Err(unreadable(error)),
        }
    }

    fn decode(self, entry: &Entry, bytes: &[u8]) -> Result<Contents, Box<dyn std::error::Error>> {
        let (path, faults) = (&*entry.path, self.target.description().faults);

        // This spares the files of a long search all tests for text.
        let is_binary = entry.rank != Rank::Own && bytes.contains(&0);
        if !is_binary {
            if bytes.starts_with(LFS_POINTER) && !has_other_name(path) {
                let reason = "is a Git LFS pointer; run `git lfs pull`";
                return Ok(Contents::Unusable(reason.to_owned()));
            }
            if !is_schedule(path, bytes, faults) {
                return Ok(Contents::Other);
            }
            if ReproFile::is_text(path, bytes, faults) || ReproFile::is_any_text(path, bytes) {
                return self.parse(bytes);
            }
        }

        Ok(Contents::Schedule(Box::new(File {
            schedule: Schedule::from_bytes(bytes, usize::MAX),
            is_text: false,
            own_settings: None,
        })))
    }

    fn parse(self, bytes: &[u8]) -> Result<Contents, Box<dyn std::error::Error>> {
        let mut head = ReproFile::default();
        if ReproFile::has_header(bytes) {
            head = ReproFile::parse_comments(&ReproFile::decode(bytes)?)?;
        }

        // The options decide which operations there are, so the header comes first.
        let options = match header::apply(self.target, self.settings, &mut head) {
            Ok(options) => options,
            Err(reason) => return Ok(Contents::Unusable(reason)),
        };
        let profile = self.target.profile(&options)?;
        let mut file = ReproFile::from_text(bytes, &TextFormat::new(self.target, &profile))?;

        // A person has written these choices down, so the file would miss its point without them.
        if let Some(disabled) = profile.disabled.describe_in(&file.schedule.0) {
            return Ok(Contents::Unusable(format!(
                "cannot run whole: {}; remove such choices from the file",
                printable(&disabled)
            )));
        }

        file.nodes = head.nodes;
        Ok(Contents::Schedule(Box::new(File {
            schedule: file.with_size_in_schedule(&options).schedule,
            is_text: true,
            own_settings: (options != self.settings.options).then(|| Settings {
                options,
                ..self.settings.clone()
            }),
        })))
    }
}

/// Returns whether a file in a directory of schedules is meant as one, valid or not.
pub fn is_schedule(path: &Path, bytes: &[u8], faults: FaultTable) -> bool {
    if ReproFile::has_header(bytes) {
        return true;
    }
    if has_other_name(path) {
        return false;
    }

    // Text in another encoding may well be a schedule, and deserves an error.
    let is_prose = ReproFile::is_any_text(path, bytes) && str::from_utf8(bytes).is_ok();
    !is_prose || ReproFile::is_text(path, bytes, faults)
}

fn is_hidden(path: &Path) -> bool {
    (path.file_name()).is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

fn has_other_name(path: &Path) -> bool {
    let is_among = |part: Option<&std::ffi::OsStr>, names: &[&str]| {
        part.is_some_and(|part| names.iter().any(|name| part.eq_ignore_ascii_case(name)))
    };
    is_hidden(path)
        || is_among(path.extension(), &OTHER_EXTENSIONS)
        || is_among(path.file_stem(), &OTHER_STEMS)
}
