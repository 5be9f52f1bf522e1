//! Frames: the slots that hold arguments and bound names, unit calls, and recursive functions.

use std::cell::RefCell;
use std::ops::Deref;
use std::rc::Rc;

use crate::hash::Map;
use crate::ir::{
    Argument, CallExpr, Expr, LazyId, RecursiveExpr, Site, SlotId, Target, Unit, UnitId,
};
use crate::standard::describe;
use crate::value::{Set, Value};

use super::cached::{Cached, Expiring};
use super::{Eval, Machine};

/// A slot of a frame.
#[derive(Clone, Default)]
pub(crate) enum Slot {
    /// The slot has not been filled yet.
    #[default]
    Empty,
    Value(Value),
    /// An expression that is evaluated when it is needed, and the frame in which it is evaluated.
    Delayed(LazyId, u32),
    /// A value that depends on primed variables.
    Expiring(Rc<Expiring>),
    /// A unit that was passed as an operator, and the frame that encloses its definition.
    Operator(UnitId, u32),
    /// The frame that encloses the definition of the current unit.
    Link(u32),
    /// A recursive function that is being evaluated.
    Memo(Rc<Memo>),
}

/// The value of a primed variable.
#[derive(Clone, Default)]
pub(crate) enum Next {
    /// The variable has not been assigned.
    #[default]
    Unknown,
    /// The variable keeps its value.
    Same,
    Value(Value),
}

/// A recursive function with its memoised values.
pub(crate) struct Memo {
    pub domain: Value,
    /// The unit of the body.
    pub unit: UnitId,
    /// The frame that encloses the definition.
    pub link: u32,
    /// The memoised values by argument.
    pub known: RefCell<Map<Value, Cached>>,
}

/// A value that is borrowed if it outlives the evaluation, and owned otherwise.
pub(crate) enum ValueRef<'r> {
    /// A value borrowed from the state or from a constant in the code.
    Ref(&'r Value),
    Own(Value),
}

impl ValueRef<'_> {
    /// Returns the value, and clones it only if it is borrowed.
    #[inline]
    pub fn into_value(self) -> Value {
        match self {
            ValueRef::Ref(value) => value.clone(),
            ValueRef::Own(value) => value,
        }
    }
}

impl Deref for ValueRef<'_> {
    type Target = Value;

    #[inline]
    fn deref(&self) -> &Value {
        match self {
            ValueRef::Ref(value) => value,
            ValueRef::Own(value) => value,
        }
    }
}

/// The elements of a set, in order.
pub(crate) enum Elements<'r> {
    /// The elements of a set that outlives the evaluation.
    Ref(&'r Set),
    /// The elements of a new set.
    Own(Set),
    /// An inclusive integer range.
    Interval(i64, i64),
}

impl Elements<'_> {
    /// Returns the number of elements.
    #[inline]
    pub fn len(&self) -> usize {
        match self {
            Elements::Ref(set) => set.len(),
            Elements::Own(set) => set.len(),
            Elements::Interval(low, high) => {
                // The difference is negative for an empty interval such as `5..1`.
                usize::try_from(high.saturating_sub(*low).saturating_add(1)).unwrap_or(0)
            }
        }
    }

    /// Returns the element at a position below `len()`.
    #[inline]
    pub fn get(&self, index: usize) -> Value {
        match self {
            Elements::Ref(set) => set.as_slice()[index].clone(),
            Elements::Own(set) => set.as_slice()[index].clone(),
            Elements::Interval(low, _) => Value::Int(low + index as i64),
        }
    }

    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = Value> {
        (0..self.len()).map(|index| self.get(index))
    }

    /// Returns the elements as a set.
    pub fn into_set(self) -> Set {
        match self {
            Elements::Ref(set) => set.clone(),
            Elements::Own(set) => set,
            Elements::Interval(low, high) => Set::interval(low, high),
        }
    }
}

