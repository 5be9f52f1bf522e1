//! Expressions: operands with their suffixes, and the operators between them.

use std::rc::Rc;

use super::precedence::{Item, Operand, Placed, conflict, resolve};
use super::{Parse, Parser};
use crate::ast::{Expr, ExprKind, Ident, OpName};
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind};
use crate::lexer::{parse_number, unescape};
use crate::operators::{Fixity, NEGATION, Operator};
use crate::source::Span;

impl Parser<'_> {
    /// Parses the longest expression that starts here.
    pub(super) fn expression(&mut self) -> Parse<Expr> {
        let items = self.items()?;
        self.group(items)
    }

    /// Groups operands and operators into an expression.
    pub(super) fn group(&mut self, items: Vec<Item>) -> Parse<Expr> {
        let operand = resolve(items)?;
        self.count_height(operand.height);
        Ok(operand.expr)
    }

    /// Reads operands and operators up to the first token that is neither.
    pub(super) fn items(&mut self) -> Parse<Vec<Item>> {
        let mut items = Vec::new();
        loop {
            while let Some(operator) = self.prefix_operator() {
                items.push(Item::Prefix(operator, self.operator_name(operator)));
            }

            let operand = self.operand(&items)?;
            items.push(Item::Operand(operand));

            let TokenKind::Operator(operator) = self.peek() else {
                return Ok(items);
            };
            if operator.fixity != Fixity::Infix {
                return Ok(items);
            }
            items.push(Item::Infix(operator, self.operator_name(operator)));
        }
    }

    /// Skips an operator and returns its canonical name.
    fn operator_name(&mut self, operator: &'static Operator) -> Ident {
        let token = self.bump();
        Ident {
            name: self.intern(operator.name),
            span: self.span(token),
        }
    }

    /// Returns the next token if it is a prefix operator.
    fn prefix_operator(&self) -> Option<&'static Operator> {
        match self.peek() {
            TokenKind::Operator(operator) if operator.name == "-" => Some(NEGATION),
            // The spelling `-.` only names the operator, as in `Op(-.)`.
            TokenKind::Operator(operator) if operator == NEGATION => None,
            TokenKind::Operator(operator) if operator.fixity == Fixity::Prefix => Some(operator),
            _ => None,
        }
    }

    /// Parses a primary expression with its suffixes: `'`, `[i]`, `.field` and `::`. `before` holds
    /// the operands and operators on its left.
    fn operand(&mut self, before: &[Item]) -> Parse<Operand> {
        let (expr, inner) = self.nested(Self::primary)?;
        let mut operand = Operand::new(expr, inner)?;

        loop {
            operand = match self.peek() {
                TokenKind::Operator(operator) if operator.fixity == Fixity::Postfix => {
                    let token = self.bump();
                    self.postfix(operand, operator, token, before)?
                }
                TokenKind::Dot => self.field(operand)?,
                TokenKind::LeftBracket => self.application(operand)?,
                TokenKind::ColonColon => return self.labelled(operand, before),
                _ => return Ok(operand),
            };
        }
    }

    fn postfix(
        &mut self,
        operand: Operand,
        operator: &'static Operator,
        token: Token,
        before: &[Item],
    ) -> Parse<Operand> {
        let place = self.span(token);
        // A postfix operator is applied before the other operators are grouped, so conflicts such
        // as `UNCHANGED x'` must be found here.
        if let Some(Item::Prefix(left, name)) = before.last()
            && !left.yields_to(operator)
        {
            return Err(conflict(
                Placed::new(left, name.span),
                Placed::new(operator, place),
            ));
        }

        let span = operand.expr.span.to(place);
        let kind = ExprKind::apply(self.ident(token), vec![operand.expr]);
        Operand::new(Expr::new(kind, span), operand.height)
    }

    fn field(&mut self, operand: Operand) -> Parse<Operand> {
        self.bump();
        let field = self.expect_any_name("a field name")?;

        let span = operand.expr.span.to(field.span);
        let kind = ExprKind::Field {
            record: operand.expr,
            field,
        };
        Operand::new(Expr::new(kind, span), operand.height)
    }

    fn application(&mut self, operand: Operand) -> Parse<Operand> {
        let (args, inner) = self.nested(Self::indices)?;

        let span = operand.expr.span.to(self.span(self.previous()));
        let kind = ExprKind::FunctionApply {
            function: operand.expr,
            args,
        };
        Operand::new(Expr::new(kind, span), operand.height.max(inner))
    }

    /// Parses `[a, b]`.
    pub(super) fn indices(&mut self) -> Parse<Vec<Expr>> {
        self.expect(TokenKind::LeftBracket, "`[`")?;
        let args = self.list(Self::expression)?;
        self.expect(TokenKind::RightBracket, "`,` or `]`")?;
        Ok(args)
    }

    /// Parses one or more items, separated by commas.
    pub(super) fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Parse<T>) -> Parse<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat(TokenKind::Comma) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Parses `label :: body`. The body extends as far as possible. It must have the same meaning
    /// without the label.
    fn labelled(&mut self, label: Operand, before: &[Item]) -> Parse<Operand> {
        let colons = self.bump();
        let Some((name, params)) = label_name(&label.expr) else {
            let message = "`::` follows a label: a name, or a name with parameters";
            return Err(Box::new(Diagnostic::new(self.span(colons), message)));
        };

        let ((operators, body), inner) = self.nested(|parser| {
            let items = parser.items()?;
            let operators: Vec<_> = items.iter().filter_map(Item::infix).collect();
            Ok((operators, parser.group(items)?))
        })?;

        // In `a * lab :: b + c`, the label would group `b + c`, although `*` binds more tightly.
        if let Some(left) = before.last().and_then(Item::operator)
            && let Some(right) = operators
                .iter()
                .find(|right| !left.operator.yields_to(right.operator))
        {
            let note = "this label changes the meaning of the expression; add parentheses";
            return Err(Box::new(conflict(left, *right).note(note)));
        }

        let span = label.expr.span.to(body.span);
        let kind = ExprKind::Label { name, params, body };
        Operand::new(Expr::new(kind, span), inner)
    }
}

