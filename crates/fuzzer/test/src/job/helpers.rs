//! Starts jobs that run the leader's errands on other cores.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use modelfuzz_core::{Target, environment};
use modelfuzz_engine::search::Ticket;
use modelfuzz_engine::totals::Subtotals;
use modelfuzz_pipeline::{Answer, Errand, Helpers, Session, ending};

use super::cores::Seat;
use super::link::{Link, wait_for_any};
use super::process::{Job, Launcher, POLL};
use super::{Message, Request, Role, fatal, tell};
use crate::limit::Limit;
use crate::{Parameters, TestError};

/// A helper starts only if each job will then search this many times as long as it takes to start.
const WORK_PER_START: u32 = 5;

/// The least that starting a helper is assumed to cost.
const MIN_START: Duration = Duration::from_millis(40);

/// The number of runs from which the search's duration is estimated. By then, the nodes have shown whether they write to
/// files that all jobs would share.
const FIRST_RUNS: u64 = 12;

struct Helper {
    job: Job,
    is_ready: bool,
    /// Whether it has ended through no fault of the system.
    has_panicked: bool,
    /// The errands that it has not answered, and the tickets for which it holds the evidence.
    open: VecDeque<Errand>,
    done: Vec<Ticket>,
}

/// The leader's helpers.
pub struct Pool<'a> {
    launcher: &'a Launcher<'a>,
    seat: Seat,
    helpers: Vec<Helper>,
    /// How many of them get tickets now.
    wanted: usize,
    /// Whether a helper has died, after which no more are started.
    has_lost_one: bool,
    answers: BTreeMap<u64, Answer>,
    lost: Vec<Ticket>,

    /// The starts of the test and of its search, and the last look at the other simulations.
    test_start: Instant,
    search_start: Option<Instant>,
    last_look: Instant,
    /// The time that this job took to reach its simulation and set it up.
    start_cost: Duration,
}

#[expect(
    clippy::disallowed_methods,
    reason = "the number of helpers changes no result"
)]
fn now() -> Instant {
    Instant::now()
}

impl<'a> Pool<'a> {
    pub fn new(launcher: &'a Launcher<'a>, elapsed: Duration) -> Pool<'a> {
        Pool {
            launcher,
            seat: Seat::take(),
            helpers: Vec::new(),
            wanted: 0,
            has_lost_one: false,
            answers: BTreeMap::new(),
            lost: Vec::new(),
            test_start: now() - elapsed,
            search_start: None,
            last_look: now(),
            start_cost: super::watchdog::cpu_time(),
        }
    }

    /// Returns how many jobs should be searching, including the leader.
    fn jobs(&mut self, runs: Option<u64>, searched: Duration) -> usize {
        let Parameters { jobs, limit, .. } = &self.launcher.parameters;
        let remaining = match (jobs, runs, *limit) {
            (Some(jobs), ..) => return *jobs,
            _ if environment::has_changed_any_file() => return 1,
            (_, Some(..FIRST_RUNS), _) => return 1,
            (_, Some(runs), Limit::Runs(all)) => {
                searched.as_secs_f64() * all.saturating_sub(runs) as f64 / runs as f64
            }
            (_, Some(_), Limit::Time(time)) => {
                time.saturating_sub(self.test_start.elapsed()).as_secs_f64()
            }
            // The minimiser's end is unknown, so assume that it is halfway there.
            (_, None, _) => searched.as_secs_f64(),
        };

        let cost = WORK_PER_START * self.start_cost.max(MIN_START);
        let affordable = (remaining / cost.as_secs_f64()) as usize;
        (self.seat.cores()).min(affordable.max(self.helpers.len() + 1))
    }

    fn adjust(&mut self, runs: Option<u64>, searched: Duration) {
        self.wanted = self.jobs(runs, searched) - 1;

        while self.helpers.len() < self.wanted && !self.has_lost_one {
            // The leader can do all the work itself.
            match self.launcher.start(Role::Help) {
                Ok(job) => self.helpers.push(Helper {
                    job,
                    is_ready: false,
                    has_panicked: false,
                    open: VecDeque::new(),
                    done: Vec::new(),
                }),
                Err(_) => self.has_lost_one = true,
            }
        }
    }

    fn collect(&mut self, checks_exits: bool) {
        let is_fork = self.launcher.test.is_none();
        self.helpers.retain_mut(|helper| {
            let has_ended = (checks_exits || helper.job.link.is_closed) && helper.job.has_ended();
            while let Some(message) = helper.job.receive(Duration::ZERO) {
                helper.is_ready |= matches!(message, Message::Ready);
                helper.has_panicked |= matches!(message, Message::Panicked(_));
                if let Message::Answer(number, answer) = message {
                    if let (Some(Errand::Ticket(ticket)), Answer::Passed(_)) =
                        (helper.open.pop_front(), &answer)
                    {
                        helper.done.push(ticket);
                    }
                    self.answers.insert(number, answer);
                }
            }

            if has_ended {
                self.answers
                    .extend(helper.open.iter().map(|it| (it.number(), Answer::Open)));

                let end = helper.job.ending();
                if let Some(errand) = helper.open.front()
                    && end.is_in_system
                    && !(helper.has_panicked || is_fork && end.was_asleep)
                    && !ending::was_killed(end.status)
                {
                    let answer = Answer::of_failure(fatal::failure_of(&end), &end.schedule);
                    self.answers.insert(errand.number(), answer);
                }
                self.lost.append(&mut helper.done);
                self.has_lost_one = true;
            }
            !has_ended
        });
    }
}

