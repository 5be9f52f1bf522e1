//! Evaluates built-in and standard module operators.

use std::cell::OnceCell;

use crate::hash::stable64;
use crate::ir::{Expr, HigherExpr, Kind, Pair, Site, SlotId};
use crate::standard::{Binary, Higher, InputFn, RandomFn, StrictFn, Unary, bags, describe, text};
use crate::value::{Seq, Set, Value};

use super::frames::{Next, Slot};
use super::{Eval, EvalError, MAX_OUTPUT, Machine};

/// The maximum length of a value that `Print` and `PrintT` print, in bytes.
const MAX_PRINTED: usize = 1 << 20;

/// The maximum length of an `Assert` message, in bytes.
const MAX_ASSERT_MESSAGE: usize = 10_000;

/// Built-in and standard module operators.
impl<'r> Machine<'r> {
    pub fn unary(&mut self, operator: Unary, operand: &'r Expr, site: Site) -> Eval<Value> {
        if operator == Unary::Negate {
            let value = self.eval_int(operand)?;
            let negated = value.checked_neg();
            return negated
                .map(Value::Int)
                .ok_or_else(|| self.error(site, format!("-({value}) does not fit into 64 bits")));
        }

        if let Some(value) = self.peek(operand) {
            return self.unary_of(operator, value, site);
        }
        let value = self.eval_ref(operand)?;
        self.unary_of(operator, &value, site)
    }

    #[inline]
    fn unary_of(&self, operator: Unary, value: &Value, site: Site) -> Eval<Value> {
        match operator {
            Unary::Len => match value {
                Value::Str(text) => Ok(Value::Int(text.as_str().chars().count() as i64)),
                other => Ok(Value::Int(self.seq(other, "Len", site)?.len() as i64)),
            },
            Unary::Domain => value
                .domain()
                .map(Value::Set)
                .ok_or_else(|| self.no_domain(value, site)),
            Unary::Cardinality => value
                .cardinality()
                .map(Value::Int)
                .map_err(|error| self.set_error(&error, site)),
            Unary::Head | Unary::Tail if matches!(value, Value::Str(_)) => {
                let part = if operator == Unary::Head {
                    text::head(value)
                } else {
                    text::tail(value)
                };
                part.ok_or_else(|| self.error(site, "the empty string has no first character"))
            }
            Unary::Head => match self.seq(value, "Head", site)?.head() {
                Some(head) => Ok(head.clone()),
                None => Err(self.error(site, "Head of the empty sequence")),
            },
            Unary::Tail => match self.seq(value, "Tail", site)?.tail() {
                Some(tail) => Ok(Value::Seq(tail)),
                None => Err(self.error(site, "Tail of the empty sequence")),
            },
            Unary::Powerset => value
                .powerset()
                .map_err(|error| self.set_error(&error, site)),
            Unary::BigUnion => value
                .big_union()
                .map_err(|error| self.set_error(&error, site)),
            Unary::Seq => value
                .sequences()
                .map_err(|error| self.set_error(&error, site)),
            Unary::Negate => unreachable!("`unary` negates integers itself"),
        }
    }

    pub fn binary(&mut self, operator: Binary, pair: &'r Pair, site: Site) -> Eval<Value> {
        let value = self.binary_value(operator, pair, site)?;
        self.count_size(&value, site)?;
        Ok(value)
    }

    #[inline]
    fn binary_value(&mut self, operator: Binary, pair: &'r Pair, site: Site) -> Eval<Value> {
        let [left, right] = &**pair;
        if operator == Binary::Interval {
            let low = self.eval_int(left)?;
            return Ok(Value::interval(low, self.eval_int(right)?));
        }

        let left = self.eval_ref(left)?;
        // `S \cup {x}` and `f @@ (k :> v)` are common, so avoid constructing their right operands.
        if let (Kind::SetEnum(items), Value::Set(set)) = (&right.kind, &*left)
            && let [item] = &**items
            && let Binary::Union | Binary::Difference = operator
        {
            return self.with_element(operator, set, item, site);
        }
        if let (Binary::Merge, Kind::Binary(Binary::MapsTo, entry)) = (operator, &right.kind) {
            let [key, value] = &**entry;
            let key = self.eval_ref(key)?;
            self.check_key(&key, site)?;
            let value = self.eval_ref(value)?;
            let merged = left.merge_entry(&key, &value);
            // `k :> v` is always a function, so only the left operand can be invalid.
            return merged.ok_or_else(|| self.no_merge(&left, &left, site));
        }

        let right = self.eval_ref(right)?;
        match operator {
            Binary::Union => left
                .union(&right)
                .map_err(|error| self.set_error(&error, site)),
            Binary::Intersection => left
                .intersect(&right)
                .map_err(|error| self.set_error(&error, site)),
            Binary::Difference => left
                .difference(&right)
                .map_err(|error| self.set_error(&error, site)),
            Binary::Append => {
                if let (Value::Str(left), Value::Str(right)) = (&*left, &*right) {
                    return Ok(Value::string(&format!("{left}{right}")));
                }
                Ok(Value::Seq(
                    self.seq(&left, "Append", site)?.append(right.into_value()),
                ))
            }
            Binary::Concat => {
                if let (Value::Str(left), Value::Str(right)) = (&*left, &*right) {
                    return Ok(Value::string(&format!("{left}{right}")));
                }
                let joined = self
                    .seq(&left, "\\o", site)?
                    .concat(self.seq(&right, "\\o", site)?);
                Ok(Value::Seq(joined))
            }
            Binary::MapsTo => {
                self.check_key(&left, site)?;
                Ok(Value::single(left.into_value(), right.into_value()))
            }
            Binary::Merge => left
                .merge(&right)
                .ok_or_else(|| self.no_merge(&left, &right, site)),
            Binary::Interval => unreachable!("intervals are handled above"),
        }
    }

