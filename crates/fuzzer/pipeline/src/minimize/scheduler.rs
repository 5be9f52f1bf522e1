//! Decides which pass runs next, by what each has recently gained for its work.

use super::candidates::Stop;
use super::shrinker::Shrinker;

/// The executions in a turn. A pass's candidates share prefixes, which a server restores from a checkpoint.
pub(super) const TURN: u64 = 8;

/// The part of every pass's gain and work that still counts after a turn. What suits a long schedule rarely suits a
/// short one.
const MEMORY: f64 = 0.95;

/// One way to look for smaller schedules, which can pause after any few candidates.
pub(super) trait Pass {
    /// Tries the next candidates. Returns false at the end of a sweep, after which the next call begins another.
    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop>;

    /// Returns a pass that would take the same steps, if these only ask the shrinker to try schedules.
    fn copy(&self) -> Option<Box<dyn Pass>> {
        None
    }
}

/// A pass and its record.
struct Account {
    pass: Box<dyn Pass>,
    /// The choices that the pass has recently removed.
    gain: f64,
    /// The work that this has taken.
    work: f64,
    /// The scheduler's `changes` when the pass's latest sweep began.
    began_at: Option<u64>,
    is_sweeping: bool,
}

impl Account {
    /// Returns whether a whole sweep has failed to improve the current schedule.
    fn is_exhausted(&self, changes: u64) -> bool {
        !self.is_sweeping && self.began_at == Some(changes)
    }

    /// Estimates the work for removing a choice. Passes that gain nothing get equal work.
    fn price(&self) -> f64 {
        self.work / (1.0 + self.gain)
    }
}

/// Takes turns between some passes.
pub(super) struct Scheduler {
    accounts: Vec<Account>,
    /// How many turns have changed the schedule.
    changes: u64,
    /// Whether the last one has, in which case a forecast would probably be wrong.
    has_just_changed: bool,
}

impl Scheduler {
    /// Creates the scheduler for a schedule of this length.
    pub fn new(passes: Vec<Box<dyn Pass>>, length: usize) -> Scheduler {
        // Trying every pass on a long schedule is expensive. Each therefore starts as if it had wasted an execution,
        // and the first as if it had removed everything.
        let account = |pass| Account {
            pass,
            gain: 0.0,
            work: length as f64,
            began_at: None,
            is_sweeping: false,
        };
        let mut accounts = Vec::from_iter(passes.into_iter().map(account));
        accounts[0].gain = length as f64;

        Scheduler {
            accounts,
            changes: 0,
            has_just_changed: true,
        }
    }

    /// Gives a turn to the pass with the lowest price. Returns false if all passes are exhausted.
    pub fn turn(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        for account in &mut self.accounts {
            account.gain *= MEMORY;
            account.work *= MEMORY;
        }

        let waiting = (self.accounts.iter_mut()).filter(|it| !it.is_exhausted(self.changes));
        let cheapest = waiting.min_by(|one, other| one.price().total_cmp(&other.price()));
        let Some(account) = cheapest else {
            return Ok(false);
        };
        if !account.is_sweeping {
            (account.began_at, account.is_sweeping) = (Some(self.changes), true);
        }

        if !self.has_just_changed {
            shrinker.look_ahead(&*account.pass);
        }

        let (before, start) = (shrinker.best.clone(), shrinker.candidates.spent);
        let end = start.executions + TURN;
        while account.is_sweeping && shrinker.candidates.spent.executions < end {
            account.is_sweeping = account.pass.step(shrinker)?;
        }

        account.gain += (before.len() - shrinker.best.len()) as f64;
        account.work += (shrinker.candidates.spent.work - start.work) as f64;
        self.has_just_changed = shrinker.best != before;
        self.changes += u64::from(self.has_just_changed);
        Ok(true)
    }
}
