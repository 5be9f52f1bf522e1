//! Decides which of a spec's sets holds the nodes: the one that indexes its variables and over
//! which its actions range.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use modelfuzz_spec::{Context, Declarations, DisjunctOptions, Spec};
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::value::{NORMAL_LIMIT, Set, Value};
use modelfuzz_tla::{Evaluator, Limits, State, pretty};

use super::draft::Draft;
use super::nodes::{MAX_NODES, numbered_nodes};
use super::usage::Usages;
use crate::new::names::is_word_char;
use crate::new::state::{faulty_set, omit_faulty_messages};

/// The name that [`NodeSet::given`] defines for the user's expression.
const GIVEN: &str = "ModelfuzzNodeSet";

/// The value of `--node-set` for a spec without nodes.
pub const NO_NODES: &str = "{}";

/// The set of nodes, with the values of the user's configuration.
#[derive(Clone, Debug, Default)]
pub struct NodeSet {
    /// Its name or expression, or `None` if the spec has no such set.
    pub name: Option<String>,
    pub members: Vec<Value>,
    /// Whether it indexes every variable, so that no other node could own one.
    pub indexes_everything: bool,
    /// The other sets that might hold the nodes, starting with the likeliest.
    pub others: Vec<String>,
}

/// A set that might hold the nodes.
struct Candidate {
    members: Set,
    /// The names and expressions with this value, repeated for each use.
    names: Vec<String>,
    /// The number of variables that it indexes.
    variables: usize,
    /// The number of actions that range over it.
    actions: usize,
}

impl NodeSet {
    /// Evaluates the expression of `--node-set` in an initial state.
    ///
    /// # Errors
    ///
    /// Fails unless it is a small set of numbers, strings or model values.
    pub fn given(draft: &Draft, expression: &str) -> Result<NodeSet, String> {
        let invalid = |reason: String| {
            format!(
                "`--node-set={expression}` is not a set of nodes: {reason}\n\
                 help: pass a set of up to {MAX_NODES} numbers, strings or model values, such as \
                 `--node-set=Server` or `--node-set=1..N`"
            )
        };

        let mut spec = draft
            .load_with(&format!("{GIVEN} == {expression}"))
            .map_err(|error| invalid(error.diagnostics[0].message.clone()))?;
        let code = (spec.expression(GIVEN)).map_err(|error| invalid(error.message))?;

        let state = first_state(&mut spec);
        let value = match (spec.constant(GIVEN), &state) {
            (Some(value), _) => value,
            (None, Some(state)) => Evaluator::new(&spec)
                .eval(&spec, code, state)
                .map_err(|error| invalid(error.message))?,
            (None, None) => return Err(invalid("it has no constant value".to_owned())),
        };
        let members = elements(&value).ok_or_else(|| invalid(format!("its value is {value}")))?;

        Ok(NodeSet {
            name: (!members.is_empty()).then(|| expression.to_owned()),
            indexes_everything: indexed(state.as_ref(), &members) == spec.variables().len(),
            members: members.as_slice().to_vec(),
            others: Vec::new(),
        })
    }