/// Returns the number of ways to take one element from each set, saturating at `usize::MAX`.
pub(super) fn combinations(sets: &[Elements<'_>]) -> usize {
    sets.iter()
        .map(Elements::len)
        .fold(1, usize::saturating_mul)
}

/// Unit calls.
impl<'r> Machine<'r> {
    pub fn call(&mut self, call: &'r CallExpr, site: Site) -> Eval<Value> {
        let link = self.outer_frame(call.hops);
        self.call_unit(call.unit, link, &call.args, site)
    }

    /// Calls an operator that was passed as an argument.
    #[inline(never)]
    pub fn apply(
        &mut self,
        slot: SlotId,
        hops: u32,
        args: &'r [Argument],
        site: Site,
    ) -> Eval<Value> {
        let Slot::Operator(unit, link) = *self.outer_slot(slot, hops) else {
            unreachable!("the argument is not an operator");
        };
        self.call_unit(unit, link as usize, args, site)
    }

    /// Returns a slot of the frame that is `hops` links further out.
    fn outer_slot(&self, slot: SlotId, hops: u32) -> &Slot {
        &self.slots[self.outer_frame(hops) + slot as usize]
    }

    /// Evaluates a unit in a new frame. `link` is the frame that encloses its definition.
    fn call_unit(
        &mut self,
        id: UnitId,
        link: usize,
        args: &'r [Argument],
        site: Site,
    ) -> Eval<Value> {
        let unit = self.unit(id);
        let (body, height) = self.unit_body(unit, site)?;

        let frame = self.push_frame(unit, link, args, site)?;
        let base = std::mem::replace(&mut self.base, frame);
        let depth = self.depth;
        let value = match self.add_depth(height, site) {
            Ok(()) => self.eval(body),
            Err(error) => Err(error),
        };

        self.base = base;
        self.depth = depth;
        self.slots.truncate(frame);
        value.map_err(|error| self.add_caller(error, &unit.name, site))
    }

    pub fn unit(&self, id: UnitId) -> &'r Unit {
        &self.program.units[id.0 as usize]
    }

    /// Returns the body of a unit and its height.
    pub fn unit_body(&self, unit: &'r Unit, site: Site) -> Eval<(&'r Expr, u32)> {
        match (&unit.body, &unit.info) {
            (Some(body), Some(info)) => Ok((body, info.height)),
            // The compiler tries to evaluate a constant call such as `F(0)` even in the body of
            // `F`.
            _ => Err(self.error(site, format!("`{}` is not compiled", unit.name))),
        }
    }

    /// Adds a frame with the arguments of a unit, and returns its first slot.
    pub fn push_frame(
        &mut self,
        unit: &'r Unit,
        link: usize,
        args: &'r [Argument],
        site: Site,
    ) -> Eval<usize> {
        self.count_step(site)?;

        // Slot 0 holds the link, and the arguments follow.
        let frame = self.slots.len();
        self.slots
            .resize(frame + unit.frame.max(args.len() + 1), Slot::Empty);
        self.slots[frame] = Slot::Link(link as u32);

        // `base` has not changed yet, so the arguments are evaluated in the caller's frame.
        for (index, arg) in args.iter().enumerate() {
            self.slots[frame + 1 + index] = self.argument(arg, site)?;
        }
        Ok(frame)
    }

    fn argument(&mut self, arg: &'r Argument, site: Site) -> Eval<Slot> {
        let base = self.base as u32;
        match arg {
            Argument::Ready(expr) => Ok(Slot::Value(self.eval(expr)?)),
            Argument::Lazy(lazy) => Ok(Slot::Delayed(*lazy, base)),
            Argument::Eager(lazy) => {
                let depth = self.depth;
                let cached = self.track(|machine| machine.eval_delayed(*lazy, base, site));
                self.depth = depth;
                // An argument that fails is evaluated again when it is needed. Only then is the
                // error reported.
                Ok(match cached {
                    Ok(cached) => cached.into_slot(*lazy, base),
                    Err(_) => Slot::Delayed(*lazy, base),
                })
            }
            Argument::Operator(unit, hops) => {
                Ok(Slot::Operator(*unit, self.outer_frame(*hops) as u32))
            }
            Argument::Received(slot, hops) => Ok(self.outer_slot(*slot, *hops).clone()),
        }
    }
}

