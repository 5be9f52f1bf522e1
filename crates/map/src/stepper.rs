//! Evaluates action forms and tracks the work done.
//!
//! Forms are guesses, and many apply an operator to a value of the wrong type, so an evaluation
//! error is treated as a disabled step.

use std::rc::Rc;

use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{ActionId, EvalError, Evaluator, Limits, LoadError, Spec, State};
use modelfuzz_validate::{LineReader, LogLine};

use crate::SpecFiles;
use crate::events::Line;
use crate::forms::Form;
use crate::text;

/// The name of the generated module that defines the forms.
const MODULE: &str = "ModelfuzzForms";

/// The prefix for parameter names in that module.
const PARAMETER: &str = "modelfuzzArg";

/// The maximum number of evaluator steps for one form in one state.
const MAX_STEPS: u64 = 300_000;

/// The fixed cost of an evaluation, on top of its steps.
const WORK_PER_EVALUATION: u64 = 50;

/// The maximum number of evaluations spent searching for one form's arguments in one state.
const MAX_TRIALS: usize = 3000;

/// The search stops after finding this many ways to take those arguments from a line.
const MAX_WAYS: usize = 2000;

/// A step of a form.
pub(crate) struct FormStep {
    pub before: State,
    pub after: State,
    /// The values of the open parameters.
    pub open: Vec<Value>,
}

/// An evaluator for a spec's forms.
pub(crate) struct Stepper {
    pub spec: Spec,
    pub forms: Vec<Form>,
    reader: LineReader,
    evaluator: Evaluator,
    /// The spec, extended with an operator per form and a final variable that captures the open
    /// parameters' values.
    extended: Spec,
    extended_evaluator: Evaluator,
    operators: Vec<ActionId>,
    other_work: u64,
    /// Cached results for the current line, since many hypotheses share states.
    known_steps: Map<(usize, Vec<Value>, State), Vec<Rc<FormStep>>>,
    known_arguments: Map<(usize, State), Vec<Vec<usize>>>,
}

impl Stepper {
    /// Compiles the forms, skipping any that do not compile, for example because they use a `LOCAL`
    /// definition.
    pub fn new(
        files: &SpecFiles<'_>,
        spec: Spec,
        reader: LineReader,
        all_forms: Vec<Form>,
    ) -> Result<Stepper, LoadError> {
        let (mut extended, loaded) = load_forms(files, all_forms)?;

        let mut forms = Vec::new();
        let mut operators = Vec::new();
        for (index, form) in loaded.into_iter().enumerate() {
            if let Ok(operator) = extended.action(&format!("{MODULE}{index}")) {
                forms.push(form);
                operators.push(operator);
            }
        }

        let limits = Limits {
            steps: MAX_STEPS,
            ..Limits::default()
        };
        Ok(Stepper {
            evaluator: Evaluator::with_limits(&spec, limits),
            extended_evaluator: Evaluator::with_limits(&extended, limits),
            spec,
            forms,
            reader,
            extended,
            operators,
            other_work: 0,
            known_steps: Map::default(),
            known_arguments: Map::default(),
        })
    }

    /// Clears the previous line's cached results. Call this before every line.
    pub fn begin_line(&mut self) {
        self.known_steps = Map::default();
        self.known_arguments = Map::default();
    }

    /// Returns the work done so far, in evaluator steps.
    pub fn work(&self) -> u64 {
        self.evaluator.action_steps() + self.extended_evaluator.action_steps() + self.other_work
    }

    /// Accounts for work done outside the evaluator.
    pub fn add_work(&mut self, work: usize) {
        self.other_work += work as u64;
    }

    /// Returns a state's successors under the next-state relation.
    pub fn successors(&mut self, state: &State) -> Vec<State> {
        let mut successors = Vec::new();
        let mut add = |_: &str, successor| successors.push(successor);

        // Successors found before an error are still valid. The validator reports the error.
        let _ = self.evaluator.successors(&self.spec, state, &mut add);
        successors
    }

