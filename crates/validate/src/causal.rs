//! Searches for an order of the lines of several logs that the spec allows.
//!
//! Each log keeps its own order, and a message is sent before it is received. The search is depth first. It remembers
//! which states of the spec it reached after which lines, so that it never continues twice from the same situation.

use modelfuzz_engine::oracle::{Class, Failure};
use modelfuzz_tla::State;
use modelfuzz_tla::hash::{Map, Set};

use crate::lines::InputError;
use crate::report::{LogReport, Verdict};
use crate::source::{LogReader, Record, Source};
use crate::validator::{Follower, Refusal, Step, spec_error};

/// The maximum number of situations that the search remembers.
const SITUATIONS: usize = 300_000;

/// The class of lines that receive a message too early.
const ORDER: &str = "order";

/// A point of the search: the lines that are done, and the states of the spec after them.
struct Frame {
    /// The number of lines of each log that are done.
    done: Vec<usize>,
    states: Vec<State>,
    /// The logs whose next line was not tried yet, the most promising one last.
    untried: Vec<usize>,
    /// The log of the last line.
    last: usize,
}

/// The point with the most lines, and the reasons why no further line was possible.
#[derive(Default)]
struct Furthest {
    lines: usize,
    refusals: Vec<(usize, usize, Refusal)>,
    before: Option<State>,
    recent: Vec<Step>,
}

struct Search {
    logs: Vec<Vec<Record>>,
    /// For each message the lines that send it, as log and index.
    sent: Map<String, Vec<(usize, usize)>>,
    furthest: Furthest,
}

/// Checks several logs of one run.
pub(crate) fn check(
    follower: &mut Follower<'_>,
    readers: Vec<LogReader<'_, '_>>,
    report: &mut LogReport,
    progress: &mut dyn FnMut(u64),
) -> Verdict {
    let mut logs = Vec::new();
    for mut reader in readers {
        match read_all(&mut reader) {
            Ok(records) => logs.push(records),
            Err(error) => return Verdict::Invalid(error),
        }
        report.events += reader.count().events;
        report.ignored += reader.count().ignored;
    }
    if let Err(failure) = follower.model.begin(&mut ()) {
        return Verdict::Invalid(spec_error(&report.log, None, &failure));
    }
    let mut search = Search {
        sent: sent_messages(&logs),
        logs,
        furthest: Furthest::default(),
    };
    match search.run(follower, progress) {
        Ok(true) => {
            search
                .logs
                .into_iter()
                .flatten()
                .for_each(|record| follower.count(&record, report));
            Verdict::Accepted
        }
        Ok(false) => search.reject(follower),
        Err(error) => Verdict::Invalid(InputError {
            log: report.log.clone(),
            ..error
        }),
    }
}

fn read_all(reader: &mut LogReader<'_, '_>) -> Result<Vec<Record>, InputError> {
    let mut records = Vec::new();
    while let Some(record) = reader.next()? {
        records.push(record);
    }
    Ok(records)
}

fn sent_messages(logs: &[Vec<Record>]) -> Map<String, Vec<(usize, usize)>> {
    let mut sent: Map<String, Vec<(usize, usize)>> = Map::default();
    for (log, records) in logs.iter().enumerate() {
        for (index, record) in records.iter().enumerate() {
            record
                .sent
                .iter()
                .for_each(|message| sent.entry(message.clone()).or_default().push((log, index)));
        }
    }
    sent
}

