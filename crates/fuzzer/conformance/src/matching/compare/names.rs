//! The names by which a report can refer to a spec's values.

use std::cell::RefCell;

use modelfuzz_bridge::{NULLS, node_value};
use modelfuzz_spec::Spec;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::value::Value as Tla;

use crate::literal_cache::LiteralCache;

/// A system may report any number of different strings.
pub(super) const MAX_CACHED_NAMES: usize = 10_000;

/// The length of the longest string that counts as a name, in bytes.
const MAX_NAME_LENGTH: usize = 64;

/// The names that a spec gives to values. Values are stored as fingerprints.
pub struct Names {
    pub(super) nodes: Vec<Option<u64>>,
    /// The constants that `None` may stand for.
    pub(super) nulls: Vec<u64>,
    /// Caches the constants that reports have named.
    pub(super) constants: RefCell<Map<String, Option<u64>>>,
    /// Caches [`Names::meanings`].
    meanings: RefCell<Map<String, Tla>>,
    /// Caches [`Comparer::field_position`](super::Comparer::field_position) for the last shape in which each name was looked up.
    pub(super) positions: RefCell<LiteralCache<(u32, Option<usize>)>>,
    /// The field names of the spec's records.
    pub fields: Set<String>,
    /// Whether the values come from a log, whose syntax may not distinguish `7` from `"7"`.
    pub is_log: bool,
}

impl Names {
    pub fn new(spec: &Spec, nodes: u8, is_log: bool) -> Names {
        let node = |index| Some(node_value(index, spec).ok()?.fingerprint());
        let nulls = NULLS.iter().filter_map(|name| spec.constant(name));

        Names {
            nodes: (0..usize::from(nodes)).map(node).collect(),
            nulls: nulls.map(|null| null.fingerprint()).collect(),
            constants: RefCell::default(),
            meanings: RefCell::default(),
            positions: RefCell::default(),
            fields: spec.field_names().map(ToString::to_string).collect(),
            is_log,
        }
    }

    /// Returns a sequence of the values that a reported name may stand for. Returns `None` for a long
    /// text, which is likely a payload that the evaluator should not keep forever.
    pub fn meanings(&self, spec: &Spec, name: &str) -> Option<Tla> {
        let mut known = self.meanings.borrow_mut();
        if let Some(meanings) = known.get(name) {
            return Some(meanings.clone());
        }
        if !name.starts_with(char::is_alphabetic) || name.len() > MAX_NAME_LENGTH {
            return None;
        }

        let symbol = spec.symbol(name);
        let mut meanings = vec![Tla::Str(symbol.clone()), Tla::Model(symbol)];
        meanings.extend(spec.constant(name));

        let meanings = Tla::seq(meanings);
        if known.len() < MAX_CACHED_NAMES {
            known.insert(name.to_owned(), meanings.clone());
        }
        Some(meanings)
    }

    /// Empties the cache that belongs to one evaluator.
    pub fn forget_shapes(&mut self) {
        self.positions = RefCell::default();
    }

    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub fn has_null(&self) -> bool {
        !self.nulls.is_empty()
    }
}
