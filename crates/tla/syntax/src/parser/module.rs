//! Modules, declarations and definitions.

use super::{Parse, Parser};
use crate::ast::{Expr, FunctionDef, Ident, InstanceDef, Module, OpDecl, OpDef, Unit};
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind};
use crate::operators::Fixity;
use crate::source::Span;

const UNIT: &str = "a definition, a declaration, a statement or `====`";

impl Parser<'_> {
    /// Parses the module that the text contains.
    pub(super) fn root_module(&mut self) -> Parse<Module> {
        if self.peek() == TokenKind::End {
            let error = Diagnostic::new(self.here(), "there is no module in this file");
            return Err(Box::new(
                error.note("a module begins with `---- MODULE Name ----`"),
            ));
        }
        self.module()
    }

    fn module(&mut self) -> Parse<Module> {
        let start = self.expect(TokenKind::Dashes, "`----`")?;
        self.expect_keyword(Keyword::Module, "`MODULE`")?;
        let name = self.expect_any_name("the module name")?;
        self.expect(TokenKind::Dashes, "`----`")?;

        let visible = self.inner_modules.len();
        let extends = self.extends()?;
        let mut units = Vec::new();
        while self.peek() != TokenKind::EndModule {
            if let Some(unit) = self.unit(units.is_empty())? {
                units.push(unit);
            }
        }
        let end = self.bump();

        // The inner modules of this module are not visible after its end.
        self.inner_modules.truncate(visible);
        Ok(Module {
            name,
            extends,
            units,
            span: self.span(start).to(self.span(end)),
            standard: false,
        })
    }

    fn extends(&mut self) -> Parse<Vec<Ident>> {
        if !self.eat_keyword(Keyword::Extends) {
            return Ok(Vec::new());
        }
        self.list(Self::module_name)
    }

    /// Parses the name of another module.
    fn module_name(&mut self) -> Parse<Ident> {
        let name = self.expect_any_name("a module name")?;
        self.refer(&name);
        Ok(name)
    }

    /// Parses the next unit. Returns `None` for lines of dashes and for units that only matter to
    /// proofs.
    fn unit(&mut self, first: bool) -> Parse<Option<Unit>> {
        let keyword = match self.peek() {
            TokenKind::Dashes => return self.separator(),
            TokenKind::Keyword(keyword) => keyword,
            _ if self.at_definition() => return self.definition().map(Some),
            _ => return Err(self.no_unit(first)),
        };

        match keyword {
            Keyword::Constant => self.constants().map(Some),
            Keyword::Variable => self.variables().map(Some),
            Keyword::Recursive => self.recursive().map(Some),
            Keyword::Assume | Keyword::Assumption => self.assumption().map(Some),
            Keyword::Theorem => self.theorem().map(Some),
            Keyword::Use | Keyword::Hide => self.use_or_hide().map(|()| None),
            Keyword::Instance => self.instance().map(Some),
            Keyword::Local if self.ahead(1) == TokenKind::Keyword(Keyword::Instance) => {
                self.instance().map(Some)
            }
            Keyword::Local if self.at_definition() => self.definition().map(Some),
            _ => Err(self.no_unit(first)),
        }
    }

    /// Parses a line of dashes or an inner module.
    fn separator(&mut self) -> Parse<Option<Unit>> {
        if self.ahead(1) != TokenKind::Keyword(Keyword::Module) {
            self.bump();
            return Ok(None);
        }

        let (module, _) = self.nested(Self::module)?;
        self.inner_modules.push(module.name.name.clone());
        Ok(Some(Unit::Module(module)))
    }

    /// Reports that no unit begins here. A name followed by `=` gets a hint about definitions.
    fn no_unit(&mut self, first: bool) -> Box<Diagnostic> {
        if self.peek() == TokenKind::Keyword(Keyword::Local) {
            self.bump();
            return self.unexpected("a definition or `INSTANCE`");
        }

        let expected = if first {
            UNIT.to_owned()
        } else {
            format!("an operator, {UNIT}")
        };
        let error = self.unexpected(&expected);

        if self.peek() == TokenKind::Name && self.is_operator(1, "=") {
            let name = self.text(self.token(0));
            return Box::new(error.note(format!("a definition is written `{name} == ...`")));
        }
        error
    }

    /// Parses `CONSTANTS a, Op(_)`.
    fn constants(&mut self) -> Parse<Unit> {
        self.bump();
        let decls = self.list(|parser| parser.declaration("a constant name"))?;
        Ok(Unit::Constants(decls))
    }

    /// Parses `VARIABLES x, y`.
    fn variables(&mut self) -> Parse<Unit> {
        self.bump();
        let names = self.list(|parser| parser.expect_name("a variable name"))?;
        Ok(Unit::Variables(names))
    }

    /// Parses `RECURSIVE F(_)`.
    pub(super) fn recursive(&mut self) -> Parse<Unit> {
        self.bump();
        let decls = self.list(|parser| parser.declaration("an operator name"))?;
        Ok(Unit::Recursive(decls))
    }

    /// Parses a declared name with its arity: `a`, `Op(_, _)`, `_ + _`, `-. _` or `_ ^+`.
    pub(super) fn declaration(&mut self, what: &str) -> Parse<OpDecl> {
        match self.peek() {
            TokenKind::Underscore => {
                self.bump();
                self.declared_symbol()
            }
            TokenKind::Operator(operator) if operator.fixity == Fixity::Prefix => {
                let token = self.bump();
                self.expect(TokenKind::Underscore, "`_`")?;
                Ok(OpDecl {
                    name: self.ident(token),
                    arity: 1,
                })
            }
            _ => {
                let name = self.expect_name(what)?;
                let arity = self.arity()?;
                Ok(OpDecl { name, arity })
            }
        }
    }

    /// Parses the rest of `_ + _` or `_ ^+` after the first `_`.
    fn declared_symbol(&mut self) -> Parse<OpDecl> {
        let TokenKind::Operator(operator) = self.peek() else {
            return Err(self.unexpected("an infix or postfix operator"));
        };

        let token = self.bump();
        let arity = match operator.fixity {
            Fixity::Prefix => return Err(self.misplaced(token)),
            Fixity::Postfix => 1,
            Fixity::Infix => {
                self.expect(TokenKind::Underscore, "`_`")?;
                2
            }
        };

        Ok(OpDecl {
            name: self.ident(token),
            arity,
        })
    }

    fn misplaced(&self, token: Token) -> Box<Diagnostic> {
        let symbol = self.text(token);
        let message = format!("`{symbol}` is a prefix operator: write `{symbol} _`");
        Box::new(Diagnostic::new(self.span(token), message))
    }

    /// Parses `(_, _)`, or nothing.
    fn arity(&mut self) -> Parse<usize> {
        if self.peek() != TokenKind::LeftParen || self.ahead(1) != TokenKind::Underscore {
            return Ok(0);
        }

        self.bump();
        let places = self.list(|parser| parser.expect(TokenKind::Underscore, "`_`"))?;
        self.expect(TokenKind::RightParen, "`,` or `)`")?;
        Ok(places.len())
    }
}

