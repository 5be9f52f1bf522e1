//! Canonical bytes: a serialisation of values in which equal values have equal bytes.
//!
//! Different values have different bytes, and no value's bytes are a prefix of another's. Each
//! value starts with a tag:
//!
//! | Tag | Value | Content |
//! | --- | --- | --- |
//! | 0, 1 | `FALSE`, `TRUE` | |
//! | 2 | integer | the number in zigzag encoding, written like a count |
//! | 3, 4 | string, model value | number of bytes, UTF-8 text |
//! | 5 | set | count, elements in ascending order |
//! | 6 | sequence | count, elements |
//! | 7 | record | count, names in ascending order (strings without a tag), their values |
//! | 8 | function | count, domain in ascending order, values in the same order |
//! | 16 to 28 | lazy set that cannot be enumerated | count, names, count, children |
//!
//! Counts use the shortest LEB128 encoding. Elements are sorted by [`Value`]'s `Ord`
//! implementation. A lazy set that can be enumerated is written like an explicit set.
//! `lazy/kind.rs` lists the tags of the others.

use std::rc::Rc;

use crate::hash::Map;

use super::{Lazy, Record, Seq, Set, Shape, Symbol, Symbols, Value};

const FALSE: u8 = 0;
const TRUE: u8 = 1;
const INT: u8 = 2;
const STRING: u8 = 3;
const MODEL: u8 = 4;
const SET: u8 = 5;
const SEQ: u8 = 6;
const RECORD: u8 = 7;
const FUNCTION: u8 = 8;

impl Value {
    /// Appends the canonical bytes of the value to `out`. [`read_canonical`] reads them back.
    pub fn write_canonical(&self, out: &mut Vec<u8>) {
        // Each stack level holds the unwritten parts of one value.
        let mut rest = vec![std::slice::from_ref(self).iter()];
        while let Some(mut level) = rest.pop() {
            while let Some(value) = level.next() {
                if !write_atom(value, out) {
                    // The parts of this value come before the rest of its level.
                    rest.push(level);
                    write_head(value, out, &mut rest);
                    break;
                }
            }
        }
    }
}

/// Writes an atomic value. Returns `false` for other values.
#[inline]
fn write_atom(value: &Value, out: &mut Vec<u8>) -> bool {
    match value {
        Value::Bool(value) => out.push(if *value { TRUE } else { FALSE }),
        Value::Int(value) => {
            out.push(INT);
            // Zigzag encoding maps 0, -1, 1, -2 to 0, 1, 2, 3, so small numbers stay short.
            write_count(((value << 1) ^ (value >> 63)) as u64, out);
        }
        Value::Str(text) => write_text(STRING, text, out),
        Value::Model(name) => write_text(MODEL, name, out),
        _ => return false,
    }
    true
}

/// Writes everything before the parts of a compound value, and pushes the parts on the stack
/// `rest`.
fn write_head<'a>(
    value: &'a Value,
    out: &mut Vec<u8>,
    rest: &mut Vec<std::slice::Iter<'a, Value>>,
) {
    match value {
        Value::Set(set) => write_listed(SET, set.as_slice(), out, rest),
        Value::Seq(seq) => write_listed(SEQ, seq.as_slice(), out, rest),
        Value::Record(record) => {
            write_size(RECORD, record.len(), out);
            out.extend_from_slice(record.shape().canonical());
            rest.push(record.values().iter());
        }
        Value::Function(function) => {
            // The stack reverses the order, so the domain is written before the values.
            rest.push(function.values().iter());
            write_listed(FUNCTION, function.domain().as_slice(), out, rest);
        }
        Value::Lazy(lazy) => match lazy.elements() {
            Some(set) => write_listed(SET, set.as_slice(), out, rest),
            None => {
                write_size(lazy.tag(), lazy.names().len(), out);
                write_names(lazy.names(), out);
                write_count(lazy.children().len() as u64, out);
                rest.push(lazy.children().iter());
            }
        },
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => {
            unreachable!("`write_atom` writes values without parts")
        }
    }
}

