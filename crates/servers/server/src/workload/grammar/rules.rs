//! Parses the rules of `[grammar]`, and the groups within a request.
//!
//! ```text
//! {name}        a rule
//! {(a|b)}       one of the alternatives
//! {(a|b)?}      the same, or nothing; `?80` includes it in 80 % of the requests
//! {(a|b)+}      one to three times; `*` also allows none
//! ```
//!
//! Every other placeholder stays in the text, and is filled in when the request is sent.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use super::Pattern;
use crate::config::template::Part;

/// How often an optional part is included, in per cent.
const OPTIONAL_PERCENT: u32 = 30;

/// The weights of one, two and three repetitions, and of none.
const REPETITIONS: [u32; 3] = [6, 3, 1];
const NO_REPETITION: u32 = 8;

/// The weights of the most recent values from earlier replies, starting with the latest.
const RECENT: [u32; 3] = [3, 2, 1];

/// The maximum nesting depth of groups in one text.
const MAX_DEPTH: usize = 32;

/// Alternatives, of which a number are used in a row.
#[derive(Debug)]
pub(super) struct Group {
    /// A number that no other group with a decision has.
    pub id: usize,
    /// The distinct alternatives, and how often each was listed.
    pub alternatives: Vec<Vec<Piece>>,
    pub weights: Vec<u32>,
    /// The weight of each number of repetitions, starting at `min`.
    pub counts: Vec<u32>,
    pub min: usize,
}

#[derive(Debug)]
pub(super) enum Piece {
    Text(String),
    Group(Group),
    /// An index into [`Rules::groups`].
    Rule(usize),
}

impl Group {
    /// Creates a group of equally likely alternatives, exactly one of which is used.
    pub(super) fn once(id: usize, alternatives: Vec<Vec<Piece>>) -> Group {
        Group {
            id,
            weights: vec![1; alternatives.len()],
            alternatives,
            counts: vec![1],
            min: 1,
        }
    }
}

/// The rules of a cluster file.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    /// The index of each rule that lists alternatives.
    indices: BTreeMap<String, usize>,
    groups: Vec<Group>,
    /// The rules that stand for values from earlier replies.
    results: BTreeSet<String>,
    last_id: AtomicUsize,
}

/// Returns the placeholder name for a rule's value of this age. The latest value has age 0.
pub(crate) fn recent_name(rule: &str, age: usize) -> String {
    match age {
        0 => rule.to_owned(),
        _ => format!("{rule}-{}", age + 1),
    }
}

impl Rules {
    /// The number of values from earlier replies that a rule can refer to.
    pub(crate) const RECENT_VALUES: usize = RECENT.len();

    /// Parses rules, given as names with their alternatives.
    ///
    /// # Errors
    ///
    /// Returns the name of a rule that is invalid or never ends, with a message for the user.
    pub(crate) fn new(
        lists: &[(String, Vec<String>)],
        results: BTreeSet<String>,
    ) -> Result<Rules, (String, String)> {
        let names = lists.iter().map(|(name, _)| name.clone());
        let mut rules = Rules {
            indices: names.zip(0..).collect(),
            results,
            ..Rules::default()
        };

        for (name, texts) in lists {
            let mut alternatives = Vec::new();
            for text in texts {
                let pattern = rules.parse(text).map_err(|error| (name.clone(), error))?;
                alternatives.push((text.as_str(), pattern.0));
            }
            rules.groups.push(rules.group(alternatives));
        }

        for (index, (name, _)) in lists.iter().enumerate() {
            let checked = rules.check_recursion(index);
            checked.map_err(|error| (name.clone(), error.to_owned()))?;
        }
        Ok(rules)
    }

