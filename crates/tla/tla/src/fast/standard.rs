//! Standard module operators that work directly on words.
//!
//! All others copy their arguments out of the heap and their result back in, which is slow for a
//! bag of messages or a log. These functions return `None` to take that path as well.

use super::heap::Heap;
use super::word::{Word, tag};
use crate::standard::StrictFn;
use crate::standard::pattern;
use crate::value::Value;

/// The largest number of copies that [`COPIES`] lists for one element.
const MAX_COPIES: i64 = 1_000;

/// An operator, given its arguments and an empty buffer.
type WordFn = fn(&mut Heap, &[Word], &mut Vec<Word>) -> Option<Word>;

/// An operator whose arguments are evaluated first.
#[derive(Clone, Copy)]
pub struct Standard {
    on_words: Option<WordFn>,
    on_values: Option<StrictFn>,
}

/// Lists the elements of a bag in the order in which `FoldBag` visits them.
pub const COPIES: Standard = Standard {
    on_words: Some(copies),
    on_values: None,
};

/// `SubSeq(a, b, c) = SubSeq(d, e, f)`, which Raft's invariants evaluate for every prefix of every log.
pub const EQUAL_SUBSEQUENCES: Standard = Standard {
    on_words: Some(equal_subsequences),
    on_values: None,
};

impl Standard {
    pub fn new(name: &str, on_values: StrictFn) -> Standard {
        let on_words: Option<WordFn> = match name {
            "(+)" | "\\oplus" => Some(plus),
            "(-)" | "\\ominus" => Some(minus),
            "SetToBag" => Some(set_to_bag),
            "BagToSet" => Some(bag_to_set),
            "BagIn" => Some(bag_in),
            "CopiesIn" => Some(copies_in),
            "IsPrefix" => Some(is_prefix),
            "Max" => Some(|heap, args, _| integer(elements(heap, args[0])?.last())),
            "Min" => Some(|heap, args, _| integer(elements(heap, args[0])?.first())),
            pattern::FITS => Some(fits),
            _ => None,
        };

        Standard {
            on_words,
            on_values: Some(on_values),
        }
    }

    pub fn apply(self, heap: &mut Heap, args: &[Word], buffer: &mut Vec<Word>) -> Option<Word> {
        buffer.clear();
        if let Some(result) = self.on_words.and_then(|apply| apply(heap, args, buffer)) {
            return Some(result);
        }

        let args: Vec<Value> = args.iter().map(|arg| heap.export(*arg)).collect();
        let result = self.on_values?(&args).ok()?;
        Some(heap.import(&result))
    }
}

fn elements(heap: &Heap, set: Word) -> Option<&[Word]> {
    (set.tag() == tag::SET).then(|| heap.items(set))
}

fn items(heap: &Heap, seq: Word) -> Option<&[Word]> {
    (seq.tag() == tag::SEQ).then(|| heap.items(seq))
}

fn integer(word: Option<&Word>) -> Option<Word> {
    word.copied().filter(|word| word.tag() == tag::INT)
}

/// Returns the value if it is a bag.
fn bag(heap: &Heap, value: Word) -> Option<Word> {
    let is_count = |count: &Word| count.to_int() > Some(0);
    (value.class() == tag::SEQ && heap.items(value).iter().all(is_count)).then_some(value)
}

fn plus(heap: &mut Heap, args: &[Word], counts: &mut Vec<Word>) -> Option<Word> {
    let (one, other) = (bag(heap, args[0])?, bag(heap, args[1])?);
    if one.len() < other.len() {
        add_copies(heap, other, one, 1, counts)
    } else {
        add_copies(heap, one, other, 1, counts)
    }
}

fn minus(heap: &mut Heap, args: &[Word], counts: &mut Vec<Word>) -> Option<Word> {
    add_copies(heap, bag(heap, args[0])?, bag(heap, args[1])?, -1, counts)
}

