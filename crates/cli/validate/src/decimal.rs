//! Arbitrary-precision decimals. Floats would conflate nearby numbers.

use std::fmt;

/// The number `digits * 10^exponent`. Equal numbers have equal fields.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Decimal {
    sign: &'static str,
    /// The digits, without zeros at either end.
    digits: String,
    exponent: i64,
}

impl Decimal {
    /// Parses a number such as `12`, `-0.50` or `1.5e-3`.
    pub fn parse(text: &str) -> Option<Decimal> {
        let sign = if text.starts_with('-') { "-" } else { "" };
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let exponent: i32 = exponent.parse().ok()?;

        let all = format!("{whole}{fraction}");
        if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }

        let digits = all.trim_matches('0').to_owned();
        let shift = whole.len() as i64 - all.trim_end_matches('0').len() as i64;
        let exponent = if digits.is_empty() {
            0
        } else {
            i64::from(exponent) + shift
        };
        Some(Decimal {
            sign,
            digits,
            exponent,
        })
    }

    /// Returns the integer part of `self * 10^places`, if it fits.
    pub fn scaled(&self, places: u32) -> Option<i128> {
        let exponent = self.exponent + i64::from(places);
        let length = (self.digits.len() as i64 + exponent.min(0)).max(0);

        let whole = format!("{}0{}", self.sign, &self.digits[..length as usize]);
        let factor = 10_i128.checked_pow(exponent.max(0).try_into().ok()?)?;
        whole.parse::<i128>().ok()?.checked_mul(factor)
    }
}

/// Prints the number as `serde_json` prints a float, unless that would lose digits.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Decimal {
            sign,
            digits,
            exponent,
        } = self;

        let float = format!("{sign}0{digits}e{exponent}").parse().ok();
        if let Some(float) = float.and_then(serde_json::Number::from_f64)
            && Decimal::parse(&float.to_string()).as_ref() == Some(self)
        {
            return write!(f, "{float}");
        }

        match usize::try_from(digits.len() as i64 + exponent) {
            Ok(point) if point < digits.len() => {
                let (whole, fraction) = digits.split_at(point);
                write!(f, "{sign}{whole:0>1}.{fraction}")
            }
            _ => write!(f, "{sign}{digits}e{exponent}"),
        }
    }
}

/// Returns the text that stands for a number, or `None` if `token` is not a number.
pub(crate) fn number_text(token: &str) -> Option<String> {
    let number = Decimal::parse(token)?;
    if token.contains(['.', 'e', 'E']) {
        Some(number.to_string())
    } else {
        Some(token.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_number_has_one_exact_text() {
        for (token, expected) in [
            ("1.50", "1.5"),
            ("15E-1", "1.5"),
            ("0.00", "0.0"),
            ("1e2", "100.0"),
            ("-0.100000000000000000010", "-0.10000000000000000001"),
            ("1.5e-400", "15e-401"),
        ] {
            assert_eq!(number_text(token).unwrap(), expected);
        }
    }
}
