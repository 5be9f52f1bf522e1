//! `check-target`: checks that a target is deterministic and fits its spec.
//!
//! The exit code is 3 if equal executions differ, 1 if there are other problems or failures, and otherwise 0. Notes
//! report what may be intended, and do not change the exit code.

use std::process::{Command, Stdio};

use super::Runner;
use super::coverage::Counts;
use super::execution_log::ExecutionLog;
use super::random::RandomSchedules;
use crate::Settings;
use modelfuzz_adapter::cluster::{EVENTS, NODES};
use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::schedule::{Choice, Kind, NodeRef, Schedule, Unsynced};
use modelfuzz_adapter::{self as target, Target};
use modelfuzz_cli::{CheckTargetArgs, CommandError, Console, Exit, Outcome};
use modelfuzz_engine::execution::Observer;
use modelfuzz_engine::oracle::Failure;
use modelfuzz_tla::{Spec, UncheckedParameter, shorten};

/// The result of one check.
struct CheckResult {
    name: &'static str,
    /// The first word of the result if there are problems.
    problem: &'static str,
    /// A description of what was checked.
    checked: String,
    /// Problems, in one or more lines each.
    problems: Vec<String>,
    /// Remarks on what may be intended.
    notes: Vec<String>,
    /// Whether executions differ that should be equal.
    differs: bool,
}

impl CheckResult {
    fn new(name: &'static str, checked: String) -> CheckResult {
        CheckResult {
            name,
            problem: "PROBLEM",
            checked,
            problems: Vec::new(),
            notes: Vec::new(),
            differs: false,
        }
    }

    /// Compares two executions of the same schedule. Only the first difference of a check is reported.
    fn compare(&mut self, run: usize, one: &Observations, other: &Observations) {
        if self.differs {
            return;
        }
        if let Some(difference) = one.difference(other) {
            self.differs = true;
            self.problems.push(format!(
                "two executions of the same schedule differ (run {run})\n{difference}"
            ));
        }
    }

    fn print(&self, console: &mut Console<'_>) -> Result<(), CommandError> {
        let word = if self.problems.is_empty() {
            "ok"
        } else {
            self.problem
        };
        writeln!(console.out, "{word:<8}{}: {}", self.name, self.checked)?;
        for (word, texts) in [("", &self.problems), ("note: ", &self.notes)] {
            for text in texts {
                let mut indent = word;
                for line in text.lines() {
                    writeln!(console.out, "        {indent}{}", shorten(line))?;
                    indent = "  ";
                }
            }
        }
        Ok(())
    }
}

/// Runs the command.
pub(super) fn run(
    target: &dyn Target,
    args: &CheckTargetArgs,
    console: &mut Console<'_>,
) -> Outcome {
    let settings = Settings::from_args(target, &args.execution)?;
    let mut random = RandomSchedules::new(target, &settings.options, &args.source)?;
    // The schedules are drawn once, because some schedulers learn from the schedules before.
    let schedules: Vec<Schedule> = (0..args.runs).map(|run| random.draw(run)).collect();
    if args.print_observations {
        return print_observations(target, &settings, &schedules, console);
    }
    let mut counts = Counts::default();
    let (mut results, observations) = check_repetition(target, &settings, &schedules, &mut counts)?;
    results.push(check_other_process(target, &settings, args, &observations)?);
    results.push(check_restarts(target, &settings, &schedules)?);
    results.extend(check_spec(target, &settings, &counts)?);
    results
        .iter()
        .try_for_each(|result| result.print(console))?;
    Ok(if results.iter().any(|result| result.differs) {
        Exit::Differs
    } else if results.iter().any(|result| !result.problems.is_empty()) {
        Exit::Failure
    } else {
        Exit::Success
    })
}

/// The kinds of [`Observations`].
const KINDS: [&str; 5] = [
    "choice",
    "event",
    "spec state",
    "failure",
    "hash of the system",
];