    /// Returns a form's steps that lead to the variable values logged in a line.
    pub fn steps(
        &mut self,
        form: usize,
        args: &[Value],
        line: &LogLine,
        from: &State,
    ) -> Vec<Rc<FormStep>> {
        self.other_work += WORK_PER_EVALUATION;
        let key = (form, args.to_vec(), from.clone());
        if let Some(steps) = self.known_steps.get(&key) {
            return steps.clone();
        }

        let args: Vec<Value> = args.iter().map(wrap).collect();
        let mut steps = Vec::new();
        for state in self.evaluate(form, &args, from).unwrap_or_default() {
            let (open, values) = state.values().split_last().expect("a variable was added");
            let after = State::new(values.to_vec());

            if self
                .reader
                .matches(line, &self.spec, &mut self.evaluator, &after)
            {
                steps.push(Rc::new(FormStep {
                    before: from.clone(),
                    after,
                    open: open.range().expect("the values are a tuple").to_vec(),
                }));
            }
        }

        self.known_steps.insert(key, steps.clone());
        steps
    }

    /// Returns every assignment of a line's sources to a form's given parameters that enables the
    /// form. An assignment holds one source index per given parameter.
    pub fn arguments(&mut self, form: usize, line: &Line, from: &State) -> Vec<Vec<usize>> {
        let key = (form, from.clone());
        if let Some(ways) = self.known_arguments.get(&key) {
            return ways.clone();
        }

        // The first method is faster, but finds only arguments that the relation itself uses.
        let own = &self.forms[form];
        let is_open = |other: &Form| other.given.is_empty() && Rc::ptr_eq(&other.call, &own.call);
        let found = match self.forms.iter().position(is_open) {
            Some(open) if own.disabled.is_empty() && !own.open.is_empty() => {
                self.arguments_of_relation(form, open, line, from)
            }
            _ => self.try_arguments(form, &line.values, from),
        };

        let mut ways = Vec::new();
        for args in &found {
            if ways.len() < MAX_WAYS {
                ways.extend(sources_of(args, &line.values));
            }
        }

        self.other_work += WORK_PER_EVALUATION * (found.len() + ways.len()) as u64;
        self.known_arguments.insert(key, ways.clone());
        ways
    }

    /// Returns the arguments that the next-state relation uses for a form. `open` is the same
    /// call's form with all parameters open.
    fn arguments_of_relation(
        &mut self,
        form: usize,
        open: usize,
        line: &Line,
        from: &State,
    ) -> Vec<Vec<Value>> {
        let mut found = Vec::new();
        for step in self.steps(open, &[], &line.logged, from) {
            let given = self.forms[form].given.iter();
            let args = given.map(|&param| step.open[param].clone()).collect();
            if !found.contains(&args) {
                found.push(args);
            }
        }
        found
    }

    /// Returns the value combinations that enable a form.
    ///
    /// There are too many combinations to try them all, but TLA+ evaluates arguments lazily. The
    /// search therefore starts with no values and chooses each one when the evaluation demands it,
    /// so a false condition rules out all values of the remaining parameters at once.
    fn try_arguments(&mut self, form: usize, values: &[Value], from: &State) -> Vec<Vec<Value>> {
        let mut distinct = Vec::new();
        for value in values {
            if !distinct.contains(&value) {
                distinct.push(value);
            }
        }

        let missing = Value::seq(Vec::new());
        let mut complete = Vec::new();
        let mut partial = vec![vec![None; self.forms[form].given.len()]];

        for _ in 0..MAX_TRIALS {
            let Some(chosen) = partial.pop() else { break };
            let args: Vec<Value> = chosen
                .iter()
                .map(|value| value.map_or(missing.clone(), wrap))
                .collect();

            let needed = match self.evaluate(form, &args, from) {
                Ok(successors) if successors.is_empty() => continue,
                // This step does not need the other parameters, but a later step may need them.
                Ok(_) => chosen.iter().position(Option::is_none),
                Err(error) => match self.missing_parameter(&error) {
                    Some(param) => Some(param),
                    None => continue,
                },
            };

            let Some(param) = needed else {
                complete.push(chosen.into_iter().flatten().cloned().collect());
                continue;
            };
            for &value in &distinct {
                let mut extended = chosen.clone();
                extended[param] = Some(value);
                partial.push(extended);
            }
        }

        complete
    }

