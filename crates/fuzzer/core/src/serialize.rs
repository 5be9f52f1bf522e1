//! Converts Rust values to events and TLA+ values using serde.

use std::fmt;

use serde_core::ser::{self, Serialize, Serializer};

use crate::node::NodeId;
use crate::trace::{Event, Text, Value};

/// Marker names for the newtypes that become nodes, constants and sets. No real Rust type can have
/// these names.
const NODE: &str = "modelfuzz::NodeId";
const CONSTANT: &str = "modelfuzz::Constant";
const SET: &str = "modelfuzz::Set";

/// The field that holds a variant's name.
const TYPE: &str = "type";

/// The field for contents that have no named fields.
const VALUE: &str = "value";

impl Value {
    /// Converts any value that implements `serde::Serialize`.
    ///
    /// ```
    /// # mod modelfuzz {
    /// #     pub use modelfuzz_core::node::NodeId;
    /// #     pub use modelfuzz_core::trace::Value;
    /// # }
    /// use modelfuzz::{NodeId, Value};
    ///
    /// #[derive(serde::Serialize)]
    /// enum Message {
    ///     Vote { term: u64, voter: NodeId, last: Option<u64> },
    /// }
    ///
    /// let message = Message::Vote { term: 2, voter: NodeId(0), last: None };
    /// assert_eq!(
    ///     Value::from_serde(&message).to_string(),
    ///     r#"[type |-> "Vote", term |-> 2, voter |-> n1, last |-> Nil]"#
    /// );
    /// ```
    ///
    /// | Rust | TLA+ |
    /// | --- | --- |
    /// | `bool`, integer, string, [`NodeId`] | Boolean, integer, string, node |
    /// | float, or integer beyond `i64` | string |
    /// | `None`, `Some(x)` | the constant `Nil`, `x` |
    /// | sequence, tuple, set | sequence, or a set with [`as_set`] |
    /// | struct, or map with string keys | record |
    /// | other map | set of pairs |
    /// | variant without data | string |
    /// | variant with data | record, with the variant name in a `type` field |
    ///
    /// Always serialise a `HashSet` with `as_set`, because its iteration order is random. An empty
    /// map becomes an empty record unless it is also serialised with `as_set`.
    ///
    /// # Panics
    ///
    /// Panics if the `Serialize` implementation returns an error.
    #[track_caller]
    pub fn from_serde<T: Serialize + ?Sized>(value: &T) -> Value {
        convert(value).into_value()
    }
}

impl Event {
    /// Converts a struct or enum variant to an event of the same name.
    ///
    /// ```
    /// # mod modelfuzz {
    /// #     pub use modelfuzz_core::node::NodeId;
    /// #     pub use modelfuzz_core::trace::Event;
    /// # }
    /// use modelfuzz::{Event, NodeId};
    ///
    /// #[derive(serde::Serialize)]
    /// enum StoreEvent {
    ///     Store { i: NodeId, v: u64 },
    /// }
    ///
    /// let event = Event::from_serde(&StoreEvent::Store { i: NodeId(1), v: 7 });
    /// assert_eq!(event.to_string(), "Store(i = n2, v = 7)");
    /// ```
    ///
    /// Fields are converted with [`Value::from_serde`], and unnamed data goes in a field called
    /// `value`. If the type has no name, as with a number or a map, the event is called `Event`.
    /// Do not put `#[serde(tag = ...)]` on the enum, or every event will be named after the enum itself.
    ///
    /// # Panics
    ///
    /// Panics if the `Serialize` implementation returns an error.
    #[track_caller]
    pub fn from_serde<T: Serialize + ?Sized>(step: &T) -> Event {
        let Converted { name, contents } = convert(step);
        let name = match name {
            Name::Struct(name) | Name::Variant(name) => name,
            Name::None => "Event",
        };

        let mut event = Event::new(name);
        event.fields = match contents {
            Some(Value::Record(fields)) => fields,
            Some(value) => vec![(VALUE.into(), value)],
            None => Vec::new(),
        };
        event
    }
}

