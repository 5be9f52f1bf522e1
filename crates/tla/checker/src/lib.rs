//! A breadth-first model checker that can use several threads and counts states as TLC does.
//!
//! [`check`] visits all reachable states in breadth-first order and checks invariants,
//! properties and deadlocks. A violation comes with a shortest path from an initial state:
//!
//! ```
//! use modelfuzz_spec::Spec;
//! use modelfuzz_checker::{CheckLimits, Verdict, check};
//! use modelfuzz_tla::loader::Memory;
//!
//! let module = r"
//! ---- MODULE Counter ----
//! EXTENDS Naturals
//! VARIABLE count
//! Init == count = 0
//! Next == count' = (count + 1) % 10
//! Small == count < 3
//! ====";
//! let config = "INIT Init NEXT Next INVARIANT Small";
//! let files = Memory::new(vec![
//!     ("Counter.tla".to_owned(), module.to_owned()),
//!     ("Counter.cfg".to_owned(), config.to_owned()),
//! ]);
//! let spec = Spec::load(&files, "Counter.tla", "Counter.cfg")?;
//!
//! match check(&spec, CheckLimits::default()).verdict {
//!     Verdict::Invariant { name, path } => {
//!         assert_eq!(&*name, "Small");
//!         assert_eq!(format!("{path:?}"), "[[0], [1], [2], [3]]");
//!     }
//!     other => panic!("{other:?}"),
//! }
//! # Ok::<(), modelfuzz_spec::LoadError>(())
//! ```
//!
//! The search proceeds level by level: a level holds the states that are at the same distance from
//! the initial states. The workers share the fingerprints of all states. The states themselves
//! belong to the worker that found them, because values cannot be shared between threads. A worker
//! that runs out of states receives some from another one as bytes.
//!
//! If several workers find a state on the same level, the one that a single worker would have found
//! first keeps it. The counts, the verdict and the counterexample therefore do not depend on the
//! number of workers or on their speed.
//!
//! Like TLC, the checker compares states by 64-bit fingerprints. [`CheckResult::collision`]
//! estimates how likely it is that two states had the same one. A distinct state needs 28 to 47
//! bytes, and the states of two levels are kept in full.

mod counterexample;
mod coverage;
mod images;
mod invariants;
mod liveness;
mod search;
mod seen;
mod simulation;
mod steps;
mod successors;
mod symmetry;
mod sync;
#[cfg(test)]
mod tests;
mod trace;
mod workers;

use std::rc::Rc;

use modelfuzz_spec::Spec;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::{EvalError, Evaluator, Interrupt, Limits, SearchStats, State};

use coverage::ActionNames;
use search::Search;
use symmetry::Symmetry;

pub use coverage::Coverage;
pub use simulation::{Simulation, simulate};
pub use steps::{VisitedStep, visit_steps};
pub use trace::{LastState, LineCounter, TraceResult, TraceVerdict, check_trace};

/// Bounds on a search.
#[derive(Clone, Copy, Debug)]
pub struct CheckLimits {
    /// The maximum number of distinct states.
    pub states: usize,
    /// The maximum number of states on a path. Initial states have depth 1.
    pub depth: usize,
    /// Whether a state without successors is an error.
    pub deadlock: bool,
    /// Whether to check properties about whole behaviours, such as `<>P`.
    pub liveness: bool,
    /// Whether the search continues after a violation. If so, the result has one counterexample for
    /// each violated condition.
    pub all_violations: bool,
    /// Bounds on each evaluation.
    pub evaluation: Limits,
}

