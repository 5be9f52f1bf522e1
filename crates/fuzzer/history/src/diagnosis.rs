//! Finds out why an API spec forbids a step, or why it cannot evaluate a step.

use modelfuzz_tla::fast::StateRef;
use modelfuzz_tla::shorten;
use modelfuzz_tla::value::Value as Tla;

use super::load::RESULT;
use super::search::{Request, State};
use super::spec_model::SpecModel;
use super::{ApiError, Blocked, Call, CallPart, Condition, Variables};
use modelfuzz_bridge::{one_line, place};

/// The maximum length of a value in an explanation, in bytes.
const MAX_VALUE: usize = 400;

/// The maximum number of allowed results in an explanation.
const MAX_ALLOWED: usize = 4;

impl SpecModel {
    /// Returns a state's variables as text.
    pub fn variables(&self, state: StateRef) -> Variables {
        let mut variables = Vec::new();
        for (index, value) in self.evaluator.values(state).iter().enumerate() {
            if index != self.conventions.result {
                let name = self.spec.variables()[index].to_string();
                variables.push((name, text(&self.evaluator.value(*value))));
            }
        }
        variables
    }

    /// Explains a request that the search has evaluated, and that has no successor.
    pub fn blocked(&mut self, step: CallPart, state: State, request: Request) -> Blocked {
        let violation = self
            .evaluate(state, request)
            .expect("the search evaluated this step");

        let application = self.application(request);
        let (action, id) = (application.action.clone(), application.id());
        let words = application.arguments.iter();
        let arguments: Vec<Tla> = words.map(|word| self.evaluator.value(*word)).collect();
        let from = self.evaluator.export(self.state(state));

        let mut blocked = Blocked {
            step,
            action: action.name.to_string(),
            condition: Condition {
                text: action.name.to_string(),
                place: place(self.spec.action_place(id).0, self.spec.sources()),
                values: Vec::new(),
            },
            is_invariant: violation.is_some(),
            allowed: Vec::new(),
        };

        if let Some((invariant, after)) = violation {
            let (span, name) = self.spec.expression_place(invariant);
            blocked.condition = Condition {
                text: name.to_string(),
                place: place(span, self.spec.sources()),
                values: self.variables(after),
            };
            return blocked;
        }

        let evaluator = self.evaluator.complete();
        if let Ok(Some(failed)) = evaluator.explain(&self.spec, id, &from, &arguments) {
            blocked.condition.text = one_line(&failed.text);
            blocked.condition.place = place(failed.span, self.spec.sources());

            for (part, value) in &failed.values {
                // A variable's span does not include its prime.
                let prime = if part == RESULT { "'" } else { "" };
                blocked
                    .condition
                    .values
                    .push((one_line(part) + prime, text(value)));
            }
        }

        // An action such as `result' > token` fails here, because it does not list its results.
        let arguments = &arguments[..action.parameters.len()];
        let mut states = Vec::new();
        if let Some(plain) = action.plain
            && evaluator
                .step(&self.spec, plain, &from, arguments, &mut states)
                .is_ok()
        {
            for state in &states {
                let result = text(&state.values()[self.conventions.result]);
                if blocked.allowed.len() < MAX_ALLOWED && !blocked.allowed.contains(&result) {
                    blocked.allowed.push(result);
                }
            }
        }
        blocked
    }

    /// Reports a request whose evaluation has failed. `step` describes the call or its item.
    pub fn error(&mut self, call: &Call, step: &str, state: State, request: Request) -> ApiError {
        let error = self
            .evaluate(state, request)
            .expect_err("the evaluation failed before");
        let application = self.application(request);

        let help = if !application.has_result() && application.action.needs_result {
            format!(
                "the new state depends on `result'`, which this call lacks; assign `result'` \
                 first, or define the action `{}` for unknown outcomes",
                application.action.related("Unknown")
            )
        } else {
            "fix the spec, or use its types for call arguments and results (in a cluster file, \
             convert the reply with a `result` filter)"
                .to_owned()
        };

        let mut message = format!("the API spec cannot be evaluated for {}\n", shorten(step));
        message += &error.to_diagnostic().render(self.spec.sources());
        for (name, value) in self.variables(self.state(state)) {
            message += &format!("note: in this state, {name} = {value}\n");
        }
        ApiError::at(call, message).with_help(help)
    }
}

fn text(value: &Tla) -> String {
    value.brief(MAX_VALUE).to_string()
}
