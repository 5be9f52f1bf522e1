//! Printing of values in TLA+ notation.

use std::fmt::{self, Write};

use super::{Function, Lazy, Record, Seq, Set, Symbol, Value};

/// A piece of output that is still to be printed.
pub(super) enum Piece<'a> {
    Value(&'a Value),
    Name(&'a Symbol),
    Text(&'static str),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_value(self, f)
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_value(self, f)
    }
}

/// Prints compound types like the [`Value`] that contains them.
macro_rules! print_as_value {
    ($($kind:ident),*) => {$(
        impl fmt::Display for $kind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write_value(&Value::$kind(self.clone()), f)
            }
        }

        impl fmt::Debug for $kind {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write_value(&Value::$kind(self.clone()), f)
            }
        }
    )*};
}

print_as_value!(Set, Seq, Record, Function, Lazy);

fn write_value(value: &Value, out: &mut dyn Write) -> fmt::Result {
    // Use an explicit stack instead of recursion, because values can be deeply nested.
    let mut rest = vec![Piece::Value(value)];
    while let Some(piece) = rest.pop() {
        match piece {
            Piece::Text(text) => out.write_str(text)?,
            Piece::Name(name) => out.write_str(name.as_str())?,
            Piece::Value(Value::Bool(value)) => {
                out.write_str(if *value { "TRUE" } else { "FALSE" })?
            }
            Piece::Value(Value::Int(value)) => write!(out, "{value}")?,
            Piece::Value(Value::Model(name)) => out.write_str(name.as_str())?,
            Piece::Value(Value::Str(text)) => write_string(text.as_str(), out)?,
            Piece::Value(value) => {
                let start = rest.len();
                compound(value, &mut rest);
                // The first piece must be on top of the stack.
                rest[start..].reverse();
            }
        }
    }
    Ok(())
}

/// Writes a TLA+ string with its quotes and escapes.
fn write_string(text: &str, out: &mut dyn Write) -> fmt::Result {
    out.write_char('"')?;
    for character in text.chars() {
        match character {
            '"' => out.write_str("\\\"")?,
            '\\' => out.write_str("\\\\")?,
            '\t' => out.write_str("\\t")?,
            '\n' => out.write_str("\\n")?,
            '\u{c}' => out.write_str("\\f")?,
            '\r' => out.write_str("\\r")?,
            other => out.write_char(other)?,
        }
    }
    out.write_char('"')
}

/// Appends the pieces of a compound value in order.
fn compound<'a>(value: &'a Value, out: &mut Vec<Piece<'a>>) {
    match value {
        Value::Set(set) => listed("{", set.as_slice(), ", ", "}", out),
        Value::Seq(seq) => listed("<<", seq.as_slice(), ", ", ">>", out),
        Value::Record(record) => {
            out.push(Piece::Text("["));
            for (at, (name, value)) in record.fields().enumerate() {
                let between = if at == 0 { "" } else { ", " };
                out.extend([
                    Piece::Text(between),
                    Piece::Name(name),
                    Piece::Text(" |-> "),
                    Piece::Value(value),
                ]);
            }
            out.push(Piece::Text("]"));
        }
        Value::Function(function) => {
            // A `Function` is never empty, so the first entry can open the parenthesis.
            for (at, (key, value)) in function.entries().enumerate() {
                let between = if at == 0 { "(" } else { " @@ " };
                out.extend([
                    Piece::Text(between),
                    Piece::Value(key),
                    Piece::Text(" :> "),
                    Piece::Value(value),
                ]);
            }
            out.push(Piece::Text(")"));
        }
        Value::Lazy(lazy) => lazy.pieces(out),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => {
            unreachable!("`write_value` prints values without parts")
        }
    }
}

/// Appends values with a separator between brackets.
pub(super) fn listed<'a>(
    open: &'static str,
    items: &'a [Value],
    between: &'static str,
    close: &'static str,
    out: &mut Vec<Piece<'a>>,
) {
    out.push(Piece::Text(open));
    for (at, item) in items.iter().enumerate() {
        if at > 0 {
            out.push(Piece::Text(between));
        }
        out.push(Piece::Value(item));
    }
    out.push(Piece::Text(close));
}

/// The maximum length of a value in an error message, in bytes.
const MAX_BYTES_IN_MESSAGE: usize = 200;

/// Prints a value and truncates the output after about `limit` bytes. Created by [`Value::brief`].
#[derive(Clone, Copy, Debug)]
pub struct Brief<'a> {
    value: &'a Value,
    limit: usize,
}

impl Value {
    /// Returns an object that prints the value in TLA+ notation and truncates the output after
    /// about `limit` bytes. Printing is fast even for huge values.
    pub fn brief(&self, limit: usize) -> Brief<'_> {
        Brief { value: self, limit }
    }

    /// Returns the value in TLA+ notation, or `None` if the text would be longer than about `limit`
    /// bytes. Shared parts are printed at every occurrence, so a small value can produce huge
    /// output.
    pub fn text_within(&self, limit: usize) -> Option<String> {
        let mut short = LimitedWriter {
            text: String::new(),
            limit,
        };
        write_value(self, &mut short).ok()?;
        Some(short.text)
    }

    /// Calls [`Value::brief`] with the limit for error messages.
    pub(super) fn short(&self) -> Brief<'_> {
        self.brief(MAX_BYTES_IN_MESSAGE)
    }
}

impl fmt::Display for Brief<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut short = LimitedWriter {
            text: String::new(),
            limit: self.limit,
        };
        let cut = write_value(self.value, &mut short).is_err();

        f.write_str(&short.text)?;
        if cut { f.write_str("...") } else { Ok(()) }
    }
}

/// A writer that fails at its limit, which stops the printing.
struct LimitedWriter {
    text: String,
    limit: usize,
}

impl Write for LimitedWriter {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            if self.text.len() >= self.limit {
                return Err(fmt::Error);
            }
            self.text.push(character);
        }
        Ok(())
    }
}
