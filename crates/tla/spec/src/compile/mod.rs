//! Compiles resolved modules to code: names become slots, operators are inlined, and constants are
//! evaluated.
//!
//! Inlining binds a parameter to an expression and to the environment of that expression. There is
//! no textual substitution, so no name is captured. The compiler also collects what each piece of
//! code depends on (`info`). Code that depends on nothing is evaluated immediately.
//!
//! Recursive functions keep their rare cases in separate, non-inlined functions, whose locals would
//! otherwise take up stack space at every level.

mod action;
mod alternatives;
mod assignment;
mod binders;
mod branches;
mod calls;
mod cases;
mod code;
mod composition;
mod disjunct;
mod early;
mod env;
mod expr;
mod footprint;
mod formula;
mod names;
mod next_actions;
mod operators;
mod output;
mod pattern;
mod property;
mod quorums;
mod replacement;
mod requirement;
mod root_syntax;
mod sends;
mod specification;
mod temporal;

use std::cell::OnceCell;
use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{self, DeclId, DefId, InstanceId, Path, Resolved};
use modelfuzz_tla::diagnostic::Diagnostic;
use modelfuzz_tla::evaluate_constant;
use modelfuzz_tla::hash::{Map, Set};
use modelfuzz_tla::source::{FileId, Span};
use modelfuzz_tla::value::Value;

use crate::compile::code::Code;
use composition::UnitArguments;
use env::{Env, Frame, Substitution};
use modelfuzz_tla::ir::info::{Ids, Info};
use modelfuzz_tla::ir::{
    Entry, Expr, ExprId, InlinedCall, Kind, Program, Site, SiteInfo, UnitId, VarId,
};

pub use alternatives::Relation;
pub use cases::Case;
pub use disjunct::{Disjunct, DisjunctOptions};
pub use footprint::{Entries, Footprint, OpenValue, RecordField};
pub use formula::{Condition, Fairness, Formula};
pub use next_actions::{Context, NextAction, Occurrence};
pub use output::{Output, OutputAction};
pub use property::Properties;
pub use requirement::Requirement;
pub use sends::SentRecord;

/// The depth up to which calls are inlined. Deeper calls become units, which are compiled later.
const MAX_INLINE_DEPTH: u32 = 100;

/// The maximum depth of nested expressions: inlined calls, and the expression in the innermost one.
const MAX_NESTING: u32 = MAX_INLINE_DEPTH + modelfuzz_syntax::DEPTH_LIMIT + 50;

/// The maximum depth to which an analysis follows expressions and definitions.
const MAX_ANALYSIS_DEPTH: u32 = 1_000;

/// The amount of code for one entry point after which further calls become units.
const MAX_INLINE_SITES: usize = 40_000;

/// The values of constant definitions.
pub type Constants = Map<DefId, ConstantValue>;

/// The value of a constant definition.
#[derive(Clone, Debug)]
pub enum ConstantValue {
    /// A value that was computed during compilation.
    Known(Value),
    /// A value that is computed lazily, because it is expensive or prints something.
    Late(Rc<OnceCell<Value>>),
}

/// A unit that has not been compiled yet.
struct Pending<'t> {
    unit: UnitId,
    params: &'t [tree::Param],
    body: &'t tree::Expr,
    env: Env<'t>,
    primed: bool,
}

