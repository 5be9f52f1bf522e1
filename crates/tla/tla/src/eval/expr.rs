//! Evaluates expressions, paths such as `f[a].b`, and `EXCEPT`.

use std::cell::Cell;

use crate::ir::{ExceptExpr, Expr, Kind, LazyId, PathAccess, PathExpr, Site, SlotId, Update};
use crate::standard::{Arith, Unary, describe};
use crate::value::{Symbol, Value};

use super::frames::{Next, Slot, ValueRef};
use super::{Eval, EvalError, Machine};

/// Expressions in general.
impl<'r> Machine<'r> {
    pub fn eval(&mut self, expr: &'r Expr) -> Eval<Value> {
        let site = expr.site;
        match &expr.kind {
            Kind::Const(value) => Ok(value.clone()),
            Kind::Var(var) => self.variable(*var, site).cloned(),
            Kind::Primed(var) => self.primed(*var, site),
            Kind::Slot(slot) => Ok(self.eval_slot(*slot)),
            Kind::Lazy(slot, lazy) => self.eval_lazy(*slot, *lazy, site),
            Kind::Volatile(lazy) => self.eval_delayed(*lazy, self.base as u32, site),
            Kind::Param(slot) => self.eval_param(*slot, site),
            Kind::Outer(hops, inner) => self.eval_outer(*hops, inner),
            Kind::Path(path) => self.path(path, site).map(ValueRef::into_value),
            Kind::Arith(..) | Kind::Pick(..) => self.eval_int(expr).map(Value::Int),
            Kind::If(parts) => {
                let [condition, then, otherwise] = &**parts;
                let chosen = if self.eval_bool(condition)? {
                    then
                } else {
                    otherwise
                };
                self.eval(chosen)
            }
            Kind::Let(slots, body) => {
                self.clear_slots(slots);
                self.eval(body)
            }
            Kind::Unary(operator, operand) => self.unary(*operator, operand, site),
            Kind::Binary(operator, pair) => self.binary(*operator, pair, site),
            Kind::Restrict(pair) => self.restrict(pair, site),
            Kind::Except(except) => self.except(except),
            Kind::Record(shape, values) => self.record(shape, values),
            Kind::Tuple(items) => self.tuple(items),
            Kind::Function(bind) => self.function(bind, site),
            Kind::Call(call) => self.call(call, site),
            _ => self.eval_other(expr),
        }
    }

    /// Evaluates the less common expression kinds.
    #[inline(never)]
    fn eval_other(&mut self, expr: &'r Expr) -> Eval<Value> {
        let site = expr.site;
        match &expr.kind {
            Kind::Case(case) => {
                for (guard, value) in &case.arms {
                    if self.eval_bool(guard)? {
                        return self.eval(value);
                    }
                }
                match &case.other {
                    Some(other) => self.eval(other),
                    None => Err(self.error(
                        site,
                        "no condition of the CASE is true, and there is no OTHER",
                    )),
                }
            }
            Kind::SetEnum(items) => self.set_enum(items, site),
            // Quantifiers use `elements`. Only an explanation needs the set as a value, regardless
            // of the condition.
            Kind::When(pair) => self.eval(&pair[1]),
            Kind::FunctionSet(pair) => self.function_set(pair, site),
            Kind::RecordSet(shape, sets) => self.record_set(shape, sets, site),
            Kind::Product(sets) => self.product(sets, site),
            Kind::Choose(bind) => self.choose(bind, site),
            Kind::Filter(bind) => self.filter(bind, site),
            Kind::Map(bind) => self.map(bind, site),
            Kind::Apply(slot, hops, args) => self.apply(*slot, *hops, args, site),
            Kind::Recursive(recursive) => self.recursive(recursive, site),
            Kind::Memo(slot, hops, arg) => self.memo(*slot, *hops, arg, site),
            Kind::Strict(name, function, args) => self.strict(name, *function, args, site),
            Kind::Late(value, code) => self.late(value, code),
            // Only the fast evaluator caches shared values.
            Kind::Shared(_, code) => self.eval(code),
            Kind::Input(name, function, args) => self.input(name, *function, args, site),
            Kind::Select(select) => self.select(select, site),
            Kind::Sort(sort) => self.sort(sort, site),
            Kind::BagOfAll(both) => self.bag_of_all(both, site),
            Kind::Higher(higher) => self.higher(higher, site),
            Kind::Random(name, draw, args) => self.random(name, *draw, args, site),
            Kind::Register(key) => self.register(key, site),
            Kind::UpdateRegister(update) => self.update_register(update, site),
            Kind::SetRegister(pair) => self.set_register(pair, site),
            Kind::Fails(operand) => Ok(Value::Bool(self.eval(operand).is_err())),
            Kind::Print(pair) => self.print(pair),
            Kind::PrintT(out) => self.print_t(out),
            Kind::MemoDomain(slot, hops) => Ok(self.memo_at(*slot, *hops).domain.clone()),
            Kind::Assert(pair) => self.assert(pair, site),
            Kind::Marked(marked) => self.eval_marked(marked),
            Kind::Fail(message) => Err(self.error(site, &**message)),
            // All remaining kinds are predicates.
            _ => self.eval_bool(expr).map(Value::Bool),
        }
    }

