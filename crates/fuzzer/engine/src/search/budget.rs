//! Divides search effort between strategies.
//!
//! Continuing a prefix pays only if the search can return to it several times. A small spec has a hundred
//! prefixes, and the archive climbs from one to the next. Raft has thousands within seconds, nearly all of which are
//! rare by accident, and new schedules then find bugs sooner. The archive's share therefore falls with its size, and
//! grows again in a long run.
//!
//! libFuzzer's corpus is worth as much as the search that has built it. A young search therefore spends little on it: it
//! rarely follows libFuzzer, and computes few features. A search *matures* as it goes on, or at once if it loads a corpus.
//! Most schedules then start from an input that libFuzzer has selected, and all have features.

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
    /// Continues a prefix of the input that libFuzzer selected.
    Input,
    /// Reorders some choices of that input.
    Mutation,
    /// Makes an attempt of the directed search, which has a budget of its own.
    Attempt,
    /// Repeats a schedule with which the directed search has reached a goal.
    Arrival,
}

/// The greatest percentage of the work that continues earlier schedules.
const MAX_ARCHIVE_SHARE: u64 = 67;

/// An archive can use all the work if it has this many prefixes, and one more for this many plans so far.
const FEW_PREFIXES: u64 = 200;
const PLANS_PER_PREFIX: u64 = 8;

/// The shares for a slow system, where features are cheap enough to compute for every schedule.
const SLOW_SHARES: [u64; 3] = [44, 0, 56];

/// The percentage of the plans that start from libFuzzer's input, in a new search and in a mature one.
const INPUT_PERCENTS: [u64; 2] = [10, 55];

/// The number of plans after which a search is mature.
const MATURE_PLANS: u64 = 20_000;

/// One in this many of libFuzzer's inputs is mutated, and the others are continued.
const MUTATION_INTERVAL: u64 = 3;

/// A unit of work.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// A prefix choice or event that the system replays without the model.
    System,
    /// A choice or an event that the model checks.
    Model,
    /// A choice or an event that the model checks, and whose features the search computes.
    Features,
}

/// The work that each strategy has done.
///
/// The budget counts choices and events rather than time, so that a seed reproduces a run.
#[derive(Debug)]
pub struct Budget {
    accounts: Vec<Account>,
    /// The index of the account that pays for the current execution. libFuzzer's share counts plans instead.
    current: Option<usize>,
    has_archive: bool,
    /// The total number of plans.
    pub plans: u64,
    /// The number of plans that started from libFuzzer's input.
    pub input_plans: u64,
    /// A hundred times the number of plans by which libFuzzer is behind its share.
    owed: i64,
    /// The number of its inputs that were used.
    inputs: u64,
    /// Whether the search has loaded a corpus.
    pub has_loaded: bool,
    /// How mature the search is, in percent. It stays young without libFuzzer.
    maturity: u64,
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

/// Returns the percentages for [`Strategy::New`], [`Strategy::CheckOnly`] and [`Strategy::Archive`].
fn shares(archive: u64, maturity: u64) -> [u64; 3] {
    // The features of new schedules are needed in proportion, but the corpus must always keep growing.
    let new = (archive / 8).max(3);
    let unseen = (100 - new - archive) * (100 - maturity) / 100;
    [100 - unseen - archive, unseen, archive]
}

impl Budget {
    pub fn new(has_archive: bool, is_slow: bool) -> Budget {
        let strategies = [Strategy::New, Strategy::CheckOnly, Strategy::Archive];
        let shares = if is_slow {
            SLOW_SHARES
        } else {
            shares(MAX_ARCHIVE_SHARE, 0)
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
            current: None,
            has_archive,
            plans: 0,
            input_plans: 0,
            owed: 0,
            inputs: 0,
            has_loaded: false,
            maturity: 0,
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
        for (account, share) in self.accounts.iter_mut().zip(shares(archive, self.maturity)) {
            account.share = share;
        }
    }

    /// Selects libFuzzer's input if that is due, and otherwise the strategy that is furthest behind its share.
    pub fn select(&mut self, has_input: bool) -> Strategy {
        if has_input {
            // Without an archive, libFuzzer is the only guide.
            let plans = if self.has_loaded || !self.has_archive {
                MATURE_PLANS
            } else {
                self.plans
            };
            self.maturity = 100 * plans.min(MATURE_PLANS) / MATURE_PLANS;
        }
        if has_input && self.owed > 0 {
            (self.current, self.inputs) = (None, self.inputs + 1);
            return match self.inputs % MUTATION_INTERVAL {
                0 => Strategy::Mutation,
                _ => Strategy::Input,
            };
        }

        let (index, account) = self
            .accounts
            .iter()
            .enumerate()
            .filter(|(_, account)| account.share > 0)
            .filter(|(_, account)| self.has_archive || account.strategy != Strategy::Archive)
            .min_by_key(|(_, account)| account.spent)
            .expect("new schedules are always possible");

        self.current = Some(index);
        account.strategy
    }

    /// Counts a plan.
    pub fn count(&mut self, strategy: Strategy) {
        let is_from_input = matches!(strategy, Strategy::Input | Strategy::Mutation);
        self.plans += 1;
        self.input_plans += u64::from(is_from_input);

        // A surplus lasts for a few prefixes, and a debt is paid with the next one.
        let [new, mature] = INPUT_PERCENTS;
        let share = (new + (mature - new) * self.maturity / 100) as i64;
        self.owed = (self.owed + share - 100 * i64::from(is_from_input)).clamp(-1000, 1000);
    }

    /// Charges the selected strategy for some units of work.
    pub fn spend(&mut self, work: Work, count: u32) {
        let relative_time = match work {
            _ if self.is_slow => 200,
            Work::System => 10,
            Work::Model => 25,
            Work::Features => 38,
        };
        let work = relative_time * u64::from(count);

        if let Some(account) = self.current.map(|index| &mut self.accounts[index]) {
            account.spent += 100 * work / account.share.max(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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

    /// Returns how many of 1,000 plans start from libFuzzer's input, are mutations, and have no features.
    fn count_plans(budget: &mut Budget, has_input: bool) -> [usize; 3] {
        let mut counts = [0; 3];
        for _ in 0..1000 {
            budget.adapt(50_000);
            let strategy = budget.select(has_input);
            budget.count(strategy);
            budget.spend(Work::Model, 100);

            counts[0] += usize::from(matches!(strategy, Strategy::Input | Strategy::Mutation));
            counts[1] += usize::from(strategy == Strategy::Mutation);
            counts[2] += usize::from(strategy == Strategy::CheckOnly);
        }
        counts
    }

    #[test]
    fn libfuzzer_leads_after_a_restart_and_in_a_long_run() {
        let young = count_plans(&mut Budget::new(true, false), true);
        assert!(young[0] < 150 && young[2] > 700, "{young:?}");

        for (has_loaded, plans) in [(true, 0), (false, MATURE_PLANS)] {
            let mut budget = Budget::new(true, false);
            (budget.has_loaded, budget.plans) = (has_loaded, plans);
            assert_eq!(count_plans(&mut budget, false)[..2], [0, 0]);

            let [selected, mutated, unseen] = count_plans(&mut budget, true);
            assert!(selected > 500 && mutated > 100 && unseen < 2, "{budget:?}");
        }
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
            work[budget.current.unwrap()] += u64::from(count);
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
