//! Parses jq filters, and instruments them to detect lookups that never find anything.
//!
//! In jq, a misspelt field is simply `null`. To a spec, that would look like lost data, or like a
//! stream without any items to check.

use std::mem::take;

use jaq_core::load::lex::{StrPart, Tok, Token};
use jaq_core::load::parse::BinaryOp;
use jaq_core::load::{Arena, Lexer, Parser};
use jaq_core::path::{Opt, Part, Path};

use crate::OPTIONAL;

pub(crate) type Term<'a> = jaq_core::load::parse::Term<&'a str>;

/// The name under which a filter is compiled.
pub(crate) const MAIN: &str = "_modelfuzz_main";

pub(crate) fn parse(text: &str) -> Result<Term<'_>, String> {
    let unexpected = |expected: &str, found: &str| match found {
        "" => format!("expected {expected} at the end"),
        _ => format!("expected {expected}, found `{found}`"),
    };

    let tokens = Lexer::new(text).lex().map_err(|errors| {
        let (expected, found) = &errors[0];
        unexpected(expected.as_str(), found)
    })?;
    if can_recurse(&tokens) {
        return Err("`def` is not supported: share filters through `[variables]`".to_owned());
    }

    Parser::new(&tokens)
        .parse(|parser| parser.term())
        .map_err(|errors| {
            let (expected, found) = &errors[0];
            unexpected(expected.as_str(), found.map_or("", |token| token.0))
        })
}

fn can_recurse(tokens: &[Token<&str>]) -> bool {
    tokens.iter().enumerate().any(|(index, token)| match token {
        // Without a name after it, `def` is an object key.
        Token("def", _) => matches!(tokens.get(index + 1), Some(Token(_, Tok::Word | Tok::Fmt))),
        Token(_, Tok::Block(inner)) => can_recurse(inner),
        Token(_, Tok::Str(parts)) => parts.iter().any(|part| match part {
            StrPart::Term(inner) => can_recurse(std::slice::from_ref(inner)),
            _ => false,
        }),
        Token(word, _) => *word == MAIN,
    })
}

pub(crate) fn returns_node(term: &Term<'_>) -> bool {
    match term {
        Term::BinOp(_, BinaryOp::Pipe(_), last) => returns_node(last),
        _ => matches!(term, Term::Call("to_node", _)),
    }
}

/// Returns the fields and indices of a path such as `.items[0]`, or `None` for any other filter.
pub fn constant_path(text: &str) -> Option<Vec<String>> {
    let step = |(part, _): &(Part<Term<'_>>, Opt)| match part {
        Part::Index(index @ (Term::Str(..) | Term::Num(_))) => literal(index),
        _ => None,
    };

    match parse(text).ok()? {
        Term::Id => Some(Vec::new()),
        Term::Path(head, path) if matches!(*head, Term::Id) => path.0.iter().map(step).collect(),
        _ => None,
    }
}

/// Returns the text of a string or number literal.
pub(crate) fn literal(term: &Term<'_>) -> Option<String> {
    let piece = |part: &StrPart<&str, Term<'_>>| match part {
        StrPart::Str(text) => Some((*text).to_owned()),
        StrPart::Char(character) => Some(character.to_string()),
        StrPart::Term(_) => None,
    };

    match term {
        Term::Num(digits) => Some((*digits).to_owned()),
        Term::Neg(number) => Some(format!("-{}", literal(number)?)),
        Term::Str(None, parts) => parts.iter().map(piece).collect(),
        _ => None,
    }
}

