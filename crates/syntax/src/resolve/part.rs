//! Subexpressions of definitions, such as `Inv!2`, and the labels that they may refer to.

use std::rc::Rc;

use super::Resolver;
use super::expr::Target;
use super::tree::{
    Arg, Binder, Body, Builtin, Callee, Entity, Expr, ExprKind, Label, Lambda, LetDef, LocalId,
    Operator, Param, Part, Resolved, Selector, SelectorKind,
};
use crate::ast::{self, Ident, OpName};
use crate::diagnostic::{Diagnostic, nearest};
use crate::source::Span;

/// A definition, or a part of it that a selector leads to.
#[derive(Clone, Copy, Debug)]
pub enum Piece<'e> {
    /// The whole definition, which may have a label.
    Whole(&'e Expr),
    /// An expression inside of the definition.
    Expr(&'e Expr),
    /// The first two or more operands of a chain. `a /\ b /\ c` means `(a /\ b) /\ c`, so its first operand is
    /// `a /\ b`.
    Chain(&'e Expr, &'e [Expr]),
    /// A case of a `CASE`: the expression, the guard (`None` for `OTHER`) and the value.
    Case(&'e Expr, Option<&'e Expr>, &'e Expr),
}

/// The result of one selector.
#[derive(Debug)]
pub struct Found<'e> {
    /// The selected part.
    pub piece: Piece<'e>,
    /// The definitions of each `LET` that the selector enters, outermost first.
    pub lets: Vec<&'e [LetDef]>,
    /// The names that are bound between the two expressions.
    pub params: Vec<Param>,
}

impl<'e> Piece<'e> {
    /// Returns the expression that this part is or belongs to.
    pub fn expr(self) -> &'e Expr {
        match self {
            Piece::Whole(expr)
            | Piece::Expr(expr)
            | Piece::Chain(expr, _)
            | Piece::Case(expr, ..) => expr,
        }
    }

    /// Applies a selector.
    ///
    /// # Errors
    ///
    /// Explains why the selector does not match.
    pub fn select(self, kind: &SelectorKind) -> Result<Found<'e>, String> {
        match (self.within_labels(kind), kind) {
            (Piece::Chain(whole, parts), SelectorKind::Number(number)) => {
                Ok(only(chained(whole, parts, *number)?))
            }
            (Piece::Case(_, guard, value), SelectorKind::Number(number)) => match (number, guard) {
                (1, Some(guard)) => Ok(only(Piece::Expr(guard))),
                (2, _) => Ok(only(Piece::Expr(value))),
                (1, None) => Err("OTHER cannot be selected; its value is number 2".to_owned()),
                _ => Err("a case has two parts, its guard and its value".to_owned()),
            },
            (Piece::Whole(expr) | Piece::Expr(expr), SelectorKind::Number(number)) => {
                numbered(expr, *number)
            }
            (Piece::Whole(expr) | Piece::Expr(expr), SelectorKind::Body) => body(expr),
            (Piece::Whole(expr) | Piece::Expr(expr), SelectorKind::Operator(name)) => {
                operator(expr, name)
            }
            (_, SelectorKind::Label(name)) => {
                self.labelled(name).ok_or_else(|| self.no_label(name))
            }
            (Piece::Chain(..) | Piece::Case(..), SelectorKind::Body) => Err(NO_BODY.to_owned()),
            (Piece::Chain(..) | Piece::Case(..), SelectorKind::Operator(_)) => {
                Err(NO_LET.to_owned())
            }
        }
    }

    /// Skips the `LET` without definitions that separates two labels of the same expression.
    fn within_labels(self, kind: &SelectorKind) -> Piece<'e> {
        match (self, kind) {
            (_, SelectorKind::Label(_)) => self,
            (Piece::Whole(expr) | Piece::Expr(expr), _) => {
                let mut expr = expr;
                while let ExprKind::Let(defs, body) = &*expr.kind
                    && defs.is_empty()
                {
                    expr = body;
                }
                Piece::Expr(expr)
            }
            _ => self,
        }
    }

    fn labelled(self, name: &str) -> Option<Found<'e>> {
        let mut lets = Vec::new();
        let found = match self {
            Piece::Whole(expr) => find(expr, name, &mut lets)?,
            piece => inside(
                piece.expr(),
                &mut |part, lets| find(part, name, lets),
                &mut lets,
            )?,
        };
        let params = found.label.iter().flat_map(|label| &label.params);
        let params = params
            .map(|local| Param {
                local: *local,
                arity: 0,
            })
            .collect();
        Some(Found {
            piece: Piece::Expr(found),
            lets,
            params,
        })
    }

    fn no_label(self, name: &str) -> String {
        let (mut known, mut lets) = (Vec::new(), Vec::new());
        let mut collect = |part: &'e Expr, _: &mut Vec<&'e [LetDef]>| {
            collect_labels(part, &mut known);
            None
        };
        match self {
            Piece::Whole(expr) => drop(collect(expr, &mut lets)),
            piece => drop(inside(piece.expr(), &mut collect, &mut lets)),
        }
        let near = nearest(name, known.iter().copied());
        let near = near
            .map(|near| format!("; did you mean `{near}`?"))
            .unwrap_or_default();
        format!("there is no label `{name}` here{near}")
    }
}