    /// Finds the nodes from the way in which a spec uses its sets.
    ///
    /// # Errors
    ///
    /// Asks for `--node-set` if the evidence favours no set.
    pub fn find(
        mut spec: Spec,
        declarations: &Declarations,
        usages: &Usages,
    ) -> Result<NodeSet, String> {
        let mut all = candidates(&mut spec, declarations, usages);
        all.sort_by_key(|it| Reverse((it.variables, it.actions, it.members.len())));
        let name_of = |candidate: &Candidate| candidate.name(declarations, usages).to_owned();

        // An author who writes `n1`, `n2` and so on has already named the nodes.
        let numbered = Set::new(numbered_nodes(spec.config()));
        let is_named = numbered.len() > 1;
        let eligible = Vec::from_iter(all.iter().filter(|it| {
            if is_named {
                it.members.difference(&numbered).is_empty()
            } else {
                it.is_plausible()
            }
        }));

        let best = eligible.first().copied();
        let others = all.iter().filter(|it| match best {
            _ if is_named => false,
            Some(best) if it.is_related_to(best) => false,
            Some(best) if best.variables > 0 => 2 * it.variables > best.variables,
            _ => it.actions > 0,
        });
        let mut others = Vec::from_iter(others.map(name_of));

        let Some(best) = best else {
            return Ok(NodeSet {
                others,
                ..NodeSet::default()
            });
        };
        if !is_named && let Some(rival) = eligible.iter().find(|it| it.rivals(best)) {
            return Err(question([best, rival].map(|it| (name_of(it), it))));
        }

        if !is_named && best.variables == 0 {
            others.push(NO_NODES.to_owned());
        }

        // `Backup == Server \ {Primary}` leaves out a node that has other variables.
        let is_constant =
            |it: &Candidate| it.names.iter().any(|name| is_declared(name, declarations));
        let whole = all.iter().find(|it| {
            is_constant(it) && it.is_related_to(best) && it.members.len() > best.members.len()
        });
        let best = whole.filter(|_| !is_constant(best)).unwrap_or(best);

        let (mut name, mut members) = (name_of(best), best.members.clone());

        // A spec keeps no state for Byzantine nodes, but the cluster includes them.
        if let Some((faulty, more)) = faulty_set(&spec)
            && !more.difference(&members).is_empty()
            && members.len() + more.len() <= MAX_NODES
        {
            members = members.union(&more);
            name = match all.iter().find(|it| it.members == members) {
                Some(both) => name_of(both),
                None => format!(r"{name} \cup {faulty}"),
            };
        }

        Ok(NodeSet {
            name: Some(name),
            members: members.as_slice().to_vec(),
            indexes_everything: best.variables == spec.variables().len(),
            others,
        })
    }
}

impl Candidate {
    fn has_numbers(&self) -> bool {
        self.members.iter().any(|one| matches!(one, Value::Int(_)))
    }

    /// Numbers and literal sets that index nothing are usually the values of a request.
    fn is_plausible(&self) -> bool {
        let has_name = self.names.iter().any(|it| it.chars().all(is_word_char));
        self.variables > 0 || (self.actions > 0 && has_name && !self.has_numbers())
    }

    /// Returns whether one set contains the other, as all processes contain the servers.
    fn is_related_to(&self, other: &Candidate) -> bool {
        // `1..2` and `1..3` usually have nothing to do with each other.
        let (mine, theirs) = (&self.members, &other.members);
        let is_nested = mine.difference(theirs).is_empty() || theirs.difference(mine).is_empty();
        mine == theirs || (is_nested && !self.has_numbers())
    }

    /// Returns whether there is as much evidence of either kind as for the best candidate.
    fn rivals(&self, best: &Candidate) -> bool {
        let is_equal = (self.variables, self.actions) == (best.variables, best.actions);
        let has_more_actions = self.variables > 0 && self.actions > best.actions;
        !self.is_related_to(best) && (is_equal || has_more_actions)
    }

    fn name(&self, declarations: &Declarations, usages: &Usages) -> &str {
        let rank = |name: &&String| {
            // Only a constant lets the number of nodes change.
            let is_constant = is_declared(name, declarations);
            let uses = self.names.iter().filter(|other| other == name).count();
            Reverse((
                is_constant && !self.has_numbers(),
                usages.domains(name),
                uses,
            ))
        };
        self.names
            .iter()
            .min_by_key(rank)
            .expect("a candidate has a name")
    }
}

fn is_declared(name: &str, declarations: &Declarations) -> bool {
    declarations.constants.iter().any(|it| **it == *name)
}

fn question(sets: [(String, &Candidate); 2]) -> String {
    let [(first, _), (second, _)] = &sets;
    let mut text = format!("either `{first}` or `{second}` could be the set of nodes\n");
    for (name, candidate) in &sets {
        text += &format!(
            "note: `{name}` occurs as an index in {} of the variables, and as a parameter in {} of \
             the actions\n",
            candidate.variables, candidate.actions
        );
    }
    format!(
        "{text}help: pass `{}` or `{}`, or `{}` if the spec has no nodes",
        option(first),
        option(second),
        option(NO_NODES)
    )
}