    /// Returns the value of an expression. Constants and parts of the state are borrowed, not
    /// cloned.
    #[inline]
    pub fn eval_ref(&mut self, expr: &'r Expr) -> Eval<ValueRef<'r>> {
        match &expr.kind {
            Kind::Const(value) => Ok(ValueRef::Ref(value)),
            Kind::Var(var) => self.variable(*var, expr.site).map(ValueRef::Ref),
            Kind::Path(path) => self.path(path, expr.site),
            _ => self.eval(expr).map(ValueRef::Own),
        }
    }

    /// Returns a reference to the value of an expression if it is known without any evaluation.
    #[inline]
    pub fn peek(&self, expr: &'r Expr) -> Option<&Value> {
        match &expr.kind {
            Kind::Const(value) => Some(value),
            Kind::Var(var) => self.state.get(*var as usize),
            Kind::Slot(slot) | Kind::Lazy(slot, _) | Kind::Param(slot) => match self.slot(*slot) {
                Slot::Value(value) => Some(value),
                _ => None,
            },
            Kind::Path(path) => self.peek_path(path),
            _ => None,
        }
    }

    /// Returns the value of an integer expression if it is known without any evaluation.
    #[inline]
    pub fn peek_int(&self, expr: &'r Expr) -> Option<i64> {
        match &expr.kind {
            Kind::Unary(Unary::Len, operand) => match self.peek(operand)? {
                Value::Seq(seq) => Some(seq.len() as i64),
                _ => None,
            },
            Kind::Arith(Arith::Add, pair) => self
                .peek_int(&pair[0])?
                .checked_add(self.peek_int(&pair[1])?),
            Kind::Arith(Arith::Subtract, pair) => self
                .peek_int(&pair[0])?
                .checked_sub(self.peek_int(&pair[1])?),
            _ => match self.peek(expr)? {
                Value::Int(value) => Some(*value),
                _ => None,
            },
        }
    }

    #[inline]
    pub fn variable(&self, var: u32, site: Site) -> Eval<&'r Value> {
        match self.state.get(var as usize) {
            Some(value) => Ok(value),
            None => Err(self.error(
                site,
                format!("variable `{}` has no value here", self.variable_name(var)),
            )),
        }
    }

    #[inline]
    fn primed(&self, var: u32, site: Site) -> Eval<Value> {
        match self.assigned(var) {
            Some(value) => Ok(value.clone()),
            None => Err(self.unassigned(var, site)),
        }
    }