fn write_listed<'a>(
    tag: u8,
    items: &'a [Value],
    out: &mut Vec<u8>,
    rest: &mut Vec<std::slice::Iter<'a, Value>>,
) {
    write_size(tag, items.len(), out);
    rest.push(items.iter());
}

fn write_size(tag: u8, size: usize, out: &mut Vec<u8>) {
    out.push(tag);
    write_count(size as u64, out);
}

fn write_text(tag: u8, symbol: &Symbol, out: &mut Vec<u8>) {
    out.push(tag);
    write_names(std::slice::from_ref(symbol), out);
}

/// Writes strings, each prefixed with its length in bytes.
pub(super) fn write_names(names: &[Symbol], out: &mut Vec<u8>) {
    for name in names {
        write_count(name.as_str().len() as u64, out);
        out.extend_from_slice(name.as_str().as_bytes());
    }
}

/// Writes a number in LEB128: seven bits in each byte, the lowest bits first. The highest bit of a
/// byte indicates that another byte follows.
fn write_count(mut count: u64, out: &mut Vec<u8>) {
    while count >= 0x80 {
        out.push(count as u8 | 0x80);
        count >>= 7;
    }
    out.push(count as u8);
}

/// A table of symbols and shapes for reading values. Values with the same symbols and shapes are
/// faster to compare.
#[derive(Clone, Debug, Default)]
pub struct Interner {
    symbols: Symbols,
    /// The shapes, keyed by the canonical bytes of their names.
    shapes: Map<Box<[u8]>, Rc<Shape>>,
}

impl Interner {
    /// Creates an interner with known symbols and shapes. Reading a value adds the others.
    pub fn new(symbols: Symbols, shapes: &[Rc<Shape>]) -> Interner {
        let shapes = shapes
            .iter()
            .map(|shape| (shape.canonical().into(), shape.clone()));
        Interner {
            symbols,
            shapes: shapes.collect(),
        }
    }

    fn shape(&mut self, canonical: &[u8], names: &[Symbol]) -> Rc<Shape> {
        if let Some(known) = self.shapes.get(canonical) {
            return known.clone();
        }

        let shape = Shape::new(names.to_vec());
        self.shapes.insert(canonical.into(), shape.clone());
        shape
    }
}

/// Reads a value from the start of `bytes`, which [`Value::write_canonical`] has written. Returns
/// the value and the number of bytes consumed, or `None` if the bytes do not start with a value.
pub fn read_canonical(bytes: &[u8], interner: &mut Interner) -> Option<(Value, usize)> {
    let mut reader = Reader {
        bytes,
        at: 0,
        interner,
    };
    let value = reader.value()?;
    Some((value, reader.at))
}

/// A compound value that is not complete yet.
struct Frame {
    tag: u8,
    /// The names of a lazy set.
    names: Vec<Symbol>,
    /// The shape of a record.
    shape: Option<Rc<Shape>>,
    parts: Vec<Value>,
    /// The number of parts left to read.
    missing: u64,
}

impl Frame {
    fn new(tag: u8, missing: u64) -> Frame {
        Frame {
            tag,
            names: Vec::new(),
            shape: None,
            parts: Vec::new(),
            missing,
        }
    }

    /// Returns the value when all of its parts are known.
    fn finish(self) -> Option<Value> {
        let Frame {
            tag,
            names,
            shape,
            mut parts,
            ..
        } = self;

        match tag {
            SET => Some(Value::Set(Set::new(parts))),
            SEQ => Some(Value::Seq(Seq::new(parts))),
            RECORD => {
                let shape = shape.expect("the frame of a record has a shape");
                Some(Value::Record(Record::with_shape(&shape, parts)))
            }
            FUNCTION => {
                // The first half of the parts is the domain.
                let values = parts.split_off(parts.len() / 2);
                if !parts.is_sorted_by(|a, b| a < b) {
                    return None;
                }
                Some(Value::function(Set::from_sorted(parts), values))
            }
            _ => Lazy::from_parts(tag, names, parts),
        }
    }
}

