//! Resolves labels and the names of subexpressions, such as `Inv!2`.

use std::rc::Rc;

use super::call::{Target, arities, invalid_operator};
use super::instance::as_argument;
use super::part::Piece;
use super::tree::{
    Arg, Body, Callee, Entity, Expr, ExprKind, Label, Lambda, LocalId, Operator, Param, Part,
    Selector, SelectorKind,
};
use super::{INVALID, Resolver};
use crate::ast::{self, Ident, OpName};
use crate::diagnostic::Diagnostic;
use crate::source::Span;

/// A selector as written.
struct WrittenSelector<'a> {
    name: &'a Ident,
    args: &'a [ast::Expr],
}

/// A resolved selector, with the arities of the names that it binds.
struct CheckedSelector<'a> {
    written: WrittenSelector<'a>,
    kind: SelectorKind,
    params: Vec<usize>,
}

/// A definition and the selectors that follow it.
struct Selection<'a> {
    first: WrittenSelector<'a>,
    target: Target,
    steps: Vec<CheckedSelector<'a>>,
}

impl Resolver {
    /// Returns the index of the definition in a qualified name such as `I!Inv!2`, or `None` if the
    /// name has no selector.
    pub(super) fn selected_definition(&self, op: &OpName) -> Option<usize> {
        let ((first, _), rest) = op.path.split_first()?;
        let later_names = rest.iter().map(|(name, _)| name).chain([&op.name]);

        let mut entity = self.scopes.get(&first.name)?;
        // `entity` is the meaning of the name at index `at`, and `next` is the name after it.
        for (at, next) in later_names.enumerate() {
            match entity {
                Entity::Instance(instance, _) => {
                    let module = self.out.instance(*instance).module;
                    entity = self.module(module).exported(&next.name)?;
                }
                Entity::Def(..) => return Some(at),
                _ => return None,
            }
        }
        None
    }

    /// Resolves a subexpression. The definition is at index `at` in the qualified name, and `last`
    /// holds the final component's arguments.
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
            return INVALID;
        };
        let Some(args) = self.args(first.name, first.args, &target.params, span) else {
            return INVALID;
        };

        if let Some(step) = steps.iter().find(|step| &*step.written.name.name == "@") {
            let message = "`!@` is an operator, which is only allowed as an argument";
            let note = "to apply it, write `Op!(a)`";
            self.report(Diagnostic::new(step.written.name.span, message).note(note));
            return INVALID;
        }

        let mut selectors = Vec::new();
        for step in steps {
            let WrittenSelector { name, args } = step.written;
            let Some(args) = self.args(name, args, &step.params, name.span) else {
                return INVALID;
            };
            selectors.push(Selector {
                kind: step.kind,
                args,
                span: name.span,
            });
        }

        // `Op!:` is the whole definition.
        if selectors.is_empty() {
            return ExprKind::Call(target.callee, args);
        }
        ExprKind::Part(Box::new(Part {
            callee: target.callee,
            args,
            steps: selectors,
        }))
    }

    /// Resolves a subexpression that is passed as an operator. It takes both the definition's and
    /// the selectors' parameters.
    pub(super) fn part_operator(
        &mut self,
        op: &OpName,
        at: usize,
        arity: usize,
        span: Span,
    ) -> Operator {
        let error = invalid_operator(span);
        let Some(Selection {
            first,
            target,
            steps,
        }) = self.selection(op, at, &[])
        else {
            return error;
        };

        let names: Vec<_> = steps
            .iter()
            .map(|step| &step.written)
            .chain([&first])
            .collect();
        if let Some(given) = names.iter().find(|name| !name.args.is_empty()) {
            let message = format!(
                "`{}` is part of an operator name here and takes no arguments",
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

        // The operator is a LAMBDA that passes its parameters on to the subexpression.
        let mut params = Vec::new();
        let args = self.part_params(&target.params, &mut params, span);
        let mut selectors = Vec::new();
        for step in steps {
            selectors.push(Selector {
                kind: step.kind,
                args: self.part_params(&step.params, &mut params, span),
                span: step.written.name.span,
            });
        }

        let kind = ExprKind::Part(Box::new(Part {
            callee: target.callee,
            args,
            steps: selectors,
        }));
        Operator::Lambda(Rc::new(Lambda {
            params,
            body: Expr::new(kind, span),
            span,
        }))
    }

    /// Creates parameters, and arguments that pass them on.
    fn part_params(&mut self, arities: &[usize], params: &mut Vec<Param>, span: Span) -> Vec<Arg> {
        let name = Ident {
            name: Rc::from("parameter"),
            span,
        };

        let mut args = Vec::new();
        for &arity in arities {
            let local = self.new_local(&name, arity);
            params.push(Param { local, arity });
            args.push(as_argument(Callee::Local(local), arity, span));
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
        let (name, args) = &op.path[at];
        let target = self.target(&OpName {
            path: op.path[..at].to_vec(),
            name: name.clone(),
        })?;

        let mut steps = Vec::new();
        for (name, args) in &op.path[at + 1..] {
            steps.push(WrittenSelector { name, args });
        }
        steps.push(WrittenSelector {
            name: &op.name,
            args: last,
        });

        match self.check_selectors(&target.callee, name, steps) {
            Ok(steps) => Some(Selection {
                first: WrittenSelector { name, args },
                target,
                steps,
            }),
            Err(error) => {
                self.report(error);
                None
            }
        }
    }

    /// Applies the selectors to a definition.
    fn check_selectors<'a>(
        &self,
        callee: &Callee,
        name: &Ident,
        steps: Vec<WrittenSelector<'a>>,
    ) -> Result<Vec<CheckedSelector<'a>>, Diagnostic> {
        let mut selected = None;
        let mut after_name = true;
        let mut checked = Vec::new();

        for written in steps {
            let span = written.name.span;
            let Some(kind) = selector_kind(written.name, after_name) else {
                // `!:` selects the whole definition, so it needs no step.
                continue;
            };

            let piece = match selected {
                Some(piece) => piece,
                None => Piece::Whole(self.body_of(callee, &name.name, span)?),
            };
            let found = piece.select(&kind).map_err(|error| {
                Diagnostic::new(span, error.to_string()).label(piece.expr().span, "of this")
            })?;

            selected = Some(found.piece);
            after_name = matches!(kind, SelectorKind::Label(_) | SelectorKind::Operator(_));
            checked.push(CheckedSelector {
                written,
                kind,
                params: arities(&found.params),
            });
        }

        if let Some(Piece::Case(..)) = selected {
            let last = checked.last().expect("a selector led to the case");
            let message =
                "a case has two parts: select its guard as number 1, or its value as number 2";
            return Err(Diagnostic::new(last.written.name.span, message));
        }
        Ok(checked)
    }

    /// Returns the body of the definition that the selector at `span` applies to.
    fn body_of(&self, callee: &Callee, name: &str, span: Span) -> Result<&Expr, Diagnostic> {
        let Callee::Def(id, _) = callee else {
            unreachable!("selectors only follow a definition");
        };

        let message = match &self.out.def(*id).body {
            Body::Expr(body) | Body::Function(_, body) => return Ok(body),
            Body::Missing => {
                format!("a subexpression of `{name}` is selected before its definition")
            }
            Body::Native => {
                format!("`{name}` has no subexpressions, because it is not defined in TLA+")
            }
        };
        Err(Diagnostic::new(span, message))
    }
}

