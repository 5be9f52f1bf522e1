//! Prepares a run's corpus for libFuzzer, which would cut long schedules, and decode any other file as choices.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_pipeline::Session;
use modelfuzz_pipeline::corpus::{Contents, Entry, Rank, Reader, Unchecked};
use tempfile::TempDir;

use super::artifacts::inputs;
use super::flags::{CommandLine, flag_value, is_flag_on};
use crate::files::no_temporary;
use crate::schedule_files::{copy_into_corpus, list_corpus};
use crate::{CommandError, Settings};

/// What a run starts from. Dropping this value removes the copies.
#[derive(Debug, Default)]
pub struct Seeds {
    /// The directory with binary copies of the text schedules, which is needed until libFuzzer has loaded its corpus.
    pub copies: Option<TempDir>,
    /// The files that do not run.
    pub unchecked: Unchecked,
    /// The files whose headers ask for other settings, so that each needs a job of its own.
    pub(super) foreign: Vec<(Entry, Settings)>,
    /// The schedules of the other text files.
    texts: Vec<Schedule>,
    /// The schedules that must run, because a person or `merge` has chosen them.
    required: Vec<(Entry, Schedule)>,
    /// The files that are no binary schedules, and their contents as libFuzzer will read them.
    ignored: Vec<PathBuf>,
    ignored_inputs: Vec<Vec<u8>>,
}

/// Returns [`CommandLine::seeds`].
pub(super) fn sources(flags: &[OsString]) -> Result<Vec<PathBuf>, CommandError> {
    let mut list = flag_value(flags, "seed_inputs").unwrap_or("").to_owned();
    if let Some(path) = list.strip_prefix('@').map(Path::new) {
        list = fs::read_to_string(path).map_err(|error| CommandError::unreadable(path, error))?;
    }

    let files = list
        .split(',')
        .filter(|file| !file.is_empty())
        .map(Path::new);
    Ok(files.chain(inputs(flags)).map(Path::to_owned).collect())
}

impl Seeds {
    /// Reads the corpus, and makes room for its longest schedule in the command line.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read, a text schedule is invalid, or the user has named only files that are no schedules.
    pub fn read(target: &dyn Target, line: &mut CommandLine) -> Result<Seeds, CommandError> {
        let settings = &line.settings;
        let (mut seeds, mut longest, mut count) = (Seeds::default(), Schedule::default(), 0);

        for entry in entries(&line.seeds)? {
            let contents = Reader { target, settings }.read(&entry)?;
            count += usize::from(!matches!(contents, Contents::Other));
            if !matches!(&contents, Contents::Schedule(file) if !file.is_text) {
                seeds.ignored.push(entry.path.clone());
            }

            match contents {
                Contents::Other => {}
                Contents::Unusable(reason) => seeds.unchecked.add(&entry, &reason),
                Contents::Schedule(ref file) if let Some(own) = &file.own_settings => {
                    seeds.foreign.push((entry, own.clone()));
                }
                Contents::Schedule(file) => {
                    if file.schedule.0.len() > longest.0.len() {
                        longest.clone_from(&file.schedule);
                    }
                    seeds.add(entry, file.schedule, file.is_text);
                }
            }
        }

        if let ([file, ..], 0) = (line.artifacts.files(), count) {
            return Err(CommandError::usage(format!(
                "{} is not a schedule",
                file.display()
            )));
        }
        line.allow(longest.0.len());
        Ok(seeds)
    }

    fn add(&mut self, entry: Entry, schedule: Schedule, is_text: bool) {
        if is_text {
            self.texts.push(schedule.clone());
        }
        if is_text || entry.rank != Rank::Found {
            self.required.push((entry, schedule));
        }
    }

    /// Adds a binary copy of each text schedule to libFuzzer's inputs.
    ///
    /// # Errors
    ///
    /// Fails if a copy cannot be written.
    pub fn hand_over(&mut self, line: &mut CommandLine) -> Result<(), CommandError> {
        let limit = line.number("max_len").filter(|it| *it > 0);
        for path in self.ignored.iter().filter(|it| it.is_file()) {
            let mut bytes = Vec::new();
            let file = File::open(path).map(|it| it.take(limit.unwrap_or(u64::MAX)));
            (file.and_then(|mut it| it.read_to_end(&mut bytes)))
                .map_err(|error| CommandError::unreadable(path, error))?;
            self.ignored_inputs.push(bytes);
        }

        // The children of a merge get their files from their parent.
        if is_flag_on(&line.arguments, "merge_inner") {
            return Ok(());
        }
        if line.merges() {
            self.keep_own_files(line)?;
        }
        if !self.texts.is_empty() {
            let arguments = self.write_copies(line).map_err(no_temporary)?;
            line.arguments.extend(arguments);
        }
        Ok(())
    }

    /// Notes the required schedules that this session will refuse to run.
    pub fn note_objections(&mut self, session: &Session<'_>) {
        for (entry, schedule) in std::mem::take(&mut self.required) {
            if let Some(reason) = session.objection(&schedule) {
                self.unchecked.add(&entry, &reason);
            }
        }
    }

    /// Returns whether libFuzzer has read this input from a file that is no binary schedule. It may have truncated it.
    pub fn is_ignored(&self, input: &[u8]) -> bool {
        !input.is_empty() && self.ignored_inputs.iter().any(|it| it.starts_with(input))
    }

    /// Copies whatever a person has named or written into the destination of a merge. `cargo fuzz cmin` replaces the
    /// corpus with it.
    fn keep_own_files(&self, line: &CommandLine) -> Result<(), CommandError> {
        let mut corpora = line.seeds.iter().filter(|path| path.is_dir());
        let Some(destination) = corpora.next() else {
            return Ok(());
        };

        for corpus in corpora {
            for entry in list_corpus(corpus)? {
                if entry.rank == Rank::Own || self.ignored.contains(&entry.path) {
                    copy_into_corpus(&entry.path, corpus, destination)?;
                }
            }
        }
        Ok(())
    }

    /// Writes the copies, and returns the arguments that make libFuzzer run them.
    fn write_copies(&mut self, line: &CommandLine) -> io::Result<Vec<OsString>> {
        let directory = self.copies.insert(tempfile::tempdir()?).path();
        let mut paths = Vec::new();
        for (number, schedule) in self.texts.iter().enumerate() {
            let path = directory.join(number.to_string());
            fs::write(&path, schedule.to_bytes())?;
            paths.push(path.into_os_string());
        }

        if !line.artifacts.files().is_empty() {
            return Ok(paths);
        }

        // `-fork` and `-merge` read only directories. Elsewhere, the first directory would receive the new inputs.
        if line.has_children && inputs(&line.arguments[1..]).next().is_some() {
            return Ok(vec![directory.into()]);
        }

        let listed = line.seeds.iter().filter(|it| it.is_file());
        let listed = listed.filter(|it| !self.ignored.contains(it));
        paths.splice(..0, listed.map(OsString::from));

        let list = directory.join("list");
        fs::write(&list, paths.join(",".as_ref()).as_encoded_bytes())?;
        Ok(vec![format!("-seed_inputs=@{}", list.display()).into()])
    }
}

/// Lists the files among some files and directories.
fn entries(sources: &[PathBuf]) -> Result<Vec<Entry>, CommandError> {
    let mut entries = Vec::new();
    for source in sources {
        if source.is_dir() {
            entries.extend(list_corpus(source)?);
        } else {
            entries.push(Entry::new(source));
        }
    }
    Ok(entries)
}
