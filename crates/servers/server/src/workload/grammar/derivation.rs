//! Derivations: the decisions that turn a grammar into one request.
//!
//! A derivation is stored as a number, using range asymmetric numeral systems (Duda, 2013). This is
//! a mixed-radix number with weights: a likely decision takes a fraction of a bit, so an object with
//! dozens of rarely used fields still fits into a choice. Once the number is used up, every further
//! decision takes its first option.

use modelfuzz_core::operation::OptionalPart;

use super::Requests;
use super::rules::{Group, Piece};

/// One use of a group's alternative.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item {
    alternative: usize,
    /// The items of each group within the alternative.
    nested: Vec<Vec<Item>>,
}

/// A choice between two or more options.
#[derive(Clone, Copy, Debug)]
pub(super) struct Decision<'a> {
    /// A number that is the same wherever this decision is made.
    pub id: usize,
    /// Whether the options are numbers of repetitions rather than alternatives.
    pub is_count: bool,
    pub weights: &'a [u32],
}

impl Decision<'_> {
    /// Describes an option, if the decision is about an optional part.
    pub(super) fn optional_part(&self, option: usize) -> Option<OptionalPart> {
        let is_optional = self.is_count && self.weights.len() == 2;
        is_optional.then_some(OptionalPart {
            id: self.id,
            is_included: option == 1,
        })
    }

    /// Removes this decision from a derivation's number, and returns its option.
    pub(super) fn take_from(&self, number: &mut u128) -> usize {
        let weights = self.weights;
        let (quotient, mut slot) = (*number / total(weights), *number % total(weights));

        let mut option = 0;
        while slot >= weights[option].into() {
            slot -= u128::from(weights[option]);
            option += 1;
        }
        *number = quotient * u128::from(weights[option]) + slot;
        option
    }
}

/// Returns the sum of some weights.
fn total(weights: &[u32]) -> u128 {
    weights.iter().copied().map(u128::from).sum()
}

impl Requests {
    /// Derives the items of a group. `decide` returns the position of an option.
    pub(super) fn expand(
        &self,
        group: &Group,
        decide: &mut dyn FnMut(Decision<'_>) -> usize,
    ) -> Vec<Item> {
        let ask = |is_count: bool, decide: &mut dyn FnMut(Decision<'_>) -> usize| {
            let weights = if is_count {
                &group.counts
            } else {
                &group.weights
            };
            if weights.len() == 1 {
                return 0;
            }

            let id = 2 * group.id + usize::from(is_count);
            decide(Decision {
                id,
                is_count,
                weights,
            })
        };

        let mut items = Vec::new();
        for _ in 0..group.min + ask(true, decide) {
            let alternative = ask(false, decide);
            items.push(self.item(group, alternative, decide));
        }
        items
    }

    fn item(
        &self,
        group: &Group,
        alternative: usize,
        decide: &mut dyn FnMut(Decision<'_>) -> usize,
    ) -> Item {
        let groups = self.groups_in(group, alternative);
        Item {
            alternative,
            nested: groups.map(|inner| self.expand(inner, decide)).collect(),
        }
    }

    fn groups_in<'a>(
        &'a self,
        group: &'a Group,
        alternative: usize,
    ) -> impl Iterator<Item = &'a Group> {
        let pieces = group.alternatives[alternative].iter();
        pieces.filter_map(|piece| self.rules.group_of(piece))
    }

    pub(super) fn decode(&self, mut number: u128) -> Vec<Item> {
        self.expand(&self.root, &mut |decision| decision.take_from(&mut number))
    }

    /// Returns `None` if the number would not fit into a call.
    pub(super) fn encode(&self, items: &[Item]) -> Option<u128> {
        let mut decisions = Vec::new();
        self.list_decisions(&self.root, items, &mut decisions);

        let mut number = 0;
        for (weights, option) in decisions.into_iter().rev() {
            let weight = u128::from(weights[option]);
            number = number / weight * total(weights) + total(&weights[..option]) + number % weight;
            if number >= self.limit {
                return None;
            }
        }
        Some(number)
    }

    /// Appends the weights and the chosen option of each decision.
    fn list_decisions<'a>(
        &'a self,
        group: &'a Group,
        items: &[Item],
        decisions: &mut Vec<(&'a [u32], usize)>,
    ) {
        decisions.push((&group.counts, items.len() - group.min));
        for item in items {
            decisions.push((&group.weights, item.alternative));
            for (inner, nested) in self.groups_in(group, item.alternative).zip(&item.nested) {
                self.list_decisions(inner, nested, decisions);
            }
        }
    }

    pub(super) fn render(&self, items: &[Item]) -> String {
        let mut text = String::new();
        self.write(&self.root, items, &mut text);
        tidy(&text)
    }

    fn write(&self, group: &Group, items: &[Item], text: &mut String) {
        for item in items {
            let mut nested = item.nested.iter();
            for piece in &group.alternatives[item.alternative] {
                if let Piece::Text(part) = piece {
                    *text += part;
                } else if let Some(inner) = self.rules.group_of(piece) {
                    self.write(inner, nested.next().expect("each group has items"), text);
                }
            }
        }
    }

    /// Lists the derivations of a group in which one item is omitted or simpler.
    pub(super) fn shrink(&self, group: &Group, items: &[Item]) -> Vec<Vec<Item>> {
        let mut candidates = Vec::new();
        for (index, item) in items.iter().enumerate() {
            if items.len() > group.min {
                candidates.push([&items[..index], &items[index + 1..]].concat());
            }

            let earlier = 0..item.alternative;
            let mut others =
                Vec::from_iter(earlier.map(|other| self.item(group, other, &mut |_| 0)));
            for (position, inner) in self.groups_in(group, item.alternative).enumerate() {
                for nested in self.shrink(inner, &item.nested[position]) {
                    let mut other = item.clone();
                    other.nested[position] = nested;
                    others.push(other);
                }
            }

            for other in others {
                candidates.push([&items[..index], &[other], &items[index + 1..]].concat());
            }
        }
        candidates
    }
}

/// Returns whether a comma before this text would dangle, as in `[1, 2,]`.
pub(super) fn closes_list(text: &str) -> bool {
    text.trim_start_matches([' ', ','])
        .starts_with([')', ']', '}'])
}

/// Removes what omitted parts leave behind: dangling commas and extra spaces.
pub(super) fn tidy(text: &str) -> String {
    let mut lines = Vec::new();
    for line in text.split('\n') {
        let mut kept = String::new();
        for (index, character) in line.char_indices() {
            if character != ',' || !closes_list(&line[index..]) {
                kept.push(character);
            }
        }

        let words = kept.split(' ').filter(|word| !word.is_empty());
        lines.push(Vec::from_iter(words).join(" "));
    }
    lines.join("\n")
}
