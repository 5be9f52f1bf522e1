//! `TLCGet` and `TLCSet`: registers and search statistics.
//!
//! These operators make the result of an evaluation depend on more than the state. They therefore
//! only work during model checking.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use crate::cold_sort;
use crate::hash::Map;
use crate::ir::{Expr, Pair, RegisterUpdate, Site};
use crate::standard::{describe, java_property};
use crate::value::{Symbol, Value};

use super::frames::Slot;
use super::{Eval, Machine};

/// Search statistics, which a spec can read with `TLCGet`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SearchStats {
    /// The number of states on the path to the current state.
    pub level: u64,
    /// The highest level so far.
    pub diameter: u64,
    /// The number of generated states.
    pub generated: u64,
    /// The number of distinct states.
    pub distinct: u64,
    /// The number of states whose successors have not been generated yet.
    pub queue: u64,
    /// The number of threads.
    pub workers: u64,
    /// Whether a deadlock is an error.
    pub deadlock: bool,
    /// The number of random behaviours and their maximum length, if the spec is simulated.
    pub simulation: Option<(u64, u64)>,
}

/// The registers of `TLCSet` and the statistics of `TLCGet`. Clones share them.
#[derive(Clone, Default)]
pub struct Registers {
    values: Rc<RefCell<Map<i64, Value>>>,
    /// `None` if there is no search.
    progress: Rc<Cell<Option<SearchStats>>>,
    /// Whether the spec has ended the search with `TLCSet("exit", TRUE)`. `None` if it cannot do
    /// so.
    exit: Rc<Cell<Option<bool>>>,
    /// The `_POSSIBLE` conditions, and how often each was true.
    possible: Rc<RefCell<Vec<(Symbol, Value)>>>,
}

impl Registers {
    /// Sets the statistics.
    pub fn set_progress(&self, progress: SearchStats) {
        self.progress.set(Some(progress));
    }

    /// Sets how often each `_POSSIBLE` condition was true.
    pub fn set_possible(&self, counts: impl Iterator<Item = (Rc<str>, u64)>) {
        let to_value = |count| Value::Int(i64::try_from(count).unwrap_or(i64::MAX));
        *self.possible.borrow_mut() = counts
            .map(|(name, count)| (Symbol::new(&name), to_value(count)))
            .collect();
    }

    /// Returns whether the spec has ended the search.
    pub fn is_over(&self) -> bool {
        self.exit.get() == Some(true)
    }

    /// Allows the spec to end the search.
    pub fn allow_exit(&self) {
        self.exit.set(Some(false));
    }

    /// Sets the level of the current state.
    pub fn set_level(&self, level: u64) {
        if let Some(progress) = self.progress.get() {
            self.progress.set(Some(SearchStats { level, ..progress }));
        }
    }

    /// Returns the registers and their values, sorted by register number.
    pub fn values(&self) -> Vec<(i64, Value)> {
        let mut values: Vec<_> = self
            .values
            .borrow()
            .iter()
            .map(|(index, value)| (*index, value.clone()))
            .collect();
        cold_sort::sort_by_key(&mut values, |(index, _)| *index);
        values
    }

    /// Sets a register, as `TLCSet` does.
    pub fn set(&self, register: i64, value: Value) {
        self.values.borrow_mut().insert(register, value);
    }
}

const ONLY_IN_CHECK: &str = "TLCGet and TLCSet can only be used with `modelfuzz check`, \
                             because they depend on more than the state";

impl SearchStats {
    fn number(&self, name: &str) -> Option<u64> {
        Some(match name {
            "level" => self.level,
            "diameter" => self.diameter,
            "generated" => self.generated,
            "distinct" => self.distinct,
            "queue" => self.queue,
            _ => return None,
        })
    }

    /// Returns the value of `TLCGet("config")`.
    fn config(&self) -> Value {
        let number = |number: u64| Value::Int(i64::try_from(number).unwrap_or(-1));
        let mut fields = vec![
            ("worker", number(self.workers)),
            ("deadlock", Value::Bool(self.deadlock)),
        ];
        match self.simulation {
            None => fields.push(("mode", Value::string("bfs"))),
            Some((traces, depth)) => fields.extend([
                ("mode", Value::string("simulate")),
                ("traces", number(traces)),
                ("depth", number(depth)),
            ]),
        }

        Value::record(
            fields
                .into_iter()
                .map(|(name, value)| (Symbol::new(name), value))
                .collect(),
        )
    }

