//! Finds out how the next-state relation of a spec calls its actions.
//!
//! A [`Form`] is an action of which an event gives some parameters. The other parameters get the values that the
//! next-state relation uses. For example, an event may name the node that times out, but not the new term.

use std::rc::Rc;

use modelfuzz_tla::ast::{Bound, Expr, ExprKind, Module, OpDef, Pattern, Quantifier, Unit};
use modelfuzz_tla::cfg::Config;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::pretty::expression;
use modelfuzz_tla::value::{Symbol, Value};
use modelfuzz_tla::{Definition, Definitions, Spec};

use crate::syntax::{
    Substitution, apply, bound_names, call, children, each, expr, mentions, name_of,
};

/// An expression that encloses a call.
#[derive(Clone, Debug)]
pub enum Scope {
    /// `\E x \in S : ...`
    Exists(Bound),
    /// `condition /\ ...`
    Guard(Expr),
    /// `LET definitions IN ...`
    Let(Vec<Unit>),
}

impl Scope {
    /// Returns the names that the expression binds.
    pub fn names(&self) -> Vec<&str> {
        match self {
            Scope::Exists(bound) => bound_names(std::slice::from_ref(bound))
                .map(|name| &*name.name)
                .collect(),
            Scope::Let(units) => units
                .iter()
                .filter_map(|unit| match unit {
                    Unit::Operator(def) => Some(&*def.name.name),
                    Unit::Function(def) => Some(&*def.name.name),
                    _ => None,
                })
                .collect(),
            Scope::Guard(_) => Vec::new(),
        }
    }
}

/// A call of an action.
#[derive(Clone, Debug)]
pub struct CallSite {
    /// The expressions that enclose the call, outermost first.
    pub around: Vec<Scope>,
    pub args: Vec<Expr>,
    /// The number of definitions between the next-state relation and the call.
    pub depth: usize,
    /// The names that are bound over sets that may be large: sets that depend on the state and are no intervals.
    large: Set<Rc<str>>,
}

impl CallSite {
    /// Returns whether the call quantifies over a set that may be large if only these arguments are given.
    pub fn is_large_without(&self, given: &[usize]) -> bool {
        let named = |place: &usize| self.args.get(*place).and_then(name_of);
        self.large
            .iter()
            .any(|name| !given.iter().filter_map(named).any(|given| given == name))
    }
}

impl CallSites {
    /// Finds the names that are bound over sets that may be large.
    pub fn mark_large_sets(&mut self, variables: &[Symbol]) {
        for site in self.calls.values_mut().flatten() {
            for around in &site.around {
                let Scope::Exists(bound) = around else {
                    continue;
                };
                let interval = bound
                    .set
                    .as_ref()
                    .and_then(call)
                    .is_some_and(|(name, _)| &**name == "..");
                let varies = |set: &Expr| variables.iter().any(|name| mentions(set, name.as_str()));
                if !interval && bound.set.as_ref().is_some_and(varies) {
                    site.large.extend(around.names().into_iter().map(Rc::from));
                }
            }
        }
    }
}

/// The calls of each action in the next-state relation.
#[derive(Debug, Default)]
pub struct CallSites {
    /// The calls by action.
    pub calls: Map<Rc<str>, Vec<CallSite>>,
    /// The definitions that only choose between actions.
    pub choices: Set<Rc<str>>,
}

/// The number of nested definitions that the search enters.
const MAX_DEPTH: usize = 8;

/// The maximum number of calls that are stored for one action.
const MAX_CALLS: usize = 6;

/// Finds the calls of actions in the next-state relation. `is_action` returns whether a name is an action.
pub fn find_call_sites(
    definitions: &Definitions,
    config: &Config,
    is_action: &dyn Fn(&str) -> bool,
) -> CallSites {
    let mut walk = Walk {
        definitions,
        is_action,
        call_sites: CallSites::default(),
    };
    let next = config
        .next
        .as_ref()
        .map(|name| name.name.clone())
        .filter(|name| definitions.get(name).is_some());
    let next = next.unwrap_or_else(|| Rc::from("Next"));
    match config
        .specification
        .as_ref()
        .and_then(|name| definitions.get(&name.name))
    {
        Some(specification) => each(&specification.body, &mut |part| {
            if let ExprKind::Square { action, .. } = &*part.kind {
                walk.expr(action, &Context::default());
            }
        }),
        None => walk.expr(&apply(&next, Vec::new()), &Context::default()),
    }
    walk.call_sites
}

