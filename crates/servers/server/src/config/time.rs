//! Durations and dates in cluster files.

use std::fmt;
use std::time::Duration;

use modelfuzz_loader::protocol::{MILLISECOND, SECOND};
use serde::Deserialize;
use toml::value::Datetime;

/// A duration, written with a unit as in `"500ms"` or `"1m 30s"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Milliseconds(pub u32);

impl Milliseconds {
    pub(crate) fn nanoseconds(self) -> i64 {
        i64::from(self.0) * MILLISECOND
    }
}

impl TryFrom<toml::Value> for Milliseconds {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Milliseconds, String> {
        const EXPECTED: &str = r#"expected a duration with a unit, such as "500ms" or "2s""#;

        let text = value.as_str().ok_or(EXPECTED)?;
        let duration = humantime::parse_duration(text)
            .map_err(|_| format!("invalid value {text:?}: {EXPECTED}"))?;

        match u32::try_from(duration.as_millis()) {
            Ok(count) if Duration::from_millis(count.into()) == duration => Ok(Milliseconds(count)),
            _ => Err(format!(
                "invalid value {text:?}: expected whole milliseconds, and at most 49 days"
            )),
        }
    }
}

impl fmt::Display for Milliseconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1000) {
            write!(f, "{}s", self.0 / 1000)
        } else {
            write!(f, "{}ms", self.0)
        }
    }
}

/// Returns the start of a day in nanoseconds since 1970, or `None` unless the value is a plain date
/// between 1980 and 2099.
pub(super) fn midnight(date: Datetime) -> Option<i64> {
    if date.time.is_some() || !(1980..2100).contains(&date.date?.year) {
        return None;
    }

    let time = humantime::parse_rfc3339(&format!("{date}T00:00:00Z")).ok()?;
    let seconds = time.duration_since(std::time::UNIX_EPOCH).ok()?.as_secs();
    Some(seconds.cast_signed() * SECOND)
}
