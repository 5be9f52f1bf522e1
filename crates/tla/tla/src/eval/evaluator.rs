//! The public interface for evaluating a spec.

use std::rc::Rc;

use crate::ir::{ActionId, BranchId, Expr, ExprId, Program, Site};
use crate::source::Span;
use crate::standard::describe;
use crate::state::State;
use crate::value::Value;

use super::culprit::Culprit;
use super::explain::{Explanation, FailedCondition};
use super::frames::{Next, Slot};
use super::{Eval, EvalError, Interrupt, Limits, Machine, Registers, Scratch, SearchStats};

/// Evaluates the expressions and actions of one spec.
///
/// Create an evaluator once and reuse it, because it keeps its memory between evaluations.
///
/// ```
/// use modelfuzz_tla::loader::Memory;
/// use modelfuzz_tla::value::Value;
/// use modelfuzz_tla::Evaluator;
/// use modelfuzz_spec::Spec;
///
/// let module = r"
/// ---- MODULE Counter ----
/// EXTENDS Naturals
/// VARIABLE x
/// Init == x = 0
/// Add(n) == x < 3 /\ x' = x + n
/// Next == \E n \in 1..2 : Add(n)
/// ====
/// ";
/// let files = [("Counter.tla", module), ("Counter.cfg", "INIT Init NEXT Next")];
/// let loader = Memory::new(files.map(|(name, text)| (name.to_owned(), text.to_owned())).to_vec());
/// let mut spec = Spec::load(&loader, "Counter.tla", "Counter.cfg")?;
/// let add = spec.action("Add").unwrap();
///
/// let mut evaluator = Evaluator::new(&spec);
/// let initial = evaluator.initial_states(&spec)?;
/// let mut successors = Vec::new();
/// evaluator.step(&spec, add, &initial[0], &[Value::Int(5)], &mut successors)?;
/// assert_eq!(successors[0].get(0), Some(&Value::Int(5)));
///
/// // `Add` is not possible from this state. The evaluator can explain why.
/// let failed = evaluator.explain(&spec, add, &successors[0], &[Value::Int(1)])?.unwrap();
/// assert_eq!(failed.text, "x < 3");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Evaluator {
    scratch: Scratch,
    limits: Limits,
    variables: usize,
    action_steps: u64,
    expression_steps: u64,
}

/// An action with its arguments and the state in which it runs.
struct ActionRun<'c> {
    action: ActionId,
    state: &'c [Value],
    args: &'c [Value],
    /// The search for the condition that disables the action, if one is requested.
    explanation: Option<Box<Explanation>>,
}

/// A successor, with the branches that lead to it.
type Way = (State, Box<[BranchId]>);

/// Receives an action name, a successor and the machine that found it. Returns false to stop.
type Visitor<'v> = dyn FnMut(&str, State, &Machine<'_>) -> bool + 'v;

impl Evaluator {
    /// Creates an evaluator with the default limits.
    pub fn new(program: &Program) -> Evaluator {
        Evaluator::with_limits(program, Limits::default())
    }

    /// Creates an evaluator with custom per-evaluation limits.
    pub fn with_limits(program: &Program, limits: Limits) -> Evaluator {
        let variables = program.variables().len();
        let scratch = Scratch {
            next: vec![Next::Unknown; variables],
            ..Scratch::default()
        };
        Evaluator {
            scratch,
            limits,
            variables,
            action_steps: 0,
            expression_steps: 0,
        }
    }

    /// Returns the number of [steps](Limits::steps) spent evaluating actions so far.
    pub fn action_steps(&self) -> u64 {
        self.action_steps
    }

    /// Returns the same for both actions and expressions.
    pub(crate) fn steps(&self) -> u64 {
        self.action_steps + self.expression_steps
    }

    /// Returns the lines that the spec has printed since the last call.
    pub fn take_output(&mut self) -> Vec<String> {
        std::mem::take(&mut self.scratch.output)
    }

    /// Sets the values that `TLCGet` returns.
    ///
    /// Without this call, `TLCGet` and `TLCSet` fail. They make a result depend on more than the
    /// state, so only a model checker should allow them.
    pub fn set_progress(&mut self, progress: SearchStats) {
        self.scratch.registers.set_progress(progress);
    }

    /// Sets a callback that can stop long evaluations, which then fail with an error.
    pub fn interrupt_by(&mut self, interrupt: Interrupt) {
        self.scratch.interrupt = Some(interrupt);
    }

    /// Returns the `TLCSet` registers. Clones share their values.
    pub fn registers(&self) -> Registers {
        self.scratch.registers.clone()
    }

