//! Probabilistic concurrency testing (Burckhardt, Kothari, Musuvathi and Nagarakatte, ASPLOS 2010).
//!
//! The links take the place of threads. The link with the highest priority delivers its next message.
//! PCT has no faults or clients, so these choices come from a random schedule.

use modelfuzz_core::schedule::{Choice, ChoiceKind, Configuration, LinkRef, Rng};
use modelfuzz_core::system::{PendingLinks, System};
use modelfuzz_core::trace::Trace;

/// The bug depth, in ordering constraints. Priorities change `DEPTH - 1` times.
const DEPTH: usize = 3;

/// Runs a random schedule without checks, and replaces the link of each delivery.
pub fn choose_links(system: &mut dyn System, choices: &mut [Choice], rng: &mut Rng) {
    let nodes = usize::from(system.nodes());
    let slot = |link: LinkRef| link.from.index() * nodes + link.to.index();
    let mut priorities = Vec::from_iter((0..nodes * nodes).map(|_| i64::from(rng.bits())));
    let changes: [usize; DEPTH - 1] = std::array::from_fn(|_| rng.below(choices.len()));
    let mut is_change_due = false;

    let mut trace = Trace::new();
    let mut pending = PendingLinks::default();
    system.reset_to(Configuration::of(choices), &mut trace);

    for (index, choice) in choices.iter_mut().enumerate() {
        is_change_due |= changes.contains(&index);

        if choice.kind() == ChoiceKind::Deliver {
            let links = pending.read(system).iter();
            let links = links.map(|link| LinkRef::between(link.from, link.to));

            if let Some(first) = links.max_by_key(|link| priorities[slot(*link)]) {
                *choice.link_mut().expect("a delivery has a link") = first;

                if std::mem::take(&mut is_change_due) {
                    priorities[slot(first)] = -1 - index as i64;
                }
            }
        }

        system.apply(*choice, &mut trace);
        trace.clear();
    }
}
