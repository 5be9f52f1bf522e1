//! Removes messages from a state.

use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, Kind, StateRef, Word};
use modelfuzz_tla::value::{Set, Value};
use smallvec::SmallVec;

use super::{Cursor, Keep, Network};
use crate::matching::Context;

impl Network {
    /// Returns a state with only the messages to `keep`. A slot then has its initial content.
    pub fn restrict(
        self,
        context: &mut Context<'_>,
        mut state: StateRef,
        keep: &Keep<'_>,
    ) -> StateRef {
        for cursor in self.cursors() {
            let variable = cursor.layout.variable();
            let values = [state, context.initial].map(|it| context.evaluator.values(it)[variable]);
            let kept = self.restrict_part(context, values, cursor, keep);
            if kept != values[0] {
                state = context.evaluator.with_value(state, variable, kept);
            }
        }
        state
    }

    fn restrict_part(
        self,
        context: &mut Context<'_>,
        [mut whole, initial]: [Word; 2],
        cursor: Cursor,
        keep: &Keep<'_>,
    ) -> Word {
        if cursor.is_container() {
            return self.restrict_container(context.evaluator, [whole, initial], cursor, keep);
        }

        for at in 0..context.evaluator.parts(whole).len() {
            let part = context.evaluator.parts(whole)[at];
            if context.evaluator.parts(part).is_empty() && !self.has_slots {
                continue;
            }

            let initial = *context.evaluator.parts(initial).get(at).unwrap_or(&part);
            let inner = cursor.enter(context.comparer(), context.evaluator.key(whole, at));
            let kept = self.restrict_part(context, [part, initial], inner, keep);
            whole =
                (context.evaluator.with_part(whole, at, kept)).expect("the value has not grown");
        }
        whole
    }

    fn restrict_container(
        self,
        evaluator: &mut FastEvaluator,
        [whole, initial]: [Word; 2],
        cursor: Cursor,
        keep: &Keep<'_>,
    ) -> Word {
        let is_kept = |content: &Word| {
            keep.contents_at(cursor)
                .any(|it| evaluator.same(it, *content))
        };
        if self.has_slots {
            return if is_kept(&whole) { whole } else { initial };
        }

        let (kind, parts) = (evaluator.kind(whole), evaluator.parts(whole));
        if kind == Kind::Set {
            // A set may hold every message that was ever sent, and few of them stay.
            let has = |it: &Word| {
                parts
                    .binary_search_by(|part| evaluator.order(*part, *it))
                    .is_ok()
            };
            let kept = SmallVec::<Word, 8>::from_iter(keep.contents_at(cursor).filter(has));
            return evaluator.add_set(&kept).expect("the value has not grown");
        }
        if kind == Kind::Seq {
            let kept = SmallVec::<Word, 8>::from_iter(parts.iter().copied().filter(is_kept));
            return evaluator.add_seq(&kept).expect("the value has not grown");
        }

        let bag = (0..parts.len()).map(|at| (evaluator.key(whole, at), parts[at]));
        let kept = bag.filter(|(message, _)| is_kept(message));
        let mut entries =
            Vec::from_iter(kept.map(|(key, count)| (evaluator.value(key), evaluator.value(count))));
        cold_sort::sort(&mut entries);
        let (keys, counts): (Vec<_>, Vec<_>) = entries.into_iter().unzip();
        evaluator.add(&Value::function(Set::new(keys), counts))
    }
}
