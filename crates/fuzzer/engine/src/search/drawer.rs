//! Draws all that a plan fixes before its execution: the cluster size, the options, the length and the scheduler.

use modelfuzz_core::schedule::{Choice, Configuration, Rng, Schedule};
use modelfuzz_core::search::Mix;
use modelfuzz_core::{Options, TargetOption};

use super::lengths::Lengths;
use super::plan::{Mode, Plan};
use crate::scheduler::one_of;

/// The shortest new schedule, unless the limit is lower.
const MIN_LENGTH: usize = 60;

/// The percentage of new schedules and tails that start with a dictionary entry, if any. Half of them cut it short.
const DICTIONARY_PERCENT: u8 = 25;

/// The percentage of a fault-free scheduler's executions that have the restart check.
const RESTART_CHECK_PERCENT: u8 = 5;

/// The parts of a search that all stages draw from.
#[derive(Debug)]
pub struct Drawer {
    pub options: Options,
    /// The options that a schedule can choose.
    varying: Vec<TargetOption>,
    pub dictionary: Vec<Schedule>,
    /// The lengths for each of the [sizes](Options::sizes).
    lengths: Vec<Lengths>,
}

impl Drawer {
    pub fn new(options: &Options, varying: Vec<TargetOption>) -> Drawer {
        let sizes = options.sizes().iter();
        Drawer {
            lengths: sizes.map(|nodes| Lengths::new(options, *nodes)).collect(),
            options: options.clone(),
            varying,
            dictionary: Vec::new(),
        }
    }

    /// Returns the lengths for the cluster size of a schedule.
    pub fn lengths_of(&mut self, choices: &[Choice]) -> &mut Lengths {
        let nodes = self.options.size_for(Configuration::of(choices));
        let position = self.options.sizes().iter().position(|it| *it == nodes);
        &mut self.lengths[position.expect("the size is listed")]
    }

    /// Plans a schedule from scratch, for the cluster size that has had the least work.
    pub fn new_schedule(&self, mix: &Mix, limit: usize, mode: Mode, rng: &mut Rng) -> Plan {
        let sizes = self.options.sizes().iter().zip(&self.lengths);
        let least = sizes.min_by_key(|(_, lengths)| lengths.work);
        let (nodes, lengths) = least.expect("there is a size");

        let limit = limit.min(lengths.limit());
        let percent = rng.pick(mix.length_percents).expect("a mix has lengths");
        let length = MIN_LENGTH.max(limit * percent / 100);

        let mut choices = self.dictionary_entry(rng).to_vec();
        choices.truncate(room_for_prefix(limit).max(1));

        // A dictionary entry may have its own configuration.
        let configuration = match choices.first() {
            Some(Choice::Configure(_)) => None,
            _ if *nodes == self.options.nodes => self.configuration(mix, rng),
            _ => Some(Configuration {
                nodes: Some(*nodes),
                ..self.configuration(mix, rng).unwrap_or_default()
            }),
        };
        choices.splice(..0, configuration.map(Choice::Configure));

        let weights = mix.schedulers.iter().map(|it| it.new_weight);
        let scheduler = rng.weighted(weights).expect("the weights are positive");
        extend(
            Plan::fixed(choices, mode),
            mix,
            scheduler,
            length,
            limit,
            rng,
        )
    }

    /// Plans a tail, which keeps the configuration of its prefix.
    pub fn tail(&mut self, prefix: &[Choice], mix: &Mix, limit: usize, rng: &mut Rng) -> Plan {
        let limit = limit.min(self.lengths_of(prefix).limit());
        let room = room_for_prefix(limit).max(1);

        let mut choices = [prefix, self.dictionary_entry(rng)].concat();
        choices.truncate(room);
        let plan = Plan {
            repeated: prefix.len().min(room),
            ..Plan::fixed(choices, Mode::Features)
        };

        let weights = mix.schedulers.iter().map(|it| it.tail_weight);
        let scheduler = rng.weighted(weights).expect("the weights are positive");
        let length = one_of(mix.tail_lengths, rng);
        extend(plan, mix, scheduler, length, limit, rng)
    }

    /// Sometimes returns a dictionary entry or its start, and otherwise no choices.
    fn dictionary_entry(&self, rng: &mut Rng) -> &[Choice] {
        if self.dictionary.is_empty() || !rng.percent(DICTIONARY_PERCENT) {
            return &[];
        }

        let entry = &self.dictionary[rng.below(self.dictionary.len())].0;
        let lengths = [entry.len(), rng.within(0, entry.len())];
        &entry[..one_of(lengths, rng)]
    }

    /// Draws the values of the varying options, if there are any.
    pub fn configuration(&self, mix: &Mix, rng: &mut Rng) -> Option<Configuration> {
        Configuration::draw(&self.varying, &self.options, mix.option_percents, rng)
    }
}

/// Returns the length at which a prefix is cut, to leave a tenth of the limit for its tail.
fn room_for_prefix(limit: usize) -> usize {
    limit - limit.div_ceil(10)
}

/// Adds up to `length` choices that a scheduler will make.
fn extend(
    mut plan: Plan,
    mix: &Mix,
    scheduler: usize,
    length: usize,
    limit: usize,
    rng: &mut Rng,
) -> Plan {
    let entry = &mix.schedulers[scheduler];
    let length = limit.min(plan.decided + length.div_ceil(entry.cost));
    plan.schedule.0.resize(length, Choice::Heal);

    Plan {
        decided: plan.decided.min(length),
        scheduler,
        has_releases: rng.percent(mix.release_percent),
        skips_restart_check: entry.is_fault_free && !rng.percent(RESTART_CHECK_PERCENT),
        rng: rng.clone(),
        ..plan
    }
}

/// Plans `length` random choices after a prefix, and a stable phase.
pub fn branch(prefix: &[Choice], mix: &Mix, length: usize, rng: &mut Rng) -> Plan {
    // Fault-free schedules have a high weight only because they are cheap.
    let entries = mix.schedulers.iter();
    let weights = entries.map(|it| if it.is_fault_free { 0 } else { it.tail_weight });
    let scheduler = rng.weighted(weights).expect("the weights are positive");

    let plan = Plan::fixed(prefix.to_vec(), Mode::Features);
    Plan {
        repeated: prefix.len(),
        needs_stable_phase: true,
        has_releases: false,
        ..extend(plan, mix, scheduler, length, usize::MAX, rng)
    }
}