/// The position of an expression in the next-state relation.
#[derive(Clone, Default)]
struct Context {
    around: Vec<Scope>,
    reserved: Set<Rc<str>>,
    depth: usize,
}

impl Context {
    fn with(&self, around: Scope) -> Context {
        let mut inner = self.clone();
        if let Scope::Exists(bound) = &around {
            inner
                .reserved
                .extend(bound_names(std::slice::from_ref(bound)).map(|name| name.name.clone()));
        }
        inner.around.push(around);
        inner
    }
}

struct Walk<'w> {
    definitions: &'w Definitions,
    is_action: &'w dyn Fn(&str) -> bool,
    call_sites: CallSites,
}

impl Walk<'_> {
    /// Returns whether an expression is an action.
    fn is_about_a_step(&self, expr: &Expr) -> bool {
        let mut found = false;
        each(expr, &mut |part| {
            let known =
                |name: &Rc<str>| matches!(&**name, "'" | "UNCHANGED") || (self.is_action)(name);
            found |= call(part).is_some_and(|(name, _)| known(name));
        });
        found
    }

    fn expr(&mut self, whole: &Expr, context: &Context) {
        match &*whole.kind {
            ExprKind::Or(parts) => parts.iter().for_each(|part| self.expr(part, context)),
            ExprKind::And(parts) => self.conjunction(parts, context),
            ExprKind::Quantifier {
                quantifier: Quantifier::Exists,
                bounds,
                body,
            } => {
                let mut renaming = Substitution {
                    reserved: context.reserved.clone(),
                    ..Substitution::default()
                };
                let mut inner = context.clone();
                for bound in bounds {
                    let mut bound = bound.clone();
                    renaming.bind(&mut bound);
                    inner = inner.with(Scope::Exists(bound));
                }
                self.expr(&renaming.of(body), &inner);
            }
            ExprKind::If {
                condition,
                then,
                otherwise,
            } => {
                let not = apply("~", vec![condition.clone()]);
                self.expr(then, &context.with(Scope::Guard(condition.clone())));
                self.expr(otherwise, &context.with(Scope::Guard(not)));
            }
            ExprKind::Let { definitions, body } => {
                self.expr(body, &context.with(Scope::Let(definitions.clone())))
            }
            _ => {
                if let Some((name, args)) = call(whole).filter(|(name, _)| (self.is_action)(name)) {
                    self.visit_call(name, args, context);
                }
            }
        }
    }

    fn conjunction(&mut self, parts: &[Expr], context: &Context) {
        let (steps, guards): (Vec<&Expr>, Vec<&Expr>) =
            parts.iter().partition(|part| self.is_about_a_step(part));
        let inner = guards.into_iter().fold(context.clone(), |inner, guard| {
            inner.with(Scope::Guard(guard.clone()))
        });
        // If a conjunction has several actions, they describe the step only together, so none of them is the action.
        if let [step] = steps.as_slice() {
            self.expr(step, &inner);
        }
    }

    fn visit_call(&mut self, name: &Rc<str>, args: &[Expr], context: &Context) {
        let calls = self.call_sites.calls.entry(name.clone()).or_default();
        if calls.len() < MAX_CALLS {
            calls.push(CallSite {
                around: context.around.clone(),
                args: args.to_vec(),
                depth: context.depth,
                large: Set::default(),
            });
        }
        let Some(def) = self
            .definitions
            .get(name)
            .filter(|def| def.params.len() == args.len())
        else {
            return;
        };
        if context.depth >= MAX_DEPTH || assigns_variables(&def.body) {
            return;
        }
        if is_disjunction(&def.body) {
            self.call_sites.choices.insert(name.clone());
        }
        let mut substitution = Substitution {
            reserved: context.reserved.clone(),
            ..Substitution::default()
        };
        substitution.values.extend(
            def.params
                .iter()
                .map(|param| param.name.name.clone())
                .zip(args.iter().cloned()),
        );
        let inner = Context {
            depth: context.depth + 1,
            ..context.clone()
        };
        self.expr(&substitution.of(&def.body), &inner);
    }
}

