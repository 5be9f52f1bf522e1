//! Lists the actions of a spec that events may represent, and infers the types of their parameters.

use std::path::Path;
use std::rc::Rc;

use modelfuzz_adapter::SpecFiles;
use modelfuzz_tla::ast::{Expr, ExprKind, OpDef};
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::level::Level;
use modelfuzz_tla::loader::Memory;
use modelfuzz_tla::pretty::expression;
use modelfuzz_tla::value::Value;
use modelfuzz_tla::{Definition, Definitions, LoadError, Spec, load_modules};

use crate::call_sites::CallSites;
use crate::forms::{Form, FormId, all_forms};
use crate::session::{SpecSession, StateId, is_variable};
use crate::syntax::{as_call, as_name, is_interval, is_prime, mentions, visit_children, walk};

/// The size of the largest set whose type is inferred.
const MAX_ELEMENTS: usize = 1000;

/// The actions of a spec, in all their forms.
pub(crate) struct Actions {
    /// The spec, extended by the operators that evaluate the forms.
    pub session: SpecSession,
    pub forms: Vec<Form>,
    /// The types of the parameters, by the name of the action.
    pub param_types: Map<Rc<str>, Vec<ParamType>>,
    /// The constant operators with one parameter that are not hidden, such as `Len`.
    pub unary_operators: Vec<Rc<str>>,
    call_sites: CallSites,
}

/// The facts that the spec shows about the values of a parameter.
pub(crate) struct ParamType {
    /// The record fields that the action reads from the parameter.
    pub record_fields: Set<Rc<str>>,
    /// The type of the values, if the next-state relation shows it.
    pub value_type: Option<&'static str>,
}

impl Actions {
    /// Loads the actions of a spec, without the modules and operators in `hidden`.
    pub(crate) fn load(files: &SpecFiles, hidden: &[String]) -> Result<Actions, LoadError> {
        let loader = Memory::new(files.files.clone());
        let spec = Spec::load(&loader, &files.root, &files.config)?;
        let loaded =
            load_modules(&loader, &files.root).map_err(|(sources, diagnostics)| LoadError {
                sources,
                diagnostics,
            })?;

        let visible = Definitions::new(&loaded.modules, spec.config(), |def: &OpDef| {
            let file = loaded.sources.file(def.span.file);
            is_hidden(def, &file.expect("a definition has a file").path, hidden)
        });
        let (actions, call_sites) = find_actions(&spec, &visible);
        let forms = all_forms(&actions, &call_sites, &spec);

        // The evaluator only accepts names, so forms and sets need definitions in a new module.
        let mut module = String::new();
        for form in &forms {
            module.extend(form.definition(&call_sites, &spec));
        }
        let mut domains = Vec::new();
        for action in &actions {
            domains.push(define_domains(action, &call_sites, &spec, &mut module));
        }
        let session = SpecSession::load(files, "MapForms", &module)?;

        let mut param_types = Map::default();
        for (action, domains) in actions.iter().zip(&domains) {
            let def = visible.get(&action.name).expect("the action is visible");
            let types = infer_param_types(def, domains, &session.spec);
            param_types.insert(action.name.clone(), types);
        }

        Ok(Actions {
            session,
            forms,
            param_types,
            unary_operators: unary_operators(&spec, &visible, &loaded.standard),
            call_sites,
        })
    }

    /// Returns the next states that a form allows, or `None` if the evaluation fails.
    pub(crate) fn successors(
        &mut self,
        form: FormId,
        args: &[Value],
        state: StateId,
    ) -> Option<Vec<StateId>> {
        self.session
            .successors(&self.forms[form].operator, args, state)
    }

    /// Returns whether a form allows a step from one of the states.
    pub(crate) fn is_enabled(&mut self, form: FormId, args: &[Value], states: &[StateId]) -> bool {
        states
            .iter()
            .filter_map(|&state| self.successors(form, args, state))
            .any(|successors| !successors.is_empty())
    }

    /// Returns a form as TLA+. See [`Form::render`].
    pub(crate) fn render(&self, form: FormId, args: &[String], reserved: &Set<Rc<str>>) -> String {
        self.forms[form].render(args, reserved, &self.call_sites, &self.session.spec)
    }
}

/// Returns whether `hidden` names an operator or the module in which the operator is defined.
fn is_hidden(def: &OpDef, file: &Path, hidden: &[String]) -> bool {
    hidden
        .iter()
        .any(|name| **name == *def.name.name || file.file_stem() == Some(name.as_ref()))
}

/// Returns the actions that describe one complete step, and the calls of all actions.
fn find_actions(spec: &Spec, visible: &Definitions) -> (Vec<Definition>, CallSites) {
    let mut actions = spec.definitions();
    actions.retain(|action| {
        // Another module may have a different operator with the same name.
        let arity = visible.get(&action.name).map(|def| def.params.len());
        action.level == Level::Action && arity == Some(action.params.len())
    });
    let call_sites = CallSites::find(visible, spec.config(), &actions);

    // A choice between actions would explain the events of all these actions.
    actions.retain(|action| !call_sites.disjunctions.contains(&action.name));
    if let Some(next) = &spec.config().next {
        actions.retain(|action| action.name != next.name);
    }

    // An action that leaves a variable open is only a part of other actions.
    actions.retain(|action| assigns_all_variables(&action.name, spec, visible));

    (actions, call_sites)
}

