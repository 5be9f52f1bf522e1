//! A fast evaluator for steps and conditions that need no explanation.
//!
//! A fuzzer evaluates millions of small steps. [`FastEvaluator`] stores values as 64-bit
//! [words](Word) in one block of memory, which it reuses for the next execution, so it needs no
//! reference counting and never frees individual values.
//!
//! The fast evaluator supports the common operators of TLA+. It leaves everything else to the
//! complete [`Evaluator`]: rare operators, unusual values and all errors. Results therefore always
//! match those of the complete evaluator.
//!
//! A function in this module *gives up* by returning `None`. Any spec can cause this. An invalid
//! register, label or heap offset is a bug in modelfuzz and causes a panic.

mod cache;
mod changes;
mod collections;
mod compaction;
mod control;
mod coverage;
mod loops;
mod machine;
mod memory;
mod memos;
mod operators;
mod order;
mod packed;
mod registers;
mod steps;

// Only the translation to this code, in `modelfuzz-spec`, needs these modules.
#[doc(hidden)]
pub mod code;
#[doc(hidden)]
pub mod entries;
#[doc(hidden)]
pub mod heap;
#[doc(hidden)]
pub mod standard;
#[doc(hidden)]
pub mod word;

use std::rc::Rc;

use crate::cold_sort;
use crate::eval::{EvalError, Evaluator};
use crate::hash::{Map, Set};
use crate::ir::{ActionId, ExprId, Program};
use crate::source::Span;
use crate::state::State;
use crate::value::Value;
use code::{BACKTRACK, Code, Reg};
use entries::Entries;
use heap::Heap;
use machine::Machine;

pub use changes::{Changes, bit, fingerprint_of_values};
pub use coverage::{BranchCounts, Step};
pub use memory::SharedValues;
pub use packed::PackedState;
pub use word::Word;

/// The maximum number of elements that the quantifiers of one evaluation visit. Longer evaluations
/// are left to the complete evaluator.
const MAX_STEPS: u64 = 1_000_000;

/// The maximum number of successors that the fast evaluator keeps per state.
const MAX_SUCCESSORS: usize = 100_000;

/// Beyond this many successors, fingerprints are faster than comparisons at finding duplicates.
const FEW_SUCCESSORS: usize = 16;

/// The [work](FastEvaluator::work) of copying a state to the complete evaluator, and of each step there.
const FALLBACK_WORK: u64 = 200;
const COMPLETE_STEP_WORK: u64 = 4;

/// The number of allocated words that count as one unit of work.
const WORDS_PER_WORK: u64 = 2;

/// A state in a [`FastEvaluator`]'s memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateRef(u32);

/// The kind of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A model value.
    Model,
    /// A set.
    Set,
    /// A sequence or tuple.
    Seq,
    /// A record.
    Record,
    /// A function with any other domain.
    Function,
    /// A boolean, an integer, a string, or a set such as `Nat`.
    Other,
}

/// Evaluates the actions and expressions of one spec quickly.
pub struct FastEvaluator {
    machine: Machine,
    complete: Evaluator,
    entries: Entries,
    variables: usize,
    /// The number of evaluations by the complete evaluator.
    fallbacks: u64,
    /// The last state that the complete evaluator has read.
    exported: Option<(StateRef, State)>,
    /// The intermediate states of composed actions, by the offset of the state they lead to.
    intermediate: Map<u32, Vec<StateRef>>,
    /// The steps to the states in memory, in the same order. `None` unless they are recorded.
    steps: Option<Vec<Step>>,
    /// Whether to compare each result with that of the complete evaluator.
    is_compared: bool,
}

impl FastEvaluator {
    /// Creates an evaluator.
    pub fn new(program: &Program) -> FastEvaluator {
        FastEvaluator::with_complete(program, Evaluator::new(program))
    }

    /// Creates an evaluator that falls back to the given complete evaluator for rare expressions.
    pub fn with_complete(program: &Program, complete: Evaluator) -> FastEvaluator {
        let variables = program.variables().len();
        FastEvaluator {
            machine: Machine::new(variables),
            complete,
            entries: Entries::default(),
            variables,
            fallbacks: 0,
            exported: None,
            intermediate: Map::default(),
            steps: None,
            is_compared: false,
        }
    }

