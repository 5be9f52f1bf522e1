use std::collections::BTreeSet;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Configuration;
use modelfuzz_core::system::{Applied, System};
use modelfuzz_core::trace::{Event, Trace, Value};
use modelfuzz_core::{CheckError, Description, Options, Runtime, SpecFiles, Target, TargetError};

use super::*;
use crate::edits::Editor;
use crate::failure::Failure;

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

/// A search with all that it needs.
struct Rig<'t> {
    search: Search,
    runner: Runner<'t>,
    totals: Totals,
    seed: u64,
    has_edges: bool,
}

impl<'t> Rig<'t> {
    fn new(target: &'t Sum) -> Rig<'t> {
        Rig::with(target, &target.defaults(), CoverageSource::Model)
    }

    fn with(target: &'t Sum, options: &Options, coverage: CoverageSource) -> Rig<'t> {
        let mut runner = Runner::new(target, options).unwrap();
        Rig {
            search: Search::new(&mut runner, coverage),
            totals: runner.new_totals(),
            runner,
            seed: 0,
            has_edges: false,
        }
    }

    /// Plans at most 20 choices, while libFuzzer has selected an input.
    fn plan(&mut self, input: &[Choice]) -> Plan {
        self.seed += 1;
        let request = Request {
            input,
            has_edges: self.has_edges,
            limit: 20,
            ..Request::new(self.seed)
        };
        (self.search.plan(&self.runner, &mut self.totals, request)).unwrap()
    }

    fn run(&mut self, mut input: Input<'_>) -> Option<Failure> {
        let (runner, totals) = (&mut self.runner, &mut self.totals);
        (self
            .search
            .run(runner, totals, &mut input, &mut |_, _| {}, &mut ()))
        .unwrap()
    }

    /// Runs some plans, until the first failure.
    fn search(&mut self, input: &[Choice], count: usize) -> Result<Vec<Plan>, Failure> {
        let mut next = || {
            let mut plan = self.plan(input);
            self.run(Input::Planned(&mut plan)).map_or(Ok(plan), Err)
        };
        (0..count).map(|_| next()).collect()
    }

    /// Returns a stored schedule's features.
    fn add(&mut self, schedule: &Schedule) -> BTreeSet<Feature> {
        assert_eq!(self.run(Input::Stored(schedule)), None);
        self.search.features().iter().copied().collect()
    }
}

/// Returns a schedule's features in a search that has run some plans before.
fn features(schedule: &str, plans: usize) -> BTreeSet<Feature> {
    let target = Sum::default();
    let mut rig = Rig::new(&target);
    rig.search(&[], plans).unwrap();
    rig.add(&schedule.parse().unwrap())
}

#[test]
fn each_value_of_a_number_is_a_feature() {
    let writes = |count| features(&"call n1 0\n".repeat(count), 0);
    assert!(writes(21).len() > writes(20).len());
}

/// Returns the features that all schedules share if they end with `read = sum`.
fn features_of_equality() -> BTreeSet<Feature> {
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
        let mut rig = Rig::new(&target);

        for writes in [20, 21] {
            rig.add(&"call n1 0\n".repeat(writes).parse().unwrap());
            assert!(rig.search.has_new_feature(), "{entry}");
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

#[test]
fn a_tail_has_the_features_of_the_whole_schedule_also_after_a_checkpoint() {
    let target = Sum::default();
    let (mut rig, mut whole) = (Rig::new(&target), Rig::new(&target));
    rig.add(&one_read(4));

    let mut tails = 0;
    for _ in 0..100 {
        let plan = rig.search(&[], 1).unwrap().remove(0);
        if plan.repeated > 1 {
            let features = BTreeSet::from_iter(rig.search.features().iter().copied());
            assert_eq!(features, whole.add(&plan.schedule));
            tails += 1;
        }
    }
    assert!(tails > 10, "{tails}");
}

#[test]
fn a_tail_from_the_archive_has_the_node_of_its_rarest_feature() {
    let target = Sum::default();
    let mut rig = Rig::new(&target);
    let node = Some(NodeId(0));
    (rig.search.feedback.archive).add_prefix(&[Choice::Heal], 1, |archive| {
        archive.add(Feature::from_hash(1), node, None);
    });

    rig.search.share.count_blind(1);
    rig.search
        .stages
        .retain(|it| it.payer == Payer::Guidance(ARCHIVED_WEIGHT));
    assert_eq!(rig.plan(&[]).focus, node);
}

#[test]
fn checkpoints_cause_no_failures_in_a_nondeterministic_system() {
    let target = Sum {
        drift: 1,
        ..Sum::default()
    };
    let plans = Rig::new(&target).search(&[], 100).unwrap();
    assert!(plans.iter().any(|plan| plan.repeated > 0));
}

#[test]
fn every_stage_reports_a_failure_that_happens_only_once() {
    for check in 1..200 {
        let target = Sum {
            failing_check: Some(check),
            ..Sum::default()
        };
        let mut rig = Rig::new(&target);
        rig.search.share.mature();
        assert!(rig.search(&one_read(4).0, 30).is_err(), "check {check}");
    }
}

#[test]
fn a_blind_schedule_is_the_one_of_coverage_none_and_the_spec_checks_it() {
    let wrong = Sum {
        start: 1,
        ..Sum::default()
    };
    let target = Sum::default();
    let mut rig = Rig::new(&target);
    let mut none = Rig::with(&target, &target.defaults(), CoverageSource::None);

    let (plans, expected) = (
        rig.search(&[], 200).unwrap(),
        none.search(&[], 200).unwrap(),
    );
    let mut blind = Vec::from_iter(plans.into_iter().zip(expected));
    blind.retain(|(plan, _)| plan.mode == Mode::Checks);
    assert!(blind.len() > 100 && blind.iter().all(|it| it.0.schedule == it.1.schedule));
    assert_eq!(rig.search.statistics().checked, 200);

    let mut rig = Rig::new(&wrong);
    assert!(
        blind
            .iter_mut()
            .any(|it| rig.run(Input::Planned(&mut it.0)).is_some())
    );
    assert_eq!(rig.search.features(), []);
}

#[test]
fn all_schedules_of_a_slow_system_have_features() {
    let slow = Sum {
        is_slow: true,
        ..Sum::default()
    };
    let plans = Rig::new(&slow).search(&[], 100).unwrap();
    assert!(plans.iter().all(|plan| plan.mode == Mode::Features));
}

#[test]
fn with_a_corpus_libfuzzer_starts_half_of_the_schedules_and_its_input_is_cut_anywhere() {
    let target = Sum::default();
    // No scheduler draws this choice twice in a row at the start.
    let input: Schedule = ["duplicate n9->n7"; 12].join("\n").parse().unwrap();

    let mut rig = Rig::new(&target);
    rig.search(&input.0, 500).unwrap();
    assert!((1..50).contains(&rig.search.statistics().selected));

    let mut rig = Rig::new(&target);
    rig.add(&input);
    let mut plans = rig.search(&input.0, 2000).unwrap();
    let is_archived = |plan: &&Plan| !plan.is_selected && plan.repeated > 0;
    assert!(plans.iter().filter(is_archived).count() > 100);

    plans.retain(|plan| plan.is_selected);
    assert_eq!(rig.search.statistics().selected, plans.len() as u64);
    assert!((1000..1500).contains(&plans.len()), "{}", plans.len());

    assert!((plans.iter()).all(|it| it.schedule.0[..it.repeated] == input.0[..it.repeated]));
    assert!((0..=12).all(|cut| plans.iter().any(|plan| plan.repeated == cut)));
}

#[test]
fn with_edges_libfuzzer_starts_a_quarter_of_the_first_schedules() {
    let target = Sum::default();
    let mut rig = Rig::new(&target);
    rig.has_edges = true;

    rig.search(&[Choice::Heal; 12], 500).unwrap();
    assert!((120..175).contains(&rig.search.statistics().selected));
}

#[test]
fn a_mutation_reorders_or_shortens_its_input_and_keeps_its_configuration_first() {
    let calls = (0..10).map(|node| format!("timeout n{}", node + 1));
    let mut input: Schedule = Vec::from_iter(calls).join("\n").parse().unwrap();
    input.0[0] = Choice::Configure(Configuration::default());

    let (mut swaps, mut cuts) = (0, 0);
    for seed in 0..100 {
        let mut editor = Editor {
            nodes: 10,
            faults: Default::default(),
            rng: &mut Rng::new(seed),
        };
        let mutated = editor.mutate(&input.0);
        assert!(mutated[0] == input.0[0] && mutated.iter().all(|it| input.0.contains(it)));

        let changed = mutated.iter().zip(&input.0).filter(|it| it.0 != it.1);
        match (mutated.len(), changed.count()) {
            (10, 2) => swaps += 1,
            (..10, 0) => cuts += 1,
            _ => {}
        }
    }
    assert!(swaps > 10 && cuts > 5, "{swaps} and {cuts}");
}

#[test]
fn a_view_has_features_of_its_own() {
    let features = |view: Option<&str>| {
        let target = Sum::default();
        let mut options = target.defaults();
        options.view = view.map(str::to_owned);
        let mut rig = Rig::with(&target, &options, CoverageSource::Model);

        // The second schedule has new relations at its read, and nothing but new views after that.
        let first = rig.add(&one_read(10));
        rig.add(&one_read(2)).difference(&first).count()
    };

    assert!(features(Some("Fine")) > features(None) + 4);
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
    let mut rig = Rig::with(&target, &options, coverage);
    let schedule = "call n1 0\ncall n1 1\n".repeat(45).parse().unwrap();

    let mut kept = 0;
    for number in 0..600 {
        rig.add(&schedule);
        kept += usize::from(number >= 400 && rig.search.has_new_feature());
    }

    let mut warnings = rig.totals.warnings();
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
    let target = Sum::default();
    let mut rig = Rig::new(&target);
    let entry: Schedule = ["duplicate n9->n7"; 3].join("\n").parse().unwrap();
    rig.search.set_dictionary(vec![entry.clone()]);
    rig.search.share.mature();

    let mut starts = BTreeSet::new();
    for plan in rig.search(&[], 600).unwrap() {
        let start = &plan.schedule.0[plan.repeated..plan.decided];
        assert!(entry.0.starts_with(start));
        starts.insert((plan.repeated > 0, start.len()));
    }
    assert_eq!(starts.len(), 2 * 4);
}
