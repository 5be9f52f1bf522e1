//! A worker's journal: each schedule that reached new features, with those features.
//!
//! With the features on record, a campaign merges corpora without running any schedule again. A
//! record is three little-endian `u32`s (milliseconds, schedule bytes, features), the schedule, and
//! a `u64` for each feature.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use modelfuzz_engine::features::Feature;

use crate::CommandError;

/// Appends to a journal.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
}

/// A schedule in a journal.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Record {
    /// The time since the process began to search.
    pub millis: u32,
    pub schedule: Vec<u8>,
    /// The features that no earlier schedule of the process had.
    pub features: Vec<u64>,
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
        })
    }

    /// Adds a schedule. `features` may have duplicates.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written, for example because the disk is full.
    pub fn add(
        &mut self,
        time: Duration,
        schedule: &[u8],
        features: &[Feature],
    ) -> Result<(), CommandError> {
        let mut features = Vec::from_iter(features.iter().map(|feature| feature.hash()));
        features.sort_unstable();
        features.dedup();

        let mut bytes = Vec::new();
        for number in [time.as_millis() as usize, schedule.len(), features.len()] {
            bytes.extend((number as u32).to_le_bytes());
        }
        bytes.extend(schedule);
        bytes.extend(encode_features(&features));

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
    let (millis, length, count) = (number()?, number()?, number()?);

    Some(Record {
        millis,
        schedule: rest.split_off(..length as usize)?.to_vec(),
        features: decode_features(rest.split_off(..8 * count as usize)?),
    })
}

pub(crate) fn encode_features(features: &[u64]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(8 * features.len());
    for feature in features {
        bytes.extend_from_slice(&feature.to_le_bytes());
    }
    bytes
}

pub(crate) fn decode_features(bytes: &[u8]) -> Vec<u64> {
    let (words, _) = bytes.as_chunks();
    words.iter().map(|word| u64::from_le_bytes(*word)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_journal_that_is_cut_anywhere_keeps_its_complete_records() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("journal");
        let features = [2, 1, 2].map(Feature::from_hash);

        let mut journal = Journal::create(&path).unwrap();
        for schedule in [b"one", b"two"] {
            let time = Duration::from_millis(7);
            journal.add(time, schedule, &features).unwrap();
        }

        let size = path.metadata().unwrap().len();
        for length in (0..=size).rev() {
            journal.file.set_len(length).unwrap();
            let records = read(&path).unwrap();

            assert_eq!(records.len() as u64, 2 * length / size);
            for (record, schedule) in records.iter().zip([b"one", b"two"]) {
                assert_eq!(record.schedule, schedule);
                assert_eq!((record.millis, &record.features[..]), (7, &[1, 2][..]));
            }
        }
    }
}