    /// Lets `translate` add code. That code and all values so far are kept when the memory is
    /// [reset](FastEvaluator::reset).
    pub fn add_code(&mut self, translate: &mut dyn FnMut(&mut Entries, &mut Heap, &mut Code)) {
        let machine = &mut self.machine;
        translate(&mut self.entries, &mut machine.heap, &mut machine.code);

        self.entries.constants.load(&mut machine.registers);
        for value in &self.entries.constants.values {
            machine.heap.share_domain(*value);
        }

        // The registers of the constants refer to the heap, so these values must survive a reset.
        machine.heap.keep();
    }

    /// Returns the complete evaluator.
    pub fn complete(&mut self) -> &mut Evaluator {
        &mut self.complete
    }

    /// Checks all subsequent results against the complete evaluator. A mismatch is a bug in this
    /// crate, and is returned as an evaluation error.
    pub fn compare_results(&mut self) {
        self.is_compared = true;
    }

    /// Returns the locations of all expressions and actions that only the complete evaluator
    /// supports, in source order.
    pub fn unsupported(&self, program: &Program) -> Vec<Span> {
        let mut spans: Vec<Span> = self
            .entries
            .unsupported
            .iter()
            .map(|site| program.span_of(*site))
            .collect();
        cold_sort::sort_by_key(&mut spans, |span| (span.file.0, span.start, span.end));
        spans.dedup();
        spans
    }

    /// Returns the number of evaluations that were left to the complete evaluator.
    pub fn fallbacks(&self) -> u64 {
        self.fallbacks
    }

    /// Returns the number of elements that the quantifiers of the last evaluation have visited.
    pub fn last_iterations(&self) -> u64 {
        MAX_STEPS.saturating_sub(self.machine.steps)
    }

    /// Estimates the time of all evaluations so far, in loop iterations. It is the same on every machine.
    pub fn work(&self) -> u64 {
        let machine = &self.machine;
        let iterations = machine.earlier_steps + self.last_iterations() - machine.saved_steps;
        let complete = self.fallbacks * FALLBACK_WORK + self.complete.steps() * COMPLETE_STEP_WORK;
        iterations + complete + machine.heap.allocated() as u64 / WORDS_PER_WORK
    }

    /// Cleans up before the complete evaluator repeats an evaluation.
    fn give_up(&mut self) {
        self.fallbacks += 1;
        self.machine.clear();
    }

    /// Finds the successors of a state under an action, without duplicates, and adds them to `out`.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::step`].
    pub fn step(
        &mut self,
        program: &Program,
        action: ActionId,
        state: StateRef,
        args: &[Word],
        out: &mut Vec<StateRef>,
    ) -> Result<(), EvalError> {
        self.step_within(program, (action, state, args), usize::MAX, out)
    }

    /// Like [`FastEvaluator::step`], but may omit successors once the memory [size](FastEvaluator::size)
    /// exceeds `max_size`.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::step`].
    pub fn step_within(
        &mut self,
        program: &Program,
        (action, state, args): (ActionId, StateRef, &[Word]),
        max_size: usize,
        out: &mut Vec<StateRef>,
    ) -> Result<(), EvalError> {
        let first = out.len();
        let heap_len = self.machine.heap.len();

        if self.try_step(action, state, args, max_size, out).is_some() {
            if self.is_compared && self.size() <= max_size {
                self.compare_step(program, action, state, args, &out[first..])?;
            }
            if out.len() == first {
                // Without a successor, nothing refers to the new values.
                self.machine.heap.truncate(heap_len);
            }
            self.record(state, Some(action), args, &out[first..]);
            return Ok(());
        }

        self.give_up();
        out.truncate(first);

        let values: Vec<Value> = args.iter().map(|arg| self.value(*arg)).collect();
        let exported = self.last_exported(state);
        let mut found = Vec::new();
        let paths = self
            .complete
            .step_through(program, action, &exported, &values, &mut found)?;
        out.extend(found.iter().map(|state| self.import(state)));
        self.record(state, Some(action), args, &out[first..]);

        for (index, path) in paths {
            let path = path.iter().map(|state| self.import(state)).collect();
            self.intermediate.insert(out[first + index].0, path);
        }
        Ok(())
    }

    /// Like [`FastEvaluator::step_within`], but returns false instead of asking the complete evaluator. This is
    /// for steps that often fail, and whose errors are of no interest.
    pub fn step_or_give_up(
        &mut self,
        (action, state, args): (ActionId, StateRef, &[Word]),
        max_size: usize,
        out: &mut Vec<StateRef>,
    ) -> bool {
        let is_done = self.try_step(action, state, args, max_size, out).is_some();
        if !is_done {
            self.machine.clear();
        }
        is_done
    }

