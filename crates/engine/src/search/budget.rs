//! Divides the effort of the search between its strategies.

/// A way to make the next schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Continues a prefix of the archive with a short tail.
    Archive,
    /// Draws a new schedule by swarm testing.
    Swarm,
    /// Draws a new schedule with the novelty scheduler.
    Novelty,
    /// Runs a new schedule without the model, and checks it only if its events are new.
    Unchecked,
    /// Continues a random prefix of the input that the caller selected.
    Input,
    Edit,
}

/// The work that each strategy has done.
///
/// The budget counts choices and events instead of time, so a seed repeats a run.
#[derive(Debug)]
pub struct Budget {
    accounts: Vec<Account>,
}

#[derive(Debug)]
struct Account {
    strategy: Strategy,
    share: u64,
    spent: u64,
}

impl Budget {
    /// Creates a budget for the strategies that `is_possible` accepts.
    pub fn new(is_possible: impl Fn(Strategy) -> bool) -> Budget {
        let shares = [
            (Strategy::Swarm, t!("swarm", 12)),
            (Strategy::Novelty, t!("novelty", 12)),
            (Strategy::Archive, t!("archive", 55)),
            (Strategy::Unchecked, t!("unchecked", 18)),
            (Strategy::Input, t!("input", 3)),
            (Strategy::Edit, t!("edit", 0)),
        ];
        let mut accounts = Vec::new();
        for (strategy, share) in shares {
            if is_possible(strategy) && share > 0 {
                accounts.push(Account {
                    strategy,
                    share: share as u64,
                    spent: 0,
                });
            }
        }
        Budget { accounts }
    }

    /// Returns the strategy that is furthest behind its share.
    pub fn next(&self) -> Strategy {
        let accounts = self.accounts.iter();
        let poorest = accounts.min_by_key(|account| account.spent / account.share);
        poorest.expect("new schedules are always possible").strategy
    }

    pub fn spend(&mut self, strategy: Strategy, work: u64) {
        for account in &mut self.accounts {
            if account.strategy == strategy {
                account.spent += work;
            }
        }
    }
}
