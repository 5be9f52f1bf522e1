//! An automaton that accepts the behaviours that satisfy some formulas.
//!
//! A state of the automaton is a set of formulas that the rest of the behaviour must satisfy. Each
//! step in the behaviour takes a transition: the step satisfies the transition's test, and later
//! steps satisfy the next state's formulas. `<>F` is either satisfied now or postponed. A behaviour
//! is accepted if no formula is postponed forever.

use modelfuzz_tla::hash::Map;

use super::normal::{Normal, Test, index_of};

/// The limit on states, and on transitions per state.
const MAX_SIZE: usize = 10_000;

/// A step of the automaton.
#[derive(Clone, Debug)]
pub(super) struct Transition {
    /// The condition on the step of the behaviour.
    pub test: Test,
    pub target: usize,
    /// The eventualities that remain to be satisfied, as indices.
    postponed: Vec<usize>,
}

impl Transition {
    /// Whether this transition postpones an eventuality.
    pub(super) fn postpones(&self, eventuality: usize) -> bool {
        self.postponed.contains(&eventuality)
    }
}

/// The automaton. Its first state is 0.
pub(super) struct Automaton {
    /// The transitions of each state.
    pub transitions: Vec<Vec<Transition>>,
    /// The number of formulas `<>F` that must not be postponed forever.
    pub eventualities: usize,
}

/// Sorted indices of formulas.
type Obligations = Vec<usize>;

#[derive(Default)]
struct Builder {
    /// The formulas that occur in obligations.
    formulas: Vec<Normal>,
    eventualities: Vec<Normal>,
    states: Map<Obligations, usize>,
    /// The obligations of all states so far, indexed by state number.
    open: Vec<Obligations>,
}

/// A transition that is not complete yet.
#[derive(Clone, Default)]
struct Draft {
    /// The formulas that the rest of the behaviour must satisfy from this step on, the first one
    /// last. The order decides which conditions are evaluated first.
    now: Vec<Normal>,
    tests: Vec<Test>,
    next: Obligations,
    postponed: Vec<usize>,
}

impl Draft {
    /// Whether every behaviour that takes the other transition can also take this one.
    fn includes(&self, other: &Draft) -> bool {
        self.next.iter().all(|formula| other.next.contains(formula))
            && self
                .postponed
                .iter()
                .all(|eventuality| other.postponed.contains(eventuality))
            && self.tests.iter().all(|test| other.tests.contains(test))
    }
}

impl Automaton {
    /// Creates an automaton for the conjunction of formulas. Returns `None` if it would be too
    /// large.
    pub(super) fn new(formulas: &[Normal]) -> Option<Automaton> {
        let mut builder = Builder::default();
        let mut first = Obligations::new();
        for formula in formulas {
            insert(&mut first, builder.formula(formula));
        }
        builder.state(first);

        // The transitions of one state can add further states.
        let mut transitions = Vec::new();
        while let Some(obligations) = builder.open.get(transitions.len()).cloned() {
            transitions.push(builder.transitions(&obligations)?);
            if transitions.len() > MAX_SIZE {
                return None;
            }
        }

        Some(Automaton {
            transitions,
            eventualities: builder.eventualities.len(),
        })
    }
}

impl Builder {
    fn formula(&mut self, formula: &Normal) -> usize {
        index_of(&mut self.formulas, formula)
    }

    /// Returns the number of the state with these obligations, and adds the state if it is new.
    fn state(&mut self, obligations: Obligations) -> usize {
        let new = self.states.len();
        let state = *self.states.entry(obligations.clone()).or_insert(new);
        if state == new {
            self.open.push(obligations);
        }
        state
    }

    /// Returns the ways in which one step can meet the obligations, or `None` if there are too
    /// many.
    fn transitions(&mut self, obligations: &Obligations) -> Option<Vec<Transition>> {
        let now = obligations
            .iter()
            .rev()
            .map(|at| self.formulas[*at].clone())
            .collect();
        let mut drafts = vec![Draft {
            now,
            ..Draft::default()
        }];

        let mut found = Vec::new();
        while let Some(mut draft) = drafts.pop() {
            let Some(formula) = draft.now.pop() else {
                // The draft is complete. Only the most general transitions are needed.
                if !found.iter().any(|other: &Draft| other.includes(&draft)) {
                    found.retain(|other| !draft.includes(other));
                    found.push(draft);
                }
                if found.len() > MAX_SIZE {
                    return None;
                }
                continue;
            };

            match formula {
                // No step can take this transition, so the draft is dropped.
                Normal::Test(Test::Bool(false)) => continue,
                Normal::Test(test) => draft.tests.push(test),
                Normal::And(parts) => draft.now.extend(parts.into_iter().rev()),
                Normal::Or(parts) => {
                    // Each disjunct continues in its own copy of the draft.
                    for part in parts.into_iter().rev() {
                        let mut other = draft.clone();
                        other.now.push(part);
                        drafts.push(other);
                    }
                    continue;
                }
                Normal::Always(ref inner) => {
                    // `[]F` requires `F` now, and `[]F` after this step.
                    insert(&mut draft.next, self.formula(&formula));
                    draft.now.push((**inner).clone());
                }
                Normal::Eventually(ref inner) => {
                    // `<>F` requires `F` now, or `<>F` after this step.
                    let mut later = draft.clone();
                    insert(&mut later.next, self.formula(&formula));
                    insert(
                        &mut later.postponed,
                        index_of(&mut self.eventualities, &formula),
                    );
                    drafts.push(later);

                    draft.now.push((**inner).clone());
                }
            }
            drafts.push(draft);
        }

        let mut transitions = Vec::new();
        for draft in found {
            transitions.push(Transition {
                test: Test::All(draft.tests),
                target: self.state(draft.next),
                postponed: draft.postponed,
            });
        }
        Some(transitions)
    }
}

/// Inserts a number into a sorted list without duplicates.
fn insert(list: &mut Vec<usize>, number: usize) {
    if let Err(at) = list.binary_search(&number) {
        list.insert(at, number);
    }
}