/// Compiles the definitions of a resolved module tree.
pub struct Compiler<'t> {
    tree: &'t Resolved,
    settings: &'t Settings,
    program: &'t mut Program,
    constants: &'t mut Constants,
    /// The frame of the current code.
    frame: Rc<Frame>,
    /// The inlined call that contains the current code.
    call: Option<u32>,
    /// The number of expressions and calls that enclose the current code.
    nesting: u32,
    /// The current depth of [`Compiler::analyse`].
    analysis_depth: u32,
    /// Whether this is the initial predicate, which assigns variables without a prime.
    init: bool,
    /// Whether conditions are decomposed as in TLC, so that both count the same successors.
    exact: bool,
    /// Whether the code records the branches that it takes.
    marks_branches: bool,
    /// Whether the disjunct's caller can overrule the conditions that are being compiled.
    has_cases: bool,
    /// Whether the variables in the current code are read with a prime.
    primed: bool,
    /// The depth of the frame that contains a `\cdot`, while its second action is compiled.
    composition: Option<u32>,
    /// Whether this is a condition on a step whose states are both known, such as a property.
    is_step_given: bool,
    /// The variables that second actions of `\cdot` read without a prime.
    intermediate: Ids,
    /// The arguments that second actions of `\cdot` may read through unit parameters.
    unit_arguments: UnitArguments,
    /// The innermost `ENABLED` that is being compiled.
    enabled: Option<EnabledScope<'t>>,
    /// The disjunct of the next-state relation that is being compiled on its own.
    disjunct: Option<disjunct::OpenDisjunct>,
    /// The variable for the result of the action.
    output: Option<Output>,
    /// Whether the code so far assigns a variable other than the output, except by `UNCHANGED`.
    changes_state: bool,
    /// The number of sites before the current entry point.
    first_site: usize,
    /// The units of definitions, by instance and by whether the call is primed.
    units: Vec<(DefId, Option<Rc<Substitution<'t>>>, bool, UnitId)>,
    /// The units that are being compiled, from the outermost to the innermost.
    open_units: Vec<UnitId>,
    /// The units that also exist as actions.
    action_units: Vec<UnitId>,
    /// Units that have not been compiled yet.
    pending: Vec<Pending<'t>>,
    /// Whether the bodies of definitions may assign variables.
    known_assigns: Map<DefId, bool>,
    /// The number of recursive calls that the search for assignments has skipped.
    skipped_calls: u64,
    /// Whether the bodies of definitions contain temporal operators.
    known_temporal: Map<DefId, bool>,
    /// The instances without arguments, each with the instance around it and its substitution.
    instances: Vec<(
        InstanceId,
        Option<Rc<Substitution<'t>>>,
        Rc<Substitution<'t>>,
    )>,
}

/// The context of an `ENABLED`.
///
/// An instance may substitute an expression for a variable, as in a refinement. In `ENABLED A`, the
/// primed variable is still an independent variable rather than the expression in the next state.
struct EnabledScope<'t> {
    /// The instance that contains the `ENABLED`.
    instance: Option<Rc<Substitution<'t>>>,
    /// The substituted variables that occur with a prime. They are numbered after the real
    /// variables.
    substituted: Vec<(DeclId, Rc<Substitution<'t>>)>,
}

type Result<T> = std::result::Result<T, Diagnostic>;

