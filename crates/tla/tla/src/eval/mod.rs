//! Evaluates compiled code.
//!
//! A `Machine` walks through the code of one expression or action in one state. It recurses, but
//! the depth is limited. The compiler computes the height of each piece of code, and the machine
//! adds these heights up at each call and each delayed expression. Rare cases are in separate,
//! non-inlined functions, so that one level of recursion needs little stack space.

mod action;
mod branches;
mod cached;
mod collections;
mod composition;
mod culprit;
mod disjunction;
mod evaluator;
mod explain;
mod expr;
pub(crate) mod frames;
mod logic;
mod operands;
mod operators;
mod registers;

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use crate::diagnostic::Diagnostic;
use crate::ir::{BranchId, Expr, Program, Site, SlotId};
use crate::source::Span;
use crate::state::State;
use crate::value::Value;

use frames::{Next, Slot};

pub use culprit::Culprit;
pub use evaluator::Evaluator;
pub use explain::FailedCondition;
pub use registers::{Registers, SearchStats};

/// Bounds on one evaluation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of steps. Calls, delayed expressions and visited set elements count as
    /// steps.
    pub steps: u64,
    /// The maximum depth of nested code, including calls. One level needs at most about 500 bytes
    /// of stack.
    pub depth: u32,
    /// The maximum number of elements of a set such as `SUBSET S` that a bound name can range over.
    pub elements: usize,
}

impl Limits {
    /// A depth that fits in the 8 MiB stack of a main thread.
    pub const MAIN_THREAD_DEPTH: u32 = 10_000;
}

impl Default for Limits {
    /// Allows 100 million steps, and a depth that fits in a 2 MiB stack.
    fn default() -> Limits {
        Limits {
            steps: 100_000_000,
            depth: 2_500,
            elements: MAX_ENUMERATED,
        }
    }
}

/// The default for [`Limits::elements`]. It is higher than the limit for stored sets.
const MAX_ENUMERATED: usize = 10_000_000;

/// A callback invoked periodically during evaluation. The evaluation stops with an error if it
/// returns true.
pub type Interrupt = Arc<dyn Fn() -> bool + Send + Sync>;

/// The number of steps between calls to an [`Interrupt`], which amounts to a few milliseconds.
const INTERRUPT_INTERVAL: u64 = 1 << 20;

/// Bounds on the evaluation of constants during compilation. A constant that exceeds them is
/// evaluated when it is needed.
const CONSTANT_LIMITS: Limits = Limits {
    steps: 4_000_000,
    depth: 1_500,
    elements: MAX_ENUMERATED,
};

/// The size above which a value counts sixteen times. TLC rejects sets with more elements.
const HUGE: u64 = 1_000_000;

/// The maximum number of lines that a spec can print. Further lines are dropped.
const MAX_OUTPUT: usize = 10_000;

/// An evaluator's scratch memory, reused across evaluations to avoid allocation.
#[derive(Default)]
pub(crate) struct Scratch {
    pub slots: Vec<Slot>,
    pub next: Vec<Next>,
    pub trail: Vec<u32>,
    pub output: Vec<String>,
    pub registers: Registers,
    pub interrupt: Option<Interrupt>,
    /// The disjuncts of next-state relations that were true for earlier steps. The most recent
    /// disjunct is at the end.
    pub true_disjuncts: Vec<Site>,
}

/// One evaluation.
pub(crate) struct Machine<'r> {
    pub program: &'r Program,
    /// The values of the variables.
    pub state: &'r [Value],
    pub slots: &'r mut Vec<Slot>,
    /// The values of the primed variables.
    pub next: &'r mut Vec<Next>,
    /// The variables that have been assigned, in assignment order.
    pub trail: &'r mut Vec<u32>,
    /// A counter that increases whenever an assignment to a primed variable is undone.
    pub next_version: u64,
    /// Whether a primed variable was read for the value that is being computed.
    pub has_read_next: Cell<bool>,
    pub output: &'r mut Vec<String>,
    pub registers: &'r mut Registers,
    pub true_disjuncts: &'r mut Vec<Site>,
    /// The index of the current frame's first slot.
    pub base: usize,
    /// The number of steps that are left before the next call to `interrupt`.
    pub steps: u64,
    /// The number of steps that are left after that.
    pub reserve: u64,
    pub interrupt: Option<&'r Interrupt>,
    /// The total height of the code being evaluated.
    pub depth: u32,
    pub limits: Limits,
    /// The innermost named part of the next-state relation that is running.
    pub name: Option<(&'r Rc<str>, Span)>,
    /// The search for the condition that disables the action. `None` if no explanation was
    /// requested.
    pub explanation: Option<Box<explain::Explanation>>,
    /// The number of conjuncts that were true on the way to the current one.
    pub passed: u32,
    /// The states between the spec steps that the running action has composed with `\cdot`.
    pub intermediate: Vec<State>,
    /// Whether `\E` tries the elements in a different order, to find a witness sooner.
    pub seeks_witness: bool,
    pub taken: branches::Taken,
}

