//! Operators that create values.

use super::code::{Label, Op};
use super::heap::Heap;
use super::loops::has_more;
use super::memos::Memos;
use super::registers::Registers;
use super::standard::Standard;
use super::word::{Word, tag};
use crate::standard::{Binary, Unary};
use crate::value::Value;

/// The maximum size of an interval that is stored in enumerated form.
const MAX_LENGTH: i64 = 1_000_000;

/// The size of the largest set whose subsets are listed directly. Quorums are such subsets.
const MAX_POWERSET: usize = 7;

/// Memory for values that are being created.
#[derive(Default)]
pub struct Scratch {
    /// Values that loops have collected.
    pub items: Vec<Word>,
    /// The parts of the value that the current operation creates.
    pub values: Vec<Word>,
    pub memos: Memos,
}

/// Evaluates a rare condition. Returns the label to which the operation jumps, or `Some(None)` if
/// the machine continues with the next operation.
#[inline(never)]
pub fn jumps(op: &Op, r: &Registers, heap: &Heap) -> Option<Option<Label>> {
    let (holds, then) = match *op {
        Op::IfSubset { is, a, b, then } => (heap.is_subset(r[a], r[b])? == is, then),
        Op::IfInInterval {
            is,
            element,
            bounds,
            then,
        } => {
            let value = r[element].to_int()?;
            let low = r[bounds].to_int()?;
            let high = r[bounds + 1].to_int()?;
            ((low <= value && value <= high) == is, then)
        }
        Op::IfEmpty { iter, then } => (!has_more(r, iter), then),
        Op::IfAssigned { variable, then } => (!r[variable].is_none(), then),
        _ => unreachable!("{op:?} is not a rare condition"),
    };

    Some(holds.then_some(then))
}

impl Scratch {
    pub fn set_values(&mut self, values: &[Word]) {
        self.values.clear();
        self.values.extend_from_slice(values);
    }

    /// Applies an operator or starts a loop.
    #[inline(never)]
    pub fn apply(
        &mut self,
        op: &Op,
        r: &mut Registers,
        heap: &mut Heap,
        functions: &[Standard],
    ) -> Option<()> {
        match *op {
            Op::Item { to, seq, at } => r[to] = heap.items(r[seq])[usize::from(at)],
            Op::Arith { operator, to, a, b } => {
                r[to] = Word::int(operator.apply(r[a].to_int()?, r[b].to_int()?).ok()?)?;
            }
            Op::Maximum { to, a, b } => r[to] = Word::int(r[a].to_int()?.max(r[b].to_int()?))?,
            Op::Unary { operator, to, of } => r[to] = self.unary(operator, r[of], heap)?,
            Op::Binary { operator, to, a, b } => r[to] = self.binary(operator, r[a], r[b], heap)?,
            Op::With { to, set, element } => r[to] = heap.with_element(r[set], r[element])?,
            Op::Without { to, set, element } => {
                r[to] = heap.without_element(r[set], r[element], &mut self.values)?
            }
            Op::SubSeq { to, args } => {
                let (from, last) = (r[args + 1].to_int()?, r[args + 2].to_int()?);
                r[to] = heap.sub_seq(r[args], from, last, &mut self.values)?;
            }
            Op::Standard {
                to,
                args,
                count,
                function,
            } => {
                let args = r.block(args, count);
                r[to] = functions[function as usize].apply(heap, args, &mut self.values)?;
            }
            Op::NewMemo { to, domain } => r[to] = self.memos.add(r[domain]),
            Op::Remember { memo, key, value } => {
                self.memos.remember(r[memo], r[key], r[value], heap);
            }
            Op::Function {
                to,
                items,
                count,
                domain,
            } => {
                r[to] = heap.add_function(r[domain], r.block(items, count))?;
            }
            Op::RecordSet {
                to,
                sets,
                count,
                shape,
            } => r[to] = heap.record_set(shape, r.block(sets, count))?,
            Op::FunctionSet { to, domain, range } => {
                r[to] = heap.function_set(r[domain], r[range])?
            }
            Op::Reverse { to, seq } => {
                if r[seq].tag() != tag::SEQ {
                    return None;
                }
                self.set_values(heap.items(r[seq]));
                self.values.reverse();
                r[to] = heap.add_seq(&self.values)?;
            }
            Op::CheckTuple { value, count } => {
                if r[value].tag() != tag::SEQ || r[value].len() != usize::from(count) {
                    return None;
                }
            }
            Op::Tuple { to, items, count } => r[to] = heap.add_seq(r.block(items, count))?,
            Op::SetEnum { to, items, count } => {
                self.set_values(r.block(items, count));
                r[to] = heap.set_of(&mut self.values)?;
            }
            _ => self.collect(op, r, heap)?,
        }

        Some(())
    }

    fn unary(&mut self, operator: Unary, value: Word, heap: &mut Heap) -> Option<Word> {
        match (operator, value.tag()) {
            (Unary::Len, tag::SEQ) | (Unary::Cardinality, tag::SET) => {
                Word::int(value.len() as i64)
            }
            (Unary::Negate, tag::INT) => Word::int(value.to_int()?.checked_neg()?),
            (Unary::Domain, tag::SEQ | tag::RECORD | tag::FUNCTION) => heap.domain(value),
            (Unary::Head, tag::SEQ) => heap.item(value, 0),
            (Unary::Tail, tag::SEQ) if value.len() > 0 => {
                heap.sub_seq(value, 2, value.len() as i64, &mut self.values)
            }
            (Unary::Head | Unary::Tail, _) => None,
            (Unary::Powerset, tag::SET) if value.len() <= MAX_POWERSET => {
                heap.powerset(value, &mut self.values)
            }
            _ => {
                // The other operators are rare, so they work on the values of the complete
                // evaluator.
                let value = heap.export(value);
                let result = match operator {
                    Unary::Powerset => value.powerset().ok()?,
                    Unary::BigUnion => value.big_union().ok()?,
                    Unary::Seq => value.sequences().ok()?,
                    Unary::Cardinality => Value::Int(value.cardinality().ok()?),
                    _ => return None,
                };
                Some(heap.import(&result))
            }
        }
    }

    fn binary(&mut self, operator: Binary, a: Word, b: Word, heap: &mut Heap) -> Option<Word> {
        match operator {
            Binary::Interval => self.interval(a.to_int()?, b.to_int()?, heap),
            Binary::Union => heap.union(a, b, &mut self.values),
            Binary::Intersection => heap.select(a, b, true, &mut self.values),
            Binary::Difference => heap.select(a, b, false, &mut self.values),
            Binary::Append => heap.append(a, b),
            Binary::Concat => heap.concat(a, b, &mut self.values),
            Binary::MapsTo => {
                let domain = heap.add_set(&[a])?;
                heap.add_function(domain, &[b])
            }
            Binary::Merge => heap.merge(a, b, &mut self.values),
        }
    }

    /// Creates the set `low..high`. Gives up if the set is too large.
    pub fn interval(&mut self, low: i64, high: i64, heap: &mut Heap) -> Option<Word> {
        if high.checked_sub(low)? > MAX_LENGTH {
            return None;
        }

        self.values.clear();
        for value in low..=high {
            self.values.push(Word::int(value)?);
        }
        heap.add_set(&self.values)
    }
}
