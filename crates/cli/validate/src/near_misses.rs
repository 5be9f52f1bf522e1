//! Refuses a line whose event or variable stands in a field with the wrong name.
//!
//! Other fields are ignored, so the spec would be free to do anything in its place.

use serde_json::Value as Json;

use crate::fields::Fields;
use crate::format::LogFormat;
use crate::lines::LineError;

/// Fails if one of the `unused` fields differs from a `missing` name only in case, `_` or `-`.
pub(crate) fn check_spelling<'f>(
    unused: impl Iterator<Item = &'f String>,
    missing: &[&str],
) -> Result<(), LineError> {
    for field in unused {
        if let Some(name) = missing.iter().find(|name| letters(name).eq(letters(field))) {
            return Err(LineError::new(
                format!("the field `{field}` would be ignored, because the spec calls it `{name}`"),
                format!(
                    "rename it in a log format (--log-format=FILE): fields.{field:?} = \"{name}\", \
                     or to \"unused\" if it is something else"
                ),
            ));
        }
    }
    Ok(())
}

/// Fails if one of the `unused` fields of a line without an event names an action.
pub(crate) fn check_event_field<'f>(
    mut unused: impl Iterator<Item = &'f String>,
    fields: &Fields,
    format: &LogFormat,
    is_action: impl Fn(&String) -> bool,
) -> Result<(), LineError> {
    let names_action =
        |field: &&String| matches!(&fields[*field], Json::String(it) if is_action(it));
    match unused.find(names_action) {
        Some(field) if !format.event.is_empty() => Err(LineError::new(
            format!(
                "the line has no field `{}`, but its field `{field}` names an action",
                format.event
            ),
            format!(
                "choose that field in a log format (--log-format=FILE): event = {field:?}, or \
                 check only the state: event = \"\""
            ),
        )),
        _ => Ok(()),
    }
}

fn letters(name: &str) -> impl Iterator<Item = u8> {
    let letters = name.bytes().filter(|byte| !matches!(byte, b'_' | b'-'));
    letters.map(|byte| byte.to_ascii_lowercase())
}
