//! Parses timestamps so that logs can be merged.

use std::ops::Range;

use serde_json::Value as Json;

use crate::decimal::Decimal;
use crate::lines::LineError;

/// The number of subdivisions per second, or per other time unit.
pub(crate) const PARTS: i128 = 1_000_000_000;

/// Parses a number, or a date with a time such as `2024-05-01T12:00:00.123Z` or
/// `2024/05/01 12:00:00,123`.
pub(crate) fn parse_time(value: &Json) -> Result<i128, LineError> {
    let time = match value {
        Json::Number(number) => parse_number(&number.to_string()),
        // Try numbers first, because a long number could also parse as a date.
        Json::String(text) => parse_number(text).or_else(|| parse_date(text)),
        _ => None,
    };

    time.ok_or_else(|| {
        LineError::new(
            format!("the time is {value}, which is not supported"),
            "log a number or a time such as 2024-05-01T12:00:00.123Z, or use --order=causal, \
             which needs no timestamps",
        )
    })
}

fn parse_number(text: &str) -> Option<i128> {
    // A float would round a time in nanoseconds.
    Decimal::parse(text)?.scaled(PARTS.ilog10())
}

/// Parses a date with a time, as nanoseconds in UTC.
fn parse_date(text: &str) -> Option<i128> {
    // The numbers have the positions of `YYYY-MM-DD hh:mm:ss`. The separators do not matter.
    let number = |range: Range<usize>| text.get(range)?.parse::<i64>().ok();
    let (year, month, day) = (number(0..4)?, number(5..7)?, number(8..10)?);
    let (hour, minute, second) = (number(11..13)?, number(14..16)?, number(17..19)?);
    let rest = &text[19..];

    let local = days(year, month, day) * 86_400 + hour * 3600 + minute * 60 + second;
    let utc = local - parse_offset(rest)?;
    Some(i128::from(utc) * PARTS + parse_fraction(rest))
}

/// Parses leading fractional seconds, such as `.25`, into nanoseconds.
fn parse_fraction(text: &str) -> i128 {
    let Some(rest) = text.strip_prefix(['.', ',']) else {
        return 0;
    };

    let digits: String = rest
        .chars()
        .take_while(char::is_ascii_digit)
        .take(9)
        .collect();
    format!("{digits:0<9}")
        .parse()
        .expect("nine digits are a number")
}

/// Parses a UTC offset such as `+02`, `+0200` or `+02:00` into seconds.
fn parse_offset(text: &str) -> Option<i64> {
    let Some(sign) = text.find(['+', '-']) else {
        return Some(0);
    };

    let digits = text[sign + 1..].replace(':', "");
    let (hours, minutes) = digits.split_at_checked(2)?;
    let hours: u8 = hours.parse().ok()?;
    let minutes: u8 = if minutes.is_empty() {
        0
    } else {
        minutes.parse().ok()?
    };

    let seconds = i64::from(hours) * 3600 + i64::from(minutes) * 60;
    let is_west = text[sign..].starts_with('-');
    Some(if is_west { -seconds } else { seconds })
}

/// Returns the number of days since 1 March of the year 0 (Gregorian calendar).
fn days(year: i64, month: i64, day: i64) -> i64 {
    // The year starts in March, so that the leap day is the last day.
    let (year, month) = if month > 2 {
        (year, month - 3)
    } else {
        (year - 1, month + 9)
    };

    // From March on, the lengths 31, 30, 31, 30, 31 repeat: five months have 153 days.
    year * 365 + year / 4 - year / 100 + year / 400 + (month * 153 + 2) / 5 + day - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_sort_chronologically() {
        let times = [
            "2023-12-31T23:59:59Z",
            "2024-01-01T00:00:00+00:00",
            "2024-02-29 12:00:00,5",
            "2024-03-01T01:00:00.25+02:00",
            "2024/03/01 00:00:00.1",
            "2024-03-01T00:00:00.10001Z",
            "2024-03-01T00:00:00-0030",
        ];

        let parsed = times.map(time);
        assert!(parsed.is_sorted_by(|a, b| a < b), "{parsed:?}");
    }

    fn time(text: &str) -> i128 {
        parse_time(&Json::from(text)).unwrap()
    }

    #[test]
    fn a_number_in_quotes_is_the_same_time() {
        assert_eq!(parse_time(&Json::from(3)), Ok(time("3.0")));

        let nanoseconds = Json::from(1_714_564_800_123_456_789_i64);
        assert_eq!(parse_time(&nanoseconds), Ok(time("1714564800123456789")));
    }

    #[test]
    fn an_offset_needs_no_minutes() {
        assert_eq!(time("2024-05-01 12:00:00+02"), time("2024-05-01 10:00:00"));
    }

    #[test]
    fn words_are_not_times() {
        for text in ["noon", "NaN", "inf"] {
            assert!(parse_time(&Json::from(text)).is_err(), "{text}");
        }
    }

    #[test]
    fn dates_agree_with_unix_time() {
        let epoch = time("1970-01-01T00:00:00Z");
        for (date, unix) in [
            ("2000-02-29T23:59:58Z", "951868798"),
            ("2024-05-01T17:30:00.5+05:30", "1714564800.5"),
            ("2024-05-01T08:15:00-0345", "1714564800"),
            ("2100-03-01T00:00:00Z", "4107542400"),
        ] {
            assert_eq!(time(date) - epoch, time(unix), "{date}");
        }
    }

    #[test]
    fn each_month_has_its_length() {
        assert_eq!(days(0, 3, 1), 0);

        let lengths = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30];
        for (month, length) in (1..).zip(lengths) {
            assert_eq!(days(2024, month + 1, 1) - days(2024, month, 1), length);
        }
    }
}