impl Helpers for Pool<'_> {
    fn note_set_up(&mut self, time: Duration) {
        self.start_cost += time;
    }

    fn tend(&mut self, runs: Option<u64>) -> usize {
        let is_first = self.search_start.is_none();
        let searched = self.search_start.get_or_insert_with(now).elapsed();

        let is_due = is_first || self.last_look.elapsed() >= POLL;
        if is_due {
            self.last_look = now();
            self.adjust(runs, searched);
        }
        self.collect(is_due);
        let working = self.helpers.iter().take(self.wanted);
        working.filter(|it| it.is_ready).count()
    }

    fn send(&mut self, errand: Errand, backlog: usize) -> bool {
        let working = self.helpers.iter_mut().take(self.wanted);
        let free = working.filter(|it| it.is_ready && it.open.len() < backlog);

        let helper = free.min_by_key(|it| it.open.len());
        helper.is_some_and(|helper| {
            helper.job.send(&Request::Errand(errand.clone()));
            helper.open.push_back(errand);
            true
        })
    }

    fn receive(&mut self, number: u64) -> Option<Answer> {
        let answer = self.answers.remove(&number);
        if answer.is_none() {
            let links = self.helpers.iter().map(|it| &it.job.link);
            wait_for_any(&Vec::from_iter(links), POLL);
        }
        answer
    }

    fn evidence(&mut self) -> (Vec<Subtotals>, Vec<Ticket>) {
        let mut evidence = Vec::new();
        for helper in self.helpers.iter_mut().filter(|it| it.is_ready) {
            helper.job.send(&Request::Subtotals);
            let mut done = std::mem::take(&mut helper.done);
            loop {
                match helper.job.receive(POLL) {
                    Some(Message::Subtotals(subtotals)) => break evidence.push(*subtotals),
                    None if helper.job.has_ended() => break self.lost.append(&mut done),
                    _ => {}
                }
            }
        }
        (evidence, std::mem::take(&mut self.lost))
    }
}

impl Drop for Pool<'_> {
    /// Lets all helpers end at once, after their current errands.
    fn drop(&mut self) {
        for helper in &self.helpers {
            helper.job.link.close();
        }
    }
}

/// Runs the leader's errands in a helper.
pub fn help(
    target: &dyn Target,
    parameters: &Parameters,
    link: &mut Link,
) -> Result<(), TestError> {
    let mut session = Session::new(target, parameters.settings(target)?)?;
    let mut answer = Message::Ready;

    while tell(&answer) {
        answer = match link.wait() {
            Some(Request::Errand(errand)) => {
                Message::Answer(errand.number(), session.run_errand(&errand)?)
            }
            Some(Request::Subtotals) => {
                let totals = std::mem::replace(&mut session.totals, session.runner.new_totals());
                Message::Subtotals(Box::new(totals.into_subtotals()))
            }
            _ => break,
        };
    }
    Ok(())
}
