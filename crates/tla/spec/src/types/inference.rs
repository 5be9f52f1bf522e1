//! Walks the compiled code of a spec and unifies the types of values that are used together.
//!
//! The compiler has inlined most operators, so `Max(a, b)` can take terms in one place and indices
//! in another without mixing their types.

use std::collections::BTreeMap;

use super::{Part, Type, Types};
use crate::Spec;
use modelfuzz_tla::ir::{
    Action, Argument, Bind, Binder, CallExpr, ExceptExpr, Expr, Kind, LazyId, PathAccess, PathExpr,
    Program, SlotId, Target,
};
use modelfuzz_tla::standard::{Arith, Binary, Unary};
use modelfuzz_tla::value::Value;

/// The depth at which expressions are ignored, so that the walk cannot overflow the stack.
const MAX_DEPTH: usize = 100;

pub(super) fn run(spec: &Spec, types: &mut Types) {
    let program: &Program = spec;
    for action in &program.actions {
        Inference::new(program, types).action(&action.code);
    }
    for (_, invariant) in spec.invariants() {
        Inference::new(program, types).expr(&program.expressions[invariant.0 as usize].code);
    }
}

/// The inference for one action or invariant.
struct Inference<'a> {
    program: &'a Program,
    types: &'a mut Types,
    frames: Vec<Frame>,
    /// The index of the current frame.
    current: usize,
    /// The frame and the result of each operator that is not inlined. All its calls share them.
    units: BTreeMap<u32, (usize, Type)>,
    depth: usize,
}

/// The types of the names in an operator.
#[derive(Default)]
struct Frame {
    slots: BTreeMap<SlotId, Type>,
    lazies: BTreeMap<u32, Type>,
    /// The index of the frame that encloses the definition.
    outer: usize,
}

