//! Compares the checker with the definition of temporal formulas, for random graphs and formulas.

use super::super::{CheckLimits, Verdict, check};
use modelfuzz_spec::Spec;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::value::Value;

/// The states of the random graphs are `0..STATES`.
const STATES: usize = 3;

/// The maximum length of the behaviours that the tests enumerate.
const MAX_LENGTH: usize = 6;

/// A formula about the variable `x`.
#[derive(Clone, Debug)]
enum Formula {
    Is(usize),
    Not(Box<Formula>),
    And(Box<Formula>, Box<Formula>),
    Or(Box<Formula>, Box<Formula>),
    Always(Box<Formula>),
    Eventually(Box<Formula>),
    LeadsTo(Box<Formula>, Box<Formula>),
    /// `<><<x = n>>_x`: some step leaves `n`.
    Leaves(usize),
    /// `WF_x(Leave(n))` or `SF_x(Leave(n))`
    Fair(bool, usize),
}

struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn formula(&mut self, depth: usize) -> Formula {
        let state = self.below(STATES);
        if depth == 0 {
            return Formula::Is(state);
        }

        let mut inner = || Box::new(self.formula(depth - 1));
        let (left, right) = (inner(), inner());
        match self.below(9) {
            0 => Formula::Not(left),
            1 => Formula::And(left, right),
            2 => Formula::Or(left, right),
            3 | 4 => Formula::Always(left),
            5 | 6 => Formula::Eventually(left),
            7 => Formula::LeadsTo(left, right),
            _ => Formula::Leaves(state),
        }
    }
}

impl Formula {
    fn text(&self) -> String {
        match self {
            Formula::Is(n) => format!("(x = {n})"),
            Formula::Not(inner) => format!("~{}", inner.text()),
            Formula::And(left, right) => format!("({} /\\ {})", left.text(), right.text()),
            Formula::Or(left, right) => format!("({} \\/ {})", left.text(), right.text()),
            Formula::Always(inner) => format!("[]{}", inner.text()),
            Formula::Eventually(inner) => format!("<>{}", inner.text()),
            Formula::LeadsTo(left, right) => format!("({} ~> {})", left.text(), right.text()),
            Formula::Leaves(n) => format!("<><<x = {n}>>_x"),
            Formula::Fair(strong, n) => {
                format!("{}F_x(Leave({n}))", if *strong { "S" } else { "W" })
            }
        }
    }
}

/// A behaviour whose states from `from` on are repeated forever.
struct Behaviour<'b> {
    states: &'b [usize],
    from: usize,
    edges: &'b [(usize, usize)],
}

impl Behaviour<'_> {
    fn after(&self, at: usize) -> usize {
        if at + 1 < self.states.len() {
            at + 1
        } else {
            self.from
        }
    }

    /// The positions that follow a position, and the position itself.
    fn rest(&self, at: usize) -> std::ops::Range<usize> {
        at.min(self.from)..self.states.len()
    }

    fn leaves(&self, n: usize, at: usize) -> bool {
        self.states[at] == n && self.states[self.after(at)] != n
    }

    fn satisfies(&self, formula: &Formula, at: usize) -> bool {
        let mut rest = self.rest(at);
        match formula {
            Formula::Is(n) => self.states[at] == *n,
            Formula::Not(inner) => !self.satisfies(inner, at),
            Formula::And(left, right) => self.satisfies(left, at) && self.satisfies(right, at),
            Formula::Or(left, right) => self.satisfies(left, at) || self.satisfies(right, at),
            Formula::Always(inner) => rest.all(|at| self.satisfies(inner, at)),
            Formula::Eventually(inner) => rest.any(|at| self.satisfies(inner, at)),
            Formula::LeadsTo(left, right) => rest.all(|at| {
                !self.satisfies(left, at) || self.rest(at).any(|at| self.satisfies(right, at))
            }),
            Formula::Leaves(n) => rest.any(|at| self.leaves(*n, at)),
            Formula::Fair(strong, n) => {
                let mut repeated = self.from..self.states.len();
                let can_leave = self.edges.iter().any(|(from, to)| from == n && to != n);
                let enabled = |at: usize| can_leave && self.states[at] == *n;
                let required = if *strong {
                    repeated.clone().any(enabled)
                } else {
                    repeated.clone().all(enabled)
                };
                !required || repeated.any(|at| self.leaves(*n, at))
            }
        }
    }
}

