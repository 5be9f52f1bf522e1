//! Expressions in brackets: `[...]`, `<<...>>` and `{...}`, and the subscripts of actions.

use super::precedence::Item;
use super::{Parse, Parser};
use crate::ast::{Bound, ExceptStep, Expr, ExprKind, Ident, Update};
use crate::lexer::token::{Keyword, TokenKind};

impl Parser<'_> {
    /// Parses a function, a set of functions, a record, a set of records, an `EXCEPT`, or `[A]_v`.
    pub(super) fn brackets(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let kind = if self.at_bound(true) {
            self.bound_first()?
        } else if self.is_any_name(0) && self.ahead(1) == TokenKind::MapsTo {
            ExprKind::Record(self.fields(TokenKind::MapsTo, "`|->`")?)
        } else if self.is_any_name(0) && self.ahead(1) == TokenKind::Colon {
            ExprKind::RecordSet(self.fields(TokenKind::Colon, "`:`")?)
        } else {
            let first = self.expression()?;
            self.after_bracket(first)?
        };
        Ok(self.expr_from(start, kind))
    }

    /// Parses a function `[x \in S |-> e]`, or another form whose first expression is `x \in S`.
    fn bound_first(&mut self) -> Parse<ExprKind> {
        // Several names, as in `[x, y \in S`, can only begin a function.
        if !self.at_bound(false) {
            return self.function();
        }

        // Only the token after `x \in S` shows whether this is a bound.
        let begin = self.at;
        let items = self.items()?;
        if !matches!(self.peek(), TokenKind::Comma | TokenKind::MapsTo) {
            let first = self.group(items)?;
            return self.after_bracket(first);
        }

        let mut bounds = vec![self.bound_from_items(begin, items)?];
        if self.eat(TokenKind::Comma) {
            bounds.extend(self.bounds()?);
        }
        self.function_body(bounds)
    }

    /// Turns the items of the expression `x \in S`, whose first token is `begin`, into a bound.
    fn bound_from_items(&mut self, begin: usize, mut items: Vec<Item>) -> Parse<Bound> {
        // The first two items are the pattern and `\in`.
        let set = items.split_off(2);
        Ok(Bound {
            pattern: self.pattern_at(begin)?,
            set: Some(self.group(set)?),
        })
    }

    fn function(&mut self) -> Parse<ExprKind> {
        let bounds = self.bounds()?;
        self.function_body(bounds)
    }

    fn function_body(&mut self, bounds: Vec<Bound>) -> Parse<ExprKind> {
        self.expect(TokenKind::MapsTo, "an operator, `,` or `|->`")?;
        let body = self.expression()?;
        self.close()?;
        Ok(ExprKind::Function { bounds, body })
    }

    /// Parses the fields in a record or record set, and the closing bracket.
    fn fields(&mut self, between: TokenKind, what: &str) -> Parse<Vec<(Ident, Expr)>> {
        let fields = self.list(|parser| {
            let name = parser.expect_any_name("a field name")?;
            parser.expect(between, what)?;
            Ok((name, parser.expression()?))
        })?;
        self.expect(TokenKind::RightBracket, "an operator, `,` or `]`")?;
        Ok(fields)
    }

    fn close(&mut self) -> Parse<()> {
        self.expect(TokenKind::RightBracket, "an operator or `]`")?;
        Ok(())
    }

    /// Parses the rest of a form that begins with an expression.
    fn after_bracket(&mut self, first: Expr) -> Parse<ExprKind> {
        match self.peek() {
            TokenKind::Arrow => {
                self.bump();
                let range = self.expression()?;
                self.close()?;
                Ok(ExprKind::FunctionSet {
                    domain: first,
                    range,
                })
            }
            TokenKind::Keyword(Keyword::Except) => {
                self.bump();
                let updates = self.list(Self::update)?;
                self.expect(TokenKind::RightBracket, "an operator, `,` or `]`")?;
                Ok(ExprKind::Except {
                    base: first,
                    updates,
                })
            }
            TokenKind::RightBracketSub => {
                self.bump();
                Ok(ExprKind::Square {
                    action: first,
                    subscript: self.subscript()?,
                })
            }
            _ => Err(self.unexpected("an operator, `->`, `EXCEPT`, or `]_` with a subscript")),
        }
    }

    /// Parses `![a].b = e`.
    fn update(&mut self) -> Parse<Update> {
        let start = self.expect(TokenKind::Bang, "`!`")?;

        let mut path = Vec::new();
        loop {
            match self.peek() {
                TokenKind::LeftBracket => path.push(ExceptStep::Index(self.indices()?)),
                TokenKind::Dot => {
                    self.bump();
                    path.push(ExceptStep::Field(self.expect_any_name("a field name")?));
                }
                TokenKind::Operator(operator) if operator.name == "=" && !path.is_empty() => break,
                _ if path.is_empty() => return Err(self.unexpected("`[` or `.`")),
                _ => return Err(self.unexpected("`[`, `.` or `=`")),
            }
        }

        self.bump();
        let value = self.expression()?;
        let span = self.span(start).to(value.span);
        Ok(Update { path, value, span })
    }

    /// Parses `<<a, b>>` or `<<A>>_v`.
    pub(super) fn angles(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let empty = self.peek() == TokenKind::RightAngle;
        let mut parts = if empty {
            Vec::new()
        } else {
            self.list(Self::expression)?
        };
        if self.eat(TokenKind::RightAngle) {
            return Ok(self.expr_from(start, ExprKind::Tuple(parts)));
        }

        if parts.len() != 1 || !self.eat(TokenKind::RightAngleSub) {
            return Err(self.unexpected("an operator, `,` or `>>`"));
        }
        let action = parts.remove(0);
        let subscript = self.subscript()?;
        Ok(self.expr_from(start, ExprKind::Angle { action, subscript }))
    }
}

