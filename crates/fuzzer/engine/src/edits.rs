//! Random edits of a schedule, for the minimiser and for the search's mutations.

use std::ops::Range;

use modelfuzz_core::node::NodeId;
use modelfuzz_core::schedule::fault::FaultTable;
use modelfuzz_core::schedule::{Choice, Configuration, LinkRef, Rng};

/// Edits the schedules of a cluster with this many nodes and these faults.
#[derive(Debug)]
#[expect(missing_docs, reason = "the fields are described above")]
pub struct Editor<'a> {
    pub nodes: u8,
    pub faults: FaultTable,
    pub rng: &'a mut Rng,
}

type Edit<'a> = fn(&mut Editor<'a>, &mut Vec<Choice>, Range<usize>);

#[expect(clippy::ptr_arg, reason = "all edits have the same type")]
impl<'a> Editor<'a> {
    /// The edits, with their weights.
    const EDITS: [(u32, Edit<'a>); 9] = [
        (6, Self::delete),
        (2, Self::delete_kind),
        (4, Self::shift),
        (4, Self::recount),
        (2, Self::exchange),
        (2, Self::copy),
        (2, Self::swap_roles),
        (2, Self::redirect),
        (2, Self::flood),
    ];

    /// The search's edits. Swapping two choices is the mutation in the ModelFuzz paper, and dropping the end gives
    /// libFuzzer a shorter input with the same features.
    const MUTATIONS: [(u32, Edit<'a>); 3] =
        [(3, Self::swap), (1, Self::shift), (2, Self::drop_end)];

    /// Applies a few edits. Later choices may lose their effect, so even a longer result is worth a try.
    pub fn edit(&mut self, choices: &[Choice]) -> Vec<Choice> {
        let (mut configuration, rest) = split_configuration(choices);
        if self.rng.percent(10) {
            configuration = configuration.and_then(|it| self.rng.pick(&it.simpler()).copied());
        }
        self.apply(&Self::EDITS, configuration, rest)
    }

    /// Reorders or drops some choices. The result has no choice that the search could not have drawn.
    pub(crate) fn mutate(&mut self, choices: &[Choice]) -> Vec<Choice> {
        let (configuration, rest) = split_configuration(choices);
        self.apply(&Self::MUTATIONS, configuration, rest)
    }

    fn apply(
        &mut self,
        edits: &[(u32, Edit<'a>)],
        configuration: Option<Configuration>,
        choices: &[Choice],
    ) -> Vec<Choice> {
        let mut edited = choices.to_vec();
        for _ in 0..self.rng.within(1, 3) {
            if edited.is_empty() {
                break;
            }
            let start = self.rng.below(edited.len());
            let length = 1 + self.rng.below(edited.len() - start) / (1 << self.rng.below(7));

            let weights = edits.iter().map(|(weight, _)| *weight);
            let (_, edit) = edits[self.rng.weighted(weights).expect("there are edits")];
            edit(self, &mut edited, start..start + length);
        }

        edited.splice(..0, configuration.map(Choice::Configure));
        edited
    }

    fn delete(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        choices.drain(part);
    }

    /// Deletes as many choices from the end as the part has, but not all.
    fn drop_end(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        choices.truncate((choices.len() - part.len()).max(1));
    }

    /// Deletes the choices that are of the same kind as the first.
    fn delete_kind(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let kind = choices[part.start].kind();
        choices
            .extract_if(part, |it| it.kind() == kind)
            .for_each(drop);
    }

    /// Swaps the part's first choice with the one after the part.
    fn swap(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let other = part.end % choices.len();
        choices.swap(part.start, other);
    }

    /// Moves the part, usually not far.
    fn shift(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let moved = Vec::from_iter(choices.drain(part.clone()));
        let distance = 1 + self.rng.below(choices.len() + 1) / (1 << self.rng.below(4));
        let to = if self.rng.percent(50) {
            part.start.saturating_sub(distance)
        } else {
            choices.len().min(part.start + distance)
        };
        choices.splice(to..to, moved);
    }

    /// Gives the choices another count, because one delivery or call can do the work of several.
    fn recount(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let new = Choice::MAX_COUNT.min(self.rng.within(1, 12) as u8);
        for choice in &mut choices[part] {
            match choice {
                // Calls with a number cannot repeat.
                Choice::Call { call, .. } => (call.count, call.number) = (new, 0),
                Choice::Redeliver { age, .. } => *age = new,
                other => other.count_mut().into_iter().for_each(|it| *it = new),
            }
        }
    }

    /// Replaces the part with requests and their replies.
    fn exchange(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let link = self.link();
        let trip = [link, LinkRef::between(link.to, link.from)].map(everything_on);
        let length = self.rng.within(1, 2 * part.len().min(2));
        choices.splice(part, trip.into_iter().cycle().take(length));
    }

    /// Replaces the part with one of the schedule's choices.
    fn copy(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let copy = choices[self.rng.below(choices.len())];
        choices.splice(part, [copy]);
    }

    /// Deletes the part, and swaps two nodes before it. If the part has passed a role from one to the other,
    /// the second now has that role from the start.
    fn swap_roles(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let link = self.link();
        for choice in &mut choices[..part.start] {
            *choice = self.faults.swap_nodes(*choice, [link.from.0, link.to.0]);
        }
        choices.drain(part);
    }

    /// Swaps two nodes within the part.
    fn redirect(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        let link = self.link();
        for choice in &mut choices[part] {
            *choice = self.faults.swap_nodes(*choice, [link.from.0, link.to.0]);
        }
    }

    /// Deletes the first choice, and lets the other deliveries take whatever it has left behind.
    fn flood(&mut self, choices: &mut Vec<Choice>, part: Range<usize>) {
        for choice in &mut choices[part.start..] {
            if let Choice::Deliver { link, .. } = choice {
                *choice = everything_on(*link);
            }
        }
        choices.drain(part);
    }

    /// Draws a link between two nodes, unless there is only one.
    fn link(&mut self) -> LinkRef {
        let nodes = usize::from(self.nodes);
        let from = self.rng.below(nodes);
        let to = (from + self.rng.within(1, (nodes - 1).max(1))) % nodes;
        LinkRef::between(NodeId(from as u8), NodeId(to as u8))
    }
}

/// A configuration only has an effect as the first choice, so no edit moves it.
fn split_configuration(choices: &[Choice]) -> (Option<Configuration>, &[Choice]) {
    match choices {
        [Choice::Configure(first), rest @ ..] => (Some(*first), rest),
        _ => (None, choices),
    }
}

fn everything_on(link: LinkRef) -> Choice {
    Choice::Deliver {
        link,
        count: Choice::MAX_COUNT,
    }
}