/// Everything that can be observed of an execution, as text.
#[derive(Debug, Default, PartialEq, Eq)]
struct Observations {
    /// Pairs of a kind and a text of one line.
    lines: Vec<(&'static str, String)>,
}

impl Observations {
    fn new(log: &ExecutionLog, failure: Option<&Failure>, digest: Option<u64>) -> Observations {
        let [choice, event, state, failed, hash] = KINDS;
        let mut lines = Vec::new();
        for (number, step) in log.steps.iter().enumerate() {
            let applied = step
                .choice
                .map_or_else(|| "no effect".to_owned(), |choice| choice.to_string());
            lines.extend((number > 0).then_some((choice, applied)));
            lines.extend(step.events.iter().map(|text| (event, text.clone())));
            lines.extend(
                step.states
                    .iter()
                    .map(|fingerprint| (state, format!("{fingerprint:016x}"))),
            );
        }
        let class = failure.map_or_else(|| "none".to_owned(), |failure| failure.class.to_string());
        lines.push((failed, class.replace(['\n', '\r'], " ")));
        lines.extend(digest.map(|digest| (hash, format!("{digest:016x}"))));
        Observations { lines }
    }

    /// Runs a schedule and records all observations.
    fn record(runner: &mut Runner<'_>, schedule: &Schedule) -> Result<Observations, CommandError> {
        let (log, failure) = run_logged(runner, schedule, &mut ())?;
        Ok(Observations::new(&log, failure.as_ref(), runner.digest()))
    }

    fn text(&self) -> String {
        self.lines
            .iter()
            .map(|(kind, text)| format!("{kind}: {text}\n"))
            .collect()
    }

    /// Adds a line of [`Observations::text`]. Ignores other lines, because the system may print, too.
    fn parse_line(&mut self, line: &str) {
        let text = |kind: &&'static str| {
            Some((
                *kind,
                line.strip_prefix(*kind)?.strip_prefix(": ")?.to_owned(),
            ))
        };
        self.lines.extend(KINDS.iter().find_map(text));
    }

    /// Describes the first difference of each kind.
    fn difference(&self, other: &Observations) -> Option<String> {
        if self == other {
            return None;
        }
        let differences = KINDS.iter().filter_map(|kind| {
            let (one, another): (Vec<&str>, Vec<&str>) = (self.of_kind(kind), other.of_kind(kind));
            let same = one
                .iter()
                .zip(&another)
                .take_while(|(one, other)| one == other)
                .count();
            let next = |lines: &[&str]| {
                lines
                    .get(same)
                    .map_or_else(|| "(none)".to_owned(), |line| (*line).to_owned())
            };
            (one != another).then(|| {
                format!(
                    "{kind} {}\n  first execution:  {}\n  second execution: {}",
                    same + 1,
                    next(&one),
                    next(&another)
                )
            })
        });
        Some(differences.collect::<Vec<_>>().join("\n"))
    }

    fn of_kind(&self, kind: &str) -> Vec<&str> {
        self.lines
            .iter()
            .filter(|(other, _)| *other == kind)
            .map(|(_, text)| text.as_str())
            .collect()
    }
}

fn run_logged(
    runner: &mut Runner<'_>,
    schedule: &Schedule,
    observer: &mut dyn Observer,
) -> Result<(ExecutionLog, Option<Failure>), CommandError> {
    let mut log = ExecutionLog::default();
    let failure = runner.run(schedule, &mut (&mut log, observer))?;
    Ok((log, failure))
}

/// Runs every schedule three times: twice on the same system, and once on a new one. Returns the first observations.
fn check_repetition(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
    counts: &mut Counts,
) -> Result<(Vec<CheckResult>, Vec<Observations>), CommandError> {
    let count = schedules.len();
    let mut same = CheckResult::new(
        "same system",
        format!("{count} schedules ran twice on one system"),
    );
    let (mut observations, mut failures) = (Vec::new(), Vec::new());
    let mut runner = Runner::new(target, &settings.options)?;
    for (run, schedule) in schedules.iter().enumerate() {
        let (log, failure) = run_logged(&mut runner, schedule, counts)?;
        let first = Observations::new(&log, failure.as_ref(), runner.digest());
        same.compare(run, &first, &Observations::record(&mut runner, schedule)?);
        observations.push(first);
        failures.extend(failure);
    }
    drop(runner);
    let mut new = CheckResult::new(
        "new system",
        format!("{count} schedules ran again on a new system"),
    );
    let mut runner = Runner::new(target, &settings.options)?;
    for (run, (first, schedule)) in observations.iter().zip(schedules).enumerate() {
        new.compare(run, first, &Observations::record(&mut runner, schedule)?);
    }
    Ok((
        vec![
            check_failures(target, settings, &failures, count),
            same,
            new,
        ],
        observations,
    ))
}

