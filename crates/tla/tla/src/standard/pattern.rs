//! An operator that no spec can name. The compiler uses it to test the fields of a message early.

use crate::value::Value;

/// The name of the operator that compares a value with one field of a pattern.
pub const FITS: &str = "<fits>";

/// Implements [`FITS`].
pub fn fits(args: &[Value]) -> Result<Value, String> {
    Ok(Value::Bool(match (&args[0], &args[1]) {
        (Value::Seq(items), Value::Int(length)) => items.len() as i64 == *length,
        (Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_), Value::Seq(allowed)) => {
            allowed.as_slice().contains(&args[0])
        }
        _ => true,
    }))
}