/// Returns whether an expression assigns variables itself. The actions that it calls are then only parts of it.
fn assigns_variables(body: &Expr) -> bool {
    mentions(body, "'") || mentions(body, "UNCHANGED")
}

/// Returns whether an expression has a disjunction.
fn is_disjunction(body: &Expr) -> bool {
    let mut found = false;
    each(body, &mut |part| {
        found |= matches!(&*part.kind, ExprKind::Or(_))
    });
    found
}

/// Returns, for each argument of a call, the set that the next-state relation quantifies over, if it is known.
pub fn domains(site: &CallSite) -> Vec<Option<Expr>> {
    let quantified = |name: &Rc<str>| {
        site.around.iter().find_map(|around| match around {
            Scope::Exists(bound)
                if bound_names(std::slice::from_ref(bound)).any(|known| known.name == *name) =>
            {
                match &bound.pattern {
                    Pattern::Names(_) => bound.set.clone(),
                    Pattern::Tuple(_) => None,
                }
            }
            _ => None,
        })
    };
    let domain = |arg: &Expr| match &*arg.kind {
        ExprKind::Bool(_) => Some(expr(ExprKind::Boolean)),
        _ => name_of(arg).and_then(quantified),
    };
    site.args.iter().map(domain).collect()
}

/// Returns a call of the action with the parameters in `given`. The others get their values from `site`.
pub fn form(name: &str, given: &[Option<Rc<str>>], reserved: &[Rc<str>], site: &CallSite) -> Expr {
    let names = given
        .iter()
        .map(|given| given.as_ref().map(|name| apply(name, Vec::new())));
    let mut substitution = Substitution::default();
    substitution
        .reserved
        .extend(given.iter().flatten().chain(reserved).cloned());
    let bound = |name: &str| {
        let binds = |around: &Scope| matches!(around, Scope::Exists(bound) if bound_names(std::slice::from_ref(bound)).any(|known| *known.name == *name));
        site.around.iter().any(binds)
    };
    for (arg, name) in site.args.iter().zip(names.clone()) {
        if let (Some(variable), Some(name)) =
            (name_of(arg).filter(|variable| bound(variable)), name)
        {
            substitution.values.entry(variable.clone()).or_insert(name);
        }
    }
    let given_variables = substitution.values.clone();
    let mut around = Vec::new();
    for one in &site.around {
        around.extend(substitute(one, &mut substitution, &given_variables));
    }
    let args: Vec<Expr> = site
        .args
        .iter()
        .zip(names)
        .map(|(arg, name)| name.unwrap_or_else(|| substitution.of(arg)))
        .collect();
    let all_given = given.iter().all(Option::is_some);
    let call = apply(name, args);
    if all_given { call } else { wrap(call, around) }
}

/// Substitutes in an enclosing expression. Returns `None` for a quantifier whose variables are all given.
fn substitute(
    one: &Scope,
    substitution: &mut Substitution,
    given: &Map<Rc<str>, Expr>,
) -> Option<Scope> {
    match one {
        Scope::Guard(guard) => Some(Scope::Guard(substitution.of(guard))),
        Scope::Let(units) => {
            let whole = expr(ExprKind::Let {
                definitions: units.clone(),
                body: apply("TRUE", Vec::new()),
            });
            match *substitution.of(&whole).kind {
                ExprKind::Let { definitions, .. } => Some(Scope::Let(definitions)),
                _ => None,
            }
        }
        Scope::Exists(bound) => {
            let mut bound = bound.clone();
            bound.set = bound.set.as_ref().map(|set| substitution.of(set));
            let (Pattern::Names(names) | Pattern::Tuple(names)) = &mut bound.pattern;
            names.retain(|name| !given.contains_key(&name.name));
            if names.is_empty() {
                return None;
            }
            substitution.bind(&mut bound);
            Some(Scope::Exists(bound))
        }
    }
}

/// Encloses a call in its enclosing expressions, except for quantifiers that it does not need.
fn wrap(call: Expr, around: Vec<Scope>) -> Expr {
    around.into_iter().rev().fold(call, |inner, one| match one {
        Scope::Guard(guard) => expr(ExprKind::And(vec![guard, inner])),
        Scope::Let(definitions) => expr(ExprKind::Let {
            definitions,
            body: inner,
        }),
        Scope::Exists(bound) => {
            let used =
                bound_names(std::slice::from_ref(&bound)).any(|name| mentions(&inner, &name.name));
            match used {
                true => expr(ExprKind::Quantifier {
                    quantifier: Quantifier::Exists,
                    bounds: vec![bound],
                    body: inner,
                }),
                false => inner,
            }
        }
    })
}

