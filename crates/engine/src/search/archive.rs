//! The archive keeps the cheapest prefix that reaches each feature.
//!
//! The search returns to the prefixes of rare features and continues from there. See Ecoffet,
//! Huizinga, Lehman, Stanley and Clune: "First return, then explore" (Nature, 2021).

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::rc::Rc;

use modelfuzz_adapter::schedule::Choice;
use modelfuzz_tla::hash::Map;

use crate::features::{Feature, SIZE, Sink};

/// The features of all executions, with their prefixes.
#[derive(Debug)]
pub struct Archive {
    records: Map<Feature, Record>,
    prefixes: Vec<Prefix>,
    /// The prefixes by their last known scores. Scores only rise, so they are updated on demand.
    queue: BinaryHeap<Reverse<(u64, u32)>>,
    /// The number of hits from which a feature is common.
    pub common: u32,
    is_counter_used: Vec<bool>,
    used_counters: usize,

    /// The cost of the current execution so far.
    pub cost: u32,
    pub muted: bool, pub rarity: f32,
    single: bool,
    /// The features for which the current execution is the cheapest since its last choice.
    won: Vec<Feature>,
    /// The number of prefixes before the current execution.
    finished: usize,
    /// Whether `reported` gets all features, instead of only new features.
    is_complete: bool,
    reported: Vec<Feature>,
    place: (u8, Option<u8>),
}

#[derive(Clone, Copy, Debug)]
struct Record {
    /// The number of executions that reached the feature.
    hits: u32,
    single: bool,
    cost: u32,
    /// The index of the cheapest prefix.
    prefix: u32,
    place: (u8, Option<u8>),
}

#[derive(Debug, Default)]
struct Prefix {
    /// The choices of a whole execution, which all its prefixes share.
    schedule: Option<Rc<[Choice]>>,
    length: u32,
    cost: u32,
    /// The number of times that the search has continued the prefix.
    picks: u32,
    /// The features for which the prefix was the cheapest.
    features: Vec<Feature>,
    /// The number of features for which the prefix is still the cheapest.
    owned: u32,
}

impl Archive {
    pub fn new(common: u32) -> Archive {
        Archive {
            records: Map::default(),
            prefixes: Vec::new(),
            queue: BinaryHeap::new(),
            common,
            is_counter_used: vec![false; SIZE],
            used_counters: 0,
            cost: 0,
            muted: false, rarity: 0.0,
            single: false,
            won: Vec::new(),
            finished: 0,
            is_complete: false,
            reported: Vec::new(),
            place: (0, None),
        }
    }

    pub fn features(&self) -> usize {
        self.records.len()
    }

    pub fn used_counters(&self) -> usize {
        self.used_counters
    }

    /// Returns the new features of the last execution, or all its features if it was complete.
    pub fn reported(&self) -> &[Feature] {
        &self.reported
    }

    /// Starts an execution.
    pub fn begin(&mut self, is_complete: bool) {
        self.is_complete = is_complete;
        self.reported.clear();
    }

    /// Keeps the first `length` choices of the execution if they are the cheapest for a feature.
    pub fn end_choice(&mut self, length: usize) {
        if self.won.is_empty() {
            return;
        }

        self.prefixes.push(Prefix {
            schedule: None,
            length: length as u32,
            cost: self.cost,
            picks: 0,
            owned: self.won.len() as u32,
            features: std::mem::take(&mut self.won),
        });
    }

    /// Ends an execution of these choices.
    pub fn end(&mut self, choices: &[Choice]) {
        if self.finished == self.prefixes.len() {
            return;
        }

        let schedule: Rc<[Choice]> = choices.into();
        for index in self.finished..self.prefixes.len() {
            self.prefixes[index].schedule = Some(Rc::clone(&schedule));
            if let Some(score) = self.score(index as u32) {
                self.queue.push(Reverse((score, index as u32)));
            }
        }
        self.finished = self.prefixes.len();
    }

    /// Returns the prefix with the lowest score among those with fewer than `limit` choices.
    pub fn pick(&mut self, limit: usize) -> Option<(&[Choice], (u8, Option<u8>))> {
        let index = loop {
            let Reverse((known, index)) = self.queue.pop()?;
            let Some(score) = self.score(index) else {
                continue;
            };
            if self.prefixes[index as usize].length as usize >= limit {
                continue;
            }

            self.queue.push(Reverse((score, index)));
            if score <= known {
                break index;
            }
        };

        let prefix = &mut self.prefixes[index as usize];
        prefix.picks += 1;
        let place = prefix
            .features
            .iter()
            .map(|f| self.records[f])
            .min_by_key(|r| r.hits)
            .expect("x")
            .place;
        let schedule = prefix.schedule.as_ref().expect("the execution has ended");
        Some((&schedule[..prefix.length as usize], place))
    }

    /// Returns the score of a prefix, or `None` if cheaper prefixes reach all its features.
    ///
    /// The score is low if the prefix has a rare feature, is cheap, and was rarely continued.
    fn score(&mut self, index: u32) -> Option<u64> {
        let prefix = &mut self.prefixes[index as usize];
        prefix
            .features
            .retain(|feature| self.records[feature].prefix == index);

        let hits = prefix.features.iter().map(|feature| {
            let r = self.records[feature];
            (r.hits + t!("hbase", 0) as u32)
                * if r.single { 1 } else { t!("pweight", 1) as u32 }
                * if r.hits >= self.common * if r.single { 20 } else { 1 } {
                    t!("penalty", 1) as u32
                } else {
                    1
                }
                * if r.place.1.is_some() {
                    t!("mweight", 1) as u32
                } else {
                    1
                }
        });
        let mut rarest = f64::from(hits.clone().min()?);
        if t!("sum", 0) > 0 {
            let e = t!("sum", 0) as i32;
            rarest = hits
                .map(|h| f64::from(h).powi(-e))
                .sum::<f64>()
                .powf(-1.0 / e as f64);
        }
        let cost = f64::from(prefix.cost) + t!("base", 50) as f64;
        let e = |x: usize| x as f64 / 10.0;
        let score = rarest.powf(e(t!("erare", 10)))
            * f64::from(1 + prefix.picks).powf(e(t!("epicks", 10)))
            * cost.powf(e(t!("ecost", 15)));
        Some(score.to_bits())
    }
}

impl Sink for Archive {
    fn single(&mut self, s: bool) {
        self.single = s
    }
    fn locate(&mut self, node: u8, sender: Option<u8>) {
        self.place = (node, sender);
    }

    fn add(&mut self, feature: Feature) -> bool {
        if self.muted {
            return false;
        }
        let next = self.prefixes.len() as u32;
        let record = self.records.entry(feature).or_insert(Record {
            hits: 0,
            single: self.single,
            cost: self.cost,
            prefix: next,
            place: self.place,
        });

self.rarity += 1.0 / (1 + record.hits) as f32;        let is_new = record.hits == 0;
        if is_new {
            let was_used = std::mem::replace(&mut self.is_counter_used[feature.counter()], true);
            self.used_counters += usize::from(!was_used);
            self.won.push(feature);
        } else if self.cost < record.cost && record.prefix != next {
            let former = &mut self.prefixes[record.prefix as usize];
            former.owned -= 1;
            if former.owned == 0 {
                *former = Prefix::default();
            }

            record.cost = self.cost;
            record.prefix = next;
            record.place = self.place;
            self.won.push(feature);
        }

        if is_new || self.is_complete {
            self.reported.push(feature);
        }
        let common = self.common * if record.single { 20 } else { 1 };
        record.hits = common.min(record.hits + 1);
        record.hits == common
    }
}
