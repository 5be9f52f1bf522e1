//! The actions of the next-state relation.

use super::Spec;
use super::configure::find_def;
use crate::compile::{Compiler, Context, Disjunct, DisjunctOptions, NextAction, Relation};
use modelfuzz_syntax::resolve::tree::{DefId, Path, Resolved};
use modelfuzz_tla::ActionId;
use modelfuzz_tla::ast::Pattern;
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::hash::stable64;
use modelfuzz_tla::pretty;

/// The marked copy of an action, or what to compile it from.
pub(super) enum MarkedCopy {
    Definition(DefId, Path),
    /// The disjunct of the next-state relation with this index.
    Disjunct(usize, DisjunctOptions),
    /// `None` if it cannot be compiled.
    Compiled(Option<ActionId>),
}

impl Spec {
    /// Returns the names of the actions in the next-state relation, in order. These are the names
    /// that TLC gives to steps. If the relation has no named parts, returns its own name.
    pub fn action_names(&self) -> Vec<String> {
        let Some(next) = self.next else {
            return Vec::new();
        };

        let names = self.with_relation(|compiler, relation| compiler.action_names(relation));
        if names.is_empty() {
            return vec![self.action_place(next).1.to_string()];
        }
        names
    }

    /// Returns the actions of the next-state relation, in order, with their parameters and with
    /// the conditions around them.
    ///
    /// ```
    /// use modelfuzz_tla::loader::Memory;
    /// use modelfuzz_spec::Spec;
    /// use modelfuzz_tla::pretty;
    ///
    /// let module = r"---- MODULE Net ----
    /// VARIABLES messages, last
    /// Init == messages = {[to |-> 1]} /\ last = 0
    /// Receive(i, m) == last' = i /\ messages' = messages \ {m}
    /// Next == \E x \in messages : Receive(x.to, x)
    /// ====";
    /// let files = [("Net.tla", module), ("Net.cfg", "INIT Init NEXT Next")];
    /// let files = files.map(|(name, text)| (name.to_owned(), text.to_owned()));
    /// let spec = Spec::load(&Memory::new(files.to_vec()), "Net.tla", "Net.cfg")?;
    ///
    /// let receive = &spec.next_actions()[0];
    /// assert_eq!(receive.parameters, ["i".into(), "m".into()]);
    /// assert_eq!(pretty::expression(&receive.occurrences[0].step), "Receive(m.to, m)");
    /// # Ok::<(), modelfuzz_spec::LoadError>(())
    /// ```
    ///
    /// The result includes the actions from [`Spec::action_names`], and also covers the steps that
    /// TLC names after a definition that lists actions, such as `Next`:
    ///
    /// - `leader = Nil /\ Elect(i)` and `IF leader = Nil THEN Elect(i) ELSE ...` are steps of
    ///   `Elect`.
    /// - Other unnamed steps belong to the definition that contains them, unless they change no
    ///   variable.
    ///
    /// A definition without primed variables is omitted.
    pub fn next_actions(&self) -> Vec<NextAction> {
        if self.next.is_none() {
            return Vec::new();
        }
        self.with_relation(|compiler, relation| compiler.next_actions(relation))
    }

    /// Returns a stable hash of [`Spec::next_actions`]. The hash changes with the
    /// actions, their parameters and the conditions around them, but not with their bodies.
    pub fn hash_next_actions(&self) -> u64 {
        let mut parts = Vec::new();
        for action in self.next_actions() {
            parts.push(format!("{}({})", action.name, action.parameters.join(", ")));
            for occurrence in &action.occurrences {
                for context in &occurrence.context {
                    match context {
                        Context::Exists { bound, .. } => {
                            let (Pattern::Names(names) | Pattern::Tuple(names)) = &bound.pattern;
                            parts.extend(names.iter().map(|name| name.name.to_string()));
                            parts.extend(bound.set.iter().map(pretty::expression));
                        }
                        Context::Conjuncts { before, after } => {
                            parts.extend(before.iter().chain(after).map(pretty::expression));
                        }
                    }
                }
                parts.push(pretty::expression(&occurrence.step));
            }
        }
        stable64(parts.join("\n").as_bytes())
    }

    /// Compiles each disjunct of the next-state relation, in order. An action of
    /// [`Spec::next_actions`] has one disjunct per occurrence.
    ///
    /// # Errors
    ///
    /// Fails if a disjunct cannot be evaluated for a step.
    pub fn disjuncts(&mut self, options: DisjunctOptions) -> Result<Vec<Disjunct>, Diagnostic> {
        let mut disjuncts = Vec::new();
        while let Some(disjunct) = self.disjunct(disjuncts.len(), options)? {
            disjuncts.push(disjunct);
        }
        Ok(disjuncts)
    }

    /// Compiles one of the [`Spec::disjuncts`]. Returns `None` if there are fewer.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be evaluated for a step.
    pub fn disjunct(
        &mut self,
        index: usize,
        options: DisjunctOptions,
    ) -> Result<Option<Disjunct>, Diagnostic> {
        if self.next.is_none() {
            return Ok(None);
        }

        // Bindings belong to the code of one action, so each disjunct needs its own compiler.
        let relation = relation(&self.tree, &self.config);
        let compiler = Compiler::new(
            &self.tree,
            &self.settings,
            &mut self.program,
            &mut self.constants,
        );

        let disjunct = compiler.disjunct(relation, index, options)?;
        if let Some(disjunct) = &disjunct {
            let copy = MarkedCopy::Disjunct(index, options);
            self.marked.insert(disjunct.id, copy);
        }
        Ok(disjunct)
    }

    /// Returns a copy of an action that records its branches. The action must come from
    /// [`Spec::action`] or [`Spec::disjuncts`].
    pub(crate) fn marked(&mut self, action: ActionId) -> Option<ActionId> {
        let (_, name) = self.action_place(action);

        let id = {
            let compiler = Compiler::new(
                &self.tree,
                &self.settings,
                &mut self.program,
                &mut self.constants,
            )
            .with_marks();
            match self.marked.get(&action)? {
                MarkedCopy::Compiled(id) => return *id,
                MarkedCopy::Definition(def, path) => compiler.action_entry(&name, *def, path).ok(),
                MarkedCopy::Disjunct(index, options) => {
                    let relation = relation(&self.tree, &self.config);
                    let disjunct = compiler.disjunct(relation, *index, *options);
                    disjunct.ok().flatten().map(|disjunct| disjunct.id)
                }
            }
        };
        self.marked.insert(action, MarkedCopy::Compiled(id));
        id
    }

    /// Calls `work` with the next-state relation, which must exist.
    fn with_relation<T>(&self, work: impl for<'t> FnOnce(Compiler<'t>, Relation<'t>) -> T) -> T {
        let mut program = self.temporary_program();
        let mut constants = self.constants.clone();
        let compiler = Compiler::new(&self.tree, &self.settings, &mut program, &mut constants);
        work(compiler, relation(&self.tree, &self.config))
    }
}

/// Finds the definition that contains the next-state relation, which must exist.
fn relation<'t>(tree: &'t Resolved, config: &Config) -> Relation<'t> {
    let find = |name| find_def(tree, name).expect("the relation has compiled");
    match (&config.next, &config.specification) {
        (Some(next), _) => {
            let (def, path) = find(next);
            Relation::Next(def, path)
        }
        (None, Some(specification)) => {
            let (def, path) = find(specification);
            Relation::Specification(def, path)
        }
        (None, None) => unreachable!("the configuration names a relation"),
    }
}