/// Actions with more parameters have only the form with all parameters given.
const MAX_PARAMS: usize = 5;

/// An action of which an event gives some parameters.
#[derive(Clone, Debug)]
pub struct Form {
    /// The name of the action. A step that changes nothing has an empty name.
    pub action: Rc<str>,
    /// The names of all parameters.
    pub params: Vec<Rc<str>>,
    /// The indices of the parameters that the event gives.
    pub given: Vec<usize>,
    /// The number of definitions between the next-state relation and the action, if it is called there.
    pub depth: Option<usize>,
    /// The operator that evaluates the form: one of the generated module, or the action itself.
    pub operator: Rc<str>,
}

/// Returns, for each parameter, the record fields that the action reads from it.
pub fn required_fields(def: Option<&OpDef>) -> Vec<Set<Rc<str>>> {
    let Some(def) = def else { return Vec::new() };
    let reserved = |name: &str| {
        let mut fields = Set::default();
        each(&def.body, &mut |part: &Expr| {
            if let ExprKind::Field { record, field } = &*part.kind
                && name_of(record).is_some_and(|known| **known == *name)
            {
                fields.insert(field.name.clone());
            }
        });
        fields
    };
    def.params
        .iter()
        .map(|param| reserved(&param.name.name))
        .collect()
}

/// Returns the forms of the actions, and the definitions of the operators that evaluate them.
pub fn forms(
    actions: &[Definition],
    call_sites: &CallSites,
    unchanged: &str,
) -> (Vec<Form>, String) {
    let mut text = format!("MapNothing == {unchanged}\n");
    let nothing = Form {
        action: Rc::from(""),
        params: Vec::new(),
        given: Vec::new(),
        depth: Some(0),
        operator: Rc::from("MapNothing"),
    };
    let mut forms = vec![nothing];
    for action in actions {
        let calls = call_sites
            .calls
            .get(&action.name)
            .map_or(&[][..], Vec::as_slice);
        let depth = calls.iter().map(|site| site.depth).min();
        let count = action.params.len();
        let all = (1_usize << count.min(20)) - 1;
        let choices = if count <= MAX_PARAMS {
            0..=all
        } else {
            all..=all
        };
        for choice in choices.filter(|choice| *choice == all || !calls.is_empty()) {
            let given: Vec<usize> = (0..count)
                .filter(|place| choice == all || choice >> place & 1 == 1)
                .collect();
            if choice != all && calls.iter().any(|site| site.is_large_without(&given)) {
                continue;
            }
            let mut form = Form {
                action: action.name.clone(),
                params: action.params.clone(),
                given,
                depth,
                operator: action.name.clone(),
            };
            if form.given.len() < count {
                form.operator = Rc::from(format!("MapForm{}", forms.len()));
                text.push_str(&definition(&form, calls));
            }
            forms.push(form);
        }
    }
    (forms, text)
}

fn definition(form: &Form, calls: &[CallSite]) -> String {
    let name = |place: &usize| Rc::from(format!("mapArg{place}"));
    let mut given: Vec<Option<Rc<str>>> = vec![None; form.params.len()];
    for place in &form.given {
        if let Some(given) = given.get_mut(*place) {
            *given = Some(name(place));
        }
    }
    let params: Vec<String> = form
        .given
        .iter()
        .map(|place| format!("mapArg{place}"))
        .collect();
    let params = if params.is_empty() {
        String::new()
    } else {
        format!("({})", params.join(", "))
    };
    format!(
        "{}{params} == {}\n",
        form.operator,
        render_calls(&form.action, &given, &[], calls).join(" \\/ ")
    )
}

