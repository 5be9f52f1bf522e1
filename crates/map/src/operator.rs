//! Renders the search result as TLA+ operators.

use std::rc::Rc;

use modelfuzz_tla::Spec;
use modelfuzz_validate::{NODE_PARAMETER, prefixed_operator};

use crate::calls::placeholder;
use crate::candidate::Candidate;
use crate::events::{Events, Kind, Source};
use crate::forms::Form;
use crate::hypothesis::{Hypothesis, Selected};
use crate::pass::prefer_given;
use crate::text;

/// Hypotheses within this many bits of the best one count as ties.
const TIE_BITS: f64 = 2.0;

/// The proposed operator for one event name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    /// The event name.
    pub event: String,
    /// A single case, or one per message type.
    pub cases: Vec<Case>,
    /// The TLA+ definition, or `None` if no step fits any case. A case without an action becomes a
    /// stuttering step, unless even that does not fit.
    pub definition: Option<String>,
}

/// The result for all of an event's lines, or for those with one message type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// The condition for these lines, such as `message.type = "vote"`, if there are several cases.
    pub condition: Option<String>,
    /// The number of these lines that the search has read.
    pub lines: usize,
    /// The actions, such as `Vote(node, _)`, each with the number of lines that it explained during
    /// the search. `_` marks a parameter that no field supplies. Empty if no action was found.
    pub actions: Vec<(String, usize)>,
    /// Other actions or arguments that fit the logs equally well.
    pub ties: Vec<String>,
    /// The conditions omitted from the next-state relation, such as `v \in 1..3`.
    pub disabled: Vec<String>,
}

/// Returns the operator for each event kind. `beam` starts with the best hypothesis.
pub(crate) fn all(
    spec: &Spec,
    forms: &[Form],
    events: &Events,
    mut beam: Vec<Hypothesis>,
) -> Vec<Operator> {
    let limit = beam[0].score - TIE_BITS;
    let unexplained = beam[0].unexplained;
    beam.retain(|hypothesis| hypothesis.score >= limit && hypothesis.unexplained == unexplained);

    for hypothesis in &mut beam {
        for alternative in hypothesis.kinds.iter_mut().flatten() {
            prefer_given(&mut Rc::make_mut(alternative).candidates, forms);
        }
    }
    let selections: Vec<_> = beam.iter().map(|one| one.select(forms)).collect();

    let mut writers = Vec::new();
    for (index, kind) in events.kinds.iter().enumerate() {
        let is_own = |selected: &&Selected<'_>| selected.kind == index;
        writers.push(Writer {
            spec,
            forms,
            kind,
            best: selections[0].iter().filter(is_own).collect(),
            tied: selections.iter().flatten().filter(is_own).collect(),
        });
    }

    let mut operators = Vec::new();
    for writers in writers.chunk_by(|a, b| a.kind.name == b.kind.name) {
        operators.push(Operator {
            event: writers[0].kind.name.clone(),
            cases: writers.iter().map(Writer::case).collect(),
            definition: definition(spec, writers),
        });
    }
    operators
}

/// Returns the operator definition for the kinds that share a name.
fn definition(spec: &Spec, writers: &[Writer<'_>]) -> Option<String> {
    let body = |parameter: &dyn Fn(&str) -> String, index: &str| {
        let disjuncts: Vec<String> = writers
            .iter()
            .flat_map(|writer| writer.disjuncts(parameter, index))
            .collect();
        match disjuncts.as_slice() {
            [] => None,
            [only] => Some(only.clone()),
            several => Some(format!("\\/ {}", several.join("\n  \\/ "))),
        }
    };

    // The body determines which parameters are needed and which names would clash, so draft it
    // first with names that no spec uses.
    let draft_name = |field: &str| format!("modelfuzzField_{field}");
    let draft = body(&draft_name, "modelfuzzIndex")?;

    // The validator passes the node only to the first parameter.
    let sources = writers.iter().flat_map(|writer| &writer.kind.sources);
    let mut fields: Vec<&str> = sources.map(|source| &*source.field).collect();
    fields.sort_by_key(|&field| (field != NODE_PARAMETER, field));
    fields.dedup();
    fields.retain(|field| text::mentions(&draft, &draft_name(field)));

    let is_taken = |name: &str| spec.has_name(name) || text::mentions(&draft, name);
    let parameter = |field: &str| {
        text::unused(field, &|name| {
            is_taken(name) || (name != field && fields.contains(&name))
        })
    };
    let params: Vec<String> = fields.iter().map(|field| parameter(field)).collect();
    let index = text::unused("k", &|name| {
        is_taken(name) || params.iter().any(|param| param == name)
    });

    // The spec may be a mapping module that already defines this operator.
    let name = prefixed_operator(&writers[0].kind.name);
    if spec.has_name(&name) {
        return None;
    }
    Some(format!(
        "{} ==\n  {}",
        text::call(&name, &params),
        body(&parameter, &index)?
    ))
}

/// Renders the result for one event kind.
struct Writer<'a> {
    spec: &'a Spec,
    forms: &'a [Form],
    kind: &'a Kind,
    /// The alternatives of the best hypothesis.
    best: Vec<&'a Selected<'a>>,
    /// The alternatives from all hypotheses that tie with the best one.
    tied: Vec<&'a Selected<'a>>,
}

