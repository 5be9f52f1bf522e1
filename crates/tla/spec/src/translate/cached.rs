//! Lets an expression reuse a result from the fast evaluator's cache while its inputs stay the same.
//!
//! Operators are inlined, so a spec has many copies of an expression. Copies with the same [`Outline`] share results.

use super::Translator;
use modelfuzz_tla::fast::code::{Cached, Op, Reg};
use modelfuzz_tla::hash::{mix, stable64};
use modelfuzz_tla::ir::{Bind, Expr, Kind, LazyId, PathAccess, PathExpr, SlotId, Target, VarId};
use modelfuzz_tla::standard::Binary;

/// An expression that reads more values than this rarely sees the same ones again.
const MAX_INPUTS: usize = 8;

/// A loop with fewer iterations is not worth a place in the cache.
const MIN_ITERATIONS: u64 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Variable(VarId),
    /// One entry of a variable, as in `log[i]`. A step usually changes that of only one node.
    Entry(VarId, SlotId),
    Name(SlotId),
}

/// An expression as a function of its inputs.
#[derive(Default)]
struct Outline {
    /// Hashes each operator, constant and use of a name, in prefix order.
    hash: u64,
    inputs: Vec<Input>,
    /// The names that the expression binds itself.
    bound: Vec<SlotId>,
    /// The delayed expressions so far. Only the first use of each is spelt out.
    delayed: Vec<LazyId>,
    /// Whether the expression goes through a set or sequence, which may be long.
    has_collections: bool,
}

impl Outline {
    fn add(&mut self, label: &str, number: u64) {
        self.hash = mix(mix(self.hash, stable64(label.as_bytes())), number);
    }

    fn add_input(&mut self, input: Input) -> Option<()> {
        if !self.inputs.contains(&input) {
            self.inputs.push(input);
        }

        let position = self.inputs.iter().position(|it| *it == input)?;
        self.add("input", position as u64);
        (position < MAX_INPUTS).then_some(())
    }
}

impl<'a> Translator<'a> {
    /// Translates an expression if it is a loop that can be cached, and returns whether it is. Inner loops are not
    /// cached, because their inputs change with each iteration.
    pub fn cached_loop_to(&mut self, expr: &'a Expr, to: Reg) -> bool {
        let is_long = loop_of(expr).is_some_and(|(_, bind)| has_variable_length(bind));
        if !is_long || self.is_in_cached_loop {
            return false;
        }
        let Some(outline) = self.outline(expr) else {
            return false;
        };

        self.is_in_cached_loop = true;
        self.cached_to(expr, &outline, MIN_ITERATIONS, to);
        self.is_in_cached_loop = false;
        true
    }

    /// Translates one node's entry in a function such as `[i \in Server |-> SubSeq(log[i], 1, commitIndex[i])]`.
    pub fn entry_to(&mut self, expr: &'a Expr, to: Reg) {
        if self.is_state_function
            && let Some(outline) = self.outline(expr).filter(|it| it.has_collections)
        {
            self.cached_to(expr, &outline, 0, to);
        } else {
            self.value_to(expr, to);
        }
    }

    fn cached_to(&mut self, expr: &'a Expr, outline: &Outline, min_iterations: u64, to: Reg) {
        let mut register = |slot| self.facts.renamed(self.slot_register(slot));
        let inputs = outline.inputs.iter().map(|input| match *input {
            Input::Variable(variable) => (variable as Reg, None),
            Input::Entry(variable, slot) => (variable as Reg, Some(register(slot))),
            Input::Name(slot) => (register(slot), None),
        });
        let site = Cached::new(outline.hash, inputs.collect(), min_iterations);

        let (number, end) = (self.code.cached.len() as u32, self.label());
        self.code.cached.push(site);

        self.emit(Op::Reuse {
            to,
            number,
            then: end,
        });
        self.value_to(expr, to);
        self.emit(Op::Cache { value: to, number });
        self.set_label(end);
    }

    /// Returns `None` if an expression has too many inputs, or may depend on anything else.
    fn outline(&self, expr: &'a Expr) -> Option<Outline> {
        let mut outline = Outline::default();
        self.add_expression(expr, &mut outline)?;
        Some(outline)
    }

