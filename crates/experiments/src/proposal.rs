//! Suggests an operator for each kind of event, as the text of a TLA+ module.

use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_adapter::trace::Text;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{LoadError, State};

use crate::candidates::{Candidate, all_candidates, by_name, is_reserved, show, values};
use crate::correlations::{FieldCorrelations, Step, Terms};
use crate::recording::{EventKind, Recording};
use crate::search::{Choice, Hypothesis, Search};
use crate::session::SpecSession;

/// The suggested operator for a kind of event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedOperator {
    /// The name of the events.
    pub name: Text,
    /// Whether the events represent the action of the same name, so that no operator is necessary.
    pub by_name: bool,
    /// The fields whose names have a meaning in the spec, so that they cannot be parameters.
    pub reserved: Vec<Text>,
    /// The fields that are parameters of the operator, as indices.
    pub params: Vec<usize>,
    /// The names of these fields.
    pub fields: Vec<Text>,
    /// The actions. An event represents the first one that allows a step. Empty if no action was found.
    pub alternatives: Vec<String>,
    /// Equations for fields that are not parameters of an action.
    pub equations: Vec<String>,
    /// Other expressions that always equal a field.
    pub others: Vec<String>,
    /// Other actions that explain the events as well.
    pub equivalents: Vec<String>,
    /// The reason why the events may not represent the action of the same name.
    pub conflict: Option<NameConflict>,
    /// The numbers of events that were recorded, that were reached, and that the operator allows.
    pub counts: [usize; 3],
}

/// The suggested operators for a spec.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    /// The operators, in the order in which the kinds of events first occur.
    pub kinds: Vec<ProposedOperator>,
    /// The actions of the next-state relation that no event represents.
    pub unused: Vec<String>,
    /// The step limit, if the search reached it.
    pub ended: Option<u64>,
}

/// The default number of spec steps that a search evaluates.
pub const STEPS: u64 = 20_000_000;

/// The number of executions that are searched, the minimum number for each kind of event, and the number that is
/// checked at the end.
const SEARCHED_RUNS: usize = 40;
const MIN_RUNS_PER_KIND: usize = 6;
const CHECKED_RUNS: usize = 250;

/// The number of other expressions that are shown for a field.
const MAX_OTHERS: usize = 3;

impl Proposal {
    /// Searches for the operators. The search does not use the modules and operators in `hidden`, and stops after
    /// `steps` steps of the spec.
    ///
    /// # Errors
    ///
    /// Returns the errors of the spec.
    pub fn new(
        files: &SpecFiles,
        hidden: &[String],
        recording: &Recording,
        steps: u64,
    ) -> Result<Proposal, LoadError> {
        let mut session = SpecSession::new(files, hidden)?;
        let correlations = Terms::new(files, &session).ok().map(FieldCorrelations::new);
        let mut search = Search::new(
            &mut session,
            recording,
            recording.sample(SEARCHED_RUNS, MIN_RUNS_PER_KIND),
            steps,
        );
        search.correlations = correlations;
        let found = search.best();
        let found = search.repair(found);
        let found = search.simplify(found);
        let equivalents = search.equivalents(&found);
        let candidates = std::mem::take(&mut search.candidates);
        let correlations = search.correlations.take();
        let mut proposal = Proposal {
            ended: search.is_over().then_some(steps),
            ..Proposal::default()
        };
        for (number, kind) in recording.kinds.iter().enumerate() {
            let choice = found
                .choices
                .get(number)
                .cloned()
                .flatten()
                .unwrap_or_default();
            let of = |candidate: &usize| candidates.get(number).and_then(|all| all.get(*candidate));
            let mut chosen: Vec<&Candidate> = choice.alternatives.iter().filter_map(of).collect();
            // If no execution reached the events, trust the name.
            let named = by_name(&session, kind);
            if chosen.is_empty() {
                chosen.extend(&named);
            }
            let others = equivalents.get(number).into_iter().flatten().filter_map(of);
            let others = others
                .map(|candidate| show(&session, kind, candidate))
                .collect();
            proposal
                .kinds
                .push(ProposedOperator::new(&session, kind, &chosen, others));
        }
        proposal.unused = unused(&session, &candidates, &found);
        let named = |name: &String| {
            proposal
                .kinds
                .iter()
                .any(|kind| kind.by_name && *kind.name == **name)
        };
        proposal.unused.retain(|name| !named(name));
        proposal.follow(files, &mut session, recording, correlations)?;
        Ok(proposal)
    }