    /// Returns the value of a primed variable if it has been assigned.
    #[inline]
    pub fn assigned(&self, var: u32) -> Option<&Value> {
        self.has_read_next.set(true);
        match self.next.get(var as usize) {
            Some(Next::Value(value)) => Some(value),
            Some(Next::Same) => self.state.get(var as usize),
            _ => None,
        }
    }

    #[cold]
    fn unassigned(&self, var: u32, site: Site) -> Box<EvalError> {
        let name = self.variable_name(var);
        // The initial predicate runs without a state, and its variables are not written with a
        // prime.
        let prime = if self.state.is_empty() { "" } else { "'" };
        let message = format!("`{name}{prime}` is read before it is assigned");
        self.error(site, message)
    }

    pub fn variable_name(&self, var: u32) -> &'r str {
        // The variables that an instance adds in `ENABLED` have no names.
        self.program
            .variables
            .get(var as usize)
            .map_or("?", |name| name.as_str())
    }

    #[inline]
    pub(super) fn eval_slot(&self, slot: SlotId) -> Value {
        match self.slot(slot) {
            Slot::Value(value) => value.clone(),
            _ => unreachable!("a name is read before it is bound"),
        }
    }

    /// Returns the value of a slot that is filled when it is first needed.
    #[inline]
    fn eval_lazy(&mut self, slot: SlotId, lazy: LazyId, site: Site) -> Eval<Value> {
        if let Slot::Value(value) = self.slot(slot) {
            return Ok(value.clone());
        }

        self.force(slot, lazy, self.base as u32, site)
    }

    /// Evaluates a delayed expression in its frame.
    #[inline(never)]
    pub fn eval_delayed(&mut self, lazy: LazyId, base: u32, site: Site) -> Eval<Value> {
        let delayed = &self.program.lazies[lazy.0 as usize];
        let outer = self.base;
        let depth = self.depth;
        self.count_step(site)?;
        self.add_depth(delayed.height, site)?;

        self.base = base as usize;
        let value = self.eval(&delayed.expr);
        self.base = outer;
        self.depth = depth;
        value
    }

    /// Returns the value of a unit parameter.
    fn eval_param(&mut self, slot: SlotId, site: Site) -> Eval<Value> {
        match self.slot(slot) {
            Slot::Value(value) => Ok(value.clone()),
            Slot::Delayed(lazy, base) => self.force(slot, *lazy, *base, site),
            Slot::Expiring(known) => self.force(slot, known.lazy, known.base, site),
            _ => unreachable!("a parameter has no argument"),
        }
    }

    fn eval_outer(&mut self, hops: u32, inner: &'r Expr) -> Eval<Value> {
        let base = self.base;
        self.base = self.outer_frame(hops);
        let value = self.eval(inner);
        self.base = base;
        value
    }

    /// Returns the value of an expression that must be an integer.
    pub fn eval_int(&mut self, expr: &'r Expr) -> Eval<i64> {
        match &expr.kind {
            Kind::Const(Value::Int(value)) => Ok(*value),
            Kind::Arith(operator, pair) => {
                let [left, right] = &**pair;
                let left = self.eval_int(left)?;
                let right = self.eval_int(right)?;
                operator
                    .apply(left, right)
                    .map_err(|message| self.error(expr.site, message))
            }
            Kind::Pick(compare, first, pair) => {
                let [left, right] = &**pair;
                let left = self.eval_int(left)?;
                let right = self.eval_int(right)?;
                Ok(if compare.holds(left, right) == *first {
                    left
                } else {
                    right
                })
            }
            Kind::If(parts) => {
                let [condition, then, otherwise] = &**parts;
                let chosen = if self.eval_bool(condition)? {
                    then
                } else {
                    otherwise
                };
                self.eval_int(chosen)
            }
            Kind::Unary(Unary::Len, _) => match self.peek_int(expr) {
                Some(value) => Ok(value),
                None => self.eval_int_value(expr),
            },
            _ => match self.peek(expr) {
                Some(Value::Int(value)) => Ok(*value),
                _ => self.eval_int_value(expr),
            },
        }
    }

    fn eval_int_value(&mut self, expr: &'r Expr) -> Eval<i64> {
        let value = self.eval_ref(expr)?;
        match &*value {
            Value::Int(value) => Ok(*value),
            other => Err(self.not_int(other, expr.site)),
        }
    }

    #[cold]
    fn not_int(&self, value: &Value, site: Site) -> Box<EvalError> {
        let message = format!("expected an integer, found {}", describe(value));
        self.error(site, message)
    }
}

