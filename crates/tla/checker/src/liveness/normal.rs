//! Temporal formulas in a normal form, which the search for a counterexample needs.

use modelfuzz_spec::{Condition, Fairness, Formula};

/// The maximum number of cases that a formula is split into.
const MAX_CASES: usize = 4_096;

/// The conditions on states and steps that formulas refer to.
#[derive(Default)]
pub(super) struct Conditions {
    /// The conditions on states.
    pub states: Vec<Condition>,
    /// The conditions on steps.
    pub steps: Vec<Condition>,
    /// For fairness conditions, `ENABLED <<A>>_v` and `<<A>>_v`. A step that satisfies the second
    /// proves the first.
    pub proofs: Vec<(Bit, Bit)>,
}

/// The position of a condition in [`Conditions`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Bit {
    pub is_step: bool,
    pub at: usize,
}

impl Conditions {
    fn bit(&mut self, condition: Condition) -> Bit {
        let all = if condition.is_step {
            &mut self.steps
        } else {
            &mut self.states
        };

        Bit {
            is_step: condition.is_step,
            at: index_of(all, &condition),
        }
    }
}

/// Returns the index of an item, and adds the item if it is new.
pub(super) fn index_of<T: Clone + PartialEq>(items: &mut Vec<T>, item: &T) -> usize {
    if let Some(at) = items.iter().position(|known| known == item) {
        return at;
    }

    items.push(item.clone());
    items.len() - 1
}

/// A formula without temporal operators, about one step.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Test {
    Bool(bool),
    /// Whether the condition has this value.
    Is(Bit, bool),
    All(Vec<Test>),
    Any(Vec<Test>),
}

/// A temporal formula in which only conditions are negated.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Normal {
    Test(Test),
    And(Vec<Normal>),
    Or(Vec<Normal>),
    Always(Box<Normal>),
    Eventually(Box<Normal>),
}

impl Normal {
    /// Converts a formula, or its negation if `is_true` is false.
    pub(super) fn new(formula: &Formula, is_true: bool, conditions: &mut Conditions) -> Normal {
        let mut all = |parts: &[Formula]| {
            parts
                .iter()
                .map(|part| Normal::new(part, is_true, conditions))
                .collect()
        };

        // A negation swaps `/\` with `\/`, and `[]` with `<>`.
        match formula {
            Formula::Bool(value) => Normal::Test(Test::Bool(*value == is_true)),
            Formula::Condition(condition) => {
                Normal::Test(Test::Is(conditions.bit(*condition), is_true))
            }
            Formula::Not(inner) => Normal::new(inner, !is_true, conditions),
            Formula::And(parts) if is_true => and(all(parts)),
            Formula::Or(parts) if !is_true => and(all(parts)),
            Formula::And(parts) | Formula::Or(parts) => or(all(parts)),
            Formula::Always(inner) if is_true => always(Normal::new(inner, is_true, conditions)),
            Formula::Eventually(inner) if !is_true => {
                always(Normal::new(inner, is_true, conditions))
            }
            Formula::Always(inner) | Formula::Eventually(inner) => {
                eventually(Normal::new(inner, is_true, conditions))
            }
            Formula::Fairness(fairness) => fair(fairness, is_true, conditions),
        }
    }

    /// Whether the formula is true for a behaviour if and only if it is true for each suffix.
    fn is_about_end(&self) -> bool {
        match self {
            Normal::Test(test) => matches!(test, Test::Bool(_)),
            Normal::And(parts) | Normal::Or(parts) => parts.iter().all(Normal::is_about_end),
            Normal::Always(inner) => {
                matches!(&**inner, Normal::Eventually(_)) || inner.is_about_end()
            }
            Normal::Eventually(inner) => {
                matches!(&**inner, Normal::Always(_)) || inner.is_about_end()
            }
        }
    }
}

