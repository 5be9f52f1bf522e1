//! Reads tokens, and reports unexpected ones.

use super::{Parse, Parser};
use crate::ast::Ident;
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind};
use crate::source::Span;

/// Replaces a missing token. This never happens, because the parser never moves past the last token.
const NO_TOKEN: Token = Token {
    kind: TokenKind::End,
    start: 0,
    end: 0,
    column: 1,
};

impl Parser<'_> {
    /// Returns the token at distance `ahead`, whatever its column.
    pub(super) fn raw(&self, ahead: usize) -> Token {
        self.tokens
            .get(self.at.saturating_add(ahead))
            .or(self.tokens.last())
            .copied()
            .unwrap_or(NO_TOKEN)
    }

    /// Returns the kind of the token at distance `ahead`. Tokens outside the current item of a junction list have the
    /// kind `Outdented`.
    pub(super) fn ahead(&self, ahead: usize) -> TokenKind {
        let token = self.raw(ahead);
        match self.fence {
            Some(bullet) if token.column <= bullet.column => TokenKind::Outdented,
            _ => token.kind,
        }
    }

    /// Returns the kind of the next token.
    pub(super) fn peek(&self) -> TokenKind {
        self.ahead(0)
    }

    /// Moves to the next token, unless it is the last, and returns the current one.
    pub(super) fn bump(&mut self) -> Token {
        let token = self.raw(0);
        if self.at + 1 < self.tokens.len() {
            self.at += 1;
        }
        token
    }

    /// Returns the token before the current one.
    pub(super) fn previous(&self) -> Token {
        self.tokens
            .get(self.at.wrapping_sub(1))
            .copied()
            .unwrap_or(NO_TOKEN)
    }

    pub(super) fn at_keyword(&self, keyword: Keyword) -> bool {
        self.peek() == TokenKind::Keyword(keyword)
    }

    /// Skips the next token if it has this kind.
    pub(super) fn eat(&mut self, kind: TokenKind) -> bool {
        let found = self.peek() == kind;
        if found {
            self.bump();
        }
        found
    }

    pub(super) fn eat_keyword(&mut self, keyword: Keyword) -> bool {
        self.eat(TokenKind::Keyword(keyword))
    }

    /// Skips the next token, which must have this kind.
    pub(super) fn expect(&mut self, kind: TokenKind, what: &str) -> Parse<Token> {
        if self.peek() == kind {
            Ok(self.bump())
        } else {
            Err(self.unexpected(what))
        }
    }

    pub(super) fn expect_keyword(&mut self, keyword: Keyword, what: &str) -> Parse<Token> {
        self.expect(TokenKind::Keyword(keyword), what)
    }

    pub(super) fn expect_name(&mut self, what: &str) -> Parse<Ident> {
        let token = self.expect(TokenKind::Name, what)?;
        Ok(self.ident(token))
    }

    /// Parses the name of a module or of a field, which may be a reserved word.
    pub(super) fn expect_any_name(&mut self, what: &str) -> Parse<Ident> {
        if !self.is_any_name(0) {
            return Err(self.unexpected(what));
        }
        let token = self.bump();
        Ok(self.ident(token))
    }

    /// Returns true if the token at distance `ahead` is a name or a reserved word.
    pub(super) fn is_any_name(&self, ahead: usize) -> bool {
        match self.ahead(ahead) {
            TokenKind::Name | TokenKind::Keyword(_) | TokenKind::Fairness { .. } => true,
            TokenKind::Operator(operator) => operator.is_word(),
            _ => false,
        }
    }

    /// Reports that the next token is not the expected one.
    pub(super) fn unexpected(&mut self, expected: &str) -> Box<Diagnostic> {
        let token = self.raw(0);
        if token.kind == TokenKind::Bad
            && let Some(error) = self.lexical_error.take()
        {
            return error;
        }
        let found = self.describe(token);
        let error = Diagnostic::new(
            self.place(token),
            format!("expected {expected}, found {found}"),
        );
        Box::new(self.explain(token, error))
    }

    /// Returns the place to mark for a token. The end of the text is marked right after the last token.
    fn place(&self, token: Token) -> Span {
        let span = self.span(token);
        match token.kind {
            TokenKind::End if self.at > 0 => Span {
                start: self.previous().end,
                end: self.previous().end,
                ..span
            },
            _ => span,
        }
    }

    fn describe(&self, token: Token) -> String {
        match token.kind {
            TokenKind::End | TokenKind::Bad if self.closes_module() => {
                "the end of the module".to_owned()
            }
            TokenKind::End | TokenKind::Bad => "the end of the file".to_owned(),
            TokenKind::String => format!("the string {}", self.text(token)),
            TokenKind::Number | TokenKind::Decimal => format!("the number {}", self.text(token)),
            TokenKind::Dashes => "a line of dashes".to_owned(),
            TokenKind::EndModule => "`====`, the end of the module".to_owned(),
            _ => format!("`{}`", self.text(token)),
        }
    }

    fn closes_module(&self) -> bool {
        self.tokens
            .iter()
            .rev()
            .nth(1)
            .is_some_and(|token| token.kind == TokenKind::EndModule)
    }

    /// Adds a hint for a common cause of the error.
    fn explain(&self, token: Token, error: Diagnostic) -> Diagnostic {
        if let Some(bullet) = self.fence
            && token.column <= bullet.column
            && !matches!(token.kind, TokenKind::End | TokenKind::EndModule)
        {
            let text = format!(
                "items of this list of `{}` must start to the right of column {}",
                self.text(bullet),
                bullet.column
            );
            return error.label(self.span(bullet), text);
        }
        match (self.previous().kind, token.kind) {
            (_, TokenKind::Bang) => error
                .note("`!` qualifies names; negation is written `~`, and inequality `#` or `/=`"),
            (TokenKind::Operator(operator), _)
                if operator.name == "=" && self.before_previous() == TokenKind::Bang =>
            {
                error.note("inequality is written `#` or `/=`")
            }
            (TokenKind::Operator(_), TokenKind::Operator(quote)) if quote.name == "'" => {
                error.note("strings are written in double quotes: \"text\"")
            }
            (_, TokenKind::Define) => {
                error.note("`==` begins a definition; equality is written `=`")
            }
            (TokenKind::Operator(_), _) => self.explain_circled(error),
            _ => error,
        }
    }

    fn before_previous(&self) -> TokenKind {
        self.tokens
            .get(self.at.wrapping_sub(2))
            .map_or(TokenKind::End, |token| token.kind)
    }

    /// Explains that `(+)` is a single operator, so that `Op(+)` lacks an operand.
    fn explain_circled(&self, error: Diagnostic) -> Diagnostic {
        let text = self.text(self.previous());
        match text
            .strip_prefix('(')
            .and_then(|rest| rest.strip_suffix(')'))
        {
            Some(inner) => error.note(format!(
                "`{text}` is one operator; to pass the operator `{inner}`, write `( {inner} )`"
            )),
            None => error,
        }
    }
}