    /// Evaluates `S \cup {x}` or `S \ {x}`.
    fn with_element(
        &mut self,
        operator: Binary,
        set: &Set,
        item: &'r Expr,
        site: Site,
    ) -> Eval<Value> {
        let item = self.eval(item)?;
        if operator == Binary::Union {
            if item.is_ambiguous() {
                return self.checked_set([set.as_slice(), &[item]].concat(), site);
            }

            let set = set.insert(item);
            set.check_uniform()
                .map_err(|error| self.error(site, error.to_string()))?;
            return Ok(Value::Set(set));
        }

        // Unlike `remove`, this test fails if the item cannot be compared with the elements.
        let whole = Value::Set(set.clone());
        match whole.contains(&item) {
            Ok(true) => Ok(Value::Set(set.remove(&item))),
            Ok(false) => Ok(whole),
            Err(error) => Err(self.set_error(&error, site)),
        }
    }

    #[cold]
    fn no_merge(&self, left: &Value, right: &Value, site: Site) -> Box<EvalError> {
        let wrong = if left.is_function() { right } else { left };
        let message = format!("@@: expected two functions, found {}", describe(wrong));
        self.error(site, message)
    }

    #[inline]
    pub fn seq<'v>(&self, value: &'v Value, operator: &str, site: Site) -> Eval<&'v Seq> {
        match value {
            Value::Seq(seq) => Ok(seq),
            other => Err(self.error(
                site,
                format!("{operator}: expected a sequence, found {}", describe(other)),
            )),
        }
    }

    #[inline(never)]
    pub fn strict(
        &mut self,
        name: &str,
        function: StrictFn,
        args: &'r [Expr],
        site: Site,
    ) -> Eval<Value> {
        let values = self.values(args)?;

        let value =
            function(&values).map_err(|message| self.error(site, format!("{name}: {message}")))?;
        self.count_size(&value, site)?;
        Ok(value)
    }

    /// Evaluates a constant definition once. There is no step limit, because no later evaluation
    /// repeats this work.
    #[inline(never)]
    pub fn late(&mut self, value: &OnceCell<Value>, code: &'r Expr) -> Eval<Value> {
        if let Some(value) = value.get() {
            return Ok(value.clone());
        }

        let steps = self.steps;
        let reserve = std::mem::replace(&mut self.reserve, u64::MAX / 2);
        let found = self.eval(code);
        self.steps = steps;
        self.reserve = reserve;

        let found = found?;
        Ok(value.get_or_init(|| found).clone())
    }

    /// Calls an operator that reads the spec's inputs.
    #[inline(never)]
    pub fn input(
        &mut self,
        name: &str,
        function: InputFn,
        args: &'r [Expr],
        site: Site,
    ) -> Eval<Value> {
        let values = self.values(args)?;
        function(&values, self.program)
            .map_err(|message| self.error(site, format!("{name}: {message}")))
    }

    /// Evaluates `Print(out, value)`.
    #[inline(never)]
    pub fn print(&mut self, pair: &'r Pair) -> Eval<Value> {
        let [out, value] = &**pair;
        let out = self.eval(out)?;
        let value = self.eval(value)?;
        self.print_line(|| format!("{}  {}", out.brief(MAX_PRINTED), value.brief(MAX_PRINTED)));
        Ok(value)
    }

    /// Prints a line, unless the spec has printed too many.
    fn print_line(&mut self, line: impl FnOnce() -> String) {
        if self.output.len() < MAX_OUTPUT {
            self.output.push(line());
        }
    }

    /// Evaluates `PrintT(out)`.
    #[inline(never)]
    pub fn print_t(&mut self, out: &'r Expr) -> Eval<Value> {
        let out = self.eval(out)?;
        self.print_line(|| out.brief(MAX_PRINTED).to_string());
        Ok(Value::Bool(true))
    }

    /// Evaluates `Assert(condition, message)`.
    #[inline(never)]
    pub fn assert(&mut self, pair: &'r Pair, site: Site) -> Eval<Value> {
        let [condition, message] = &**pair;
        if self.eval_bool(condition)? {
            return Ok(Value::Bool(true));
        }

        let message = self.eval(message)?;
        let message = format!(
            "an assertion in the spec failed: {}",
            message.brief(MAX_ASSERT_MESSAGE)
        );
        Err(self.error(site, message))
    }
}