/// Serialises a collection as a TLA+ set instead of a sequence.
///
/// ```
/// # use modelfuzz_core::{self as modelfuzz, trace::Event};
/// #[derive(serde::Serialize)]
/// struct Elected {
///     #[serde(serialize_with = "modelfuzz::as_set")]
///     terms: Vec<u64>,
/// }
///
/// let event = Event::from_serde(&Elected { terms: vec![2, 1] });
/// assert_eq!(event.to_string(), "Elected(terms = {1, 2})");
/// ```
///
/// # Errors
///
/// Propagates any error from the serialiser.
pub fn as_set<T: Serialize, S: Serializer>(items: &T, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_newtype_struct(SET, items)
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_newtype_struct(NODE, &self.0)
    }
}

/// Lets a value be a field of a struct that is passed to [`Value::from_serde`].
impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Bool(truth) => truth.serialize(serializer),
            Value::Int(number) => number.serialize(serializer),
            Value::Str(text) => text.serialize(serializer),
            Value::Node(node) => node.serialize(serializer),
            Value::Constant(name) => serializer.serialize_newtype_struct(CONSTANT, name),
            Value::Seq(items) => items.serialize(serializer),
            Value::Set(items) => as_set(items, serializer),
            Value::Record(fields) => {
                serializer.collect_map(fields.iter().map(|(name, value)| (name, value)))
            }
        }
    }
}

#[track_caller]
fn convert<T: Serialize + ?Sized>(value: &T) -> Converted {
    expect_converted(value.serialize(Converter))
}

#[track_caller]
fn expect_converted(outcome: Outcome) -> Converted {
    match outcome {
        Ok(converted) => converted,
        Err(error) => panic!("could not serialize a value for modelfuzz: {error}"),
    }
}

fn part<T: Serialize + ?Sized>(value: &T) -> Result<Value, Error> {
    Ok(value.serialize(Converter)?.into_value())
}

/// A value with the name of its struct or variant. Events and values use the name differently.
struct Converted {
    name: Name,
    /// The data, or `None` for a struct or a variant without data.
    contents: Option<Value>,
}

#[derive(Clone, Copy)]
enum Name {
    None,
    Struct(&'static str),
    Variant(&'static str),
}

impl Converted {
    #[cfg_attr(not(fuzzing), inline(always))]
    fn into_value(self) -> Value {
        match self.name {
            Name::Variant(name) => self.into_variant(name),
            _ => self.contents.unwrap_or(Value::Seq(Vec::new())),
        }
    }

    fn into_variant(self, name: &'static str) -> Value {
        match self.contents {
            None => Value::Str(name.into()),
            Some(Value::Record(mut fields)) if fields.iter().all(|(field, _)| field != TYPE) => {
                fields.insert(0, (TYPE.into(), Value::Str(name.into())));
                Value::Record(fields)
            }
            Some(value) => Value::record([(TYPE, Value::str(name)), (VALUE, value)]),
        }
    }
}

type Outcome = Result<Converted, Error>;

#[inline]
fn named(name: Name, contents: Option<Value>) -> Outcome {
    Ok(Converted { name, contents })
}

fn plain(value: impl Into<Value>) -> Outcome {
    named(Name::None, Some(value.into()))
}

/// Returns a set in a canonical order, independent of hash table iteration order.
fn sorted_set(mut items: Vec<Value>) -> Value {
    items.sort();
    Value::Set(items)
}

#[derive(Debug)]
struct Error(String);

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

impl ser::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Error {
        Error(message.to_string())
    }
}

struct Converter;

/// Defines the methods for types that convert to [`Value`] with `From`.
macro_rules! serialize_plain {
    ($($method:ident: $type:ty),*) => {
        $(#[cfg_attr(not(fuzzing), inline)]
        fn $method(self, value: $type) -> Outcome {
            plain(value)
        })*
    };
}

impl Serializer for Converter {
    type Ok = Converted;
    type Error = Error;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Entries;
    type SerializeStruct = Fields;
    type SerializeStructVariant = Fields;

