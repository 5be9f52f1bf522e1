//! The guided search: decides which schedule runs next.

mod archive;
mod budget; mod policy;

use modelfuzz_adapter::cluster::Applied;
use modelfuzz_adapter::schedule::{Choice, Rng, Schedule};
use modelfuzz_adapter::trace::Event;
use modelfuzz_adapter::{Options, Target, unused};

use crate::event_patterns::EventPatterns;
use crate::execution::{ChooserObserver, Execution};
use crate::features::{CoverageSource, Extractor, Feature};
use crate::observer::Observer;
use crate::oracle::Failure;
use crate::scheduler::{Chooser, NoveltyScheduler, Random, Swarm, choose_effective};
use archive::Archive;
use budget::{Budget, Strategy};

/// A function that receives each choice with its index before the system applies the choice. So the
/// caller knows the schedule even if the system ends the process.
pub type Recorder<'a> = dyn FnMut(usize, Choice) + 'a;

/// The progress of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// The number of schedules that ran.
    pub executions: u64,
    /// The number of schedules that the spec checked.
    pub checked: u64,
    /// The number of distinct features.
    pub features: usize,
    /// The number of libFuzzer counters that these features use, of [`crate::features::SIZE`].
    pub counters: usize,
}

/// The next schedule. Its length is known, but the execution makes most of its choices.
#[derive(Debug)]
pub struct Plan {
    schedule: Schedule,
    /// The choices that the execution makes.
    open: std::ops::Range<usize>,
    strategy: Strategy,
    rng: Rng,
}

impl Plan {
    /// Returns the schedule. Choices that the execution has not made yet are `heal`.
    pub fn schedule(&self) -> &Schedule {
        &self.schedule
    }
}

/// A search for failures that is guided by [features](crate::features).
#[derive(Debug)]
pub struct Search {
    extractor: Extractor,
    archive: Archive,
    budget: Budget,
    swarm: Swarm, policy: policy::Policy,
    rounds: crate::scheduler::Rounds,
    novelty: NoveltyScheduler,
    random: Random,
    patterns: EventPatterns,
    max_choices: usize,
    is_slow: bool,
    prefix: Vec<Choice>,
    prefix_cost: u32,
    place: (u8, Option<u8>),
    tails_left: usize,
    executions: u64,
    checked: u64,
    spent: [u64; 8],
}

impl Search {
    /// Creates a search for the executions of a target.
    pub fn new(
        target: &dyn Target,
        options: &Options,
        coverage: CoverageSource,
        execution: &mut Execution,
    ) -> Search {
        if coverage != CoverageSource::View
            && let Some(model) = execution.model_mut()
        {
            model.skip_views();
        }
        let nodes = execution.system().nodes();
        let budget = Budget::new(|strategy| match strategy {
            Strategy::Archive | Strategy::Edit => coverage != CoverageSource::None,
            Strategy::Unchecked => !target.is_slow(),
            _ => true,
        });

        Search {
            extractor: Extractor::new(coverage, execution.model(), nodes),
            archive: Archive::new(t!("common", 100) as u32),
            budget, policy: Default::default(),
            rounds: crate::scheduler::Rounds::new(nodes, &unused(target, options)),
            swarm: Swarm::new(nodes, &unused(target, options)),
            novelty: NoveltyScheduler::new(target.optional_choices(options)),
            random: Random::with_macros(10).with_optional(target.optional_choices(options)),
            patterns: EventPatterns::default(),
            max_choices: options.choices,
            is_slow: target.is_slow(),
            prefix: Vec::new(),
            prefix_cost: 0,
            place: (0, None),
            tails_left: 0,
            executions: 0,
            checked: 0,
            spent: [0; 8],
        }
    }

