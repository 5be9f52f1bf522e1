use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{CheckError, Description, Runtime, SpecFiles, TargetError};

use super::*;
use crate::scheduler::Scheduler;

const SPEC: &str = r"---- MODULE Sum ----
EXTENDS Naturals
VARIABLES sum, read
Init == sum = 0 /\ read = 0
Add(amount, total) == total = sum + amount /\ sum' = total /\ UNCHANGED read
Read == read' = sum /\ UNCHANGED sum
Next == Add(1, sum + 1) \/ Read
Coarse == <<sum % 7, read = sum>>
Fine == <<read % 3, sum>>
====";

/// A correct system that adds an amount for each write.
#[derive(Clone, Default)]
struct Sum {
    /// A replacement for [`SPEC`].
    spec: Option<String>,
    total: i64,
    /// The total after a reset. The spec allows only 0.
    start: i64,
    is_slow: bool,
    amount: i64,
    /// How much the amount changes on each reset. Anything but 0 is nondeterministic.
    drift: i64,
    checks: u64,
    /// The number of the only check that fails.
    failing_check: Option<u64>,
}

impl System for Sum {
    fn nodes(&self) -> u8 {
        1
    }

    fn reset(&mut self, _: &mut Trace) {
        self.total = self.start;
        self.amount = self.amount.max(1) + self.drift;
    }

    fn apply(&mut self, choice: Choice, trace: &mut Trace) -> Applied {
        match choice {
            Choice::Call { call, .. } if call.operation % 2 == 0 => {
                self.total += self.amount;
                let event = Event::new("Add").with("amount", Value::Int(self.amount));
                trace.push(event.with("total", Value::Int(self.total)));
            }
            Choice::Call { .. } => trace.push(Event::new("Read")),
            _ => return Applied::Skipped,
        }
        Applied::Done(choice)
    }

    fn check(&mut self) -> Result<(), CheckError> {
        self.checks += 1;
        if self.failing_check == Some(self.checks) {
            return Err("this failure does not repeat".into());
        }
        Ok(())
    }
}

impl Target for Sum {
    fn name(&self) -> &'static str {
        "sum"
    }

    fn description(&self) -> Description {
        Description {
            runtime: if self.is_slow {
                Runtime::WebAssembly
            } else {
                Runtime::Native
            },
            ..Description::default()
        }
    }

    fn spec(&self, _: &Options) -> Result<SpecFiles, TargetError> {
        Ok(SpecFiles::from_files(
            vec![
                (
                    "Sum.tla".into(),
                    self.spec.as_deref().unwrap_or(SPEC).into(),
                ),
                ("Sum.cfg".into(), "INIT Init NEXT Next".into()),
            ],
            "Sum.tla",
            "Sum.cfg",
        ))
    }

    fn system(&self, _: &Options) -> Result<Box<dyn System>, TargetError> {
        Ok(Box::new(self.clone()))
    }
}

/// Runs some plans, until the first failure.
fn search(target: &Sum, plans: u64) -> Result<(Search, Execution), Failure> {
    let options = target.defaults();
    let mut execution = Execution::new(target, &options).unwrap();
    let mut search = Search::new(target, &options, CoverageSource::Model, &mut execution);

    for seed in 0..plans {
        let mut plan = search.plan(&[], 20, seed);
        search.run(&mut execution, &mut plan, &mut |_, _| {})?;
    }
    Ok((search, execution))
}

/// Returns a schedule's features in a search that has run some plans before.
fn features(schedule: &str, plans: u64) -> Vec<Feature> {
    let (mut search, mut execution) = search(&Sum::default(), plans).unwrap();
    search
        .add(&mut execution, &schedule.parse().unwrap(), &mut |_, _| {})
        .unwrap();

    let mut features = search.all_features().to_vec();
    features.sort();
    features
}

#[test]
fn each_value_of_a_number_is_a_feature() {
    let writes = |count| features(&"call n1 0\n".repeat(count), 0);
    assert!(writes(21).len() > writes(20).len());
}

