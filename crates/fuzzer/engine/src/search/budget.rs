//! Divides search effort between strategies.
//!
//! Continuing a prefix pays only if the search can return to it several times. A small spec has a hundred
//! prefixes, and the archive climbs from one to the next. Raft has thousands within seconds, nearly all of which are
//! rare by accident, and new schedules then find bugs sooner. The archive's share therefore falls with its size, and
//! grows again in a long run.

/// A way to begin the next schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Draws a new schedule, whose features add prefixes to the archive.
    New,
    /// Draws a new schedule and only checks it. Without features, an execution takes about two thirds
    /// of the time.
    CheckOnly,
    /// Continues a prefix of the archive with a tail.
    Archive,
    /// Keeps the start of the input that libFuzzer selected, and either mutates the rest or
    /// replaces it with a tail.
    Input,
}

/// The greatest percentage of the work that continues earlier schedules.
const MAX_ARCHIVE_SHARE: u64 = 67;

/// An archive can use all the work if it has this many prefixes, and one more for this many plans so far.
const FEW_PREFIXES: u64 = 200;
const PLANS_PER_PREFIX: u64 = 8;

/// The shares for a slow system, where features are cheap enough to compute for every schedule.
const SLOW_SHARES: [u64; 3] = [44, 0, 56];

/// The number of discoveries after which earlier results count half.
const HALF_LIFE: u64 = 64;

/// A unit of work.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// A prefix choice or event that the system replays without the model.
    System,
    /// A choice or an event that the model checks.
    Model,
    /// A choice or an event that the model checks, and whose features the search computes.
    Features,
    /// A feature hit counted by the archive. These can dominate early in a run, when no feature is
    /// common yet.
    Hit,
}

/// The work that each strategy has done.
///
/// The budget counts choices, events and hits rather than time, so that a seed reproduces a run.
#[derive(Debug)]
pub struct Budget {
    accounts: Vec<Account>,
    /// The index of the account that pays for the current execution.
    current: usize,
    /// The strategy of the current execution.
    strategy: Strategy,
    /// The recent results of the two guided strategies.
    archive: Yield,
    input: Yield,
    has_archive: bool,
    /// The total number of plans.
    pub plans: u64,
    /// The number of plans with [`Strategy::Input`].
    pub input_plans: u64,
    /// Whether the system takes most of the time.
    is_slow: bool,
}

#[derive(Debug)]
struct Account {
    strategy: Strategy,
    /// The percentage of the work that the strategy should get now.
    share: u64,
    /// The sum of all work, each divided by the share at its time.
    spent: u64,
}

#[derive(Debug, Default)]
struct Yield {
    work: u64,
    /// The number of executions with new features.
    discoveries: u64,
}

impl Yield {
    /// Keeping this equal for two strategies makes their work proportional to their discoveries per unit
    /// of work. Neither starves, because its price stays the same while it waits.
    fn price(&self) -> f64 {
        self.work as f64 / (self.discoveries as f64 + 1.0).sqrt()
    }
}

/// Returns the percentages for [`Strategy::New`], [`Strategy::CheckOnly`] and [`Strategy::Archive`].
/// [`Strategy::Input`] competes for the archive's share.
fn shares(archive: u64) -> [u64; 3] {
    // The features of new schedules are needed in proportion, but the corpus must always keep growing.
    let new = (archive / 8).max(3);
    [new, 100 - new - archive, archive]
}

impl Budget {
    pub fn new(has_archive: bool, is_slow: bool) -> Budget {
        let strategies = [Strategy::New, Strategy::CheckOnly, Strategy::Archive];
        let shares = if is_slow {
            SLOW_SHARES
        } else {
            shares(MAX_ARCHIVE_SHARE)
        };
        let accounts = strategies
            .into_iter()
            .zip(shares)
            .map(|(strategy, share)| Account {
                strategy,
                share,
                spent: 0,
            });

        Budget {
            accounts: accounts.collect(),
            current: 0,
            strategy: Strategy::New,
            archive: Yield::default(),
            input: Yield::default(),
            has_archive,
            plans: 0,
            input_plans: 0,
            is_slow,
        }
    }

    /// Sets the shares for an archive with this many prefixes.
    pub fn adapt(&mut self, prefixes: usize) {
        if self.is_slow || !self.has_archive {
            return;
        }

        let affordable = FEW_PREFIXES + self.plans / PLANS_PER_PREFIX;
        let archive = (100 * affordable / (prefixes as u64 + 1)).clamp(1, MAX_ARCHIVE_SHARE);
        for (account, share) in self.accounts.iter_mut().zip(shares(archive)) {
            account.share = share;
        }
    }

