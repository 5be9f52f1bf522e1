//! Divides the effort of the search between its strategies.

/// A way to begin the next schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Draws a new schedule.
    New,
    /// Continues a prefix of the archive with a short tail.
    Archive,
    /// Runs a new schedule without the model, and checks the schedule only if its events are new.
    Unchecked,
    /// Continues a random prefix of the input that the caller selected. This lets the code coverage
    /// of libFuzzer guide the search, too.
    Input,
}

/// The share of each strategy, in per cent. The archive is the best strategy for most bugs, but new
/// schedules are several times better for some bugs.
const SHARES: [(Strategy, u64); 4] = [
    (Strategy::New, 30),
    (Strategy::Archive, 56),
    (Strategy::Unchecked, 12),
    (Strategy::Input, 2),
];

/// The parts of modelfuzz that see a choice or an event.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// The system repeats a prefix.
    System,
    /// The system runs, and the search looks for new patterns of events.
    Patterns,
    /// The system and the model run.
    Model,
    /// The system and the model run, and the search computes features.
    Features,
}

/// The work that each strategy has done.
///
/// The budget counts choices and events instead of time, so a seed repeats a run.
#[derive(Debug)]
pub struct Budget {
    accounts: Vec<Account>,
    /// The index of the account that pays for the current execution.
    current: usize,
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
        let mut accounts = Vec::new();
        for (strategy, share) in SHARES {
            let is_useful = match strategy {
                Strategy::Archive => has_coverage,
                Strategy::Unchecked => !is_slow,
                Strategy::New | Strategy::Input => true,
            };
            if is_useful {
                accounts.push(Account {
                    strategy,
                    share,
                    spent: 0,
                });
            }
        }

        Budget {
            accounts,
            current: 0,
            is_slow,
        }
    }

    /// Selects the strategy that is furthest behind its share.
    pub fn select(&mut self) -> Strategy {
        let accounts = self.accounts.iter().enumerate();
        let (index, account) = accounts
            .min_by_key(|(_, account)| account.spent / account.share)
            .expect("new schedules are always possible");

        self.current = index;
        account.strategy
    }

    /// Charges the selected strategy for a number of choices and events.
    pub fn spend(&mut self, work: Work, steps: u32) {
        let relative_time = match work {
            _ if self.is_slow => 1,
            Work::System => 1,
            Work::Patterns => 2,
            Work::Model => 3,
            Work::Features => 6,
        };
        self.accounts[self.current].spent += relative_time * u64::from(steps);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_about_work_and_not_about_executions() {
        let mut budget = Budget::new(true, false);
        for _ in 0..10_000 {
            match budget.select() {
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
