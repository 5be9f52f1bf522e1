//! Converts requests from protobuf's text format, and replies to event values.

use modelfuzz_core::lossless_text;
use modelfuzz_core::trace::Value;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, MethodDescriptor, ReflectMessage};

use crate::{CallError, Reply, RequestError, Services};

impl Services {
    /// Parses a request such as `KV/Put key: "a"`, and returns its method and encoded message.
    ///
    /// # Errors
    ///
    /// Fails if the method or a field does not exist.
    pub fn encode(&self, request: &str) -> Result<(MethodDescriptor, Vec<u8>), RequestError> {
        let request = request.trim();
        let (path, text) = request
            .split_once(char::is_whitespace)
            .unwrap_or((request, ""));
        let method = self.method(path)?;

        // `{value|json}` escapes control characters in this way.
        let text = text.replace(r"\u00", r"\x");
        let message = DynamicMessage::parse_text_format(method.input(), &text);
        let message = message.map_err(|source| RequestError::InvalidMessage {
            request: request.to_owned(),
            expected: method.input().full_name().to_owned(),
            source,
        })?;
        Ok((method, message.encode_to_vec()))
    }
}

/// Decodes a reply. As in protobuf's JSON mapping, fields with default values are omitted.
pub(crate) fn decode(kind: MessageDescriptor, bytes: &[u8]) -> Reply {
    let name = kind.full_name().to_owned();
    match DynamicMessage::decode(kind, bytes) {
        Ok(message) => Ok(record(&message)),
        Err(error) => Err(CallError::Malformed {
            expected: format!("a {name}"),
            reason: error.to_string(),
        }),
    }
}

fn record(message: &DynamicMessage) -> Value {
    let fields = message.fields();
    let fields = fields.map(|(field, value)| {
        (
            field.name().to_owned().into(),
            convert(value, &field.kind()),
        )
    });
    Value::Record(fields.collect())
}

fn convert(value: &prost_reflect::Value, kind: &Kind) -> Value {
    use prost_reflect::Value as Proto;

    match value {
        Proto::Bool(truth) => Value::Bool(*truth),
        Proto::I32(number) => Value::Int((*number).into()),
        Proto::U32(number) => Value::Int((*number).into()),
        Proto::I64(number) => Value::Int(*number),
        Proto::U64(number) => {
            i64::try_from(*number).map_or_else(|_| number.to_string().into(), Value::Int)
        }
        Proto::F32(number) => number.to_string().into(),
        Proto::F64(number) => number.to_string().into(),
        Proto::String(text) => text.clone().into(),
        Proto::Bytes(bytes) => lossless_text(bytes).into(),
        Proto::EnumNumber(number) => match kind.as_enum().and_then(|all| all.get_value(*number)) {
            Some(variant) => variant.name().to_owned().into(),
            None => Value::Int((*number).into()),
        },
        Proto::Message(message) => record(message),
        Proto::List(items) => {
            let mut values = Vec::from_iter(items.iter().map(|item| convert(item, kind)));
            // Servers send the entries of a map in any order.
            if items
                .first()
                .and_then(Proto::as_message)
                .is_some_and(is_map_entry)
            {
                values.sort_by_cached_key(Value::to_string);
            }
            Value::Seq(values)
        }
        Proto::Map(_) => unreachable!("`Services` turns maps into lists"),
    }
}

fn is_map_entry(message: &DynamicMessage) -> bool {
    let kind = message.descriptor();
    let names = Vec::from_iter(kind.fields().map(|field| field.name().to_owned()));
    kind.name().ends_with("Entry") && kind.parent_message().is_some() && names == ["key", "value"]
}
