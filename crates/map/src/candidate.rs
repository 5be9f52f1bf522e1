//! Candidate operators for an event, and their scores.
//!
//! A score estimates, in bits, how much of the information in the log lines a candidate predicts.
//! An action that allows every line therefore scores almost nothing.

use std::rc::Rc;

use modelfuzz_tla::State;
use modelfuzz_tla::value::Value;

use crate::equations::{self, Equation};
use crate::events::{Kind, Line, bits};
use crate::forms::Form;
use crate::names::similarity;
use crate::stepper::{FormStep, Stepper};

/// The reward for a line that changes the state.
const CHANGE_BITS: f64 = 0.5;

/// The per-line cost of a form with open parameters. Such a form is almost always enabled, so a
/// state change alone must not earn it anything.
const OPEN_BITS: f64 = 0.75;

/// The bits that a leaf must carry before predicting it earns full credit. With fewer, one of the
/// many terms and arguments is likely to match by chance.
const COINCIDENCE_BITS: f64 = 4.0;

/// The reward for an action with the same name as the event.
const ACTION_NAME_BITS: f64 = 8.0;

/// The reward for a parameter with the same name as its source.
const PARAMETER_NAME_BITS: f64 = 2.0;

/// The number of lines per candidate on which mutated arguments are tried.
const MUTATED_LINES: usize = 24;

/// The maximum number of branches, each with a subset of the equations, that a candidate splits
/// into.
const MAX_BRANCHES: usize = 4;

/// A form with a source for each given parameter, and its results for the lines so far.
#[derive(Clone)]
pub(crate) struct Candidate {
    pub form: usize,
    pub sources: Rc<[usize]>,
    /// The equations that held for all lines.
    pub equations: Rc<[Equation]>,
    /// The number of lines that changed the state.
    changes: usize,
    /// The score for name similarity and the form's simplicity.
    pub prior: f64,
    /// The score for fitting the lines.
    pub fit: f64,
    /// The extra information needed for the lines to determine a single step.
    choice_bits: f64,
    /// The results of mutated arguments, for each given parameter.
    mutations: Vec<Mutations>,
}

#[derive(Clone, Copy, Default)]
struct Mutations {
    tried: u8,
    rejected: u8,
}

/// The lines that a candidate has to explain.
#[derive(Clone, Default)]
pub(crate) struct Evidence {
    pub lines: usize,
    /// The sum of [`Line::bits`] for each leaf.
    pub bits: Vec<f64>,
}

impl Evidence {
    pub fn with(&self, line: &Line) -> Evidence {
        let mut bits = line.bits.clone();
        for (sum, earlier) in bits.iter_mut().zip(&self.bits) {
            *sum += earlier;
        }

        Evidence {
            lines: self.lines + 1,
            bits,
        }
    }
}

impl Candidate {
    /// Creates a candidate that has not seen any lines.
    pub fn new(forms: &[Form], form: usize, sources: Vec<usize>, kind: &Kind) -> Candidate {
        Candidate {
            form,
            prior: prior(&forms[form], &sources, kind),
            mutations: vec![Mutations::default(); sources.len()],
            sources: sources.into(),
            equations: Rc::from([]),
            changes: 0,
            fit: 0.0,
            choice_bits: 0.0,
        }
    }

    pub fn score(&self) -> f64 {
        self.fit + self.prior
    }