    /// Finds the successors of a state under the next-state relation, including duplicates, with
    /// the names of their actions. The order matches [`Evaluator::successors`]. Returns false if
    /// only the complete evaluator can find them.
    pub fn successors(
        &mut self,
        program: &Program,
        state: StateRef,
        out: &mut Vec<(Rc<str>, StateRef)>,
    ) -> bool {
        let Some(next) = program.next() else {
            return false;
        };
        let (_, relation) = program.action_place(next);

        let is_complete = self.try_successors(next, state, &relation, out).is_some();
        if !is_complete {
            self.give_up();
            out.clear();
        }

        is_complete
    }

    fn try_successors(
        &mut self,
        next: ActionId,
        state: StateRef,
        relation: &Rc<str>,
        out: &mut Vec<(Rc<str>, StateRef)>,
    ) -> Option<()> {
        let entry = self.entries.actions.get(&next)?;
        self.machine.start(state, entry.window);

        let mut is_found = self.machine.run(entry.start)?;
        while is_found {
            if out.len() >= MAX_SUCCESSORS {
                return None;
            }

            let name = self.machine.name().unwrap_or(relation).clone();
            out.push((name, self.machine.keep_next_state()?));
            is_found = self.machine.run(BACKTRACK)?;
        }

        Some(())
    }

    /// Returns whether an action has a successor, usually without computing the others.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::step`].
    pub fn is_enabled(
        &mut self,
        program: &Program,
        action: ActionId,
        state: StateRef,
        args: &[Word],
    ) -> Result<bool, EvalError> {
        let size = self.size();
        let is_enabled = self.find_first(action, state, args);
        self.machine.clear();

        let mut successors = Vec::new();
        if is_enabled.is_none() {
            self.step(program, action, state, args, &mut successors)?;
        }
        self.truncate(size);
        Ok(is_enabled.unwrap_or(!successors.is_empty()))
    }

    /// Runs an action until its first successor, and returns whether there is one.
    #[inline]
    fn find_first(&mut self, action: ActionId, state: StateRef, args: &[Word]) -> Option<bool> {
        let entry = self.entries.actions.get(&action)?;
        // The complete evaluator handles a wrong number of arguments.
        if args.len() != entry.params.len() {
            return None;
        }

        self.machine.start(state, entry.window);
        for (param, arg) in entry.params.iter().zip(args) {
            self.machine.registers[*param] = *arg;
        }
        self.machine.run(entry.start)
    }

    fn try_step(
        &mut self,
        action: ActionId,
        state: StateRef,
        args: &[Word],
        max_size: usize,
        out: &mut Vec<StateRef>,
    ) -> Option<()> {
        let first = out.len();
        let mut fingerprints = Set::default();

        let mut is_found = self.find_first(action, state, args)?;
        while is_found {
            let mut similar = &out[first..];
            if similar.len() >= FEW_SUCCESSORS {
                let values = self.machine.next_state().iter();
                let values = values.map(|value| self.fingerprint(*value));
                if fingerprints.insert(fingerprint_of_values(values)) {
                    similar = &similar[..FEW_SUCCESSORS];
                }
            }

            let is_known = similar.iter().any(|known| self.machine.is_next(*known));
            if !is_known {
                out.push(self.machine.keep_next_state()?);
            }

            if self.size() > max_size {
                self.machine.clear();
                break;
            }
            is_found = self.machine.run(BACKTRACK)?;
        }

        Some(())
    }

    /// Evaluates an expression without the complete evaluator.
    fn try_eval(&mut self, expr: ExprId, state: StateRef) -> Option<Word> {
        let entry = self.entries.expressions.get(&expr)?;
        self.machine.start(state, entry.window);
        let has_successor = self.machine.run(entry.start)?;

        let Some(result) = entry.result else {
            self.machine.clear();
            return Some(Word::bool(has_successor));
        };
        Some(self.machine.registers[result])
    }

    /// Returns whether a predicate is true in a state.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::holds`].
    pub fn holds(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: StateRef,
    ) -> Result<bool, EvalError> {
        let len = self.machine.heap.len();
        let result = self.try_eval(expr, state).and_then(Word::to_bool);
        // A boolean refers to nothing in the heap, so all new values can be discarded.
        self.machine.heap.truncate(len);

        let Some(holds) = result else {
            self.give_up();
            let state = self.last_exported(state);
            return self.complete.holds(program, expr, &state);
        };

        if self.is_compared {
            let state = self.last_exported(state);
            let complete = self.complete.holds(program, expr, &state).map(Value::Bool);
            compare_values(program, expr, &Value::Bool(holds), &complete)?;
        }
        Ok(holds)
    }

