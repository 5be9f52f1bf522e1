//! Explains a report with at most one step, in a spec without a message variable.
//!
//! That covers most reports, and needs none of a search's bookkeeping. The result depends only on the
//! execution so far, so the same schedule has the same steps in every process.

use modelfuzz_core::state::Trigger;
use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::StateRef;

use super::Context;
use super::arguments::Arguments;
use super::goal::Goal;
use super::history::{History, Path};

impl Goal<'_> {
    /// Returns a path to the report, or `None` if it takes a search to find one.
    pub(super) fn direct_path(
        &self,
        context: &mut Context<'_>,
        history: &History,
    ) -> Result<Option<Path>, EvalError> {
        let ([source], Some(actor), None) = (&history.belief.states[..], self.actor, self.fault)
        else {
            return Ok(None);
        };
        let (matcher, before) = (context.matcher, source.checked.state);
        if matcher.network.is_some()
            || !self.hints.is_empty()
            || self.report.trigger == Trigger::Unknown
        {
            return Ok(None);
        }

        let mut path = Path::from(source);
        let Some(wanted) = self.first_difference(context, before)? else {
            return Ok(Some(path));
        };

        let size = context.evaluator.size();

        // Without a message, a node most likely takes an action that reads only its own state, and vice versa.
        let (locality, is_local) = (&self.reported.locality, self.report.trigger.is_local());
        let all = matcher.actions.iter().enumerate();
        let is_likely = |(number, _): &(usize, _)| locality.reads_others[*number] != is_local;
        let actions = all
            .clone()
            .filter(is_likely)
            .chain(all.filter(|it| !is_likely(it)));

        for (number, action) in actions {
            let is_plain = action.fault.is_none()
                && action.operations.is_empty()
                && action.disjunct.footprint.open_sets.is_empty();
            if !is_plain || action.writes & wanted == 0 {
                continue;
            }

            let mut arguments = Arguments::new(matcher, action, matcher.words.any);
            if let Some(parameter) = locality.own_parameters[number] {
                arguments.pin(parameter, matcher.words.nodes[actor.index()]);
            }

            for after in context.step(action.disjunct.id, before, &arguments.0)? {
                if self.first_difference(context, after)?.is_none()
                    && self
                        .changed_lock(context, &history.entries, before, after)?
                        .is_none()
                {
                    path.steps.push((action.name.clone(), after));
                    return Ok(Some(path));
                }
            }
            context.evaluator.truncate(size);
        }
        Ok(None)
    }

    /// Returns the variables behind the first field that does not match a state.
    fn first_difference(
        &self,
        context: &mut Context<'_>,
        state: StateRef,
    ) -> Result<Option<u64>, EvalError> {
        for (part, value) in &self.fields {
            if !context.read(part, state, |comparer, word| comparer.matches(value, word))? {
                return Ok(Some(part.reads));
            }
        }
        Ok(None)
    }
}