/// Defines operators for the constant sets that the next-state relation quantifies over. Returns their names for each
/// parameter of each action.
pub fn write_domains(
    actions: &[Definition],
    call_sites: &CallSites,
    variables: &[Symbol],
    text: &mut String,
) -> Vec<(Rc<str>, Vec<Option<String>>)> {
    let mut all = Vec::new();
    for (number, action) in actions.iter().enumerate() {
        let Some(site) = call_sites
            .calls
            .get(&action.name)
            .and_then(|calls| calls.first())
        else {
            continue;
        };
        let bound: Vec<&str> = site.around.iter().flat_map(Scope::names).collect();
        let mut names = Vec::new();
        for (place, domain) in domains(site).iter().enumerate() {
            let is_open = |set: &Expr| {
                bound.iter().any(|name| mentions(set, name))
                    || variables.iter().any(|name| mentions(set, name.as_str()))
            };
            names.push(domain.as_ref().and_then(|set| {
                if call(set).is_some_and(|(name, _)| &**name == "..") {
                    return Some(INTEGERS.to_owned());
                }
                (!is_open(set)).then(|| {
                    let name = format!("MapDomain{number}x{place}");
                    text.push_str(&format!("{name} == {}\n", expression(set)));
                    name
                })
            }));
        }
        all.push((action.name.clone(), names));
    }
    all
}

/// Represents an interval of integers.
const INTEGERS: &str = "..";

/// Returns the type of the elements of a constant set, if all have the same type.
pub fn element_kind(name: &String, spec: &Spec) -> Option<&'static str> {
    if name == INTEGERS {
        return Some(Value::Int(0).kind());
    }
    let elements = spec.constant(name)?.enumerate(MAX_ELEMENTS).ok()?;
    let mut kinds = elements.as_slice().iter().map(Value::kind);
    let first = kinds.next()?;
    kinds.all(|kind| kind == first).then_some(first)
}

/// The maximum number of elements that are compared.
const MAX_ELEMENTS: usize = 1000;

/// Returns the distinct calls of an action, with some of its parameters given, as TLA+.
pub fn render_calls(
    action: &str,
    given: &[Option<Rc<str>>],
    reserved: &[Rc<str>],
    calls: &[CallSite],
) -> Vec<String> {
    if given.iter().all(Option::is_some) {
        let names: Vec<&str> = given.iter().flatten().map(|name| &**name).collect();
        return vec![if names.is_empty() {
            action.to_owned()
        } else {
            format!("{action}({})", names.join(", "))
        }];
    }
    let mut texts: Vec<String> = Vec::new();
    for site in calls.iter().filter(|site| site.args.len() == given.len()) {
        let text = expression(&form(action, given, reserved, site));
        if !texts.contains(&text) {
            texts.push(text);
        }
    }
    match texts.len() {
        1 => texts,
        _ => texts.iter().map(|text| format!("({text})")).collect(),
    }
}

/// Returns whether an action assigns every variable. Otherwise it is only a part of other actions.
pub fn assigns_all_variables(definitions: &Definitions, name: &str, variables: &[Symbol]) -> bool {
    let mut assigned = AssignedVariables {
        definitions,
        names: Set::default(),
        seen: Set::default(),
    };
    if let Some(def) = definitions.get(name) {
        assigned.visit(&def.body, false);
    }
    variables
        .iter()
        .all(|variable| assigned.names.contains(variable.as_str()))
}

/// Collects the variables that an expression assigns by a prime or `UNCHANGED`, including the definitions that it uses.
struct AssignedVariables<'t> {
    definitions: &'t Definitions,
    names: Set<Rc<str>>,
    seen: Set<(Rc<str>, bool)>,
}

impl AssignedVariables<'_> {
    fn visit(&mut self, whole: &Expr, is_primed: bool) {
        let Some((name, args)) = call(whole) else {
            return children(whole, &mut |child| self.visit(child, is_primed));
        };
        let is_primed = is_primed || matches!(&**name, "'" | "UNCHANGED");
        if is_primed && args.is_empty() {
            self.names.insert(name.clone());
        }
        if self.seen.insert((name.clone(), is_primed))
            && let Some(def) = self.definitions.get(name)
        {
            self.visit(&def.body, is_primed);
        }
        args.iter().for_each(|arg| self.visit(arg, is_primed));
    }
}

/// Returns the name of a module and the names of its operators.
pub fn names_of(module: &Module) -> Vec<String> {
    let operators = module.units.iter().filter_map(|unit| match unit {
        Unit::Operator(def) => Some(def.name.name.to_string()),
        _ => None,
    });
    std::iter::once(module.name.name.to_string())
        .chain(operators)
        .collect()
}
