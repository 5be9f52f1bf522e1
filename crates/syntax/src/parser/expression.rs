//! Expressions: operands with their suffixes, and the operators between them.

use std::rc::Rc;

use super::precedence::{Item, Operand, conflict, resolve};
use super::{Parse, Parser, above};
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
        self.resolved(items)
    }

    /// Groups operands and operators into an expression.
    pub(super) fn resolved(&mut self, items: Vec<Item>) -> Parse<Expr> {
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
            TokenKind::Operator(operator) if operator == NEGATION => None,
            TokenKind::Operator(operator) if operator.fixity == Fixity::Prefix => Some(operator),
            _ => None,
        }
    }

    /// Parses a primary expression with its suffixes: `'`, `[i]`, `.field` and `::`.
    fn operand(&mut self, before: &[Item]) -> Parse<Operand> {
        let (expr, inner) = self.deeper(Self::primary)?;
        let mut operand = Operand {
            height: above(inner, expr.span)?,
            expr,
            chain: None,
        };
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
        if let Some(Item::Prefix(left, name)) = before.last()
            && !left.yields_to(operator)
        {
            return Err(conflict((left, name.span), (operator, place)));
        }
        let op = OpName {
            path: Vec::new(),
            name: self.ident(token),
        };
        let span = operand.expr.span.to(place);
        let kind = ExprKind::Apply {
            op,
            args: vec![operand.expr],
        };
        operand_of(kind, span, operand.height)
    }

    fn field(&mut self, operand: Operand) -> Parse<Operand> {
        self.bump();
        let field = self.expect_any_name("the name of a field")?;
        let span = operand.expr.span.to(field.span);
        operand_of(
            ExprKind::Field {
                record: operand.expr,
                field,
            },
            span,
            operand.height,
        )
    }

    fn application(&mut self, operand: Operand) -> Parse<Operand> {
        let (args, inner) = self.deeper(Self::indices)?;
        let span = operand.expr.span.to(self.span(self.previous()));
        let kind = ExprKind::FunctionApply {
            function: operand.expr,
            args,
        };
        operand_of(kind, span, operand.height.max(inner))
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

    /// Parses `label :: body`. The body extends as far as possible. It must have the same meaning without the label.
    fn labelled(&mut self, label: Operand, before: &[Item]) -> Parse<Operand> {
        let colons = self.bump();
        let Some((name, params)) = label_name(&label.expr) else {
            let message = "`::` follows a label: a name, or a name with parameters";
            return Err(Box::new(Diagnostic::new(self.span(colons), message)));
        };
        let ((items, body), inner) = self.deeper(|parser| {
            let items = parser.items()?;
            let operators: Vec<_> = items.iter().filter_map(Item::infix).collect();
            Ok((operators, parser.resolved(items)?))
        })?;
        if let Some(left) = before.last().and_then(Item::operator)
            && let Some(right) = items.iter().find(|right| !left.0.yields_to(right.0))
        {
            let error = conflict(left, *right);
            return Err(Box::new(error.note(
                "this label changes the meaning of the expression; add parentheses",
            )));
        }
        let span = label.expr.span.to(body.span);
        operand_of(ExprKind::Label { name, params, body }, span, inner)
    }
}

fn operand_of(kind: ExprKind, span: Span, below: u32) -> Parse<Operand> {
    let expr = Expr {
        kind: Box::new(kind),
        span,
    };
    Ok(Operand {
        expr,
        height: above(below, span)?,
        chain: None,
    })
}

/// Returns the name and the parameters of a label, `lab` or `lab(x, y)`.
fn label_name(expr: &Expr) -> Option<(Ident, Vec<Ident>)> {
    let (name, args) = plain(expr)?;
    let params = args
        .iter()
        .map(|arg| Some(plain(arg).filter(|(_, args)| args.is_empty())?.0.clone()));
    Some((name.clone(), params.collect::<Option<_>>()?))
}

/// Returns a name without qualifiers, and its arguments.
fn plain(expr: &Expr) -> Option<(&Ident, &[Expr])> {
    let ExprKind::Apply { op, args } = &*expr.kind else {
        return None;
    };
    is_name(op).then_some((&op.name, args))
}