impl<'t> Compiler<'t> {
    /// Creates a compiler that adds code to `program`. `constants` caches the values of constant
    /// definitions.
    pub fn new(
        tree: &'t Resolved,
        settings: &'t Settings,
        program: &'t mut Program,
        constants: &'t mut Constants,
    ) -> Compiler<'t> {
        let first_site = program.sites.len();
        Compiler {
            tree,
            settings,
            program,
            constants,
            frame: Frame::new(0, 0),
            call: None,
            nesting: 0,
            analysis_depth: 0,
            init: false,
            exact: false,
            marks_branches: false,
            has_cases: false,
            primed: false,
            composition: None,
            is_step_given: false,
            intermediate: Ids::default(),
            unit_arguments: UnitArguments::default(),
            enabled: None,
            disjunct: None,
            output: None,
            changes_state: false,
            first_site,
            units: Vec::new(),
            open_units: Vec::new(),
            action_units: Vec::new(),
            pending: Vec::new(),
            known_assigns: Map::default(),
            skipped_calls: 0,
            known_temporal: Map::default(),
            instances: Vec::new(),
        }
    }

    /// Compiles an expression without parameters that is evaluated in one state.
    ///
    /// # Errors
    ///
    /// Fails if the expression cannot be evaluated in a single state.
    pub fn expression(mut self, name: &Rc<str>, def: DefId, path: &'t Path) -> Result<ExprId> {
        let code = self.entry(def, path)?;
        if code.info.primed {
            let message =
                format!("`{name}` must refer to a single state, but it contains primed variables");
            return Err(Diagnostic::new(self.span(code.expr.site), message));
        }

        Ok(self.add_expression(name, code))
    }

    /// Compiles a condition on a step, without parameters.
    ///
    /// # Errors
    ///
    /// Fails if the condition cannot be evaluated for a step.
    pub fn condition(mut self, name: &Rc<str>, def: DefId, path: &'t Path) -> Result<ExprId> {
        self.is_step_given = true;
        let code = self.entry(def, path)?;
        Ok(self.add_expression(name, code))
    }

    /// Compiles a definition without parameters, and all units that it calls.
    fn entry(&mut self, def: DefId, path: &'t Path) -> Result<Code> {
        let span = self.definition(def).span;
        let env = self.enter_instances(path, &Env::default(), &mut Vec::new());
        let code = self.def(def, env, &[], span)?;
        self.compile_pending()?;
        Ok(code)
    }

    /// Compiles an expression that is not a definition, such as an assumption.
    ///
    /// # Errors
    ///
    /// See [`Compiler::expression`].
    pub fn statement(mut self, name: &Rc<str>, expr: &'t tree::Expr) -> Result<ExprId> {
        let code = self.expr(expr, &Env::default())?;
        self.compile_pending()?;
        Ok(self.add_expression(name, code))
    }

    /// Turns code into an externally callable entry point.
    fn add_expression(&mut self, name: &Rc<str>, code: Code) -> ExprId {
        // Random values depend on the whole state.
        let reads = if code.info.random {
            (0..self.program.variables.len()).collect()
        } else {
            code.info.reads.iter().map(|var| var as usize).collect()
        };

        self.program.expressions.push(Entry {
            name: name.clone(),
            span: self.span(code.expr.site),
            params: Vec::new(),
            frame: self.frame.size(),
            code: code.expr,
            height: code.info.height,
            reads,
            repeatable: !code.info.opaque,
        });
        ExprId(self.program.expressions.len() as u32 - 1)
    }

    /// Returns the value of a definition without parameters if it is constant.
    pub fn constant(mut self, def: DefId, path: &'t Path) -> Option<Value> {
        let code = self.entry(def, path).ok()?;
        self.value_of(code)
    }

    /// Returns the value of code that does not depend on the state.
    fn value_of(&self, code: Code) -> Option<Value> {
        match code.expr.kind {
            Kind::Const(value) => Some(value),
            Kind::Late(..) => {
                let frame = self.frame.size();
                evaluate_constant(self.program, &code.expr, code.info.height, frame)
                    .map(|(value, _)| value)
            }
            _ => None,
        }
    }

    /// Prepares for another entry point.
    fn start_entry(&mut self) {
        self.frame = Frame::new(0, 0);
        self.init = false;
        self.exact = false;
        self.primed = false;
        self.call = None;
        self.first_site = self.program.sites.len();
        // The answers differ between the initial predicate and an action.
        self.known_assigns.clear();
    }

    fn definition(&self, id: DefId) -> &'t tree::Def {
        &self.tree.defs[id.0 as usize]
    }

    /// Returns the body of an operator that is written in TLA+ and is not recursive.
    fn plain_body(&self, id: DefId) -> Option<&'t tree::Expr> {
        let def = self.definition(id);
        match &def.body {
            tree::Body::Expr(body) if !def.recursive => Some(body),
            _ => None,
        }
    }

    /// Checks whether the current code is in an `ENABLED` of an instance. See [`EnabledScope`].
    fn is_in_refinement(&self) -> bool {
        self.enabled
            .as_ref()
            .is_some_and(|scope| scope.instance.is_some())
    }

    fn span(&self, site: Site) -> Span {
        self.program.sites[site.0 as usize].span
    }

    /// Records a source location, together with the inlined call that contains it.
    fn site(&mut self, span: Span) -> Site {
        self.program.sites.push(SiteInfo {
            span,
            call: self.call,
        });
        Site(self.program.sites.len() as u32 - 1)
    }

    /// Creates code, and evaluates it immediately if it is constant.
    fn code(&mut self, kind: Kind, info: Info, span: Span) -> Code {
        let site = self.site(span);
        let mut code = Code {
            expr: Expr { kind, site },
            info,
        };

        if code.info.is_constant() && !code.info.random && !matches!(code.expr.kind, Kind::Const(_))
        {
            self.fold(&mut code);
        }
        code
    }

    /// Replaces constant code by its value.
    #[inline(never)]
    pub(super) fn fold(&mut self, code: &mut Code) {
        let frame = self.frame.size();
        match evaluate_constant(self.program, &code.expr, code.info.height, frame) {
            Some((value, branches)) => {
                code.expr.kind = Kind::Const(value);
                code.info = Info::leaf();
                code.mark(&branches, false);
            }
            // The evaluation failed. The error is reported if the value is ever needed.
            None => code.info.opaque = true,
        }
    }

    fn constant_code(&mut self, value: Value, span: Span) -> Code {
        self.code(Kind::Const(value), Info::leaf(), span)
    }

    /// Creates code that fails with `message`, but only if it is ever evaluated.
    fn fail(&mut self, message: impl Into<Box<str>>, span: Span) -> Code {
        let info = Info {
            opaque: true,
            ..Info::leaf()
        };
        self.code(Kind::Fail(message.into()), info, span)
    }

    /// Compiles something that belongs to an inlined call.
    fn in_inlined_call<T>(
        &mut self,
        name: &Rc<str>,
        span: Span,
        make: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.program.calls.push(InlinedCall {
            name: name.clone(),
            span,
            parent: self.call,
        });

        let outer = self.call.replace(self.program.calls.len() as u32 - 1);
        let result = make(self);
        self.call = outer;
        result
    }

    /// Compiles something whose variables are read with or without a prime.
    fn with_primed<T>(
        &mut self,
        primed: bool,
        make: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let outer = std::mem::replace(&mut self.primed, primed);
        let result = make(self);
        self.primed = outer;
        result
    }

    /// Runs one level of a recursive analysis. Returns `fallback` instead if a long chain of
    /// definitions could overflow the stack.
    fn analyse<T>(&mut self, fallback: T, step: impl FnOnce(&mut Self) -> T) -> T {
        if self.analysis_depth >= MAX_ANALYSIS_DEPTH {
            return fallback;
        }

        self.analysis_depth += 1;
        let result = step(self);
        self.analysis_depth -= 1;
        result
    }

    /// Compiles something that is nested one level deeper.
    fn nested<T>(&mut self, span: Span, make: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.nesting >= MAX_NESTING {
            return Err(Diagnostic::new(
                span,
                format!("expressions nest deeper than {MAX_NESTING} levels"),
            ));
        }

        self.nesting += 1;
        let result = make(self);
        self.nesting -= 1;
        result
    }
}

/// The replacement for a constant or a definition.
#[derive(Clone, Debug)]
pub enum Replacement {
    /// A value, as in `CONSTANT N = 3`.
    Value(Value),
    /// A definition of the root module, as in `CONSTANT Op <- Other`.
    Definition(DefId),
}

/// The uses of a definition that are replaced.
#[derive(Clone, Debug)]
pub enum ReplacementScope {
    /// Only the uses through these instances, as the root module refers to the definition.
    Instances(Vec<InstanceId>),
    /// All unqualified uses: `Op`, but not `I!Op`.
    Plain,
    /// All uses.
    Any,
}

/// The constants, replacements and variables of a spec.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub constants: Map<DeclId, Replacement>,
    pub overrides: Map<DefId, (ReplacementScope, Replacement)>,
    /// The replacements of definitions that only apply to references in one file.
    pub scoped: Vec<(FileId, DefId, Replacement)>,
    /// The indices of the variables.
    pub variables: Map<DeclId, VarId>,
    /// The definitions without parameters whose value never changes.
    pub constant_definitions: Set<DefId>,
    /// The definitions that read no primed variable, unless an argument does.
    pub unprimed_definitions: Set<DefId>,
}
