//! Searches for an interleaving of several logs that the spec allows.
//!
//! Each log keeps its own order, and a message must be sent before it is received. The search is
//! depth-first and remembers which spec states it reached after which lines, so it never explores
//! the same search state twice.

use modelfuzz_conformance::failure::FailureKind;
use modelfuzz_conformance::failure::{self, Failure, Signature};
use modelfuzz_tla::State;
use modelfuzz_tla::hash::{Map, Set};

use crate::lines::InputError;
use crate::report::{LogReport, Verdict};
use crate::source::{LogReader, Record, Source};
use crate::validator::{Follower, LineTransition, MAX_CONTEXT, Refusal, spec_error};

/// The maximum number of search states to remember.
const MAX_SITUATIONS: usize = 300_000;

/// The signature of lines that receive a message too early.
const ORDER: &str = "order";

/// An event's location: the index of its log, and its index among this log's events.
#[derive(Clone, Copy)]
struct Position {
    log: usize,
    index: usize,
}

/// A search state: the lines consumed so far and the resulting spec states.
struct Frame {
    /// The number of lines consumed from each log.
    done: Vec<usize>,
    states: Vec<State>,
    /// The logs whose next line was not tried yet, the most promising one last.
    untried: Vec<usize>,
    /// The log of the last line. The value has no meaning in the first frame.
    last: usize,
}

/// The furthest point reached, and why no line could follow it.
struct Furthest {
    lines: usize,
    /// At most one line for each log.
    refusals: Vec<(Position, Refusal)>,
    before: State,
    recent: Vec<LineTransition>,
}

struct Search {
    /// The names of all logs, for errors.
    name: String,
    logs: Vec<Vec<Record>>,
    /// The lines that send each message.
    sent: Map<String, Vec<Position>>,
    furthest: Option<Furthest>,
    /// The verdict for a line that matched too many states, or for which the spec could not be
    /// evaluated. The search omitted the orders after this line.
    incomplete: Option<Verdict>,
}

/// Checks several logs of one run.
pub(crate) fn check(
    follower: &mut Follower<'_>,
    readers: Vec<LogReader<'_, '_>>,
    report: &mut LogReport,
    progress: &mut dyn FnMut(u64),
) -> Result<Verdict, InputError> {
    let mut logs = Vec::new();
    for mut reader in readers {
        logs.push(read_all(&mut reader)?);
        report.events += reader.count().events;
        report.ignored += reader.count().ignored;
    }

    follower.begin(&report.log)?;
    for record in logs.iter().flatten() {
        let expected = follower.model.expect_line(&record.event);
        expected.map_err(|failure| spec_error(&record.log, Some(record.line), &failure))?;
    }

    let mut search = Search {
        name: report.log.clone(),
        sent: sent_messages(&logs),
        logs,
        furthest: None,
        incomplete: None,
    };
    if !search.run(follower, progress) {
        return search.reject(follower);
    }

    for record in search.logs.iter().flatten() {
        report.count(&record.event);
    }
    Ok(Verdict::Accepted)
}

fn read_all(reader: &mut LogReader<'_, '_>) -> Result<Vec<Record>, InputError> {
    let mut records = Vec::new();
    while let Some(record) = reader.next()? {
        records.push(record);
    }
    Ok(records)
}

fn sent_messages(logs: &[Vec<Record>]) -> Map<String, Vec<Position>> {
    let mut sent: Map<String, Vec<Position>> = Map::default();
    for (log, records) in logs.iter().enumerate() {
        for (index, record) in records.iter().enumerate() {
            for message in &record.sent {
                let senders = sent.entry(message.clone()).or_default();
                senders.push(Position { log, index });
            }
        }
    }
    sent
}

impl Frame {
    fn next_line(&self, log: usize) -> Position {
        let index = self.done[log];
        Position { log, index }
    }

    fn is_done(&self, line: Position) -> bool {
        line.index < self.done[line.log]
    }
}

impl Search {
    fn record(&self, line: Position) -> &Record {
        &self.logs[line.log][line.index]
    }

    /// Returns whether the spec allows an order of all lines.
    fn run(&mut self, follower: &mut Follower<'_>, progress: &mut dyn FnMut(u64)) -> bool {
        let mut visited: Map<Vec<usize>, Set<State>> = Map::default();
        let mut situations = 0;
        let mut most_lines = 0;

        let initial = follower.model.frontier().collect();
        let mut stack = vec![self.frame(vec![0; self.logs.len()], initial, 0)];

        while let Some(frame) = stack.last_mut() {
            let Some(log) = frame.untried.pop() else {
                stack.pop();
                continue;
            };

            let line = frame.next_line(log);
            if let Err(refusal) = self.step(follower, frame, line) {
                self.refuse(follower, &stack, line, refusal);
                continue;
            }
            let mut done = frame.done.clone();
            done[log] += 1;

            // Another order of the same lines may have reached the same states.
            let known = visited.entry(done.clone()).or_default();
            let mut states: Vec<State> = follower.model.frontier().collect();
            states.retain(|state| known.insert(state.clone()));
            if states.is_empty() {
                continue;
            }

            situations += states.len();
            if situations > MAX_SITUATIONS {
                self.incomplete = Some(Verdict::Unknown(self.exhausted()));
                return false;
            }

            let lines: usize = done.iter().sum();
            if lines > most_lines {
                most_lines = lines;
                progress(lines as u64);
            }

            let next = self.frame(done, states, log);
            // A new frame has nothing to try only if all logs are at their end.
            if next.untried.is_empty() {
                return true;
            }
            stack.push(next);
        }
        false
    }

