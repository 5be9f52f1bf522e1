//! Passes a call's arguments to its request action.
//!
//! An argument goes to the choice that has its name. The infinite sets take the other arguments. If there are more
//! of those, small sets take them too, because the code could otherwise use any element instead.

use std::rc::Rc;

use modelfuzz_core::operation::Request;
use modelfuzz_core::state::Trigger;
use modelfuzz_core::trace::Value;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Word;
use modelfuzz_tla::value::Value as Tla;

use super::Flaw;
use super::actions::Action;
use super::focus::Effort;
use super::open_sets::is_small;
use super::search::Search;

impl Search<'_, '_> {
    /// Returns whether the report is that of a call whose operation has no request action.
    pub(super) fn is_undeclared_call(&self) -> bool {
        let mut declared = self.context.matcher.settings.request_actions.iter();
        matches!(&self.goal.report.trigger, Trigger::Called(call)
            if declared.all(|(operation, _)| *operation != call.name()))
    }

    /// Returns the part of each of an action's constant sets that a call lets it choose from.
    pub(super) fn subsets_for_call(
        &mut self,
        action: &Action,
        call: &Request,
    ) -> Result<Vec<Word>, EvalError> {
        let footprint = &action.disjunct.footprint;
        let is_named = |at: usize, name: &str| {
            footprint.open_values[at]
                .names
                .iter()
                .any(|it| **it == *name)
        };
        let sets = 0..footprint.open_sets.len();

        let arguments = call.arguments.iter();
        let unnamed = arguments.filter(|(name, _)| !sets.clone().any(|at| is_named(at, name)));
        let unnamed = Vec::from_iter(unnamed.map(|(_, value)| value));

        // Nodes may be numbers too.
        let own = footprint.own_entries(self.goal.reported.locality.per_node);
        let argument = |name: &Rc<str>| {
            let found = call.arguments.iter().find(|(other, _)| **other == **name);
            found.map(|(_, value)| value)
        };

        let mut subsets = Vec::new();
        let (mut infinite, mut small) = (0, Vec::new());
        for (at, set) in footprint.open_sets.iter().enumerate() {
            let names = footprint.open_values[at].names.iter();
            let named = Vec::from_iter(names.filter_map(argument));

            let elements = match named[..] {
                [] if own.is_some_and(|own| own.open_set == Some(at)) => Vec::new(),
                [] => self.elements_among(action, set, &unnamed),
                [value] => self.elements_among(action, set, &[value]),
                // The names form a tuple.
                _ => {
                    let tuple = Value::Seq(named.iter().copied().cloned().collect());
                    self.elements_among(action, set, &[&tuple])
                }
            };

            if !named.is_empty() {
                subsets.push(Tla::set(elements));
            } else if elements.is_empty() {
                subsets.push(self.without_argument(action, set, call)?);
            } else if is_small(action, set) {
                subsets.push(set.clone());
                small.push((at, elements));
            } else {
                infinite += 1;
                subsets.push(Tla::set(elements));
            }
        }

        match unnamed.len().checked_sub(infinite) {
            Some(0) => {}
            Some(surplus) if small.len() <= surplus => {
                for (at, elements) in small {
                    subsets[at] = Tla::set(elements);
                }
            }
            _ => self.context.matcher.flaw.set(Some(Flaw::AmbiguousArgument)),
        }

        let subsets = subsets.iter();
        Ok(subsets.map(|it| self.context.evaluator.add(it)).collect())
    }

    /// Returns what an action may choose from a set that has none of the arguments. That is usually the call's
    /// number, but the node may also choose a value itself, such as a ballot.
    fn without_argument(
        &mut self,
        action: &Action,
        set: &Tla,
        call: &Request,
    ) -> Result<Tla, EvalError> {
        if is_small(action, set) {
            return Ok(set.clone());
        }

        let mut elements = vec![Tla::Int(call.number() as i64)];
        if self.effort == Effort::Thorough {
            elements.extend(self.reported_values(action)?);
        }
        elements.retain(|it| set.has_element(it));
        Ok(Tla::set(elements))
    }

    /// Returns the elements of a set that occur in some arguments.
    fn elements_among(&mut self, action: &Action, set: &Tla, arguments: &[&Value]) -> Vec<Tla> {
        let mut elements = self.parts_of(arguments.iter().copied());
        elements.retain(|it| set.has_element(it));

        // A string may stand for a model value, and a list for a set.
        if elements.is_empty() && is_small(action, set) {
            for element in set.enumerate(usize::MAX).iter().flat_map(|it| it.iter()) {
                let word = self.context.evaluator.add(element);
                let comparer = self.context.comparer();
                if arguments.iter().any(|it| comparer.matches(it, word)) {
                    elements.push(element.clone());
                }
            }
        }
        elements
    }
}
