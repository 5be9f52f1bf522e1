//! Decides how long schedules get.
//!
//! Most bugs fall as quickly to short schedules, and a spec that guesses hidden state can take forty times as long for
//! a schedule that has twelve times the choices. Rare scenarios need a history, though. The limit therefore starts low and
//! grows with each execution, for as long as a choice stays cheap.

use modelfuzz_core::Options;

/// The limit of the first schedules.
const FIRST_LIMIT: usize = 120;

/// The limit after an undecided schedule is at least this, because shorter ones reach few bugs.
const MIN_LIMIT: usize = 16;

/// The number of new schedules that show what a choice should cost. A limit that the user has set is reached as soon.
const SAMPLES: u64 = 16;

/// A schedule is affordable at any price once the search has done this many times its work.
const PATIENCE: u64 = 1000;

/// The lengths for one cluster size.
#[derive(Debug)]
pub struct Lengths {
    /// The current limit, and the one to which it may grow.
    limit: usize,
    most: usize,
    /// Whether the user has asked for `most`, whatever it costs.
    is_asked: bool,
    /// The number of the first new schedules, their choices and their work.
    samples: [u64; 3],
    /// The work of all executions, and their number.
    pub work: u64,
    executions: u64,
}

impl Lengths {
    pub fn new(options: &Options, nodes: u8) -> Lengths {
        // With three nodes, longer schedules reach no more.
        let most = match nodes {
            ..=3 => options.usual_choices(),
            _ => options.max_choices,
        };

        Lengths {
            limit: FIRST_LIMIT.min(most),
            most,
            is_asked: options.asked_choices().is_some(),
            samples: [0; 3],
            work: 0,
            executions: 0,
        }
    }

    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Counts an execution of any kind.
    pub fn count(&mut self, work: u64) {
        let step = if self.is_asked {
            self.most / SAMPLES as usize
        } else {
            1
        };
        self.limit = self.most.min(self.limit + step);
        (self.work, self.executions) = (self.work + work, self.executions + 1);
    }

    /// Counts an execution that has yet to run, and returns the work that this assumes.
    pub fn count_in_advance(&mut self) -> u64 {
        let usual = self.work.checked_div(self.executions).unwrap_or(1);
        self.count(usual);
        usual
    }

    /// Replaces the assumed work of an execution with its real work.
    pub fn correct(&mut self, assumed: u64, real: u64) {
        self.work = self.work + real - assumed;
    }

    /// Notes the work of a new schedule, and takes back some growth if its choices have cost half as much again as the first.
    pub fn weigh(&mut self, choices: usize, work: u64) {
        let [count, first_choices, first_work] = &mut self.samples;
        if *count < SAMPLES {
            (*count, *first_choices) = (*count + 1, *first_choices + choices as u64);
            *first_work += work;
        } else if !self.is_asked
            && 2 * work * *first_choices > 3 * *first_work * choices as u64
            && work * PATIENCE > self.work
            && self.limit > FIRST_LIMIT
        {
            self.limit = FIRST_LIMIT.max(self.limit - 4);
        }
    }

    /// Makes room for continuing a stored schedule, which an earlier search could afford.
    pub fn admit(&mut self, choices: usize) {
        self.limit = self.limit.max(choices.min(self.most));
    }

    /// Starts again below a length at which a schedule was undecided. A short one is cheaper, and may show the same bug.
    pub fn back_off(&mut self, choices: usize) {
        self.limit = self.limit.min(MIN_LIMIT.max(choices / 2));
        self.is_asked = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the limit after some schedules, which all reach it.
    fn limit_after(lengths: &mut Lengths, schedules: usize, work: fn(u64) -> u64) -> usize {
        for _ in 0..schedules {
            let choices = lengths.limit();
            lengths.weigh(choices, work(choices as u64));
            lengths.count(work(choices as u64));
        }
        lengths.limit()
    }

    #[test]
    fn cheap_schedules_grow_with_the_cluster() {
        for (nodes, most) in [(3, 480), (5, 1200)] {
            let lengths = &mut Lengths::new(&Options::default(), nodes);
            assert_eq!(limit_after(lengths, 10, |choices| choices), 130);
            assert_eq!(limit_after(lengths, 2000, |choices| choices), most);
        }
    }

    #[test]
    fn costly_schedules_grow_only_in_a_long_run() {
        let lengths = &mut Lengths::new(&Options::default(), 5);
        assert!((180..220).contains(&limit_after(lengths, 1000, |it| it * it)));
        assert!(limit_after(lengths, 4000, |it| it * it) > 480);
    }

    #[test]
    fn the_limit_of_a_user_is_soon_reached_and_never_passed() {
        for limit in [1, 40, 300, 1200, 5000] {
            let mut options = Options::default();
            options.ask_for_choices(limit);
            let lengths = &mut Lengths::new(&options, 3);
            assert_eq!(limit_after(lengths, 17, |it| it * it), limit);
        }
    }

    #[test]
    fn an_undecided_schedule_halves_the_limit() {
        let lengths = &mut Lengths::new(&Options::default(), 3);
        lengths.back_off(100);
        assert_eq!(limit_after(lengths, 5, |choices| choices), 55);
    }
}