    /// Returns the given parameter whose missing value caused an error.
    fn missing_parameter(&self, error: &EvalError) -> Option<usize> {
        let text = self.extended.sources().text(error.span);
        text.strip_prefix(PARAMETER)?
            .strip_suffix("[1]")?
            .parse()
            .ok()
    }

    fn evaluate(
        &mut self,
        form: usize,
        args: &[Value],
        from: &State,
    ) -> Result<Vec<State>, EvalError> {
        let mut values = from.values().to_vec();
        values.push(Value::Bool(false));

        let mut successors = Vec::new();
        let result = self.extended_evaluator.step(
            &self.extended,
            self.operators[form],
            &State::new(values),
            args,
            &mut successors,
        );

        // The evaluator compares each successor with the earlier successors.
        let count = successors.len() as u64;
        self.other_work += WORK_PER_EVALUATION * (1 + count) + count * count / 4;
        result.map(|()| successors)
    }
}

/// Returns the ways to take the arguments from different positions of `values`.
fn sources_of(args: &[Value], values: &[Value]) -> Vec<Vec<usize>> {
    let mut ways = vec![Vec::new()];
    for arg in args {
        let mut longer = Vec::new();
        for index in (0..values.len()).filter(|&index| values[index] == *arg) {
            let unused = ways.iter().filter(|way| !way.contains(&index));
            longer.extend(unused.map(|way| [way.as_slice(), &[index]].concat()));
        }

        longer.truncate(MAX_WAYS);
        ways = longer;
    }
    ways
}

/// Wraps an argument in a tuple. The empty tuple represents a missing argument.
fn wrap(value: &Value) -> Value {
    Value::seq(vec![value.clone()])
}

/// Loads a module with an operator per form. Returns the forms that it contains.
fn load_forms(files: &SpecFiles<'_>, forms: Vec<Form>) -> Result<(Spec, Vec<Form>), LoadError> {
    // Several calls to an action can have the same form.
    let mut known = Set::default();
    let mut defined = Vec::new();
    for form in forms {
        let definition = definition(&form);
        if known.insert(definition.clone()) {
            defined.push((form, definition));
        }
    }

    loop {
        let mut body = format!("VARIABLE {PARAMETER}s\n");
        for (index, (_, definition)) in defined.iter().enumerate() {
            body += &format!("{MODULE}{index}{definition}\n");
        }

        let error = match files.load_extension(MODULE, &files.extension(MODULE, &body)) {
            Ok(spec) => return Ok((spec, defined.into_iter().map(|(form, _)| form).collect())),
            Err(error) => error,
        };

        let wrong = error_lines(&error);
        let count = defined.len();
        defined.retain(|(_, definition)| !wrong.iter().any(|line| line.ends_with(definition)));
        if defined.len() == count {
            return Err(error);
        }
    }
}

/// Returns a form's operator definition, without the operator name.
fn definition(form: &Form) -> String {
    let params: Vec<String> = (0..form.given.len())
        .map(|index| format!("{PARAMETER}{index}"))
        .collect();
    let values: Vec<String> = params.iter().map(|param| format!("{param}[1]")).collect();

    let body = form.render(&values, &|open| {
        vec![format!("{PARAMETER}s' = <<{}>>", open.join(", "))]
    });
    format!("{} == {body}", text::call("", &params))
}

/// Returns the text of each line with an error.
fn error_lines(error: &LoadError) -> Vec<&str> {
    let mut lines = Vec::new();
    for span in error.diagnostics.iter().filter_map(|error| error.span) {
        if let Some(file) = error.sources.file(span.file) {
            let (number, _) = file.position(span.start);
            lines.extend(file.text.lines().nth(number - 1));
        }
    }
    lines
}
