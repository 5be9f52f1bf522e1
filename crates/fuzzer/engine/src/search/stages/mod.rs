//! The stages of a search. Each is one way to plan schedules, and works without the others.

mod continued;
mod controls;
mod missing_faults;
mod undecided;

use modelfuzz_core::schedule::{Choice, Rng};
use modelfuzz_core::search::Mix;

use super::archive::Archive;
use super::drawer::Drawer;
use super::plan::{Mode, Plan};
use super::share::Share;
use super::{Request, Statistics};
use crate::directed::Director;
use crate::failure::Failure;
use crate::runner::Runner;
use crate::totals::Totals;
pub(super) use continued::{Archived, Selected};
pub(super) use controls::Controls;
pub(super) use missing_faults::MissingFaults;
pub(super) use undecided::Shortener;
pub use undecided::Undecided;

/// A way to plan schedules. Stages take *turns* of one or more plans, which can then share a checkpoint.
pub(super) trait Stage {
    /// Returns whether the stage needs the next turn, whatever it has spent. No other stage runs once a search has ended.
    fn is_urgent(&self, _: &Context<'_>) -> bool {
        false
    }

    /// Plans the first schedule of a turn, unless the stage has nothing to do.
    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan>;

    /// Plans the next schedule of the turn, unless that is over.
    fn continue_turn(&mut self, _: &mut Context<'_>) -> Option<Plan> {
        None
    }

    /// Sees an execution, whichever stage has planned it.
    fn note(&mut self, _: &mut Ran<'_>) {}
}

/// Whose work a stage uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Payer {
    /// The work that guidance leaves.
    Blind,
    /// The guided [`Share`], in proportion to this weight.
    Guidance(u64),
    /// The stage serves the verdict, and runs only when it is urgent.
    Nobody,
}

/// What a stage may use for a plan.
pub(super) struct Context<'a> {
    pub request: Request<'a>,
    pub rng: Rng,
    pub runner: &'a Runner<'a>,
    pub totals: &'a mut Totals,
    pub statistics: Statistics,
    pub drawer: &'a mut Drawer,
    pub mix: &'a Mix,
    pub archive: &'a mut Archive,
    pub share: &'a mut Share,
    pub director: Option<&'a mut Director>,
}

/// An execution that has ended.
pub(super) struct Ran<'a> {
    pub choices: &'a [Choice],
    /// The failure or the undecided mismatch, if any.
    pub failure: Option<&'a Failure>,
    pub totals: &'a Totals,
    /// An undecided schedule that the user should get.
    pub undecided: &'a mut Option<Undecided>,
}

/// Draws schedules from scratch.
pub(super) struct New(pub Mode);

impl Stage for New {
    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        Some((cx.drawer).new_schedule(cx.mix, cx.request.limit, self.0, &mut cx.rng))
    }
}