impl<'r> Machine<'r> {
    /// Prepares an evaluation in a state.
    pub fn new(
        program: &'r Program,
        state: &'r [Value],
        scratch: &'r mut Scratch,
        limits: Limits,
    ) -> Machine<'r> {
        let Scratch {
            slots,
            next,
            trail,
            output,
            registers,
            interrupt,
            true_disjuncts,
        } = scratch;

        // The interrupt is only called when `steps` runs out, so counting a step stays cheap.
        let steps = if interrupt.is_some() {
            limits.steps.min(INTERRUPT_INTERVAL)
        } else {
            limits.steps
        };

        Machine {
            program,
            state,
            slots,
            next,
            trail,
            output,
            registers,
            true_disjuncts,
            next_version: 0,
            has_read_next: Cell::new(false),
            base: 0,
            steps,
            reserve: limits.steps - steps,
            interrupt: interrupt.as_ref(),
            depth: 0,
            limits,
            name: None,
            explanation: None,
            passed: 0,
            intermediate: Vec::new(),
            seeks_witness: false,
            taken: branches::Taken::default(),
        }
    }

    /// Creates the outermost frame.
    pub fn start(&mut self, frame: usize, height: u32, site: Site) -> Eval<()> {
        // Stale values are harmless, because code fills or clears a slot before use.
        if self.slots.len() < frame {
            self.slots.resize(frame, Slot::Empty);
        }
        self.add_depth(height, site)
    }

    /// Counts one step.
    #[inline]
    pub fn count_step(&mut self, site: Site) -> Eval<()> {
        match self.steps.checked_sub(1) {
            Some(steps) => {
                self.steps = steps;
                Ok(())
            }
            None => self.refill_steps(1, site),
        }
    }

    /// Takes more steps from the reserve. Fails if there are too few, or if the evaluation is
    /// interrupted.
    #[cold]
    #[inline(never)]
    fn refill_steps(&mut self, needed: u64, site: Site) -> Eval<()> {
        let left = self.steps.saturating_add(self.reserve).checked_sub(needed);
        self.steps = 0;
        self.reserve = 0;

        let Some(left) = left else {
            crate::uncounted::add(needed);
            let message = format!("the evaluation takes more than {} steps", self.limits.steps);
            return Err(self.error(site, message));
        };
        if self.interrupt.is_some_and(|interrupt| interrupt()) {
            return Err(self.error(site, "the evaluation was interrupted"));
        }

        self.steps = left.min(INTERRUPT_INTERVAL);
        self.reserve = left - self.steps;
        Ok(())
    }

    /// Returns the number of steps so far. An [`Interrupt`] does not change it.
    pub fn steps_taken(&self) -> u64 {
        self.limits
            .steps
            .saturating_sub(self.steps)
            .saturating_sub(self.reserve)
    }

    /// Counts one step for each part of a new value. This bounds both the time and the memory of an
    /// evaluation.
    #[inline]
    pub fn count_size(&mut self, value: &Value, site: Site) -> Eval<()> {
        let parts = value.parts_count() as u64;
        // Few values are this large, and only a few of them fit into memory.
        let steps = if parts > HUGE {
            parts.saturating_mul(16)
        } else {
            parts
        };

        match self.steps.checked_sub(steps) {
            Some(left) if left > 0 => self.steps = left,
            _ => {
                self.refill_steps(steps, site)?;
                // A value that uses up the last step also exceeds the limit.
                if self.steps == 0 {
                    return self.count_step(site);
                }
            }
        }
        Ok(())
    }

    /// Adds the height of the code that is evaluated next.
    #[inline]
    pub fn add_depth(&mut self, height: u32, site: Site) -> Eval<()> {
        self.depth = self.depth.saturating_add(height);
        if self.depth > self.limits.depth {
            return Err(self.too_deep(site));
        }
        Ok(())
    }

    #[cold]
    fn too_deep(&self, site: Site) -> Box<EvalError> {
        let limit = self.limits.depth;
        let message = format!(
            "evaluation nests deeper than the limit of {limit} levels: the recursion may be infinite"
        );
        self.error(site, message)
    }

    /// Returns an error at a source location, with the inlined calls that contain it.
    #[cold]
    #[inline(never)]
    pub fn error(&self, site: Site, message: impl Into<String>) -> Box<EvalError> {
        let message = shorten_message(message.into());
        let mut error = EvalError {
            message,
            span: Default::default(),
            chain: Vec::new(),
        };

        // An error without a location has the default site, which an empty program does not have.
        if let Some(info) = self.program.sites.get(site.0 as usize) {
            error.span = info.span;
            self.add_inlined_calls(info.call, &mut error);
        }
        Box::new(error)
    }

    fn add_inlined_calls(&self, mut call: Option<u32>, error: &mut EvalError) {
        while let Some(index) = call {
            let here = &self.program.calls[index as usize];
            error.called(&here.name, here.span);
            call = here.parent;
        }
    }

    /// Adds a unit call to the call chain of an error that propagates through it.
    #[cold]
    pub fn add_caller(
        &self,
        mut error: Box<EvalError>,
        name: &Rc<str>,
        site: Site,
    ) -> Box<EvalError> {
        let info = &self.program.sites[site.0 as usize];
        error.called(name, info.span);
        self.add_inlined_calls(info.call, &mut error);
        error
    }

    #[inline]
    pub fn slot(&self, slot: SlotId) -> &Slot {
        &self.slots[self.base + slot as usize]
    }

    #[inline]
    pub fn set_slot(&mut self, slot: SlotId, value: Slot) {
        self.slots[self.base + slot as usize] = value;
    }

    /// Clears the given slots.
    #[inline]
    pub fn clear_slots(&mut self, slots: &[SlotId]) {
        for slot in slots {
            self.set_slot(*slot, Slot::Empty);
        }
    }

    /// Returns the first slot of the frame that is `hops` links further out.
    #[inline]
    pub fn outer_frame(&self, hops: u32) -> usize {
        let mut base = self.base;
        for _ in 0..hops {
            match self.slots.get(base) {
                Some(Slot::Link(outer)) => base = *outer as usize,
                // The compiler evaluates a constant call without the outer frames. The call never
                // reads them.
                _ => return base,
            }
        }
        base
    }
}

