//! Resolves the definitions of operators and functions, in modules and in `LET`.

use std::rc::Rc;

use super::Resolver;
use super::tree::{
    Body, Def, DefId, Entity, Expr, ExprKind, Lambda, LetDef, LocalId, ModuleId, Param,
};
use crate::ast::{self, FunctionDef, Ident, OpDecl, OpDef, Unit};
use crate::diagnostic::Diagnostic;
use crate::source::Span;

impl Resolver {
    /// Adds a definition to the current module.
    pub(super) fn add_def(&mut self, name: &Ident, params: Vec<Param>, body: Body, local: bool) {
        let id = DefId(self.out.defs.len() as u32);
        let module = self.current_module();
        self.out.defs.push(Def {
            name: name.name.clone(),
            params,
            // Only a `RECURSIVE` declaration adds a definition without a body.
            recursive: matches!(body, Body::Missing),
            body,
            span: name.span,
            closed: false,
            module: module.id,
            standard: module.standard,
        });

        self.define(name, Entity::Def(id, Rc::from([])), local);
    }

    /// Declares `RECURSIVE F(_)`.
    pub(super) fn recursive(&mut self, decl: &OpDecl) {
        let params = vec![Param::unnamed(0); decl.arity];
        self.add_def(&decl.name, params, Body::Missing, false);
    }

    /// Returns the operator of this name if it was declared by `RECURSIVE` but is not defined yet.
    fn pending_recursive(&self, name: &str) -> Option<DefId> {
        let Some(Entity::Def(id, path)) = self.scopes.get(name) else {
            return None;
        };

        let def = self.out.def(*id);
        let missing = path.is_empty()
            && matches!(def.body, Body::Missing)
            && def.module == self.current_module().id;
        missing.then_some(*id)
    }

    /// Reports the operators of a module that are declared by `RECURSIVE` but not defined.
    pub(super) fn check_recursive(&mut self, module: ModuleId) {
        for def in &self.out.defs {
            if def.module == module && matches!(def.body, Body::Missing) {
                self.diagnostics.push(never_defined(&def.name, def.span));
            }
        }
    }

    /// Resolves `Op(a) == body`.
    pub(super) fn operator(&mut self, def: &OpDef) {
        if let Some(id) = self.pending_recursive(&def.name.name) {
            self.recursive_operator(id, def);
            return;
        }

        let Lambda { params, body, .. } = self.operator_body(def);
        let body = if self.is_native(&def.name.name) {
            Body::Native
        } else {
            Body::Expr(body)
        };
        self.add_def(&def.name, params, body, def.local);
    }

    /// Resolves the definition of an operator that was declared by `RECURSIVE`.
    fn recursive_operator(&mut self, id: DefId, def: &OpDef) {
        let declared = self.out.def(id);
        self.check_arity(&def.name, &def.params, declared.params.len(), declared.span);

        // Recursive calls need the parameter arities, which the declaration does not give.
        let params = def.params.iter().map(|param| Param::unnamed(param.arity));
        self.out.def_mut(id).params = params.collect();
        let Lambda { params, body, .. } = self.operator_body(def);

        let resolved = self.out.def_mut(id);
        resolved.params = params;
        resolved.body = Body::Expr(body);
        resolved.span = def.name.span;

        let entity = Entity::Def(id, Rc::from([]));
        self.export(def.name.name.clone(), entity, def.local);
    }

    /// Resolves the parameters and the body of an operator.
    fn operator_body(&mut self, def: &OpDef) -> Lambda {
        self.scopes.push();
        let params = self.bind_params(&def.params);
        let body = self.in_new_label_scope(|resolver| resolver.expr(&def.body));
        self.scopes.pop();

        Lambda {
            params,
            body,
            span: def.span,
        }
    }

    /// Returns true if the evaluator implements this operator of the current module.
    fn is_native(&self, operator: &str) -> bool {
        let module = self.current_module();
        let name = &*self.out.modules[module.id.0 as usize];
        let Some(natives) = self.natives.get(name) else {
            return false;
        };

        // A user module can share its name with a standard module.
        module.standard && natives.iter().any(|native| native.name == operator)
    }

    /// Compares the parameters of a definition with the arity in its `RECURSIVE` declaration.
    fn check_arity(&mut self, name: &Ident, params: &[OpDecl], arity: usize, declaration: Span) {
        if params.len() == arity {
            return;
        }

        let message = format!(
            "`{}` is declared with {arity} parameters but defined with {}",
            name.name,
            params.len()
        );
        let place = params.first().map_or(name.span, |param| param.name.span);
        self.report(Diagnostic::new(place, message).label(declaration, "declared here"));
    }

