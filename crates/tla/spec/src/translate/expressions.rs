//! Translates expressions.

use super::facts::Computation;
use super::{Delayed, DelayedKey, MAX_HEIGHT, RESULT, Recursive, SHARED_REGISTERS, Translator};
use modelfuzz_tla::fast::code::{Label, Op, Reg, Unit};
use modelfuzz_tla::fast::standard::Standard;
use modelfuzz_tla::fast::word::tag;
use modelfuzz_tla::ir::{self, Argument, Expr, Kind, LazyId, UnitId};
use modelfuzz_tla::standard::{Arith, Binary, Compare, StrictFn, Unary};
use modelfuzz_tla::value::Value;

impl<'a> Translator<'a> {
    /// Translates an expression and returns the register that holds its value. Names and constants
    /// need no operation.
    pub fn value(&mut self, expr: &'a Expr) -> Reg {
        match &expr.kind {
            Kind::Const(value) => self.constant(value),
            Kind::Var(variable) => *variable as Reg,
            Kind::Primed(variable) => {
                let register = self.variables + *variable as Reg;
                self.emit(Op::Check(register));
                register
            }
            Kind::Slot(slot) | Kind::Param(slot) => {
                let name = self.slot_register(*slot);
                self.facts.renamed(name)
            }
            Kind::Lazy(slot, lazy) => {
                let name = self.slot_register(*slot);
                self.force(&self.program.lazies[lazy.0 as usize].expr, name);
                name
            }
            Kind::Outer(hops, inner) => {
                // The slots of `inner` belong to an outer frame, so hide the frames inside it.
                let inside = self.frames.split_off(self.frames.len() - *hops as usize);
                let register = self.value(inner);
                self.frames.extend(inside);
                register
            }
            Kind::Shared(id, inner) => match self.shared_name(*id) {
                Some(name) => {
                    self.force(inner, name);
                    name
                }
                None => self.value(inner),
            },
            Kind::Path(path) => self.path(path, None),
            Kind::Unary(Unary::Len, operand) => self.length(operand, None),
            Kind::Arith(operator, pair) => self.arith(*operator, pair, None),
            _ => {
                let to = self.temporary(1);
                self.value_to(expr, to);
                to
            }
        }
    }

    /// Translates an expression and stores its value in a register. The register does not change
    /// before the value is known.
    pub fn value_to(&mut self, expr: &'a Expr, to: Reg) {
        self.scoped(|translator| translator.compute(expr, to));
    }

    fn compute(&mut self, expr: &'a Expr, to: Reg) {
        if self.cached_loop_to(expr, to) {
            return;
        }

        match &expr.kind {
            Kind::Const(_)
            | Kind::Var(_)
            | Kind::Primed(_)
            | Kind::Slot(_)
            | Kind::Param(_)
            | Kind::Lazy(..)
            | Kind::Shared(..)
            | Kind::Outer(..) => {
                let from = self.value(expr);
                self.move_to(to, from);
            }
            Kind::Volatile(lazy) => self.call_delayed(*lazy, to),
            Kind::Path(path) => {
                let from = self.path(path, Some(to));
                self.move_to(to, from);
            }
            Kind::Arith(operator, pair) => {
                let from = self.arith(*operator, pair, Some(to));
                self.move_to(to, from);
            }
            Kind::Pick(compare, selects_first, pair) => {
                // `IF a < b THEN a ELSE b` is the minimum. Reversing the comparison or swapping the
                // branches gives the maximum.
                let (a, b) = self.pair(pair);
                let is_less = matches!(compare, Compare::Less | Compare::LessEqual);
                self.emit(if is_less == *selects_first {
                    Op::Minimum { to, a, b }
                } else {
                    Op::Maximum { to, a, b }
                });
            }
            Kind::If(parts) => {
                let [condition, then, otherwise] = &**parts;
                let (other, end) = (self.label(), self.label());
                self.jump_if(condition, false, other);

                self.value_to(then, to);
                self.emit(Op::Jump(end));

                self.set_label(other);
                self.value_to(otherwise, to);
                self.set_label(end);
            }
            Kind::Case(case) => {
                let end = self.label();
                for (guard, value) in &case.arms {
                    let next = self.label();
                    self.jump_if(guard, false, next);
                    self.value_to(value, to);
                    self.emit(Op::Jump(end));
                    self.set_label(next);
                }

                match &case.other {
                    Some(other) => self.value_to(other, to),
                    None => self.emit(Op::Fail),
                }
                self.set_label(end);
            }
            Kind::Let(slots, body) => {
                self.clear(slots);
                self.value_to(body, to);
            }
            // The condition only lets a loop skip the set; see `Translator::start`.
            Kind::When(pair) => self.value_to(&pair[1], to),
            _ if self.is_condition(expr) => self.truth_to(expr, to),
            _ => self.collection(expr, to),
        }
    }

