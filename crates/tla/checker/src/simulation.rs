//! Random behaviours, for specs with too many states.
//!
//! Each behaviour has a number, and all of its random choices depend on the seed and on this number
//! alone. The result therefore does not depend on the number of workers.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use rand_pcg::rand_core::SeedableRng;

use modelfuzz_spec::Spec;
use modelfuzz_tla::{EvalError, SearchStats, State};

use super::counterexample::{StopReason, violation};
use super::invariants::InvariantChecker;
use super::search::StoredRegisters;
use super::successors::{Generator, Successor};
use super::sync::OnPanic;
use super::workers::STACK_SIZE;
use super::{
    CheckLimits, CheckResult, Limit, Progress, Stage, Verdict, Watch, Workers, check_assumptions,
};

/// Settings for simulating random behaviours.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    /// The number of behaviours.
    pub behaviours: u64,
    /// The maximum number of states in a behaviour.
    pub depth: usize,
    /// The seed of all random choices.
    pub seed: u64,
}

/// The state that all workers share.
struct Shared<'w> {
    simulation: Simulation,
    watch: Watch<'w>,
    /// The registers that the assumptions have set.
    registers: StoredRegisters,
    /// The number of the next behaviour.
    next: AtomicU64,
    /// The number of the first failing behaviour, or else the total behaviour count.
    end: AtomicU64,
    generated: AtomicU64,
    /// The limit that has stopped all workers.
    halted: OnceLock<Limit>,
}

impl Shared<'_> {
    /// Stops all workers after their current behaviours. The first limit wins.
    fn halt(&self, limit: Limit) {
        self.halted.get_or_init(|| limit);
    }
}

/// Checks random behaviours of a spec instead of all states. Liveness properties and postconditions
/// are not checked.
///
/// ```
/// use modelfuzz_spec::Spec;
/// use modelfuzz_checker::{CheckLimits, Simulation, Verdict, Workers, simulate};
/// use modelfuzz_tla::loader::Memory;
///
/// let module = r"
/// ---- MODULE M ----
/// EXTENDS Naturals
/// VARIABLE x
/// Init == x = 0
/// Next == x' \in {x + 1, x + 2}
/// NotForty == x # 40
/// ====
/// ";
/// let loader = Memory::new(vec![
///     ("M.tla".to_owned(), module.to_owned()),
///     ("M.cfg".to_owned(), "INIT Init NEXT Next INVARIANT NotForty".to_owned()),
/// ]);
/// let spec = Spec::load(&loader, "M.tla", "M.cfg")?;
///
/// let workers = Workers { count: 1, load: &|| None, print: &|_| {}, interrupt: None };
/// let simulation = Simulation { behaviours: 100, depth: 50, seed: 1 };
/// let found = simulate(&spec, simulation, CheckLimits::default(), &workers, &|_| None);
/// assert!(matches!(found.verdict, Verdict::Invariant { .. }));
/// # Ok::<(), modelfuzz_spec::LoadError>(())
/// ```
pub fn simulate(
    spec: &Spec,
    simulation: Simulation,
    limits: CheckLimits,
    workers: &Workers<'_>,
    watch: Watch<'_>,
) -> CheckResult {
    let mut evaluator = workers.evaluator(spec, limits.evaluation);
    let stats = SearchStats {
        workers: workers.count as u64,
        deadlock: limits.deadlock,
        simulation: Some((simulation.behaviours, simulation.depth as u64)),
        ..SearchStats::default()
    };
    evaluator.set_progress(stats);

    let assumptions = check_assumptions(spec, &mut evaluator);
    workers.print_output(&mut evaluator);
    if let Some(verdict) = assumptions {
        return CheckResult::without_states(verdict);
    }

    let shared = Shared {
        simulation,
        watch,
        registers: StoredRegisters::new(&evaluator.registers()),
        next: AtomicU64::new(0),
        end: AtomicU64::new(simulation.behaviours),
        generated: AtomicU64::new(0),
        halted: OnceLock::new(),
    };
    let mut walker = Walker::new(spec, limits, workers, stats);
    thread::scope(|scope| {
        let _guard = OnPanic(|| shared.halt(Limit::InternalError));
        for _ in 1..workers.count {
            // If a thread cannot start, the other workers create all behaviours.
            let builder = thread::Builder::new().stack_size(STACK_SIZE);
            let _ = builder.spawn_scoped(scope, || {
                let _guard = OnPanic(|| shared.halt(Limit::InternalError));
                // They do so too if the spec cannot be loaded again.
                if let Some(spec) = (workers.load)() {
                    Walker::new(&spec, limits, workers, stats).run(&shared);
                }
            });
        }
        walker.run(&shared);
    });

    let end = shared.end.into_inner();
    let mut result = CheckResult::without_states(Verdict::Ok);
    if end < simulation.behaviours {
        // The same seed and number reproduce the behaviour.
        walker.walk(end, &simulation);
        let path = std::mem::take(&mut walker.path);
        result.actions = std::mem::take(&mut walker.actions);
        result.verdict = match walker.fault.take() {
            Some(Fault::Violation(reason)) => violation(spec, reason, path),
            Some(Fault::Error(error)) => Verdict::Error { error, path },
            // The fault did not occur again, and `violation` reports this as an error.
            None => violation(spec, StopReason::SuccessorError, path),
        };
    } else if let Some(limit) = shared.halted.into_inner() {
        result.verdict = Verdict::LimitReached(limit);
    }

    result.generated = shared.generated.into_inner();
    // Behaviours after the first failed one do not count. Their numbers start at 0.
    let started = shared.next.into_inner().min(simulation.behaviours);
    result.behaviours = Some(started.min(end.saturating_add(1)));
    result
}