    /// Checks the operators on more executions, adds equations for fields, and counts the allowed events.
    fn follow(
        &mut self,
        files: &SpecFiles,
        session: &mut SpecSession,
        recording: &Recording,
        correlations: Option<FieldCorrelations>,
    ) -> Result<(), LoadError> {
        let mut checker = ProposalChecker::new(files, self)?;
        let kind_steps = checker.check_runs(self, recording, CHECKED_RUNS);
        if let Some(mut correlations) = correlations {
            for (number, (proposed, kind_steps)) in
                self.kinds.iter_mut().zip(&kind_steps).enumerate()
            {
                let Some(kind) = recording.kinds.get(number) else {
                    continue;
                };
                if proposed.by_name || proposed.alternatives.is_empty() {
                    continue;
                }
                let reserved = |field: usize| is_reserved(session, kind, field);
                let is_open = |field: &usize| !proposed.params.contains(field) && !reserved(*field);
                let open: Vec<usize> = (0..kind.fields.len()).filter(is_open).collect();
                for (field, equations) in
                    correlations.equations(recording, number, &kind_steps.steps, (&open, &reserved))
                {
                    proposed.add(kind, field, equations);
                }
            }
        }
        let mut checker = ProposalChecker::new(files, self)?;
        let all = checker.check_runs(self, recording, CHECKED_RUNS);
        for (number, (proposed, kind_steps)) in self.kinds.iter_mut().zip(&all).enumerate() {
            let count = recording.kinds.get(number).map_or(0, |kind| kind.count);
            proposed.counts = [
                count,
                kind_steps.reached,
                kind_steps.reached - kind_steps.forbidden.len(),
            ];
            proposed.conflict =
                conflict(session, recording, number, kind_steps).filter(|_| proposed.by_name);
        }
        Ok(())
    }

    /// Returns whether executions reached all kinds of events, and the operators allow every event.
    pub fn is_complete(&self) -> bool {
        let whole = |proposed: &ProposedOperator| {
            proposed.counts[2] > 0 && proposed.counts[1] == proposed.counts[2]
        };
        self.kinds.iter().all(whole)
    }

    /// Returns the operators as a module that extends `root`.
    pub fn text(&self, root: &str) -> String {
        render_module(self, root)
    }
}

impl ProposedOperator {
    fn new(
        session: &SpecSession,
        kind: &EventKind,
        chosen: &[&Candidate],
        equivalents: Vec<String>,
    ) -> ProposedOperator {
        let mut params: Vec<usize> = chosen
            .iter()
            .flat_map(|candidate| &candidate.sources)
            .map(|source| source.field)
            .collect();
        params.sort_unstable();
        params.dedup();
        let named = by_name(session, kind);
        let is_named = |candidate: &&Candidate| named.as_ref() == Some(*candidate);
        ProposedOperator {
            name: kind.name.clone(),
            by_name: chosen.len() == 1 && chosen.iter().all(is_named),
            fields: params
                .iter()
                .filter_map(|field| kind.fields.get(*field))
                .cloned()
                .collect(),
            reserved: (0..kind.fields.len())
                .filter(|field| is_reserved(session, kind, *field))
                .filter_map(|field| kind.fields.get(field))
                .cloned()
                .collect(),
            params,
            alternatives: chosen
                .iter()
                .map(|candidate| show(session, kind, candidate))
                .collect(),
            equations: Vec::new(),
            others: Vec::new(),
            equivalents,
            conflict: None,
            counts: [kind.count, 0, 0],
        }
    }

    /// Adds an equation for a field, and parameters for all fields that it uses.
    fn add(&mut self, kind: &EventKind, field: usize, equations: Vec<String>) {
        let mut equations = equations.into_iter();
        let Some(equation) = equations.next() else {
            return;
        };
        let others: Vec<String> = equations.take(MAX_OTHERS).collect();
        if !others.is_empty() {
            self.others.push(others.join(", "));
        }
        for (place, name) in kind.fields.iter().enumerate() {
            let used = place == field || has_word(&equation, name);
            if used && !self.reserved.contains(name) && !self.params.contains(&place) {
                self.params.push(place);
                self.fields.push(name.clone());
            }
        }
        self.equations.push(equation);
    }

