//! Infers which numbers in a spec measure the same quantity.
//!
//! A Raft spec compares `commitIndex[i]` with `Len(log[i])`, so both are assigned the same type. It
//! never mixes them with `currentTerm[i]`, so terms have a different type. Coverage uses these
//! types to compare only related numbers.
//!
//! Two values have the same type if the spec compares, adds or assigns them. All record fields with
//! the same name have the same type. This is type inference by unification, as in O'Callahan and
//! Jackson, "Lackwit" (ICSE 1997). The inference never fails, and no check depends on its result.

mod inference;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::Spec;

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Type(u32);

/// A part of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// A set element, sequence item or function value.
    Item,
    /// A function argument, or a sequence index or length.
    Key,
    /// A component of a tuple, counted from 0.
    Component(usize),
}

/// The types of a spec's variables and record fields.
#[derive(Clone, Debug, Default)]
pub struct Types {
    entries: Vec<Entry>,
    variables: Vec<Type>,
    fields: BTreeMap<String, Type>,
}

/// A type in a union-find structure. Only the root of a class has parts.
#[derive(Clone, Debug)]
struct Entry {
    parent: Type,
    parts: Vec<(Part, Type)>,
}

impl Type {
    #[inline]
    fn index(self) -> usize {
        self.0 as usize
    }
}

impl Types {
    /// Infers the types from the invariants and from all actions that the spec has compiled.
    pub fn infer(spec: &Spec) -> Types {
        let mut types = Types::default();
        for _ in spec.variables() {
            let variable = types.fresh();
            types.variables.push(variable);
        }

        inference::run(spec, &mut types);
        while types.merge_components_of_sequences() {}
        types
    }

    /// Returns the type of the variable with this index in [`Spec::variables`].
    pub fn variable(&self, index: usize) -> Type {
        self.root(self.variables[index])
    }

    /// Returns the type of all record fields with this name, if the spec uses the name.
    pub fn field(&self, name: &str) -> Option<Type> {
        self.fields.get(name).map(|field| self.root(*field))
    }

    /// Returns the type of a part, if the spec uses the part.
    #[inline]
    pub fn part(&self, whole: Type, part: Part) -> Option<Type> {
        let parts = &self.entries[self.root(whole).index()].parts;
        let (_, found) = parts.iter().find(|(known, _)| *known == part)?;
        Some(self.root(*found))
    }

    /// Returns whether the spec uses values of this type as tuples, and never as sequences.
    #[inline]
    pub fn is_tuple(&self, whole: Type) -> bool {
        self.part(whole, Part::Item).is_none() && self.part(whole, Part::Component(1)).is_some()
    }

    #[inline]
    fn root(&self, mut member: Type) -> Type {
        while self.entries[member.index()].parent != member {
            member = self.entries[member.index()].parent;
        }
        member
    }

    fn fresh(&mut self) -> Type {
        let new =
            Type(u32::try_from(self.entries.len()).expect("the number of types fits in 32 bits"));
        self.entries.push(Entry {
            parent: new,
            parts: Vec::new(),
        });
        new
    }

    /// Records that the spec uses a field, and returns the type of the field.
    fn use_field(&mut self, name: &str) -> Type {
        if let Some(known) = self.field(name) {
            return known;
        }

        let new = self.fresh();
        self.fields.insert(name.to_owned(), new);
        new
    }

    /// Records that the spec uses a part, and returns the type of the part.
    fn use_part(&mut self, whole: Type, part: Part) -> Type {
        if let Some(known) = self.part(whole, part) {
            return known;
        }

        let new = self.fresh();
        let root = self.root(whole);
        self.entries[root.index()].parts.push((part, new));
        new
    }

    /// Unifies two types and their parts. Returns the common type.
    fn unify(&mut self, one: Type, other: Type) -> Type {
        let mut pending = vec![(one, other)];
        while let Some((one, other)) = pending.pop() {
            let (one, other) = (self.root(one), self.root(other));
            if one == other {
                continue;
            }

            // The older type stays the root, so the paths from variables and fields stay short.
            let root = Type(one.0.min(other.0));
            let merged = &mut self.entries[one.index().max(other.index())];
            merged.parent = root;

            for (part, member) in std::mem::take(&mut merged.parts) {
                pending.push((self.use_part(root, part), member));
            }
        }
        one
    }

    /// Unifies the types of `s[1]` and `s[k]` if the spec uses both. Returns whether a type
    /// changed.
    fn merge_components_of_sequences(&mut self) -> bool {
        let mut changed = false;
        for index in 0..self.entries.len() {
            for (part, component) in self.entries[index].parts.clone() {
                if let Part::Component(_) = part
                    && let Some(item) = self.part(Type(index as u32), Part::Item)
                    && item != self.root(component)
                {
                    self.unify(item, component);
                    changed = true;
                }
            }
        }
        changed
    }
}
