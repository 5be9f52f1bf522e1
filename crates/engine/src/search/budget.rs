//! Divides search effort between strategies.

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

/// The share of [`Strategy::Input`] in all plans, in per cent. libFuzzer does not know which
/// features are rare, so these plans find far fewer bugs than the archive's.
const INPUT_PERCENT: u64 = 10;

/// How the other strategies split their work, in per cent. The archive is several times better for
/// some bugs, and new schedules for others.
const SHARES: [(Strategy, u64); 3] = [
    (Strategy::New, 8),
    (Strategy::CheckOnly, 25),
    (Strategy::Archive, 67),
];

/// The shares for a slow system, where features are cheap enough to compute for every schedule.
const SLOW_SHARES: [(Strategy, u64); 2] = [(Strategy::New, 44), (Strategy::Archive, 56)];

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
    /// The index of the account that pays for the current execution. Inputs have no account.
    current: Option<usize>,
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
    share: u64,
    spent: u64,
}

impl Budget {
    pub fn new(has_coverage: bool, is_slow: bool) -> Budget {
        let shares: &[_] = if is_slow { &SLOW_SHARES } else { &SHARES };

        let mut accounts = Vec::new();
        for &(strategy, share) in shares {
            if has_coverage || strategy != Strategy::Archive {
                accounts.push(Account {
                    strategy,
                    share,
                    spent: 0,
                });
            }
        }

        Budget {
            accounts,
            current: None,
            plans: 0,
            input_plans: 0,
            is_slow,
        }
    }

    /// Selects the strategy that is furthest behind its share. The strategy may get up to
    /// `next_plans` plans in a row.
    pub fn select(&mut self, has_input: bool, next_plans: usize) -> Strategy {
        let plans = self.plans + next_plans as u64;
        if has_input && 100 * self.input_plans < INPUT_PERCENT * plans {
            self.current = None;
            return Strategy::Input;
        }

        let accounts = self.accounts.iter().enumerate();
        let (index, account) = accounts
            .min_by_key(|(_, account)| account.spent / account.share)
            .expect("new schedules are always possible");

        self.current = Some(index);
        account.strategy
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
        if let Some(current) = self.current {
            self.accounts[current].spent += relative_time * u64::from(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_measure_work_rather_than_executions() {
        let mut budget = Budget::new(true, false);
        for _ in 0..10_000 {
            match budget.select(false, 1) {
                Strategy::Archive => budget.spend(Work::Model, 20),
                _ => budget.spend(Work::Features, 240),
            }
        }

        let total: u64 = budget.accounts.iter().map(|account| account.spent).sum();
        for account in &budget.accounts {
            assert!(
                account.share.abs_diff(100 * account.spent / total) <= 1,
                "{account:?}"
            );
        }
    }
}