    /// Creates a frame that tries the earliest lines first.
    fn frame(&self, done: Vec<usize>, states: Vec<State>, last: usize) -> Frame {
        let mut untried: Vec<usize> = (0..self.logs.len())
            .filter(|&log| done[log] < self.logs[log].len())
            .collect();
        untried.sort_by_key(|&log| self.logs[log][done[log]].time);
        untried.reverse();

        Frame {
            done,
            states,
            untried,
            last,
        }
    }

    /// Applies a line to a frame's states.
    fn step(
        &self,
        follower: &mut Follower<'_>,
        frame: &Frame,
        line: Position,
    ) -> Result<(), Refusal> {
        let record = self.record(line);
        for message in &record.received {
            // The sender may have no log, for example if it is a client.
            let Some(senders) = self.sent.get(message) else {
                continue;
            };
            if !senders.iter().any(|sender| frame.is_done(*sender)) {
                return Err(received_too_early(record, message));
            }
        }

        follower
            .model
            .set_frontier(&frame.states)
            .map_err(Refusal::new)?;
        follower.step(record)
    }

    /// Remembers why a line is not possible, if no other order got further.
    fn refuse(
        &mut self,
        follower: &Follower<'_>,
        stack: &[Frame],
        line: Position,
        refusal: Refusal,
    ) {
        let record = self.record(line);
        let error = || spec_error(&record.log, Some(record.line), &refusal.failure);
        if let Some(unknown) = follower.undecided(record, &refusal.failure) {
            self.incomplete = Some(unknown);
        } else if refusal.failure.kind == FailureKind::Ambiguous {
            self.incomplete = Some(Verdict::Unknown(error()));
        } else if refusal.failure.signature.oracle == failure::SPEC
            || refusal.failure.is_setup_error()
        {
            self.incomplete = Some(Verdict::Invalid(error()));
        }

        let frame = stack.last().expect("the line follows a frame");
        let lines = frame.done.iter().sum();
        if let Some(furthest) = &mut self.furthest
            && lines <= furthest.lines
        {
            // The report shows one reason for each log at the furthest point.
            let refusals = &mut furthest.refusals;
            let is_new_log = refusals.iter().all(|(other, _)| other.log != line.log);
            if lines == furthest.lines && is_new_log {
                refusals.push((line, refusal));
            }
            return;
        }

        self.furthest = Some(Furthest {
            lines,
            refusals: vec![(line, refusal)],
            before: frame.states[0].clone(),
            recent: self.recent_steps(stack),
        });
    }

    /// Returns the last steps that led to the top of the stack.
    fn recent_steps(&self, stack: &[Frame]) -> Vec<LineTransition> {
        let mut steps = Vec::new();
        for pair in stack.windows(2).rev().take(MAX_CONTEXT) {
            let (before, after) = (&pair[0], &pair[1]);
            steps.push(LineTransition {
                record: self.record(before.next_line(after.last)).clone(),
                before: before.states[0].clone(),
                after: after.states[0].clone(),
            });
        }

        steps.reverse();
        steps
    }

    /// Describes the first line rejected at the furthest point, and mentions the others.
    fn reject(mut self, follower: &mut Follower<'_>) -> Result<Verdict, InputError> {
        // One of the orders that the search omitted may be correct.
        if let Some(verdict) = self.incomplete {
            return Ok(verdict);
        }

        let furthest = self.furthest.take().expect("the search refused a line");
        let mut refusals = furthest.refusals;

        // A mismatched value is more informative than a step that may just be waiting on another
        // log.
        refusals.sort_by_key(|(_, refusal)| {
            let has_wrong_value = refusal.failure.kind == FailureKind::WrongState;
            let waits_for_message = refusal.failure.signature.oracle == ORDER;
            (!has_wrong_value, waits_for_message)
        });
        let (line, mut refusal) = refusals.remove(0);

        if !refusals.is_empty() {
            let title = "\nthe next lines of the other logs are not possible either:";
            refusal.notes.push(title.to_owned());
        }
        for (position, other) in refusals {
            let Record { log, line, .. } = self.record(position);
            let signature = other.failure.signature;
            refusal
                .notes
                .push(format!("\n    {log}:{line}: {signature}"));
        }

        // The search has left the furthest point, but the report describes this point.
        follower.recent = furthest.recent.into();
        follower
            .model
            .set_frontier(std::slice::from_ref(&furthest.before))
            .map_err(|failure| spec_error(&self.name, None, &failure))?;
        follower.reject(self.record(line), refusal, &furthest.before)
    }

    /// Reports that the search reached its limit.
    fn exhausted(&self) -> InputError {
        let mut message = format!(
            "no order of the lines was found in {MAX_SITUATIONS} search states; the search is \
             incomplete"
        );
        if let Some(furthest) = &self.furthest {
            let record = self.record(furthest.refusals[0].0);
            message += &format!("; it got as far as {}:{}", record.log, record.line);
        }

        let help =
            "use --order=time, or log an ID for each message in the `sent` and `received` fields";
        InputError::new(&self.name, &message, help)
    }
}

fn received_too_early(record: &Record, message: &str) -> Refusal {
    let signature = Signature {
        oracle: ORDER,
        detail: "a message is received before it is sent".to_owned(),
    };
    let reason = format!("the message {message} is sent only after this line");
    Refusal::new(Failure::new(signature, record.event.to_string(), reason))
}
