//! Translates expressions, and the names that they bind.
//!
//! The generated code is always atomic or parenthesised, so neither precedence nor indentation can
//! change its meaning.
//!
//! In Quint, an operator is a value like any other. In TLA+, it can only be called, or passed to a
//! parameter that is declared as an operator. Every use of a name must therefore fit its [`Signature`].

use crate::ir::{Definition, Expr, ExprKind, Id, Named, Qualifier, Signature};
use crate::scope::ScopeId;
use crate::sources::mark;
use crate::translator::{Assigns, Translator};
use crate::{Error, Result, builtin, names};

/// The translator for the body of one declaration.
pub struct Body<'t, 'p> {
    translator: &'t mut Translator<'p>,
    scope: ScopeId,
    pub assigns: Assigns,
    locals: Vec<Local>,
}

/// A parameter or a local definition.
struct Local {
    quint_name: String,
    name: String,
    signature: Signature,
}

impl<'t, 'p> Body<'t, 'p> {
    pub fn new(translator: &'t mut Translator<'p>, scope: ScopeId, assigns: Assigns) -> Self {
        Body {
            translator,
            scope,
            assigns,
            locals: Vec::new(),
        }
    }

    /// Translates a definition to `name(parameters) == body`.
    pub fn definition(&mut self, name: &str, body: &Expr) -> Result<String> {
        let (params, code) = match &body.kind {
            ExprKind::Lambda { params, expr } => {
                let signature = self.translator.compiled.program.signature(body);
                self.lambda(params, &signature, expr)?
            }
            _ => match self.translator.compiled.program.arity(body.id) {
                0 => (Vec::new(), self.expression(body)?),
                arity => self.operator(body, arity)?,
            },
        };

        // Some reports point at the name of a definition.
        let head = with_arguments(name, &params);
        Ok(mark(body.id, &format!("{head} ==\n    {code}")))
    }

    /// Translates an expression, and marks the code with its origin.
    pub fn expression(&mut self, expr: &Expr) -> Result<String> {
        let id = expr.id;
        let code = match &expr.kind {
            ExprKind::Bool { value } => value.to_string().to_uppercase(),
            ExprKind::Int { value } => self.integer(id, value)?,
            ExprKind::Str { value } => self.string(id, value)?,
            ExprKind::Name { name } => self.call(id, name, &[])?,
            ExprKind::App { opcode, args } => self.call(id, opcode, args)?,
            ExprKind::Let { opdef, expr } if opdef.qualifier == Qualifier::Nondet => {
                self.nondet(opdef, expr)?
            }
            ExprKind::Let { opdef, expr } => self.local_definition(opdef, expr)?,
            ExprKind::Lambda { .. } => return Err(self.operator_as_value(id)),
        };
        Ok(mark(id, &code))
    }

    /// Translates the arguments of a call. Those beyond the end of `arities` are values.
    pub fn arguments(&mut self, args: &[Expr], arities: &[usize]) -> Result<Vec<String>> {
        let mut codes = Vec::new();
        for (position, arg) in args.iter().enumerate() {
            let arity = arities.get(position).copied().unwrap_or(0);
            if arity == 0 {
                codes.push(self.expression(arg)?);
            } else {
                let (params, code) = self.operator(arg, arity)?;
                codes.push(format!("LAMBDA {} : {code}", params.join(", ")));
            }
        }
        Ok(codes)
    }

    /// Returns the parameters and the body for a lambda, or for the name of an operator.
    pub fn operator(&mut self, operator: &Expr, arity: usize) -> Result<(Vec<String>, String)> {
        let name = match &operator.kind {
            ExprKind::Lambda { params, expr } => return self.lambda(params, &[], expr),
            ExprKind::Name { name } => name,
            _ => return Err(self.operator_as_value(operator.id)),
        };

        // Quint never uses 0 as an expression ID, and its names cannot contain spaces.
        let mut params = Vec::new();
        let mut args = Vec::new();
        for index in 0..arity {
            let name = format!("argument {index}");
            params.push(Named {
                id: 0,
                name: name.clone(),
            });
            args.push(Expr {
                id: 0,
                kind: ExprKind::Name { name },
            });
        }

        let opcode = name.clone();
        let call = Expr {
            id: operator.id,
            kind: ExprKind::App { opcode, args },
        };
        self.lambda(&params, &[], &call)
    }

    fn lambda(
        &mut self,
        params: &[Named],
        arities: &[usize],
        body: &Expr,
    ) -> Result<(Vec<String>, String)> {
        let outer = self.locals.len();
        let params = self.bind_all(params, arities);
        let code = self.expression(body)?;

        self.locals.truncate(outer);
        Ok((params, code))
    }