    serialize_plain!(
        serialize_bool: bool,
        serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64,
        serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64,
        serialize_i128: i128, serialize_u128: u128
    );

    fn serialize_f32(self, value: f32) -> Outcome {
        plain(value.to_string())
    }

    fn serialize_f64(self, value: f64) -> Outcome {
        plain(value.to_string())
    }

    fn serialize_char(self, value: char) -> Outcome {
        plain(value.to_string())
    }

    fn serialize_str(self, value: &str) -> Outcome {
        plain(Value::str(value))
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Outcome {
        plain(Value::Seq(bytes.iter().copied().map(Value::from).collect()))
    }

    fn serialize_none(self) -> Outcome {
        plain(Value::NIL)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Outcome {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Outcome {
        named(Name::None, None)
    }

    fn serialize_unit_struct(self, name: &'static str) -> Outcome {
        named(Name::Struct(name), None)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Outcome {
        named(Name::Variant(variant), None)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Outcome {
        match (name, part(value)?) {
            (NODE, Value::Int(number)) => {
                plain(NodeId(u8::try_from(number).expect("a node is a byte")))
            }
            (CONSTANT, Value::Str(name)) => plain(Value::Constant(name)),
            (SET, Value::Seq(items) | Value::Set(items)) => plain(sorted_set(items)),
            (SET, Value::Record(fields)) if fields.is_empty() => plain(Value::Set(Vec::new())),
            (SET, other) => Err(Error(format!(
                "`as_set` expected a collection, found {other}"
            ))),
            (_, value) => named(Name::Struct(name), Some(value)),
        }
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Outcome {
        named(Name::Variant(variant), Some(part(value)?))
    }

    fn serialize_seq(self, len: Option<usize>) -> Result<Items, Error> {
        Ok(Items(Name::None, Vec::with_capacity(len.unwrap_or(0))))
    }

    fn serialize_tuple(self, len: usize) -> Result<Items, Error> {
        self.serialize_seq(Some(len))
    }

    fn serialize_tuple_struct(self, name: &'static str, _: usize) -> Result<Items, Error> {
        Ok(Items(Name::Struct(name), Vec::new()))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Items, Error> {
        Ok(Items(Name::Variant(variant), Vec::new()))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Entries, Error> {
        Ok(Entries::default())
    }

    fn serialize_struct(self, name: &'static str, len: usize) -> Result<Fields, Error> {
        Ok(Fields(Name::Struct(name), Vec::with_capacity(len)))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        len: usize,
    ) -> Result<Fields, Error> {
        // A value gets one more field for the variant's name.
        Ok(Fields(Name::Variant(variant), Vec::with_capacity(len + 1)))
    }
}

/// The items of a sequence or a tuple.
struct Items(Name, Vec<Value>);

impl Items {
    // This is not generic, so cargo-fuzz does not instrument it as part of the user's crate.
    #[cfg_attr(not(fuzzing), inline(always))]
    fn push(&mut self, item: Outcome) -> Result<(), Error> {
        self.1.push(item?.into_value());
        Ok(())
    }
}

/// Implements one of serde's sequence-like traits.
macro_rules! serialize_items {
    ($trait:ident, $method:ident) => {
        impl ser::$trait for Items {
            type Ok = Converted;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
                self.push(value.serialize(Converter))
            }

            fn end(self) -> Outcome {
                named(self.0, Some(Value::Seq(self.1)))
            }
        }
    };
}

serialize_items!(SerializeSeq, serialize_element);
serialize_items!(SerializeTuple, serialize_element);
serialize_items!(SerializeTupleStruct, serialize_field);
serialize_items!(SerializeTupleVariant, serialize_field);

/// The fields of a struct or a variant.
struct Fields(Name, Vec<(Text, Value)>);

impl Fields {
    #[cfg_attr(not(fuzzing), inline(always))]
    fn push(&mut self, name: &'static str, value: Outcome) -> Result<(), Error> {
        self.1.push((name.into(), value?.into_value()));
        Ok(())
    }
}

/// Implements one of serde's struct-like traits.
macro_rules! serialize_fields {
    ($trait:ident) => {
        impl ser::$trait for Fields {
            type Ok = Converted;
            type Error = Error;

            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> Result<(), Error> {
                self.push(name, value.serialize(Converter))
            }

            fn end(self) -> Outcome {
                named(self.0, Some(Value::Record(self.1)))
            }
        }
    };
}

serialize_fields!(SerializeStruct);
serialize_fields!(SerializeStructVariant);

/// The entries of a map.
#[derive(Default)]
struct Entries {
    keys: Vec<Value>,
    values: Vec<Value>,
}

impl ser::SerializeMap for Entries {
    type Ok = Converted;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.keys.push(part(key)?);
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.values.push(part(value)?);
        Ok(())
    }

    fn end(self) -> Outcome {
        let mut names = Vec::new();
        for key in &self.keys {
            let Value::Str(name) = key else {
                let entries = self.keys.into_iter().zip(self.values);
                let pairs = entries.map(|(key, value)| Value::Seq(vec![key, value]));
                return plain(sorted_set(pairs.collect()));
            };
            names.push(name.clone());
        }

        // Hash table iteration order varies between executions.
        let mut fields: Vec<(Text, Value)> = names.into_iter().zip(self.values).collect();
        fields.sort();
        plain(Value::Record(fields))
    }
}

#[cfg(test)]
mod tests {
    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    struct Entry {
        term: u8,
    }

    #[derive(Serialize)]
    enum StoreEvent {
        Idle,
        Wrapped(Entry),
        Number(i32),
        Pair(bool, char),
        Typed { r#type: u8 },
    }

    /// A map that keeps the order of its entries, like a hash table with an unlucky seed.
    struct Map<K>(Vec<(K, u8)>);

    impl<K: Serialize> Serialize for Map<K> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
        }
    }

    fn value(value: impl Serialize) -> String {
        Value::from_serde(&value).to_string()
    }

    #[test]
    fn a_variant_is_the_type_of_a_value_and_the_name_of_an_event() {
        for (step, as_value, as_event) in [
            (StoreEvent::Idle, r#""Idle""#, "Idle()"),
            (
                StoreEvent::Wrapped(Entry { term: 1 }),
                r#"[type |-> "Wrapped", term |-> 1]"#,
                "Wrapped(term = 1)",
            ),
            (
                StoreEvent::Number(-1),
                r#"[type |-> "Number", value |-> -1]"#,
                "Number(value = -1)",
            ),
            (
                StoreEvent::Pair(true, 'x'),
                r#"[type |-> "Pair", value |-> <<TRUE, "x">>]"#,
                r#"Pair(value = <<TRUE, "x">>)"#,
            ),
            (
                StoreEvent::Typed { r#type: 2 },
                r#"[type |-> "Typed", value |-> [type |-> 2]]"#,
                "Typed(type = 2)",
            ),
        ] {
            assert_eq!(value(&step), as_value);
            assert_eq!(Event::from_serde(&step).to_string(), as_event);
        }
    }

    #[test]
    fn the_order_of_a_map_does_not_matter() {
        assert_eq!(value(Map(vec![("b", 1), ("a", 2)])), "[a |-> 2, b |-> 1]");
        assert_eq!(
            value(Map(vec![(NodeId(1), 1), (NodeId(0), 2)])),
            "{<<n1, 2>>, <<n2, 1>>}"
        );
    }

    #[test]
    fn an_empty_map_can_be_a_set() {
        let set = as_set(&Map::<NodeId>(Vec::new()), Converter).unwrap();
        assert_eq!(set.into_value(), Value::Set(Vec::new()));
    }

    #[test]
    fn numbers_that_tla_lacks_stay_distinct() {
        assert_eq!(
            value((i64::MAX as u64, u64::MAX, 0.5)),
            r#"<<9223372036854775807, "18446744073709551615", "0.5">>"#
        );
    }
}