    /// Returns the value of `TLCGet("stats")`.
    fn all(&self) -> Value {
        let mut fields = Vec::new();
        for name in ["diameter", "distinct", "generated", "level", "queue"] {
            let number = self.number(name).expect("`number` knows all these names");
            fields.push((Symbol::new(name), Value::Int(number as i64)));
        }
        Value::record(fields)
    }
}

impl<'r> Machine<'r> {
    /// Evaluates `TLCGet(key)`.
    #[inline(never)]
    pub fn register(&mut self, key: &'r Expr, site: Site) -> Eval<Value> {
        let key = self.eval(key)?;
        if let Value::Str(name) = &key
            && let Some(value) = java_property(name.as_str())
        {
            return Ok(value);
        }

        let Some(progress) = self.registers.progress.get() else {
            return Err(self.error(site, ONLY_IN_CHECK));
        };

        match &key {
            Value::Int(register) => match self.registers.values.borrow().get(register) {
                Some(value) => Ok(value.clone()),
                None => Err(self.error(site, format!("TLCGet: register {register} was never set"))),
            },
            Value::Str(name) if name.as_str() == "stats" => Ok(progress.all()),
            Value::Str(name) if name.as_str() == "config" => Ok(progress.config()),
            // The `_Possible` module reads the counts here.
            Value::Str(name) if name.as_str() == "all:named" => {
                let counts = Value::record(self.registers.possible.borrow().clone());
                Ok(Value::record(vec![(
                    Symbol::new("s:_possible"),
                    Value::seq(vec![counts]),
                )]))
            }
            Value::Str(name) => match progress.number(name.as_str()) {
                Some(number) => Ok(Value::Int(i64::try_from(number).unwrap_or(i64::MAX))),
                None => {
                    let message = format!(
                        "TLCGet(\"{name}\") is not supported: use a register number, or \
                         \"level\", \"diameter\", \"generated\", \"distinct\", \"queue\", \
                         \"stats\" or \"config\""
                    );
                    Err(self.error(site, message))
                }
            },
            other => {
                let message = format!(
                    "TLCGet: expected a register number or a name, found {}",
                    describe(other)
                );
                Err(self.error(site, message))
            }
        }
    }

    /// Evaluates `TLCGetOrDefault(key, default)` or `TLCGetAndSet(key, operator, value, default)`.
    #[inline(never)]
    pub fn update_register(&mut self, update: &'r RegisterUpdate, site: Site) -> Eval<Value> {
        let key = self.eval(&update.key)?;
        if self.registers.progress.get().is_none() {
            return Err(self.error(site, ONLY_IN_CHECK));
        }
        let Value::Int(register) = key else {
            let message = format!("expected a register number, found {}", describe(&key));
            return Err(self.error(site, message));
        };

        let known = self.registers.values.borrow().get(&register).cloned();
        let old = match known {
            Some(value) => value,
            None => self.eval(&update.default)?,
        };

        if let Some((slot, new)) = &update.update {
            self.set_slot(*slot, Slot::Value(old.clone()));
            let new = self.eval(new)?;
            self.registers.set(register, new);
        }
        Ok(old)
    }

    /// Evaluates `TLCSet(key, value)`.
    #[inline(never)]
    pub fn set_register(&mut self, pair: &'r Pair, site: Site) -> Eval<Value> {
        let [key, value] = &**pair;
        let key = self.eval(key)?;
        let value = self.eval(value)?;
        if self.registers.progress.get().is_none() {
            return Err(self.error(site, ONLY_IN_CHECK));
        }

        match key {
            Value::Int(register) if register >= 0 => {
                self.registers.set(register, value);
                Ok(Value::Bool(true))
            }
            Value::Str(name) if name.as_str() == "exit" && self.registers.exit.get().is_some() => {
                self.registers.exit.set(Some(value == Value::Bool(true)));
                Ok(Value::Bool(true))
            }
            other => {
                let message = format!(
                    "TLCSet: expected a register number, found {}",
                    describe(&other)
                );
                Err(self.error(site, message))
            }
        }
    }
}