/// The operand of a fold operator that receives the accumulator.
#[derive(Clone, Copy)]
enum ResultSide {
    First,
    Second,
}

/// Folds. Elements are visited in the same order as in TLC.
impl<'r> Machine<'r> {
    #[inline(never)]
    pub fn higher(&mut self, higher: &'r HigherExpr, site: Site) -> Eval<Value> {
        use ResultSide::{First, Second};

        let args = self.values(&higher.args)?;
        match (higher.operator, &*args) {
            (Higher::FoldSet, [base, set]) => {
                let set = set.as_set().map_err(|error| self.set_error(&error, site))?;
                self.fold(higher, Second, base, set.iter().cloned(), site)
            }
            (Higher::FoldFunction, [base, function]) => {
                let values = self.values_of(function, site)?;
                self.fold(higher, Second, base, values.iter().cloned(), site)
            }
            (Higher::FoldFunctionOnSet, [base, function, set]) => {
                let values = self.values_on(function, set, site)?;
                self.fold(higher, Second, base, values.into_iter(), site)
            }
            (Higher::FoldLeft, [base, items]) => {
                let items = self.seq(items, "FoldLeft", site)?;
                self.fold(higher, First, base, items.iter().cloned(), site)
            }
            (Higher::FoldLeftDomain, [base, items]) => {
                let indices = 1..=self.seq(items, "FoldLeft", site)?.len() as i64;
                self.fold(higher, First, base, indices.map(Value::Int), site)
            }
            (Higher::FoldRight, [items, base]) => {
                let items = self.seq(items, "FoldRight", site)?;
                self.fold(higher, Second, base, items.iter().rev().cloned(), site)
            }
            (Higher::FoldRightDomain, [items, base]) => {
                let indices = 1..=self.seq(items, "FoldRight", site)?.len() as i64;
                self.fold(higher, Second, base, indices.rev().map(Value::Int), site)
            }
            (Higher::FoldBag, [base, bag]) => {
                let entries = bags::entries(bag)
                    .map_err(|message| self.error(site, format!("FoldBag: {message}")))?;
                let copies = entries
                    .into_iter()
                    .flat_map(|(item, count)| std::iter::repeat_n(item, count as usize));
                self.fold(higher, First, base, copies, site)
            }
            _ => unreachable!("a fold has the wrong number of arguments"),
        }
    }

    fn fold(
        &mut self,
        higher: &'r HigherExpr,
        result_side: ResultSide,
        base: &Value,
        each: impl Iterator<Item = Value>,
        site: Site,
    ) -> Eval<Value> {
        let [left, right] = higher.slots;
        let (result, element) = match result_side {
            ResultSide::First => (left, right),
            ResultSide::Second => (right, left),
        };

        let mut folded = base.clone();
        for item in each {
            self.count_step(site)?;
            self.set_slot(result, Slot::Value(folded));
            self.set_slot(element, Slot::Value(item));
            folded = self.eval(&higher.body)?;
        }
        Ok(folded)
    }

    fn values_of<'v>(&self, function: &'v Value, site: Site) -> Eval<&'v [Value]> {
        let message = || format!("fold: expected a function, found {}", describe(function));
        function.range().ok_or_else(|| self.error(site, message()))
    }

    /// Returns a function's value at each element of a set.
    fn values_on(&self, function: &Value, set: &Value, site: Site) -> Eval<Vec<Value>> {
        // Reject a value that is not a function, even if the set is empty.
        self.values_of(function, site)?;
        let set = set.as_set().map_err(|error| self.set_error(&error, site))?;

        let mut values = Vec::with_capacity(set.len());
        for argument in set {
            let Some(value) = function.apply(argument) else {
                let message = format!("{argument} is not in the domain of the folded function");
                return Err(self.error(site, message));
            };
            values.push(value.clone());
        }
        Ok(values)
    }
}