impl Search {
    /// Returns whether the spec allows an order of all lines.
    fn run(
        &mut self,
        follower: &mut Follower<'_>,
        progress: &mut dyn FnMut(u64),
    ) -> Result<bool, InputError> {
        let mut seen: Map<Vec<usize>, Set<State>> = Map::default();
        let (mut situations, mut most) = (0, 0);
        let mut stack = vec![self.frame(
            vec![0; self.logs.len()],
            follower.model.frontier().collect(),
            0,
        )];
        while let Some(frame) = stack.last_mut() {
            let Some(log) = frame.untried.pop() else {
                stack.pop();
                continue;
            };
            let index = frame.done.get(log).copied().unwrap_or(0);
            if let Err(refusal) = self.step(follower, frame, log, index) {
                self.refuse(&stack, (log, index, refusal));
                continue;
            }
            let mut done = frame.done.clone();
            done.iter_mut()
                .skip(log)
                .take(1)
                .for_each(|count| *count += 1);
            let known = seen.entry(done.clone()).or_default();
            let states: Vec<State> = follower
                .model
                .frontier()
                .filter(|state| known.insert(state.clone()))
                .collect();
            if states.is_empty() {
                continue;
            }
            situations += states.len();
            if situations > SITUATIONS {
                return Err(self.exhausted());
            }
            let lines = done.iter().sum::<usize>();
            if lines > most {
                most = lines;
                progress(lines as u64);
            }
            stack.push(self.frame(done, states, log));
            if stack.last().is_some_and(|frame| frame.untried.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Creates a frame. The search prefers the lines that are first by time.
    fn frame(&self, done: Vec<usize>, states: Vec<State>, last: usize) -> Frame {
        let next = self.logs.iter().zip(&done).enumerate();
        let mut next: Vec<_> = next
            .filter_map(|(log, (records, done))| Some((records.get(*done)?.time, log)))
            .collect();
        next.sort_unstable();
        Frame {
            done,
            states,
            untried: next.into_iter().rev().map(|(_, log)| log).collect(),
            last,
        }
    }

    /// Takes the step of the next line of a log.
    fn step(
        &self,
        follower: &mut Follower<'_>,
        frame: &Frame,
        log: usize,
        index: usize,
    ) -> Result<(), Refusal> {
        let Some(record) = self.logs.get(log).and_then(|records| records.get(index)) else {
            return Ok(());
        };
        let is_done =
            |(log, index): &(usize, usize)| frame.done.get(*log).is_some_and(|done| index < done);
        for message in &record.received {
            if self
                .sent
                .get(message)
                .is_some_and(|lines| !lines.iter().any(is_done))
            {
                let class = Class {
                    oracle: ORDER,
                    detail: "a message is received before it is sent".to_owned(),
                };
                let reason = format!("the message {message} is sent only after this line");
                return Err(Refusal::new(Failure::new(
                    class,
                    record.entry.event.to_string(),
                    reason,
                )));
            }
        }
        follower
            .model
            .set_frontier(&frame.states)
            .map_err(Refusal::new)?;
        follower.step(record)
    }

    /// Remembers why a line is not possible after the most lines.
    fn refuse(&mut self, stack: &[Frame], refused: (usize, usize, Refusal)) {
        let Some(frame) = stack.last() else { return };
        let lines = frame.done.iter().sum();
        if lines > self.furthest.lines || self.furthest.refusals.is_empty() {
            let path = stack
                .iter()
                .zip(stack.iter().skip(1))
                .rev()
                .take(crate::validator::CONTEXT);
            let step = |(before, after): (&Frame, &Frame)| {
                let index = before.done.get(after.last)?;
                let record = self.logs.get(after.last)?.get(*index)?.clone();
                Some(Step {
                    record,
                    before: before.states.first().cloned()?,
                    after: after.states.first().cloned()?,
                })
            };
            let mut recent: Vec<Step> = path.filter_map(step).collect();
            recent.reverse();
            self.furthest = Furthest {
                lines,
                refusals: Vec::new(),
                before: frame.states.first().cloned(),
                recent,
            };
        }
        let is_new = !self
            .furthest
            .refusals
            .iter()
            .any(|(log, ..)| *log == refused.0);
        if lines == self.furthest.lines && is_new {
            self.furthest.refusals.push(refused);
        }
    }

    /// Describes the first line that is not possible after the most lines, and mentions the others.
    fn reject(self, follower: &mut Follower<'_>) -> Verdict {
        let Search {
            logs,
            furthest:
                Furthest {
                    mut refusals,
                    before,
                    recent,
                    ..
                },
            ..
        } = self;
        // A wrong value explains more than a step that is not possible yet, which may only wait for another log.
        refusals.sort_by_key(|(_, _, refusal)| {
            (
                refusal.notes.is_empty(),
                refusal.failure.class.oracle == ORDER,
            )
        });
        let mut refusals = refusals
            .into_iter()
            .filter_map(|(log, index, refusal)| Some((logs.get(log)?.get(index)?, refusal)));
        let Some((record, mut refusal)) = refusals.next() else {
            return Verdict::Accepted;
        };
        for (number, (other, refused)) in refusals.enumerate() {
            let title = if number == 0 {
                "\nthe next lines of the other logs are not possible either:"
            } else {
                ""
            };
            let Record { log, line, .. } = other;
            refusal.notes.push(format!(
                "{title}\n    {log}:{line}: {}",
                refused.failure.class
            ));
        }
        follower.recent = recent.into();
        let _ = before.map(|state| follower.model.set_frontier(&[state]));
        let before = follower.current_state();
        follower.reject(record, refusal, before)
    }

    fn exhausted(&self) -> InputError {
        let message = format!(
            "no order of the lines was found in {SITUATIONS} situations; the search is incomplete"
        );
        let reached = self
            .furthest
            .refusals
            .first()
            .and_then(|(log, index, _)| self.logs.get(*log)?.get(*index));
        let reached = reached.map_or(String::new(), |record| {
            format!("; it got as far as {}:{}", record.log, record.line)
        });
        let help =
            "use --order=time, or log the name of each message in the fields `sent` and `received`"
                .to_owned();
        InputError {
            log: String::new(),
            line: None,
            message: message + &reached,
            help,
        }
    }
}
