//! Loops over sets and sequences.
//!
//! An iterator has three registers. For `low..high`, these are `high`, the next integer and `low`,
//! so that no set is created. For other collections, they are the collection, the next position and
//! 0.

use super::code::{Collection, Form, Op, Reg};
use super::heap::Heap;
use super::operators::Scratch;
use super::registers::Registers;
use super::word::{Word, tag};

/// Advances an iterator. Returns `None` at its end.
#[inline(always)]
pub fn next_element(heap: &Heap, r: &mut Registers, iter: Reg) -> Option<Word> {
    let (source, next) = (r[iter], r[iter + 1]);
    let element = match source.tag() {
        // Both words have the same tag, so they are ordered like their integers.
        tag::INT if next.0 as i64 <= source.0 as i64 => next,
        tag::INT => return None,
        _ => heap.item(source, next.number())?,
    };

    r[iter + 1] = next.successor();
    Some(element)
}

/// Returns whether an iterator has more elements.
#[inline]
pub fn has_more(r: &Registers, iter: Reg) -> bool {
    let (source, next) = (r[iter], r[iter + 1]);
    if source.tag() == tag::INT {
        next.0 as i64 <= source.0 as i64
    } else {
        next.number() < source.len()
    }
}

impl Scratch {
    /// Starts a loop, or creates a collection after a loop.
    #[inline(always)]
    pub fn collect(&mut self, op: &Op, r: &mut Registers, heap: &mut Heap) -> Option<()> {
        match *op {
            Op::Start { iter, set } => {
                if r[set].tag() != tag::SET {
                    return None;
                }
                start(r, iter, r[set]);
            }
            Op::StartInterval { iter, low, high } => {
                // The integer after the last one must also be representable.
                Word::int(r[high].to_int()?.checked_add(1)?)?;
                // Give up unless the lower bound is an integer.
                r[low].to_int()?;
                start_interval(r, iter, r[low], r[high]);
            }
            Op::StartDomain { iter, function } => match r[function].tag() {
                tag::SEQ => start_interval(r, iter, Word::index(1), Word::index(r[function].len())),
                tag::FUNCTION => start(r, iter, heap.head(r[function])),
                tag::RECORD => start(r, iter, heap.domain(r[function])?),
                _ => return None,
            },
            Op::StartItems { iter, kind, of } => {
                let has_form = match kind {
                    Form::Function => matches!(r[of].tag(), tag::SEQ | tag::RECORD | tag::FUNCTION),
                    Form::Set => r[of].tag() == tag::SET,
                    _ => r[of].tag() == tag::SEQ,
                };
                if !has_form {
                    return None;
                }
                start(r, iter, r[of]);
            }
            Op::StartEmpty { iter } => start_interval(r, iter, Word::index(1), Word::index(0)),
            Op::Mark(to) => r[to] = Word::index(self.items.len()),
            Op::Collect {
                kind,
                to,
                mark,
                iter,
            } => {
                let first = r[mark].to_index();
                r[to] = self.collected(kind, first, r[iter], r[iter + 2], heap)?;
                self.items.truncate(first);
            }
            _ => unreachable!("the machine has no code for {op:?}"),
        }

        Some(())
    }

    /// Creates a collection from the collected values starting at index `first`. `source` and `low`
    /// are the iterator's first and third registers.
    #[inline(never)]
    fn collected(
        &mut self,
        kind: Collection,
        first: usize,
        source: Word,
        low: Word,
        heap: &mut Heap,
    ) -> Option<Word> {
        let items = &self.items[first..];

        match kind {
            Collection::Set => {
                self.values.clear();
                self.values.extend_from_slice(items);
                heap.set_of(&mut self.values)
            }
            Collection::Pairs => {
                let mut pairs: Vec<(Word, Word)> = items
                    .as_chunks::<2>()
                    .0
                    .iter()
                    .map(|pair| (pair[0], pair[1]))
                    .collect();
                pairs.sort_by(|(a, _), (b, _)| heap.compare(*a, *b));

                let (keys, values): (Vec<Word>, Vec<Word>) = pairs.into_iter().unzip();
                let domain = heap.add_set(&keys)?;
                heap.add_function(domain, &values)
            }
            // The filter has kept all elements.
            Collection::Subset if source.tag() == tag::SET && items.len() == source.len() => {
                Some(source)
            }
            Collection::Subset => heap.add_set(items),
            Collection::Seq => heap.add_seq(items),
            Collection::Function if source.tag() != tag::INT => heap.add_function(source, items),
            // In the remaining cases, the domain is the interval `low..source`.
            Collection::Function if items.is_empty() || low.to_int() == Some(1) => {
                heap.add_seq(items)
            }
            Collection::Function => {
                let domain = self.interval(low.to_int()?, source.to_int()?, heap)?;
                heap.add_function(domain, &self.items[first..])
            }
        }
    }
}

/// Starts an iterator over the items of a collection.
fn start(r: &mut Registers, iter: Reg, source: Word) {
    r[iter] = source;
    r[iter + 1] = Word::index(0);
    r[iter + 2] = Word::index(0);
}

/// Starts an iterator over `low..high`.
fn start_interval(r: &mut Registers, iter: Reg, low: Word, high: Word) {
    r[iter] = high;
    r[iter + 1] = low;
    r[iter + 2] = low;
}
