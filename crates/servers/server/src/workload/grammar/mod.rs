//! Request grammars: alternatives, optional parts, repetition and values from earlier replies.
//!
//! ```toml
//! [grammar]
//! field = ["a", "b"]
//!
//! [operations]
//! hexpire = "HEXPIRE {key} {(1|600)} {(NX|XX)?} FIELDS 1 {field}"
//! ```
//!
//! A [`derivation`] records which way each decision went, and fits into a schedule's choice as one
//! number. Text schedules show the request itself, which [`matching`] turns back into the number.

mod derivation;
mod matching;
mod rules;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use modelfuzz_core::operation::{Grammar, Habits, OptionalPart, Subject, UnknownRequest};
use modelfuzz_core::schedule::Rng;

use derivation::{Decision, Item};
use rules::{Group, Piece};
pub(crate) use rules::{Rules, recent_name};

/// The number of attempts to draw a request that fits into a choice.
const MAX_DRAWS: usize = 8;

/// The number of decisions after which a drawn request takes the shortest way to its end.
const MAX_DECISIONS: usize = 300;

/// How often a decision that has always failed is reversed, in per cent. It may yet succeed in another
/// state, and refused requests have bugs too.
const AVOID_PERCENT: u8 = 80;

/// How often a request's subject is one that is likely to have suitable data, in per cent.
const SUBJECT_PERCENT: u8 = 70;

/// The requests of one operation.
#[derive(Debug)]
pub(crate) struct Requests {
    rules: Arc<Rules>,
    root: Group,
    /// The first number that does not fit into the operation's calls.
    limit: u128,
}

/// A parsed request, before it becomes part of [`Requests`].
#[derive(Debug)]
pub(crate) struct Pattern(Vec<Piece>);

impl Pattern {
    /// Returns whether the request has alternatives, optional parts or rules.
    pub(crate) fn has_decisions(&self) -> bool {
        self.0.iter().any(|piece| !matches!(piece, Piece::Text(_)))
    }
}

impl Requests {
    /// Combines the requests that one call sends in a row. A call has `bytes` to store them in.
    pub(crate) fn new(rules: Arc<Rules>, steps: Vec<Pattern>, bytes: usize) -> Requests {
        let mut pieces = Vec::new();
        for (index, step) in steps.into_iter().enumerate() {
            if index > 0 {
                pieces.push(Piece::Text("\n".to_owned()));
            }
            pieces.extend(step.0);
        }

        Requests {
            rules,
            root: Group::once(0, vec![pieces]),
            limit: 1 << (8 * bytes),
        }
    }

    /// Lists the most likely request, with each alternative for its first decision between
    /// alternatives. That decision usually selects the key.
    pub(crate) fn typical(&self) -> Vec<u128> {
        let mut requests = Vec::new();
        let mut alternatives = 1;

        let mut wanted = 0;
        while wanted < alternatives {
            let mut first = Some(wanted);
            let items = self.expand_bounded(&mut |decision| {
                if !decision.is_count
                    && let Some(wanted) = first.take()
                {
                    alternatives = decision.weights.len();
                    return wanted;
                }

                let highest = decision.weights.iter().max();
                let position = decision
                    .weights
                    .iter()
                    .position(|weight| Some(weight) == highest);
                position.expect("a decision has options")
            });

            requests.extend(self.encode(&items));
            wanted += 1;
        }
        requests
    }

    /// Like [`Requests::expand`], but ends even if `decide` keeps choosing a recursive alternative.
    fn expand_bounded(&self, decide: &mut dyn FnMut(Decision<'_>) -> usize) -> Vec<Item> {
        let mut count = 0;
        self.expand(&self.root, &mut |decision| {
            count += 1;
            if count > MAX_DECISIONS {
                0
            } else {
                decide(decision)
            }
        })
    }
}

impl Grammar for Requests {
    fn draw(&self, habits: &mut Habits, rng: &mut Rng) -> u128 {
        for _ in 0..MAX_DRAWS {
            let mut has_subject = false;
            let items = self.expand_bounded(&mut |decision| {
                let mut subjects = Vec::new();
                if !decision.is_count && !std::mem::replace(&mut has_subject, true) {
                    subjects.extend(habits.subjects.iter().filter(|it| it.id == decision.id));
                }

                let mut option = match habits.last.get(&decision.id) {
                    _ if !subjects.is_empty() && rng.percent(SUBJECT_PERCENT) => {
                        let subject: Subject = subjects[rng.below(subjects.len())];
                        subject.option
                    }
                    Some(last) if rng.percent(habits.repeat_percent) => *last,
                    _ => {
                        let drawn = rng.weighted(decision.weights.iter().copied());
                        drawn.expect("the weights are positive")
                    }
                };
                habits.last.insert(decision.id, option);

                if let Some(part) = decision.optional_part(option)
                    && habits.avoided.contains(&part)
                    && rng.percent(AVOID_PERCENT)
                {
                    option = usize::from(!part.is_included);
                }
                option
            });

            if let Some(request) = self.encode(&items) {
                return request;
            }
        }
        0
    }

    fn show(&self, request: u128) -> String {
        self.render(&self.decode(request))
    }

    fn parse(&self, text: &str) -> Result<u128, UnknownRequest> {
        matching::find(self, text).map_err(|expected| UnknownRequest { expected })
    }

    fn optional_parts(&self, mut request: u128) -> BTreeSet<OptionalPart> {
        let mut parts = BTreeSet::new();
        self.expand(&self.root, &mut |decision| {
            let option = decision.take_from(&mut request);
            parts.extend(decision.optional_part(option));
            option
        });
        parts
    }

    fn subject(&self, mut request: u128) -> Option<Subject> {
        let mut subject = None;
        self.expand(&self.root, &mut |decision| {
            let (id, option) = (decision.id, decision.take_from(&mut request));
            if !decision.is_count {
                subject.get_or_insert(Subject { id, option });
            }
            option
        });
        subject
    }

    fn simpler(&self, request: u128) -> Vec<u128> {
        let candidates = self.shrink(&self.root, &self.decode(request));
        let mut requests = Vec::from_iter(candidates.iter().filter_map(|items| self.encode(items)));
        requests.sort_by_cached_key(|request| self.show(*request).len());
        requests
    }
}