/// Adds the elements of `change` to a bag, or removes them if `sign` is -1.
fn add_copies(
    heap: &mut Heap,
    bag: Word,
    change: Word,
    sign: i64,
    counts: &mut Vec<Word>,
) -> Option<Word> {
    if change.len() == 0 {
        return Some(bag);
    }

    let domain = heap.domain(bag)?;
    let mut keys = heap.items(domain).to_vec();
    counts.extend_from_slice(heap.items(bag));

    // Fingerprints are sums, so only the changed elements are hashed.
    let (mut domain_hash, mut hash) = (heap.fingerprint(domain), heap.fingerprint(bag));
    for (position, copies) in heap.items(change).iter().enumerate() {
        let key = heap.key(change, position);
        let mut count = sign * copies.to_int()?;

        let found = keys.binary_search_by(|other| heap.compare(*other, key));
        let (Ok(at) | Err(at)) = found;
        if found.is_ok() {
            let old = counts.remove(at);
            keys.remove(at);
            count += old.to_int()?;
            domain_hash = domain_hash.wrapping_sub(heap.set_term(key));
            hash = hash.wrapping_sub(heap.entry_term(key, old));
        }

        if count > 0 {
            counts.insert(at, Word::int(count)?);
            keys.insert(at, key);
            domain_hash = domain_hash.wrapping_add(heap.set_term(key));
            hash = hash.wrapping_add(heap.entry_term(key, counts[at]));
        }
    }

    // A bag of numbers or strings may be a sequence or a record, which are hashed differently.
    let domain = heap.add(tag::SET, domain_hash, Word::NONE, &keys)?;
    if bag.tag() == tag::FUNCTION && keys.last().is_some_and(|key| key.is_placed()) {
        return heap.add(tag::FUNCTION, hash, domain, counts);
    }
    heap.add_function(domain, counts)
}

fn set_to_bag(heap: &mut Heap, args: &[Word], counts: &mut Vec<Word>) -> Option<Word> {
    counts.resize(elements(heap, args[0])?.len(), Word::index(1));
    heap.add_function(args[0], counts)
}

fn bag_to_set(heap: &mut Heap, args: &[Word], _: &mut Vec<Word>) -> Option<Word> {
    heap.domain(bag(heap, args[0])?)
}

fn copies_in(heap: &mut Heap, args: &[Word], _: &mut Vec<Word>) -> Option<Word> {
    let (element, bag) = (args[0], bag(heap, args[1])?);
    if element.tag() == tag::FOREIGN {
        return None;
    }

    let domain = heap.domain(bag)?;
    let position = heap.position(domain, element);
    Some(position.map_or(Word::index(0), |at| heap.items(bag)[at]))
}

fn bag_in(heap: &mut Heap, args: &[Word], buffer: &mut Vec<Word>) -> Option<Word> {
    Some(Word::bool(copies_in(heap, args, buffer)? != Word::index(0)))
}

fn copies(heap: &mut Heap, args: &[Word], all: &mut Vec<Word>) -> Option<Word> {
    let bag = bag(heap, args[0])?;
    for (at, count) in heap.items(bag).iter().enumerate() {
        let count = count.to_int().filter(|count| *count <= MAX_COPIES)?;
        all.extend(std::iter::repeat_n(heap.key(bag, at), count as usize));
    }
    heap.add_seq(all)
}

fn is_prefix(heap: &mut Heap, args: &[Word], _: &mut Vec<Word>) -> Option<Word> {
    let (prefix, all) = (items(heap, args[0])?, items(heap, args[1])?);
    let mut pairs = prefix.iter().zip(all);
    Some(Word::bool(
        prefix.len() <= all.len() && pairs.all(|(one, other)| heap.same(*one, *other)),
    ))
}

fn equal_subsequences(heap: &mut Heap, args: &[Word], buffer: &mut Vec<Word>) -> Option<Word> {
    let slice = |args: &[Word]| {
        let [from, to] = [args[1], args[2]].map(|bound| usize::try_from(bound.to_int()?).ok());
        items(heap, args[0])?.get(from?.checked_sub(1)?..to?)
    };
    if slice(args).is_some_and(|one| Some(one) == slice(&args[3..])) {
        return Some(Word::TRUE);
    }

    let one = heap.sub_seq(args[0], args[1].to_int()?, args[2].to_int()?, buffer)?;
    let other = heap.sub_seq(args[3], args[4].to_int()?, args[5].to_int()?, buffer)?;
    heap.equal(one, other).map(Word::bool)
}

/// See [`pattern::FITS`].
fn fits(heap: &mut Heap, args: &[Word], _: &mut Vec<Word>) -> Option<Word> {
    let (value, expected) = (args[0], args[1]);
    if value.tag() == tag::FOREIGN {
        return None;
    }

    Some(Word::bool(match expected.to_int() {
        Some(length) => value.tag() != tag::SEQ || value.len() as i64 == length,
        None => value.is_placed() || items(heap, expected)?.contains(&value),
    }))
}
