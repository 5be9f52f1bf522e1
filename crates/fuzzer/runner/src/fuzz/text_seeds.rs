//! Converts the text schedules in a corpus, which libFuzzer would decode as unrelated choices, and tells the user's
//! own files from those of earlier searches.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use modelfuzz_core::Target;
use modelfuzz_core::schedule::Schedule;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_pipeline::corpus::Rank;
use modelfuzz_report::join_options;
use modelfuzz_tla::hash::{Set, stable128};
use tempfile::TempDir;

use super::artifacts::inputs;
use super::flags::{CommandLine, flag_value, is_flag_on};
use crate::CommandError;
use crate::error::sanitize;
use crate::files::{create_directory, directory, no_temporary};
use crate::schedule_files::{has_text_name, parse_text, read_bytes, seeds_in, write_copy};

/// Binary copies of a run's text schedules. Dropping this value removes them.
#[derive(Debug, Default)]
pub struct TextSeeds {
    /// The directory with the copies, which is needed until libFuzzer has loaded its corpus.
    pub copies: Option<TempDir>,
    /// A warning for each file that does not run as it would in `replay`.
    pub warnings: BTreeSet<String>,
    /// The paths and the contents of the text files.
    originals: Vec<(PathBuf, Vec<u8>)>,
    /// The hashes of the binary files that a search has named, if another search follows.
    generated: Set<u128>,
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
    let directories = inputs(flags).filter(|path| path.is_dir());
    Ok(files.chain(directories).map(Path::to_owned).collect())
}

impl TextSeeds {
    /// Adds a binary copy of each text schedule to libFuzzer's seeds.
    ///
    /// # Errors
    ///
    /// Fails if a directory cannot be read, a text schedule is invalid, or a copy cannot be written.
    pub fn convert(target: &dyn Target, line: &mut CommandLine) -> Result<TextSeeds, CommandError> {
        let format = TextFormat::new(target, &target.profile(&line.settings.options)?);
        let mut seeds = TextSeeds::default();
        let (mut listed, mut schedules) = (Vec::new(), Vec::new());

        for source in &line.seeds {
            let path = source.to_string_lossy().into_owned();
            if source.is_dir() {
                for path in seeds_in(&path)? {
                    schedules.extend(seeds.read(target, &path, &format, line)?);
                }
            } else if let Some(schedule) = seeds.read(target, &path, &format, line)? {
                schedules.push(schedule);
            } else {
                listed.push(path);
            }
        }

        if is_flag_on(&line.arguments, "merge") || is_flag_on(&line.arguments, "set_cover_merge") {
            seeds.keep_originals(line)?;
        }

        // The children of a merge get their files from their parent.
        if !schedules.is_empty() && !is_flag_on(&line.arguments, "merge_inner") {
            let written = seeds.write(&schedules, listed, line);
            line.arguments.push(written.map_err(no_temporary)?);
        }
        Ok(seeds)
    }

    /// Returns whether libFuzzer has read this input from a text file, which it may have truncated.
    pub fn is_text(&self, input: &[u8]) -> bool {
        !input.is_empty() && self.originals.iter().any(|it| it.1.starts_with(input))
    }

    /// Returns whether an input that libFuzzer has read must run its stable phase. A search need not spend that time on
    /// each input that passed in an earlier one.
    pub fn needs_every_check(&self, input: &[u8]) -> bool {
        !self.generated.contains(&stable128(input))
    }

    /// Copies the text files into the destination of a merge. `cargo fuzz cmin` replaces the corpus with it.
    fn keep_originals(&self, line: &CommandLine) -> Result<(), CommandError> {
        let mut corpora = line.seeds.iter().filter(|path| path.is_dir());
        let Some(destination) = corpora.next() else {
            return Ok(());
        };

        for corpus in corpora {
            for (path, bytes) in &self.originals {
                if let Ok(relative) = path.strip_prefix(corpus) {
                    let copy = destination.join(relative);
                    create_directory(directory(&copy))?;
                    write_copy(&copy, bytes)?;
                }
            }
        }
        Ok(())
    }

    /// Returns a file's schedule if it is text.
    fn read(
        &mut self,
        target: &dyn Target,
        path: &str,
        format: &TextFormat,
        line: &CommandLine,
    ) -> Result<Option<Schedule>, CommandError> {
        // Another job may have replaced the file with a smaller one.
        let Ok(bytes) = read_bytes(path) else {
            return Ok(None);
        };
        let mut warn = |text: String| self.warnings.insert(sanitize(&text).replace('\n', " "));

        let parsed = parse_text(path, &bytes, format)?;
        if parsed.is_some() || has_text_name(path) {
            self.originals.push((path.into(), bytes));
        } else if line.directories.is_some() && Rank::of(path) != Rank::Own {
            self.generated.insert(stable128(&bytes));
        }

        let Some(file) = parsed else {
            return Ok(None);
        };

        let file = file.with_size_in_schedule(&line.settings.options);
        let current = line.settings.file_args(target);
        if file.options.iter().any(|option| !current.contains(option)) {
            let options = join_options(&file.options);
            warn(format!(
                "the seed {path} runs without its recorded options: {options}"
            ));
        }

        let limit = line.settings.options.max_choices;
        if file.schedule.0.len() > limit {
            warn(format!(
                "skipping all but {limit} choices of {path}; raise --max-choices"
            ));
        }
        Ok(Some(file.schedule))
    }

    /// Writes the copies, and returns the argument that adds them to the `listed` seeds.
    fn write(
        &mut self,
        schedules: &[Schedule],
        mut listed: Vec<String>,
        line: &CommandLine,
    ) -> io::Result<OsString> {
        let directory = self.copies.insert(tempfile::tempdir()?).path();
        for (number, schedule) in schedules.iter().enumerate() {
            let path = directory.join(number.to_string());
            fs::write(&path, schedule.to_bytes())?;
            listed.push(path.display().to_string());
        }

        // `-fork` and `-merge` read only directories. Elsewhere, the first directory would receive the new inputs.
        if line.has_children && inputs(&line.arguments[1..]).next().is_some() {
            return Ok(directory.into());
        }

        let list = directory.join("list");
        fs::write(&list, listed.join(","))?;
        Ok(format!("-seed_inputs=@{}", list.display()).into())
    }
}
