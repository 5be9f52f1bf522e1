//! Evaluates quantifiers and `CHOOSE`, and expressions that create sets, functions, records and
//! tuples.

use std::rc::Rc;

use crate::ir::{Bind, Binder, Expr, Kind, Pair, Site, Target};
use crate::standard::{Binary, Unary, describe};
use crate::value::{NORMAL_LIMIT, Record, Set, SetError, Shape, Value};

use super::frames::{Elements, Slot, ValueRef};
use super::{Eval, Machine};

/// The maximum number of elements for which memory is reserved in advance.
const MAX_RESERVED: usize = 1_024;

/// Bound names, quantifiers and comprehensions.
impl<'r> Machine<'r> {
    /// Returns the elements of a set. Intervals and domains of sequences are not converted to sets.
    pub fn elements(&mut self, expr: &'r Expr) -> Eval<Elements<'r>> {
        match &expr.kind {
            Kind::When(pair) => {
                let [condition, set] = &**pair;
                return if self.is_false(condition) {
                    // `1..0` is the empty set.
                    Ok(Elements::Interval(1, 0))
                } else {
                    self.elements(set)
                };
            }
            Kind::Binary(Binary::Interval, pair) => return self.interval(pair),
            Kind::Unary(Unary::Domain, function) => {
                let function = self.eval_ref(function)?;
                if let Value::Seq(seq) = &*function {
                    return Ok(Elements::Interval(1, seq.len() as i64));
                }
                return match function.domain() {
                    Some(domain) => Ok(Elements::Own(domain)),
                    None => Err(self.no_domain(&function, expr.site)),
                };
            }
            _ => {}
        }

        let set = self.eval_ref(expr)?;
        if let Value::Lazy(lazy) = &*set
            && let Some((low, high)) = lazy.interval()
        {
            return Ok(Elements::Interval(low, high));
        }

        match set {
            _ if self.limits.elements < NORMAL_LIMIT => {
                let set = set.enumerate(self.limits.elements);
                Ok(Elements::Own(
                    set.map_err(|error| self.set_error(&error, expr.site))?,
                ))
            }
            ValueRef::Ref(value) => match value.as_set() {
                Ok(set) => Ok(Elements::Ref(set)),
                Err(error) => self.enumerate_large(value, &error, expr.site),
            },
            ValueRef::Own(Value::Set(set)) => Ok(Elements::Own(set)),
            ValueRef::Own(value) => match value.as_set() {
                Ok(set) => Ok(Elements::Own(set.clone())),
                Err(error) => self.enumerate_large(&value, &error, expr.site),
            },
        }
    }

    /// Checks whether a condition is false. An error counts as true, because the condition is
    /// evaluated speculatively. While searching for an explanation, every condition counts as true,
    /// because the quantifier's body provides more detail.
    fn is_false(&mut self, condition: &'r Expr) -> bool {
        if self.explanation.is_some() {
            return false;
        }

        // A failed evaluation may not restore the depth and the frame.
        let depth = self.depth;
        let base = self.base;
        let result = self.eval_bool(condition);
        self.depth = depth;
        self.base = base;
        matches!(result, Ok(false))
    }

    /// Returns the elements of a set that is too large to be kept as a value.
    #[cold]
    fn enumerate_large(&self, set: &Value, error: &SetError, site: Site) -> Eval<Elements<'r>> {
        if !set
            .cardinality()
            .is_ok_and(|size| size <= self.limits.elements as i64)
        {
            return Err(self.set_error(error, site));
        }

        set.enumerate(self.limits.elements)
            .map(Elements::Own)
            .map_err(|error| self.set_error(&error, site))
    }