impl Default for CheckLimits {
    /// Allows any number of states and any depth, and checks everything.
    fn default() -> CheckLimits {
        CheckLimits {
            states: usize::MAX,
            depth: usize::MAX,
            deadlock: true,
            liveness: true,
            all_violations: false,
            evaluation: Limits::default(),
        }
    }
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct CheckResult {
    /// The number of initial states and successors, including duplicates and states that a
    /// constraint excludes.
    pub generated: u64,
    /// The number of distinct states that satisfy the constraints.
    pub distinct: u64,
    /// The greatest number of states on a shortest path from an initial state to any other state.
    pub depth: usize,
    /// The number of distinct states whose successors were not generated.
    pub left_on_queue: u64,
    /// The reason why the search ended.
    pub verdict: Verdict,
    /// The action that led to each state of the verdict's path. The first one is `Init`.
    pub actions: Vec<String>,
    /// The verdicts for further violated conditions, with the actions of their paths.
    pub others: Vec<(Verdict, Vec<String>)>,
    /// The number of random behaviours, if the spec was simulated.
    pub behaviours: Option<u64>,
    /// The number of states that each action generated on the completed levels.
    pub coverage: Vec<Coverage>,
    /// The probability that two states were mistaken for one.
    pub collision: Collision,
}

impl CheckResult {
    fn without_states(verdict: Verdict) -> CheckResult {
        CheckResult {
            generated: 0,
            distinct: 0,
            depth: 0,
            left_on_queue: 0,
            verdict,
            actions: Vec::new(),
            others: Vec::new(),
            behaviours: None,
            coverage: Vec::new(),
            collision: Collision::default(),
        }
    }
}

/// The reason why a search ended. Each `path` leads from an initial state to the state that the
/// verdict is about.
#[derive(Clone, Debug)]
pub enum Verdict {
    /// The search visited all states and found no error.
    Ok,
    /// An invariant is false.
    Invariant {
        /// The name of the invariant.
        name: Rc<str>,
        /// A path to the state that violates the invariant.
        path: Vec<State>,
    },
    /// A property is false in an initial state, in a later state, or for the last step of the path.
    Property {
        /// The name of the property.
        name: Rc<str>,
        /// A path to the state or step that violates the property.
        path: Vec<State>,
    },
    /// A behaviour violates a liveness property.
    Liveness {
        /// The name of the property.
        name: Rc<str>,
        /// The states of the behaviour. The last ones are repeated forever.
        path: Vec<State>,
        /// The index of the first repeated state. The action that leads from the last state back to
        /// this one is the final entry in [`CheckResult::actions`]. If only the last state repeats,
        /// the behaviour stutters forever.
        repeats_from: usize,
    },
    /// An assumption is false.
    Assumption {
        /// The index of the assumption in [`Spec::assumptions`].
        index: usize,
    },
    /// A postcondition is false.
    Postcondition {
        /// The name of the postcondition.
        name: Rc<str>,
    },
    /// No state or step satisfies a `_POSSIBLE` condition.
    Impossible {
        /// The name of the condition.
        name: Rc<str>,
    },
    /// A state has no successor.
    Deadlock {
        /// A path to that state.
        path: Vec<State>,
    },
    /// The spec cannot be evaluated.
    Error {
        /// The error.
        error: EvalError,
        /// A path to the state in which the error occurs.
        path: Vec<State>,
    },
    /// The search reached a limit.
    LimitReached(Limit),
}

impl Verdict {
    /// Returns the invariant that is false, and the state in which it is false.
    pub fn false_invariant(&self, spec: &Spec) -> Option<(modelfuzz_tla::ExprId, &State)> {
        let Verdict::Invariant { name, path } = self else {
            return None;
        };

        let (_, invariant) = spec.invariants().iter().find(|(other, _)| other == name)?;
        Some((*invariant, path.last()?))
    }

    /// Returns the path of the verdict. It is empty if the verdict is not about a state.
    pub fn path(&self) -> &[State] {
        match self {
            Verdict::Invariant { path, .. }
            | Verdict::Property { path, .. }
            | Verdict::Liveness { path, .. }
            | Verdict::Deadlock { path }
            | Verdict::Error { path, .. } => path,
            Verdict::Ok
            | Verdict::Assumption { .. }
            | Verdict::Postcondition { .. }
            | Verdict::Impossible { .. }
            | Verdict::LimitReached(_) => &[],
        }
    }
}

/// The probability that two distinct states had the same fingerprint.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Collision {
    /// The probability calculated from the number of states.
    pub calculated: f64,
    /// An estimate from the smallest difference between two fingerprints. `None` if the search is
    /// incomplete or found fewer than two states.
    pub actual: Option<f64>,
}

/// The progress of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The number of initial states and successors, including duplicates.
    pub generated: u64,
    /// The number of distinct states.
    pub distinct: u64,
    /// The depth of the states whose successors are being generated.
    pub depth: usize,
    /// The number of distinct states whose successors have not been generated yet.
    pub queued: u64,
    /// The current stage of the check.
    pub stage: Stage,
}

/// A stage of a check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Stage {
    /// The search for all reachable states.
    #[default]
    Search,
    /// Liveness checking, which visits all states again.
    Liveness,
    /// Random behaviours. [`Progress::distinct`] is their number.
    Simulation,
}

/// A limit that ended a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The number of distinct states.
    States,
    /// The depth.
    Depth,
    /// One state's successor count, which must be below 4,194,304.
    Successors,
    /// The caller's time limit.
    Time,
    /// The caller's memory limit.
    Memory,
    /// A worker could not be started, or could not read the values of another worker.
    InternalError,
}

/// A callback that receives periodic progress reports and can stop the search by returning a limit.
pub type Watch<'w> = &'w (dyn Fn(&Progress) -> Option<Limit> + Sync);

/// The threads of a search, and their connection to the caller.
pub struct Workers<'l> {
    /// The number of workers. The first one runs on the caller's thread.
    pub count: usize,
    /// Loads the same spec again. Each additional worker needs its own copy.
    pub load: &'l (dyn Fn() -> Option<Spec> + Sync),
    /// Receives each line that the spec prints.
    pub print: &'l (dyn Fn(&str) + Sync),
    /// Can stop a single long evaluation. After that, the [`Watch`] callback must return the limit
    /// that was reached.
    pub interrupt: Option<Interrupt>,
}

impl Workers<'_> {
    fn evaluator(&self, spec: &Spec, limits: Limits) -> Evaluator {
        let mut evaluator = Evaluator::with_limits(spec, limits);
        if let Some(interrupt) = &self.interrupt {
            evaluator.interrupt_by(interrupt.clone());
        }
        evaluator
    }

    /// Passes the lines that the spec has printed to the caller.
    fn print_output(&self, evaluator: &mut Evaluator) {
        for line in evaluator.take_output() {
            (self.print)(&line);
        }
    }
}

