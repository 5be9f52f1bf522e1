//! jq's regular expression functions, with the same syntax as all other patterns in a cluster file.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use jaq_core::Cv;
use jaq_json::{Error, Map, Val, ValR};
use regex_lite::{Captures, Match, Regex};

use crate::Jq;
use crate::library::text;

/// Bounds the cache, because a filter can build its patterns from replies.
const MAX_CACHED: usize = 64;

/// Compiled patterns. Status filters run after every choice, so recompiling them would add up.
#[derive(Default)]
pub(crate) struct Cache(RefCell<BTreeMap<String, Rc<Regex>>>);

impl Cache {
    fn get(&self, pattern: String) -> Result<Rc<Regex>, Error> {
        let mut cache = self.0.borrow_mut();
        if let Some(regex) = cache.get(&pattern) {
            return Ok(regex.clone());
        }

        let invalid = |error| Error::str(format!("invalid pattern `{pattern}`: {error}"));
        let regex = Rc::new(Regex::new(&pattern).map_err(invalid)?);
        if cache.len() < MAX_CACHED {
            cache.insert(pattern, regex.clone());
        }
        Ok(regex)
    }
}

/// The input and arguments of a call such as `match(pattern; flags)`.
struct Search {
    input: String,
    regex: Rc<Regex>,
    is_global: bool,
}

impl Search {
    fn new((mut scope, input): Cv<'_, Jq>) -> Result<Search, Error> {
        if !matches!(input, Val::TStr(_)) {
            return Err(Error::typ(input, "string"));
        }

        let flags = match scope.pop_var() {
            Val::Null => String::new(),
            flags => text(&flags),
        };
        let mut pattern = text(&scope.pop_var());
        for flag in flags.chars() {
            match flag {
                'g' => {}
                'i' | 'x' => pattern = format!("(?{flag}){pattern}"),
                _ => {
                    return Err(Error::str(format!(
                        "invalid flag `{flag}`: expected g, i or x"
                    )));
                }
            }
        }

        Ok(Search {
            input: text(&input),
            regex: scope.data().patterns.get(pattern)?,
            is_global: flags.contains('g'),
        })
    }

    fn matches(&self) -> impl Iterator<Item = Captures<'_>> {
        let limit = if self.is_global { usize::MAX } else { 1 };
        self.regex.captures_iter(&self.input).take(limit)
    }

    /// Returns jq's match objects for the whole match and for each group.
    fn describe(&self, found: &Captures<'_>) -> Val {
        let count = |text: &str| text.chars().count().cast_signed();

        let mut objects = Vec::new();
        for (group, name) in found.iter().zip(self.regex.capture_names()) {
            let offset = group.map_or(-1, |group| count(&self.input[..group.start()]));
            let length = group.map_or(0, |group| count(group.as_str()));

            let mut object = Map::default();
            object.insert(string("offset"), offset.into());
            object.insert(string("length"), length.into());
            object.insert(string("string"), group_value(group));
            if let Some(name) = name {
                object.insert(string("name"), string(name));
            }
            objects.push(Val::obj(object));
        }
        Val::from_iter(objects)
    }
}

fn string(text: &str) -> Val {
    text.to_owned().into()
}

fn group_value(group: Option<Match<'_>>) -> Val {
    group.map_or(Val::Null, |group| string(group.as_str()))
}

/// The primitive behind jaq's `test` and `match`.
pub(crate) fn matches(call: Cv<'_, Jq>) -> ValR {
    let search = Search::new(call)?;
    Ok(search
        .matches()
        .map(|found| search.describe(&found))
        .collect())
}

/// The primitive behind jaq's `split` and `sub`. The latter also needs the matches themselves.
pub(crate) fn split(call: Cv<'_, Jq>, keeps_matches: bool) -> ValR {
    let search = Search::new(call)?;

    let mut parts = Vec::new();
    let mut start = 0;
    for found in search.matches() {
        let whole = found.get(0).expect("group 0 always matches");
        parts.push(string(&search.input[start..whole.start()]));
        if keeps_matches {
            parts.push(search.describe(&found));
        }
        start = whole.end();
    }

    parts.push(string(&search.input[start..]));
    Ok(Val::from_iter(parts))
}

pub(crate) fn capture(call: Cv<'_, Jq>) -> Result<Vec<Val>, Error> {
    let search = Search::new(call)?;

    let mut outputs = Vec::new();
    for found in search.matches() {
        let names = search.regex.capture_names().flatten();
        let fields = names.map(|name| (string(name), group_value(found.name(name))));
        outputs.push(Val::obj(fields.collect()));
    }
    Ok(outputs)
}

pub(crate) fn scan(call: Cv<'_, Jq>) -> Result<Vec<Val>, Error> {
    let search = Search::new(call)?;

    let mut outputs = Vec::new();
    for found in search.regex.captures_iter(&search.input) {
        if found.len() == 1 {
            outputs.push(string(&found[0]));
        } else {
            outputs.push(found.iter().skip(1).map(group_value).collect());
        }
    }
    Ok(outputs)
}
