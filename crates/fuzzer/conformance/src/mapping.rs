//! Maps events to spec actions, and their fields to TLA+ values.

use std::rc::Rc;

use super::error::MappingError;
use super::literal_cache::LiteralCache;
use super::model_values::ModelValues;
use modelfuzz_bridge::{convert, node_value};
use modelfuzz_core::trace::{Event, OBSERVATION, Text, Value, same_text};
use modelfuzz_spec::Spec;
use modelfuzz_tla::cold_sort;
use modelfuzz_tla::fast::{FastEvaluator, Word};
use modelfuzz_tla::hash::Map;
use modelfuzz_tla::level::Level;
use modelfuzz_tla::value::{Symbol, Value as Tla};
use modelfuzz_tla::{ActionId, nearest};

/// An action that matches the events with its name.
#[derive(Clone, Debug)]
pub struct Action {
    /// The compiled action.
    pub id: ActionId,
    /// The parameters, each bound to the event field of the same name.
    pub params: Vec<Rc<str>>,
}

/// The actions of a spec by name.
#[derive(Debug, Default)]
pub struct Mapping {
    actions: Vec<Action>,
    by_name: Map<String, usize>,
    /// Why each other definition of the root module cannot match an event.
    unusable: Map<String, String>,
    ignored: Vec<&'static str>,
}

impl Mapping {
    /// Compiles all actions of the root module. `ignored` events without an action are skipped.
    pub fn new(spec: &mut Spec, ignored: &[&'static str]) -> Mapping {
        let mut mapping = Mapping {
            ignored: ignored.to_vec(),
            ..Mapping::default()
        };

        for definition in spec.definitions() {
            let name = definition.name.to_string();
            if definition.level != Level::Action {
                let hint = format!(
                    "the spec defines {name}, but {name} is not an action: it has no primed \
                     variables"
                );
                mapping.unusable.insert(name, hint);
                continue;
            }

            match spec.action(&name) {
                Ok(id) => {
                    mapping.by_name.insert(name, mapping.actions.len());
                    mapping.actions.push(Action {
                        id,
                        params: definition.params,
                    });
                }
                Err(diagnostic) => {
                    // The error matters only if an event has this name.
                    let error = diagnostic.describe_styled(spec.sources(), false);
                    let hint = format!("{name} does not compile: {}", error.trim_end());
                    mapping.unusable.insert(name, hint);
                }
            }
        }
        mapping
    }

    /// Returns the index of an event's action, or `None` if the target ignores the event.
    pub fn find(&self, event: &Event) -> Result<Option<usize>, MappingError> {
        // A matching action takes precedence over the target's ignore list.
        if let Some(action) = self.by_name.get(event.name.as_ref()) {
            return Ok(Some(*action));
        }

        if event.name.starts_with(OBSERVATION)
            || self.ignored.iter().any(|name| *name == event.name)
        {
            return Ok(None);
        }

        let hint = self.hint(&event.name);
        Err(MappingError::NoAction { hint })
    }

    /// Returns an action by the index that [`Mapping::find`] returned.
    pub fn action(&self, number: usize) -> &Action {
        &self.actions[number]
    }

    /// Returns the action with this name.
    pub fn action_of(&self, name: &str) -> Option<&Action> {
        let index = *self.by_name.get(name)?;
        Some(&self.actions[index])
    }

    /// Returns all actions with their names, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Action)> {
        self.by_name
            .iter()
            .map(|(name, index)| (name.as_str(), &self.actions[*index]))
    }

    /// Explains why no action has this name.
    fn hint(&self, name: &str) -> String {
        if let Some(reason) = self.unusable.get(name) {
            return reason.clone();
        }

        let mut names: Vec<&str> = self.by_name.keys().map(String::as_str).collect();
        cold_sort::sort(&mut names);
        match nearest(name, names.iter().copied()) {
            Some(action) => format!("did you mean `{action}`?"),
            None => format!("the spec's actions are {}", names.join(", ")),
        }
    }
}

/// Converts event values to evaluator values, caching names.
#[derive(Debug, Default)]
pub struct Converter {
    pub model_values: ModelValues,
    strings: Map<Text, Word>,
    string_literals: LiteralCache<Word>,
    constants: Map<Text, Word>,
    constant_literals: LiteralCache<Word>,
    nodes: Vec<Option<Word>>,
    shapes: Vec<RecordNames>,
    /// Maps a field name to the index in `shapes` of the latest record that ended with that field.
    last_fields: LiteralCache<usize>,
    /// A stack holding the components of partially converted values.
    items: Vec<Word>,
}

/// The field names of a record in an event, and the matching TLA+ record shape.
#[derive(Debug)]
struct RecordNames {
    names: Vec<Text>,
    /// For each field of the TLA+ record, its position in the event.
    order: Vec<usize>,
    shape: u32,
}

impl RecordNames {
    fn is_of(&self, fields: &[(Text, Value)]) -> bool {
        // Most records differ in their last fields.
        let mut pairs = self.names.iter().zip(fields).rev();
        self.names.len() == fields.len() && pairs.all(|(known, (name, _))| same_text(known, name))
    }
}

impl Converter {
    /// Empties the caches, whose words belong to one evaluator.
    pub fn clear(&mut self) {
        *self = Converter {
            model_values: std::mem::take(&mut self.model_values),
            ..Converter::default()
        };
    }

    /// Returns the number of strings in the cache.
    pub fn strings(&self) -> usize {
        self.strings.len()
    }

    /// Converts a value.
    ///
    /// # Errors
    ///
    /// Fails if the configuration does not define a node or a constant that the value uses.
    pub fn convert(
        &mut self,
        value: &Value,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
    ) -> Result<Word, MappingError> {
        match self.word(value, spec, evaluator) {
            Some(word) => Ok(word),
            None => {
                self.items.clear();
                let value = self.model_values.resolve(value);
                let converted = convert(&value, spec).map_err(MappingError::UnknownConstant)?;
                Ok(evaluator.add(&converted))
            }
        }
    }

