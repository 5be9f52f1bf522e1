//! Guesses a type from sample values.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use modelfuzz_tla::value::Value;

/// Values that are nested more deeply have the type [`Type::Unknown`].
const MAX_DEPTH: usize = 4;

/// A type with a natural Rust equivalent. It is displayed as a TLA+ set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    Bool,
    Nat,
    Int,
    Node,
    /// Strings and model values, as the spec writes them.
    Names(Vec<String>),
    /// A value, or the null constant with this name.
    Optional(Box<Type>, String),
    Set(Box<Type>),
    Seq(Box<Type>),
    Function(Box<Type>, Box<Type>),
    /// One list of fields for each kind of record.
    Records(Vec<Vec<(String, Type)>>),
    /// There were no samples, or they have different types.
    Unknown,
}

/// The spec values that stand for a `NodeId` and for `None`.
pub struct SpecialValues<'a> {
    pub nodes: &'a [Value],
    pub nulls: Vec<Value>,
}

impl SpecialValues<'_> {
    pub fn type_of(&self, samples: impl IntoIterator<Item = Value>) -> Type {
        self.infer(samples.into_iter().collect(), MAX_DEPTH)
    }

    fn infer(&self, mut samples: BTreeSet<Value>, depth: usize) -> Type {
        if samples.is_empty() {
            return Type::Unknown;
        }

        // Numbers come first, because a node or null that is a number looks like any other.
        let all = |test: &dyn Fn(&Value) -> bool| samples.iter().all(test);
        if all(&|value| matches!(value, Value::Int(0..))) {
            Type::Nat
        } else if all(&|value| matches!(value, Value::Int(_))) {
            Type::Int
        } else if all(&|value| matches!(value, Value::Bool(_))) {
            Type::Bool
        } else if let Some(null) = self.nulls.iter().find(|null| samples.contains(null)) {
            samples.remove(null);
            Type::Optional(Box::new(self.infer(samples, depth)), null.to_string())
        } else if all(&|value| self.nodes.contains(value)) {
            Type::Node
        } else if all(&|value| matches!(value, Value::Str(_) | Value::Model(_))) {
            Type::Names(samples.iter().map(ToString::to_string).collect())
        } else if depth == 0 {
            Type::Unknown
        } else {
            self.infer_collection(&samples, depth - 1)
        }
    }

    fn infer_collection(&self, samples: &BTreeSet<Value>, depth: usize) -> Type {
        let infer_parts = |select: fn(&Value) -> Vec<Value>| {
            Box::new(self.infer(samples.iter().flat_map(select).collect(), depth))
        };
        let has_fields = |value: &Value| {
            matches!(value, Value::Record(_))
                && !keys(value).iter().any(|key| self.nodes.contains(key))
        };

        if samples
            .iter()
            .all(|value| matches!(value, Value::Set(_) | Value::Lazy(_)))
        {
            Type::Set(infer_parts(items))
        } else if samples.iter().all(|value| matches!(value, Value::Seq(_))) {
            Type::Seq(infer_parts(items))
        } else if samples.iter().all(has_fields) {
            self.infer_records(samples, depth)
        } else if samples.iter().all(Value::is_function) {
            Type::Function(infer_parts(keys), infer_parts(items))
        } else {
            Type::Unknown
        }
    }

    fn infer_records(&self, samples: &BTreeSet<Value>, depth: usize) -> Type {
        let mut kinds: BTreeMap<_, BTreeMap<String, BTreeSet<Value>>> = BTreeMap::new();
        for sample in samples {
            if let Value::Record(record) = sample {
                let fields = kinds.entry(record.shape().names()).or_default();
                for (name, value) in record.fields() {
                    fields
                        .entry(name.to_string())
                        .or_default()
                        .insert(value.clone());
                }
            }
        }

        let mut records = Vec::new();
        for fields in kinds.into_values() {
            let fields = fields.into_iter();
            records.push(
                fields
                    .map(|(name, values)| (name, self.infer(values, depth)))
                    .collect(),
            );
        }
        Type::Records(records)
    }
}

/// Returns a function's domain, or nothing for any other value.
pub fn keys(value: &Value) -> Vec<Value> {
    value
        .domain()
        .map_or_else(Vec::new, |keys| keys.as_slice().to_vec())
}

/// Returns the elements of an explicit set, or the values of a function.
pub fn items(value: &Value) -> Vec<Value> {
    match value {
        Value::Set(set) => set.as_slice().to_vec(),
        _ => value.range().unwrap_or_default().to_vec(),
    }
}

impl Type {
    /// Returns the fields if all values are records of one kind, other than Quint's variants.
    pub fn fields(&self) -> Option<&[(String, Type)]> {
        let Type::Records(kinds) = self else {
            return None;
        };
        let is_variant =
            |fields: &[(String, Type)]| fields.iter().map(|(name, _)| name).eq(["tag", "value"]);
        match &kinds[..] {
            [only] if !is_variant(only) => Some(only),
            _ => None,
        }
    }

    /// Returns a Rust type whose serialised values match this one.
    pub fn rust(&self) -> String {
        match self {
            Type::Bool => "bool".to_owned(),
            Type::Nat => "u64".to_owned(),
            Type::Int => "i64".to_owned(),
            Type::Node => "NodeId".to_owned(),
            Type::Names(_) => "&'static str".to_owned(),
            Type::Optional(inner, _) => format!("Option<{}>", inner.rust()),
            Type::Set(item) if item.is_scalar() => format!("BTreeSet<{}>", item.rust()),
            Type::Set(item) | Type::Seq(item) => format!("Vec<{}>", item.rust()),
            Type::Function(key, item) if key.is_scalar() => {
                format!("BTreeMap<{}, {}>", key.rust(), item.rust())
            }
            Type::Function(..) | Type::Records(_) | Type::Unknown => "Value".to_owned(),
        }
    }

    fn is_scalar(&self) -> bool {
        matches!(
            self,
            Type::Bool | Type::Nat | Type::Int | Type::Node | Type::Names(_)
        )
    }

    /// Counts the levels of sets, sequences and functions.
    pub fn nesting(&self) -> usize {
        match self {
            Type::Set(item) | Type::Seq(item) | Type::Function(_, item) => 1 + item.nesting(),
            _ => 0,
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Type::Bool => write!(f, "BOOLEAN"),
            Type::Nat => write!(f, "Nat"),
            Type::Int => write!(f, "Int"),
            Type::Node => write!(f, "Node"),
            Type::Names(names) => write!(f, "{{{}}}", names.join(", ")),
            Type::Optional(inner, null) => write!(f, r"{inner} \cup {{{null}}}"),
            Type::Set(item) => write!(f, "SUBSET {item}"),
            Type::Seq(item) => write!(f, "Seq({item})"),
            Type::Function(key, item) => write!(f, "[{key} -> {item}]"),
            Type::Records(records) => {
                let texts = Vec::from_iter(records.iter().map(|fields| record_text(fields)));
                write!(f, "{}", texts.join(r" \cup "))
            }
            Type::Unknown => write!(f, "?"),
        }
    }
}

/// Formats one kind of record, as in `[term: Nat, vote: Node]`.
pub fn record_text(fields: &[(String, Type)]) -> String {
    let texts = fields
        .iter()
        .map(|(name, values)| format!("{name}: {values}"));
    format!("[{}]", Vec::from_iter(texts).join(", "))
}