fn is_name(op: &OpName) -> bool {
    op.path.is_empty()
        && op
            .name
            .name
            .starts_with(|first: char| first.is_ascii_alphanumeric() || first == '_')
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
            TokenKind::Keyword(keyword) => self.construct(keyword),
            TokenKind::Operator(operator) => self.operator_first(operator),
            TokenKind::Step if self.in_proof => self.named(),
            _ => Err(self.unexpected("an expression")),
        }
    }

    fn construct(&mut self, keyword: Keyword) -> Parse<Expr> {
        match keyword {
            Keyword::If => self.conditional(),
            Keyword::Case => self.case(),
            Keyword::Let => self.let_in(),
            Keyword::Choose => self.choose(),
            Keyword::Lambda => {
                let error = self.unexpected("an expression");
                Err(Box::new(error.note(
                    "a LAMBDA is only allowed as an argument or after `<-`",
                )))
            }
            _ => Err(self.unexpected("an expression")),
        }
    }

    /// Parses a junction list, or an operator that is applied like a function: `+(a, b)`.
    fn operator_first(&mut self, operator: &'static Operator) -> Parse<Expr> {
        if self.is_bullet(self.raw(0)) {
            return self.junction(operator);
        }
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
            TokenKind::Number => ExprKind::Number(parse_number(text).unwrap_or(i64::MAX)),
            TokenKind::Decimal => ExprKind::Decimal(Rc::from(text)),
            TokenKind::String => ExprKind::String(Rc::from(unescape(text))),
            _ => ExprKind::At,
        };
        Ok(expr(kind, self.span(token)))
    }

    /// Parses `(e)`. The place of `e` includes the parentheses.
    pub(super) fn parenthesised(&mut self) -> Parse<Expr> {
        let open = self.expect(TokenKind::LeftParen, "`(`")?;
        let mut inner = self.expression()?;
        let close = self.expect(TokenKind::RightParen, "an operator or `)`")?;
        inner.span = self.span(open).to(self.span(close));
        Ok(inner)
    }

    /// Creates an expression that extends from `start` to the previous token.
    pub(super) fn finished(&self, start: Span, kind: ExprKind) -> Expr {
        expr(kind, start.to(self.span(self.previous())))
    }

    /// Returns the place of the next token.
    pub(super) fn here(&self) -> Span {
        self.span(self.raw(0))
    }

    /// Returns true if a token may begin an item of a junction list. `\land` may not.
    fn is_bullet(&self, token: Token) -> bool {
        let TokenKind::Operator(operator) = token.kind else {
            return false;
        };
        matches!(operator.name, r"/\" | r"\/")
            && !self
                .text(token)
                .ends_with(|last: char| last.is_ascii_alphabetic())
    }

    /// Parses a junction list from its first bullet.
    pub(super) fn junction(&mut self, operator: &'static Operator) -> Parse<Expr> {
        let first = self.raw(0);
        let outer = self.fence.replace(first);
        let mut items = Vec::new();
        while self.continues(first) {
            self.bump();
            items.push(self.expression()?);
        }
        self.fence = outer;
        let start = self.span(first);
        let span = items.last().map_or(start, |item| start.to(item.span));
        let kind = if operator.name == r"/\" {
            ExprKind::And(items)
        } else {
            ExprKind::Or(items)
        };
        Ok(expr(kind, span))
    }

    fn continues(&self, first: Token) -> bool {
        let next = self.raw(0);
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
            return Ok(expr(kind, name.span));
        }
        let mut path = Vec::new();
        while self.eat(TokenKind::Bang) {
            path.push((name, args));
            (name, args) = self.selector()?;
        }
        let span = self.span(first).to(self.span(self.previous()));
        Ok(expr(
            ExprKind::Apply {
                op: OpName { path, name },
                args,
            },
            span,
        ))
    }

    /// Parses the part after `!`: a name or symbol with its arguments, or a selector of a subexpression.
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
                Ok((Ident { name: Rc::from("()"), span: here.to(self.span(self.previous())) }, args))
            }
            TokenKind::Number | TokenKind::LeftAngle | TokenKind::RightAngle | TokenKind::Colon | TokenKind::At => {
                let token = self.bump();
                Ok((self.ident(token), Vec::new()))
            }
            _ => Err(self
                .unexpected("a name, an operator, or the selection of a part (a number, `<<`, `>>`, `:`, `@`, `(`)")),
        }
    }

    /// Parses a name or an operator symbol without arguments.
    fn bare(&mut self) -> Expr {
        let token = self.bump();
        let name = self.ident(token);
        let span = name.span;
        expr(
            ExprKind::Apply {
                op: OpName {
                    path: Vec::new(),
                    name,
                },
                args: Vec::new(),
            },
            span,
        )
    }

    /// Parses an operator symbol that is used as a name. A prefix minus becomes `-.`.
    pub(super) fn symbol(&mut self, what: &str) -> Parse<Ident> {
        match self.peek() {
            TokenKind::Operator(_) => {
                let token = self.bump();
                Ok(self.ident(token))
            }
            _ => Err(self.unexpected(what)),
        }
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
                Ok(self.bare())
            }
            _ => self.expression(),
        }
    }

    /// Returns true if the next operator has no operand.
    fn stands_alone(&self, fixity: Fixity) -> bool {
        match self.ahead(1) {
            TokenKind::Comma | TokenKind::RightParen => true,
            TokenKind::LeftParen | TokenKind::Bang => false,
            // A substitution may end the unit. A minus sign or a bullet begins an expression.
            _ if fixity != Fixity::Prefix && !self.is_bullet(self.raw(0)) && !self.is_sign() => {
                true
            }
            next => self.begins_unit(next),
        }
    }

    fn is_sign(&self) -> bool {
        matches!(self.peek(), TokenKind::Operator(operator) if operator.name == "-")
    }

    fn begins_unit(&self, next: TokenKind) -> bool {
        let word = |keyword| {
            use Keyword::{
                Assume, Assumption, Constant, In, Instance, Local, Recursive, Theorem, Variable,
            };
            matches!(
                keyword,
                Assume
                    | Assumption
                    | Constant
                    | In
                    | Instance
                    | Local
                    | Recursive
                    | Theorem
                    | Variable
            )
        };
        match next {
            TokenKind::Dashes | TokenKind::EndModule | TokenKind::End => true,
            TokenKind::Keyword(keyword) => word(keyword),
            TokenKind::Name => self.defines(1),
            _ => false,
        }
    }

    fn lambda(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();
        let params = self.list(|parser| parser.expect_name("the name of a parameter"))?;
        self.expect(TokenKind::Colon, "`,` or `:`")?;
        let (body, inner) = self.deeper(Self::expression)?;
        self.count_height(inner.saturating_add(1));
        let span = start.to(body.span);
        Ok(expr(ExprKind::Lambda { params, body }, span))
    }
}

pub(super) fn expr(kind: ExprKind, span: Span) -> Expr {
    Expr {
        kind: Box::new(kind),
        span,
    }
}