const NO_BODY: &str =
    "arguments select the body of an expression that binds names, but this expression binds none";
const NO_LET: &str = "a name selects an operator of a LET here, but this is not a LET";

fn only(piece: Piece) -> Found {
    Found {
        piece,
        lets: Vec::new(),
        params: Vec::new(),
    }
}

/// Finds a labelled subexpression. Parts with another label are not searched.
fn find<'e>(expr: &'e Expr, name: &str, lets: &mut Vec<&'e [LetDef]>) -> Option<&'e Expr> {
    match &expr.label {
        Some(label) => (*label.name == *name).then_some(expr),
        None => inside(expr, &mut |part, lets| find(part, name, lets), lets),
    }
}

/// Searches an expression.
type Finder<'f, 'e> = &'f mut dyn FnMut(&'e Expr, &mut Vec<&'e [LetDef]>) -> Option<&'e Expr>;

/// Searches the direct parts of an expression, and returns the first result.
fn inside<'e>(
    expr: &'e Expr,
    find: Finder<'_, 'e>,
    lets: &mut Vec<&'e [LetDef]>,
) -> Option<&'e Expr> {
    let within = if let ExprKind::Let(defs, _) = &*expr.kind {
        Some(defs.as_slice())
    } else {
        None
    };
    lets.extend(within);
    let mut found = None;
    let mut visit = |part: &'e Expr| {
        if found.is_none() {
            found = find(part, lets);
        }
    };
    expr.children(&mut visit);
    expr.lambdas(&mut visit);
    if found.is_none() && within.is_some() {
        lets.pop();
    }
    found
}

fn collect_labels<'e>(expr: &'e Expr, known: &mut Vec<&'e str>) {
    match &expr.label {
        Some(label) => known.push(&label.name),
        None => {
            expr.children(&mut |part| collect_labels(part, known));
            expr.lambdas(&mut |part| collect_labels(part, known));
        }
    }
}

/// Returns an operand of a chain of conjuncts or disjuncts, which associates to the left.
fn chained<'e>(whole: &'e Expr, parts: &'e [Expr], number: usize) -> Result<Piece<'e>, String> {
    let error = || {
        format!(
            "there is no part {number} here; a chain `a /\\ b /\\ c` groups to the left and has 2"
        )
    };
    let (last, first) = parts.split_last().ok_or_else(error)?;
    match (number, first) {
        (1, [only]) => Ok(Piece::Expr(only)),
        (1, _) => Ok(Piece::Chain(whole, first)),
        (2, _) => Ok(Piece::Expr(last)),
        _ => Err(error()),
    }
}