/// Reports the executions that ended in a failure. The target may still be deterministic and fit its spec.
fn check_failures(
    target: &dyn Target,
    settings: &Settings,
    failures: &[Failure],
    count: usize,
) -> CheckResult {
    let mut result = CheckResult::new(
        "executions",
        format!("{count} schedules ran without a failure"),
    );
    let Some(example) = failures.first() else {
        return result;
    };
    result.problem = "FAILURE";
    result.checked = format!("{} of {count} schedules ended in a failure", failures.len());
    let options: String = settings
        .to_args(target)
        .iter()
        .map(|option| format!(" {option}"))
        .collect();
    result
        .problems
        .push(format!("for example, {}", example.class));
    result.problems.push(format!(
        "run `modelfuzz run {}{options}` to find and minimise a failure",
        target.name()
    ));
    if failures.len() == count {
        result
            .problems
            .push("fix this first: the other checks see nothing after a failure".to_owned());
    }
    result
}

/// The start of the line before the observations of a schedule.
const HEADER: &str = "modelfuzz check-target run ";

/// Prints the observations of all schedules, for the parent process.
fn print_observations(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
    console: &mut Console<'_>,
) -> Outcome {
    let mut runner = Runner::new(target, &settings.options)?;
    for (run, schedule) in schedules.iter().enumerate() {
        let observations = Observations::record(&mut runner, schedule)?;
        write!(console.out, "{HEADER}{run}\n{}", observations.text())?;
    }
    Ok(Exit::Success)
}

/// Runs all schedules again in another process, where addresses and the seeds of hash maps are different.
fn check_other_process(
    target: &dyn Target,
    settings: &Settings,
    args: &CheckTargetArgs,
    observations: &[Observations],
) -> Result<CheckResult, CommandError> {
    let checked = format!(
        "{} schedules ran again in another process",
        observations.len()
    );
    let mut result = CheckResult::new("other process", checked);
    let failed =
        |error| CommandError::Internal(format!("could not start another process: {error}"));
    let mut command = Command::new(std::env::current_exe().map_err(failed)?);
    command.args(["check-target", "--print-observations"]);
    command
        .arg(format!("--runs={}", args.runs))
        .arg(format!("--seed={}", args.source.seed));
    command
        .arg(format!("--scheduler={}", args.source.scheduler))
        .args(settings.to_args(target));
    let output = command.stdin(Stdio::null()).output().map_err(failed)?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        result.problems.push(format!(
            "the other process failed ({}):\n{}",
            output.status,
            message.trim_end()
        ));
        return Ok(result);
    }
    let mut others: Vec<Observations> = Vec::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        if line.starts_with(HEADER) {
            others.push(Observations::default());
        } else if let Some(last) = others.last_mut() {
            last.parse_line(line);
        }
    }
    others.resize_with(observations.len(), Observations::default);
    for (run, (first, other)) in observations.iter().zip(&others).enumerate() {
        result.compare(run, first, other);
    }
    Ok(result)
}

/// The number of choices that [`with_restarts`] adds.
const ADDED_CHOICES: usize = 5;