/// Converts a fairness condition, or its negation if `is_true` is false. `WF_v(A)` is
/// `[]<>(~ENABLED <<A>>_v \/ <<A>>_v)`, and `SF_v(A)` is `<>[]~ENABLED <<A>>_v \/ []<><<A>>_v`.
fn fair(fairness: &Fairness, is_true: bool, conditions: &mut Conditions) -> Normal {
    let Fairness {
        is_strong,
        enabled,
        occurs,
    } = fairness;
    if let (Formula::Condition(enabled), Formula::Condition(occurs)) = (enabled, occurs) {
        let proof = (conditions.bit(*enabled), conditions.bit(*occurs));
        conditions.proofs.push(proof);
    }

    // For a negation, both parts are negated here, and the operators are swapped below.
    let disabled = Normal::new(enabled, !is_true, conditions);
    let occurs = Normal::new(occurs, is_true, conditions);
    match (*is_strong, is_true) {
        (false, true) => always(eventually(or(vec![disabled, occurs]))),
        (false, false) => eventually(always(and(vec![disabled, occurs]))),
        (true, true) => or(vec![
            eventually(always(disabled)),
            always(eventually(occurs)),
        ]),
        (true, false) => and(vec![
            always(eventually(disabled)),
            eventually(always(occurs)),
        ]),
    }
}

/// Returns the tests of all parts, or `None` if a part has a temporal operator.
fn tests(parts: &[Normal]) -> Option<Vec<Test>> {
    let mut tests = Vec::new();
    for part in parts {
        let Normal::Test(test) = part else {
            return None;
        };
        tests.push(test.clone());
    }
    Some(tests)
}

/// Returns a flat conjunction. Parts without temporal operators become one test if there are no
/// other parts.
fn and(parts: Vec<Normal>) -> Normal {
    if let Some(tests) = tests(&parts) {
        return Normal::Test(Test::All(tests));
    }

    let mut flat = Vec::new();
    for part in parts {
        match part {
            Normal::And(inner) => flat.extend(inner),
            _ => flat.push(part),
        }
    }
    single(flat, Normal::And)
}

fn or(mut parts: Vec<Normal>) -> Normal {
    // `P \/ <>P` is `<>P`.
    let eventual: Vec<Normal> = parts
        .iter()
        .filter_map(|part| as_eventually(part).cloned())
        .collect();
    parts.retain(|part| !eventual.contains(part));

    if let Some(tests) = tests(&parts) {
        return Normal::Test(Test::Any(tests));
    }

    let mut flat = Vec::new();
    for part in parts {
        match part {
            Normal::Or(inner) => flat.extend(inner),
            _ => flat.push(part),
        }
    }
    single(flat, Normal::Or)
}

/// Returns the only part, or combines several parts.
fn single(mut parts: Vec<Normal>, combine: fn(Vec<Normal>) -> Normal) -> Normal {
    if parts.len() == 1 {
        parts.remove(0)
    } else {
        combine(parts)
    }
}

fn as_eventually(formula: &Normal) -> Option<&Normal> {
    if let Normal::Eventually(inner) = formula {
        Some(inner)
    } else {
        None
    }
}

/// Returns `[]inner`. The operator moves inwards if possible, so that more parts become
/// recurrences, which need no automaton.
fn always(inner: Normal) -> Normal {
    match inner {
        Normal::Always(_) => inner,
        Normal::And(parts) => and(parts.into_iter().map(always).collect()),
        Normal::Or(parts) => {
            let (mut end, rest) = split_end(parts);
            if end.is_empty() {
                return Normal::Always(Box::new(or(rest)));
            }

            // `[](E \/ F)` is `E \/ []F` if `E` depends only on the tail of the behaviour.
            if !rest.is_empty() {
                end.push(always(or(rest)));
            }
            or(end)
        }
        inner if inner.is_about_end() => inner,
        inner => Normal::Always(Box::new(inner)),
    }
}