    fn add_expression(&self, expr: &'a Expr, outline: &mut Outline) -> Option<()> {
        if let Some((label, bind)) = loop_of(expr) {
            return self.add_loop(label, bind, outline);
        }

        match &expr.kind {
            Kind::Var(variable) => outline.add_input(Input::Variable(*variable))?,
            Kind::Slot(slot) | Kind::Param(slot) => {
                match outline.bound.iter().rposition(|it| it == slot) {
                    Some(depth) => outline.add("bound", depth as u64),
                    None => outline.add_input(Input::Name(*slot))?,
                }
            }
            Kind::Lazy(_, lazy) => {
                let known = outline.delayed.iter().position(|it| it == lazy);
                outline.add("delayed", known.unwrap_or(outline.delayed.len()) as u64);
                if known.is_none() {
                    outline.delayed.push(*lazy);
                    self.add_expression(&self.program.lazies[lazy.0 as usize].expr, outline)?;
                }
            }
            Kind::Let(_, inner) | Kind::Shared(_, inner) => self.add_expression(inner, outline)?,
            Kind::Path(path) => self.add_path(path, outline)?,
            kind => {
                let (label, number) = operator(kind)?;
                outline.add(label, number);
                outline.has_collections |= matches!(kind, Kind::Binary(..) | Kind::Strict(..));

                let mut operands = Vec::new();
                expr.operands(&mut |operand| operands.push(operand));
                outline.add("operands", operands.len() as u64);
                for operand in operands {
                    self.add_expression(operand, outline)?;
                }
            }
        }
        Some(())
    }

    fn add_path(&self, path: &'a PathExpr, outline: &mut Outline) -> Option<()> {
        let mut steps = &path.steps[..];
        if let [PathAccess::Index(index, _), rest @ ..] = steps
            && let [Kind::Var(variable), Kind::Slot(slot)] =
                [&path.root, index].map(|it| &self.program.resolve(it).kind)
            && !outline.bound.contains(slot)
        {
            steps = rest;
            outline.add("path", steps.len() as u64);
            outline.add_input(Input::Entry(*variable, *slot))?;
        } else {
            outline.add("path", steps.len() as u64);
            self.add_expression(&path.root, outline)?;
        }

        for step in steps {
            match step {
                PathAccess::Index(index, _) => self.add_expression(index, outline)?,
                PathAccess::Field(name, ..) => outline.add("field", name.hash()),
            }
        }
        Some(())
    }

    fn add_loop(&self, label: &str, bind: &'a Bind, outline: &mut Outline) -> Option<()> {
        outline.has_collections = true;
        outline.add(label, bind.binders.len() as u64);
        for binder in &bind.binders {
            match &binder.target {
                Target::Slot(_) => outline.add("name", 0),
                Target::Tuple(slots) => outline.add("names", slots.len() as u64),
            }
            self.add_expression(&binder.set, outline)?;
        }

        let outer = outline.bound.len();
        for binder in &bind.binders {
            outline.bound.extend(binder.target.slots());
        }
        self.add_expression(&bind.body, outline)?;
        outline.bound.truncate(outer);
        Some(())
    }
}

fn loop_of(expr: &Expr) -> Option<(&'static str, &Bind)> {
    Some(match &expr.kind {
        Kind::All(bind) => ("\\A", bind),
        Kind::Exists(bind) => ("\\E", bind),
        Kind::Choose(bind) => ("CHOOSE", bind),
        Kind::Filter(bind) => ("filter", bind),
        Kind::Map(bind) => ("map", bind),
        Kind::Function(bind) => ("|->", bind),
        _ => return None,
    })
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

/// Identifies an operator whose value follows from its [operands](Expr::operands) alone.
fn operator(kind: &Kind) -> Option<(&'static str, u64)> {
    Some(match kind {
        Kind::Const(value) => ("constant", value.fingerprint()),
        Kind::When(_) => ("when", 0),
        Kind::If(_) => ("IF", 0),
        Kind::Not(_) => ("~", 0),
        Kind::And(_) => ("/\\", 0),
        Kind::Or(_) => ("\\/", 0),
        Kind::Implies(_) => ("=>", 0),
        Kind::Equivalent(_) => ("<=>", 0),
        Kind::Equal(_) => ("=", 0),
        Kind::Pick(compare, true, _) => ("pick first", *compare as u64),
        Kind::Pick(compare, false, _) => ("pick second", *compare as u64),
        Kind::Compare(compare, _) => ("compare", *compare as u64),
        Kind::Arith(operator, _) => ("arithmetic", *operator as u64),
        Kind::Unary(operator, _) => ("unary", *operator as u64),
        Kind::Binary(operator, _) => ("binary", *operator as u64),
        Kind::In(_) => ("\\in", 0),
        Kind::InEnum(..) => ("\\in {}", 0),
        Kind::InDomain(_) => ("\\in DOMAIN", 0),
        Kind::InInterval(_) => ("\\in ..", 0),
        Kind::SubsetEq(_) => ("\\subseteq", 0),
        Kind::Strict("SubSeq", ..) => ("SubSeq", 0),
        Kind::Tuple(_) => ("<<>>", 0),
        Kind::SetEnum(_) => ("{}", 0),
        Kind::Record(shape, _) => ("record", shape.hashes().iter().copied().fold(0, mix)),
        _ => return None,
    })
}
