//! Groups the lines of logs by the names of their events, and lists the values in each line.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use modelfuzz_tla::value::Value;
use modelfuzz_validate::{LogLine, NODE_PARAMETER, prefixed_operator};

use crate::text;

/// The items of an array are separate values if all lines have the same number, up to this number.
const MAX_ITEMS: usize = 4;

/// The maximum number of nested objects and arrays whose parts are separate values.
const MAX_DEPTH: usize = 3;

/// The number of sources of one kind after which objects and arrays are no longer split.
const MAX_SOURCES: usize = 60;

/// The maximum number of different values of a tag.
const MAX_TAGS: usize = 12;

/// The number of earlier values of a source with which a value is compared.
const RECENT_LINES: usize = 100;

/// The events of all logs.
pub(crate) struct Events {
    pub kinds: Vec<Kind>,
    pub runs: usize,
    /// The lines of all runs, in the order in which the search follows them.
    pub lines: Vec<Line>,
    /// The last values of a source in the lines of all kinds, the latest one first.
    recent: BTreeMap<String, VecDeque<Value>>,
}

/// The events with one name and one tag.
pub(crate) struct Kind {
    pub name: String,
    /// The source that says which other values a line has, such as `message.type`, with its value.
    /// Most events have no tag.
    pub tag: Option<(Source, Value)>,
    pub lines: usize,
    /// The values that all of these lines have.
    pub sources: Vec<Source>,
    /// The indices of the sources that have no parts.
    pub leaves: Vec<usize>,
}

/// A field of a line, or a part of a field.
#[derive(Clone)]
pub(crate) struct Source {
    pub field: String,
    /// The keys that lead from the field to the part.
    pub path: Vec<Value>,
    /// Whether the value is the set of the items of an array.
    pub is_set: bool,
    /// The parts of the value, as indices of [`Kind::leaves`].
    pub leaves: Range<usize>,
}

/// A line with the values of its sources.
pub(crate) struct Line {
    pub logged: LogLine,
    pub run: usize,
    pub kind: usize,
    pub values: Vec<Value>,
    /// The information in each leaf, in bits. A rare value has more bits than a common value.
    pub bits: Vec<f64>,
    /// For each source, a different value from an earlier line, if there is one.
    pub mutated: Vec<Option<Value>>,
}

impl Events {
    pub fn new(runs: Vec<Vec<LogLine>>) -> Events {
        // Names such as `vote-sent` and `vote sent` have the same operator.
        let mut names = Vec::new();
        let mut groups: BTreeMap<String, Vec<&LogLine>> = BTreeMap::new();
        for line in runs.iter().flatten() {
            let name = prefixed_operator(&line.event);
            if !groups.contains_key(&name) {
                names.push(name.clone());
            }
            groups.entry(name).or_default().push(line);
        }

        let mut kinds = Vec::new();
        let mut indices = BTreeMap::new();
        for name in names {
            let first = kinds.len();
            kinds.extend(split(&groups[&name]));
            indices.insert(name, first..kinds.len());
        }

        let mut events = Events {
            kinds,
            runs: runs.len(),
            lines: Vec::new(),
            recent: BTreeMap::new(),
        };

        let mut queues = Vec::new();
        for (run, lines) in runs.into_iter().enumerate() {
            let mut queue = VecDeque::new();
            for logged in lines {
                let mut kinds = indices[&prefixed_operator(&logged.event)].clone();
                let kind = kinds.find(|&kind| events.kinds[kind].has_tag_of(&logged));
                let kind = kind.expect("each line has a kind");
                queue.push_back(events.line(run, kind, logged));
            }
            queues.push(queue);
        }

        events.lines = interleave(queues, events.kinds.len());
        events
    }