/// The first part of an expression in braces.
enum First {
    Value(Expr),
    /// The names and the set of `{x \in S : p}`.
    Bound(Bound),
}

impl Parser<'_> {
    /// Parses `{a, b}`, `{x \in S : p}` or `{e : x \in S}`.
    pub(super) fn braces(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let kind = if self.peek() == TokenKind::RightBrace {
            ExprKind::SetEnum(Vec::new())
        } else {
            self.set()?
        };

        let expected = match &kind {
            ExprKind::SetFilter { .. } => "an operator or `}`",
            ExprKind::SetEnum(elements) if elements.len() == 1 => "an operator, `,`, `:` or `}`",
            _ => "an operator, `,` or `}`",
        };
        self.expect(TokenKind::RightBrace, expected)?;
        Ok(self.expr_from(start, kind))
    }

    fn set(&mut self) -> Parse<ExprKind> {
        match self.first()? {
            First::Bound(bound) => {
                // Skip the colon, which `first` has seen.
                self.bump();
                Ok(ExprKind::SetFilter {
                    bound,
                    predicate: self.expression()?,
                })
            }
            First::Value(value) if self.eat(TokenKind::Colon) => Ok(ExprKind::SetMap {
                value,
                bounds: self.bounds()?,
            }),
            First::Value(value) => {
                let mut elements = vec![value];
                while self.eat(TokenKind::Comma) {
                    elements.push(self.expression()?);
                }
                Ok(ExprKind::SetEnum(elements))
            }
        }
    }

    /// Parses the first part of an expression in braces.
    ///
    /// `x \in S` is a bound if `:` follows, and an expression if not. The operands are therefore
    /// read before they are grouped.
    fn first(&mut self) -> Parse<First> {
        if !self.at_bound(false) {
            return Ok(First::Value(self.expression()?));
        }

        let begin = self.at;
        let items = self.items()?;
        if self.peek() == TokenKind::Colon {
            Ok(First::Bound(self.bound_from_items(begin, items)?))
        } else {
            Ok(First::Value(self.group(items)?))
        }
    }

    /// Parses the subscript after `]_`, `>>_`, `WF_` and `SF_`: a name with arguments and
    /// qualifiers, or an expression in brackets.
    pub(super) fn subscript(&mut self) -> Parse<Expr> {
        let (expr, inner) = self.nested(|parser| match parser.peek() {
            TokenKind::Name => parser.named(),
            TokenKind::LeftParen => parser.parenthesised(),
            TokenKind::LeftBrace => parser.braces(),
            TokenKind::LeftBracket => parser.brackets(),
            TokenKind::LeftAngle => parser.angles(),
            _ => Err(parser.unexpected("a subscript: a name, or an expression in brackets")),
        })?;

        // The subscript did not pass through `operand`, so its own node is not counted yet.
        self.count_height(inner.saturating_add(1));
        Ok(expr)
    }

    /// Parses `WF_v(A)` or `SF_v(A)`.
    pub(super) fn fairness(&mut self, strong: bool) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let named = self.peek() == TokenKind::Name;
        let subscript = self.subscript()?;
        let (subscript, action) = match self.peek() {
            TokenKind::LeftParen => (subscript, self.parenthesised()?),
            // In `WF_v(A)`, `(A)` was read as the arguments of `v`, but it is the action.
            _ if named => self.split_action(subscript)?,
            _ => return Err(self.unexpected("`(` and an action")),
        };

        let kind = ExprKind::Fairness {
            strong,
            subscript,
            action,
        };
        Ok(self.expr_from(start, kind))
    }

    /// Splits the call `v(A)` into the subscript `v` and the action `A`.
    fn split_action(&mut self, mut subscript: Expr) -> Parse<(Expr, Expr)> {
        if let ExprKind::Apply { op, args } = &mut *subscript.kind
            && args.len() == 1
            && let Some(action) = args.pop()
        {
            let start = op.path.first().map_or(op.name.span, |(name, _)| name.span);
            subscript.span = start.to(op.name.span);
            return Ok((subscript, action));
        }
        Err(self.unexpected("`(` and an action"))
    }
}