    /// Uses the registers of another evaluator.
    pub fn share_registers(&mut self, registers: Registers) {
        self.scratch.registers = registers;
    }

    /// Returns the initial states without duplicates, in the order in which the initial predicate
    /// generates them.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be evaluated, or if the configuration has no initial predicate.
    pub fn initial_states(&mut self, program: &Program) -> Result<Vec<State>, EvalError> {
        let mut states = Vec::new();
        let mut seen = crate::hash::Set::default();
        self.visit_initial_states(program, &mut |state| {
            if seen.insert(state.clone()) {
                states.push(state);
            }
            true
        })?;

        Ok(states)
    }

    /// Calls `visit` with each initial state, including duplicates, until `visit` returns false.
    ///
    /// # Errors
    ///
    /// See [`Evaluator::initial_states`].
    pub fn visit_initial_states(
        &mut self,
        program: &Program,
        visit: &mut dyn FnMut(State) -> bool,
    ) -> Result<(), EvalError> {
        let Some(action) = program.init() else {
            return Err(without_place(
                "the configuration has no initial predicate: add INIT or SPECIFICATION",
            ));
        };

        let run = ActionRun {
            action,
            state: &[],
            args: &[],
            explanation: None,
        };
        self.run(program, run, &mut |_, state, _| visit(state))
            .map(drop)
    }

    /// Adds all successors of a state under one action to `out`, without duplicates.
    ///
    /// # Errors
    ///
    /// Fails if the action cannot be evaluated, or if the number of arguments is wrong.
    pub fn step(
        &mut self,
        program: &Program,
        action: ActionId,
        state: &State,
        args: &[Value],
        out: &mut Vec<State>,
    ) -> Result<(), EvalError> {
        self.step_through(program, action, state, args, out)
            .map(drop)
    }

    /// Finds successors like [`Evaluator::step`]. For those that take several spec steps, returns
    /// the index in `out` and the intermediate states of the first path.
    pub(crate) fn step_through(
        &mut self,
        program: &Program,
        action: ActionId,
        state: &State,
        args: &[Value],
        out: &mut Vec<State>,
    ) -> Result<Vec<(usize, Vec<State>)>, EvalError> {
        // `out` may already contain states. These do not count as duplicates.
        let first = out.len();
        let run = ActionRun {
            action,
            state: state.values(),
            args,
            explanation: None,
        };

        let mut paths = Vec::new();
        self.run(program, run, &mut |_, state, machine| {
            if !out[first..].contains(&state) {
                if !machine.intermediate.is_empty() {
                    paths.push((out.len(), machine.intermediate.clone()));
                }
                out.push(state);
            }
            true
        })?;
        Ok(paths)
    }

    /// Calls `visit` with each successor state and its action name, including duplicates.
    ///
    /// If the next-state relation is a disjunction of named actions, the name is that of the
    /// disjunct. Otherwise it is the name of the relation.
    ///
    /// # Errors
    ///
    /// Fails if the spec cannot be evaluated, or if the configuration has no next-state relation.
    pub fn successors(
        &mut self,
        program: &Program,
        state: &State,
        visit: &mut dyn FnMut(&str, State),
    ) -> Result<(), EvalError> {
        self.visit_successors(program, state, &mut |name, state| {
            visit(name, state);
            true
        })
    }

    /// Calls `visit` with each successor state and its action name, until `visit` returns false.
    ///
    /// # Errors
    ///
    /// See [`Evaluator::successors`].
    pub fn visit_successors(
        &mut self,
        program: &Program,
        state: &State,
        visit: &mut dyn FnMut(&str, State) -> bool,
    ) -> Result<(), EvalError> {
        let Some(action) = program.next() else {
            return Err(without_place(
                "the configuration has no next-state relation: add NEXT or SPECIFICATION",
            ));
        };

        let run = ActionRun {
            action,
            state: state.values(),
            args: &[],
            explanation: None,
        };
        self.run(program, run, &mut |name, state, _| visit(name, state))
            .map(drop)
    }

    /// Finds out why an action with these arguments is disabled in a state.
    ///
    /// Returns the false condition that was reached after the most true ones, or `None` if the
    /// action is enabled.
    ///
    /// # Errors
    ///
    /// Fails if the action cannot be evaluated, or if the number of arguments is wrong.
    pub fn explain(
        &mut self,
        program: &Program,
        action: ActionId,
        state: &State,
        args: &[Value],
    ) -> Result<Option<FailedCondition>, EvalError> {
        // A disjunct's arguments are not event fields, and are not in the first slots.
        let params = &program.actions[action.0 as usize].params;
        let fields = if params.first() == Some(&0) {
            args.len()
        } else {
            0
        };

        let mut is_possible = false;
        let run = ActionRun {
            action,
            state: state.values(),
            args,
            explanation: Some(Box::new(Explanation::new(fields))),
        };
        let explanation = self.run(program, run, &mut |_, _, _| {
            is_possible = true;
            true
        })?;
        if is_possible {
            return Ok(None);
        }

        let explanation = explanation.expect("the run asked for an explanation");
        Ok(Some(explanation.into_condition(program, action)))
    }