    /// Returns how many of the events the operator allows.
    fn progress(&self) -> String {
        match self.counts {
            [recorded, 0, _] => format!("no execution reached any of {recorded} events"),
            [_, reached, allowed] => format!("{allowed} of {reached} events"),
        }
    }

    /// Returns the body of the operator as TLA+.
    pub fn body(&self) -> Option<String> {
        let parts: Vec<String> = self
            .alternatives
            .iter()
            .enumerate()
            .map(|(place, one)| {
                let before = self
                    .alternatives
                    .iter()
                    .take(place)
                    .map(|before| format!("~ENABLED ({before}) /\\ "));
                format!("{}({one})", before.collect::<String>())
            })
            .collect();
        let step = match parts.as_slice() {
            [] => return None,
            [_] if self.equations.is_empty() => self.alternatives.concat(),
            _ => parts
                .iter()
                .map(|part| format!("({part})"))
                .collect::<Vec<_>>()
                .join(" \\/ "),
        };
        if self.equations.is_empty() {
            return Some(step);
        }
        // Primed variables have no values before the action has assigned them.
        let (after, before): (Vec<&String>, Vec<&String>) = self
            .equations
            .iter()
            .partition(|equation| equation.contains('\''));
        let step = format!("({step})");
        let parts: Vec<&str> = before
            .into_iter()
            .chain([&step])
            .chain(after)
            .map(String::as_str)
            .collect();
        Some(parts.join(" /\\ "))
    }
}

/// Returns the actions of the next-state relation that no event represents.
fn unused(session: &SpecSession, candidates: &[Vec<Candidate>], found: &Hypothesis) -> Vec<String> {
    let used = |name: &Rc<str>| {
        found.choices.iter().zip(candidates).any(|(choice, all)| {
            let alternatives = choice
                .iter()
                .flat_map(|choice: &Choice| &choice.alternatives);
            alternatives
                .filter_map(|candidate| all.get(*candidate))
                .any(|candidate| {
                    session
                        .forms
                        .get(candidate.form)
                        .is_some_and(|form| form.action == *name)
                })
        })
    };
    let called = |name: &Rc<str>| {
        session
            .forms
            .iter()
            .any(|form| form.action == *name && form.depth.is_some())
    };
    let names = session.actions.iter().map(|action| &action.name);
    names
        .filter(|name| called(name) && !used(name))
        .map(ToString::to_string)
        .collect()
}

/// The maximum number of states that may agree with an execution.
const MAX_STATES: usize = 16;

/// The results of the operator for a kind of event.
#[derive(Clone, Debug, Default)]
pub struct KindSteps {
    /// The number of events that were reached.
    pub reached: usize,
    /// The steps with one possible state before and after them.
    pub steps: Vec<Step>,
    /// The events that the operator forbids, with the possible states before them.
    pub forbidden: Vec<(usize, Vec<State>)>,
}

/// Checks suggested operators on executions.
pub struct ProposalChecker {
    /// The spec, extended by the operators.
    pub session: SpecSession,
    operators: Vec<Option<Rc<str>>>,
}

impl ProposalChecker {
    /// Loads the spec with the suggested operators.
    ///
    /// # Errors
    ///
    /// Returns the errors of the operators, such as a parameter that has the name of a definition.
    pub fn new(files: &SpecFiles, proposal: &Proposal) -> Result<ProposalChecker, LoadError> {
        let mut text = String::new();
        let mut operators = Vec::new();
        for (number, proposed) in proposal.kinds.iter().enumerate() {
            let name = format!("MapKind{number}");
            let params = proposed.fields.join(", ");
            let params = if params.is_empty() {
                params
            } else {
                format!("({params})")
            };
            operators.push(proposed.body().map(|body| {
                text.push_str(&format!("{name}{params} == {body}\n"));
                Rc::from(name)
            }));
        }
        Ok(ProposalChecker {
            session: SpecSession::load(files, "MapProposal", &text)?,
            operators,
        })
    }