    /// Creates a line, and compares its values with those of recent lines.
    ///
    /// Only recent lines count, because many values are counters. A small number is no surprise at
    /// the start of a log, and each action rejects a number from the end of the log there.
    fn line(&mut self, run: usize, kind: usize, logged: LogLine) -> Line {
        let mut line = Line {
            logged,
            run,
            kind,
            values: Vec::new(),
            bits: Vec::new(),
            mutated: Vec::new(),
        };

        let kind = &self.kinds[kind];
        for (index, source) in kind.sources.iter().enumerate() {
            let value = source
                .value(&line.logged)
                .expect("each line has the source");
            let recent = self.recent.entry(source.key()).or_default();

            line.mutated
                .push(recent.iter().find(|other| **other != value).cloned());
            if kind.leaves.contains(&index) {
                // The value of this line counts half, so a new value has a finite number of bits.
                let same = recent.iter().filter(|other| **other == value).count();
                line.bits.push(bits(2 * recent.len() + 2, 2 * same + 1));
            }

            recent.push_front(value.clone());
            recent.truncate(RECENT_LINES);
            line.values.push(value);
        }
        line
    }
}

/// Merges the lines of all runs. A run waits at a new kind of event until all runs wait.
///
/// So the search sees the first lines of a kind in many runs, one after the other. These lines
/// refute most wrong actions before the next kind multiplies the number of hypotheses.
fn interleave(mut queues: Vec<VecDeque<Line>>, kinds: usize) -> Vec<Line> {
    let mut is_known = vec![false; kinds];
    let mut lines = Vec::new();

    while !queues.is_empty() {
        let count = lines.len();
        for queue in &mut queues {
            if queue.front().is_some_and(|line| is_known[line.kind]) {
                lines.extend(queue.pop_front());
            }
        }
        queues.retain(|queue| !queue.is_empty());

        if lines.len() == count {
            let mut waiting = vec![0; kinds];
            for queue in &queues {
                waiting[queue[0].kind] += 1;
            }
            if let Some(kind) = (0..kinds).rev().max_by_key(|&kind| waiting[kind]) {
                is_known[kind] = true;
            }
        }
    }
    lines
}

/// Returns the information in a choice of `part` out of `whole` cases.
pub(crate) fn bits(whole: usize, part: usize) -> f64 {
    // The last digits of a logarithm differ between platforms, and must not decide a tie.
    ((whole as f64 / part as f64).log2() * 64.0).round() / 64.0
}

/// Returns the kinds of the lines with one name.
///
/// An event such as `received` is often a different action for each type of message. So the lines
/// are split if a string says which fields they have.
fn split(lines: &[&LogLine]) -> Vec<Kind> {
    let whole = Kind::new(lines, lines);

    let mut best: Option<(&Source, BTreeMap<Value, Vec<&LogLine>>)> = None;
    for source in &whole.sources {
        let mut groups: BTreeMap<Value, Vec<&LogLine>> = BTreeMap::new();
        for &line in lines {
            let value = source.value(line).expect("each line has the source");
            groups.entry(value).or_default().push(line);
        }

        let limit = best.as_ref().map_or(MAX_TAGS + 1, |(_, best)| best.len());
        let are_strings = groups.keys().all(|value| matches!(value, Value::Str(_)));
        if are_strings && groups.len() < limit && differ_in_fields(&groups) {
            best = Some((source, groups));
        }
    }

    let Some((source, groups)) = best else {
        return vec![whole];
    };
    let mut kinds = Vec::new();
    for (value, group) in groups {
        kinds.push(Kind {
            tag: Some((source.clone(), value)),
            ..Kind::new(&group, lines)
        });
    }
    kinds
}

/// Returns whether all lines of some groups have a field, and no line of the other groups has it.
fn differ_in_fields(groups: &BTreeMap<Value, Vec<&LogLine>>) -> bool {
    // For each field, the number of its lines, and the number of all lines in their groups.
    let mut counts: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    for group in groups.values() {
        let mut names = Vec::new();
        for (name, value) in group.iter().flat_map(|line| &line.fields) {
            add_field_names(name.clone(), value, &mut names);
        }

        names.sort();
        for same in names.chunk_by(|a, b| a == b) {
            let count = counts.entry(same[0].clone()).or_default();
            *count = (count.0 + same.len(), count.1 + group.len());
        }
    }

    // A field in a single line would match each string that only this line has.
    let total: usize = groups.values().map(Vec::len).sum();
    counts
        .values()
        .any(|&(lines, of)| lines == of && lines > 1 && lines < total)
}

fn add_field_names(name: String, value: &Value, names: &mut Vec<String>) {
    if let Value::Record(record) = value {
        for (inner, part) in record.fields() {
            add_field_names(format!("{name}.{inner}"), part, names);
        }
    }
    names.push(name);
}