    /// Plans a schedule of 1 to `limit` choices. `input` is a schedule of the corpus, and may be
    /// empty.
    pub fn plan(&mut self, input: &[Choice], limit: usize, seed: u64) -> Plan {
        let mut rng = Rng::new(seed);
        let limit = limit.min(self.max_choices).max(1);
        let strategy = if self.tails_left > 0 {
            Strategy::Archive
        } else {
            self.budget.next()
        };
        let mut tail = t!("tail", 20);
        if rng.percent(t!("long", 0) as u8) {
            tail *= 4
        }
        let mut choices = Vec::new();
        let mut open = 0..limit.min(t!("fresh", 9999));
        match strategy {
            Strategy::Archive => {
                if self.tails_left == 0 || self.prefix.len() >= limit {
                    let (prefix, place) = self.archive.pick(limit).unwrap_or_default();
                    self.prefix = prefix.to_vec();
                    if rng.percent(t!("back", 0) as u8) {
                        self.prefix
                            .truncate(prefix.len() - rng.below(prefix.len().min(20)))
                    }
                    self.place = place;
                    self.tails_left = t!("batch", 4);
                }
                self.tails_left -= 1;
                choices.clone_from(&self.prefix);
                open = choices.len()..limit.min(choices.len() + tail);
            }
            Strategy::Edit => {
                choices = self.archive.pick(limit).unwrap_or_default().0.to_vec();
                for _ in 0..rng.within(1, 3) {
                    let at = rng.below(choices.len());
                    let end = choices.len().min(at + [0, 1, 1, 2, 4][rng.below(5)]);
                    let mut new = Vec::new();
                    if end == at {
                        self.random.draw(&mut new, &mut rng)
                    }
                    choices.splice(at..end, new);
                }
                choices.truncate(limit - 1);
                open = choices.len()..limit.min(choices.len() + tail / 2);
            }
            Strategy::Input => {
                choices.extend(&input[..rng.within(0, input.len().min(limit - 1))]);
                open = choices.len()..limit.min(choices.len() + 2 * tail);
            }
            _ => {}
        }
        choices.resize(open.end, Choice::Heal);
        Plan {
            schedule: Schedule(choices),
            open,
            strategy,
            rng,
        }
    }

    /// Runs a plan and completes its schedule.
    ///
    /// # Errors
    ///
    /// Returns the failure of the schedule.
    pub fn run(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.executions += 1;
        self.spent[plan.strategy as usize] += 1;
        if self.executions.is_power_of_two() && self.executions >= 1 << t!("grow", 16) {
            self.archive.common *= 2;
            self.extractor.forget_common();
        }
        self.archive.begin(false);
        let result = self.run_plan(execution, plan, record);
        self.archive.end(&plan.schedule.0);
        if result.is_err() && t!("dump", 0) > 0 {
            println!(
                "found by {:?} {:?} {:?}",
                plan.strategy, plan.open, self.spent
            );
        }
        result
    }