/// A complete value, or the start of a compound value.
enum Start {
    Done(Value),
    Parts(Frame),
}

struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    interner: &'a mut Interner,
}

impl Reader<'_> {
    fn value(&mut self) -> Option<Value> {
        let mut stack: Vec<Frame> = Vec::new();
        loop {
            let mut value = match self.start()? {
                Start::Done(value) => value,
                Start::Parts(frame) if frame.missing == 0 => frame.finish()?,
                Start::Parts(frame) => {
                    stack.push(frame);
                    continue;
                }
            };

            // The value can complete its parent, which can complete the next parent, and so on.
            loop {
                let Some(mut frame) = stack.pop() else {
                    return Some(value);
                };

                frame.parts.push(value);
                frame.missing -= 1;
                if frame.missing > 0 {
                    stack.push(frame);
                    break;
                }
                value = frame.finish()?;
            }
        }
    }

    /// Reads an atomic value, or everything before the parts of a compound value.
    fn start(&mut self) -> Option<Start> {
        let tag = self.byte()?;
        Some(match tag {
            FALSE | TRUE => Start::Done(Value::Bool(tag == TRUE)),
            INT => {
                let zigzag = self.count()?;
                // The lowest bit is the sign. For a negative number, the other bits are inverted.
                Start::Done(Value::Int((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64)))
            }
            STRING => Start::Done(Value::Str(self.name()?)),
            MODEL => Start::Done(Value::Model(self.name()?)),
            SET | SEQ => Start::Parts(Frame::new(tag, self.size()?)),
            // Each entry has two parts: an argument and a value.
            FUNCTION => Start::Parts(Frame::new(tag, self.size()?.saturating_mul(2))),
            RECORD => {
                let shape = self.shape()?;
                Start::Parts(Frame {
                    shape: Some(shape.clone()),
                    ..Frame::new(tag, shape.len() as u64)
                })
            }
            // The other tags belong to lazy sets. `Frame::finish` rejects an unknown tag.
            _ => {
                let size = self.size()?;
                let names = self.names(size)?;
                Start::Parts(Frame {
                    names,
                    ..Frame::new(tag, self.size()?)
                })
            }
        })
    }

    fn byte(&mut self) -> Option<u8> {
        let byte = self.bytes.get(self.at).copied()?;
        self.at += 1;
        Some(byte)
    }

    /// Reads a count of bytes or parts. The input must have at least that many bytes left.
    fn size(&mut self) -> Option<u64> {
        let size = self.count()?;
        let remaining = (self.bytes.len() - self.at) as u64;
        (size <= remaining).then_some(size)
    }

    /// Reads a count, which must fit into 64 bits.
    fn count(&mut self) -> Option<u64> {
        let mut count = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & 0x7f);
            // Only one bit of the tenth byte fits into the count.
            if (bits << shift) >> shift != bits {
                return None;
            }

            count |= bits << shift;
            if byte < 0x80 {
                return Some(count);
            }
        }
        None
    }

    /// Reads the names of a record's fields. There must be at least one, and no duplicates.
    fn shape(&mut self) -> Option<Rc<Shape>> {
        let size = self.size()?;
        let start = self.at;
        let names = self.names(size)?;

        let shape = self.interner.shape(&self.bytes[start..self.at], &names);
        (!shape.is_empty() && shape.len() == names.len()).then_some(shape)
    }

    fn names(&mut self, size: u64) -> Option<Vec<Symbol>> {
        (0..size).map(|_| self.name()).collect()
    }

    fn name(&mut self) -> Option<Symbol> {
        let size = self.size()? as usize;
        let text = std::str::from_utf8(&self.bytes[self.at..self.at + size]).ok()?;

        self.at += size;
        Some(self.interner.symbols.intern(text))
    }
}
