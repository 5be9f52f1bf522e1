//! Records the branches that marked code takes, and forgets them when it backtracks.

use std::cell::RefCell;

use crate::cold_sort;
use crate::ir::{Action, BranchId, Marked};
use crate::value::Value;

use super::action::Continuation;
use super::{Eval, Machine};

/// The branches on the way to the current code. It stays empty unless the code is marked.
#[derive(Default)]
pub(crate) struct Taken(RefCell<Vec<BranchId>>);

impl Taken {
    #[inline]
    pub fn len(&self) -> usize {
        self.0.borrow().len()
    }

    #[inline]
    pub fn truncate(&mut self, len: usize) {
        self.0.get_mut().truncate(len);
    }

    #[inline]
    pub fn extend(&self, branches: &[BranchId]) {
        self.0.borrow_mut().extend_from_slice(branches);
    }

    /// Returns the branches after the first `len`, without duplicates.
    pub fn since(&self, len: usize) -> Box<[BranchId]> {
        if self.len() == len {
            return Box::default();
        }

        let mut branches = self.0.borrow()[len..].to_vec();
        cold_sort::sort(&mut branches);
        branches.dedup();
        branches.into()
    }
}

impl<'r> Machine<'r> {
    #[inline(never)]
    pub(super) fn eval_marked(&mut self, marked: &'r Marked) -> Eval<Value> {
        let taken = self.taken.len();
        let value = self.eval(&marked.body)?;

        if marked.is_disjunct && matches!(value, Value::Bool(false)) {
            self.taken.truncate(taken);
        } else {
            self.taken.extend(&marked.branches);
        }
        Ok(value)
    }

    #[inline(never)]
    pub(super) fn run_marked(
        &mut self,
        branch: BranchId,
        body: &'r Action,
        next: Continuation<'_, 'r>,
    ) -> Eval<bool> {
        let taken = self.taken.len();
        self.taken.extend(&[branch]);
        let more = self.run(body, next);
        self.taken.truncate(taken);
        more
    }
}
