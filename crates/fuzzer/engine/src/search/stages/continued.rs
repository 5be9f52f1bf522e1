//! The stages that continue earlier schedules: the archive's prefixes, and the inputs that libFuzzer selects.

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::Choice;

use super::{Context, Mode, Plan, Ran, Stage};
use crate::edits::Editor;

/// The percentage of libFuzzer's inputs that are mutated. The others are continued.
const MUTATION_PERCENT: u8 = 50;

/// The tails that follow one prefix, and share its cost.
#[derive(Default)]
struct Tails {
    prefix: Vec<Choice>,
    /// The node with the prefix's rarest feature.
    focus: Option<NodeId>,
    planned: usize,
}

impl Tails {
    fn new(prefix: &[Choice]) -> Tails {
        Tails {
            prefix: prefix.to_vec(),
            ..Tails::default()
        }
    }

    fn next(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        if self.prefix.is_empty() || self.planned == cx.mix.tails_per_prefix {
            return None;
        }

        self.planned += 1;
        Some(Plan {
            focus: self.focus,
            ..(cx.drawer).tail(&self.prefix, cx.mix, cx.request.limit, &mut cx.rng)
        })
    }
}

/// Continues the cheapest prefix of a rare feature.
#[derive(Default)]
pub struct Archived(Tails);

impl Stage for Archived {
    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        self.0 = Tails::new(cx.archive.pick()?);
        self.0.focus = cx.archive.picked_node();
        self.continue_turn(cx)
    }

    fn continue_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        self.0.next(cx)
    }

    /// Some checks come only at the end, so a prefix may doom all its tails to a known failure.
    fn note(&mut self, ran: &mut Ran<'_>) {
        if ran.failure.is_some() {
            self.0 = Tails::default();
        }
    }
}

/// Continues or mutates the input that libFuzzer has selected.
#[derive(Default)]
pub struct Selected(Tails);

impl Stage for Selected {
    /// libFuzzer starts half of a mature search's schedules. With edges, it starts a quarter of a young one's, because the
    /// search cannot see the records that they set.
    fn is_urgent(&self, cx: &Context<'_>) -> bool {
        let (selected, planned) = (cx.statistics.selected, cx.statistics.planned);
        if cx.share.is_mature() {
            2 * selected < planned + cx.mix.tails_per_prefix as u64
        } else {
            cx.request.has_edges && 4 * selected < planned
        }
    }

    fn begin_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        let input = &cx.request.input[..cx.request.input.len().min(cx.request.limit)];
        if input.is_empty() {
            return None;
        }

        if !cx.rng.percent(MUTATION_PERCENT) {
            // libFuzzer shortens an input down to its last rare feature, so a late cut is the better guess.
            let cuts = [(); 2].map(|()| cx.rng.within(1, input.len()));
            self.0 = Tails::new(&input[..cuts[0].max(cuts[1])]);
            return self.continue_turn(cx);
        }

        self.0 = Tails::default();
        let execution = cx.runner.execution();
        let mut editor = Editor {
            nodes: cx.runner.nodes_for(input),
            faults: execution.text_format().faults,
            rng: &mut cx.rng,
        };
        Some(Plan {
            is_selected: true,
            ..Plan::fixed(editor.mutate(input), Mode::Features)
        })
    }

    fn continue_turn(&mut self, cx: &mut Context<'_>) -> Option<Plan> {
        Some(Plan {
            is_selected: true,
            ..self.0.next(cx)?
        })
    }
}
