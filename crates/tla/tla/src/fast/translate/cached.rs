//! Lets a loop reuse its result from the [cache](crate::fast::cache) while its inputs stay the same.

use super::Translator;
use crate::compile::ir::{Bind, Expr, Kind, LazyId, SlotId};
use crate::fast::code::{Loop, Op, Reg};
use crate::standard::Binary;

/// A loop that reads more values than this rarely sees the same ones again.
const MAX_INPUTS: usize = 8;

/// The variables and names that an expression reads.
#[derive(Default)]
struct Inputs {
    variables: Vec<Reg>,
    slots: Vec<SlotId>,
    /// The names that the expression binds itself.
    bound: Vec<SlotId>,
    /// The delayed expressions whose inputs are included.
    visited: Vec<LazyId>,
}

impl<'a> Translator<'a> {
    /// Translates an expression if it is a loop that can be cached, and returns whether it is. Inner loops are not
    /// cached, because their inputs change with each iteration.
    pub fn cached_loop_to(&mut self, expr: &'a Expr, to: Reg) -> bool {
        if self.is_in_cached_loop || !bind_of(expr).is_some_and(has_variable_length) {
            return false;
        }
        let Some(inputs) = self.input_registers(expr) else {
            return false;
        };

        let (number, end) = (self.code.loops.len() as u32, self.label());
        self.code.loops.push(Loop::new(inputs));
        self.emit(Op::Reuse {
            to,
            number,
            then: end,
        });

        self.is_in_cached_loop = true;
        self.value_to(expr, to);
        self.is_in_cached_loop = false;

        self.emit(Op::Cache { value: to, number });
        self.set_label(end);
        true
    }

    fn input_registers(&mut self, expr: &'a Expr) -> Option<Box<[Reg]>> {
        let mut inputs = Inputs::default();
        self.add_inputs(expr, &mut inputs)?;

        let mut registers = inputs.variables;
        for slot in inputs.slots {
            registers.push(self.facts.renamed(self.slot_register(slot)));
        }
        Some(registers.into())
    }

    /// Returns `None` if an expression has too many inputs, or may depend on anything else.
    fn add_inputs(&self, expr: &'a Expr, inputs: &mut Inputs) -> Option<()> {
        let mut operands = Vec::new();
        match &expr.kind {
            Kind::Var(variable) => insert(&mut inputs.variables, *variable as Reg),
            Kind::Slot(slot) | Kind::Param(slot) if inputs.bound.contains(slot) => {}
            Kind::Slot(slot) | Kind::Param(slot) => insert(&mut inputs.slots, *slot),
            Kind::Lazy(_, lazy) if inputs.visited.contains(lazy) => {}
            Kind::Lazy(_, lazy) => {
                inputs.visited.push(*lazy);
                operands.push(&self.program.lazies[lazy.0 as usize].expr);
            }
            kind if depends_only_on_operands(kind) => expr.operands(&mut |it| operands.push(it)),
            _ => return self.add_inputs_of_loop(bind_of(expr)?, inputs),
        }

        for operand in operands {
            self.add_inputs(operand, inputs)?;
        }
        (inputs.variables.len() + inputs.slots.len() <= MAX_INPUTS).then_some(())
    }

    fn add_inputs_of_loop(&self, bind: &'a Bind, inputs: &mut Inputs) -> Option<()> {
        for binder in &bind.binders {
            self.add_inputs(&binder.set, inputs)?;
        }

        let outer = inputs.bound.len();
        for binder in &bind.binders {
            inputs.bound.extend(binder.target.slots());
        }
        self.add_inputs(&bind.body, inputs)?;
        inputs.bound.truncate(outer);
        Some(())
    }
}

fn insert<T: PartialEq>(items: &mut Vec<T>, item: T) {
    if !items.contains(&item) {
        items.push(item);
    }
}

fn bind_of(expr: &Expr) -> Option<&Bind> {
    match &expr.kind {
        Kind::All(bind)
        | Kind::Exists(bind)
        | Kind::Choose(bind)
        | Kind::Filter(bind)
        | Kind::Map(bind)
        | Kind::Function(bind) => Some(bind),
        _ => None,
    }
}

/// Returns false for a loop over constant sets, such as the nodes or all but one of them. Those are usually short.
fn has_variable_length(bind: &Bind) -> bool {
    bind.binders.iter().any(|binder| {
        let set = match &binder.set.written_set().kind {
            Kind::Binary(Binary::Difference, pair) => &pair[0].kind,
            set => set,
        };
        !matches!(set, Kind::Const(_))
    })
}

/// Returns whether [`Expr::operands`] lists everything that determines the value.
fn depends_only_on_operands(kind: &Kind) -> bool {
    matches!(
        kind,
        Kind::Const(_)
            | Kind::Path(_)
            | Kind::Shared(..)
            | Kind::Let(..)
            | Kind::When(_)
            | Kind::If(_)
            | Kind::Not(_)
            | Kind::And(_)
            | Kind::Or(_)
            | Kind::Implies(_)
            | Kind::Equivalent(_)
            | Kind::Equal(_)
            | Kind::Pick(..)
            | Kind::Compare(..)
            | Kind::Arith(..)
            | Kind::In(_)
            | Kind::InEnum(..)
            | Kind::InDomain(_)
            | Kind::InInterval(_)
            | Kind::SubsetEq(_)
            | Kind::Unary(..)
            | Kind::Binary(..)
            | Kind::Strict("SubSeq", ..)
            | Kind::Tuple(_)
            | Kind::SetEnum(_)
            | Kind::Record(..)
    )
}