    /// Evaluates the operator of a kind on a state. `args` are the values of its parameters.
    pub fn follow(&mut self, kind: usize, args: &[Value], from: usize) -> Vec<usize> {
        let Some(Some(render_operator)) = self.operators.get(kind).cloned() else {
            return Vec::new();
        };
        self.session
            .try_operator(&render_operator, args, from)
            .unwrap_or_default()
    }

    /// Follows the first executions with the operators.
    pub fn check_runs(
        &mut self,
        proposal: &Proposal,
        recording: &Recording,
        most: usize,
    ) -> Vec<KindSteps> {
        let mut all = vec![KindSteps::default(); recording.kinds.len()];
        for run in recording.runs.iter().take(most) {
            let mut current_states = self.session.initial.clone();
            for event in run {
                let kind = recording.kind_of(*event);
                let args = self.args(proposal, recording, *event);
                let mut next_states = Vec::new();
                for from in current_states.iter().take(MAX_STATES) {
                    next_states.extend(args.iter().flat_map(|args| self.follow(kind, args, *from)));
                }
                next_states.sort_unstable();
                next_states.dedup();
                let Some(of_kind) = all.get_mut(kind) else {
                    break;
                };
                of_kind.reached += 1;
                of_kind.steps.extend(self.session.unique_step(
                    *event,
                    &current_states,
                    &next_states,
                ));
                if next_states.is_empty() {
                    let states = current_states
                        .iter()
                        .filter_map(|state| self.session.state(*state))
                        .collect();
                    of_kind.forbidden.push((*event, states));
                    break;
                }
                current_states = next_states;
            }
        }
        all
    }

    /// Returns the values of the parameters for an event.
    fn args(
        &mut self,
        proposal: &Proposal,
        recording: &Recording,
        event: usize,
    ) -> Option<Vec<Value>> {
        let (kind, event) = recording.events.get(event)?;
        let fields = &proposal.kinds.get(*kind)?.fields;
        fields
            .iter()
            .map(|field| {
                event
                    .field(field)
                    .and_then(|value| self.session.convert(value))
            })
            .collect()
    }
}

/// The reason why events may not represent the action of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameConflict {
    /// The number of events that the action forbids.
    pub forbidden: usize,
    /// The first of these events.
    pub first: String,
    /// The action that allows most of them, with the numbers of events that were tried and allowed.
    pub alternative: Option<(String, [usize; 2])>,
}

/// The number of forbidden events that other actions are tried with.
const MAX_TRIED: usize = 8;

/// Returns the conflict between the action of the same name and the events, if there is one.
pub fn conflict(
    session: &mut SpecSession,
    recording: &Recording,
    kind: usize,
    kind_steps: &KindSteps,
) -> Option<NameConflict> {
    let (first, _) = kind_steps.forbidden.first()?;
    let (_, event) = recording.events.get(*first)?;
    let alternative = find_alternative(session, recording, kind, kind_steps);
    Some(NameConflict {
        forbidden: kind_steps.forbidden.len(),
        first: event.to_string(),
        alternative,
    })
}

fn find_alternative(
    session: &mut SpecSession,
    recording: &Recording,
    kind: usize,
    kind_steps: &KindSteps,
) -> Option<(String, [usize; 2])> {
    let kind = recording.kinds.get(kind)?;
    let mut places = Vec::new();
    for (event, states) in kind_steps.forbidden.iter().take(MAX_TRIED) {
        let states: Vec<usize> = states
            .iter()
            .map(|state| session.number(state.clone()))
            .collect();
        places.push((&recording.events.get(*event)?.1, states));
    }
    let mut best = None;
    let mut most = 0;
    let mut candidates = all_candidates(session, recording, kind);
    // The first of equal candidates has the best name.
    candidates.sort_by(|a, b| b.prior.total_cmp(&a.prior));
    for candidate in candidates {
        let mut allows = |event, states: &[usize]| {
            let args = values(session, event, kind, &candidate)?;
            let mut next_states = states
                .iter()
                .filter_map(|from| session.try_form(candidate.form, &args, *from));
            next_states
                .any(|next_states| !next_states.is_empty())
                .then_some(())
        };
        let count = places
            .iter()
            .filter(|(event, states)| allows(event, states).is_some())
            .count();
        if count > most {
            (most, best) = (count, Some(candidate));
        }
    }
    best.map(|best| (show(session, kind, &best), [most, places.len()]))
}

