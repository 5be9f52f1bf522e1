//! Tests the fault table with the search, the stable phase and the minimiser. A Rust model stands
//! in for the servers.

use std::sync::OnceLock;
use std::time::Duration;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{FaultTable, Role};
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_core::schedule::{Choice, ChoiceKind, NodeRef, Rng, Schedule};
use modelfuzz_core::search::SearchPolicy;
use modelfuzz_core::system::{Applied, Status, System, Time};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{
    CheckError, Description, Liveness, Options, Profile, Runtime, SpecFiles, Target, TargetError,
};
use modelfuzz_engine::execution::Execution;
use modelfuzz_engine::features::CoverageSource;
use modelfuzz_engine::runner::Runner;
use modelfuzz_engine::scheduler::{DefaultPolicy, Factory, Kinds, Scheduler};
use modelfuzz_engine::search::Search;

const NODES: u8 = 3;

/// The variant of `crash-at` in which all data reaches the disk.
const KEEP: u8 = 0;

fn table() -> FaultTable {
    // The model consults the table for every choice, and a description is slow to build.
    static TABLE: OnceLock<FaultTable> = OnceLock::new();
    *TABLE.get_or_init(|| modelfuzz_server::Server.description().faults)
}

fn word(choice: Choice) -> &'static str {
    table().word(choice.kind())
}

fn all_faults() -> Vec<&'static str> {
    let faults = table().rows().filter(|(_, row)| row.role != Role::Harmless);
    faults.map(|(_, row)| row.word).collect()
}

/// Lists calls and all faults except `optional`.
fn unused(optional: &[&str]) -> Vec<ChoiceKind> {
    let others = all_faults()
        .into_iter()
        .filter(|word| !optional.contains(word));
    others
        .chain(["call"])
        .map(|word| table().kind(word).unwrap())
        .collect()
}

/// Returns the choice kinds of a cluster with these optional choices.
pub(crate) fn kinds(optional: &[&str]) -> Kinds {
    Kinds::new(table(), &unused(optional))
}

/// The number of disk operations in a write and in a restart.
const OPERATIONS: u8 = 4;

/// Three servers. The first server cannot recover from some crashes.
#[derive(Clone, Default)]
struct Servers {
    bug: Bug,
    optional: Vec<&'static str>,
    nodes: [Server; NODES as usize],
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Bug {
    #[default]
    None,
    /// The bug needs `crash-at n1 2 keep`, `call n1 0` and `restart n1`.
    HalfRecord,
    /// The bug needs any crash after the start of a write, and a restart.
    AnyCrash,
}

#[derive(Clone, Default)]
struct Server {
    is_down: bool,
    /// The count and the variant of a `crash-at`.
    crash_at: Option<(u8, u8)>,
    has_written: bool,
    has_half_record: bool,
    has_restarted: bool,
}

impl Server {
    /// Runs the operations of a write or a restart. Returns the crash that interrupts them.
    fn operate(&mut self) -> Option<(u8, u8)> {
        let (count, loss) = self.crash_at.take()?;
        if count > OPERATIONS {
            self.crash_at = Some((count - OPERATIONS, loss));
            return None;
        }

        self.is_down = true;
        Some((count, loss))
    }
}

impl Servers {
    fn act(&mut self, mut choice: Choice, trace: &mut Trace) -> Option<Choice> {
        let kind = choice.kind();
        if kind == ChoiceKind::Heal {
            let cancelled = self
                .nodes
                .iter_mut()
                .filter_map(|node| node.crash_at.take());
            return (cancelled.count() > 0).then_some(choice);
        }

        let is_possible = |id: NodeId| match table().word(kind) {
            "crash-at" => true,
            "restart" | "upgrade" => self.nodes[id.index()].is_down,
            _ => !self.nodes[id.index()].is_down,
        };
        let Some(operand) = choice.node_mut() else {
            return (!["duplicate", "reorder"].contains(&word(choice))).then_some(choice);
        };
        let id = operand.resolve(NODES, is_possible)?;
        *operand = NodeRef::to(id);

        let node = &mut self.nodes[id.index()];
        let was_down = node.is_down;
        match (word(choice), choice) {
            ("crash-at", Choice::Fault(fault)) => {
                node.crash_at = Some((fault.number as u8, fault.variant))
            }
            ("crash" | "tear", _) => node.is_down = true,
            (_, Choice::Call { call, .. }) => {
                node.has_written = true;
                let crash = (0..call.count).find_map(|_| node.operate());
                node.has_half_record = crash == Some((2, KEEP));
                node.has_restarted = false;
            }
            ("restart" | "upgrade", _) => {
                node.is_down = false;
                node.has_restarted = node.operate().is_none();
            }
            _ => {}
        }

        if node.is_down != was_down {
            let name = if was_down { "Restart" } else { "Crash" };
            trace.push(Event::new(name).with("i", Value::Node(id)));
        }
        Some(choice)
    }
}

impl System for Servers {
    fn nodes(&self) -> u8 {
        NODES
    }