/// Checks that a node restarts in the same state if it crashes without losing writes. In the middle of every schedule,
/// one node crashes and restarts twice in a row.
fn check_restarts(
    target: &dyn Target,
    settings: &Settings,
    schedules: &[Schedule],
) -> Result<CheckResult, CommandError> {
    let mut runner = Runner::new(target, &settings.options)?;
    let mut result = CheckResult::new("restart", String::new());
    let mut restarted = 0;
    for (run, schedule) in schedules.iter().enumerate() {
        let node =
            NodeId(u8::try_from(run % usize::from(settings.options.nodes.max(1))).unwrap_or(0));
        let (schedule, first) = with_restarts(schedule, settings.options.choices, node);
        let (log, failure) = run_logged(&mut runner, &schedule, &mut ())?;
        let ignored = target.ignored_events();
        let Some(compared) = compare_restarts(&log, failure.as_ref(), first, node, ignored) else {
            continue;
        };
        restarted += 1;
        if let (Err(problem), true) = (compared, result.problems.is_empty()) {
            result.problems.push(format!("{problem} (run {run})"));
        }
    }
    result.checked = format!("{restarted} nodes crashed and restarted twice without losing writes");
    if restarted == 0 {
        result
            .notes
            .push("no node could crash and restart".to_owned());
    }
    Ok(result)
}

/// Returns the first half of a schedule with two crashes and restarts, and the index of the first crash.
fn with_restarts(schedule: &Schedule, most: usize, node: NodeId) -> (Schedule, usize) {
    let mut choices = schedule.0.clone();
    choices.truncate((choices.len() / 2).min(most.saturating_sub(ADDED_CHOICES)));
    let node = NodeRef::to(node);
    choices.push(Choice::Restart { node });
    let first = choices.len();
    for _ in 0..2 {
        choices.extend([
            Choice::Crash {
                node,
                unsynced: Unsynced::Kept,
            },
            Choice::Restart { node },
        ]);
    }
    (Schedule(choices), first)
}

/// Compares the events of two restarts, except ignored ones, such as the lines of a log. Returns `None` if the node did not
/// restart twice.
fn compare_restarts(
    log: &ExecutionLog,
    failure: Option<&Failure>,
    first: usize,
    node: NodeId,
    ignored: &[&str],
) -> Option<Result<(), String>> {
    if let Some(failure) = failure {
        let is_late = failure
            .choice
            .is_some_and(|choice| (first..first + 4).contains(&choice));
        return is_late.then(|| {
            Err(format!(
                "{node} crashes, keeps its writes and restarts, and then:\n{failure}"
            ))
        });
    }
    // The first step of the log is the start of the system.
    let [crash, restart, second_crash, second_restart] = log.steps.get(first + 1..first + 5)?
    else {
        return None;
    };
    if [crash, restart, second_crash, second_restart]
        .iter()
        .any(|step| step.choice.is_none())
    {
        return None;
    }
    let [once, twice] = [restart, second_restart].map(|step| {
        let is_ignored = |event: &str| {
            event
                .split_once('(')
                .is_some_and(|(name, _)| ignored.contains(&name.trim()))
        };
        let events = step
            .events
            .iter()
            .map(String::as_str)
            .filter(|event| !is_ignored(event));
        events.collect::<Vec<_>>().join("\n")
    });
    // Before the first crash, the node may also report what it did until then.
    if crash.events.last() == second_crash.events.last() && once == twice {
        return Some(Ok(()));
    }
    Some(Err(format!(
        "{node} restarted twice without losing writes, but reported\n{once}\nand then\n{twice}"
    )))
}

/// Checks that the choices, events and nodes of the system fit the target's own description and the spec.
fn check_spec(
    target: &dyn Target,
    settings: &Settings,
    counts: &Counts,
) -> Result<Vec<CheckResult>, CommandError> {
    let options = &settings.options;
    let mut runner = Runner::new(target, options)?;
    let mut choices = check_choices(&target::unused(target, options), counts);
    let left_out: Vec<&str> = target
        .left_out_choices(options)
        .iter()
        .map(|kind| kind.word())
        .collect();
    if !left_out.is_empty() {
        choices.notes.push(format!(
            "left out, so bugs that need them are not found: {}",
            left_out.join(", ")
        ));
    }
    let mut results = vec![choices];
    let Some(model) = runner.model_mut() else {
        return Ok(results);
    };
    let mut events = CheckResult::new(
        "events",
        format!("{} kinds of events happened", counts.events.len()),
    );
    for event in counts.examples() {
        if let Err(why) = model.takes(event) {
            events.problems.push(format!("{event}\n{why}"));
        }
    }
    events
        .problems
        .extend(missing_conditions(model.spec(), counts));
    let ignored = target.ignored_events().iter().copied();
    let unseen: Vec<&str> = ignored
        .filter(|name| !counts.events.contains_key(*name))
        .collect();
    if !unseen.is_empty() {
        events.notes.push(format!(
            "ignored by the model, but never happened: {}",
            unseen.join(", ")
        ));
    }
    let mut actions = CheckResult::new("actions", "every action of the spec occurred".to_owned());
    let never = counts.actions_never_taken(model.spec());
    if !never.is_empty() {
        actions.checked = "some actions of the spec never occurred".to_owned();
        actions
            .notes
            .push(format!("never taken: {}", never.join(", ")));
    }
    results.extend([
        events,
        actions,
        check_constants(model.spec(), options.nodes),
    ]);
    Ok(results)
}