/// Returns the features that all schedules share if they end with `read = sum`.
fn features_of_equality() -> Vec<Feature> {
    let other = features("call n1 0\ncall n1 0\ncall n1 1", 0);
    let mut shared = features("call n1 0\ncall n1 1", 0);
    shared.retain(|feature| other.contains(feature));
    shared
}

#[test]
fn every_entry_of_a_map_has_magnitudes() {
    for entry in ["n", "1..n", "[k \\in 1..n |-> TRUE]", "[count |-> n]"] {
        let spec = format!(
            r"---- MODULE Sum ----
            EXTENDS Naturals
            VARIABLE map
            Entry(n) == {entry}
            Init == map = [key \in {{10, 20}} |-> Entry(0)]
            Add(amount, total) == map' = [map EXCEPT ![10] = Entry(total)]
            Next == Add(1, 1)
            ===="
        );
        let target = Sum {
            spec: Some(spec),
            ..Sum::default()
        };
        let (mut search, mut execution) = search(&target, 0).unwrap();

        for writes in [20, 21] {
            let schedule = "call n1 0\n".repeat(writes).parse().unwrap();
            search
                .add(&mut execution, &schedule, &mut |_, _| {})
                .unwrap();
            assert_ne!(search.features(), [], "{entry}");
        }
    }
}

#[test]
fn the_order_of_two_numbers_is_a_feature_whatever_their_size() {
    let unequal = features("call n1 1\ncall n1 0\ncall n1 0", 0);
    let equal = features_of_equality();
    assert!(equal.iter().any(|feature| !unequal.contains(feature)));
}

#[test]
fn the_features_of_a_schedule_do_not_depend_on_earlier_executions() {
    let schedule = "call n1 0\ncall n1 1\ncall n1 0";
    assert_eq!(features(schedule, 200), features(schedule, 0));
}

/// Returns ten choices. Only the state after `position` choices has `read = sum`.
fn one_read(position: usize) -> Schedule {
    let mut lines = ["call n1 0"; 10];
    lines[position - 1] = "call n1 1";
    lines.join("\n").parse().unwrap()
}

/// A scheduler that makes given choices and stores its focus.
struct Script {
    choices: std::vec::IntoIter<Choice>,
    focus: Rc<Cell<Option<NodeId>>>,
}

impl Scheduler for Script {
    fn begin(&mut self, _: usize, focus: Option<NodeId>, _: &mut Rng) {
        self.focus.set(focus);
    }

    fn next(&mut self, _: &dyn System, _: &mut Rng) -> Choice {
        self.choices.next().unwrap()
    }
}

/// Runs a write as the prefix, and then a tail. Returns the focus of the scheduler.
fn run_tail(search: &mut Search, execution: &mut Execution, tail: &[&str]) -> Option<NodeId> {
    let schedule: Schedule = format!("call n1 0\n{}", tail.join("\n")).parse().unwrap();
    let focus = Rc::default();
    search.mix.schedulers[0].scheduler = Box::new(Script {
        choices: Vec::from(&schedule.0[1..]).into_iter(),
        focus: Rc::clone(&focus),
    });

    let mut plan = Plan {
        schedule,
        repeated: 1,
        decided: 1,
        strategy: Strategy::Archive,
        scheduler: 0,
        needs_stable_phase: false,
        skips_restart_check: false,
        has_releases: false,
        rng: Rng::new(1),
    };
    search.run(execution, &mut plan, &mut |_, _| {}).unwrap();
    focus.get()
}

#[test]
fn a_tail_has_the_features_of_the_whole_schedule_also_after_a_checkpoint() {
    let tail = ["call n1 1", "call n1 0", "call n1 0", "call n1 1"];
    let whole = features(&format!("call n1 0\n{}", tail.join("\n")), 0);
    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();

    // The second tail starts at the checkpoint of the first.
    for _ in 0..2 {
        run_tail(&mut search, &mut execution, &tail);
        let mut features = search.all_features().to_vec();
        features.sort();
        assert_eq!(features, whole);
    }
}