/// Paths.
impl<'r> Machine<'r> {
    /// Evaluates `root[a].b`.
    #[inline]
    pub fn path(&mut self, path: &'r PathExpr, site: Site) -> Eval<ValueRef<'r>> {
        let mut at = match &path.root.kind {
            Kind::Const(value) => ValueRef::Ref(value),
            Kind::Var(var) => ValueRef::Ref(self.variable(*var, path.root.site)?),
            // `peek_path` avoids cloning the root and the intermediate values.
            _ => match self.peek_path(path) {
                Some(value) => return Ok(ValueRef::Own(value.clone())),
                None => self.eval_ref(&path.root)?,
            },
        };

        for step in &path.steps {
            at = match at {
                ValueRef::Ref(value) => ValueRef::Ref(self.step(value, step, site)?),
                ValueRef::Own(value) => ValueRef::Own(self.step(&value, step, site)?.clone()),
            };
        }
        Ok(at)
    }

    /// Returns a reference to the value of `root[a].b` if it is known without any evaluation.
    #[inline]
    pub fn peek_path(&self, path: &'r PathExpr) -> Option<&Value> {
        let mut at = self.peek(&path.root)?;
        for step in &path.steps {
            at = match step {
                PathAccess::Field(name, hint, _) => field_near(at, name, hint)?,
                PathAccess::Index(index, hint) => self.peek_index(at, index, hint)?,
            };
        }
        Some(at)
    }

    #[inline]
    fn peek_index<'v>(
        &self,
        value: &'v Value,
        index: &'r Expr,
        hint: &Cell<usize>,
    ) -> Option<&'v Value> {
        match value {
            Value::Function(function) => function.get_near(self.peek(index)?, hint),
            Value::Seq(seq) => seq.get(self.peek_int(index)?),
            other => other.apply(self.peek(index)?),
        }
    }

    #[inline]
    fn step<'v>(&mut self, value: &'v Value, step: &'r PathAccess, site: Site) -> Eval<&'v Value> {
        match step {
            PathAccess::Field(name, hint, site) => self.field(value, name, hint, *site),
            PathAccess::Index(index, hint) => {
                if let Some(found) = self.peek_index(value, index, hint) {
                    return Ok(found);
                }

                let key = self.eval_ref(index)?;
                match value.apply(&key) {
                    Some(found) => Ok(found),
                    None => Err(self.no_value_at(value, &key, site)),
                }
            }
        }
    }

    #[inline]
    fn field<'v>(
        &self,
        value: &'v Value,
        name: &Symbol,
        hint: &Cell<usize>,
        site: Site,
    ) -> Eval<&'v Value> {
        field_near(value, name, hint).ok_or_else(|| self.no_field(value, name, site))
    }

    #[cold]
    fn no_field(&self, value: &Value, name: &Symbol, site: Site) -> Box<EvalError> {
        if value.is_function() {
            return self.no_value_at(value, &Value::Str(name.clone()), site);
        }

        let message = format!(
            "expected a record with the field `{name}`, found {}",
            describe(value)
        );
        self.error(site, message)
    }

    /// Returns the error for a function that is applied outside its domain, or for a value that is
    /// not a function.
    #[cold]
    pub fn no_value_at(&self, value: &Value, key: &Value, site: Site) -> Box<EvalError> {
        let message = match value {
            Value::Seq(seq) => format!(
                "{key} is not an index of {value}, which has {} elements",
                seq.len()
            ),
            Value::Record(record) => {
                let names: Vec<&str> = record.shape().names().iter().map(Symbol::as_str).collect();
                format!(
                    "the record {value} has no field {key}; its fields are {}",
                    names.join(", ")
                )
            }
            Value::Function(function) => {
                format!(
                    "{key} is not in the domain {} of the function {value}",
                    function.domain()
                )
            }
            other => format!("expected a function, found {}", describe(other)),
        };
        self.error(site, message)
    }
}

