//! Schedulers generate the choices in new schedules.
//!
//! A [`Scheduler`] makes one choice at a time, so it can base each choice on the current state of
//! the system. The [`Factory`] creates a target's schedulers from its
//! [search policy](modelfuzz_core::Target::search_policy), or else from the [`DefaultPolicy`].

mod allowed;
mod arguments;
mod calls;
mod factory;
mod kinds;
pub mod macros;
mod policy;
mod random;
mod rounds;
mod sessions;
mod swarm;
#[cfg(test)]
pub(crate) mod toy;

pub use calls::{Calls, Steering};
pub use factory::Factory;
pub use kinds::Kinds;
pub use modelfuzz_core::search::{Effect, Scheduler};
pub use policy::DefaultPolicy;
pub use random::Random;
pub use swarm::Swarm;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::{Fault, FaultTable};
use modelfuzz_core::schedule::{Choice, NodeRef, Rng};
use modelfuzz_core::system::Applied;

/// Picks a value at random.
pub fn one_of<T: Copy, const N: usize>(values: [T; N], rng: &mut Rng) -> T {
    values[rng.below(N)]
}

/// Draws the operands with which a fault hits a node.
pub(crate) fn aim_fault(
    mut fault: Fault,
    table: FaultTable,
    node: NodeId,
    rng: &mut Rng,
) -> Choice {
    fault.node = NodeRef::to(node);
    fault.number = rng.within(1, Choice::MAX_COUNT.into()) as i16;

    // Such a fault is a faulty node's message, and the node receives it.
    if table.0[usize::from(fault.kind)].has_bytes {
        (fault.node, fault.number) = (NodeRef(rng.byte()), node.0.into());
        fault.bytes.fill_with(|| rng.byte());
    }
    Choice::Fault(fault)
}

/// The maximum number of attempts to find an effective choice. About half of all random choices do
/// nothing, such as a restart when no node is down.
const MAX_ATTEMPTS: usize = 10;

/// Calls `attempt`, which makes and applies one choice, until a choice has an effect or
/// [`MAX_ATTEMPTS`] choices had none. Returns the last choice.
pub(crate) fn choose_effective(
    scheduler: &mut dyn Scheduler,
    mut attempt: impl FnMut(&mut dyn Scheduler) -> (Choice, Applied),
) -> (Choice, Applied) {
    let mut last = attempt(scheduler);
    for _ in 1..MAX_ATTEMPTS {
        if last.1 != Applied::Skipped {
            break;
        }
        scheduler.observe(Effect::Skipped);
        last = attempt(scheduler);
    }
    last
}

#[cfg(test)]
mod tests {
    use modelfuzz_core::system::System;
    use modelfuzz_core::trace::Trace;

    use super::*;
    use toy::Relay;

    #[test]
    fn choices_with_no_effect_are_omitted() {
        let mut scheduler = Random::with_macros(10);
        let mut system = Relay::new(3);
        let mut trace = Trace::new();

        let mut skipped = 0;
        for seed in 0..20 {
            let rng = &mut Rng::new(seed);
            scheduler.begin(60, None, rng);
            system.reset(&mut trace);

            for _ in 0..60 {
                let (_, applied) = choose_effective(&mut scheduler, |scheduler| {
                    let choice = scheduler.next(&system, rng);
                    (choice, system.apply(choice, &mut trace))
                });
                skipped += usize::from(applied == Applied::Skipped);
            }
        }

        assert!(
            skipped < 1200 / 20,
            "{skipped} of 1200: only after ten attempts without an effect"
        );
    }
}