/// Wraps field accesses, pattern matches and `select` in `_watch`. `prefix` names the enclosing
/// object keys.
///
/// Conditions and terms guarded by `?` are skipped, because they are allowed to find nothing. Those before `//`
/// are marked as [`OPTIONAL`].
pub(crate) fn instrument<'a>(term: &mut Term<'a>, prefix: &str, labels: &'a Arena) {
    let visit = |term: &mut Term<'a>| instrument(term, prefix, labels);

    match term {
        Term::Path(..) => instrument_path(term, prefix, labels),
        Term::Call(name @ ("capture" | "match" | "scan" | "select"), arguments) => {
            let label = match arguments.first().and_then(literal) {
                Some(pattern) => format!("{prefix}{name}({pattern:?})"),
                None => format!("{prefix}{name}(...)"),
            };
            *term = watched(take(term), labels.alloc(label));
        }
        Term::Call("map" | "map_values" | "first" | "last" | "sort_by", arguments) => {
            for argument in arguments {
                visit(argument);
            }
        }
        Term::Obj(fields) => {
            for (key, value) in fields {
                let name = literal(key);
                // `{name}` is short for `{name: .name}`.
                if value.is_none() && name.is_some() {
                    *value = Some(single_step(Part::Index(key.clone())));
                }
                if let Some(value) = value {
                    let name = name.as_deref().unwrap_or("...");
                    instrument(value, &format!("{prefix}{name}: "), labels);
                }
            }
        }
        Term::Str(_, parts) => {
            for part in parts {
                if let StrPart::Term(inner) = part {
                    visit(inner);
                }
            }
        }
        Term::IfThenElse(branches, otherwise) => {
            let branches = branches.iter_mut().map(|(_, branch)| branch);
            for branch in branches.chain(otherwise.as_deref_mut()) {
                visit(branch);
            }
        }
        Term::BinOp(
            left,
            BinaryOp::Pipe(_) | BinaryOp::Comma | BinaryOp::Math(_) | BinaryOp::Cmp(_),
            right,
        ) => {
            visit(left);
            visit(right);
        }
        Term::BinOp(left, BinaryOp::Alt, _) => {
            let prefix = prefix.trim_start_matches(OPTIONAL);
            instrument(left, &format!("{OPTIONAL}{prefix}"), labels);
        }
        Term::Arr(Some(inner)) | Term::Neg(inner) | Term::Fold(_, inner, ..) => visit(inner),
        _ => {}
    }
}

/// Rewrites `.a[].b` as `.a | .[] | .b`, and watches each field and index.
fn instrument_path<'a>(term: &mut Term<'a>, prefix: &str, labels: &'a Arena) {
    let Term::Path(head, Path(parts)) = term else {
        panic!("the term is a path");
    };

    // A computed index refers to the input of the whole path, so such a path cannot be split.
    let describe = |part: &(Part<Term<'a>>, Opt)| match part {
        (Part::Index(name @ Term::Str(..)), Opt::Essential) => Some(format!(".{}", literal(name)?)),
        (Part::Index(index), Opt::Essential) => Some(format!("[{}]", literal(index)?)),
        (Part::Range(None, None), Opt::Essential) => Some("[]".to_owned()),
        _ => None,
    };
    let Some(steps) = parts.iter().map(describe).collect::<Option<Vec<_>>>() else {
        return;
    };

    let mut pipeline = take(&mut **head);
    instrument(&mut pipeline, prefix, labels);

    let mut label = prefix.to_owned();
    for ((part, _), text) in take(parts).into_iter().zip(steps) {
        label += &text;
        let step = match part {
            Part::Index(_) => watched(single_step(part), labels.alloc(label.clone())),
            Part::Range(..) => single_step(part),
        };
        pipeline = Term::BinOp(pipeline.into(), BinaryOp::Pipe(None), step.into());
    }
    *term = pipeline;
}

fn single_step(part: Part<Term<'_>>) -> Term<'_> {
    Term::Path(Term::Id.into(), Path(vec![(part, Opt::Essential)]))
}

fn watched<'a>(term: Term<'a>, label: &'a str) -> Term<'a> {
    Term::Call(
        "_watch",
        vec![Term::Str(None, vec![StrPart::Str(label)]), term],
    )
}