    fn run_plan(
        &mut self,
        execution: &mut Execution,
        plan: &mut Plan,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        let strategy = plan.strategy;
        let rng = &mut plan.rng;
        let choices = &mut plan.schedule.0;
        let (with_model, with_features) = if self.is_slow { (1, 1) } else { (3, 6) };
        let mut open = plan.open.clone();
        let mut first = Ok(());

        let kind = match strategy {
            Strategy::Novelty => 1, Strategy::Archive | Strategy::Swarm if t!("rate", 0) > 0 && rng.percent(t!("policy", 60) as u8) => 4,
            Strategy::Unchecked => rng
                .weighted([
                    t!("uswarm", 1) as u32,
                    t!("unovelty", 1) as u32,
                    t!("urandom", 1) as u32,
                    t!("urounds", 1) as u32,
                ])
                .expect("x"),
            Strategy::Archive if rng.percent(t!("trandom", 0) as u8) => 2,
            Strategy::Archive => 3 * usize::from(rng.percent(t!("trounds", 50) as u8)),
            _ => 3 * usize::from(rng.percent(t!("rounds", 50) as u8)),
        };
        let mut plain = Plain(&self.random, Vec::new());

        if strategy == Strategy::Unchecked {
            let chooser: &mut dyn Chooser = match kind {
                0 => &mut self.swarm,
                1 => &mut self.novelty, 4 => &mut self.policy,
                3 => &mut self.rounds,
                _ => &mut plain,
            };
            let mut filter = Filter(&mut self.patterns, false);
            let mut cost = Cost(0);
            first = execution.without_model(|execution| {
                let observer = &mut (&mut filter, &mut cost);
                chooser.begin(choices.len(), rng);
                execution.begin(&mut (&mut ChooserObserver(chooser), &mut *observer))?;
                for index in open.clone() {
                    choose(execution, chooser, index, choices, rng, record, observer)?;
                }
                execution.end(choices.len(), observer)
            });
            self.budget.spend(strategy, 2 * u64::from(cost.0));
            if first.is_ok() && !filter.1 {
                return Ok(());
            }
            open = choices.len()..choices.len();
        }

        self.checked += u64::from(execution.model().is_some());
        self.extractor.begin(false);
        let mut cost = Cost(0);
        let mut start = 0;
        match kind {
            0 => self.swarm.begin(open.len(), rng),
            3 => self.rounds.begin(0, rng),
            4 => self.policy.begin(0, rng), 1 => self.novelty.begin(open.len(), rng),
            _ => {}
        }
        if strategy == Strategy::Archive {
            start = open.start;
            if execution.resume(&choices[..start], self.extractor.watches_messages()) {
                self.extractor.restore();
                cost.0 = self.prefix_cost;
                if !execution.has_snapshot() { self.budget.spend(strategy, u64::from(cost.0)); }
            } else {
                execution.begin_prefix(&mut self.extractor)?;
                for index in 0..start {
                    execution.apply(
                        index,
                        choices[index],
                        &mut (&mut self.extractor, &mut cost),
                    )?;
                    if t!("former", 0) > 0 {
                        self.extractor.read_scalars(execution.model_state());
                    }
                }
                execution.end_prefix(&choices[..start]);
                self.extractor.save();
                self.prefix_cost = cost.0;
                self.budget.spend(strategy, with_model * u64::from(cost.0));
            }
            self.archive.cost = cost.0 + self.extractor.backlog();
            self.archive.muted = t!("selfhit", 1) == 0;
            self.extractor
                .report(execution.model_state(), &mut self.archive);
            self.archive.end_choice(start);
            self.archive.muted = false;
        } else if kind == 1 {
            execution.begin(&mut (&mut ChooserObserver(&mut self.novelty), &mut self.extractor))?;
        } else {
            execution.begin(&mut self.extractor)?;
        }
        let before = cost.0; if kind == 0 && start > 5 && rng.percent(t!("inherit", 0) as u8) { self.swarm.inherit(&choices[..start]) }
        let mut switch = usize::MAX;
        if strategy == Strategy::Archive && rng.percent(t!("local", 0) as u8) {
            let wait = rng.percent(t!("wait", 50) as u8);
            self.swarm.focus(self.place.0.into(), !wait);
            switch = if wait {
                start + open.len() * 2 / 3
            } else {
                start + open.len() / 3
            };
        }
        let featured = strategy == Strategy::Archive
            || strategy == Strategy::Edit
            || rng.percent(t!("featured", 100) as u8);

        for index in start..choices.len() {
            if index == switch {
                let waited = self.swarm.spared.count_ones() == 1;
                self.swarm.begin(0, rng);
                if waited {
                    self.swarm.focus(self.place.0.into(), true)
                }
            }
            let observer = &mut (&mut self.extractor, &mut cost);
            if open.contains(&index) {
                let chooser: &mut dyn Chooser = match kind {
                    0 => &mut self.swarm,
                    1 => &mut self.novelty, 4 => &mut self.policy,
                    3 => &mut self.rounds,
                    _ => &mut plain,
                };
                choose(execution, chooser, index, choices, rng, record, observer)?;
            } else {
                record(index, choices[index]);
                execution.apply(index, choices[index], observer)?;
            }
            if featured && (choices.len() - 1 - index) % t!("every", 1) == 0 {
                self.archive.cost = cost.0 + self.extractor.backlog();
                self.extractor
                    .report(execution.model_state(), &mut self.archive);
                self.archive.end_choice(index + 1); let rarity = std::mem::take(&mut self.archive.rarity); if kind == 4 { self.policy.look(self.extractor.holding.iter().map(|s| s.iter().collect()).collect(), rarity) }
            }
        }
        self.budget.spend(
            strategy,
            if featured { with_features } else { with_model } * u64::from(cost.0 - before),
        );
        execution.end(choices.len(), &mut ())?;
        first
    }