/// Returns the option that selects a set, as it is typed in a shell.
pub fn option(set: &str) -> String {
    if set.chars().all(is_word_char) {
        format!("--node-set={set}")
    } else {
        format!("--node-set='{set}'")
    }
}

fn candidates(spec: &mut Spec, declarations: &Declarations, usages: &Usages) -> Vec<Candidate> {
    let state = first_state(spec);
    let mut all = Vec::new();

    // Each set's index, with an action that ranges over it.
    let mut ranges = BTreeSet::new();

    for action in spec.next_actions() {
        for context in action.occurrences.iter().flat_map(|it| &it.context) {
            if let Context::Exists {
                superset: Some((set, value)),
                ..
            } = context
            {
                let index = add(&mut all, pretty::expression(set), value);
                ranges.extend(index.map(|index| (index, action.name.clone())));
            }
        }
    }

    // An action may also have a quantifier of its own, whose set may be in a variable.
    for action in spec
        .disjuncts(DisjunctOptions::default())
        .unwrap_or_default()
    {
        let mut sets = Vec::new();
        for (place, set) in &action.footprint.closed_sets {
            sets.push((spec.sources().text(*place), set));
        }
        for (index, value) in state.iter().flat_map(State::values).enumerate() {
            if action.footprint.bounds & bit(index) != 0 {
                sets.push((spec.variables()[index].as_str(), value));
            }
        }

        for (text, set) in sets {
            let index = add(
                &mut all,
                Vec::from_iter(text.split_whitespace()).join(" "),
                set,
            );
            ranges.extend(index.map(|index| (index, action.name.clone())));
        }
    }

    for (index, _) in ranges {
        all[index].actions += 1;
    }

    // Other definitions may take long to evaluate.
    let definitions = declarations
        .definitions
        .iter()
        .filter(|name| usages.domains(name) > 0);
    for name in declarations.constants.iter().chain(definitions) {
        if let Some(value) = spec.constant(name) {
            add(&mut all, name.to_string(), &value);
        }
    }

    for candidate in &mut all {
        candidate.variables = indexed(state.as_ref(), &candidate.members);
    }
    all
}

/// Records a use of a set, and returns its index unless it cannot hold nodes.
fn add(all: &mut Vec<Candidate>, name: String, set: &Value) -> Option<usize> {
    let members = elements(set).filter(|members| !members.is_empty())?;
    let index = all.iter().position(|it| it.members == members);
    let index = index.unwrap_or_else(|| {
        all.push(Candidate {
            members,
            names: Vec::new(),
            variables: 0,
            actions: 0,
        });
        all.len() - 1
    });

    all[index].names.push(name);
    Some(index)
}

/// Returns the elements of a set if they can be nodes.
fn elements(set: &Value) -> Option<Set> {
    let is_simple = |one: &Value| matches!(one, Value::Int(_) | Value::Str(_) | Value::Model(_));
    let members = set.enumerate(MAX_NODES).ok()?;
    (members.len() <= MAX_NODES && members.iter().all(is_simple)).then_some(members)
}

/// Counts the variables that contain a function with this domain.
fn indexed(state: Option<&State>, domain: &Set) -> usize {
    let has_domain = |part: &Value| part.domain().as_ref() == Some(domain);
    let values = state.iter().flat_map(|state| state.values());
    values.filter(|value| value.has_part(&has_domain)).count()
}

/// Returns an initial state if there is one. Errors are reported once the configuration is final.
fn first_state(spec: &mut Spec) -> Option<State> {
    omit_faulty_messages(spec);

    let limits = Limits {
        steps: 10_000_000,
        elements: NORMAL_LIMIT,
        ..Limits::default()
    };
    let mut first = None;
    let _ = Evaluator::with_limits(spec, limits).visit_initial_states(spec, &mut |state| {
        first = Some(state);
        false
    });
    first
}