#[test]
fn the_scheduler_of_a_tail_gets_the_node_of_the_prefix() {
    let node = Some(NodeId(0));

    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();
    let archive = &mut search.feedback.archive;
    archive.add_prefix(&[Choice::Heal], 1, |archive| {
        archive.add(Feature::from_hash(1), node, None);
    });

    select(&mut search, Strategy::Archive, &[]);
    assert_eq!(run_tail(&mut search, &mut execution, &["call n1 1"]), node);
}

/// Selects prefixes until one has this strategy, while libFuzzer keeps selecting the same input.
fn select(search: &mut Search, strategy: Strategy, input: &[Choice]) {
    while search.strategy != strategy {
        search.select_prefix(input, &mut Rng::new(1));
        search.feedback.budget.count(search.strategy);
        search.feedback.budget.spend(budget::Work::Model, 100);
    }
}

#[test]
fn checkpoints_cause_no_failures_in_a_nondeterministic_system() {
    let (search, _) = search(
        &Sum {
            drift: 1,
            ..Sum::default()
        },
        100,
    )
    .unwrap();
    assert_eq!(search.statistics().executions, 100);
}

#[test]
fn every_strategy_reports_a_failure_that_happens_only_once() {
    for check in 1..200 {
        let target = Sum {
            failing_check: Some(check),
            ..Sum::default()
        };
        assert!(search(&target, 20).is_err(), "check {check}");
    }
}

/// Returns the plans without features, among the next 100 plans of a search.
fn plans_without_features(search: &mut Search, execution: &mut Execution) -> Vec<Plan> {
    let mut plans = Vec::new();
    for seed in 0..100 {
        let mut plan = search.plan(&[], 20, seed);
        search.run(execution, &mut plan, &mut |_, _| {}).unwrap();

        if plan.strategy == Strategy::CheckOnly {
            assert_eq!(search.features(), []);
            plans.push(plan);
        }
    }
    plans
}

#[test]
fn the_spec_checks_schedules_without_features() {
    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();
    let plans = plans_without_features(&mut search, &mut execution);
    assert_eq!(search.statistics().checked, 100);

    let wrong = Sum {
        start: 1,
        ..Sum::default()
    };
    let mut execution = Execution::new(&wrong, &wrong.defaults()).unwrap();
    let mut results = plans
        .into_iter()
        .map(|mut plan| search.run(&mut execution, &mut plan, &mut |_, _| {}));
    assert!(results.any(|result| result.is_err()));
}

#[test]
fn all_schedules_of_a_slow_system_have_features() {
    let slow = Sum {
        is_slow: true,
        ..Sum::default()
    };
    let (mut search, mut execution) = search(&slow, 0).unwrap();
    assert!(plans_without_features(&mut search, &mut execution).is_empty());
}

#[test]
fn an_input_with_only_code_coverage_is_cut_at_random() {
    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();
    // No scheduler draws this choice twice in a row at the start.
    let input: Schedule = ["duplicate n9->n7"; 12].join("\n").parse().unwrap();

    let (mut cuts, mut mutations) = (Vec::new(), 0);
    search.feedback.budget.has_loaded = true;
    for plans in 1..=900 {
        let mut plan = search.plan(&input.0, 20, plans);
        if plan.strategy == Strategy::Input {
            assert_eq!(plan.schedule.0[..plan.repeated], input.0[..plan.repeated]);
            cuts.push(plan.repeated);
        }
        mutations += u64::from(plan.strategy == Strategy::Mutation);
        search
            .run(&mut execution, &mut plan, &mut |_, _| {})
            .unwrap();
    }

    assert_eq!(search.statistics().selected, cuts.len() as u64 + mutations);
    assert!(cuts.len() > 90 && (1..=12).all(|cut| cuts.contains(&cut)));
}

#[test]
fn a_mutation_reorders_the_selected_input_and_keeps_its_configuration_first() {
    let (search, _) = search(&Sum::default(), 0).unwrap();
    let calls = (0..10).map(|node| format!("timeout n{}", node + 1));
    let mut input: Schedule = Vec::from_iter(calls).join("\n").parse().unwrap();
    input.0[0] = Choice::Configure(Configuration::default());

    let mut swaps = 0;
    for seed in 0..100 {
        let mutated = search.mutate(&input.0, Rng::new(seed)).schedule.0;
        assert!(mutated.len() == 10 && input.0.iter().all(|it| mutated.contains(it)));
        assert_eq!(mutated[0], input.0[0]);
        swaps += usize::from(
            mutated
                .iter()
                .zip(&input.0)
                .filter(|it| it.0 != it.1)
                .count()
                == 2,
        );
    }
    assert!(swaps > 20, "{swaps}");
}