    /// Runs a schedule of a corpus, so that the search can continue from its states.
    ///
    /// # Errors
    ///
    /// Returns the failure of the schedule.
    pub fn add(
        &mut self,
        execution: &mut Execution,
        schedule: &Schedule,
        record: &mut Recorder<'_>,
    ) -> Result<(), Failure> {
        self.executions += 1;
        self.checked += u64::from(execution.model().is_some());
        self.archive.begin(true);
        self.extractor.begin(true);
        let choices = &schedule.0[..schedule.0.len().min(self.max_choices)];
        let mut run = || {
            let mut cost = Cost(0);
            execution.begin(&mut self.extractor)?;
            for (index, choice) in choices.iter().enumerate() {
                record(index, *choice);
                execution.apply(index, *choice, &mut (&mut self.extractor, &mut cost))?;
                self.archive.cost = cost.0 + self.extractor.backlog();
                self.extractor
                    .report(execution.model_state(), &mut self.archive);
                self.archive.end_choice(index + 1);
            }
            execution.end(choices.len(), &mut ())
        };
        let result = run();
        self.archive.end(choices);
        result
    }

    /// Returns the features of the last schedule: all features after [`Search::add`], and the new
    /// features after [`Search::run`].
    pub fn features(&self) -> &[Feature] {
        self.archive.reported()
    }

    /// Returns the progress since the search was created.
    pub fn statistics(&self) -> Statistics {
        Statistics {
            executions: self.executions,
            checked: self.checked,
            features: self.archive.features(),
            counters: self.archive.used_counters(),
        }
    }
}

fn choose(
    execution: &mut Execution,
    chooser: &mut dyn Chooser,
    index: usize,
    choices: &mut [Choice],
    rng: &mut Rng,
    record: &mut Recorder<'_>,
    observer: &mut dyn Observer,
) -> Result<(), Failure> {
    let (choice, applied) = choose_effective(chooser, |chooser| {
        let choice = chooser.next(execution.system(), rng);
        choices[index] = choice;
        record(index, choice);
        (choice, execution.apply_unchecked(choice))
    });
    if let Applied::Done(resolved) = applied
        && t!("edit", 0) > 0
    {
        choices[index] = resolved;
    }
    execution.check(
        index,
        choice,
        &applied,
        &mut (&mut ChooserObserver(chooser), observer),
    )
}

struct Plain<'a>(&'a Random, Vec<Choice>);
impl Chooser for Plain<'_> {
    fn begin(&mut self, _: usize, _: &mut Rng) {}
    fn next(&mut self, _: &dyn modelfuzz_adapter::cluster::System, rng: &mut Rng) -> Choice {
        if self.1.is_empty() {
            self.0.draw(&mut self.1, rng);
            self.1.reverse();
        }
        self.1.pop().expect("x")
    }
}

struct Filter<'a>(&'a mut EventPatterns, bool);
impl Observer for Filter<'_> {
    fn event(&mut self, event: &Event) {
        self.1 |= self.0.add(event);
    }
}

struct Cost(u32);
impl Observer for Cost {
    fn choice(&mut self, _: usize, _: Choice, _: &Applied) {
        self.0 += 1;
    }
    fn event(&mut self, _: &Event) {
        self.0 += 1;
    }
}