/// Applies the selector of a number. In expressions that bind names, numbers select the sets. In others, they select
/// the operands.
fn numbered(expr: &Expr, number: usize) -> Result<Found<'_>, String> {
    let parts: Vec<&Expr> = match &*expr.kind {
        // A chain without bullets starts where its first operand starts.
        ExprKind::And(parts) | ExprKind::Or(parts)
            if parts
                .first()
                .is_some_and(|first| first.span.start == expr.span.start) =>
        {
            return Ok(only(chained(expr, parts, number)?));
        }
        ExprKind::Let(defs, body) => {
            return match number {
                1 => Ok(Found {
                    piece: Piece::Expr(body),
                    lets: vec![defs],
                    params: Vec::new(),
                }),
                _ => Err("a LET has one part, its body, which is number 1".to_owned()),
            };
        }
        ExprKind::Case(arms, other) => {
            let mut cases = arms
                .iter()
                .map(|(guard, value)| Piece::Case(expr, Some(guard), value));
            let other = other
                .as_ref()
                .filter(|_| number == arms.len() + 1)
                .map(|value| Piece::Case(expr, None, value));
            let case = number.checked_sub(1).and_then(|at| cases.nth(at)).or(other);
            return case
                .map(only)
                .ok_or_else(|| format!("there is no case {number} here"));
        }
        ExprKind::Except(base, _) => vec![base],
        ExprKind::Quantifier(_, binders, _)
        | ExprKind::SetMap(binders, _)
        | ExprKind::Function(binders, _) => {
            // `x, y \in S` was resolved to two binders with the same set.
            let mut sets: Vec<&Expr> = binders
                .iter()
                .filter_map(|binder| binder.set.as_ref())
                .collect();
            sets.dedup_by_key(|set| set.span);
            sets
        }
        ExprKind::Choose(binder, _) | ExprKind::SetFilter(binder, _) => binder.set.iter().collect(),
        _ => {
            let mut parts = Vec::new();
            expr.children(&mut |part| parts.push(part));
            parts
        }
    };
    let part = number.checked_sub(1).and_then(|at| parts.get(at));
    part.map(|part| only(Piece::Expr(part)))
        .ok_or_else(|| format!("there is no part {number} here; there are {}", parts.len()))
}

/// Returns the body of an expression that binds names.
fn body(expr: &Expr) -> Result<Found<'_>, String> {
    let (binders, body): (&[Binder], &Expr) = match &*expr.kind {
        ExprKind::Quantifier(_, binders, body)
        | ExprKind::SetMap(binders, body)
        | ExprKind::Function(binders, body) => (binders, body),
        ExprKind::Choose(binder, body) | ExprKind::SetFilter(binder, body) => {
            (std::slice::from_ref(binder), body)
        }
        _ => return Err(NO_BODY.to_owned()),
    };
    let params = binders
        .iter()
        .flat_map(Binder::locals)
        .map(|local| Param {
            local: *local,
            arity: 0,
        })
        .collect();
    Ok(Found {
        piece: Piece::Expr(body),
        lets: Vec::new(),
        params,
    })
}

/// Returns the body of an operator of a `LET`.
fn operator<'e>(expr: &'e Expr, name: &str) -> Result<Found<'e>, String> {
    let ExprKind::Let(defs, _) = &*expr.kind else {
        return Err(NO_LET.to_owned());
    };
    let named = defs.iter().find_map(|def| match def {
        LetDef::Operator {
            lambda,
            name: known,
            ..
        }
        | LetDef::Function {
            function: lambda,
            name: known,
            ..
        } => (**known == *name).then_some(lambda),
        LetDef::Instance(_) => None,
    });
    let lambda = named.ok_or_else(|| format!("this LET defines no `{name}`"))?;
    Ok(Found {
        piece: Piece::Whole(&lambda.body),
        lets: vec![defs],
        params: lambda.params.clone(),
    })
}