/// Describes the conditions of the next-state relation that the actions of events lack, such as `m \in msgs`.
///
/// The events of the simulated cluster are left out, because the cluster only reports messages and nodes that exist.
fn missing_conditions(spec: &Spec, counts: &Counts) -> Vec<String> {
    let mut unchecked = spec.unchecked_parameters();
    unchecked
        .retain(|one| counts.events.contains_key(&*one.action) && !EVENTS.contains(&&*one.action));
    let describe = |one: &UncheckedParameter| {
        let UncheckedParameter {
            action,
            parameter,
            set,
        } = one;
        let set = spec
            .sources()
            .text(*set)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        let params = spec
            .definition(action)
            .map_or(Vec::new(), |definition| definition.params)
            .join(", ");
        format!(
            "{action}({params}): the next-state relation requires {parameter} \\in {set}, but {action} does not check this, \
             so the model accepts every {parameter}\n\
             add {action}Event({params}) == {parameter} \\in {set} /\\ {action}({params}) to the mapping module, and report \
             the event {action}Event instead"
        )
    };
    unchecked.iter().map(describe).collect()
}

fn check_choices(unused: &[Kind], counts: &Counts) -> CheckResult {
    let checked = format!(
        "{} kinds, of which the system does not use {}",
        Kind::ALL.len(),
        unused.len()
    );
    let mut result = CheckResult::new("choices", checked);
    for kind in Kind::ALL {
        let ((done, skipped), word) = (counts.choices(kind), kind.word());
        match unused.contains(&kind) {
            true if done > 0 => result.problems.push(format!(
                "{word}: had an effect {done} times (such as a sync of the disk before it), but `Target::unused_choices` \
                 names it; to skip choices that have an effect, use `Target::left_out_choices`"
            )),
            false if done == 0 && skipped > 0 => result.problems.push(format!(
                "{word}: had no effect in any of {skipped} cases; if the system does not support it, add it to \
                 `Target::unused_choices`, or to the option --unused if the target has one"
            )),
            false if skipped == 0 && done == 0 => result.notes.push(format!("{word}: never drawn; raise --runs")),
            _ => {}
        }
    }
    result
}