fn assigns_all_variables(action: &str, spec: &Spec, definitions: &Definitions) -> bool {
    let def = definitions.get(action).expect("the action is visible");

    let mut primed = PrimedNames {
        definitions,
        names: Set::default(),
        visited: Set::default(),
    };
    primed.visit(&def.body, false);

    spec.variables()
        .iter()
        .all(|variable| primed.names.contains(variable.as_str()))
}

/// A visitor that collects the names below a prime or `UNCHANGED`. It enters definitions, too.
struct PrimedNames<'a> {
    definitions: &'a Definitions,
    names: Set<Rc<str>>,
    /// The definitions that were entered, and whether they were primed.
    visited: Set<(Rc<str>, bool)>,
}

impl PrimedNames<'_> {
    fn visit(&mut self, expr: &Expr, is_primed: bool) {
        let Some((name, args)) = as_call(expr) else {
            visit_children(expr, &mut |child| self.visit(child, is_primed));
            return;
        };

        let is_primed = is_primed || is_prime(name);
        if is_primed && args.is_empty() {
            self.names.insert(name.clone());
        }

        if self.visited.insert((name.clone(), is_primed))
            && let Some(def) = self.definitions.get(name)
        {
            self.visit(&def.body, is_primed);
        }
        for arg in args {
            self.visit(arg, is_primed);
        }
    }
}

/// The set from which the next-state relation takes the values of a parameter.
#[derive(Clone)]
enum Domain {
    Unknown,
    Interval,
    /// A constant set, by the name of its generated definition.
    Constant(String),
}

impl Domain {
    fn element_type(&self, spec: &Spec) -> Option<&'static str> {
        match self {
            Domain::Unknown => None,
            Domain::Interval => Some(Value::Int(0).kind()),
            Domain::Constant(name) => {
                // The set may be infinite. Then the type stays unknown.
                let elements = spec.constant(name)?.enumerate(MAX_ELEMENTS).ok()?;
                common_type(elements.as_slice())
            }
        }
    }
}

/// Returns the domain of each parameter. Appends definitions of the constant sets to `module`.
fn define_domains(
    action: &Definition,
    call_sites: &CallSites,
    spec: &Spec,
    module: &mut String,
) -> Vec<Domain> {
    let mut domains = vec![Domain::Unknown; action.params.len()];
    let Some(site) = call_sites.of(&action.name).first() else {
        return domains;
    };

    for (domain, arg) in domains.iter_mut().zip(&site.args) {
        let Some(set) = site.domain(arg) else {
            continue;
        };

        if is_interval(&set) {
            *domain = Domain::Interval;
        } else if !mentions(&set, |name| site.binds(name) || is_variable(spec, name)) {
            // The position in the module makes the name unique.
            let name = format!("MapDomain{}", module.len());
            module.push_str(&format!("{name} == {}\n", expression(&set)));
            *domain = Domain::Constant(name);
        }
    }

    domains
}

fn infer_param_types(def: &OpDef, domains: &[Domain], spec: &Spec) -> Vec<ParamType> {
    let mut types = Vec::new();
    for (param, domain) in def.params.iter().zip(domains) {
        types.push(ParamType {
            record_fields: fields_read_from(&param.name.name, &def.body),
            value_type: domain.element_type(spec),
        });
    }
    types
}

/// Returns each `field` for which the body contains `param.field`.
fn fields_read_from(param: &Rc<str>, body: &Expr) -> Set<Rc<str>> {
    let mut fields = Set::default();
    walk(body, &mut |part| {
        if let ExprKind::Field { record, field } = &*part.kind
            && as_name(record) == Some(param)
        {
            fields.insert(field.name.clone());
        }
    });
    fields
}

/// Returns the type of the values, if all have the same type.
pub(crate) fn common_type(values: &[Value]) -> Option<&'static str> {
    let first = values.first()?.kind();
    if values.iter().any(|value| value.kind() != first) {
        return None;
    }
    Some(first)
}

fn unary_operators(
    spec: &Spec,
    visible: &Definitions,
    standard_modules: &[Rc<str>],
) -> Vec<Rc<str>> {
    let mut operators = Vec::new();

    for def in spec.definitions() {
        if def.params.len() == 1 && def.level == Level::Constant && visible.get(&def.name).is_some()
        {
            operators.push(def.name);
        }
    }

    for (operator, module) in [("Len", "Sequences"), ("Cardinality", "FiniteSets")] {
        if standard_modules.contains(&Rc::from(module)) {
            operators.push(Rc::from(operator));
        }
    }

    operators
}
