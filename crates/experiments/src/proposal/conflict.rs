//! Explains why an action forbids the events that have its name.

use modelfuzz_tla::State;

use crate::actions::Actions;
use crate::candidates::candidates_by_type;
use crate::recording::{EventId, EventKind, Recording};

/// The maximum number of forbidden events with which other actions are tried.
const MAX_TRIED: usize = 8;

/// The reason why events may not represent the action of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameConflict {
    /// The first event that the action forbids.
    pub first: String,
    /// The action that allows most of the forbidden events.
    pub better_action: Option<BetterAction>,
}

/// An action that allows events which the action of the same name forbids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BetterAction {
    /// The action as TLA+.
    pub action: String,
    /// The number of forbidden events that were tried.
    pub tried: usize,
    /// The number of these events that the action allows.
    pub allowed: usize,
}

impl NameConflict {
    /// Describes the forbidden events of a kind, if there are any.
    pub(super) fn find(
        actions: &mut Actions,
        recording: &Recording,
        kind: &EventKind,
        forbidden: &[(EventId, Vec<State>)],
    ) -> Option<NameConflict> {
        let (first, _) = forbidden.first()?;

        Some(NameConflict {
            first: recording.event(*first).to_string(),
            better_action: find_better_action(actions, recording, kind, forbidden),
        })
    }
}

fn find_better_action(
    actions: &mut Actions,
    recording: &Recording,
    kind: &EventKind,
    forbidden: &[(EventId, Vec<State>)],
) -> Option<BetterAction> {
    let mut samples = Vec::new();
    for (event, states) in forbidden.iter().take(MAX_TRIED) {
        let states = actions.session.intern(states.clone());
        samples.push((recording.event(*event), states));
    }

    // The first of equal candidates wins, so the best names come first.
    let mut candidates = candidates_by_type(actions, recording, kind);
    candidates.sort_by(|a, b| b.prior.total_cmp(&a.prior));

    let mut best = None;
    let mut most_allowed = 0;
    for candidate in candidates {
        let mut allowed = 0;
        for (event, states) in &samples {
            if let Some(args) = candidate.args(&actions.session, event, kind)
                && actions.is_enabled(candidate.form, &args, states)
            {
                allowed += 1;
            }
        }

        if allowed > most_allowed {
            best = Some(candidate);
            most_allowed = allowed;
        }
    }

    Some(BetterAction {
        action: best?.render(actions, kind),
        tried: samples.len(),
        allowed: most_allowed,
    })
}