    fn reset(&mut self, _: &mut Trace) {
        self.nodes = Default::default();
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        self.act(choice, trace)
            .map_or(Applied::Skipped, Applied::Done)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        let node = &self.nodes[0];
        let is_damaged = match self.bug {
            Bug::None => false,
            Bug::HalfRecord => node.has_half_record,
            Bug::AnyCrash => node.has_written,
        };
        if is_damaged && node.has_restarted {
            return Err("n1 cannot read its log".into());
        }
        Ok(())
    }

    fn status(&self) -> Status {
        let ids = (0..NODES).map(NodeId);
        Status {
            down: ids.filter(|id| self.nodes[id.index()].is_down).collect(),
            partition: None,
            time: Time::ClusterTicks(Duration::from_secs(1)),
            ..Status::default()
        }
    }

    fn check_healed(&mut self) -> Result<(), CheckError> {
        if self.nodes.iter().any(|node| node.is_down) {
            return Err("a node is down".into());
        }
        Ok(())
    }
}

impl Target for Servers {
    fn name(&self) -> &'static str {
        "servers"
    }

    fn description(&self) -> Description {
        let mut defaults = Options::default();
        defaults.max_choices = 60;
        defaults.model = false;

        Description {
            defaults,
            faults: table(),
            runtime: Runtime::Processes,
            ..Description::default()
        }
    }

    fn profile(&self, _: &Options) -> Result<Profile, TargetError> {
        Ok(Profile {
            unused: unused(&self.optional),
            // Without a stable phase, the schedule itself must have the restart that shows a bug.
            liveness: Liveness {
                has_conditions: self.bug == Bug::None,
                ..Liveness::default()
            },
            ..Profile::default()
        })
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        Err("the servers have no spec".into())
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(self.clone()))
    }

    fn search_policy(&self, profile: &Profile) -> Option<Box<dyn SearchPolicy>> {
        modelfuzz_server::Server.search_policy(profile)
    }
}