/// Checks a spec on the caller's thread.
///
/// The search visits all states that the spec can reach, and stops at the first error. If the
/// configuration has neither `INIT` and `NEXT` nor `SPECIFICATION`, only the assumptions are
/// checked.
///
/// ```
/// use modelfuzz_spec::Spec;
/// use modelfuzz_checker::{CheckLimits, Verdict, check};
/// use modelfuzz_tla::loader::Memory;
///
/// let module = r"
/// ---- MODULE Counter ----
/// EXTENDS Naturals
/// VARIABLE x
/// Init == x = 0
/// Next == x' = (x + 1) % 5
/// Small == x < 3
/// ====
/// ";
/// let config = "INIT Init NEXT Next INVARIANT Small";
/// let loader = Memory::new(vec![
///     ("Counter.tla".to_owned(), module.to_owned()),
///     ("Counter.cfg".to_owned(), config.to_owned()),
/// ]);
/// let spec = Spec::load(&loader, "Counter.tla", "Counter.cfg")?;
///
/// let result = check(&spec, CheckLimits::default());
/// let Verdict::Invariant { name, path } = result.verdict else { panic!("expected a violation") };
/// assert_eq!(&*name, "Small");
/// assert_eq!(path.len(), 4); // x = 0, 1, 2, 3
/// # Ok::<(), modelfuzz_spec::LoadError>(())
/// ```
pub fn check(spec: &Spec, limits: CheckLimits) -> CheckResult {
    let workers = Workers {
        count: 1,
        load: &|| None,
        print: &|_| {},
        interrupt: None,
    };
    check_with(spec, limits, &workers, &|_| None)
}

/// Checks a spec with several workers, and reports the progress to `watch`.
///
/// # Panics
///
/// If one worker panics, all workers stop and this function panics.
pub fn check_with(
    spec: &Spec,
    limits: CheckLimits,
    workers: &Workers<'_>,
    watch: Watch<'_>,
) -> CheckResult {
    let mut evaluator = workers.evaluator(spec, limits.evaluation);
    evaluator.set_progress(SearchStats {
        workers: workers.count as u64,
        deadlock: limits.deadlock,
        ..SearchStats::default()
    });

    let assumptions = check_assumptions(spec, &mut evaluator);
    workers.print_output(&mut evaluator);
    if let Some(verdict) = assumptions {
        return result_before_search(verdict, watch);
    }
    if spec.init().is_none() && spec.next().is_none() {
        return CheckResult::without_states(Verdict::Ok);
    }

    let symmetry = match Symmetry::from_spec(spec, &mut evaluator) {
        Ok(symmetry) => symmetry,
        Err(error) => {
            let path = Vec::new();
            return result_before_search(Verdict::Error { error, path }, watch);
        }
    };

    let search = Search::new(ActionNames::from_spec(spec), workers, limits, watch);
    let search = search.with_registers(&evaluator.registers());
    let registers = workers::run(spec, symmetry.as_ref(), workers, &search);
    let (mut result, mut after) =
        counterexample::check_result(spec, symmetry.as_ref(), search, registers);

    if limits.liveness
        && matches!(result.verdict, Verdict::Ok | Verdict::Impossible { .. })
        && !spec.properties().liveness.is_empty()
        && let Some((verdict, actions)) = liveness::check(spec, limits, workers, watch, evaluator)
    {
        (result.verdict, result.actions) = (verdict, actions);
    }

    if matches!(result.verdict, Verdict::Ok) {
        result.verdict = counterexample::check_postconditions(spec, &mut after);
        workers.print_output(&mut after);
    }
    result
}

/// Returns the result of a check that ends before its first state.
fn result_before_search(verdict: Verdict, watch: Watch<'_>) -> CheckResult {
    // An evaluation also fails when it is interrupted, in which case the verdict is the limit.
    if matches!(verdict, Verdict::Error { .. })
        && let Some(limit) = watch(&Progress::default())
    {
        return CheckResult::without_states(Verdict::LimitReached(limit));
    }

    CheckResult::without_states(verdict)
}

/// Returns the first reason why the liveness properties of a spec cannot be checked, if there is
/// one.
pub fn liveness_error(spec: &Spec) -> Option<Diagnostic> {
    if spec.properties().liveness.is_empty() {
        None
    } else {
        liveness::unsupported(spec)
    }
}

/// Returns a verdict if an assumption is false or cannot be evaluated.
fn check_assumptions(spec: &Spec, evaluator: &mut Evaluator) -> Option<Verdict> {
    let no_state = State::new(Vec::new());
    for (index, (_, assumption)) in spec.assumptions().iter().enumerate() {
        match evaluator.holds(spec, *assumption, &no_state) {
            Ok(true) => {}
            Ok(false) => return Some(Verdict::Assumption { index }),
            Err(error) => {
                return Some(Verdict::Error {
                    error,
                    path: Vec::new(),
                });
            }
        }
    }

    None
}
