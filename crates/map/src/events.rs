//! Groups log lines by event name, and lists the values in each line.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use modelfuzz_tla::value::Value;
use modelfuzz_validate::{LogLine, NODE_PARAMETER, prefixed_operator};

use crate::text;

/// Array elements are treated as separate values if the length is the same in every line and at
/// most this.
const MAX_ITEMS: usize = 4;

/// The maximum depth to which nested objects and arrays are split into separate values.
const MAX_DEPTH: usize = 3;

/// The number of sources of one kind after which objects and arrays are no longer split.
const MAX_SOURCES: usize = 60;

/// The maximum number of distinct tag values.
const MAX_TAGS: usize = 12;

/// How many of a source's earlier values each value is compared with.
const RECENT_LINES: usize = 100;

/// The events in all logs.
pub(crate) struct Events {
    pub kinds: Vec<Kind>,
    pub runs: usize,
    /// The lines from all runs, in search order.
    pub lines: Vec<Line>,
    /// Each source's recent values across all event kinds, newest first.
    recent: BTreeMap<String, VecDeque<Value>>,
}

/// The events that share a name and a tag.
pub(crate) struct Kind {
    pub name: String,
    /// The discriminator that determines a line's other fields, such as `message.type`, with its
    /// value. Most events have no tag.
    pub tag: Option<(Source, Value)>,
    pub lines: usize,
    /// The values present in all of these lines.
    pub sources: Vec<Source>,
    /// The indices of the sources that have no parts.
    pub leaves: Vec<usize>,
}

/// A field in a log line, or a value nested inside one.
#[derive(Clone)]
pub(crate) struct Source {
    pub field: String,
    /// The key path from the field to the nested value.
    pub path: Vec<Value>,
    /// Whether the value is an array interpreted as a set.
    pub is_set: bool,
    /// The value's leaves, as indices into [`Kind::leaves`].
    pub leaves: Range<usize>,
}

/// A line with the values of its sources.
pub(crate) struct Line {
    pub logged: LogLine,
    pub run: usize,
    pub kind: usize,
    pub values: Vec<Value>,
    /// The information content of each leaf, in bits. Rare values carry more than common ones.
    pub bits: Vec<f64>,
    /// For each source, a different value from an earlier line, if there is one.
    pub mutated: Vec<Option<Value>>,
}

impl Events {
    pub fn new(runs: Vec<Vec<LogLine>>) -> Events {
        // Names such as `vote-sent` and `vote sent` map to the same operator.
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
    /// Only recent lines count, because many values are counters. Early in a log, a small number is
    /// unsurprising, and any action would reject a number taken from the end.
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
                // This line's own value has half weight, so that an unseen value carries finite
                // information.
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

/// Interleaves the lines from all runs. A run stops at a new event kind until all runs have
/// stopped.
///
/// The search thus sees a kind's first lines from many runs in succession. They refute most
/// incorrect actions before the next kind multiplies the number of hypotheses.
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
    // The last digits of a logarithm differ between platforms, and must not break a tie.
    ((whole as f64 / part as f64).log2() * 64.0).round() / 64.0
}

/// Splits the lines that share an event name into kinds.
///
/// An event such as `received` often maps to a different action for each message type, so lines are
/// split if a string value determines which fields they have.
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

/// Returns whether some field appears in every line of some groups and in no line of the others.
fn differ_in_fields(groups: &BTreeMap<Value, Vec<&LogLine>>) -> bool {
    // For each field, the number of lines that contain it and the total size of their groups.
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

    // A field that appears in only one line would match any string unique to that line.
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
    /// Creates a kind from `lines`, a subset of `all` the lines with the same event name.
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

            // The operator's parameters must be present in every line with this name.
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

    /// Adds a source and its parts, if it is present in every line.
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

        // JSON has no sets, so an array may represent one.
        if values.iter().all(|value| matches!(value, Value::Seq(_))) {
            self.sources.push(Source {
                is_set: true,
                ..self.sources[index].clone()
            });
        }
    }
}

/// Returns the keys that the values may have in common.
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

    /// Returns a string that identifies the same source across kinds.
    fn key(&self) -> String {
        format!("{} {:?} {}", self.field, self.path, self.is_set)
    }

    /// Returns the full field path, such as `message.term`.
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

    /// Renders the source as TLA+. `parameter` is bound to the field, and `index` is an unused
    /// name.
    pub fn render(&self, parameter: &str, index: &str) -> String {
        let text = self.part().replacen(&self.field, parameter, 1);
        if self.is_set {
            format!("{{{text}[{index}] : {index} \\in DOMAIN {text}}}")
        } else {
            text
        }
    }
}

/// Returns a selector such as `.term` or `[1]`.
pub(crate) fn selector(key: &Value) -> String {
    match key {
        Value::Str(name) if text::is_name(name.as_str()) => format!(".{name}"),
        _ => format!("[{key}]"),
    }
}
