//! Recognises a variable that is indexed by node, in a spec that does not say which index is which node.

use modelfuzz_tla::EvalError;
use modelfuzz_tla::fast::Kind;

use crate::FailedSearch;

impl FailedSearch<'_, '_, '_> {
    /// Returns an error if a field that differs from its whole variable matches the entry at its node's position.
    pub fn unnamed_nodes(&mut self, nearest: usize) -> Result<Option<String>, EvalError> {
        let Some(actor) = self.search.goal.actor else {
            return Ok(None);
        };

        let candidate = &self.search.candidates[nearest];
        for ((part, value), (distance, _)) in
            self.search.goal.fields.iter().zip(&candidate.distances)
        {
            if part.is_entry || *distance == 0 {
                continue;
            }

            let keys = self
                .search
                .context
                .read(part, candidate.state, |comparer, whole| {
                    let (evaluator, nodes) = (comparer.evaluator, comparer.names.node_count());
                    let entries = evaluator.parts(whole);
                    let keys = (0..entries.len()).map(|at| evaluator.key(whole, at));

                    let is_per_node = matches!(evaluator.kind(whole), Kind::Seq | Kind::Function)
                        && entries.len() == nodes
                        && keys.clone().all(|key| comparer.node(key).is_none())
                        && comparer.matches(value, entries[actor.index()]);
                    is_per_node.then(|| Vec::from_iter(keys.map(|key| evaluator.value(key))))
                })?;

            if let Some(keys) = keys {
                let numbered = (1..).zip(&keys);
                let definitions =
                    Vec::from_iter(numbered.map(|(number, key)| format!("`n{number} == {key}`")));
                return Ok(Some(format!(
                    "`{}` has an entry for each node, but the spec does not say which one is {actor}'s\n\
                     help: define {} in a module that extends the spec",
                    part.name,
                    definitions.join(", ")
                )));
            }
        }
        Ok(None)
    }
}