    /// Adds parameters to the scope, and returns their declarations. Those beyond the end of
    /// `arities` are values.
    pub fn bind_all(&mut self, params: &[Named], arities: &[usize]) -> Vec<String> {
        let mut declarations = Vec::new();
        for (position, param) in params.iter().enumerate() {
            let arity = arities.get(position).copied().unwrap_or(0);
            let name = self.unused_name(&param.name);
            declarations.push(parameter(&name, arity));
            self.bind(&param.name, &name, vec![0; arity]);
        }
        declarations
    }

    fn bind(&mut self, quint_name: &str, name: &str, signature: Signature) {
        self.locals.push(Local {
            quint_name: quint_name.to_owned(),
            name: name.to_owned(),
            signature,
        });
    }

    fn unused_name(&self, name: &str) -> String {
        names::unused(name, |name| {
            self.translator.global_names.contains(name)
                || self.locals.iter().any(|local| local.name == name)
        })
    }

    /// Runs `translate` with a fresh TLA+ name that no Quint name refers to.
    pub fn with_new_name(
        &mut self,
        name: &str,
        translate: impl FnOnce(&mut Self, &str) -> Result<String>,
    ) -> Result<String> {
        let name = self.unused_name(name);
        self.bind("", &name, Signature::new());
        let code = translate(self, &name)?;

        self.locals.pop();
        Ok(code)
    }

    /// Translates an expression in which the Quint name `local` stands for `name`.
    fn with_local(
        &mut self,
        local: &str,
        name: &str,
        signature: Signature,
        expr: &Expr,
    ) -> Result<String> {
        self.bind(local, name, signature);
        let code = self.expression(expr)?;

        self.locals.pop();
        Ok(code)
    }

    fn local_definition(&mut self, local: &Definition, rest: &Expr) -> Result<String> {
        self.with_new_name(&local.name, |body, name| {
            let definition = body.definition(name, &local.expr)?;
            let signature = body.translator.compiled.program.signature(&local.expr);
            let rest = body.with_local(&local.name, name, signature, rest)?;
            Ok(format!("(LET {definition}\n    IN {rest})"))
        })
    }

    /// Translates `nondet x = oneOf(set)` to a quantifier.
    fn nondet(&mut self, choice: &Definition, rest: &Expr) -> Result<String> {
        let set = match &choice.expr.kind {
            ExprKind::App { opcode, args } if opcode == "oneOf" && args.len() == 1 => &args[0],
            // Without `oneOf`, there is no choice. Other nondeterministic operators are
            // unsupported.
            _ => return self.local_definition(choice, rest),
        };

        self.with_new_name(&choice.name, |body, name| {
            let set = body.expression(set)?;
            let rest = body.with_local(&choice.name, name, Signature::new(), rest)?;
            Ok(format!("(\\E {name} \\in {set} :\n    {rest})"))
        })
    }

    fn call(&mut self, id: Id, name: &str, args: &[Expr]) -> Result<String> {
        let defined = match self.locals.iter().rfind(|local| local.quint_name == name) {
            Some(local) => Some((local.name.clone(), local.signature.clone())),
            None => self.translator.global(self.scope, name, self.assigns, id)?,
        };

        match defined {
            Some((_, signature)) if signature.len() != args.len() => {
                Err(self.operator_as_value(id))
            }
            Some((name, signature)) => {
                Ok(with_arguments(&name, &self.arguments(args, &signature)?))
            }
            None => builtin::call(self, id, name, args),
        }
    }

    fn integer(&self, id: Id, value: &serde_json::Number) -> Result<String> {
        match value.as_i64() {
            Some(value) if value < 0 => Ok(format!("({value})")),
            Some(value) => Ok(value.to_string()),
            None => Err(self.unsupported(id, "an integer with more than 64 bits")),
        }
    }

    fn string(&self, id: Id, value: &str) -> Result<String> {
        let literal = names::quote(value);
        if literal.contains(char::is_control) {
            return Err(self.unsupported(id, "a control character in a string"));
        }
        Ok(literal)
    }

    fn operator_as_value(&self, id: Id) -> Error {
        let message = "modelfuzz does not support an operator as a value";
        let help = "call the operator by its name, or pass it to a parameter that has an operator type; \
                    to store it, use a map or a variant instead";
        self.translator.compiled.sources.error(id, message, help)
    }

    /// Creates the error for a construct that has no exact translation.
    pub fn unsupported(&self, id: Id, construct: &str) -> Error {
        let message = format!("modelfuzz does not support {construct}");
        let help = "rewrite this expression; docs/getting-started/quint.md lists the differences from Quint";
        self.translator.compiled.sources.error(id, &message, help)
    }
}

/// Returns `name(a, b)`, or only the name if there are no arguments.
pub fn with_arguments(name: &str, args: &[String]) -> String {
    if args.is_empty() {
        return name.to_owned();
    }
    format!("{name}({})", args.join(", "))
}

/// Returns the declaration of a parameter, such as `f(_, _)`.
pub fn parameter(name: &str, arity: usize) -> String {
    with_arguments(name, &vec!["_".to_owned(); arity])
}
