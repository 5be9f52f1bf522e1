//! Quantifiers, `CHOOSE`, `IF`, `CASE` and `LET`, and the names that they bind.
//!
//! These expressions extend as far to the right as possible.

use super::{Parse, Parser};
use crate::ast::{Bound, Expr, ExprKind, Ident, Pattern, Quantifier, Unit};
use crate::lexer::token::{Keyword, TokenKind};

impl Parser<'_> {
    /// Parses `\A x \in S : p` and the other quantifiers.
    pub(super) fn quantified(&mut self, quantifier: Quantifier) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let (bounds, expected) = match quantifier {
            Quantifier::All | Quantifier::Exists => {
                (self.quantifier_bounds()?, "an operator, `,` or `:`")
            }
            // Temporal quantifiers have no sets.
            Quantifier::TemporalAll | Quantifier::TemporalExists => {
                let pattern = Pattern::Names(self.names_pattern()?);
                (vec![Bound { pattern, set: None }], "`,` or `:`")
            }
        };
        self.expect(TokenKind::Colon, expected)?;

        let body = self.expression()?;
        let kind = ExprKind::Quantifier {
            quantifier,
            bounds,
            body,
        };
        Ok(self.expr_from(start, kind))
    }

    /// Parses names with their sets, or names without a set.
    pub(super) fn quantifier_bounds(&mut self) -> Parse<Vec<Bound>> {
        let pattern = self.pattern()?;
        if matches!(pattern, Pattern::Names(_)) && self.peek() == TokenKind::Colon {
            return Ok(vec![Bound { pattern, set: None }]);
        }

        let mut bounds = vec![self.set_bound(pattern)?];
        if self.eat(TokenKind::Comma) {
            bounds.extend(self.bounds()?);
        }
        Ok(bounds)
    }

    /// Parses `CHOOSE x \in S : p` or `CHOOSE x : p`.
    pub(super) fn choose(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let pattern = match self.peek() {
            TokenKind::LeftAngle => self.tuple_pattern()?,
            _ => Pattern::Names(vec![self.expect_name("the name of a bound variable")?]),
        };
        let (bound, expected) = if self.is_in(0) {
            (self.set_bound(pattern)?, "an operator or `:`")
        } else {
            (Bound { pattern, set: None }, r"`\in` or `:`")
        };
        self.expect(TokenKind::Colon, expected)?;

        let body = self.expression()?;
        Ok(self.expr_from(start, ExprKind::Choose { bound, body }))
    }

    /// Parses `IF p THEN a ELSE b`.
    pub(super) fn conditional(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let condition = self.expression()?;
        self.expect_keyword(Keyword::Then, "an operator or `THEN`")?;
        let then = self.expression()?;
        self.expect_keyword(Keyword::Else, "an operator or `ELSE`")?;
        let otherwise = self.expression()?;

        let kind = ExprKind::If {
            condition,
            then,
            otherwise,
        };
        Ok(self.expr_from(start, kind))
    }

    /// Parses `CASE p -> a [] q -> b [] OTHER -> c`.
    pub(super) fn case(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let mut arms = vec![self.arm()?];
        let mut other = None;
        while other.is_none() && self.at_box() {
            self.bump();
            if self.eat_keyword(Keyword::Other) {
                self.expect(TokenKind::Arrow, "`->`")?;
                other = Some(self.expression()?);
            } else {
                arms.push(self.arm()?);
            }
        }

        Ok(self.expr_from(start, ExprKind::Case { arms, other }))
    }

    fn arm(&mut self) -> Parse<(Expr, Expr)> {
        let guard = self.expression()?;
        self.expect(TokenKind::Arrow, "an operator or `->`")?;
        Ok((guard, self.expression()?))
    }

    /// Returns true if the next token is `[]`.
    pub(super) fn at_box(&self) -> bool {
        self.is_operator(0, "[]")
    }

    /// Parses `LET definitions IN body`.
    pub(super) fn let_in(&mut self) -> Parse<Expr> {
        let start = self.here();
        self.bump();

        let mut definitions = Vec::new();
        while !self.at_keyword(Keyword::In) {
            definitions.push(self.let_unit(definitions.is_empty())?);
        }
        if definitions.is_empty() {
            return Err(self.unexpected("a definition"));
        }

        self.bump();
        let body = self.expression()?;
        Ok(self.expr_from(start, ExprKind::Let { definitions, body }))
    }

    fn let_unit(&mut self, first: bool) -> Parse<Unit> {
        if self.at_keyword(Keyword::Recursive) {
            return self.recursive();
        }
        if self.at_definition() && !self.at_keyword(Keyword::Local) {
            return self.definition();
        }

        let expected = if first {
            "a definition"
        } else {
            "an operator, a definition or `IN`"
        };
        Err(self.unexpected(expected))
    }

    /// Parses one or more bounds, each with its set.
    pub(super) fn bounds(&mut self) -> Parse<Vec<Bound>> {
        self.list(|parser| {
            let pattern = parser.pattern()?;
            parser.set_bound(pattern)
        })
    }

    /// Parses `\in S` after the names of a bound.
    fn set_bound(&mut self, pattern: Pattern) -> Parse<Bound> {
        if !self.is_in(0) {
            let more = if matches!(pattern, Pattern::Names(_)) {
                r"`,` or `\in`"
            } else {
                r"`\in`"
            };
            return Err(self.unexpected(more));
        }

        self.bump();
        Ok(Bound {
            pattern,
            set: Some(self.expression()?),
        })
    }

    /// Parses `x, y` or `<<x, y>>`.
    pub(super) fn pattern(&mut self) -> Parse<Pattern> {
        if self.peek() == TokenKind::LeftAngle {
            self.tuple_pattern()
        } else {
            self.names_pattern().map(Pattern::Names)
        }
    }

    pub(super) fn names_pattern(&mut self) -> Parse<Vec<Ident>> {
        self.list(|parser| parser.expect_name("the name of a bound variable"))
    }

    fn tuple_pattern(&mut self) -> Parse<Pattern> {
        self.expect(TokenKind::LeftAngle, "`<<`")?;
        let names = if self.peek() == TokenKind::RightAngle {
            Vec::new()
        } else {
            self.names_pattern()?
        };
        self.expect(TokenKind::RightAngle, "`,` or `>>`")?;
        Ok(Pattern::Tuple(names))
    }

    /// Returns true if the token at offset `ahead` is `\in`.
    pub(super) fn is_in(&self, ahead: usize) -> bool {
        self.is_operator(ahead, r"\in")
    }

    /// Returns true before `x \in` and `<<x, y>> \in`. With `several`, also before `x, y \in`.
    pub(super) fn at_bound(&self, several: bool) -> bool {
        match self.peek() {
            TokenKind::Name if several => self.is_in(self.names_length(0)),
            TokenKind::Name => self.is_in(1),
            TokenKind::LeftAngle => {
                // The names start after `<<`, and `>>` must follow them.
                let close = 1 + self.names_length(1);
                self.ahead(close) == TokenKind::RightAngle && self.is_in(close + 1)
            }
            _ => false,
        }
    }

    /// Counts the tokens of a list of names that starts at offset `ahead`.
    fn names_length(&self, ahead: usize) -> usize {
        if self.ahead(ahead) != TokenKind::Name {
            return 0;
        }

        let mut length = 1;
        while self.ahead(ahead + length) == TokenKind::Comma
            && self.ahead(ahead + length + 1) == TokenKind::Name
        {
            length += 2;
        }
        length
    }

    /// Parses the pattern that starts at an earlier token.
    pub(super) fn pattern_at(&mut self, begin: usize) -> Parse<Pattern> {
        let after = std::mem::replace(&mut self.at, begin);
        let pattern = self.pattern();
        self.at = after;
        pattern
    }
}