/// Whether a behaviour of at most `MAX_LENGTH` states satisfies a formula.
fn some_behaviour(edges: &[(usize, usize)], formula: &Formula) -> bool {
    let is_step = |from: usize, to: usize| from == to || edges.contains(&(from, to));
    let mut paths = vec![vec![0]];

    while let Some(states) = paths.pop() {
        let last = *states.last().unwrap();
        for from in 0..states.len() {
            let behaviour = Behaviour {
                states: &states,
                from,
                edges,
            };
            if is_step(last, states[from]) && behaviour.satisfies(formula, 0) {
                return true;
            }
        }

        if states.len() < MAX_LENGTH {
            let next = (0..STATES).filter(|next| *next != last && is_step(last, *next));
            paths.extend(next.map(|next| [states.as_slice(), &[next]].concat()));
        }
    }

    false
}

fn verdict(edges: &[(usize, usize)], fairness: &[Formula], property: &Formula) -> Verdict {
    let steps: Vec<String> = edges
        .iter()
        .map(|(from, to)| format!("<<{from}, {to}>>"))
        .collect();
    let fairness: String = fairness
        .iter()
        .map(|fair| format!(" /\\ {}", fair.text()))
        .collect();
    let module = format!(
        "---- MODULE M ----\nEXTENDS Naturals\nVARIABLE x\n\
         Next == \\E e \\in {{{}}} : x = e[1] /\\ x' = e[2]\n\
         Leave(n) == x = n /\\ Next\nSpec == x = 0 /\\ [][Next]_x{fairness}\nP == {}\n====",
        steps.join(", "),
        property.text()
    );

    let files = [
        ("M.tla", module),
        ("M.cfg", "SPECIFICATION Spec PROPERTY P".to_owned()),
    ];
    let loader = Memory::new(files.map(|(name, text)| (name.to_owned(), text)).to_vec());
    let spec =
        Spec::load(&loader, "M.tla", "M.cfg").unwrap_or_else(|error| panic!("{}", error.render()));

    let limits = CheckLimits {
        deadlock: false,
        ..CheckLimits::default()
    };
    check(&spec, limits).verdict
}

#[test]
fn the_result_agrees_with_the_definition_of_the_formula() {
    compare_with_definition(600);
}

#[test]
#[ignore = "slow"]
fn the_result_agrees_with_the_definition_of_many_formulas() {
    compare_with_definition(3_000);
}

fn compare_with_definition(cases: usize) {
    let mut random = Random(1);
    let (mut violated, mut satisfied) = (0, 0);

    for _ in 0..cases {
        let mut edges = Vec::new();
        for from in 0..STATES {
            for to in 0..STATES {
                if random.below(5) < 2 {
                    edges.push((from, to));
                }
            }
        }

        let fairness: Vec<Formula> = (0..random.below(3))
            .map(|_| Formula::Fair(random.below(2) == 0, random.below(STATES)))
            .collect();
        let property = random.formula(3);

        // A counterexample is fair and violates the property.
        let mut fair = Formula::Not(Box::new(property.clone()));
        for condition in &fairness {
            fair = Formula::And(Box::new(condition.clone()), Box::new(fair));
        }
        let case = format!(
            "{edges:?} {:?} {}",
            fairness.iter().map(Formula::text).collect::<Vec<_>>(),
            property.text()
        );

        match verdict(&edges, &fairness, &property) {
            Verdict::Ok => {
                assert!(
                    !some_behaviour(&edges, &fair),
                    "there is a counterexample: {case}"
                );
                satisfied += 1;
            }
            Verdict::Liveness {
                path, repeats_from, ..
            } => {
                let number = |value: &Value| {
                    if let Value::Int(n) = value {
                        *n as usize
                    } else {
                        panic!("{value}")
                    }
                };
                let states: Vec<usize> = path
                    .iter()
                    .map(|state| number(state.get(0).unwrap()))
                    .collect();
                let behaviour = Behaviour {
                    states: &states,
                    from: repeats_from,
                    edges: &edges,
                };

                let is_step = |at: usize| {
                    let step = (states[at], states[behaviour.after(at)]);
                    step.0 == step.1 || edges.contains(&step)
                };
                assert!(
                    states[0] == 0 && (0..states.len()).all(is_step),
                    "{states:?} {repeats_from} {case}"
                );
                assert!(
                    behaviour.satisfies(&fair, 0),
                    "no counterexample: {states:?} {repeats_from} {case}"
                );
                violated += 1;
            }
            // The parts of the property that are conditions on states or steps need no fairness.
            Verdict::Property { .. } => assert!(
                some_behaviour(&edges, &Formula::Not(Box::new(property))),
                "{case}"
            ),
            other => panic!("{other:?} {case}"),
        }
    }

    assert!(
        violated > cases / 6 && satisfied > cases / 6,
        "{violated} {satisfied}"
    );
}