    fn interval(&mut self, pair: &'r Pair) -> Eval<Elements<'r>> {
        let [low, high] = &**pair;
        let low = self.eval_int(low)?;
        Ok(Elements::Interval(low, self.eval_int(high)?))
    }

    /// Binds a name, or a tuple of names, to an element.
    #[inline]
    pub fn bind(&mut self, target: &'r Target, value: Value, site: Site) -> Eval<()> {
        match target {
            Target::Slot(slot) => {
                self.set_slot(*slot, Slot::Value(value));
                Ok(())
            }
            Target::Tuple(slots) => self.bind_tuple(slots, &value, site),
        }
    }

    fn bind_tuple(&mut self, slots: &'r [u32], value: &Value, site: Site) -> Eval<()> {
        match value {
            Value::Seq(seq) if seq.len() == slots.len() => {
                for (slot, part) in slots.iter().zip(seq.iter()) {
                    self.set_slot(*slot, Slot::Value(part.clone()));
                }
                Ok(())
            }
            other => {
                let message = format!(
                    "expected a tuple with {} elements, found {}",
                    slots.len(),
                    describe(other)
                );
                Err(self.error(site, message))
            }
        }
    }

    /// Calls `visit` for each combination of elements until it returns false, in which case this
    /// function also returns false.
    ///
    /// The first name varies fastest, as in TLC.
    #[inline]
    pub fn for_each_binding(
        &mut self,
        binders: &'r [Binder],
        visit: &mut dyn FnMut(&mut Machine<'r>) -> Eval<bool>,
    ) -> Eval<bool> {
        if let [binder] = binders {
            let elements = self.elements(&binder.set)?;
            return self.for_each_element(binder, &elements, visit);
        }

        let sets = self.binder_sets(binders)?;
        self.for_each_of_all(binders, &sets, visit)
    }

    /// Evaluates the sets of bound names.
    pub(super) fn binder_sets(&mut self, binders: &'r [Binder]) -> Eval<Vec<Elements<'r>>> {
        let mut sets = Vec::with_capacity(binders.len());
        for binder in binders {
            sets.push(self.elements(&binder.set)?);
        }
        Ok(sets)
    }

    /// Runs one nested loop for each name. The last name has the outermost loop.
    pub(super) fn for_each_of_all(
        &mut self,
        binders: &'r [Binder],
        sets: &[Elements<'r>],
        visit: &mut dyn FnMut(&mut Machine<'r>) -> Eval<bool>,
    ) -> Eval<bool> {
        match (binders, sets) {
            ([binders @ .., binder], [sets @ .., set]) => {
                self.for_each_element(binder, set, &mut |machine| {
                    machine.for_each_of_all(binders, sets, visit)
                })
            }
            _ => visit(self),
        }
    }

    #[inline]
    fn for_each_element(
        &mut self,
        binder: &'r Binder,
        elements: &Elements<'r>,
        visit: &mut dyn FnMut(&mut Machine<'r>) -> Eval<bool>,
    ) -> Eval<bool> {
        let site = binder.set.site;
        for element in elements.iter() {
            self.count_step(site)?;
            self.bind(&binder.target, element, site)?;
            if !visit(self)? {
                return Ok(false);
            }
        }

        Ok(true)
    }

    pub fn for_all(&mut self, bind: &'r Bind) -> Eval<bool> {
        self.has_truth_for_all(bind, true)
    }

    pub fn exists(&mut self, bind: &'r Bind) -> Eval<bool> {
        if self.seeks_witness {
            return self.has_witness(bind);
        }
        // `\E x : p` is `~ \A x : ~p`.
        Ok(!self.has_truth_for_all(bind, false)?)
    }

    /// Checks whether the body has this truth value for all elements.
    fn has_truth_for_all(&mut self, bind: &'r Bind, truth: bool) -> Eval<bool> {
        let [binder] = &*bind.binders else {
            return self.for_each_binding(&bind.binders, &mut |machine| {
                Ok(machine.eval_bool(&bind.body)? == truth)
            });
        };

        // One name is the usual case. This loop avoids an indirect call for each element.
        let elements = self.elements(&binder.set)?;
        for element in elements.iter() {
            self.count_step(binder.set.site)?;
            self.bind(&binder.target, element, binder.set.site)?;
            if self.eval_bool(&bind.body)? != truth {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Returns the first element for which the body is true.
    #[inline(never)]
    pub fn choose(&mut self, bind: &'r Bind, site: Site) -> Eval<Value> {
        let binder = &bind.binders[0];
        let elements = self.elements(&binder.set)?;
        for element in elements.iter() {
            self.count_step(site)?;
            self.bind(&binder.target, element.clone(), site)?;
            if self.eval_bool(&bind.body)? {
                return Ok(element);
            }
        }

        let set = Value::Set(elements.into_set());
        let message = format!("CHOOSE finds no element of {set} that satisfies its condition");
        Err(self.error(site, message))
    }

    /// Evaluates `{x \in S : p}`.
    #[inline(never)]
    pub fn filter(&mut self, bind: &'r Bind, site: Site) -> Eval<Value> {
        let binder = &bind.binders[0];
        let elements = self.elements(&binder.set)?;

        let mut kept = Vec::new();
        for element in elements.iter() {
            self.count_step(site)?;
            self.bind(&binder.target, element.clone(), site)?;
            if self.eval_bool(&bind.body)? {
                self.check_room("this set", kept.len(), site)?;
                kept.push(element);
            }
        }

        // If all elements remain, the result can share the original set.
        if kept.len() == elements.len() {
            return Ok(Value::Set(elements.into_set()));
        }
        Ok(Value::Set(Set::from_sorted(kept)))
    }

    /// Evaluates `element \in {x \in S : p}`, where `S` may be infinite.
    #[inline(never)]
    pub fn in_filter(&mut self, element: &'r Expr, bind: &'r Bind, site: Site) -> Eval<bool> {
        let binder = &bind.binders[0];
        let element = self.eval(element)?;
        let set = self.eval_ref(&binder.set)?;
        if !set
            .contains(&element)
            .map_err(|error| self.set_error(&error, site))?
        {
            return Ok(false);
        }

        self.bind(&binder.target, element, site)?;
        self.eval_bool(&bind.body)
    }

    /// Evaluates `{e : x \in S}`.
    #[inline(never)]
    pub fn map(&mut self, bind: &'r Bind, site: Site) -> Eval<Value> {
        let mut values = Vec::new();
        if let [binder] = &*bind.binders {
            let elements = self.elements(&binder.set)?;
            values.reserve(elements.len().min(MAX_RESERVED));
            for element in elements.iter() {
                self.count_step(site)?;
                self.check_room("this set", values.len(), site)?;
                self.bind(&binder.target, element, site)?;
                values.push(self.eval(&bind.body)?);
            }
        } else {
            self.for_each_binding(&bind.binders, &mut |machine| {
                machine.check_room("this set", values.len(), site)?;
                values.push(machine.eval(&bind.body)?);
                Ok(true)
            })?;
        }

        self.checked_set(values, site)
    }
}

/// Sets, tuples, records and functions.
impl<'r> Machine<'r> {
    pub(super) fn values(&mut self, items: &'r [Expr]) -> Eval<Vec<Value>> {
        let mut values = Vec::with_capacity(items.len());
        for item in items {
            values.push(self.eval(item)?);
        }
        Ok(values)
    }

    pub fn tuple(&mut self, items: &'r [Expr]) -> Eval<Value> {
        self.values(items).map(Value::seq)
    }

    #[inline(never)]
    pub fn set_enum(&mut self, items: &'r [Expr], site: Site) -> Eval<Value> {
        let values = self.values(items)?;
        self.checked_set(values, site)
    }

    /// Creates a set. Fails if its elements cannot be compared with each other.
    pub fn checked_set(&self, values: Vec<Value>, site: Site) -> Eval<Value> {
        Value::checked_set(values).map_err(|error| self.set_error(&error, site))
    }

    /// Fails if a value cannot be distinguished from the other arguments of a function.
    pub fn check_key(&self, key: &Value, site: Site) -> Eval<()> {
        key.require_unambiguous()
            .map_err(|error| self.set_error(&error, site))
    }

    /// Fails if a key that was not found may nevertheless be in a function's domain.
    pub fn check_missing_key(&self, function: &Value, key: &Value, site: Site) -> Eval<()> {
        match function {
            Value::Function(_) => self.check_key(key, site),
            // The arguments of sequences and records contain no sets.
            _ => Ok(()),
        }
    }

    pub fn record(&mut self, shape: &'r Rc<Shape>, values: &'r [Expr]) -> Eval<Value> {
        let values = self.values(values)?;
        Ok(Value::Record(Record::with_shape(shape, values)))
    }

    #[inline(never)]
    pub fn record_set(
        &mut self,
        shape: &'r Rc<Shape>,
        sets: &'r [Expr],
        site: Site,
    ) -> Eval<Value> {
        let sets = self.values(sets)?;
        Value::record_set(shape, sets).map_err(|error| self.set_error(&error, site))
    }

    #[inline(never)]
    pub fn product(&mut self, sets: &'r [Expr], site: Site) -> Eval<Value> {
        let sets = self.values(sets)?;
        Value::product(sets).map_err(|error| self.set_error(&error, site))
    }

    #[inline(never)]
    pub fn function_set(&mut self, pair: &'r Pair, site: Site) -> Eval<Value> {
        let [domain, range] = &**pair;
        let domain = self.eval_ref(domain)?;
        let range = self.eval_ref(range)?;
        Value::function_set(&domain, &range).map_err(|error| self.set_error(&error, site))
    }

    /// Evaluates `[x \in S |-> e]`.
    pub fn function(&mut self, bind: &'r Bind, site: Site) -> Eval<Value> {
        let [binder] = &*bind.binders else {
            return self.function_of_tuples(bind);
        };

        let elements = self.elements(&binder.set)?;
        self.check_size("this function", elements.len(), site)?;

        let mut values = Vec::with_capacity(elements.len());
        for element in elements.iter() {
            self.count_step(site)?;
            self.bind(&binder.target, element, site)?;
            values.push(self.eval(&bind.body)?);
        }

        Ok(Value::function(elements.into_set(), values))
    }

    /// Fails if a value would have too many elements.
    pub fn check_size(&self, what: &str, len: usize, site: Site) -> Eval<()> {
        if len <= NORMAL_LIMIT {
            return Ok(());
        }
        let message = format!("{what} would have {len} elements; the limit is {NORMAL_LIMIT}");
        Err(self.error(site, message))
    }

    /// Fails if a value with `len` elements cannot grow any further. TLC has the same limit.
    #[inline]
    pub fn check_room(&self, what: &str, len: usize, site: Site) -> Eval<()> {
        if len < NORMAL_LIMIT {
            return Ok(());
        }
        let message =
            format!("{what} would have more than {NORMAL_LIMIT} elements, which is the limit");
        Err(self.error(site, message))
    }

    /// Evaluates `[x \in S |-> f[x]]`.
    pub fn restrict(&mut self, pair: &'r Pair, site: Site) -> Eval<Value> {
        let [set, function] = &**pair;
        let elements = self.elements(set)?;
        self.check_size("this function", elements.len(), site)?;
        let elements = elements.into_set();
        // The function with an empty domain is `<<>>`. Its body must not be evaluated.
        if elements.is_empty() {
            return Ok(Value::seq(Vec::new()));
        }

        let function = self.eval_ref(function)?;
        let mut values = Vec::with_capacity(elements.len());
        for element in elements.iter() {
            self.count_step(site)?;
            match function.apply(element) {
                Some(value) => values.push(value.clone()),
                None => return Err(self.no_value_at(&function, element, site)),
            }
        }

        Ok(Value::function(elements, values))
    }

    /// Evaluates `[x \in S, y \in T |-> e]`.
    #[inline(never)]
    fn function_of_tuples(&mut self, bind: &'r Bind) -> Eval<Value> {
        let mut entries: Vec<(Value, Value)> = Vec::new();
        self.for_each_binding(&bind.binders, &mut |machine| {
            machine.check_room("this function", entries.len(), bind.body.site)?;
            let key = bind
                .binders
                .iter()
                .map(|binder| machine.bound_value(&binder.target))
                .collect();
            entries.push((Value::seq(key), machine.eval(&bind.body)?));
            Ok(true)
        })?;

        // The first name varies fastest, which is not the order of the tuples in a set.
        entries.sort_by(|(left, _), (right, _)| left.cmp(right));
        let (keys, values): (Vec<Value>, Vec<Value>) = entries.into_iter().unzip();
        Ok(Value::function(Set::from_sorted(keys), values))
    }

    /// Returns the element to which names are bound.
    fn bound_value(&self, target: &Target) -> Value {
        let value = |slot: &u32| self.eval_slot(*slot);
        match target {
            Target::Slot(slot) => value(slot),
            Target::Tuple(slots) => Value::seq(slots.iter().map(value).collect()),
        }
    }
}