/// Returns whether a text has this word.
pub fn has_word(text: &str, word: &str) -> bool {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
        .any(|one| one == word)
}

/// Returns the module as text.
fn render_module(proposal: &Proposal, root: &str) -> String {
    let mut text = format!("---- MODULE {root}Suggested ----\n");
    text.push_str("\\* Suggested by modelfuzz. Check each operator before you use it.\n");
    if let Some(steps) = proposal.ended {
        text.push_str(&format!(
            "\\* The search stopped after {steps} steps of the spec and is incomplete (--max-steps).\n"
        ));
    }
    text.push_str(&format!("EXTENDS {root}\n\n"));
    text.extend(
        proposal
            .kinds
            .iter()
            .filter_map(|proposed| Some(render_conflict(proposed, proposed.conflict.as_ref()?))),
    );
    for proposed in proposal.kinds.iter().filter(|proposed| !proposed.by_name) {
        text.push_str(&render_operator(proposed));
        text.push('\n');
    }
    let by_name = proposal.kinds.iter().filter(|proposed| proposed.by_name);
    let by_name: Vec<String> = by_name
        .map(|proposed| format!("{} ({})", proposed.name, proposed.progress()))
        .collect();
    for (title, names) in [
        ("These events are actions with the same name", &by_name),
        ("No event represents these actions", &proposal.unused),
    ] {
        if !names.is_empty() {
            text.push_str(&format!("\\* {title}: {}.\n", names.join(", ")));
        }
    }
    text + "====\n"
}

/// Returns a comment that warns about the action of the same name.
fn render_conflict(proposed: &ProposedOperator, conflict: &NameConflict) -> String {
    let (name, [_, reached, _]) = (&proposed.name, proposed.counts);
    let NameConflict {
        forbidden,
        first,
        alternative,
    } = conflict;
    let reason = match alternative {
        Some((other, [allowed, tried])) => format!("{other} allows {allowed} of {tried} of them"),
        None => {
            "No other action allows them, so an earlier event may have the wrong action".to_owned()
        }
    };
    format!(
        "\\* WARNING: the action {name} forbids {forbidden} of {reached} events with its name.\n\
         \\* The first is {first}.\n\\* {reason}.\n\n"
    )
}

fn render_operator(proposed: &ProposedOperator) -> String {
    let (name, progress) = (&proposed.name, proposed.progress());
    let mut text = String::new();
    if !proposed.reserved.is_empty() {
        let fields = proposed.reserved.join(", ");
        text.push_str(&format!(
            "\\* {name} has fields with names that the spec already uses: {fields}.\n"
        ));
    }
    if proposed.alternatives.is_empty() {
        return text + &format!("\\* {name}: no action explains these events ({progress}).\n");
    }
    text.push_str(&format!("\\* Explains {progress}.\n"));
    text.extend(
        proposed
            .equivalents
            .iter()
            .map(|other| format!("\\* Another possible action: {other}\n")),
    );
    text.extend(
        proposed
            .others
            .iter()
            .map(|other| format!("\\* Also true: {other}\n")),
    );
    let params = if proposed.fields.is_empty() {
        String::new()
    } else {
        format!("({})", proposed.fields.join(", "))
    };
    text.push_str(&format!("{name}{params} ==\n"));
    // Primed variables have no values before the action has assigned them.
    let (after, before): (Vec<&String>, Vec<&String>) = proposed
        .equations
        .iter()
        .partition(|equation| equation.contains('\''));
    text.extend(before.iter().map(|equation| format!("  /\\ {equation}\n")));
    match proposed.alternatives.as_slice() {
        [only] => text.push_str(&format!("  /\\ {only}\n")),
        several => {
            for (place, one) in several.iter().enumerate() {
                let earlier = several.iter().take(place);
                let disabled: String = earlier
                    .map(|other| format!("~ENABLED ({other}) /\\ "))
                    .collect();
                let head = if place == 0 { "/\\ \\/" } else { "   \\/" };
                text.push_str(&format!("  {head} {disabled}({one})\n"));
            }
        }
    }
    text.extend(after.iter().map(|equation| format!("  /\\ {equation}\n")));
    text
}