/// Returns the name and the parameters of a label, `lab` or `lab(x, y)`.
fn label_name(expr: &Expr) -> Option<(Ident, Vec<Ident>)> {
    let (name, args) = unqualified_name(expr)?;

    let mut params = Vec::new();
    for arg in args {
        let (param, []) = unqualified_name(arg)? else {
            return None;
        };
        params.push(param.clone());
    }
    Some((name.clone(), params))
}

/// Returns a name without qualifiers, and its arguments.
fn unqualified_name(expr: &Expr) -> Option<(&Ident, &[Expr])> {
    let ExprKind::Apply { op, args } = &*expr.kind else {
        return None;
    };

    let name = &op.name.name;
    let is_word = name.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_');
    (is_word && op.path.is_empty()).then_some((&op.name, args))
}

impl Parser<'_> {
    /// Parses an expression without operators and suffixes.
    fn primary(&mut self) -> Parse<Expr> {
        match self.peek() {
            TokenKind::Name => self.named(),
            TokenKind::Number | TokenKind::Decimal | TokenKind::String | TokenKind::At => {
                self.literal()
            }
            TokenKind::LeftParen => self.parenthesised(),
            TokenKind::LeftBrace => self.braces(),
            TokenKind::LeftBracket => self.brackets(),
            TokenKind::LeftAngle => self.angles(),
            TokenKind::Fairness { strong } => self.fairness(strong),
            TokenKind::Quantifier(quantifier) => self.quantified(quantifier),
            TokenKind::Keyword(keyword) => self.keyword_expression(keyword),
            TokenKind::Operator(operator) => self.operator_first(operator),
            TokenKind::Step if self.in_proof => self.named(),
            _ => Err(self.unexpected("an expression")),
        }
    }

    fn keyword_expression(&mut self, keyword: Keyword) -> Parse<Expr> {
        match keyword {
            Keyword::If => self.conditional(),
            Keyword::Case => self.case(),
            Keyword::Let => self.let_in(),
            Keyword::Choose => self.choose(),
            Keyword::Lambda => {
                let note = "a LAMBDA is only allowed as an argument or after `<-`";
                Err(Box::new(self.unexpected("an expression").note(note)))
            }
            _ => Err(self.unexpected("an expression")),
        }
    }

    /// Parses a junction list, or an operator that is applied like a function: `+(a, b)`.
    fn operator_first(&mut self, operator: &'static Operator) -> Parse<Expr> {
        if self.is_bullet(self.token(0)) {
            return self.junction(operator);
        }

        // `\X` takes any number of operands, so it cannot be used as a name.
        if matches!(self.ahead(1), TokenKind::LeftParen | TokenKind::Bang) && operator.name != r"\X"
        {
            return self.named();
        }
        Err(self.unexpected("an expression"))
    }

    fn literal(&mut self) -> Parse<Expr> {
        let token = self.bump();
        let text = self.text(token);
        let kind = match token.kind {
            TokenKind::Number => {
                ExprKind::Number(parse_number(text).expect("the lexer has checked the number"))
            }
            TokenKind::Decimal => ExprKind::Decimal(Rc::from(text)),
            TokenKind::String => ExprKind::String(Rc::from(unescape(text))),
            TokenKind::At => ExprKind::At,
            _ => unreachable!("`{text}` is not a literal"),
        };
        Ok(Expr::new(kind, self.span(token)))
    }

    /// Parses `(e)`. The location of `e` includes the parentheses.
    pub(super) fn parenthesised(&mut self) -> Parse<Expr> {
        let open = self.expect(TokenKind::LeftParen, "`(`")?;
        let mut inner = self.expression()?;
        let close = self.expect(TokenKind::RightParen, "an operator or `)`")?;
        inner.span = self.span(open).to(self.span(close));
        Ok(inner)
    }

    /// Creates an expression that extends from `start` to the previous token.
    pub(super) fn expr_from(&self, start: Span, kind: ExprKind) -> Expr {
        Expr::new(kind, start.to(self.span(self.previous())))
    }

    /// Returns the location of the next token.
    pub(super) fn here(&self) -> Span {
        self.span(self.token(0))
    }

    /// Returns true if a token may begin an item of a junction list. `\land` may not.
    fn is_bullet(&self, token: Token) -> bool {
        matches!(self.text(token), r"/\" | r"\/" | "∧" | "∨")
    }

    /// Parses a junction list from its first bullet.
    pub(super) fn junction(&mut self, operator: &'static Operator) -> Parse<Expr> {
        let first = self.token(0);
        let outer = self.bullet.replace(first);
        let mut items = Vec::new();
        while self.continues(first) {
            self.bump();
            items.push(self.expression()?);
        }
        self.bullet = outer;

        let kind = if operator.name == r"/\" {
            ExprKind::And(items)
        } else {
            ExprKind::Or(items)
        };
        let mut list = self.expr_from(self.span(first), kind);
        list.has_bullets = true;
        Ok(list)
    }

    /// Returns true if the next token is another bullet of the list that begins with `first`.
    fn continues(&self, first: Token) -> bool {
        // `peek` would return `Outdented` for a token in the column of the bullets.
        let next = self.token(0);
        next.kind == first.kind && next.column == first.column && self.is_bullet(next)
    }

    /// Parses a name or an operator symbol with its arguments and qualifiers.
    pub(super) fn named(&mut self) -> Parse<Expr> {
        let first = self.bump();
        let mut name = self.ident(first);
        let mut args = self.arguments()?;
        if args.is_empty()
            && self.peek() != TokenKind::Bang
            && let Some(kind) = constant(&name)
        {
            return Ok(Expr::new(kind, name.span));
        }

        // Each `!` turns the name before it into a qualifier.
        let mut path = Vec::new();
        while self.eat(TokenKind::Bang) {
            path.push((name, args));
            (name, args) = self.selector()?;
        }

        let op = OpName { path, name };
        Ok(self.expr_from(self.span(first), ExprKind::Apply { op, args }))
    }

    /// Parses the part after `!`: a name or symbol with its arguments, or a selector of a
    /// subexpression.
    ///
    /// The name of a selector is its number, `<<`, `>>`, `:`, `@`, or `()` for the arguments alone.
    fn selector(&mut self) -> Parse<(Ident, Vec<Expr>)> {
        let here = self.here();
        match self.peek() {
            TokenKind::Name | TokenKind::Operator(_) => {
                let token = self.bump();
                let name = self.ident(token);
                Ok((name, self.arguments()?))
            }
            TokenKind::LeftParen => {
                let args = self.arguments()?;
                let name = Ident {
                    name: Rc::from("()"),
                    span: here.to(self.span(self.previous())),
                };
                Ok((name, args))
            }
            TokenKind::Number
            | TokenKind::LeftAngle
            | TokenKind::RightAngle
            | TokenKind::Colon
            | TokenKind::At => {
                let token = self.bump();
                Ok((self.ident(token), Vec::new()))
            }
            _ => Err(self.unexpected(
                "a name, an operator, or a subexpression selector (a number, `<<`, `>>`, `:`, `@`, \
                 `(`)",
            )),
        }
    }

    /// Parses a name or an operator symbol without arguments.
    fn bare_name(&mut self) -> Expr {
        let token = self.bump();
        let name = self.ident(token);
        Expr::new(ExprKind::apply(name, Vec::new()), self.span(token))
    }
}