    /// Selects the strategy that is furthest behind its share.
    pub fn select(&mut self, has_input: bool) -> Strategy {
        let is_guided = self.has_archive || has_input;
        let (index, account) = self
            .accounts
            .iter()
            .enumerate()
            .filter(|(_, account)| account.share > 0)
            .filter(|(_, account)| is_guided || account.strategy != Strategy::Archive)
            .min_by_key(|(_, account)| account.spent)
            .expect("new schedules are always possible");

        let is_input_due = !self.has_archive || self.input.price() < self.archive.price();
        self.current = index;
        self.strategy = match account.strategy {
            Strategy::Archive if has_input && is_input_due => Strategy::Input,
            strategy => strategy,
        };
        self.strategy
    }

    /// Credits the selected strategy with an execution that had new features.
    pub fn count_discovery(&mut self) {
        if let Some(current) = self.current_yield() {
            current.discoveries += 1;
        }

        if self.archive.discoveries + self.input.discoveries == 2 * HALF_LIFE {
            for recent in [&mut self.archive, &mut self.input] {
                recent.work /= 2;
                recent.discoveries /= 2;
            }
        }
    }

    fn current_yield(&mut self) -> Option<&mut Yield> {
        match self.strategy {
            Strategy::Archive => Some(&mut self.archive),
            Strategy::Input => Some(&mut self.input),
            Strategy::New | Strategy::CheckOnly => None,
        }
    }

    /// Counts a plan.
    pub fn count(&mut self, strategy: Strategy) {
        self.plans += 1;
        self.input_plans += u64::from(strategy == Strategy::Input);
    }

    /// Charges the selected strategy for some units of work.
    pub fn spend(&mut self, work: Work, count: u32) {
        let relative_time = match work {
            Work::Hit => 1,
            _ if self.is_slow => 200,
            Work::System => 10,
            Work::Model => 25,
            Work::Features => 38,
        };
        let work = relative_time * u64::from(count);

        let account = &mut self.accounts[self.current];
        account.spent += 100 * work / account.share;
        if let Some(current) = self.current_yield() {
            current.work += work;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs guided turns, in which each strategy has a discovery at the given interval. Returns the
    /// percentage that went to inputs.
    fn input_percent(budget: &mut Budget, input_interval: u64, archive_interval: u64) -> u64 {
        let (mut input_turns, mut archive_turns) = (0, 0);
        while input_turns + archive_turns < 50_000 {
            let strategy = budget.select(true);
            budget.spend(Work::Model, 100);

            let (turns, interval) = match strategy {
                Strategy::Input => (&mut input_turns, input_interval),
                Strategy::Archive => (&mut archive_turns, archive_interval),
                Strategy::New | Strategy::CheckOnly => continue,
            };
            *turns += 1;
            if *turns % interval == 0 {
                budget.count_discovery();
            }
        }
        input_turns / 500
    }

    #[test]
    fn guided_work_follows_the_recent_yield() {
        let budget = &mut Budget::new(true, false);

        assert!((45..55).contains(&input_percent(budget, 10, 10)));
        assert!((70..80).contains(&input_percent(budget, 10, 30)));
        assert!((20..30).contains(&input_percent(budget, 30, 10)));
        assert!((5..15).contains(&input_percent(budget, u64::MAX, 10)));
    }

    #[test]
    fn a_large_archive_gets_little_work_until_the_run_is_long() {
        let archive_share = |prefixes, plans, is_slow| {
            let mut budget = Budget::new(true, is_slow);
            budget.plans = plans;
            budget.adapt(prefixes);
            budget.accounts[2].share
        };

        assert_eq!(archive_share(150, 10, false), MAX_ARCHIVE_SHARE);
        assert!(archive_share(10_000, 5_000, false) < 10);
        assert!(archive_share(30_000, 150_000, false) > 50);
        assert_eq!(archive_share(10_000, 5_000, true), SLOW_SHARES[2]);
    }

    #[test]
    fn shares_measure_work_rather_than_executions() {
        let mut budget = Budget::new(true, false);
        let mut work = [0; 3];
        for _ in 0..10_000 {
            let count = match budget.select(false) {
                Strategy::Archive => 20,
                _ => 240,
            };
            budget.spend(Work::Model, count);
            work[budget.current] += u64::from(count);
        }

        let total: u64 = work.iter().sum();
        for (account, work) in budget.accounts.iter().zip(work) {
            assert!(
                account.share.abs_diff(100 * work / total) <= 1,
                "{account:?}"
            );
        }
    }
}
