//! Suggests an operator for each kind of event.

pub(crate) mod checker;
mod conflict;
mod render;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::Text;
use modelfuzz_tla::LoadError;
use modelfuzz_tla::hash::Set;

use crate::actions::Actions;
use crate::candidates::{Candidate, candidate_by_name};
use crate::correlations::Correlations;
use crate::recording::{EventKind, Recording};
use crate::search::{Mapping, Search};
use crate::terms::Terms;
use checker::ProposalChecker;

pub use conflict::{BetterAction, NameConflict};

/// The default limit for the number of spec steps that a search evaluates.
pub const MAX_STEPS: u64 = 20_000_000;

/// The maximum number of further equations that are shown for a field.
const MAX_OTHER_EQUATIONS: usize = 3;

/// The suggested operators for a spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    /// The operators, in the order in which the kinds of events first occur.
    pub operators: Vec<ProposedOperator>,
    /// The actions of the next-state relation that no event represents.
    pub unused: Vec<String>,
    /// The step limit, if the search reached it.
    pub reached_limit: Option<u64>,
    /// The error that prevented the search for equations.
    pub equations_error: Option<String>,
}

/// The suggested operator for a kind of event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProposedOperator {
    /// The name of the events.
    pub name: Text,
    /// Whether the events represent the action of the same name, so that no operator is necessary.
    pub by_name: bool,
    /// The fields whose names have a meaning in the spec, so that they cannot be parameters.
    pub reserved: Vec<Text>,
    /// The parameters of the operator, as indices into [`EventKind::fields`].
    pub params: Vec<usize>,
    /// The names of the parameters.
    pub fields: Vec<Text>,
    /// The actions, if any were found. An event represents the first action that allows a step.
    pub alternatives: Vec<String>,
    /// Equations for fields that are not parameters of an action.
    pub equations: Vec<String>,
    /// Further equations that always hold, with one line for each field.
    pub other_equations: Vec<String>,
    /// Other actions that explain the events as well.
    pub equivalents: Vec<String>,
    /// The reason why the events may not represent the action of the same name.
    pub conflict: Option<NameConflict>,
    /// The number of recorded events.
    pub recorded: usize,
    /// The number of events that were checked. An execution ends at its first forbidden event.
    pub reached: usize,
    /// The number of events that the operator allows.
    pub allowed: usize,
}

impl Proposal {
    /// Searches for the operators. The search does not use the modules and operators in `hidden`,
    /// and stops after `max_steps` steps of the spec.
    ///
    /// # Errors
    ///
    /// Returns the errors of the spec.
    pub fn new(
        files: &SpecFiles,
        hidden: &[String],
        recording: &Recording,
        max_steps: u64,
    ) -> Result<Proposal, LoadError> {
        let mut proposal = Proposal::default();
        let actions = Actions::load(files, hidden)?;

        // The generated terms do not suit every spec. The search can find actions without them.
        let mut correlations = None;
        match Terms::new(files, &actions) {
            Ok(terms) => correlations = Some(Correlations::new(recording, terms)),
            Err(mut error) => {
                error.diagnostics.truncate(1);
                proposal.equations_error = Some(error.to_string());
            }
        }

        let mut search = Search::new(actions, correlations, recording, max_steps);
        let mappings = search.run();
        if search.is_over() {
            proposal.reached_limit = Some(max_steps);
        }

        proposal.add_operators(recording, &search.actions, mappings);
        if let Some(correlations) = &mut search.correlations {
            proposal.add_equations(files, recording, correlations)?;
        }
        proposal.count_events(files, recording, &mut search.actions)?;

        Ok(proposal)
    }

    /// Returns whether the recording has events, and the operators allow all of them.
    pub fn is_complete(&self) -> bool {
        !self.operators.is_empty()
            && self
                .operators
                .iter()
                .all(|operator| operator.allowed == operator.recorded)
    }

    fn add_operators(
        &mut self,
        recording: &Recording,
        actions: &Actions,
        mut mappings: Vec<Mapping>,
    ) {
        for (kind, mapping) in recording.kinds.iter().zip(&mut mappings) {
            // If the search has found no action, trust the name.
            if mapping.alternatives.is_empty() {
                mapping
                    .alternatives
                    .extend(candidate_by_name(actions, kind));
            }
            self.operators
                .push(ProposedOperator::new(actions, kind, mapping));
        }

        self.unused = unused_actions(actions, &mappings);
    }