    /// Converts a value. Returns `None` if the value has no compact form, or if the spec does not
    /// define one of its names. For example, a number may be too large for a word.
    #[inline(always)]
    fn word(&mut self, value: &Value, spec: &Spec, evaluator: &mut FastEvaluator) -> Option<Word> {
        // Most values are numbers and nodes, which need no call.
        if let Value::Int(number) = value {
            return Word::int(*number);
        }
        if let Value::Node(node) = value
            && let Some(Some(word)) = self.nodes.get(node.index())
        {
            return Some(*word);
        }
        self.other_word(value, spec, evaluator)
    }

    fn other_word(
        &mut self,
        value: &Value,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
    ) -> Option<Word> {
        match value {
            Value::Bool(bool) => Some(Word::bool(*bool)),
            Value::Int(number) => Word::int(*number),
            Value::Str(text) => Some(self.string(text, spec, evaluator)),
            Value::Node(node) => self.node(node.index(), spec, evaluator),
            Value::Constant(name) => self.constant(name, spec, evaluator),
            Value::Record(fields) => self.record(fields, spec, evaluator),
            Value::Seq(items) | Value::Set(items) => {
                // The items below `first` belong to the values that contain this value.
                let first = self.items.len();
                for item in items {
                    let item = self.word(item, spec, evaluator)?;
                    self.items.push(item);
                }

                let parts = &self.items[first..];
                let word = match value {
                    Value::Set(_) => evaluator.add_set(parts),
                    _ => evaluator.add_seq(parts),
                };
                self.items.truncate(first);
                word
            }
            other => unreachable!("unknown type of value: {other:?}"),
        }
    }

    fn record(
        &mut self,
        fields: &[(Text, Value)],
        spec: &Spec,
        evaluator: &mut FastEvaluator,
    ) -> Option<Word> {
        // In TLA+, the empty record is the empty sequence.
        let Some((last_name, _)) = fields.last() else {
            return evaluator.add_seq(&[]);
        };

        let shape = match self.last_fields.get(last_name) {
            Some(shape) if self.shapes[shape].is_of(fields) => shape,
            _ => {
                let known = self.shapes.iter().position(|names| names.is_of(fields));
                let shape = known.or_else(|| self.add_shape(fields, spec, evaluator))?;
                self.last_fields.insert(last_name, shape);
                shape
            }
        };

        let first = self.items.len();
        for position in 0..fields.len() {
            let (_, value) = &fields[self.shapes[shape].order[position]];
            let word = self.word(value, spec, evaluator)?;
            self.items.push(word);
        }

        let record = evaluator.add_record(self.shapes[shape].shape, &self.items[first..]);
        self.items.truncate(first);
        record
    }

    /// Caches the field names of a record. Returns `None` if one of them occurs twice.
    #[cold]
    fn add_shape(
        &mut self,
        fields: &[(Text, Value)],
        spec: &Spec,
        evaluator: &mut FastEvaluator,
    ) -> Option<usize> {
        let names: Vec<Symbol> = fields.iter().map(|(name, _)| spec.symbol(name)).collect();
        let shape = spec.shape(names.clone());
        if shape.len() < fields.len() {
            return None;
        }

        // The fields of a TLA+ record are sorted by name.
        let mut order: Vec<usize> = (0..names.len()).collect();
        cold_sort::sort_by(&mut order, |a, b| names[*a].cmp(&names[*b]));

        let names = fields.iter().map(|(name, _)| name.clone()).collect();
        self.shapes.push(RecordNames {
            names,
            order,
            shape: evaluator.shape(&shape),
        });
        Some(self.shapes.len() - 1)
    }

    fn string(&mut self, text: &Text, spec: &Spec, evaluator: &mut FastEvaluator) -> Word {
        if let Some(word) = self.string_literals.get(text) {
            return word;
        }

        let word = match self.strings.get(text) {
            Some(word) => *word,
            None => {
                let word = if self.model_values.contains(text) {
                    evaluator.add(&spec.constant(text).expect("the spec has this model value"))
                } else {
                    evaluator.string(&spec.symbol(text))
                };
                self.strings.insert(text.clone(), word);
                word
            }
        };
        self.string_literals.insert(text, word);
        word
    }

    #[cold]
    fn node(&mut self, index: usize, spec: &Spec, evaluator: &mut FastEvaluator) -> Option<Word> {
        let value = node_value(index, spec).ok()?;
        let word = evaluator.add(&value);

        // Model values, strings and small numbers survive a reset of the evaluator. Compound values
        // do not.
        let is_small = matches!(value, Tla::Int(number) if Word::int(number).is_some());
        if is_small || matches!(value, Tla::Model(_) | Tla::Str(_)) {
            self.nodes.resize(self.nodes.len().max(index + 1), None);
            self.nodes[index] = Some(word);
        }
        Some(word)
    }

    fn constant(
        &mut self,
        name: &Text,
        spec: &Spec,
        evaluator: &mut FastEvaluator,
    ) -> Option<Word> {
        if let Some(word) = self.constant_literals.get(name) {
            return Some(word);
        }
        if let Some(word) = self.constants.get(name) {
            self.constant_literals.insert(name, *word);
            return Some(*word);
        }

        let value = spec.constant(name)?;
        let word = evaluator.add(&value);

        // Model values and strings survive a reset of the evaluator. Compound values do not.
        if matches!(value, Tla::Model(_) | Tla::Str(_)) {
            self.constants.insert(name.clone(), word);
        }
        Some(word)
    }
}