/// The reason why a behaviour ends with an error.
enum Fault {
    Violation(StopReason),
    Error(EvalError),
}

/// Creates random behaviours.
struct Walker<'s> {
    spec: &'s Spec,
    generator: Generator,
    invariants: InvariantChecker<'s>,
    stats: SearchStats,
    checks_deadlock: bool,
    print: &'s (dyn Fn(&str) + Sync),
    /// The last behaviour, with the action that led to each state.
    path: Vec<State>,
    actions: Vec<String>,
    fault: Option<Fault>,
    generated: u64,
}

impl<'s> Walker<'s> {
    fn new(
        spec: &'s Spec,
        limits: CheckLimits,
        workers: &Workers<'s>,
        stats: SearchStats,
    ) -> Walker<'s> {
        let evaluator = || workers.evaluator(spec, limits.evaluation);
        let generator = Generator::new(spec, evaluator(), evaluator());
        let invariants = InvariantChecker::new(spec, None, evaluator())
            .with_registers(generator.evaluator.registers());
        Walker {
            spec,
            generator,
            invariants,
            stats,
            checks_deadlock: limits.deadlock,
            print: workers.print,
            path: Vec::new(),
            actions: Vec::new(),
            fault: None,
            generated: 0,
        }
    }

    /// Creates behaviours until there are enough.
    fn run(&mut self, shared: &Shared<'_>) {
        let registers = self.generator.evaluator.registers();
        if !shared.registers.fill(&registers, &mut self.spec.interner()) {
            shared.halt(Limit::InternalError);
        }

        while shared.halted.get().is_none() {
            let number = shared.next.fetch_add(1, Ordering::Relaxed);
            if number >= shared.end.load(Ordering::Relaxed) {
                // `next` also counts the started behaviours, and this one does not start.
                shared.next.fetch_sub(1, Ordering::Relaxed);
                return;
            }

            self.walk(number, &shared.simulation);
            let mut output = self.generator.evaluator.take_output();
            output.extend(self.invariants.take_output());
            for line in output {
                (self.print)(&line);
            }

            let generated = shared
                .generated
                .fetch_add(std::mem::take(&mut self.generated), Ordering::Relaxed);
            let progress = Progress {
                generated,
                distinct: number,
                stage: Stage::Simulation,
                ..Progress::default()
            };

            // A limit can interrupt an evaluation, so the fault only counts without a limit.
            if let Some(limit) = (shared.watch)(&progress) {
                shared.halt(limit);
            } else if self.fault.is_some() {
                shared.end.fetch_min(number, Ordering::Relaxed);
            }
        }
    }

    /// Creates the behaviour with this number.
    fn walk(&mut self, number: u64, simulation: &Simulation) {
        let seed = modelfuzz_tla::hash::stable64(
            &[simulation.seed.to_le_bytes(), number.to_le_bytes()].concat(),
        );
        let mut random = Pcg64Mcg::seed_from_u64(seed);

        self.path.clear();
        self.actions.clear();
        self.fault = None;

        while self.path.len() < simulation.depth {
            match self.step(&mut random) {
                Ok(true) => {}
                Ok(false) => return,
                Err(fault) => {
                    self.fault = Some(fault);
                    return;
                }
            }
        }
    }

    /// Adds a random successor to the path. Returns false if there is none.
    fn step(&mut self, random: &mut Pcg64Mcg) -> Result<bool, Fault> {
        let Some((action, state)) = self.choose_successor(random)? else {
            return Ok(false);
        };

        let before = self.path.last().cloned();
        self.path.push(state.clone());
        self.actions.push(action);

        let successor = &mut Successor::Complete {
            before: before.as_ref(),
            state,
        };
        let mut violated = self.invariants.check_state(successor);
        if let Ok(None) = violated {
            violated = self.invariants.check_step(successor);
        }

        match violated.map_err(Fault::Error)? {
            Some(reason) => Err(Fault::Violation(reason)),
            None => Ok(true),
        }
    }

    /// Returns a random successor that satisfies the constraints, with its action.
    fn choose_successor(
        &mut self,
        random: &mut Pcg64Mcg,
    ) -> Result<Option<(String, State)>, Fault> {
        let before = self.path.last();
        let level = self.path.len() as u64;
        self.generator.evaluator.set_progress(SearchStats {
            level,
            diameter: level,
            ..self.stats
        });
        self.invariants.set_level(self.path.len() + 1);

        let mut generated = 0;
        let mut allowed = 0;
        let mut error = None;
        let mut chosen: Option<(String, State)> = None;
        let mut visit = |action: &str, mut state: Successor<'_>| {
            generated += 1;
            match self.invariants.satisfies_constraints(&mut state) {
                Ok(true) => allowed += 1,
                Ok(false) => return true,
                Err(failed) => {
                    error = Some(failed);
                    return false;
                }
            }

            // Reservoir sampling: each successor so far is chosen with the same probability.
            if random.random_range(0..allowed) == 0 {
                chosen = Some((action.to_owned(), state.to_state()));
            }
            true
        };
        self.generator
            .visit(self.spec, before, &mut visit)
            .map_err(Fault::Error)?;
        self.generated += generated;

        if let Some(error) = error {
            return Err(Fault::Error(error));
        }

        // A state whose successors are all excluded by constraints is not a deadlock.
        if generated == 0 && before.is_some() && self.checks_deadlock {
            return Err(Fault::Violation(StopReason::Deadlock));
        }
        Ok(chosen)
    }
}