/// Returns a field of a record. `hint` is the position of the field in the most recently accessed
/// record.
#[inline]
fn field_near<'v>(value: &'v Value, name: &Symbol, hint: &Cell<usize>) -> Option<&'v Value> {
    let Value::Record(record) = value else {
        return None;
    };

    let at = match record.shape().names().get(hint.get()) {
        Some(known) if known.same(name) => hint.get(),
        _ => {
            let at = record.position(name)?;
            hint.set(at);
            at
        }
    };
    record.values().get(at)
}

/// `EXCEPT`.
impl<'r> Machine<'r> {
    pub fn except(&mut self, except: &'r ExceptExpr) -> Eval<Value> {
        let [first, rest @ ..] = &*except.updates else {
            return self.eval(&except.base);
        };

        let base = self.eval_ref(&except.base)?;
        let mut value = self.updated(&base, &first.path, first)?;
        for update in rest {
            value = self.updated(&value, &update.path, update)?;
        }
        Ok(value)
    }

    /// Returns a copy of a value in which one part is replaced. A path outside the domain changes
    /// nothing.
    fn updated(&mut self, value: &Value, path: &'r [Expr], update: &'r Update) -> Eval<Value> {
        let (step, rest) = path.split_first().expect("an update has a path");

        let key = self.eval_ref(step)?;
        let place = match place_of(value, &key) {
            Place::At(place) => place,
            Place::Outside => {
                self.check_missing_key(value, &key, step.site)?;
                return Ok(value.clone());
            }
            Place::NoFunction => {
                let message = format!(
                    "EXCEPT: expected a function or a record, found {}",
                    describe(value)
                );
                return Err(self.error(update.site, message));
            }
        };

        let old = &value.range().expect("the value is a function")[place];
        let new = self.replacement(old, rest, update)?;
        Ok(with_at(value, place, new))
    }

    /// Returns the new value of a part. `rest` is the remaining path inside this part.
    #[inline]
    fn replacement(&mut self, old: &Value, rest: &'r [Expr], update: &'r Update) -> Eval<Value> {
        if rest.is_empty() {
            self.set_slot(update.at, Slot::Value(old.clone()));
            return self.eval(&update.value);
        }
        self.updated(old, rest, update)
    }
}

/// Returns a copy of a function in which the value at one position is replaced.
fn with_at(value: &Value, place: usize, new: Value) -> Value {
    match value {
        Value::Function(function) => Value::Function(function.with_at(place, new)),
        Value::Record(record) => Value::Record(record.with_at(place, new)),
        // Positions start at 0, but the indices of a sequence start at 1.
        Value::Seq(seq) => Value::Seq(seq.with(place as i64 + 1, new)),
        _ => unreachable!("only functions have parts to replace"),
    }
}

/// The position of the part that `EXCEPT` replaces.
enum Place {
    /// The part is at this position of the values.
    At(usize),
    /// The argument is outside the domain.
    Outside,
    /// The value is not a function.
    NoFunction,
}

#[inline]
fn place_of(value: &Value, key: &Value) -> Place {
    let found = match (value, key) {
        (Value::Function(function), key) => function.domain().position(key),
        (Value::Record(record), Value::Str(name)) => record.position(name),
        (Value::Seq(seq), Value::Int(index)) if (1..=seq.len() as i64).contains(index) => {
            Some(*index as usize - 1)
        }
        (Value::Record(_) | Value::Seq(_), _) => None,
        _ => return Place::NoFunction,
    };
    found.map_or(Place::Outside, Place::At)
}