impl Part {
    /// Returns the selected subexpression.
    pub fn target<'t>(&self, tree: &'t Resolved) -> Option<Piece<'t>> {
        let Callee::Def(id, _) = &self.callee else {
            return None;
        };
        let (Body::Expr(body) | Body::Function(_, body)) = &tree.defs.get(id.0 as usize)?.body
        else {
            return None;
        };
        self.steps
            .iter()
            .try_fold(Piece::Whole(body), |piece, step| {
                Some(piece.select(&step.kind).ok()?.piece)
            })
    }
}

/// A selector as written.
struct Written<'a> {
    name: &'a Ident,
    args: &'a [ast::Expr],
}

/// A resolved selector, with the arities of the names that it binds.
struct Known<'a> {
    written: Written<'a>,
    kind: SelectorKind,
    params: Vec<usize>,
}

/// A definition and the selectors that follow it.
struct Selection<'a> {
    first: Written<'a>,
    target: Target,
    steps: Vec<Known<'a>>,
}

impl Resolver {
    /// Returns the index of the definition in a qualified name such as `I!Inv!2`, or `None` if the name has no
    /// selector.
    pub(super) fn selects(&self, op: &OpName) -> Option<usize> {
        let (first, _) = op.path.first()?;
        let mut entity = self.scopes.get(&first.name)?;
        for (at, next) in op
            .path
            .iter()
            .map(|(name, _)| name)
            .skip(1)
            .chain([&op.name])
            .enumerate()
        {
            match entity {
                Entity::Instance(instance, _) => {
                    let module = self.out.instances.get(instance.0 as usize)?.module;
                    entity = self.module(module)?.exported(&next.name)?;
                }
                Entity::Def(..) => return Some(at),
                _ => return None,
            }
        }
        None
    }

    /// Resolves a subexpression. The definition is at index `at` of the qualified name, and `last` are the arguments
    /// of its last name.
    pub(super) fn part(
        &mut self,
        op: &OpName,
        at: usize,
        last: &[ast::Expr],
        span: Span,
    ) -> ExprKind {
        let Some(Selection {
            first,
            target,
            steps,
        }) = self.selection(op, at, last)
        else {
            return ExprKind::Bool(false);
        };
        let Some(args) = self.selected_args(&first, &target.params, span) else {
            return ExprKind::Bool(false);
        };
        if let Some(step) = steps.iter().find(|step| &*step.written.name.name == "@") {
            let message = "`!@` is an operator, which is only allowed as an argument";
            let note = "to apply it, write `Op!(a)`";
            self.report(Diagnostic::new(step.written.name.span, message).note(note));
            return ExprKind::Bool(false);
        }
        let mut selectors = Vec::new();
        for Known {
            written,
            kind,
            params,
        } in steps
        {
            let Some(args) = self.selected_args(&written, &params, written.name.span) else {
                return ExprKind::Bool(false);
            };
            selectors.push(Selector {
                kind,
                args,
                span: written.name.span,
            });
        }
        if selectors.is_empty() {
            return ExprKind::Call(target.callee, args);
        }
        ExprKind::Part(Box::new(Part {
            callee: target.callee,
            args,
            steps: selectors,
        }))
    }

    fn selected_args(&mut self, step: &Written, params: &[usize], span: Span) -> Option<Vec<Arg>> {
        if step.args.len() != params.len() {
            self.wrong_count(step.name, params.len(), step.args.len(), span);
            return None;
        }
        Some(
            step.args
                .iter()
                .zip(params)
                .map(|(arg, arity)| self.arg(arg, *arity))
                .collect(),
        )
    }

