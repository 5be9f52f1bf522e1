//! A spec with generated operators, and the states that the search has reached.

use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_engine::model::convert;
use modelfuzz_tla::ast::OpDef;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::Memory as Files;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{
    ActionId, Definition, Definitions, Evaluator, ExprId, LoadError, Spec, State, load_modules,
};

use crate::correlations::Step;
use crate::forms::{
    CallSites, Form, assigns_all_variables, element_kind, find_call_sites, forms, render_calls,
    required_fields, write_domains,
};

/// The name of the generated module.
const MODULE: &str = "MapForms";

/// Evaluates the actions of a spec on states. States have numbers, so that they are cheap to compare.
pub struct SpecSession {
    /// The spec, extended by the generated operators.
    pub spec: Spec,
    /// The forms of the actions.
    pub forms: Vec<Form>,
    /// The TLA+ expression for a step that changes nothing.
    pub unchanged: String,
    /// The initial states.
    pub initial: Vec<usize>,
    /// The actions that events may represent.
    pub actions: Vec<Definition>,
    /// For each parameter of each action, the record fields that the action reads from it.
    pub required_fields: Map<Rc<str>, Vec<Set<Rc<str>>>>,
    /// For each parameter of each action, the type of its values, if the next-state relation shows it.
    pub kinds: Map<Rc<str>, Vec<Option<&'static str>>>,
    call_sites: CallSites,
    evaluator: Evaluator,
    compiled: Map<Rc<str>, Option<ActionId>>,
    known: Set<Rc<str>>,
    standard: Vec<Rc<str>>,
    states: Vec<State>,
    ids: Map<State, usize>,
}

impl SpecSession {
    /// Loads a spec without the modules and operators in `hidden`.
    ///
    /// # Errors
    ///
    /// Returns all errors of the spec.
    pub fn new(files: &SpecFiles, hidden: &[String]) -> Result<SpecSession, LoadError> {
        let loader = Files::new(files.files.clone());
        let plain = Spec::load(&loader, &files.root, &files.config)?;
        let loaded =
            load_modules(&loader, &files.root).map_err(|(sources, diagnostics)| LoadError {
                sources,
                diagnostics,
            })?;
        let of_hidden_module = |def: &OpDef| {
            let file = loaded
                .sources
                .file(def.span.file)
                .map(|file| file.path.clone());
            file.and_then(|path| {
                path.file_stem()
                    .map(|stem| stem.to_string_lossy().into_owned())
            })
            .is_some_and(|module| hidden.contains(&module))
        };
        let is_hidden = |def: &OpDef| {
            of_hidden_module(def) || hidden.iter().any(|name| **name == *def.name.name)
        };
        let definitions = Definitions::new(&loaded.modules, plain.config(), is_hidden);
        let known = |name: &str| definitions.get(name).is_some();
        let mut actions = plain.definitions();
        actions.retain(|action| action.level == Level::Action && known(&action.name));
        let names: Set<Rc<str>> = actions.iter().map(|action| action.name.clone()).collect();
        let mut call_sites =
            find_call_sites(&definitions, plain.config(), &|name| names.contains(name));
        let next = plain.config().next.as_ref().map(|next| next.name.clone());
        actions.retain(|action| {
            !call_sites.choices.contains(&action.name) && Some(&action.name) != next.as_ref()
        });
        actions
            .retain(|action| assigns_all_variables(&definitions, &action.name, plain.variables()));
        let required_fields = actions
            .iter()
            .map(|action| {
                (
                    action.name.clone(),
                    required_fields(definitions.get(&action.name)),
                )
            })
            .collect();
        let unchanged = format!(
            "UNCHANGED <<{}>>",
            plain
                .variables()
                .iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(", ")
        );
        call_sites.mark_large_sets(plain.variables());
        let (forms, mut text) = forms(&actions, &call_sites, &unchanged);
        let domains = write_domains(&actions, &call_sites, plain.variables(), &mut text);
        let mut session = SpecSession::load(files, MODULE, &text)?;
        session.forms = forms;
        for (action, names) in domains {
            let kinds = names
                .iter()
                .map(|name| element_kind(name.as_ref()?, &session.spec))
                .collect();
            session.kinds.insert(action, kinds);
        }
        session.known = plain
            .definitions()
            .into_iter()
            .map(|one| one.name)
            .filter(|name| known(name))
            .collect();
        session.standard = loaded.standard.clone();
        (
            session.unchanged,
            session.actions,
            session.call_sites,
            session.required_fields,
        ) = (unchanged, actions, call_sites, required_fields);
        Ok(session)
    }