fn servers(bug: Bug, optional: &[&'static str]) -> Servers {
    Servers {
        bug,
        optional: optional.to_vec(),
        ..Servers::default()
    }
}

fn execution(target: &Servers) -> Execution {
    Execution::new(target, &target.defaults()).unwrap()
}

#[test]
fn the_search_finds_a_crash_between_two_disk_operations() {
    let target = servers(Bug::HalfRecord, &["crash-at", "tear"]);

    let mut needed = Vec::new();
    for run in 0..21 {
        let runner = &mut Runner::new(&target, &target.defaults()).unwrap();
        let (mut search, mut totals) = (
            Search::new(runner, CoverageSource::default()),
            runner.new_totals(),
        );

        let found = (1..=3000).find(|number| {
            let (_, failure) = search
                .run_next(runner, &mut totals, 60, 3000 * run + number)
                .unwrap();
            failure.is_some()
        });
        needed.push(found.expect("3,000 executions find the bug"));
    }

    needed.sort_unstable();
    println!("executions: {needed:?}");
    assert!(needed[needed.len() / 2] <= 300, "{needed:?}");
}

/// Returns the choices of 200 schedules, for each scheduler.
fn drawn(optional: &[&'static str]) -> Vec<Vec<Choice>> {
    drawn_in(200, optional)
}

fn drawn_in(schedules: usize, optional: &[&'static str]) -> Vec<Vec<Choice>> {
    let target = servers(Bug::None, optional);
    let profile = target.profile(&target.defaults()).unwrap();
    let factory = Factory::new(&target, &profile);

    let rng = &mut Rng::new(1);
    let random = (0..schedules).flat_map(|_| factory.random_schedule(rng, 60).0);
    let mut drawn = vec![random.collect()];

    // The engine's own schedulers must handle any fault table, too.
    let mut schedulers = DefaultPolicy::new(table(), &profile).mix(NODES).schedulers;
    schedulers.extend(factory.mix(NODES).schedulers);
    schedulers.retain(|entry| !entry.is_fault_free);

    for entry in schedulers {
        let mut scheduler = entry.scheduler;
        drawn.push(
            (0..schedules)
                .flat_map(|_| run(&mut *scheduler, rng))
                .collect(),
        );
    }
    drawn
}

/// Runs a scheduler for 60 choices. As in the search, each choice gets ten attempts to have an
/// effect.
fn run(scheduler: &mut dyn Scheduler, rng: &mut Rng) -> Vec<Choice> {
    let mut system = Servers::default();
    scheduler.begin(60, None, rng);

    let mut choices = Vec::new();
    for _ in 0..60 {
        let done = (0..10).find_map(|_| {
            let choice = scheduler.next(&system, rng);
            system.act(choice, &mut Trace::new())
        });
        choices.push(done.unwrap_or(Choice::Heal));
    }
    choices
}

fn count(choices: &[Choice], words: &[&str]) -> usize {
    choices
        .iter()
        .filter(|choice| words.contains(&word(**choice)))
        .count()
}

proptest::proptest! {
    #[test]
    fn each_fault_prints_with_its_name_and_parses_back(seed: u64) {
        let format = TextFormat::from(table());

        for (kind, row) in table().rows() {
            let node = NodeRef((row.role != Role::Harmless).into());
            let choices = table().draw(kind, node, &mut Rng::new(seed));
            let schedule = Schedule(choices.into_iter().map(Choice::clamped).collect());

            let text = format.show_schedule(&schedule);
            assert!(text.contains(row.word), "{text}");
            assert_eq!(format.parse(&text), Ok(schedule));
        }
    }
}

#[test]
fn each_scheduler_draws_exactly_the_optional_kinds_of_the_target() {
    for kind in all_faults() {
        // Only the last scheduler injects faults after log lines.
        let mut drawn = drawn(&[kind]);
        if kind == "await" {
            drawn.drain(..drawn.len() - 1);
        }

        for choices in drawn {
            let own = count(&choices, &[kind]);
            assert!(own > 10, "{own} times {kind:?}");
            assert_eq!(count(&choices, &all_faults()), own, "{kind:?}");

            // A stored schedule must be the schedule that ran.
            for choice in choices {
                assert_eq!(table().role_of(choice).is_some(), word(choice) == kind);
                assert_eq!(Choice::decode(choice.encode()), choice.clamped());
            }
        }
    }
}

#[test]
fn pauses_have_low_and_high_points_and_some_end_in_a_crash() {
    for choices in drawn(&["pause"]) {
        let has_point = |points: std::ops::Range<i16>| {
            let is_inside = |choice: &Choice| matches!(choice, Choice::Fault(fault) if points.contains(&fault.number));
            choices.iter().any(is_inside)
        };
        assert!(has_point(1..9) && has_point(257..1025));

        let kinds = Vec::from_iter(choices.iter().map(|choice| word(*choice)));
        let race = ["pause", "call", "tick", "crash"];
        let races = kinds.windows(4).filter(|window| *window == race).count();
        assert!(8 * races > count(&choices, &["pause"]), "{races}");
    }
}

#[test]
#[ignore = "slow"]
fn variants_of_crashes_cause_few_additional_restarts() {
    let restarts = |choices: &Vec<Choice>| {
        let mut system = Servers::default();
        let mut restarts = 0;
        for schedule in choices.chunks(60) {
            system.reset(&mut Trace::new());
            let done: Vec<Choice> = schedule
                .iter()
                .filter_map(|choice| system.act(*choice, &mut Trace::new()))
                .collect();
            restarts += count(&done, &["restart", "upgrade"]);
        }
        restarts
    };

    // Only some schedules have crashes, so a stable count needs many schedules.
    let with_variants = drawn_in(1500, &["crash-at", "tear", "upgrade"]);
    for (plain, varied) in drawn_in(1500, &[]).iter().zip(&with_variants) {
        let (plain, varied) = (restarts(plain), restarts(varied));
        println!("restarts: {varied} instead of {plain}");
        assert!(4 * varied < 5 * plain, "{varied} instead of {plain}");
    }
}

#[test]
fn no_node_crashes_again_while_the_cluster_heals() {
    let schedule =
        "crash-at n1 1 lose\ncall n1 0\ncrash n2 lose\ncrash n3 lose\ncrash-at n3 1 keep";
    let mut execution = execution(&servers(Bug::None, &[]));
    let schedule = TextFormat::from(table()).parse(schedule).unwrap();
    assert_eq!(execution.run(&schedule, &mut ()), Ok(()));
}

fn minimized(bug: Bug, schedule: &str) -> String {
    let (target, format) = (servers(bug, &[]), TextFormat::from(table()));
    let schedule = format.parse(&schedule.replace("; ", "\n")).unwrap();
    let minimized = modelfuzz_testkit::minimized(&target, &schedule, &target.defaults());
    format.show_schedule(&minimized).replace('\n', "; ")
}

#[test]
fn the_minimiser_keeps_only_the_optional_choices_that_a_bug_needs() {
    let schedule =
        "clock-jump n1 -3; crash-at n1 6 keep; tear n2 4; call n1 0 x2; slow-sync n3 2; upgrade n1";

    assert_eq!(
        minimized(Bug::HalfRecord, schedule),
        "crash-at n1 2 keep; call n1 0; restart n1"
    );
    assert_eq!(
        minimized(Bug::AnyCrash, schedule),
        "call n1 0; crash n1 lose; restart n1"
    );
}