    /// Resolves a subexpression that is passed as an operator. Its parameters are those of the definition and of the
    /// selectors.
    pub(super) fn part_operator(
        &mut self,
        op: &OpName,
        at: usize,
        arity: usize,
        span: Span,
    ) -> Operator {
        let error = Operator::Named(Callee::Builtin(Builtin::And), span);
        let Some(Selection {
            first,
            target,
            steps,
        }) = self.selection(op, at, &[])
        else {
            return error;
        };
        if let Some(given) = steps
            .iter()
            .map(|step| &step.written)
            .chain([&first])
            .find(|step| !step.args.is_empty())
        {
            let message = format!(
                "`{}` is part of the name of an operator here and takes no arguments",
                given.name.name
            );
            self.report(Diagnostic::new(given.name.span, message));
            return error;
        }
        let count = target.params.len() + steps.iter().map(|step| step.params.len()).sum::<usize>();
        if count != arity {
            let message = format!(
                "expected an operator with {arity} parameters; this subexpression has {count}"
            );
            self.report(Diagnostic::new(span, message));
            return error;
        }
        let mut params = Vec::new();
        let args = self.part_params(&target.params, &mut params, span);
        let mut selectors = Vec::new();
        for Known {
            written,
            kind,
            params: arities,
        } in steps
        {
            let args = self.part_params(&arities, &mut params, span);
            selectors.push(Selector {
                kind,
                args,
                span: written.name.span,
            });
        }
        let kind = ExprKind::Part(Box::new(Part {
            callee: target.callee,
            args,
            steps: selectors,
        }));
        Operator::Lambda(Rc::new(Lambda {
            params,
            body: Expr {
                kind: Box::new(kind),
                span,
                label: None,
            },
            span,
        }))
    }

    /// Creates parameters, and arguments that pass them on.
    fn part_params(&mut self, arities: &[usize], params: &mut Vec<Param>, span: Span) -> Vec<Arg> {
        let mut args = Vec::new();
        for arity in arities {
            let name = Ident {
                name: Rc::from("parameter"),
                span,
            };
            let local: LocalId = self.local(&name, *arity);
            params.push(Param {
                local,
                arity: *arity,
            });
            args.push(match arity {
                0 => Arg::Value(Expr {
                    kind: Box::new(ExprKind::Local(local)),
                    span,
                    label: None,
                }),
                _ => Arg::Operator(Operator::Named(Callee::Local(local), span)),
            });
        }
        args
    }

    /// Resolves the selectors of a qualified name, and reports errors.
    fn selection<'a>(
        &mut self,
        op: &'a OpName,
        at: usize,
        last: &'a [ast::Expr],
    ) -> Option<Selection<'a>> {
        let (before, after) = (op.path.get(..at)?, op.path.get(at..)?);
        let ((name, args), rest) = after.split_first()?;
        let target = self.target(&OpName {
            path: before.to_vec(),
            name: name.clone(),
        })?;
        let steps = rest
            .iter()
            .map(|(name, args)| (name, args.as_slice()))
            .chain([(&op.name, last)]);
        let steps = steps.map(|(name, args)| Written { name, args });
        match self.walk(&target.callee, name, steps) {
            Ok(steps) => Some(Selection {
                first: Written { name, args },
                target,
                steps,
            }),
            Err(error) => {
                self.report(*error);
                None
            }
        }
    }

    /// Applies the selectors to a definition.
    fn walk<'a>(
        &self,
        callee: &Callee,
        name: &Ident,
        steps: impl Iterator<Item = Written<'a>>,
    ) -> Result<Vec<Known<'a>>, Box<Diagnostic>> {
        let def = if let Callee::Def(id, _) = callee {
            self.out.defs.get(id.0 as usize)
        } else {
            None
        };
        let (mut piece, mut named) = (
            match def.map(|def| &def.body) {
                Some(Body::Expr(body) | Body::Function(_, body)) => Ok(Piece::Whole(body)),
                Some(Body::Missing) => Err(format!(
                    "a subexpression of `{}` is selected before its definition",
                    name.name
                )),
                _ => Err(format!(
                    "`{}` has no subexpressions, because it is not defined in TLA+",
                    name.name
                )),
            },
            true,
        );
        let mut known = Vec::new();
        for written in steps {
            let Some(kind) = selector_kind(written.name, named) else {
                continue;
            };
            let here = match piece {
                Ok(here) => here,
                Err(message) => return Err(Box::new(Diagnostic::new(written.name.span, message))),
            };
            let found = here.select(&kind).map_err(|message| {
                Box::new(
                    Diagnostic::new(written.name.span, message).label(here.expr().span, "of this"),
                )
            })?;
            let params = found.params.iter().map(|param| param.arity).collect();
            piece = Ok(found.piece);
            named = matches!(kind, SelectorKind::Label(_) | SelectorKind::Operator(_));
            known.push(Known {
                written,
                kind,
                params,
            });
        }
        match piece {
            Ok(Piece::Case(..)) => {
                let message =
                    "a case has two parts: select its guard as number 1, or its value as number 2";
                let at = known
                    .last()
                    .map_or(name.span, |step| step.written.name.span);
                Err(Box::new(Diagnostic::new(at, message)))
            }
            _ => Ok(known),
        }
    }
}