    /// Returns the ways in which the candidate explains a line, each with the states after the
    /// line. `evidence` includes the line.
    pub fn follow(
        &self,
        stepper: &mut Stepper,
        kind: &Kind,
        line: &Line,
        evidence: &Evidence,
        states: &[State],
    ) -> Vec<(Candidate, Vec<State>)> {
        let args: Vec<Value> = self
            .sources
            .iter()
            .map(|&s| line.values[s].clone())
            .collect();
        let mut steps = Vec::new();
        let mut enabled = 0;
        for state in states {
            let found = stepper.steps(self.form, &args, &line.logged, state);
            enabled += usize::from(!found.is_empty());
            steps.extend(found);
        }
        if steps.is_empty() {
            return Vec::new();
        }

        let mut next = self.clone();
        next.choice_bits += bits(steps.len(), enabled);
        if !stepper.forms[self.form].open.is_empty() {
            next.choice_bits += OPEN_BITS;
        }
        if evidence.lines <= MUTATED_LINES {
            next.mutate(stepper, line, &args, &steps[0].before);
        }
        if evidence.lines == 1 {
            let sources = self.free_sources(kind);
            let (found, terms) = equations::find(&stepper.spec, &steps, &line.values, &sources);
            stepper.add_work(terms * (steps.len() + 4) * 4);
            next.equations = found.into();
        }

        stepper.add_work(next.equations.len() * steps.len() * 4);
        next.branch(kind, line, evidence, &steps)
    }

    /// Tests whether the form rejects the line if one argument comes from another line.
    fn mutate(&mut self, stepper: &mut Stepper, line: &Line, args: &[Value], state: &State) {
        for (param, &source) in self.sources.iter().enumerate() {
            let Some(other) = &line.mutated[source] else {
                continue;
            };

            let mut args = args.to_vec();
            args[param] = other.clone();
            let steps = stepper.steps(self.form, &args, &line.logged, state);

            self.mutations[param].tried += 1;
            self.mutations[param].rejected += u8::from(steps.is_empty());
        }
    }

    /// Returns the leaf sources that do not supply a parameter.
    fn free_sources(&self, kind: &Kind) -> Vec<usize> {
        let mut free = Vec::new();
        for (index, source) in kind.sources.iter().enumerate() {
            let leaf = source.leaves.start;
            let has_parts = kind.sources[kind.leaves[leaf]].path != source.path;
            if !has_parts && !self.gives(kind, leaf) {
                free.push(index);
            }
        }
        free
    }

    fn gives(&self, kind: &Kind, leaf: usize) -> bool {
        let mut given = self.sources.iter().map(|&source| &kind.sources[source]);
        given.any(|source| source.leaves.contains(&leaf))
    }

    /// Returns the best sets of equations that hold simultaneously for some step, each as a
    /// candidate with its resulting states.
    fn branch(
        &self,
        kind: &Kind,
        line: &Line,
        evidence: &Evidence,
        steps: &[Rc<FormStep>],
    ) -> Vec<(Candidate, Vec<State>)> {
        let mut masks: Vec<Vec<bool>> = Vec::new();
        for step in steps {
            let holds = |equation: &Equation| equation.holds(step, &line.values);
            masks.push(self.equations.iter().map(holds).collect());
        }

        let mut best: Vec<(f64, &Vec<bool>)> = Vec::new();
        for mask in &masks {
            best.push((self.measure(kind, evidence, mask), mask));
        }
        best.sort_by(|a, b| b.0.total_cmp(&a.0).then(b.1.cmp(a.1)));
        best.dedup();
        best.truncate(MAX_BRANCHES);

        // The equations may hold by chance, so one branch keeps all steps.
        let common: Vec<bool> = (0..self.equations.len())
            .map(|index| masks.iter().all(|mask| mask[index]))
            .collect();
        if best.iter().all(|(_, mask)| **mask != common) {
            best.push((self.measure(kind, evidence, &common), &common));
        }

        let mut branches = Vec::new();
        for (fit, kept) in best {
            let mut candidate = self.clone();
            if kept.contains(&false) {
                let pairs = self.equations.iter().zip(kept).filter(|(_, kept)| **kept);
                candidate.equations = pairs.map(|(equation, _)| equation.clone()).collect();
            }

            let mut states = Vec::new();
            let mut changes = false;
            for (step, mask) in steps.iter().zip(&masks) {
                if kept.iter().zip(mask).all(|(kept, holds)| *holds || !kept) {
                    changes |= step.after != step.before;
                    states.push(step.after.clone());
                }
            }

            candidate.changes += usize::from(changes);
            candidate.fit = fit + CHANGE_BITS * candidate.changes as f64 - self.choice_bits;
            branches.push((candidate, states));
        }
        branches
    }