/// Returns the built-in constant with this name.
fn constant(name: &Ident) -> Option<ExprKind> {
    match &*name.name {
        "TRUE" => Some(ExprKind::Bool(true)),
        "FALSE" => Some(ExprKind::Bool(false)),
        "BOOLEAN" => Some(ExprKind::Boolean),
        "STRING" => Some(ExprKind::StringSet),
        _ => None,
    }
}

impl Parser<'_> {
    /// Parses `(a, b)`, or nothing.
    pub(super) fn arguments(&mut self) -> Parse<Vec<Expr>> {
        if !self.eat(TokenKind::LeftParen) {
            return Ok(Vec::new());
        }

        let args = self.list(Self::argument)?;
        self.expect(TokenKind::RightParen, "an operator, `,` or `)`")?;
        Ok(args)
    }

    /// Parses an argument: an expression, an operator symbol or a `LAMBDA`.
    pub(super) fn argument(&mut self) -> Parse<Expr> {
        match self.peek() {
            TokenKind::Keyword(Keyword::Lambda) => self.lambda(),
            TokenKind::Operator(operator)
                if operator.name != r"\X" && self.stands_alone(operator.fixity) =>
            {
                // An operator symbol has the same height as a name.
                self.count_height(1);
                Ok(self.bare_name())
            }
            _ => self.expression(),
        }
    }

    /// Returns true if the next operator has no operand.
    fn stands_alone(&self, fixity: Fixity) -> bool {
        match self.ahead(1) {
            TokenKind::Comma | TokenKind::RightParen => true,
            // The operator is applied or qualified, as in `+(a, b)`.
            TokenKind::LeftParen | TokenKind::Bang => false,
            // A substitution may end the unit. A minus sign or a bullet begins an expression.
            next => {
                let begins_expression = fixity == Fixity::Prefix
                    || self.is_bullet(self.token(0))
                    || self.is_operator(0, "-");
                !begins_expression || self.begins_unit(next)
            }
        }
    }

    /// Returns true if `next`, the token at offset 1, cannot belong to the current unit.
    fn begins_unit(&self, next: TokenKind) -> bool {
        match next {
            TokenKind::Dashes | TokenKind::EndModule | TokenKind::End => true,
            TokenKind::Keyword(
                Keyword::Assume
                | Keyword::Assumption
                | Keyword::Constant
                | Keyword::In
                | Keyword::Instance
                | Keyword::Local
                | Keyword::Recursive
                | Keyword::Theorem
                | Keyword::Variable,
            ) => true,
            TokenKind::Name => self.defines(1),
            _ => false,
        }
    }

    fn lambda(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();
        let params = self.list(|parser| parser.expect_name("a parameter name"))?;
        self.expect(TokenKind::Colon, "`,` or `:`")?;

        let (body, inner) = self.nested(Self::expression)?;
        // A `LAMBDA` does not pass through `operand`, so its own node is not counted yet.
        self.count_height(inner.saturating_add(1));
        Ok(self.expr_from(start, ExprKind::Lambda { params, body }))
    }
}