/// The maximum number of calls in an error.
const MAX_CHAIN: usize = 20;

/// An error raised while evaluating a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvalError {
    /// The message, including the values involved.
    pub message: String,
    /// The expression that failed.
    pub span: Span,
    /// The operators that were being evaluated and their call sites, innermost first. Only the
    /// first 20 are kept.
    pub chain: Vec<(Rc<str>, Span)>,
}

impl EvalError {
    /// Adds a call that encloses the others.
    pub(crate) fn called(&mut self, name: &Rc<str>, span: Span) {
        if self.chain.len() < MAX_CHAIN {
            self.chain.push((name.clone(), span));
        }
    }

    /// Converts the error to a diagnostic that shows the source.
    pub fn to_diagnostic(&self) -> Diagnostic {
        let mut diagnostic = Diagnostic::new(self.span, self.message.clone());
        for (index, call) in self.chain.iter().enumerate() {
            let (name, span) = call;
            // A recursive operator repeatedly calls itself from the same location.
            if !self.chain[..index].contains(call) {
                diagnostic = diagnostic.label(*span, format!("in `{name}`, called here"));
            }
        }

        if self.chain.len() == MAX_CHAIN {
            diagnostic = diagnostic.note(format!("only the innermost {MAX_CHAIN} calls are shown"));
        }
        diagnostic
    }
}

/// The maximum length of a message in bytes. The values in it may be much longer.
const MAX_MESSAGE: usize = 4_000;

/// Truncates a message that is too long.
fn shorten_message(mut message: String) -> String {
    if message.len() > MAX_MESSAGE {
        message.truncate(message.floor_char_boundary(MAX_MESSAGE));
        message.push_str("... (cut)");
    }
    message
}

impl std::fmt::Display for EvalError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for EvalError {}

/// The result of an evaluation step.
pub(crate) type Eval<T> = Result<T, Box<EvalError>>;

/// Evaluates code that does not depend on a state, and returns its value and its branches.
/// Returns `None` if this fails or takes too long.
pub fn evaluate_constant(
    program: &Program,
    expr: &Expr,
    height: u32,
    frame: usize,
) -> Option<(Value, Box<[BranchId]>)> {
    let mut scratch = Scratch::default();
    let mut machine = Machine::new(program, &[], &mut scratch, CONSTANT_LIMITS);
    machine.start(frame, height, expr.site).ok()?;
    let value = machine.eval(expr).ok()?;
    Some((value, machine.taken.since(0)))
}