/// Returns the kind of a selector. After a name, a name refers to a label. Otherwise it refers to
/// an operator of a `LET`.
fn selector_kind(step: &Ident, after_name: bool) -> Option<SelectorKind> {
    match &*step.name {
        ":" => None,
        "<<" => Some(SelectorKind::Number(1)),
        ">>" => Some(SelectorKind::Number(2)),
        "()" | "@" => Some(SelectorKind::Body),
        text => match text.parse() {
            Ok(number) => Some(SelectorKind::Number(number)),
            Err(_) if after_name => Some(SelectorKind::Label(step.name.clone())),
            Err(_) => Some(SelectorKind::Operator(step.name.clone())),
        },
    }
}

impl Resolver {
    /// Resolves a definition or a labelled expression. Labels inside do not depend on the names
    /// bound outside.
    pub(super) fn in_new_label_scope<T>(&mut self, inside: impl FnOnce(&mut Resolver) -> T) -> T {
        let around = std::mem::take(&mut self.bound);
        let result = inside(self);
        self.bound = around;
        result
    }

    /// Resolves an expression in the scope of bound names.
    pub(super) fn with_bound_names<T>(
        &mut self,
        locals: Vec<LocalId>,
        inside: impl FnOnce(&mut Resolver) -> T,
    ) -> T {
        let before = self.bound.len();
        self.bound.extend(locals);
        let result = inside(self);
        self.bound.truncate(before);
        result
    }

    /// Resolves `name(params) :: body`.
    pub(super) fn labelled(&mut self, name: &Ident, params: &[Ident], body: &ast::Expr) -> Expr {
        let locals = params
            .iter()
            .filter_map(|param| self.label_param(name, param))
            .collect();

        let mut bound = self.bound.iter().map(|id| self.out.local(*id));
        let missing = bound.find(|local| !params.iter().any(|param| param.name == local.name));
        if let Some(local) = missing {
            let message = format!(
                "the label `{}` needs the parameter `{}`",
                name.name, local.name
            );
            let note = "the parameters of a label are all names that are bound around it: \
                        `lab(x, y) :: e`";
            let error = Diagnostic::new(name.span, message).label(local.span, "bound here");
            self.report(error.note(note));
        }

        let label = Rc::new(Label {
            name: name.name.clone(),
            params: locals,
        });
        let mut labelled = self.in_new_label_scope(|resolver| resolver.expr(body));
        if labelled.label.is_some() {
            // An expression has at most one label, so the outer label gets an expression of its
            // own.
            let span = labelled.span;
            labelled = Expr::new(ExprKind::Let(Vec::new(), labelled), span);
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