impl Writer<'_> {
    fn case(&self) -> Case {
        let tag = self.kind.tag.as_ref();
        let mut case = Case {
            condition: tag.map(|(source, value)| format!("{} = {value}", source.part())),
            lines: self.kind.lines,
            actions: Vec::new(),
            ties: Vec::new(),
            disabled: Vec::new(),
        };

        for selected in &self.best {
            let form = &self.forms[selected.candidate.form];
            if !form.is_stuttering {
                let lines = selected.alternative.evidence.lines;
                case.actions.push((self.summary(selected.candidate), lines));
                case.disabled.extend(form.omitted_conditions());
            }
        }

        // Many actions can stutter, so every skipped event would have a long list of ties.
        if !case.actions.is_empty() {
            case.ties = self.ties();
        }
        case
    }

    /// Returns a candidate's action and arguments, such as `Vote(node, _)`.
    fn summary(&self, candidate: &Candidate) -> String {
        let form = &self.forms[candidate.form];
        if form.is_stuttering {
            return "no action".to_owned();
        }

        let call = &form.call;
        let mut values = vec!["_".to_owned(); call.args.len()];
        for (&param, &source) in form.given.iter().zip(candidate.sources.iter()) {
            values[param] = self.kind.sources[source].part();
        }
        if !call.has_name {
            return format!("a part of {}", text::call(&call.action, &values));
        }

        let mut replacements = Vec::new();
        for (param, (arg, value)) in call.args.iter().zip(values).enumerate() {
            if call.binds(arg) {
                replacements.push((arg.clone(), value.clone()));
            }
            replacements.push((placeholder(param), value));
        }
        text::replace(&call.step, &replacements)
    }

    /// Returns the other candidates that explain the same lines just as precisely.
    fn ties(&self) -> Vec<String> {
        let mut ties = Vec::new();
        for selected in &self.tied {
            let evidence = &selected.alternative.evidence;
            for other in &selected.alternative.candidates {
                let is_implied = self
                    .best
                    .iter()
                    .any(|b| b.candidate.includes(other, self.forms));

                let summary = self.summary(other);
                if !is_implied
                    && other.is_as_precise(selected.candidate, self.forms, self.kind, evidence)
                    && !ties.contains(&summary)
                {
                    ties.push(summary);
                }
            }
        }
        ties
    }

    /// Renders each alternative as TLA+. `parameter` maps a field to its parameter name, and
    /// `index` is an unused name.
    fn disjuncts(&self, parameter: &dyn Fn(&str) -> String, index: &str) -> Vec<String> {
        let render = |source: &Source| source.render(&parameter(&source.field), index);
        let sources: Vec<String> = self.kind.sources.iter().map(render).collect();

        let mut disjuncts = Vec::new();
        for selected in &self.best {
            let candidate = selected.candidate;
            let values: Vec<String> = candidate
                .sources
                .iter()
                .map(|&s| sources[s].clone())
                .collect();

            let equations = candidate.reliable_equations(self.kind, &selected.alternative.evidence);
            let step = self.forms[candidate.form].render(&values, &|open| {
                equations
                    .iter()
                    .map(|equation| equation.render(self.spec, &sources, open))
                    .collect()
            });

            disjuncts.push(match &self.kind.tag {
                Some((source, value)) => format!("{} = {value} /\\ {step}", render(source)),
                None => step,
            });
        }
        disjuncts
    }
}
