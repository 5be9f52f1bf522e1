//! A worker's journal: each schedule that it loaded or that reached new features, with its rare features.
//!
//! With these on record, a campaign prunes its corpus without running any schedule again. A record is five little-endian
//! `u32`s (milliseconds, work, schedule bytes, new features, other features), the schedule, and the features.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use modelfuzz_engine::features::Feature;
use modelfuzz_engine::prune::Census;

use crate::CommandError;

/// Appends to a journal.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
    census: Census,
}

/// A schedule in a journal.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Record {
    /// The time since the process began to search.
    pub millis: u32,
    pub schedule: Vec<u8>,
    pub work: u32,
    /// The features that few earlier schedules of the process had. None had the first `new` ones.
    pub features: Vec<Feature>,
    pub new: usize,
}

impl Journal {
    /// Creates a journal.
    ///
    /// # Errors
    ///
    /// Returns an error if the file exists or cannot be written.
    pub fn create(path: &Path) -> Result<Journal, CommandError> {
        Ok(Journal {
            file: File::create_new(path).map_err(|error| CommandError::unwritable(path, error))?,
            path: path.to_owned(),
            census: Census::default(),
        })
    }

    /// Adds a schedule with all its features.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written, for example because the disk is full.
    pub fn add(
        &mut self,
        time: Duration,
        schedule: &[u8],
        work: u64,
        features: &[Feature],
    ) -> Result<(), CommandError> {
        let [new, rare] = self.census.add(features);
        let (millis, work) = (time.as_millis() as usize, work as usize);

        let mut bytes = Vec::new();
        for number in [millis, work, schedule.len(), new.len(), rare.len()] {
            bytes.extend((number as u32).to_le_bytes());
        }
        bytes.extend(schedule);
        bytes.extend(encode_features(&[new, rare].concat()));

        let written = self.file.write_all(&bytes);
        written.map_err(|error| CommandError::unwritable(&self.path, error))
    }
}

/// Reads the complete records of a journal. A killed process may have left an incomplete one.
pub(crate) fn read(path: &Path) -> io::Result<Vec<Record>> {
    let bytes = fs::read(path)?;

    let mut rest = &bytes[..];
    Ok(std::iter::from_fn(|| next_record(&mut rest)).collect())
}

fn next_record(rest: &mut &[u8]) -> Option<Record> {
    let mut number = || Some(u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?));
    let (millis, work, length) = (number()?, number()?, number()?);
    let (new, rare) = (number()? as usize, number()? as usize);

    Some(Record {
        millis,
        work,
        schedule: rest.split_off(..length as usize)?.to_vec(),
        features: decode_features(rest.split_off(..8 * (new + rare))?),
        new,
    })
}

pub(crate) fn encode_features(features: &[Feature]) -> Vec<u8> {
    Vec::from_iter(features.iter().map(|it| it.to_bytes())).into_flattened()
}

pub(crate) fn decode_features(bytes: &[u8]) -> Vec<Feature> {
    let (words, _) = bytes.as_chunks();
    words.iter().copied().map(Feature::from_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_journal_that_is_cut_anywhere_keeps_its_complete_records() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal");
        let features = [2, 1].map(Feature::from_hash);

        let mut journal = Journal::create(&path).unwrap();
        for schedule in [b"one", b"two"] {
            let time = Duration::from_millis(7);
            journal.add(time, schedule, 9, &features).unwrap();
        }

        let size = path.metadata().unwrap().len();
        for length in (0..=size).rev() {
            journal.file.set_len(length).unwrap();
            let records = read(&path).unwrap();

            assert_eq!(records.len() as u64, 2 * length / size);
            for (record, (schedule, new)) in records.iter().zip([(b"one", 2), (b"two", 0)]) {
                assert_eq!((&record.schedule[..], record.new), (&schedule[..], new));
                assert_eq!((record.millis, record.work), (7, 9));
                assert_eq!(record.features, features);
            }
        }
    }
}