    /// Lists the names of all rules.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.indices.keys().chain(&self.results)
    }

    /// Parses a request, or returns a message for the user.
    pub(crate) fn parse(&self, text: &str) -> Result<Pattern, String> {
        // A line break separates the requests of a sequence.
        let text = text.replace(['\n', '\r'], " ");
        self.parse_pieces(&mut text.as_str(), 0).map(Pattern)
    }

    /// Parses up to the end of the text or, within a group, of the current alternative.
    fn parse_pieces(&self, rest: &mut &str, depth: usize) -> Result<Vec<Piece>, String> {
        let mut pieces = Vec::new();
        let mut text = String::new();

        while let Some(first) = rest.chars().next() {
            let mut length = first.len_utf8();
            let mut piece = None;

            if depth > 0 && (first == '|' || group_end(rest).is_some()) {
                break;
            } else if depth > 0 && rest.starts_with(r"\|") {
                text.push('|');
                length = 2;
            } else if rest.starts_with("{(") {
                piece = Some(Piece::Group(self.parse_group(rest, depth + 1)?));
                length = 0;
            } else if let Some(part) = Part::parse(rest) {
                length = part.source().len();
                piece = self.rule(&part)?;
                if piece.is_none() {
                    text += part.source();
                }
            } else {
                text.push(first);
            }

            *rest = &rest[length..];
            if let Some(piece) = piece {
                pieces.extend([Piece::Text(std::mem::take(&mut text)), piece]);
            }
        }

        pieces.push(Piece::Text(text));
        Ok(pieces)
    }

    /// Parses the group at the start of a text.
    fn parse_group(&self, rest: &mut &str, depth: usize) -> Result<Group, String> {
        let start = String::from_iter(rest.chars().take(30));
        if depth > MAX_DEPTH {
            return Err(format!(
                "the group `{start}` is nested over {MAX_DEPTH} deep: move it to `[grammar]`"
            ));
        }

        *rest = &rest["{(".len()..];
        let mut alternatives = Vec::new();
        loop {
            let before = *rest;
            let pieces = self.parse_pieces(rest, depth)?;
            alternatives.push((&before[..before.len() - rest.len()], pieces));

            match rest.strip_prefix('|') {
                Some(after) => *rest = after,
                None => break,
            }
        }

        let Some(suffix) = group_end(rest) else {
            return Err(format!(
                "the group that starts with `{start}` is not closed: expected `)}}`, `)?}}`, \
                 `)*}}` or `)+}}`"
            ));
        };
        *rest = &rest[suffix.len() + ")}".len()..];

        let (min, counts) = repetitions(suffix)?;
        Ok(Group {
            min,
            counts,
            ..self.group(alternatives)
        })
    }

    /// Creates a group from its alternatives and their texts. Listing one twice doubles its weight.
    fn group(&self, listed: Vec<(&str, Vec<Piece>)>) -> Group {
        let mut group = Group::once(self.last_id.fetch_add(1, Ordering::Relaxed) + 1, Vec::new());
        let mut texts = Vec::new();

        for (text, pieces) in listed {
            if let Some(index) = texts.iter().position(|known| *known == text) {
                group.weights[index] += 1;
            } else {
                texts.push(text);
                group.alternatives.push(pieces);
                group.weights.push(1);
            }
        }
        group
    }

    /// Returns the piece for a placeholder that names a rule.
    fn rule(&self, part: &Part) -> Result<Option<Piece>, String> {
        let Part::Placeholder(placeholder) = part else {
            return Ok(None);
        };
        let (name, source) = (&placeholder.name, &placeholder.source);
        if placeholder.owner.is_some() {
            return Ok(None);
        }

        if self.results.contains(name) {
            let recent = (0..RECENT.len()).map(|age| {
                let text = source.replacen(name, &recent_name(name, age), 1);
                vec![Piece::Text(text)]
            });
            return Ok(Some(Piece::Group(Group {
                alternatives: recent.collect(),
                weights: RECENT.to_vec(),
                ..self.group(Vec::new())
            })));
        }

        match self.indices.get(name) {
            Some(_) if *source != format!("{{{name}}}") => Err(format!(
                "invalid placeholder `{source}`: a rule takes no modifiers\n\
                 help: apply them within the rule, or define `{name}` in `[arguments]`"
            )),
            index => Ok(index.copied().map(Piece::Rule)),
        }
    }

    pub(super) fn group_of<'a>(&'a self, piece: &'a Piece) -> Option<&'a Group> {
        match piece {
            Piece::Text(_) => None,
            Piece::Group(group) => Some(group),
            Piece::Rule(index) => Some(&self.groups[*index]),
        }
    }

    /// Joins all texts that can be part of a request, so that its placeholders can be checked.
    pub(crate) fn texts(&self, pattern: &Pattern) -> String {
        let mut texts = Vec::new();
        let mut seen = BTreeSet::new();

        let mut open = Vec::from_iter(pattern.0.iter().rev());
        while let Some(piece) = open.pop() {
            if let Piece::Text(text) = piece {
                texts.push(text.as_str());
            } else if let Some(group) = self.group_of(piece)
                && seen.insert(group.id)
            {
                open.extend(group.alternatives.iter().flatten().rev());
            }
        }
        texts.join(" ")
    }

    /// Fails if a rule's simplest text is infinite, or if matching a text with it might never end.
    fn check_recursion(&self, rule: usize) -> Result<(), &'static str> {
        let group = &self.groups[rule];
        if self.simplest_uses(group, group.id, &mut BTreeSet::new()) {
            return Err("the rule's first alternative leads back to the rule\n\
                 help: list an alternative that ends first");
        }
        if self.may_start_with(group, group.id, &mut BTreeSet::new()) {
            return Err("the rule can start with itself\n\
                 help: put some text before it, such as an opening parenthesis");
        }
        Ok(())
    }

    /// Returns whether the simplest text of a group's first alternative uses the group `id`.
    fn simplest_uses(&self, group: &Group, id: usize, seen: &mut BTreeSet<usize>) -> bool {
        let pieces = group.alternatives[0].iter();
        let mut groups = pieces.filter_map(|piece| self.group_of(piece));
        groups.any(|inner| {
            inner.min > 0
                && (inner.id == id || seen.insert(inner.id) && self.simplest_uses(inner, id, seen))
        })
    }

    /// Returns whether the group `id` can occur in a group before any text does.
    fn may_start_with(&self, group: &Group, id: usize, seen: &mut BTreeSet<usize>) -> bool {
        for alternative in &group.alternatives {
            for piece in alternative {
                if let Some(inner) = self.group_of(piece)
                    && (inner.id == id
                        || seen.insert(inner.id) && self.may_start_with(inner, id, seen))
                {
                    return true;
                }
                if !self.may_be_empty(piece, &mut Vec::new()) {
                    break;
                }
            }
        }
        false
    }

    /// Returns whether a piece can vanish from a request. `path` has the enclosing groups.
    fn may_be_empty(&self, piece: &Piece, path: &mut Vec<usize>) -> bool {
        let Some(group) = self.group_of(piece) else {
            return matches!(piece, Piece::Text(text) if text.trim_matches([' ', ',']).is_empty());
        };
        if group.min == 0 || path.contains(&group.id) {
            return group.min == 0;
        }

        path.push(group.id);
        let mut alternatives = group.alternatives.iter();
        let result = alternatives.any(|all| all.iter().all(|inner| self.may_be_empty(inner, path)));
        path.pop();
        result
    }
}

/// If a text starts with the end of a group, such as `)?80}`, returns the part between the brackets.
fn group_end(text: &str) -> Option<&str> {
    let (suffix, _) = text.strip_prefix(')')?.split_once('}')?;
    let is_optional = suffix
        .strip_prefix('?')
        .is_some_and(|percent| percent.chars().all(|c| c.is_ascii_digit()));
    (is_optional || ["", "*", "+"].contains(&suffix)).then_some(suffix)
}

/// Returns the lowest number of repetitions for a group's suffix, and the weights from there on.
fn repetitions(suffix: &str) -> Result<(usize, Vec<u32>), String> {
    let percent = match suffix {
        "" => return Ok((1, vec![1])),
        "+" => return Ok((1, REPETITIONS.to_vec())),
        "*" => return Ok((0, [&[NO_REPETITION][..], &REPETITIONS].concat())),
        "?" => OPTIONAL_PERCENT,
        _ => match suffix[1..].parse() {
            Ok(percent @ 1..=99) => percent,
            _ => {
                return Err(format!(
                    "invalid percentage in `){suffix}}}`: expected 1 to 99"
                ));
            }
        },
    };
    Ok((0, vec![100 - percent, percent]))
}