    /// Resolves `f[x \in S] == body`.
    pub(super) fn function(&mut self, def: &FunctionDef) {
        let (local, function) = self.function_body(def);
        // The function is recursive if its body has used its name.
        let body = if self.used.contains(&local) {
            Body::Function(local, function)
        } else {
            Body::Expr(function)
        };

        if let Some(id) = self.pending_recursive(&def.name.name) {
            let declared = self.out.def(id);
            self.check_arity(&def.name, &[], declared.params.len(), declared.span);
            self.out.def_mut(id).body = body;
        } else {
            self.add_def(&def.name, Vec::new(), body, def.local);
        }
    }

    /// Resolves a function. Also returns the bound name that refers to it in its own body.
    fn function_body(&mut self, def: &FunctionDef) -> (LocalId, Expr) {
        self.scopes.push();
        let local = self.new_local(&def.name, 0);
        self.scopes
            .insert(def.name.name.clone(), Entity::Local(local));

        let kind = self.in_new_label_scope(|resolver| {
            resolver.bounded(&def.bounds, |resolver, binders| {
                let body = resolver.expr(&def.body);
                ExprKind::Function(binders, body)
            })
        });
        self.scopes.pop();

        (local, Expr::new(kind, def.span))
    }

    /// Resolves `LET definitions IN body`.
    pub(super) fn let_in(&mut self, definitions: &[Unit], body: &ast::Expr) -> ExprKind {
        self.scopes.push();

        // The operators that are declared by `RECURSIVE` but not defined yet.
        let mut pending = Vec::new();
        let mut defs = Vec::new();
        for unit in definitions {
            match unit {
                Unit::Recursive(decls) => {
                    for decl in decls {
                        pending.push(self.bind(&decl.name, decl.arity));
                    }
                }
                Unit::Operator(def) => defs.push(self.let_operator(def, &mut pending)),
                Unit::Function(def) => defs.push(self.let_function(def)),
                Unit::Instance(def) => defs.extend(self.let_instance(def).map(LetDef::Instance)),
                _ => self.report(Diagnostic::new(
                    body.span,
                    "only definitions are allowed in a LET",
                )),
            }
        }

        for local in pending {
            let local = self.out.local(local);
            self.report(never_defined(&local.name, local.span));
        }

        let body = self.expr(body);
        self.scopes.pop();
        ExprKind::Let(defs, body)
    }

    /// Resolves an operator of a `LET`, and removes its `RECURSIVE` declaration from `pending`.
    fn let_operator(&mut self, def: &OpDef, pending: &mut Vec<LocalId>) -> LetDef {
        let name = def.name.name.clone();
        let arities = def.params.iter().map(|param| param.arity).collect();
        let declaration = pending
            .iter()
            .position(|local| self.out.local(*local).name == name);

        let (local, lambda) = if let Some(index) = declaration {
            let local = pending.remove(index);
            let declared = self.out.local(local);
            self.check_arity(&def.name, &def.params, declared.arity, declared.span);
            self.operator_locals.insert(local, arities);
            (local, self.operator_body(def))
        } else {
            // Without `RECURSIVE`, the name is not in scope in its own body.
            let lambda = self.operator_body(def);
            let local = self.bind(&def.name, def.params.len());
            self.operator_locals.insert(local, arities);
            (local, lambda)
        };

        LetDef::Operator {
            name,
            local,
            lambda: Rc::new(lambda),
            recursive: declaration.is_some(),
        }
    }

    fn let_function(&mut self, def: &FunctionDef) -> LetDef {
        let (inner, function) = self.function_body(def);
        let recursive = self.used.contains(&inner);
        let function = Rc::new(Lambda {
            params: Vec::new(),
            body: function,
            span: def.span,
        });
        self.declare(&def.name, Entity::Local(inner));

        let name = def.name.name.clone();
        if recursive {
            LetDef::Function {
                name,
                local: inner,
                function,
            }
        } else {
            // Without recursion, the function is just a definition without parameters.
            LetDef::Operator {
                name,
                local: inner,
                lambda: function,
                recursive: false,
            }
        }
    }
}

fn never_defined(name: &str, declaration: Span) -> Diagnostic {
    let message = format!("`{name}` is declared RECURSIVE but never defined");
    Diagnostic::new(declaration, message)
}
