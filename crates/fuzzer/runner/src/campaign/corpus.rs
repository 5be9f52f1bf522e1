//! Prunes the campaign's corpus together with the workers' new schedules. Their journals have the features, so no
//! schedule runs.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use modelfuzz_engine::features::Feature;
use modelfuzz_engine::prune::Pruner;
use modelfuzz_report::file_name;
use modelfuzz_tla::hash::{Map, Set};

use super::directory::{CORPUS, Directory};
use super::worker_directory::WorkerDirectory;
use crate::CommandError;
use crate::fuzz::journal::{self, Record, decode_features, encode_features};

/// The file with all features that the workers have reached.
const FEATURES: &str = "features";

/// The number of samples of coverage growth in a round.
const SAMPLES: u64 = 20;

/// A merge in progress.
pub(super) struct CorpusMerge {
    /// The names of the files in the corpus.
    present: BTreeSet<String>,
    /// The names of those that pruning may remove.
    pub removable: BTreeSet<String>,
    /// The features before the round.
    known: Set<Feature>,
    pruner: Pruner,
    /// The names and the schedules of its candidates.
    candidates: Vec<(String, Vec<u8>)>,
    /// The names of the schedules in the journals so far.
    seen: Set<String>,
    /// When a worker first reached each new feature, in milliseconds.
    discoveries: Map<Feature, u32>,
    /// The time that workers spent between loading two schedules, and the number of these intervals.
    load_millis: u64,
    loads: u64,
}

/// The corpus after a merge.
pub(super) struct Merged {
    pub features: usize,
    /// The number of files, including the redundant ones.
    pub schedules: usize,
    /// The names of the new files.
    pub added: Vec<String>,
    /// The files that the others make redundant. They can go once the new files are durable.
    pub redundant: Vec<String>,
}

impl CorpusMerge {
    pub(super) fn new(directory: &Directory) -> Result<CorpusMerge, CommandError> {
        let present = BTreeSet::from_iter(directory.list(CORPUS)?);

        // The user may have emptied the corpus in order to start afresh.
        let known = directory.read(FEATURES)?.filter(|_| !present.is_empty());
        Ok(CorpusMerge {
            present,
            known: decode_features(&known.unwrap_or_default())
                .into_iter()
                .collect(),
            removable: BTreeSet::new(),
            pruner: Pruner::default(),
            candidates: Vec::new(),
            seen: Set::default(),
            discoveries: Map::default(),
            load_millis: 0,
            loads: 0,
        })
    }

    pub(super) fn add_worker(&mut self, worker: &WorkerDirectory) -> Result<(), CommandError> {
        for log in worker.logs() {
            let path = log.with_extension("journal");
            match journal::read(&path) {
                Ok(records) => self.add_journal(records),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(CommandError::unreadable(&path, error)),
            }
        }
        Ok(())
    }

    fn add_journal(&mut self, records: Vec<Record>) {
        let mut last_millis = None;
        for record in records {
            let name = file_name(&record.schedule);
            let is_loaded = self.present.contains(&name);

            if is_loaded && let Some(last) = last_millis {
                self.load_millis += u64::from(record.millis.saturating_sub(last));
                self.loads += 1;
            }
            last_millis = is_loaded.then_some(record.millis);

            for feature in &record.features[..record.new] {
                if !self.known.contains(feature) {
                    let first = self.discoveries.entry(*feature).or_insert(record.millis);
                    *first = record.millis.min(*first);
                }
            }

            // One worker's record is enough: it omits only features that many of its other records have.
            if !self.seen.insert(name.clone()) {
                continue;
            }
            if is_loaded && !self.removable.contains(&name) {
                self.pruner.keep(&record.features);
            } else {
                self.pruner.add(&record.features, record.work.into());
                self.candidates.push((name, record.schedule));
            }
        }
    }

    /// Returns the time for loading one schedule in microseconds, if workers have loaded any.
    pub(super) fn load_micros(&self) -> Option<u64> {
        (1000 * self.load_millis).checked_div(self.loads)
    }

