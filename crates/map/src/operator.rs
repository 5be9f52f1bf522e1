//! Writes the result of the search as TLA+ operators.

use std::rc::Rc;

use modelfuzz_tla::Spec;
use modelfuzz_validate::{NODE_PARAMETER, prefixed_operator};

use crate::calls::placeholder;
use crate::candidate::Candidate;
use crate::events::{Events, Kind};
use crate::forms::Form;
use crate::hypothesis::{Hypothesis, Selected};
use crate::search::prefer_given;
use crate::text;

/// The number of bits by which another hypothesis may be worse and still fit as well.
const TIE_BITS: f64 = 2.0;

/// The operator that a proposal has for the events with one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operator {
    /// The name of the events.
    pub event: String,
    /// The number of their lines that the search has read.
    pub lines: usize,
    /// The actions, such as `Vote(node, _)`, each with the number of lines that it explained in the
    /// search. `_` is a parameter that no field gives. The list is empty if no action was found.
    pub actions: Vec<(String, usize)>,
    /// Other actions or arguments that fit the logs as well.
    pub ties: Vec<String>,
    /// The conditions of the next-state relation that the operator leaves out, such as `v \in 1..3`.
    pub left_out: Vec<String>,
    /// The definition in TLA+. If no action was found, this is a step that changes nothing, or
    /// `None` if even that step does not fit.
    pub definition: Option<String>,
}

/// Returns the operator for each kind of event. `beam` starts with the best hypothesis.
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

    let mut operators = Vec::new();
    for (index, kind) in events.kinds.iter().enumerate() {
        let writer = Writer { spec, forms, kind };
        let is_own = |selected: &&Selected<'_>| selected.kind == index;
        let best: Vec<_> = selections[0].iter().filter(is_own).collect();
        let tied: Vec<_> = selections.iter().flatten().filter(is_own).collect();

        let mut actions = Vec::new();
        let mut left_out = Vec::new();
        for selected in &best {
            left_out.extend(forms[selected.candidate.form].left_out_conditions());
            if !forms[selected.candidate.form].is_stuttering {
                let lines = selected.alternative.evidence.lines;
                actions.push((writer.summary(selected.candidate), lines));
            }
        }

        operators.push(Operator {
            event: kind.name.clone(),
            lines: kind.lines,
            actions,
            left_out,
            ties: writer.ties(&best, &tied),
            definition: (!best.is_empty()).then(|| writer.definition(&best)),
        });
    }
    operators
}

/// A writer for the operator of one kind of event.
struct Writer<'a> {
    spec: &'a Spec,
    forms: &'a [Form],
    kind: &'a Kind,
}

impl Writer<'_> {
    /// Returns the action of a candidate with its arguments, such as `Vote(node, _)`.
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

    /// Returns the other candidates that explain the same lines, and that are as precise.
    /// `tied` has the candidates of all hypotheses that fit as well as the best one.
    fn ties(&self, best: &[&Selected<'_>], tied: &[&Selected<'_>]) -> Vec<String> {
        let mut ties = Vec::new();
        for selected in tied {
            let evidence = &selected.alternative.evidence;
            for other in &selected.alternative.candidates {
                let is_implied = best.iter().any(|b| b.candidate.includes(other, self.forms));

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

    fn definition(&self, alternatives: &[&Selected<'_>]) -> String {
        // The body decides which parameters there are, and which names they cannot have. So the
        // first version of the body has names that no spec uses.
        let draft_name = |field: &str| format!("modelfuzzField_{field}");
        let draft = self.body(alternatives, &draft_name, "modelfuzzIndex");

        // The validator passes the node only to the first parameter.
        let mut fields: Vec<&str> = self.kind.sources.iter().map(|s| &*s.field).collect();
        fields.dedup();
        fields.retain(|field| text::mentions(&draft, &draft_name(field)));
        fields.sort_by_key(|field| *field != NODE_PARAMETER);

        let event = &self.kind.name;
        let is_taken = |name: &str| self.spec.has_name(name) || text::mentions(&draft, name);
        let parameter = |field: &str| {
            text::unused(field, &|name| {
                is_taken(name) || (name != field && fields.contains(&name))
            })
        };
        let index = text::unused("k", &|name| {
            is_taken(name) || fields.iter().any(|f| parameter(f) == name)
        });

        let params: Vec<String> = fields.iter().map(|field| parameter(field)).collect();
        let head = text::call(&prefixed_operator(event), &params);
        format!("{head} =={}", self.body(alternatives, &parameter, &index))
    }

    /// Returns the body of the operator, with a line for each alternative.
    fn body(
        &self,
        alternatives: &[&Selected<'_>],
        parameter: &dyn Fn(&str) -> String,
        index: &str,
    ) -> String {
        let mut sources = Vec::new();
        for source in &self.kind.sources {
            sources.push(source.render(&parameter(&source.field), index));
        }

        let mut body = String::new();
        for Selected {
            candidate,
            alternative,
            ..
        } in alternatives
        {
            let values: Vec<String> = candidate
                .sources
                .iter()
                .map(|&s| sources[s].clone())
                .collect();
            let equations = candidate.reliable_equations(self.kind, &alternative.evidence);
            let conditions = |open: &[String]| {
                equations
                    .iter()
                    .map(|e| e.render(self.spec, &sources, open))
                    .collect()
            };

            body += if alternatives.len() > 1 {
                "\n  \\/ "
            } else {
                "\n  "
            };
            body += &self.forms[candidate.form].render(&values, &conditions);
        }
        body
    }
}
