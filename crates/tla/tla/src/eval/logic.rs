//! Evaluates expressions that must be TRUE or FALSE.

use crate::ir::{Expr, Kind, Members, Pair, Site, Test};
use crate::standard::describe;
use crate::value::{Seq, SetError, Value};

use super::frames::Slot;
use super::{Eval, EvalError, Machine};

/// Predicates.
impl<'r> Machine<'r> {
    /// Returns the value of an expression that must be TRUE or FALSE.
    pub fn eval_bool(&mut self, expr: &'r Expr) -> Eval<bool> {
        match &expr.kind {
            Kind::Const(Value::Bool(value)) => Ok(*value),
            Kind::Not(operand) => Ok(!self.eval_bool(operand)?),
            Kind::And(parts) => {
                for part in parts {
                    if !self.eval_bool(part)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            Kind::Or(parts) => {
                for part in parts {
                    if self.eval_bool(part)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            Kind::Equal(pair) => self.equation(pair, expr.site),
            Kind::Compare(compare, pair) => {
                let [left, right] = &**pair;
                let left = self.eval_int(left)?;
                Ok(compare.holds(left, self.eval_int(right)?))
            }
            Kind::In(pair) => {
                let [element, set] = &**pair;
                if let (Some(element), Some(set)) = (self.peek(element), self.peek(set)) {
                    return set
                        .contains(element)
                        .map_err(|error| self.set_error(&error, expr.site));
                }

                let element = self.eval_ref(element)?;
                let set = self.eval_ref(set)?;
                set.contains(&element)
                    .map_err(|error| self.set_error(&error, expr.site))
            }
            Kind::Path(path) => match self.peek_path(path) {
                Some(Value::Bool(value)) => Ok(*value),
                _ => self.eval_bool_other(expr),
            },
            Kind::If(parts) => {
                let [condition, then, otherwise] = &**parts;
                let chosen = if self.eval_bool(condition)? {
                    then
                } else {
                    otherwise
                };
                self.eval_bool(chosen)
            }
            Kind::Let(slots, body) => {
                self.clear_slots(slots);
                self.eval_bool(body)
            }
            _ => self.eval_bool_other(expr),
        }
    }

    #[inline(never)]
    fn eval_bool_other(&mut self, expr: &'r Expr) -> Eval<bool> {
        let site = expr.site;
        match &expr.kind {
            Kind::Implies(pair) => {
                let [left, right] = &**pair;
                Ok(!self.eval_bool(left)? || self.eval_bool(right)?)
            }
            Kind::Equivalent(pair) => {
                let [left, right] = &**pair;
                Ok(self.eval_bool(left)? == self.eval_bool(right)?)
            }
            Kind::InEnum(element, items) => self.in_enum(element, items, site),
            Kind::InDomain(pair) => self.in_domain(pair, site),
            Kind::InInterval(parts) => self.in_interval(parts, site),
            Kind::Member(both) => self.member(&both.0, &both.1, site),
            Kind::InFilter(both) => self.in_filter(&both.0, &both.1, site),
            Kind::SubsetEq(pair) => {
                let [left, right] = &**pair;
                let left = self.eval_ref(left)?;
                let right = self.eval_ref(right)?;
                left.is_subset_of(&right)
                    .map_err(|error| self.set_error(&error, site))
            }
            Kind::All(bind) => self.for_all(bind),
            Kind::Exists(bind) => self.exists(bind),
            Kind::Enabled(action, substituted) => self.enabled(action, *substituted),
            Kind::Composed(action) => self.composed(action, site),
            _ => match &*self.eval_ref(expr)? {
                Value::Bool(value) => Ok(*value),
                other => Err(self.not_bool(other, site)),
            },
        }
    }

    #[cold]
    fn not_bool(&self, value: &Value, site: Site) -> Box<EvalError> {
        let message = format!("expected TRUE or FALSE, found {}", describe(value));
        self.error(site, message)
    }

    #[cold]
    pub fn set_error(&self, error: &SetError, site: Site) -> Box<EvalError> {
        self.error(site, error.to_string())
    }

    fn equation(&mut self, pair: &'r Pair, site: Site) -> Eval<bool> {
        let [left, right] = &**pair;
        if let (Some(left), Some(right)) = (self.peek(left), self.peek(right)) {
            return self.equal(left, right, site);
        }

        // Specs often compare parts of two logs. Equal parts need not be copied.
        if let (Kind::Strict("SubSeq", _, left), Kind::Strict("SubSeq", _, right)) =
            (&left.kind, &right.kind)
            && self.has_equal_part(left, right)?
        {
            return Ok(true);
        }

        let left = self.eval_ref(left)?;
        if let Some(right) = self.peek(right) {
            return self.equal(&left, right, site);
        }
        let right = self.eval_ref(right)?;
        self.equal(&left, &right, site)
    }

    /// Checks whether `SubSeq(s, a, b) = SubSeq(t, c, d)` is true, without creating these
    /// sequences. The result is also false if the operands have other types.
    fn has_equal_part(&mut self, left: &'r [Expr], right: &'r [Expr]) -> Eval<bool> {
        let ([first, from, to], [second, from_other, to_other]) = (left, right) else {
            return Ok(false);
        };

        let from = self.eval_int(from)?;
        let to = self.eval_int(to)?;
        let from_other = self.eval_int(from_other)?;
        let to_other = self.eval_int(to_other)?;
        let (Some(Value::Seq(first)), Some(Value::Seq(second))) =
            (self.peek(first), self.peek(second))
        else {
            return Ok(false);
        };

        let first = slice(first, from, to);
        let second = slice(second, from_other, to_other);
        // For indices outside a sequence, the caller evaluates `SubSeq` itself.
        Ok(first.is_some() && first == second)
    }

    #[inline]
    pub fn equal(&self, left: &Value, right: &Value, site: Site) -> Eval<bool> {
        left.try_eq(right)
            .map_err(|error| self.error(site, error.to_string()))
    }

    #[inline(never)]
    fn in_enum(&mut self, element: &'r Expr, items: &'r [Expr], site: Site) -> Eval<bool> {
        let element = self.eval_ref(element)?;
        for item in items {
            if let Some(item) = self.peek(item) {
                if self.equal(&element, item, site)? {
                    return Ok(true);
                }
                continue;
            }

            let item = self.eval_ref(item)?;
            if self.equal(&element, &item, site)? {
                return Ok(true);
            }
        }

        Ok(false)
    }

    fn in_domain(&mut self, pair: &'r Pair, site: Site) -> Eval<bool> {
        let [element, function] = &**pair;
        if let (Some(element), Some(function)) = (self.peek(element), self.peek(function)) {
            return self.has_key(function, element, site);
        }

        let element = self.eval_ref(element)?;
        let function = self.eval_ref(function)?;
        self.has_key(&function, &element, site)
    }

    fn has_key(&self, function: &Value, key: &Value, site: Site) -> Eval<bool> {
        match function.in_domain(key) {
            Some(true) => Ok(true),
            Some(false) => self.check_missing_key(function, key, site).map(|()| false),
            None => Err(self.no_domain(function, site)),
        }
    }

    #[cold]
    pub fn no_domain(&self, value: &Value, site: Site) -> Box<EvalError> {
        let message = format!("DOMAIN: expected a function, found {}", describe(value));
        self.error(site, message)
    }

    #[inline(never)]
    fn in_interval(&mut self, parts: &'r [Expr; 3], site: Site) -> Eval<bool> {
        let [element, low, high] = parts;
        let element = self.eval_ref(element)?;
        let low = self.eval_int(low)?;
        let high = self.eval_int(high)?;

        match &*element {
            Value::Int(value) => Ok(low <= *value && *value <= high),
            // A model value can be compared with integers, and differs from all of them.
            Value::Model(_) => Ok(false),
            // An empty interval has no element to compare with, so any type is allowed.
            _ if low > high => Ok(false),
            other => Err(self.error(
                site,
                format!("cannot compare {} with integers", describe(other)),
            )),
        }
    }
}

/// Membership that is tested part by part.
impl<'r> Machine<'r> {
    #[inline(never)]
    pub fn member(&mut self, element: &'r Expr, members: &'r Members, site: Site) -> Eval<bool> {
        let element = self.eval(element)?;
        match members {
            Members::Functions(domain, test) => {
                let domain = self.eval(domain)?;
                let (Some(arguments), Some(values)) = (element.domain(), element.range()) else {
                    return Ok(false);
                };

                let has_domain = self.equal(&Value::Set(arguments), &domain, site)?;
                Ok(has_domain && self.all_pass(values, test, site)?)
            }
            Members::Records(shape, tests) => match &element {
                Value::Record(record) if **record.shape() == **shape => {
                    self.each_passes(record.values(), tests, site)
                }
                _ => Ok(false),
            },
            Members::Tuples(tests) => match &element {
                Value::Seq(seq) if seq.len() == tests.len() => {
                    self.each_passes(seq.as_slice(), tests, site)
                }
                _ => Ok(false),
            },
            Members::Subsets(test) => match element.as_set() {
                Ok(set) => self.all_pass(set.as_slice(), test, site),
                Err(error) => Err(self.set_error(&error, site)),
            },
            Members::Sequences(test) => match &element {
                Value::Seq(seq) => self.all_pass(seq.as_slice(), test, site),
                _ => Ok(false),
            },
        }
    }

    /// Checks whether all values pass the same test.
    fn all_pass(&mut self, values: &[Value], test: &'r Test, site: Site) -> Eval<bool> {
        for value in values {
            if !self.passes(value, test, site)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Checks whether each value passes its own test.
    fn each_passes(&mut self, values: &[Value], tests: &'r [Test], site: Site) -> Eval<bool> {
        for (value, test) in values.iter().zip(tests) {
            if !self.passes(value, test, site)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn passes(&mut self, value: &Value, (slot, test): &'r Test, site: Site) -> Eval<bool> {
        self.count_step(site)?;
        self.set_slot(*slot, Slot::Value(value.clone()));
        self.eval_bool(test)
    }
}

/// Returns the elements of a sequence from one index to another, if all of them exist.
fn slice(seq: &Seq, from: i64, to: i64) -> Option<&[Value]> {
    // The indices start at 1 and include `to`.
    let start = usize::try_from(from).ok()?.checked_sub(1)?;
    let end = usize::try_from(to).ok()?;
    seq.as_slice().get(start..end)
}