/// The start of a definition.
struct Head {
    local: bool,
    start: Span,
}

impl Parser<'_> {
    /// Returns true before a definition, with or without `LOCAL`.
    pub(super) fn at_definition(&self) -> bool {
        let first = usize::from(self.at_keyword(Keyword::Local));
        match self.ahead(first) {
            TokenKind::Name => self.defines(first),
            TokenKind::Operator(operator) => {
                // The definition of a prefix operator has the form `-. a ==`.
                operator.fixity == Fixity::Prefix
                    && self.ahead(first + 1) == TokenKind::Name
                    && self.ahead(first + 2) == TokenKind::Define
            }
            _ => false,
        }
    }

    /// Returns true if the name at offset `ahead` begins a definition: `f ==`, `f(...) ==`,
    /// `f[...] ==`, `a + b ==` or `a ^+ ==`.
    pub(super) fn defines(&self, ahead: usize) -> bool {
        let define = |ahead| self.ahead(ahead) == TokenKind::Define;
        match self.ahead(ahead + 1) {
            TokenKind::Define => true,
            TokenKind::LeftParen | TokenKind::LeftBracket => {
                self.after_group(ahead + 1).is_some_and(define)
            }
            TokenKind::Operator(operator) => match operator.fixity {
                Fixity::Postfix => define(ahead + 2),
                Fixity::Infix => self.ahead(ahead + 2) == TokenKind::Name && define(ahead + 3),
                Fixity::Prefix => false,
            },
            _ => false,
        }
    }

    /// Returns the offset of the token after the closing bracket, or `None` if a `==` comes first.
    fn after_group(&self, mut ahead: usize) -> Option<usize> {
        let mut open = 0_usize;
        loop {
            match self.token(ahead).kind {
                TokenKind::LeftParen | TokenKind::LeftBracket => open += 1,
                TokenKind::RightParen | TokenKind::RightBracket => open -= 1,
                TokenKind::End | TokenKind::Bad | TokenKind::EndModule | TokenKind::Define => {
                    return None;
                }
                _ => {}
            }

            ahead += 1;
            if open == 0 {
                return Some(ahead);
            }
        }
    }

    /// Parses a definition. [`Self::at_definition`] must be true.
    pub(super) fn definition(&mut self) -> Parse<Unit> {
        let head = Head {
            start: self.here(),
            local: self.eat_keyword(Keyword::Local),
        };

        // A prefix operator comes before its parameter, as in `-. a == e`.
        if let TokenKind::Operator(_) = self.peek() {
            let token = self.bump();
            let name = self.ident(token);
            let param = self.parameter_name()?;
            return self.operator(head, name, vec![param]);
        }

        match self.ahead(1) {
            TokenKind::LeftBracket => self.function_definition(head),
            TokenKind::Operator(operator) => self.symbol_definition(head, operator.fixity),
            _ => {
                let name = self.expect_name("a name")?;
                let params = self.parameters()?;
                self.operator_or_instance(head, name, params)
            }
        }
    }

    /// Parses `a + b == e` or `a ^+ == e`.
    fn symbol_definition(&mut self, head: Head, fixity: Fixity) -> Parse<Unit> {
        let mut params = vec![self.parameter_name()?];
        let token = self.bump();
        let name = self.ident(token);
        if fixity == Fixity::Infix {
            params.push(self.parameter_name()?);
        }
        self.operator(head, name, params)
    }

    fn parameter_name(&mut self) -> Parse<OpDecl> {
        Ok(OpDecl {
            name: self.expect_name("a parameter name")?,
            arity: 0,
        })
    }

    /// Parses `(a, F(_))`, or nothing.
    fn parameters(&mut self) -> Parse<Vec<OpDecl>> {
        if !self.eat(TokenKind::LeftParen) {
            return Ok(Vec::new());
        }

        let params = self.list(|parser| parser.declaration("a parameter name"))?;
        self.expect(TokenKind::RightParen, "`,` or `)`")?;
        Ok(params)
    }

    /// Parses the rest of a definition, starting at `==`.
    fn operator_or_instance(
        &mut self,
        head: Head,
        name: Ident,
        params: Vec<OpDecl>,
    ) -> Parse<Unit> {
        if self.ahead(1) != TokenKind::Keyword(Keyword::Instance) {
            return self.operator(head, name, params);
        }

        self.expect(TokenKind::Define, "`==`")?;
        self.instance_of(head, Some((name, params)))
    }

    fn operator(&mut self, head: Head, name: Ident, params: Vec<OpDecl>) -> Parse<Unit> {
        self.expect(TokenKind::Define, "`==`")?;
        let body = self.expression()?;

        let span = head.start.to(body.span);
        Ok(Unit::Operator(OpDef {
            local: head.local,
            name,
            params,
            body,
            span,
        }))
    }

    /// Parses `f[x \in S] == e`.
    fn function_definition(&mut self, head: Head) -> Parse<Unit> {
        let name = self.expect_name("a name")?;
        self.bump();
        let bounds = self.bounds()?;
        self.expect(TokenKind::RightBracket, "an operator, `,` or `]`")?;

        self.expect(TokenKind::Define, "`==`")?;
        let body = self.expression()?;

        let span = head.start.to(body.span);
        Ok(Unit::Function(FunctionDef {
            local: head.local,
            name,
            bounds,
            body,
            span,
        }))
    }

    /// Parses `INSTANCE M WITH ...`, with or without `LOCAL`.
    pub(super) fn instance(&mut self) -> Parse<Unit> {
        let head = Head {
            start: self.here(),
            local: self.eat_keyword(Keyword::Local),
        };
        self.instance_of(head, None)
    }

    fn instance_of(&mut self, head: Head, name: Option<(Ident, Vec<OpDecl>)>) -> Parse<Unit> {
        self.expect_keyword(Keyword::Instance, "`INSTANCE`")?;
        let module = self.module_name()?;
        let with = if self.eat_keyword(Keyword::With) {
            self.list(Self::substitution)?
        } else {
            Vec::new()
        };

        let span = head.start.to(self.span(self.previous()));
        Ok(Unit::Instance(InstanceDef {
            local: head.local,
            name,
            module,
            with,
            span,
        }))
    }

    /// Parses `name <- e`.
    fn substitution(&mut self) -> Parse<(Ident, Expr)> {
        let name = match self.peek() {
            TokenKind::Operator(_) => {
                let token = self.bump();
                self.ident(token)
            }
            _ => self.expect_name("the name of a constant or variable of the module")?,
        };

        self.expect(TokenKind::Substitute, "`<-`")?;
        Ok((name, self.argument()?))
    }
}