    /// Loads a spec and a generated module that extends it.
    ///
    /// # Errors
    ///
    /// Returns all errors of the spec and of the module.
    pub fn load(files: &SpecFiles, module: &str, text: &str) -> Result<SpecSession, LoadError> {
        let root = files.root.strip_suffix(".tla").unwrap_or(&files.root);
        let whole = format!("---- MODULE {module} ----\nEXTENDS {root}\n{text}====\n");
        let mut all = files.files.clone();
        all.push((format!("{module}.tla"), whole));
        let spec = Spec::load(&Files::new(all), &format!("{module}.tla"), &files.config)?;
        let mut evaluator = Evaluator::new(&spec);
        let initial = evaluator.initial_states(&spec).map_err(|error| LoadError {
            sources: spec.sources().clone(),
            diagnostics: vec![error.to_diagnostic()],
        })?;
        let mut session = SpecSession {
            spec,
            forms: Vec::new(),
            unchanged: String::new(),
            initial: Vec::new(),
            actions: Vec::new(),
            required_fields: Map::default(),
            kinds: Map::default(),
            call_sites: CallSites::default(),
            evaluator,
            compiled: Map::default(),
            known: Set::default(),
            standard: Vec::new(),
            states: Vec::new(),
            ids: Map::default(),
        };
        session.initial = initial
            .into_iter()
            .map(|state| session.number(state))
            .collect();
        Ok(session)
    }

    /// Converts a value of an event to a TLA+ value, if there is one.
    pub fn convert(&self, value: &modelfuzz_adapter::trace::Value) -> Option<Value> {
        convert(value, &self.spec).ok()
    }

    /// Evaluates a state function. Returns `None` if the evaluation fails.
    pub fn value(&mut self, function: ExprId, state: &State) -> Option<Value> {
        self.evaluator.eval(&self.spec, function, state).ok()
    }

    pub fn state(&self, number: usize) -> Option<State> {
        self.states.get(number).cloned()
    }

    /// Returns the step of an event if there is exactly one state before it and one after it.
    pub fn unique_step(&self, event: usize, before: &[usize], after: &[usize]) -> Option<Step> {
        let ([before], [after]) = (before, after) else {
            return None;
        };
        Some(Step {
            event,
            states: [self.state(*before)?, self.state(*after)?],
        })
    }

    /// Returns whether the spec has a definition that is not hidden.
    pub fn is_known(&self, name: &str) -> bool {
        self.known.contains(name)
    }

    /// Returns whether a name has a meaning in the spec, so that it cannot be the name of a parameter.
    pub fn is_reserved(&self, name: &str) -> bool {
        let declared = self
            .spec
            .config()
            .assignments
            .iter()
            .any(|constant| *constant.name.name == *name);
        declared
            || self.spec.definition(name).is_some()
            || self
                .spec
                .variables()
                .iter()
                .any(|variable| variable.as_str() == name)
    }

    /// Returns whether the spec extends the standard module that defines this operator.
    pub fn extends_module_of(&self, name: &str) -> bool {
        let module = match name {
            "Len" => "Sequences",
            _ => "FiniteSets",
        };
        self.standard.iter().any(|known| &**known == module)
    }

    pub fn number(&mut self, state: State) -> usize {
        if let Some(id) = self.ids.get(&state) {
            return *id;
        }
        self.ids.insert(state.clone(), self.states.len());
        self.states.push(state);
        self.states.len() - 1
    }

    /// Evaluates a form on a state. Returns the next states, or `None` if the evaluation fails.
    pub fn try_form(&mut self, form: usize, args: &[Value], from: usize) -> Option<Vec<usize>> {
        let operator = self.forms.get(form)?.operator.clone();
        self.try_operator(&operator, args, from)
    }

    /// Evaluates an operator on a state. Returns the next states, or `None` if the evaluation fails.
    pub fn try_operator(
        &mut self,
        operator: &Rc<str>,
        args: &[Value],
        from: usize,
    ) -> Option<Vec<usize>> {
        let action = match self.compiled.get(operator) {
            Some(known) => *known,
            None => {
                let compiled = self.spec.action(operator).ok();
                self.compiled.insert(operator.clone(), compiled);
                compiled
            }
        }?;
        let mut successors = Vec::new();
        let state = self.states.get(from)?.clone();
        self.evaluator
            .step(&self.spec, action, &state, args, &mut successors)
            .ok()?;
        Some(
            successors
                .into_iter()
                .map(|state| self.number(state))
                .collect(),
        )
    }

    /// Returns a form as TLA+. `names` are the expressions for the given parameters. Bound variables do not get names
    /// in `reserved`.
    pub fn show(&self, form: usize, names: &[Rc<str>], reserved: &[Rc<str>]) -> String {
        let Some(form) = self.forms.get(form) else {
            return String::new();
        };
        if form.action.is_empty() {
            return self.unchanged.clone();
        }
        let mut given: Vec<Option<Rc<str>>> = vec![None; form.params.len()];
        for (place, name) in form.given.iter().zip(names) {
            if let Some(given) = given.get_mut(*place) {
                *given = Some(name.clone());
            }
        }
        let calls = self
            .call_sites
            .calls
            .get(&form.action)
            .map_or(&[][..], Vec::as_slice);
        render_calls(&form.action, &given, reserved, calls).join(" \\/ ")
    }
}