    /// Finds out why one of the guards at these locations is false, even
    /// if another branch enables the action. Returns `None` if none of them is evaluated and false.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::explain`].
    pub fn explain_guards(
        &mut self,
        program: &Program,
        action: ActionId,
        state: &State,
        args: &[Value],
        guards: &[Span],
    ) -> Result<Option<FailedCondition>, EvalError> {
        let run = ActionRun {
            action,
            state: state.values(),
            args,
            explanation: Some(Box::new(Explanation::of_guards(guards))),
        };
        let explanation = self.run(program, run, &mut |_, _, _| true)?;

        let explanation = explanation.filter(|found| found.has_condition());
        Ok(explanation.map(|found| found.into_condition(program, action)))
    }

    /// Returns each way in which a marked action is true, in evaluation order.
    pub(crate) fn step_with_branches(
        &mut self,
        program: &Program,
        action: ActionId,
        state: &State,
        args: &[Value],
    ) -> Result<Vec<Way>, EvalError> {
        let run = ActionRun {
            action,
            state: state.values(),
            args,
            explanation: None,
        };

        let mut ways = Vec::new();
        self.run(program, run, &mut |_, state, machine| {
            ways.push((state, machine.taken.since(0)));
            true
        })?;
        Ok(ways)
    }

    /// Runs an action and passes each successor to `visit`, until `visit` returns false.
    fn run(
        &mut self,
        program: &Program,
        run: ActionRun<'_>,
        visit: &mut Visitor<'_>,
    ) -> Result<Option<Box<Explanation>>, EvalError> {
        let result = self.try_run(program, run, visit);
        if result.is_err() {
            self.reset();
        }
        result.map_err(|error| *error)
    }

    fn try_run(
        &mut self,
        program: &Program,
        run: ActionRun<'_>,
        visit: &mut Visitor<'_>,
    ) -> Eval<Option<Box<Explanation>>> {
        let mut machine = Machine::new(program, run.state, &mut self.scratch, self.limits);
        let entry = &program.actions[run.action.0 as usize];
        machine.start(entry.frame, entry.height, Site::default())?;

        if run.args.len() != entry.params.len() {
            let expected = entry.params.len();
            let given = run.args.len();
            let message = format!(
                "`{}` takes {expected} arguments, but {given} were given",
                entry.name
            );
            return Err(machine.error(Site::default(), message));
        }

        for (slot, arg) in entry.params.iter().zip(run.args) {
            machine.set_slot(*slot, Slot::Value(arg.clone()));
        }
        machine.explanation = run.explanation;

        let result = machine.run(&entry.code, &mut |machine| {
            let (name, span) = machine.name.unwrap_or((&entry.name, entry.span));
            let state = machine.successor(name, span)?;
            Ok(visit(name, state, machine))
        });
        self.action_steps = self.action_steps.saturating_add(machine.steps_taken());
        result?;

        Ok(machine.explanation)
    }

    /// Resets the memory after a failed evaluation.
    fn reset(&mut self) {
        self.scratch.trail.clear();
        self.scratch.slots.clear();
        self.scratch.next.clear();
        self.scratch.next.resize(self.variables, Next::Unknown);
    }

    /// Returns the value of an expression in a state.
    ///
    /// # Errors
    ///
    /// Fails if the expression cannot be evaluated.
    pub fn eval(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: &State,
    ) -> Result<Value, EvalError> {
        let result = self.try_eval(program, expr, state);
        if result.is_err() {
            self.reset();
        }
        result.map_err(|error| *error)
    }

    /// Returns the value of an expression that may contain primed variables, for the step from
    /// `before` to `after`.
    ///
    /// # Errors
    ///
    /// Fails if the expression cannot be evaluated.
    pub fn eval_between(
        &mut self,
        program: &Program,
        expr: ExprId,
        before: &State,
        after: &State,
    ) -> Result<Value, EvalError> {
        self.set_next(after);
        let result = self.try_eval(program, expr, before);
        self.reset();
        result.map_err(|error| *error)
    }