    /// Evaluates an expression in a state and passes the value to `read`. The value is discarded
    /// afterwards.
    ///
    /// # Errors
    ///
    /// Fails like [`Evaluator::eval`].
    pub fn eval<T>(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: StateRef,
        read: impl FnOnce(&FastEvaluator, Word) -> T,
    ) -> Result<T, EvalError> {
        let len = self.machine.heap.len();
        let value = self.eval_word(program, expr, state)?;

        let result = read(self, value);
        self.machine.heap.truncate(len);
        Ok(result)
    }

    fn eval_word(
        &mut self,
        program: &Program,
        expr: ExprId,
        state: StateRef,
    ) -> Result<Word, EvalError> {
        let Some(value) = self.try_eval(expr, state) else {
            self.give_up();
            let state = self.last_exported(state);
            let value = self.complete.eval(program, expr, &state)?;
            return Ok(self.machine.heap.import(&value));
        };

        if self.is_compared {
            let state = self.last_exported(state);
            let complete = self.complete.eval(program, expr, &state);
            compare_values(program, expr, &self.value(value), &complete)?;
        }
        Ok(value)
    }

    /// Returns a copy of a state for the complete evaluator. The last copy is cached.
    fn last_exported(&mut self, state: StateRef) -> State {
        if let Some((known, copy)) = &self.exported
            && *known == state
        {
            return copy.clone();
        }

        let copy = self.export(state);
        self.exported = Some((state, copy.clone()));
        copy
    }

    /// Fails if the complete evaluator finds different successors, or finds them in a different
    /// order.
    fn compare_step(
        &mut self,
        program: &Program,
        action: ActionId,
        state: StateRef,
        args: &[Word],
        found: &[StateRef],
    ) -> Result<(), EvalError> {
        let args: Vec<Value> = args.iter().map(|arg| self.value(*arg)).collect();
        let mut expected = Vec::new();
        let state = self.last_exported(state);
        let result = self
            .complete
            .step(program, action, &state, &args, &mut expected);

        let found: Vec<State> = found
            .iter()
            .map(|state| self.last_exported(*state))
            .collect();
        if result.is_ok() && found == expected {
            return Ok(());
        }

        let (span, name) = program.action_place(action);
        Err(difference_error(
            span,
            format!(
                "`{name}` leads to {found:?}, \
                 but the complete evaluator finds {expected:?} {result:?}"
            ),
        ))
    }
}

/// Fails if the complete evaluator found a different value.
fn compare_values(
    program: &Program,
    expr: ExprId,
    value: &Value,
    complete: &Result<Value, EvalError>,
) -> Result<(), EvalError> {
    if complete.as_ref() == Ok(value) {
        return Ok(());
    }

    let (span, name) = program.expression_place(expr);
    Err(difference_error(
        span,
        format!("`{name}` is {value}, but the complete evaluator returns {complete:?}"),
    ))
}

fn difference_error(span: Span, difference: String) -> EvalError {
    let message =
        format!("internal error: {difference}; please report this bug together with the spec");
    EvalError {
        message,
        span,
        chain: Vec::new(),
    }
}

impl Machine {
    /// Prepares for an evaluation in a state. `window` is the range of registers that the code
    /// changes.
    fn start(&mut self, state: StateRef, window: (Reg, u16)) {
        self.earlier_steps += MAX_STEPS - self.steps;
        self.steps = MAX_STEPS;
        self.control.window = window;
        self.scratch.memos.clear();
        self.registers
            .set_block(0, self.heap.words(state.0 as usize, self.variables));
    }

    /// Adds the state that the primed variables describe.
    fn keep_next_state(&mut self) -> Option<StateRef> {
        let count = self.variables as u16;
        let place = self.heap.add_words(self.registers.block(count, count));
        Some(StateRef(u32::try_from(place).ok()?))
    }

    /// Returns whether the primed variables have the values of a state.
    fn is_next(&self, state: StateRef) -> bool {
        let next = self.next_state();
        let known = self.heap.words(state.0 as usize, next.len());
        known
            .iter()
            .zip(next)
            .all(|(known, next)| self.heap.same(*known, *next))
    }
}