impl<'a> Inference<'a> {
    fn new(program: &'a Program, types: &'a mut Types) -> Inference<'a> {
        Inference {
            program,
            types,
            frames: vec![Frame::default()],
            current: 0,
            units: BTreeMap::new(),
            depth: 0,
        }
    }

    fn action(&mut self, action: &Action) {
        match action {
            Action::Guard(condition) => {
                self.expr(condition);
            }
            Action::Assign(variable, value) => {
                self.expect(value, self.types.variable(*variable as usize));
            }
            Action::AssignIn(variable, set) => {
                let element = self.part(set, Part::Item);
                let variable = self.types.variable(*variable as usize);
                self.types.unify(variable, element);
            }
            Action::Unchanged(..) => {}
            Action::And(parts) | Action::Or(parts) => {
                for part in parts {
                    self.action(part);
                }
            }
            Action::Exists(binders, body) | Action::All(binders, body) => {
                for binder in binders {
                    self.action_binder(binder);
                }
                self.action(body);
            }
            Action::If(parts) => {
                self.expr(&parts.0);
                self.action(&parts.1);
                self.action(&parts.2);
            }
            Action::Case(arms, other, _) => {
                for (condition, arm) in arms {
                    self.expr(condition);
                    self.action(arm);
                }
                if let Some(other) = other {
                    self.action(other);
                }
            }
            Action::Let(_, body) => self.action(body),
            Action::Compose(both, _) => {
                self.action(&both.first);
                self.action(&both.second);
            }
            Action::Call(call, _) => {
                self.call(call);
            }
            Action::Marked(_, body) => self.action(body),
            Action::Named(named) => self.action(&named.2),
        }
    }

    /// Binds a name in an action, ignoring interval bounds.
    ///
    /// Specs guess the arguments of actions from one wide range, as in `\E term, index \in 0..n`.
    /// This does not mean that terms and indices are related.
    fn action_binder(&mut self, binder: &Binder) {
        if let Target::Slot(slot) = binder.target
            && self.is_interval(&binder.set)
        {
            self.frames[self.current].slots.remove(&slot);
        } else {
            self.binders(std::slice::from_ref(binder));
        }
    }

    fn is_interval(&self, set: &Expr) -> bool {
        match &set.kind {
            Kind::Binary(Binary::Interval, _) => true,
            Kind::When(pair) => self.is_interval(&pair[1]),
            Kind::Let(_, inner) | Kind::Shared(_, inner) => self.is_interval(inner),
            Kind::Lazy(_, lazy) => self.is_interval(&self.program.lazies[lazy.0 as usize].expr),
            _ => false,
        }
    }

    /// Returns the type of an expression.
    fn expr(&mut self, expr: &Expr) -> Type {
        if self.depth == MAX_DEPTH {
            return self.types.fresh();
        }

        self.depth += 1;
        let found = self.value(expr).unwrap_or_else(|| {
            self.constrain_operands(expr);
            self.types.fresh()
        });
        self.depth -= 1;
        found
    }

    /// Returns the type of an expression if the type follows from a name or from the operands.
    fn value(&mut self, expr: &Expr) -> Option<Type> {
        Some(match &expr.kind {
            Kind::Var(index) | Kind::Primed(index) => self.types.variable(*index as usize),
            Kind::Slot(slot) | Kind::Param(slot) => self.slot(self.current, *slot),
            Kind::Lazy(_, lazy) | Kind::Volatile(lazy) => self.lazy(*lazy),
            Kind::Outer(hops, inner) => self.in_frame(self.outer(*hops), |this| this.expr(inner)),
            Kind::Let(_, inner) | Kind::Shared(_, inner) => self.expr(inner),
            Kind::Marked(marked) => self.expr(&marked.body),
            Kind::Call(call) => self.call(call),
            Kind::Path(path) => self.path(path),
            Kind::Except(except) => self.except(except),
            Kind::Pick(_, _, pair) | Kind::Arith(Arith::Add | Arith::Subtract, pair) => {
                self.common(&**pair)
            }
            Kind::Unary(operator, operand) => self.unary(*operator, operand)?,
            Kind::Binary(operator, pair) => self.binary(*operator, pair),
            Kind::Strict(name, _, operands) => self.standard(name, operands)?,
            Kind::When(pair) | Kind::Restrict(pair) => {
                self.expr(&pair[0]);
                self.expr(&pair[1])
            }
            Kind::If(parts) => {
                self.expr(&parts[0]);
                self.common(&parts[1..])
            }
            Kind::Case(case) => {
                let result = self.common(case.other.as_slice());
                for (condition, value) in &case.arms {
                    self.expr(condition);
                    self.expect(value, result);
                }
                result
            }
            Kind::Tuple(components) if components.len() > 1 => {
                let components: Vec<Type> = components.iter().map(|one| self.expr(one)).collect();
                self.tuple(&components)
            }
            Kind::Tuple(items) | Kind::SetEnum(items) => {
                let item = self.common(items);
                self.with_parts(&[(Part::Item, item)])
            }
            Kind::Choose(bind) => self.bind(bind).0,
            Kind::Filter(bind) => {
                let (element, _) = self.bind(bind);
                self.with_parts(&[(Part::Item, element)])
            }
            Kind::Map(bind) => {
                let (_, element) = self.bind(bind);
                self.with_parts(&[(Part::Item, element)])
            }
            Kind::Function(bind) => {
                let (key, item) = self.bind(bind);
                self.with_parts(&[(Part::Key, key), (Part::Item, item)])
            }
            Kind::Select(select) => {
                let (sequence, slot, test) = &**select;
                let sequence = self.expr(sequence);
                let item = self.types.use_part(sequence, Part::Item);
                self.frames[self.current].slots.insert(*slot, item);
                self.expr(test);
                sequence
            }
            _ => return None,
        })
    }

    /// Visits an expression whose own type is new, such as a condition or a constant.
    fn constrain_operands(&mut self, expr: &Expr) {
        match &expr.kind {
            Kind::Equal(pair) | Kind::Compare(_, pair) | Kind::SubsetEq(pair) => {
                self.common(&**pair);
            }
            Kind::InInterval(numbers) => {
                self.common(&**numbers);
            }
            Kind::In(pair) => {
                let element = self.part(&pair[1], Part::Item);
                self.expect(&pair[0], element);
            }
            Kind::InDomain(pair) => {
                let key = self.part(&pair[1], Part::Key);
                self.expect(&pair[0], key);
            }
            Kind::InEnum(element, items) => {
                let item = self.common(items);
                self.expect(element, item);
            }
            Kind::InFilter(both) => {
                let (element, _) = self.bind(&both.1);
                self.expect(&both.0, element);
            }
            Kind::All(bind) | Kind::Exists(bind) => {
                self.bind(bind);
            }
            Kind::Record(shape, values) => {
                for (name, value) in shape.names().iter().zip(values) {
                    let field = self.types.use_field(name.as_str());
                    self.expect(value, field);
                }
            }
            _ => expr.operands(&mut |operand| {
                self.expr(operand);
            }),
        }
    }

    fn unary(&mut self, operator: Unary, operand: &Expr) -> Option<Type> {
        Some(match operator {
            Unary::Cardinality => return None,
            Unary::Negate | Unary::Tail => self.expr(operand),
            Unary::Head | Unary::BigUnion => self.part(operand, Part::Item),
            Unary::Len => self.part(operand, Part::Key),
            Unary::Domain => {
                let key = self.part(operand, Part::Key);
                self.with_parts(&[(Part::Item, key)])
            }
            Unary::Powerset | Unary::Seq => {
                let element = self.expr(operand);
                self.with_parts(&[(Part::Item, element)])
            }
        })
    }

    fn binary(&mut self, operator: Binary, pair: &[Expr; 2]) -> Type {
        match operator {
            Binary::Interval => {
                let number = self.common(pair);
                self.with_parts(&[(Part::Item, number)])
            }
            Binary::Append => {
                let item = self.expr(&pair[1]);
                let sequence = self.with_parts(&[(Part::Item, item)]);
                self.expect(&pair[0], sequence)
            }
            Binary::MapsTo => {
                let (key, item) = (self.expr(&pair[0]), self.expr(&pair[1]));
                self.with_parts(&[(Part::Key, key), (Part::Item, item)])
            }
            Binary::Union
            | Binary::Intersection
            | Binary::Difference
            | Binary::Concat
            | Binary::Merge => self.common(pair),
        }
    }

    /// Returns the result for common standard-module operators.
    fn standard(&mut self, name: &str, operands: &[Expr]) -> Option<Type> {
        Some(match (name, operands) {
            ("SubSeq", [sequence, bounds @ ..]) => {
                let index = self.common(bounds);
                let result = self.with_parts(&[(Part::Key, index)]);
                self.expect(sequence, result)
            }
            ("Max" | "Min" | "Last", [items]) => self.part(items, Part::Item),
            ("Front" | "Reverse" | "Range" | "ToSet" | "SetToSeq", [items]) => self.expr(items),
            ("IsPrefix" | "IsStrictPrefix" | "IsSuffix", _) => {
                self.common(operands);
                self.types.fresh()
            }
            _ => return None,
        })
    }

    fn path(&mut self, path: &PathExpr) -> Type {
        let mut current = self.expr(&path.root);
        for step in &path.steps {
            current = match step {
                PathAccess::Field(name, ..) => self.types.use_field(name.as_str()),
                PathAccess::Index(argument, _) => self.apply(current, argument),
            };
        }
        current
    }

    fn except(&mut self, except: &ExceptExpr) -> Type {
        let base = self.expr(&except.base);
        for update in &except.updates {
            let mut changed = base;
            for argument in &update.path {
                changed = self.apply(changed, argument);
            }

            self.frames[self.current].slots.insert(update.at, changed);
            self.expect(&update.value, changed);
        }
        base
    }

    /// Returns the type of `function[argument]`.
    fn apply(&mut self, function: Type, argument: &Expr) -> Type {
        let part = match &argument.kind {
            Kind::Const(Value::Str(name)) => return self.types.use_field(name.as_str()),
            Kind::Const(Value::Int(position @ 1..)) => Part::Component(*position as usize - 1),
            _ => {
                let key = self.types.use_part(function, Part::Key);
                self.expect(argument, key);
                Part::Item
            }
        };
        self.types.use_part(function, part)
    }

    /// Returns the types of the bound element and the body.
    fn bind(&mut self, bind: &Bind) -> (Type, Type) {
        (self.binders(&bind.binders), self.expr(&bind.body))
    }

    /// Binds names, and returns the type of the element. Several elements form a tuple.
    fn binders(&mut self, binders: &[Binder]) -> Type {
        let mut elements = Vec::new();
        for binder in binders {
            let element = self.part(&binder.set, Part::Item);
            elements.push(element);

            let frame = &mut self.frames[self.current];
            match &binder.target {
                Target::Slot(slot) => {
                    frame.slots.insert(*slot, element);
                }
                Target::Tuple(slots) => {
                    for (position, slot) in slots.iter().enumerate() {
                        let component = self.types.use_part(element, Part::Component(position));
                        frame.slots.insert(*slot, component);
                    }
                }
            }
        }

        match elements[..] {
            [element] => element,
            _ => self.tuple(&elements),
        }
    }

    fn call(&mut self, call: &CallExpr) -> Type {
        if !self.units.contains_key(&call.unit.0) {
            self.visit_unit(call);
        }
        let (frame, result) = self.units[&call.unit.0];

        for (slot, argument) in (1..).zip(&call.args) {
            let argument = match argument {
                Argument::Ready(expr) => self.expr(expr),
                Argument::Lazy(lazy) | Argument::Eager(lazy) => self.lazy(*lazy),
                Argument::Operator(..) | Argument::Received(..) => continue,
            };
            let parameter = self.slot(frame, slot);
            self.types.unify(parameter, argument);
        }
        result
    }

    /// Visits the body of an operator at its first call.
    fn visit_unit(&mut self, call: &CallExpr) {
        let frame = self.frames.len();
        self.frames.push(Frame {
            outer: self.outer(call.hops),
            ..Frame::default()
        });

        // Recursive calls find this entry, so the walk ends.
        let result = self.types.fresh();
        self.units.insert(call.unit.0, (frame, result));

        let unit = &self.program.units[call.unit.0 as usize];
        self.in_frame(frame, |this| {
            if let Some(body) = &unit.body {
                this.expect(body, result);
            }
            if let Some(action) = &unit.action {
                this.action(action);
            }
        });
    }

    fn slot(&mut self, frame: usize, slot: SlotId) -> Type {
        let slots = &mut self.frames[frame].slots;
        *slots.entry(slot).or_insert_with(|| self.types.fresh())
    }

    /// Returns the type of an argument or `LET` definition.
    fn lazy(&mut self, lazy: LazyId) -> Type {
        if let Some(known) = self.frames[self.current].lazies.get(&lazy.0) {
            return *known;
        }

        let found = self.expr(&self.program.lazies[lazy.0 as usize].expr);
        self.frames[self.current].lazies.insert(lazy.0, found);
        found
    }

    /// Returns the frame that is `hops` definitions further out.
    fn outer(&self, hops: u32) -> usize {
        (0..hops).fold(self.current, |frame, _| self.frames[frame].outer)
    }

    fn in_frame<T>(&mut self, frame: usize, visit: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.current, frame);
        let result = visit(self);
        self.current = before;
        result
    }

    /// Constrains an expression to a type, and returns the type.
    fn expect(&mut self, expr: &Expr, expected: Type) -> Type {
        let found = self.expr(expr);
        self.types.unify(expected, found)
    }

    /// Unifies the types of all the expressions, and returns the result.
    fn common(&mut self, exprs: &[Expr]) -> Type {
        let common = self.types.fresh();
        for expr in exprs {
            self.expect(expr, common);
        }
        common
    }

    fn part(&mut self, whole: &Expr, part: Part) -> Type {
        let whole = self.expr(whole);
        self.types.use_part(whole, part)
    }

    fn tuple(&mut self, components: &[Type]) -> Type {
        let positions = (0..).map(Part::Component);
        let parts: Vec<_> = positions.zip(components.iter().copied()).collect();
        self.with_parts(&parts)
    }

    /// Creates a type from the types of its parts.
    fn with_parts(&mut self, parts: &[(Part, Type)]) -> Type {
        let whole = self.types.fresh();
        self.types.entries[whole.index()].parts = parts.to_vec();
        whole
    }
}