/// Compares the nodes in the configuration with the nodes of the cluster.
///
/// Nothing is compared if the spec has other names for its nodes, such as numbers. If an event uses a node that the spec
/// does not define, the check of the events reports it.
fn check_constants(spec: &Spec, nodes: u8) -> CheckResult {
    let numbers = 1..=u16::from(*NODES.end()).max(u16::from(nodes));
    let defined: Vec<bool> = numbers
        .map(|number| spec.constant(&format!("n{number}")).is_some())
        .collect();
    if !defined.contains(&true) {
        let checked =
            "the spec does not call its nodes n1, n2, ..., so their number is not checked";
        return CheckResult::new("constants", checked.to_owned());
    }
    let checked = format!(
        "the nodes of the configuration are compared with the {nodes} nodes of the cluster"
    );
    let mut result = CheckResult::new("constants", checked);
    for (number, defined) in (1..).zip(defined) {
        match (number <= u16::from(nodes), defined) {
            (true, false) => result.problems.push(format!(
                "the cluster has a node n{number}, but the configuration does not: add n{number} to the set of nodes"
            )),
            (false, true) => result.problems.push(format!(
                "the configuration has n{number}, but the cluster has {nodes} nodes: the spec would count other quorums"
            )),
            _ => {}
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::execution_log::LoggedStep;
    use modelfuzz_tla::loader::Memory;

    fn spec(definitions: &str, config: &str) -> Spec {
        let module = format!("---- MODULE M ----\nEXTENDS Naturals\n{definitions}\n====");
        let files = [("M.tla", module.as_str()), ("M.cfg", config)];
        let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
        Spec::load(&Memory::new(files.to_vec()), "M.tla", "M.cfg").unwrap()
    }

    #[test]
    fn events_that_skip_a_condition_of_the_next_state_relation_are_problems() {
        let definitions = r"VARIABLES msgs, last
Init == msgs = {} /\ last = 0
Receive(i, m) == last' = m /\ UNCHANGED msgs
Next == \E i \in 1..3, m \in msgs : Receive(i, m)
ReceiveEvent(i, m) == m \in msgs /\ Receive(i, m)";
        let spec = spec(definitions, "INIT Init NEXT Next");
        let found = |event: &str| {
            let mut counts = Counts::default();
            counts.events.insert(event.to_owned(), 1);
            missing_conditions(&spec, &counts)
        };
        let expected = "Receive(i, m): the next-state relation requires m \\in msgs, but Receive does not check this, so \
                        the model accepts every m\nadd ReceiveEvent(i, m) == m \\in msgs /\\ Receive(i, m) to the mapping \
                        module, and report the event ReceiveEvent instead";
        assert_eq!(found("Receive"), [expected]);
        assert_eq!(found("ReceiveEvent"), [] as [&str; 0]);
    }

    #[test]
    fn specs_may_number_their_nodes() {
        let check = |definitions: &str| check_constants(&spec(definitions, ""), 3);
        let numbered = check("Node == 1..3");
        assert!(
            numbered.problems.is_empty()
                && numbered
                    .checked
                    .starts_with("the spec does not call its nodes n1")
        );
        assert!(check("n1 == 1\nn2 == 2\nn3 == 3").problems.is_empty());
        assert_eq!(check("n1 == 1\nn2 == 2").problems.len(), 1);
    }

    fn observations(events: &[&str]) -> Observations {
        let events = events.iter().map(|event| (*event).to_owned()).collect();
        let step = LoggedStep {
            choice: Some(Choice::Heal),
            events,
            states: vec![1],
        };
        let log = ExecutionLog {
            steps: vec![LoggedStep::default(), step, LoggedStep::default()],
        };
        Observations::new(&log, None, Some(7))
    }

    #[test]
    fn restarts_may_differ_in_ignored_events() {
        let step = |events: &[&str]| LoggedStep {
            choice: Some(Choice::Heal),
            events: events.iter().map(|event| (*event).to_owned()).collect(),
            ..LoggedStep::default()
        };
        let restarts = [
            &["Log(id = 1)", "Recover()"][..],
            &["Log(id = 2)", "Recover()"],
        ];
        let [once, twice] = restarts.map(step);
        let log = ExecutionLog {
            steps: vec![
                LoggedStep::default(),
                step(&["Crash()"]),
                once,
                step(&["Crash()"]),
                twice,
            ],
        };
        let compare = |ignored| compare_restarts(&log, None, 0, NodeId(0), ignored).unwrap();
        assert_eq!(compare(&["Log"]), Ok(()));
        assert!(compare(&[]).is_err());
    }

    #[test]
    fn the_first_difference_of_each_kind_is_described() {
        let difference =
            observations(&["A()", "B()"]).difference(&observations(&["A()", "C()", "D()"]));
        assert_eq!(
            difference.unwrap(),
            "event 2\n  first execution:  B()\n  second execution: C()"
        );
        assert_eq!(
            observations(&["A()"]).difference(&observations(&["A()"])),
            None
        );
    }

    #[test]
    fn observations_survive_a_round_trip() {
        let (one, mut other) = (observations(&["A()", "B()"]), Observations::default());
        one.text().lines().for_each(|line| other.parse_line(line));
        other.parse_line("a line that the system printed");
        assert_eq!(one, other);
    }
}