    /// Translates operators on sets, sequences and functions.
    fn collection(&mut self, expr: &'a Expr, to: Reg) {
        match &expr.kind {
            Kind::Unary(Unary::Len, operand) => {
                let from = self.length(operand, Some(to));
                self.move_to(to, from);
            }
            Kind::Unary(operator, operand) => {
                let of = self.value(operand);
                self.emit(Op::Unary {
                    operator: *operator,
                    to,
                    of,
                });
            }
            Kind::Binary(operator, pair) => self.binary(*operator, pair, to),
            Kind::Strict("SubSeq", _, args) if args.len() == 3 => {
                let (args, _) = self.operands(args);
                self.emit(Op::SubSeq { to, args });
            }
            Kind::Strict(name, function, args) => self.standard(name, *function, args, to),
            Kind::Tuple(items) => {
                let (items, count) = self.operands(items);
                self.emit(Op::Tuple { to, items, count });
            }
            Kind::SetEnum(items) => {
                let (items, count) = self.operands(items);
                self.emit(Op::SetEnum { to, items, count });
            }
            Kind::Record(shape, values) => {
                let shape = self.heap.shape(shape);
                let (items, count) = self.operands(values);
                self.emit(Op::Record {
                    to,
                    items,
                    count,
                    shape,
                });
            }
            Kind::Except(except) => {
                let mut function = self.value(&except.base);
                let Some(last) = except.updates.len().checked_sub(1) else {
                    return self.move_to(to, function);
                };

                for (at, update) in except.updates.iter().enumerate() {
                    // `to` must not change before the whole value is known.
                    let result = if at == last { to } else { self.temporary(1) };
                    self.update(function, &update.path, update, result);
                    function = result;
                }
            }
            Kind::Call(call) => {
                if self.call(call, to).is_none() {
                    self.give_up(expr.site);
                }
            }
            Kind::Recursive(function) => {
                if self.recursive_function(function, to).is_none() {
                    self.give_up(expr.site);
                }
            }
            Kind::Memo(slot, hops, argument) => {
                if self.recursive_call(*slot, *hops, argument, to).is_none() {
                    self.give_up(expr.site);
                }
            }
            Kind::Fail(_) => self.emit(Op::Fail),
            _ => self.loop_to(expr, to),
        }
    }

    /// Translates a set whose elements are needed. Unlike other values, the set need not know the
    /// type of its elements.
    pub fn elements(&mut self, set: &'a Expr) -> Reg {
        let to = self.temporary(1);
        match &set.kind {
            Kind::FunctionSet(pair) => self.standard("->", function_set, &**pair, to),
            Kind::Product(sets) => self.standard("\\X", product, sets, to),
            _ => return self.value(set),
        }
        to
    }

    /// Translates the set of a loop. The machine enumerates sets of records and functions, and
    /// gives up if they are large.
    pub fn enumerated(&mut self, set: &'a Expr) -> Reg {
        match &set.kind {
            Kind::RecordSet(shape, fields) => {
                let sets = self.temporary(fields.len());
                for (field, to) in fields.iter().zip(sets..) {
                    let from = self.enumerated(field);
                    self.move_to(to, from);
                }

                let to = self.temporary(1);
                let shape = self.heap.shape(shape);
                self.emit(Op::RecordSet {
                    to,
                    sets,
                    count: fields.len() as u16,
                    shape,
                });
                to
            }
            Kind::FunctionSet(pair) => {
                let domain = self.enumerated(&pair[0]);
                let range = self.enumerated(&pair[1]);

                let to = self.temporary(1);
                self.emit(Op::FunctionSet { to, domain, range });
                to
            }
            Kind::Let(slots, body) => {
                self.clear(slots);
                self.enumerated(body)
            }
            _ => self.elements(set),
        }
    }