    /// Adds equations for the fields that are not parameters of an action.
    fn add_equations(
        &mut self,
        files: &SpecFiles,
        recording: &Recording,
        correlations: &mut Correlations,
    ) -> Result<(), LoadError> {
        let results = ProposalChecker::new(files, self)?.check(self, recording);

        for (id, operator) in self.operators.iter_mut().enumerate() {
            if operator.by_name || operator.alternatives.is_empty() {
                continue;
            }

            let kind = &recording.kinds[id];
            let steps = &results[id].steps;
            for field in operator.free_fields(kind) {
                let equations = correlations.equations(id, field, steps, &operator.reserved);
                operator.add_best_equation(kind, field, &equations);
            }
        }

        Ok(())
    }

    /// Checks the finished operators on all executions. The search has only seen a sample.
    fn count_events(
        &mut self,
        files: &SpecFiles,
        recording: &Recording,
        actions: &mut Actions,
    ) -> Result<(), LoadError> {
        let results = ProposalChecker::new(files, self)?.check(self, recording);

        for (id, operator) in self.operators.iter_mut().enumerate() {
            let forbidden = &results[id].forbidden;
            operator.allowed = results[id].allowed;
            operator.reached = operator.allowed + forbidden.len();

            if operator.by_name {
                let kind = &recording.kinds[id];
                operator.conflict = NameConflict::find(actions, recording, kind, forbidden);
            }
        }

        Ok(())
    }
}

impl ProposedOperator {
    fn new(actions: &Actions, kind: &EventKind, mapping: &Mapping) -> ProposedOperator {
        let mut params = Vec::new();
        for candidate in &mapping.alternatives {
            params.extend(candidate.sources.iter().map(|source| source.field));
        }
        params.sort_unstable();
        params.dedup();

        let mut reserved = kind.fields.clone();
        reserved.retain(|name| actions.session.is_reserved(name));

        let by_name = candidate_by_name(actions, kind)
            .is_some_and(|candidate| mapping.alternatives == [candidate]);
        let render = |candidate: &Candidate| candidate.render(actions, kind);

        ProposedOperator {
            name: kind.name.clone(),
            by_name,
            reserved,
            fields: params.iter().map(|&id| kind.fields[id].clone()).collect(),
            params,
            alternatives: mapping.alternatives.iter().map(render).collect(),
            equivalents: mapping.equivalents.iter().map(render).collect(),
            recorded: kind.count,
            ..ProposedOperator::default()
        }
    }

    /// Returns the fields that can still become parameters.
    fn free_fields(&self, kind: &EventKind) -> Vec<usize> {
        (0..kind.fields.len())
            .filter(|field| !self.params.contains(field))
            .filter(|&field| !self.reserved.contains(&kind.fields[field]))
            .collect()
    }

    /// Adds the first equation for a field, and a parameter for each field in this equation.
    fn add_best_equation(&mut self, kind: &EventKind, field: usize, equations: &[String]) {
        let Some((best, others)) = equations.split_first() else {
            return;
        };

        self.equations.push(best.clone());
        for free in self.free_fields(kind) {
            let name = &kind.fields[free];
            if free == field || has_word(best, name) {
                self.params.push(free);
                self.fields.push(name.clone());
            }
        }

        if !others.is_empty() {
            let shown = others.len().min(MAX_OTHER_EQUATIONS);
            self.other_equations.push(others[..shown].join(", "));
        }
    }
}

/// Returns the actions of the next-state relation that no event represents.
fn unused_actions(actions: &Actions, mappings: &[Mapping]) -> Vec<String> {
    let mut used = Set::default();
    for candidate in mappings.iter().flat_map(|mapping| &mapping.alternatives) {
        used.insert(&actions.forms[candidate.form].action);
    }

    let mut unused = Vec::new();
    for form in &actions.forms {
        let is_called = form.depth.is_some() && !form.is_stuttering();
        if is_called && !used.contains(&form.action) {
            unused.push(form.action.to_string());
        }
    }

    // The forms of an action follow each other.
    unused.dedup();
    unused
}

fn has_word(text: &str, word: &str) -> bool {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
        .any(|part| part == word)
}