#[test]
fn the_selected_input_is_continued_where_it_reaches_its_rarest_features() {
    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();
    let common: Schedule = "call n1 0\n".repeat(10).parse().unwrap();
    let rare = one_read(4);
    for schedule in [&common; 10].into_iter().chain([&rare]) {
        search
            .add(&mut execution, schedule, &mut |_, _| {})
            .unwrap();
    }

    select(&mut search, Strategy::Input, &rare.0);

    assert_eq!(search.prefix, rare.0[..4]);
}

#[test]
fn a_view_has_features_and_prefixes_without_libfuzzer() {
    let prefixes = |view: Option<&str>| {
        let target = Sum::default();
        let mut options = target.defaults();
        options.view = view.map(str::to_owned);
        let mut execution = Execution::new(&target, &options).unwrap();
        let mut search = Search::new(&target, &options, CoverageSource::Model, &mut execution);

        // The second schedule has new relations at its read, and nothing but new views after that.
        for schedule in [&one_read(10), &one_read(2)] {
            search
                .add(&mut execution, schedule, &mut |_, _| {})
                .unwrap();
        }
        search.feedback.archive.new_prefixes().len()
    };

    assert!(prefixes(Some("Fine")) > prefixes(None) + 4);
}

/// Runs 600 schedules on a system whose sums never repeat. Returns how many of the last 200 a corpus
/// would keep, and the search's warnings about the view.
fn search_with_view(view: &str, coverage: CoverageSource) -> (usize, Vec<String>) {
    let target = Sum {
        amount: 1_000_000,
        drift: 1,
        ..Sum::default()
    };
    let mut options = target.defaults();
    options.view = Some(view.to_owned());
    let mut execution = Execution::new(&target, &options).unwrap();
    let mut search = Search::new(&target, &options, coverage, &mut execution);
    let schedule = "call n1 0\ncall n1 1\n".repeat(45).parse().unwrap();

    let mut kept = 0;
    for number in 0..600 {
        search
            .add(&mut execution, &schedule, &mut |_, _| {})
            .unwrap();
        kept += usize::from(number >= 400 && !search.features().is_empty());
    }

    let mut warnings = search.totals().warnings();
    warnings.retain(|warning| warning.contains("view"));
    (kept, warnings)
}

#[test]
fn a_view_that_is_always_new_adds_no_inputs_and_its_finest_variable_is_named() {
    for coverage in [CoverageSource::Model, CoverageSource::View] {
        let (kept, warnings) = search_with_view("Fine", coverage);

        assert_eq!((kept, warnings.len()), (0, 1), "{coverage}");
        assert!(warnings[0].contains("`sum` alone"), "{warnings:?}");
    }
}

#[test]
#[ignore = "daily"]
fn a_view_that_saturates_causes_no_warning() {
    let result = search_with_view("Coarse", CoverageSource::Model);
    assert_eq!(result, (0, Vec::new()));
}

#[test]
fn new_schedules_and_tails_start_with_a_dictionary_entry_or_a_part_of_it() {
    let (mut search, mut execution) = search(&Sum::default(), 0).unwrap();
    let entry: Schedule = ["duplicate n9->n7"; 3].join("\n").parse().unwrap();
    search.set_dictionary(vec![entry.clone()]);

    let mut starts = BTreeSet::new();
    for seed in 0..600 {
        let mut plan = search.plan(&[], 40, seed);
        let start = &plan.schedule.0[plan.repeated..plan.decided];
        assert!(entry.0.starts_with(start));
        starts.insert((plan.repeated > 0, start.len()));

        search
            .run(&mut execution, &mut plan, &mut |_, _| {})
            .unwrap();
    }
    assert_eq!(starts.len(), 2 * 4);
}