    fn standard(&mut self, name: &str, function: StrictFn, args: &'a [Expr], to: Reg) {
        let args = self.operands(args);
        self.apply_standard(Standard::new(name, function), args, to);
    }

    /// Applies an operator to the result of [`Translator::operands`].
    pub fn apply_standard(&mut self, function: Standard, (args, count): (Reg, u16), to: Reg) {
        self.code.functions.push(function);
        let function = self.code.functions.len() as u32 - 1;

        self.emit(Op::Standard {
            to,
            args,
            count,
            function,
        });
    }

    /// Translates operands into consecutive registers. Returns the first register and their number.
    pub fn operands(&mut self, parts: &'a [Expr]) -> (Reg, u16) {
        let first = self.temporary(parts.len());
        for (part, to) in parts.iter().zip(first..) {
            self.value_to(part, to);
        }
        (first, parts.len() as u16)
    }

    pub fn pair(&mut self, pair: &'a [Expr; 2]) -> (Reg, Reg) {
        let [left, right] = pair;
        (self.value(left), self.value(right))
    }

    fn binary(&mut self, operator: Binary, pair: &'a [Expr; 2], to: Reg) {
        let [left, right] = pair;

        // `S \cup {x}` and `S \ {x}` are common, and they need no set for `x`.
        if let (Binary::Union | Binary::Difference, Kind::SetEnum(items)) = (operator, &right.kind)
            && let [item] = &**items
        {
            let (set, element) = (self.value(left), self.value(item));
            let is_union = operator == Binary::Union;
            self.emit(if is_union {
                Op::With { to, set, element }
            } else {
                Op::Without { to, set, element }
            });
            return;
        }

        let (a, b) = self.pair(pair);
        self.emit(Op::Binary { operator, to, a, b });
    }

    fn move_to(&mut self, to: Reg, from: Reg) {
        if from != to {
            self.emit(Op::Move { to, from });
        }
    }

    fn arith(&mut self, operator: Arith, pair: &'a [Expr; 2], to: Option<Reg>) -> Reg {
        let (a, b) = self.pair(pair);
        self.share(Computation::Arith(operator, a, b), to, |to| Op::Arith {
            operator,
            to,
            a,
            b,
        })
    }

    fn length(&mut self, operand: &'a Expr, to: Option<Reg>) -> Reg {
        let of = self.value(operand);
        self.share(Computation::Length(of), to, |to| Op::Unary {
            operator: Unary::Len,
            to,
            of,
        })
    }

    /// Translates a path. `to` is the register in which the value is needed, if there is one.
    fn path(&mut self, path: &'a ir::PathExpr, to: Option<Reg>) -> Reg {
        let mut value = self.value(&path.root);

        for (at, step) in path.steps.iter().enumerate() {
            let from = value;
            let is_last = at + 1 == path.steps.len();
            let to = if is_last { to } else { None };

            value = match step {
                ir::PathAccess::Field(name, ..) => {
                    let name = self.heap.name(tag::STRING, name);
                    let key = self.constants.register(name);
                    let field = self.field(name);
                    self.share(Computation::Field(from, key), to, |to| Op::Field {
                        to,
                        record: from,
                        field,
                    })
                }
                ir::PathAccess::Index(key, _) => {
                    let key = self.value(key);
                    self.share(Computation::Apply(from, key), to, |to| Op::Apply {
                        to,
                        function: from,
                        key,
                    })
                }
            };
        }

        value
    }

    /// Translates one update in an `EXCEPT`. For `![a][b] = e`, the code reads `f[a]`, replaces its
    /// part `b`, and then replaces `f[a]` by the result.
    fn update(&mut self, function: Reg, path: &'a [Expr], update: &'a ir::Update, to: Reg) {
        self.scoped(|translator| {
            let (key, rest) = path.split_first().expect("an EXCEPT has a path");
            let key = translator.value(key);
            let position = translator.temporary(1);

            let value = if rest.is_empty() {
                // The new value can read the old one as `@`.
                let old = translator.overwrite(update.at);
                translator.emit(Op::Part {
                    to: old,
                    position,
                    function,
                    key,
                });
                translator.value(&update.value)
            } else {
                let [part, changed] = [translator.temporary(1), translator.temporary(1)];
                translator.emit(Op::Part {
                    to: part,
                    position,
                    function,
                    key,
                });
                translator.update(part, rest, update, changed);
                changed
            };

            translator.emit(Op::Replace {
                to,
                function,
                position,
                value,
            });
        });
    }
}