    /// Returns `[milliseconds, features]` samples for a round of this length.
    pub(super) fn growth(&self, millis: u64) -> Vec<[u64; 2]> {
        let mut times = Vec::from_iter(self.discoveries.values().copied());
        times.sort_unstable();

        let mut samples = Vec::new();
        for sample in 0..=SAMPLES {
            let time = millis * sample / SAMPLES;
            let count = times.partition_point(|&first| u64::from(first) < time);
            samples.push([time, (self.known.len() + count) as u64]);
        }
        samples
    }

    /// Selects schedules for a `budget` of work, and adds the new ones to the corpus.
    pub(super) fn write(self, directory: &Directory, budget: u64) -> Result<Merged, CommandError> {
        let selected = BTreeSet::from_iter(self.pruner.select(usize::MAX, budget).candidates);

        let (mut added, mut redundant) = (Vec::new(), Vec::new());
        for (index, (name, schedule)) in self.candidates.into_iter().enumerate() {
            match (selected.contains(&index), self.present.contains(&name)) {
                (true, false) => {
                    directory.write(&format!("{CORPUS}/{name}"), &schedule)?;
                    added.push(name);
                }
                (false, true) => redundant.push(name),
                _ => {}
            }
        }
        directory.sync()?;

        let mut features = self.known;
        features.extend(self.discoveries.into_keys());
        let features = Vec::from_iter(features);
        directory.write_durably(FEATURES, &encode_features(&features))?;

        Ok(Merged {
            features: features.len(),
            schedules: self.present.len() + added.len(),
            added,
            redundant,
        })
    }

    /// Forgets the known features, because the code has changed and the corpus may no longer reach
    /// them.
    pub(super) fn forget_features(&mut self) {
        self.known.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Merges journals of schedules with their features. Returns the schedules in the corpus.
    fn merge(directory: &Directory, journals: &[&[(&str, &[u64])]]) -> Vec<String> {
        let mut merge = CorpusMerge::new(directory).unwrap();
        merge.removable = merge.present.clone();
        for journal in journals {
            let records = journal.iter().map(|(schedule, features)| Record {
                millis: 0,
                schedule: schedule.as_bytes().to_vec(),
                work: 1,
                features: features.iter().copied().map(Feature::from_hash).collect(),
                new: 0,
            });
            merge.add_journal(records.collect());
        }
        for name in merge.write(directory, 3).unwrap().redundant {
            directory.remove(&format!("{CORPUS}/{name}")).unwrap();
        }

        let mut schedules = Vec::new();
        for name in directory.list(CORPUS).unwrap() {
            let bytes = directory.read(&format!("{CORPUS}/{name}")).unwrap();
            schedules.push(String::from_utf8(bytes.unwrap()).unwrap());
        }
        schedules.sort();
        schedules
    }

    #[test]
    fn the_corpus_keeps_the_best_schedules_and_those_that_no_worker_has_loaded() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = &Directory::open(temporary.path()).unwrap();

        let first: &[(&str, &[u64])] = &[("a", &[1, 2]), ("b", &[3])];
        let second: &[(&str, &[u64])] = &[("c", &[1]), ("d", &[4])];
        assert_eq!(merge(directory, &[first, second]), ["a", "b", "d"]);

        // Each worker found one of two equivalent schedules redundant. No worker loaded `d`.
        let first: &[(&str, &[u64])] = &[("a", &[1, 2, 3]), ("b", &[])];
        let second: &[(&str, &[u64])] = &[("b", &[1, 2, 3]), ("a", &[])];
        let kept = merge(directory, &[first, second]);
        assert_eq!(kept, ["a", "d"]);

        // The budget has room for three.
        let many: &[(&str, &[u64])] =
            &[("a", &[1]), ("d", &[4, 5]), ("e", &[6, 7]), ("f", &[8, 9])];
        assert_eq!(merge(directory, &[many]), ["d", "e", "f"]);

        directory.write("corpus/mine", b"user").unwrap();
        assert!(merge(directory, &[&[("user", &[])]]).contains(&"user".to_owned()));
    }
}