    /// Checks whether a predicate is true in a state.
    ///
    /// # Errors
    ///
    /// Fails if the predicate cannot be evaluated, or if it is neither TRUE nor FALSE.
    pub fn holds(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: &State,
    ) -> Result<bool, EvalError> {
        let value = self.eval(program, expr, state)?;
        to_bool(program, expr, value)
    }

    /// Finds out why a predicate is false in a state. Returns `None` if the predicate is true or
    /// cannot be evaluated.
    pub fn culprit(&mut self, program: &Program, expr: ExprId, state: &State) -> Option<Culprit> {
        if self.holds(program, expr, state).ok()? {
            return None;
        }

        let found = self.with_machine(program, expr, state, |machine, code| {
            Ok(machine.find_culprit(code))
        });
        self.reset();
        found.ok()?.map(|found| found.into_culprit(program))
    }

    /// Finds out why the step from `before` to `after` violates an action property `[A]_v`. Returns
    /// `None` if the property is true or cannot be evaluated.
    pub fn step_culprit(
        &mut self,
        program: &Program,
        expr: ExprId,
        before: &State,
        after: &State,
    ) -> Option<Culprit> {
        if self.eval_step(program, expr, before, after).ok()? {
            return None;
        }

        self.set_next(after);
        let found = self.with_machine(program, expr, before, |machine, code| {
            Ok(machine.find_step_culprit(code))
        });
        self.reset();
        found.ok()?.map(|found| found.into_culprit(program))
    }

    /// Checks whether a condition on a step is true for the step from `before` to `after`.
    ///
    /// # Errors
    ///
    /// Fails if the condition cannot be evaluated, or if it is neither TRUE nor FALSE.
    pub fn eval_step(
        &mut self,
        program: &Program,
        expr: ExprId,
        before: &State,
        after: &State,
    ) -> Result<bool, EvalError> {
        self.set_next(after);
        let result = self.with_machine(program, expr, before, |machine, code| {
            machine.holds_for_step(code)
        });
        self.reset();
        result.map_err(|error| *error)
    }

    /// Sets the values of the primed variables.
    fn set_next(&mut self, after: &State) {
        for (next, value) in self.scratch.next.iter_mut().zip(after.values()) {
            *next = Next::Value(value.clone());
        }
    }

    fn try_eval(&mut self, program: &Program, expr: ExprId, state: &State) -> Eval<Value> {
        self.with_machine(program, expr, state, |machine, code| machine.eval(code))
    }

    /// Prepares a machine for an expression, and passes the machine and the code to `eval`.
    fn with_machine<'s, T>(
        &'s mut self,
        program: &'s Program,
        expr: ExprId,
        state: &'s State,
        eval: impl FnOnce(&mut Machine<'s>, &'s Expr) -> Eval<T>,
    ) -> Eval<T> {
        let mut machine = Machine::new(program, state.values(), &mut self.scratch, self.limits);
        let entry = &program.expressions[expr.0 as usize];

        machine.start(entry.frame, entry.height, entry.code.site)?;
        let result = eval(&mut machine, &entry.code);
        self.expression_steps += machine.steps_taken();
        result
    }
}

fn to_bool(program: &Program, expr: ExprId, value: Value) -> Result<bool, EvalError> {
    match value {
        Value::Bool(value) => Ok(value),
        other => {
            let (span, name) = program.expression_place(expr);
            let message = format!(
                "`{name}` must be TRUE or FALSE, but it is {}",
                describe(&other)
            );
            Err(EvalError {
                message,
                span,
                chain: Vec::new(),
            })
        }
    }
}

#[cold]
fn without_place(message: &str) -> EvalError {
    EvalError {
        message: message.to_owned(),
        span: Span::default(),
        chain: Vec::new(),
    }
}

impl Machine<'_> {
    /// Builds a state from the assigned variables.
    fn successor(&self, action: &Rc<str>, span: Span) -> Eval<State> {
        let unassigned = self
            .next
            .iter()
            .position(|next| matches!(next, Next::Unknown));
        if let Some(variable) = unassigned {
            let name = self.variable_name(variable as u32);
            // Only the initial predicate runs without a state.
            let message = if self.state.is_empty() {
                format!("`{action}` does not assign a value to variable `{name}`")
            } else {
                format!(
                    "action `{action}` does not assign variable `{name}`: \
                     add {name}' = ... or UNCHANGED {name}"
                )
            };
            return Err(Box::new(EvalError {
                message,
                span,
                chain: Vec::new(),
            }));
        }

        let values = self.next.iter().enumerate().map(|(var, next)| match next {
            Next::Value(value) => value.clone(),
            _ => self.state[var].clone(),
        });
        Ok(State::from_values(values))
    }
}