    /// Returns the information in the leaves predicted by the arguments and by the equations in
    /// `mask`.
    fn measure(&self, kind: &Kind, evidence: &Evidence, mask: &[bool]) -> f64 {
        let mut predicted = vec![0.0_f64; kind.leaves.len()];

        for (&source, mutations) in self.sources.iter().zip(&self.mutations) {
            let share = f64::from(mutations.rejected) / f64::from(mutations.tried.max(1));
            for leaf in kind.sources[source].leaves.clone() {
                predicted[leaf] = predicted[leaf].max(share * evidence.bits[leaf]);
            }
        }

        for (equation, _) in self.equations.iter().zip(mask).filter(|(_, kept)| **kept) {
            let leaf = kind.sources[equation.source].leaves.start;
            predicted[leaf] = evidence.bits[leaf];
        }

        let discount = |bits: &f64| (bits - COINCIDENCE_BITS).max(bits / 8.0);
        predicted.iter().map(discount).sum()
    }

    /// Returns the simplest equation for each leaf whose equations are unlikely to be coincidental.
    pub fn reliable_equations(&self, kind: &Kind, evidence: &Evidence) -> Vec<&Equation> {
        let mut reliable = Vec::new();
        for (leaf, &bits) in evidence.bits.iter().enumerate() {
            if bits > 2.0 * COINCIDENCE_BITS {
                let mut equations = self.equations.iter();
                reliable.extend(equations.find(|e| kind.sources[e.source].leaves.start == leaf));
            }
        }
        reliable
    }

    /// Returns whether this candidate is as precise as another on the same lines: it uses as many
    /// logged values and leaves as few parameters open.
    pub fn is_as_precise(
        &self,
        other: &Candidate,
        forms: &[Form],
        kind: &Kind,
        evidence: &Evidence,
    ) -> bool {
        forms[self.form].open.len() <= forms[other.form].open.len()
            && self.used_leaves(kind, evidence) >= other.used_leaves(kind, evidence)
    }

    /// Returns the number of leaves that supply a parameter or have a reliable equation.
    fn used_leaves(&self, kind: &Kind, evidence: &Evidence) -> usize {
        let given = (0..kind.leaves.len()).filter(|&leaf| self.gives(kind, leaf));
        given.count() + self.reliable_equations(kind, evidence).len()
    }

    /// Returns whether this candidate has the same action as `other`, and all of its arguments.
    pub fn includes(&self, other: &Candidate, forms: &[Form]) -> bool {
        let is_own = |argument| self.arguments(forms).any(|own| own == argument);
        forms[self.form].call.action == forms[other.form].call.action
            && other.arguments(forms).all(is_own)
    }

    /// Returns the name and the source of each given parameter.
    fn arguments<'a>(&'a self, forms: &'a [Form]) -> impl Iterator<Item = (&'a String, &'a usize)> {
        let form = &forms[self.form];
        let names = form.given.iter().map(|&param| &form.call.params[param]);
        names.zip(self.sources.iter())
    }
}

/// Scores a candidate by name similarity and simplicity. This is decisive only when the lines are
/// uninformative.
fn prior(form: &Form, sources: &[usize], kind: &Kind) -> f64 {
    if form.is_stuttering {
        return 0.0;
    }

    let mut bits = ACTION_NAME_BITS * similarity(&kind.name, &form.call.action) - 0.5;
    bits -= 0.5 * (form.open.len() + form.disabled.len()) as f64;

    for (&param, &source) in form.given.iter().zip(sources) {
        let source = &kind.sources[source];
        bits += PARAMETER_NAME_BITS * similarity(source.name(), &form.call.params[param]);
        bits -= 0.125 * (source.path.len() + usize::from(source.is_set)) as f64;
    }
    bits
}
