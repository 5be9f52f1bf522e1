//! Lists the passes that suit a failure. Until they have a record, they run in this order.

use modelfuzz_core::Runtime;

use super::candidates::Stop;
use super::exchanges::{DeleteInputs, JoinExchanges};
use super::groups::{self, DeleteGroups};
use super::pairs::{self, Pairs};
use super::routes::{DeleteByIdentity, SearchAgain, ShrinkExchanges};
use super::runs::DeleteRuns;
use super::scheduler::Pass;
use super::shrinker::Shrinker;
use super::simplify::Simplify;
use super::walk::Walk;

/// A schedule with this many choices is quicker to read than to improve.
const SHORT_ENOUGH: usize = 8;

/// The same limit over TCP, where an execution starts servers and protocol stacks, and takes far longer than its
/// work suggests.
const SHORT_ENOUGH_OVER_TCP: usize = 16;

/// Lists the passes that only delete, merge and simplify choices, and end in a local minimum.
pub(super) fn systematic(has_exchanges: bool) -> Vec<Box<dyn Pass>> {
    let mut passes: Vec<Box<dyn Pass>> = Vec::new();
    if has_exchanges {
        passes.push(Box::new(DeleteInputs::default()));
        passes.push(Box::new(JoinExchanges::default()));
    }

    passes.push(Box::new(DeleteRuns::default()));
    for groups in [groups::nodes, groups::kinds, groups::links] {
        passes.push(Box::new(DeleteGroups::new(groups)));
    }
    for edit in [pairs::merge, pairs::raise_count, pairs::delete] {
        passes.push(Box::new(Pairs::new(edit)));
    }
    passes.push(Box::new(Simplify::default()));
    passes
}

/// Lists the passes for the best schedule.
pub(super) fn all(shrinker: &Shrinker<'_, '_, '_, '_>) -> Vec<Box<dyn Pass>> {
    let mut passes = systematic(shrinker.uses_tcp);
    if !can_escape(shrinker) {
        return passes;
    }

    // Over TCP, the best schedule has exchanges itself.
    if !shrinker.uses_tcp {
        passes.insert(0, escape(ShrinkExchanges::default()));
    }
    passes.push(escape(Walk::default()));

    // A route would include the stable phase's choices, and only a few schedules of a search have that phase.
    if !shrinker.omits_stable_choices {
        passes.push(escape(DeleteByIdentity::default()));
    }
    if !shrinker.has_stable_phase() {
        passes.push(escape(SearchAgain::default()));
    }
    passes
}

/// Returns whether executions are cheap enough for escapes, which take thousands of them.
fn can_escape(shrinker: &Shrinker<'_, '_, '_, '_>) -> bool {
    let minimizer = &shrinker.candidates.minimizer;
    minimizer.runner.target().description().runtime != Runtime::Processes
        && minimizer.executor.is_none()
}

fn escape(pass: impl Pass + 'static) -> Box<dyn Pass> {
    Box::new(Escape(Some(Box::new(pass))))
}

/// A pass that makes new choices, to get out of a local minimum. It is dropped after an error.
struct Escape(Option<Box<dyn Pass>>);

impl Pass for Escape {
    fn copy(&self) -> Option<Box<dyn Pass>> {
        Some(Box::new(Escape(self.0.as_ref()?.copy())))
    }

    fn step(&mut self, shrinker: &mut Shrinker<'_, '_, '_, '_>) -> Result<bool, Stop> {
        let short_enough = if shrinker.uses_tcp {
            SHORT_ENOUGH_OVER_TCP
        } else {
            SHORT_ENOUGH
        };

        // Only a few systems may leak, and the other passes need those.
        let has_leaked = shrinker.candidates.minimizer.runner.has_leaked();
        let is_wanted = shrinker.best.len() > short_enough && !has_leaked;
        let Some(pass) = self.0.as_mut().filter(|_| is_wanted) else {
            return Ok(false);
        };

        // A new schedule may reach a part of the system that cannot be simulated.
        match pass.step(shrinker) {
            Err(Stop::Error(_)) => {
                self.0 = None;
                Ok(false)
            }
            other => other,
        }
    }
}