/// Operators on sequences and bags that take another operator.
impl<'r> Machine<'r> {
    /// Evaluates `SelectSeq(s, Test)`.
    #[inline(never)]
    pub fn select(&mut self, select: &'r (Expr, SlotId, Expr), site: Site) -> Eval<Value> {
        let (items, slot, test) = select;
        let items = self.eval_ref(items)?;
        let items = self.seq(&items, "SelectSeq", site)?.clone();

        let mut kept = Vec::new();
        for item in items.iter() {
            self.count_step(site)?;
            self.set_slot(*slot, Slot::Value(item.clone()));
            if self.eval_bool(test)? {
                kept.push(item.clone());
            }
        }

        // If all items remain, the result can share the original sequence.
        Ok(if kept.len() == items.len() {
            Value::Seq(items)
        } else {
            Value::seq(kept)
        })
    }

    /// Evaluates `BagOfAll(F, b)`.
    #[inline(never)]
    pub fn bag_of_all(&mut self, both: &'r (Expr, SlotId, Expr), site: Site) -> Eval<Value> {
        let (bag, slot, value) = both;
        let bag = self.eval(bag)?;
        let entries = bags::entries(&bag)
            .map_err(|message| self.error(site, format!("BagOfAll: {message}")))?;

        let mut mapped = Vec::with_capacity(entries.len());
        for (element, count) in entries {
            self.count_step(site)?;
            self.set_slot(*slot, Slot::Value(element));
            let element = self.eval(value)?;
            self.check_key(&element, site)?;
            mapped.push((element, count));
        }

        bags::sum(mapped).map_err(|message| self.error(site, format!("BagOfAll: {message}")))
    }

    /// Evaluates `SortSeq(s, Op)`.
    ///
    /// This is a stable merge sort. The standard library's sort functions cannot stop when the
    /// comparison fails.
    #[inline(never)]
    pub fn sort(&mut self, sort: &'r (Expr, [SlotId; 2], Expr), site: Site) -> Eval<Value> {
        let (items, slots, order) = sort;
        let items = self.eval_ref(items)?;
        let mut runs: Vec<Vec<Value>> = self
            .seq(&items, "SortSeq", site)?
            .iter()
            .map(|item| vec![item.clone()])
            .collect();

        while runs.len() > 1 {
            let mut merged = Vec::with_capacity(runs.len().div_ceil(2));
            let mut rest = runs.into_iter();
            while let Some(left) = rest.next() {
                match rest.next() {
                    Some(right) => merged.push(self.merge_runs(left, right, slots, order)?),
                    None => merged.push(left),
                }
            }
            runs = merged;
        }

        // The empty sequence has no run.
        Ok(Value::seq(runs.pop().unwrap_or_default()))
    }

    fn merge_runs(
        &mut self,
        left: Vec<Value>,
        right: Vec<Value>,
        slots: &'r [SlotId; 2],
        order: &'r Expr,
    ) -> Eval<Vec<Value>> {
        let [first, second] = slots;
        let mut merged = Vec::with_capacity(left.len() + right.len());
        let mut left = left.into_iter().peekable();
        let mut right = right.into_iter().peekable();

        while let (Some(a), Some(b)) = (left.peek(), right.peek()) {
            self.count_step(order.site)?;
            // The right element only comes first if it must, so that the sort is stable.
            self.set_slot(*first, Slot::Value(b.clone()));
            self.set_slot(*second, Slot::Value(a.clone()));
            let next = if self.eval_bool(order)? {
                right.next()
            } else {
                left.next()
            };
            merged.extend(next);
        }

        merged.extend(left);
        merged.extend(right);
        Ok(merged)
    }
}

/// Random values. They depend on the state and on the progress of the evaluation, so they are the
/// same in every run.
impl<'r> Machine<'r> {
    #[inline(never)]
    pub fn random(
        &mut self,
        name: &str,
        draw: RandomFn,
        args: &'r [Expr],
        site: Site,
    ) -> Eval<Value> {
        let values = self.values(args)?;
        // The seed depends on the step count, so counting a step changes it for every draw.
        self.count_step(site)?;
        draw(&values, self.seed()).map_err(|message| self.error(site, format!("{name}: {message}")))
    }

    fn seed(&self) -> u64 {
        let mut bytes = self.steps_taken().to_le_bytes().to_vec();
        for value in self.state {
            bytes.extend(value.fingerprint().to_le_bytes());
        }

        for next in self.next.iter() {
            let fingerprint = match next {
                Next::Value(value) => value.fingerprint(),
                Next::Unknown | Next::Same => 0,
            };
            bytes.extend(fingerprint.to_le_bytes());
        }

        stable64(&bytes)
    }
}