/// Returns the kind of a selector. After a name, a name refers to a label. Otherwise it refers to an operator of a
/// `LET`.
fn selector_kind(step: &Ident, named: bool) -> Option<SelectorKind> {
    match &*step.name {
        ":" => None,
        "<<" => Some(SelectorKind::Number(1)),
        ">>" => Some(SelectorKind::Number(2)),
        "()" | "@" => Some(SelectorKind::Body),
        text => match text.parse() {
            Ok(number) => Some(SelectorKind::Number(number)),
            Err(_) if named => Some(SelectorKind::Label(step.name.clone())),
            Err(_) => Some(SelectorKind::Operator(step.name.clone())),
        },
    }
}

/// The names that are bound between here and the enclosing definition or label.
pub(super) type Bound = Vec<LocalId>;

impl Resolver {
    /// Resolves a definition or a labelled expression. Labels inside do not depend on the names bound outside.
    pub(super) fn labels_within<T>(&mut self, inside: impl FnOnce(&mut Resolver) -> T) -> T {
        let around = std::mem::take(&mut self.bound);
        let made = inside(self);
        self.bound = around;
        made
    }

    /// Resolves an expression in the scope of bound names.
    pub(super) fn labels_see<T>(
        &mut self,
        locals: Vec<LocalId>,
        inside: impl FnOnce(&mut Resolver) -> T,
    ) -> T {
        let before = self.bound.len();
        self.bound.extend(locals);
        let made = inside(self);
        self.bound.truncate(before);
        made
    }

    pub(super) fn labelled(&mut self, name: &Ident, params: &[Ident], body: &ast::Expr) -> Expr {
        let locals = params
            .iter()
            .filter_map(|param| self.label_param(name, param))
            .collect();
        let missing = self.bound.iter().find(|local| {
            let text = self
                .out
                .locals
                .get(local.0 as usize)
                .map(|local| &local.name);
            !params.iter().any(|param| Some(&param.name) == text)
        });
        if let Some(local) = missing.and_then(|local| self.out.locals.get(local.0 as usize)) {
            let message = format!(
                "the label `{}` needs the parameter `{}`",
                name.name, local.name
            );
            let note = "the parameters of a label are all names that are bound around it: `lab(x, y) :: e`";
            let error = Diagnostic::new(name.span, message).label(local.span, "bound here");
            self.report(error.note(note));
        }
        let label = Rc::new(Label {
            name: name.name.clone(),
            params: locals,
        });
        let mut labelled = self.labels_within(|resolver| resolver.expr(body));
        if labelled.label.is_some() {
            // An expression has at most one label, so the outer label gets an expression of its own.
            let span = labelled.span;
            labelled = Expr {
                kind: Box::new(ExprKind::Let(Vec::new(), labelled)),
                span,
                label: None,
            };
        }
        labelled.label = Some(label);
        labelled
    }

    /// Returns the bound name that is a parameter of a label.
    fn label_param(&mut self, label: &Ident, param: &Ident) -> Option<LocalId> {
        match self.scopes.get(&param.name) {
            Some(Entity::Local(local)) if self.bound.contains(local) => Some(*local),
            _ => {
                let message = format!(
                    "`{}` cannot be a parameter of the label `{}`",
                    param.name, label.name
                );
                let note = "the parameters of a label are the names that are bound around it";
                self.report(Diagnostic::new(param.span, message).note(note));
                None
            }
        }
    }
}
