//! Finds the derivation of a request in a text schedule, by backtracking.

use modelfuzz_core::operation::Grammar;

use super::Requests;
use super::derivation::{closes_list, tidy};
use super::rules::{Group, Piece};

/// The number of steps after which the search gives up on a very ambiguous grammar.
const MAX_STEPS: usize = 5_000_000;

/// The maximum number of groups in a request, which bounds the recursion.
const MAX_DEPTH: usize = 2000;

/// A part of the grammar that the rest of the text must match.
#[derive(Clone, Copy)]
enum Goal<'a> {
    Piece(&'a Piece),
    /// One of a group's alternatives.
    Item(&'a Group),
}

struct Matcher<'a> {
    requests: &'a Requests,
    text: &'a str,
    /// The options chosen so far, where there were several.
    options: Vec<usize>,
    steps: usize,
    /// The length of the longest start of the text that has matched.
    furthest: usize,
    is_too_complex: bool,
}

/// Returns the number of a request, or describes what was expected.
pub(super) fn find(requests: &Requests, text: &str) -> Result<u128, String> {
    let text = &tidy(text);
    let mut matcher = Matcher {
        requests,
        text,
        options: Vec::new(),
        steps: 0,
        furthest: 0,
        is_too_complex: false,
    };
    if let Some(number) = matcher.search(vec![Goal::Item(&requests.root)], text, 0) {
        return Ok(number);
    }

    if matcher.is_too_complex {
        return Err("a request with fewer parts, because a call cannot store this one".to_owned());
    }
    let example = requests.typical().first().map_or(0, |number| *number);
    Err(format!(
        "a request from the operation's grammar, such as `{}` (the text differs after `{}`)",
        requests.show(example).replace('\n', "` `"),
        text[..matcher.furthest].replace('\n', "` `"),
    ))
}

impl<'a> Matcher<'a> {
    /// Matches the rest of the text with the goals, the last of which comes first.
    fn search(&mut self, mut goals: Vec<Goal<'a>>, mut rest: &str, depth: usize) -> Option<u128> {
        self.steps += 1;
        if self.steps > MAX_STEPS || depth > MAX_DEPTH {
            self.is_too_complex = true;
            return None;
        }

        while let Some(Goal::Piece(Piece::Text(literal))) = goals.last().copied() {
            rest = self.skip(literal, rest)?;
            goals.pop();
        }

        // Each way to continue replaces the next goal with others.
        let mut ways = Vec::new();
        match goals.pop() {
            None if rest.is_empty() => return self.finish(),
            None => return None,
            Some(Goal::Piece(piece)) => {
                let group = self.requests.rules.group_of(piece).expect("it is no text");
                for count in 0..group.counts.len() {
                    ways.push(vec![Goal::Item(group); group.min + count]);
                }
            }
            Some(Goal::Item(group)) => {
                for pieces in &group.alternatives {
                    ways.push(pieces.iter().rev().map(Goal::Piece).collect());
                }
            }
        }

        let known = self.options.len();
        for (option, way) in ways.iter().enumerate() {
            self.options.truncate(known);
            if ways.len() > 1 {
                self.options.push(option);
            }

            if let Some(number) = self.search([&goals[..], way].concat(), rest, depth + 1) {
                return Some(number);
            }
        }
        None
    }

    /// Skips a literal, except for the spaces and commas that [`tidy`] may have removed.
    fn skip<'t>(&mut self, literal: &str, mut rest: &'t str) -> Option<&'t str> {
        for character in literal.chars() {
            if let Some(after) = rest.strip_prefix(character) {
                rest = after;
                self.furthest = self.furthest.max(self.text.len() - rest.len());
            } else if character != ' ' && !(character == ',' && closes_list(rest)) {
                return None;
            }
        }
        Some(rest)
    }

    /// Returns the number for the chosen options, if they really produce the text.
    fn finish(&mut self) -> Option<u128> {
        let mut options = self.options.iter().copied();
        let items = self.requests.expand(&self.requests.root, &mut |_| {
            options.next().expect("the search has made each decision")
        });

        // `skip` would also match `12` with `1 2`.
        if self.requests.render(&items) != self.text {
            return None;
        }

        let number = self.requests.encode(&items);
        self.is_too_complex |= number.is_none();
        number
    }
}