/// Recursive functions.
impl<'r> Machine<'r> {
    /// Evaluates a recursive function, either completely or for one argument.
    #[inline(never)]
    pub fn recursive(&mut self, recursive: &'r RecursiveExpr, site: Site) -> Eval<Value> {
        let domain = self.eval(&recursive.domain)?;
        let link = self.base as u32;
        let known = RefCell::new(Map::default());
        let memo = Rc::new(Memo {
            domain,
            unit: recursive.unit,
            link,
            known,
        });
        self.set_slot(recursive.memo, Slot::Memo(memo.clone()));

        if let Some(argument) = &recursive.argument {
            let argument = self.eval(argument)?;
            return self.value_at(&memo, argument, site);
        }

        let domain = memo
            .domain
            .as_set()
            .map_err(|error| self.set_error(&error, site))?;
        let mut values = Vec::with_capacity(domain.len());
        for argument in domain {
            values.push(self.value_at(&memo, argument.clone(), site)?);
        }
        Ok(Value::function(domain.clone(), values))
    }

    /// Applies a recursive function in its own body.
    #[inline(never)]
    pub fn memo(&mut self, slot: SlotId, hops: u32, argument: &'r Expr, site: Site) -> Eval<Value> {
        let argument = self.eval(argument)?;
        let memo = self.memo_at(slot, hops).clone();
        self.value_at(&memo, argument, site)
    }

    /// Returns a recursive function that is being evaluated.
    pub fn memo_at(&self, slot: SlotId, hops: u32) -> &Rc<Memo> {
        match self.outer_slot(slot, hops) {
            Slot::Memo(memo) => memo,
            _ => unreachable!("the slot holds no recursive function"),
        }
    }

    /// Returns the value of a recursive function for one argument, and computes it only once.
    fn value_at(&mut self, memo: &Memo, argument: Value, site: Site) -> Eval<Value> {
        if let Some(cached) = memo.known.borrow().get(&argument)
            && let Some(value) = self.reuse(cached)
        {
            return Ok(value);
        }

        if !memo
            .domain
            .contains(&argument)
            .map_err(|error| self.set_error(&error, site))?
        {
            let message = format!(
                "{argument} is not in the domain {} of the function",
                memo.domain
            );
            return Err(self.error(site, message));
        }

        let cached = self.track(|machine| machine.body_at(memo, argument.clone(), site))?;
        let value = cached.value.clone();
        memo.known.borrow_mut().insert(argument, cached);
        Ok(value)
    }

    /// Evaluates the body of a recursive function for one argument, in a new frame.
    fn body_at(&mut self, memo: &Memo, argument: Value, site: Site) -> Eval<Value> {
        let unit = self.unit(memo.unit);
        let (body, height) = self.unit_body(unit, site)?;
        let targets = unit.targets.as_ref().expect("a function binds names");

        let frame = self.push_frame(unit, memo.link as usize, &[], site)?;
        let base = std::mem::replace(&mut self.base, frame);
        let depth = self.depth;
        let value = self.bind_argument(targets, argument, site).and_then(|()| {
            self.add_depth(height, site)?;
            self.eval(body)
        });

        self.base = base;
        self.depth = depth;
        self.slots.truncate(frame);
        value.map_err(|error| self.add_caller(error, &unit.name, site))
    }

    /// Binds the names of a function to its argument. For several names, the argument is a tuple.
    fn bind_argument(&mut self, targets: &'r [Target], argument: Value, site: Site) -> Eval<()> {
        if let [target] = targets {
            return self.bind(target, argument, site);
        }

        match &argument {
            Value::Seq(parts) if parts.len() == targets.len() => {
                for (target, part) in targets.iter().zip(parts.iter()) {
                    self.bind(target, part.clone(), site)?;
                }
                Ok(())
            }
            other => {
                let message = format!(
                    "expected {} arguments, found {}",
                    targets.len(),
                    describe(other)
                );
                Err(self.error(site, message))
            }
        }
    }
}
