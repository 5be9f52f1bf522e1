//! The shared storage of compound values.

use std::mem;
use std::rc::Rc;

use super::Value;

/// Values that are nested deeper than this are compared and dropped with an explicit stack instead
/// of recursion.
pub(super) const MAX_RECURSION: u32 = 200;

/// The data a block stores besides its items: a function's domain or a record's shape.
pub(super) trait Head: Clone {
    /// Moves the values that the head owns to `out`. Called when a deeply nested value is dropped.
    fn release(&mut self, out: &mut Vec<Value>);
}

impl Head for () {
    fn release(&mut self, _out: &mut Vec<Value>) {}
}

struct Data<H: Head> {
    hash: u64,
    depth: u32,
    /// Whether an item is [ambiguous](Value::is_ambiguous).
    is_ambiguous: bool,
    head: H,
    items: Box<[Value]>,
}

/// The reference-counted, immutable content of a compound value: a head, the items, their
/// fingerprint and their depth.
pub(super) struct Block<H: Head>(Rc<Data<H>>);

impl<H: Head> Clone for Block<H> {
    #[inline]
    fn clone(&self) -> Self {
        Block(Rc::clone(&self.0))
    }
}

impl<H: Head> Block<H> {
    /// Creates a block. `head_depth` is the depth of the values in the head.
    pub(super) fn new(head: H, hash: u64, head_depth: u32, items: Vec<Value>) -> Self {
        let deepest = items.iter().map(Value::depth).fold(head_depth, u32::max);
        let depth = deepest.saturating_add(1);

        Block(Rc::new(Data {
            hash,
            depth,
            is_ambiguous: has_ambiguous(&items),
            head,
            items: items.into_boxed_slice(),
        }))
    }

    /// Returns a copy with the item at `index` replaced.
    pub(super) fn replaced(&self, hash: u64, index: usize, value: Value) -> Self {
        // The depth never shrinks, because the exact depth would need a pass over all items.
        let depth = self.0.depth.max(value.depth().saturating_add(1));
        let mut items = self.0.items.clone();
        items[index] = value;

        Block(Rc::new(Data {
            hash,
            depth,
            is_ambiguous: items[index].is_ambiguous()
                || (self.0.is_ambiguous && has_ambiguous(&items)),
            head: self.0.head.clone(),
            items,
        }))
    }

    /// Returns a copy with one more item, which is inserted at `index`.
    pub(super) fn inserted(
        &self,
        head: H,
        hash: u64,
        head_depth: u32,
        index: usize,
        value: Value,
    ) -> Self {
        let depth = self
            .0
            .depth
            .max(value.depth().max(head_depth).saturating_add(1));

        let (before, after) = self.0.items.split_at(index);
        let mut items = Vec::with_capacity(self.0.items.len() + 1);
        items.extend_from_slice(before);
        items.push(value);
        items.extend_from_slice(after);

        Block(Rc::new(Data {
            hash,
            depth,
            is_ambiguous: self.0.is_ambiguous || items[index].is_ambiguous(),
            head,
            items: items.into_boxed_slice(),
        }))
    }

    /// Returns a copy without the item at `index`.
    pub(super) fn removed(&self, hash: u64, index: usize) -> Self {
        let items = [&self.0.items[..index], &self.0.items[index + 1..]].concat();

        Block(Rc::new(Data {
            hash,
            depth: self.0.depth,
            is_ambiguous: self.0.is_ambiguous && has_ambiguous(&items),
            head: self.0.head.clone(),
            items: items.into_boxed_slice(),
        }))
    }

    #[inline]
    pub(super) fn head(&self) -> &H {
        &self.0.head
    }

    #[inline]
    pub(super) fn hash(&self) -> u64 {
        self.0.hash
    }

    #[inline]
    pub(super) fn depth(&self) -> u32 {
        self.0.depth
    }

    #[inline]
    pub(super) fn is_ambiguous(&self) -> bool {
        self.0.is_ambiguous
    }

    #[inline]
    pub(super) fn items(&self) -> &[Value] {
        &self.0.items
    }

    /// Checks whether both blocks share their storage.
    #[inline]
    pub(super) fn same(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    /// Moves the items to `out` if this is the only reference to them.
    fn dismantle(mut self, out: &mut Vec<Value>) {
        if let Some(data) = Rc::get_mut(&mut self.0) {
            data.release(out);
        }
    }
}

fn has_ambiguous(items: &[Value]) -> bool {
    items.iter().any(Value::is_ambiguous)
}

impl<H: Head> Data<H> {
    fn release(&mut self, out: &mut Vec<Value>) {
        // With depth 0, `drop` does not release this block again.
        self.depth = 0;
        out.extend(mem::take(&mut self.items));
        self.head.release(out);
    }
}

impl<H: Head> Drop for Data<H> {
    fn drop(&mut self) {
        if self.depth > MAX_RECURSION {
            let mut rest = Vec::new();
            self.release(&mut rest);
            release_all(rest);
        }
    }
}

/// Drops values one by one, so that deeply nested values do not overflow the stack.
#[cold]
fn release_all(mut rest: Vec<Value>) {
    while let Some(value) = rest.pop() {
        match value {
            Value::Set(set) => set.into_block().dismantle(&mut rest),
            Value::Seq(seq) => seq.into_block().dismantle(&mut rest),
            Value::Record(record) => record.into_block().dismantle(&mut rest),
            Value::Function(function) => function.into_block().dismantle(&mut rest),
            // The depth of a lazy set is limited, so the normal drop is safe.
            Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) | Value::Lazy(_) => {}
        }
    }
}