/// Delayed expressions and recursive operators.
impl<'a> Translator<'a> {
    /// Returns the register for the value of a definition. Recursive operators have none.
    fn shared_name(&mut self, id: u32) -> Option<Reg> {
        if let Some(at) = self.shared.iter().position(|shared| *shared == id) {
            return Some(self.first_shared + at as Reg);
        }

        let name = self.first_shared + self.shared.len() as Reg;
        // A recursive operator reserves no shared registers, so there `name` equals `next_kept`.
        if self.shared.len() >= SHARED_REGISTERS || usize::from(name) >= self.next_kept {
            return None;
        }

        self.shared.push(id);
        self.facts.clear_first(name);
        Some(name)
    }

    /// Returns the label for a delayed expression's code.
    pub(super) fn delay(&mut self, expr: &'a Expr, key: DelayedKey) -> Label {
        if let Some(label) = self.known.get(&key) {
            return *label;
        }

        let label = self.label();
        self.known.insert(key, label);

        let to = match key {
            DelayedKey::Kept(name) => name,
            DelayedKey::Volatile(_) => RESULT,
        };
        self.delayed.push(Delayed {
            label,
            expr,
            to,
            frames: self.frames.clone(),
        });
        label
    }

    /// Translates the use of a delayed expression whose value is not cached.
    fn call_delayed(&mut self, lazy: LazyId, to: Reg) {
        let expr = &self.program.lazies[lazy.0 as usize].expr;
        let code = self.delay(expr, DelayedKey::Volatile(lazy.0));

        self.emit(Op::Call(code));
        self.emit(Op::Move { to, from: RESULT });
    }

    /// Translates a call to a recursive operator. Returns `None` if an operator is passed as an
    /// argument.
    fn call(&mut self, call: &'a ir::CallExpr, to: Reg) -> Option<()> {
        let is_operator =
            |arg: &Argument| matches!(arg, Argument::Operator(..) | Argument::Received(..));
        if call.args.iter().any(is_operator) {
            return None;
        }

        let outside = self.frames.len() - call.hops as usize;
        let unit = self.unit(call.unit, outside)?;

        let args = self.temporary(call.args.len());
        for (arg, to) in call.args.iter().zip(args..) {
            match arg {
                Argument::Ready(expr) => self.value_to(expr, to),
                Argument::Lazy(lazy) | Argument::Eager(lazy) => self.call_delayed(*lazy, to),
                Argument::Operator(..) | Argument::Received(..) => unreachable!("checked above"),
            }
        }

        // The body is translated later, so it is not known yet which bound names it reads.
        self.facts.reads_all = true;
        self.emit(Op::Enter {
            to,
            args,
            unit,
            count: call.args.len() as u16,
        });
        Some(())
    }

    /// Returns the number of a recursive operator. `outside` is the number of frames that enclose
    /// its definition.
    pub fn unit(&mut self, id: UnitId, outside: usize) -> Option<u16> {
        if let Some(number) = self.units.get(&id.0) {
            return Some(*number);
        }

        let source = &self.program.units[id.0 as usize];
        if source.body.is_none() || source.info.as_ref()?.height > MAX_HEIGHT {
            return None;
        }
        let number = u16::try_from(self.code.units.len()).ok()?;

        // `Translator::finish` translates the body and fills in this entry.
        self.code.units.push(Unit::default());
        self.units.insert(id.0, number);
        self.recursive.push(Recursive {
            number,
            id,
            outside: self.frames[..outside].to_vec(),
            functions: self.functions.clone(),
        });
        Some(number)
    }
}

fn function_set(args: &[Value]) -> Result<Value, String> {
    Value::function_set(&args[0], &args[1]).map_err(|error| error.to_string())
}

fn product(sets: &[Value]) -> Result<Value, String> {
    Value::product(sets.to_vec()).map_err(|error| error.to_string())
}