impl Kind {
    /// Creates the kind of some of the lines with one name. `all` has all of these lines.
    fn new(lines: &[&LogLine], all: &[&LogLine]) -> Kind {
        let mut kind = Kind {
            name: all[0].event.clone(),
            tag: None,
            lines: lines.len(),
            sources: Vec::new(),
            leaves: Vec::new(),
        };

        let mut known: Vec<Vec<Value>> = Vec::new();
        for (field, _) in &lines[0].fields {
            let source = Source {
                field: field.clone(),
                path: Vec::new(),
                is_set: false,
                leaves: 0..0,
            };

            // The operator gets its parameters from each line with the name.
            let Some(values) = source.values(all) else {
                continue;
            };

            // The node comes last. It is needed only if no field has the same values.
            let is_repeated = field == NODE_PARAMETER && known.contains(&values);
            if text::is_name(field) && !is_repeated {
                kind.add(source, lines);
                known.push(values);
            }
        }
        kind
    }

    fn has_tag_of(&self, line: &LogLine) -> bool {
        self.tag
            .as_ref()
            .is_none_or(|(source, value)| source.value(line).as_ref() == Some(value))
    }

    /// Adds a source and its parts, if all lines have the source.
    fn add(&mut self, source: Source, lines: &[&LogLine]) {
        let Some(values) = source.values(lines) else {
            return;
        };
        let index = self.sources.len();
        let first_leaf = self.leaves.len();
        self.sources.push(source.clone());

        if source.path.len() < MAX_DEPTH && index < MAX_SOURCES {
            for key in keys(&values) {
                let mut part = source.clone();
                part.path.push(key);
                self.add(part, lines);
            }
        }
        if self.leaves.len() == first_leaf {
            self.leaves.push(index);
        }
        self.sources[index].leaves = first_leaf..self.leaves.len();

        // JSON has no sets, so an array may mean a set.
        if values.iter().all(|value| matches!(value, Value::Seq(_))) {
            self.sources.push(Source {
                is_set: true,
                ..self.sources[index].clone()
            });
        }
    }
}

/// Returns the keys of the parts that the values may have in common.
fn keys(values: &[Value]) -> Vec<Value> {
    let has_length = |length| values.iter().all(|value| value.parts_count() == length);

    match &values[0] {
        Value::Record(record) => record.shape().domain().as_slice().to_vec(),
        Value::Seq(items) if items.len() <= MAX_ITEMS && has_length(items.len()) => {
            items.domain().as_slice().to_vec()
        }
        _ => Vec::new(),
    }
}

impl Source {
    fn value(&self, line: &LogLine) -> Option<Value> {
        let (_, field) = line.fields.iter().find(|(name, _)| *name == self.field)?;
        let value = self.path.iter().try_fold(field, Value::apply)?;

        if self.is_set {
            Some(Value::set(value.range()?.to_vec()))
        } else {
            Some(value.clone())
        }
    }

    fn values(&self, lines: &[&LogLine]) -> Option<Vec<Value>> {
        lines.iter().map(|line| self.value(line)).collect()
    }

    /// Returns a text that is equal for the same source of different kinds.
    fn key(&self) -> String {
        format!("{} {:?} {}", self.field, self.path, self.is_set)
    }

    /// Returns the field with the keys, such as `message.term`.
    pub fn part(&self) -> String {
        self.field.clone() + &self.path.iter().map(selector).collect::<String>()
    }

    /// Returns the innermost name in the source, such as `term` for `message.term`.
    pub fn name(&self) -> &str {
        match self.path.last() {
            Some(Value::Str(name)) => name.as_str(),
            _ => &self.field,
        }
    }

    /// Returns the source as TLA+. `parameter` gets the field, and `index` is an unused name.
    pub fn render(&self, parameter: &str, index: &str) -> String {
        let text = self.part().replacen(&self.field, parameter, 1);
        if self.is_set {
            format!("{{{text}[{index}] : {index} \\in DOMAIN {text}}}")
        } else {
            text
        }
    }
}

/// Returns the text that selects a part of a value, such as `.term` or `[1]`.
pub(crate) fn selector(key: &Value) -> String {
    match key {
        Value::Str(name) if text::is_name(name.as_str()) => format!(".{name}"),
        _ => format!("[{key}]"),
    }
}