/// Returns `<>inner`, simplified like the result of [`always`].
fn eventually(inner: Normal) -> Normal {
    match inner {
        Normal::Eventually(_) => inner,
        Normal::Or(parts) => or(parts.into_iter().map(eventually).collect()),
        Normal::And(parts) => {
            let (mut end, rest) = split_end(parts);
            if end.is_empty() {
                return Normal::Eventually(Box::new(and(rest)));
            }

            // `<>(E /\ F)` is `E /\ <>F` if `E` depends only on the tail of the behaviour.
            if !rest.is_empty() {
                end.push(eventually(and(rest)));
            }
            and(end)
        }
        inner if inner.is_about_end() => inner,
        inner => Normal::Eventually(Box::new(inner)),
    }
}

/// Separates the formulas that depend only on the tail of a behaviour.
fn split_end(parts: Vec<Normal>) -> (Vec<Normal>, Vec<Normal>) {
    parts.into_iter().partition(Normal::is_about_end)
}

/// If steps that satisfy `given` occur infinitely often, so do steps that satisfy `then`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Recurrence {
    pub given: Test,
    pub then: Test,
}

/// A conjunction of formulas.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Case {
    pub recurrences: Vec<Recurrence>,
    /// The other formulas.
    pub rest: Vec<Normal>,
}

/// Splits a formula into cases. A behaviour satisfies the formula if and only if it satisfies one
/// of the cases. Returns `None` if there are too many.
pub(super) fn cases(formula: Normal) -> Option<Vec<Case>> {
    let mut cases = vec![Case::default()];
    let mut open = vec![formula];

    while let Some(formula) = open.pop() {
        if let Some(recurrence) = recurrence(&formula) {
            for case in &mut cases {
                case.recurrences.push(recurrence.clone());
            }
            continue;
        }

        match formula {
            Normal::And(parts) => open.extend(parts),
            Normal::Or(parts) => {
                // Each disjunct is a formula of its own, combined with each of the cases so far.
                let mut split = Vec::new();
                for part in parts {
                    for other in self::cases(part)? {
                        split.extend(cases.iter().map(|case| case.with(&other)));
                    }
                    if split.len() > MAX_CASES {
                        return None;
                    }
                }
                cases = split;
            }
            other => {
                for case in &mut cases {
                    case.rest.push(other.clone());
                }
            }
        }
    }

    Some(cases)
}

impl Case {
    fn with(&self, other: &Case) -> Case {
        let mut both = self.clone();
        both.recurrences.extend(other.recurrences.iter().cloned());
        both.rest.extend(other.rest.iter().cloned());
        both
    }
}

/// Converts `[]<>P`, `<>[]P` and `<>[]P \/ []<>Q`.
fn recurrence(formula: &Normal) -> Option<Recurrence> {
    let parts = if let Normal::Or(parts) = formula {
        parts.as_slice()
    } else {
        std::slice::from_ref(formula)
    };

    let mut given = None;
    let mut then = Vec::new();
    for part in parts {
        if let Normal::Always(inner) = part
            && let Normal::Eventually(inner) = &**inner
            && let Normal::Test(test) = &**inner
        {
            then.push(test.clone());
        } else if let Normal::Eventually(inner) = part
            && let Normal::Always(inner) = &**inner
            && let Normal::Test(test) = &**inner
            && given.is_none()
        {
            // `<>[]P \/ F` is `[]<>~P => F`.
            given = Some(negate(test));
        } else {
            return None;
        }
    }

    // `<>[]P` alone has an empty `then`, which is false, so `~P` must not recur.
    Some(Recurrence {
        given: given.unwrap_or(Test::Bool(true)),
        then: Test::Any(then),
    })
}

fn negate(test: &Test) -> Test {
    match test {
        Test::Bool(value) => Test::Bool(!value),
        Test::Is(bit, value) => Test::Is(*bit, !value),
        Test::All(tests) => Test::Any(tests.iter().map(negate).collect()),
        Test::Any(tests) => Test::All(tests.iter().map(negate).collect()),
    }
}
