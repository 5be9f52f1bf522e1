//! Token access and unexpected-token errors.

use super::{Parse, Parser};
use crate::ast::Ident;
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind};
use crate::source::Span;

impl Parser<'_> {
    /// Returns the token at offset `ahead`, whatever its column.
    pub(super) fn token(&self, ahead: usize) -> Token {
        // The last token marks the end, and stands for everything after the end.
        let last = self.tokens.len() - 1;
        self.tokens[last.min(self.at + ahead)]
    }

    /// Returns the kind of the token at offset `ahead`. Tokens outside the current item of a
    /// junction list have the kind `Outdented`.
    pub(super) fn ahead(&self, ahead: usize) -> TokenKind {
        let token = self.token(ahead);
        match self.bullet {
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
        let token = self.token(0);
        if self.at + 1 < self.tokens.len() {
            self.at += 1;
        }
        token
    }

    /// Returns the token before the current one.
    pub(super) fn previous(&self) -> Token {
        self.tokens[self.at - 1]
    }

    /// Returns true if the token at offset `ahead` is the operator with this canonical name.
    pub(super) fn is_operator(&self, ahead: usize, name: &str) -> bool {
        matches!(self.ahead(ahead), TokenKind::Operator(operator) if operator.name == name)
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

    /// Parses a module or field name, which may be a reserved word.
    pub(super) fn expect_any_name(&mut self, what: &str) -> Parse<Ident> {
        if !self.is_any_name(0) {
            return Err(self.unexpected(what));
        }
        let token = self.bump();
        Ok(self.ident(token))
    }

    /// Returns true if the token at offset `ahead` is a name or a reserved word.
    pub(super) fn is_any_name(&self, ahead: usize) -> bool {
        match self.ahead(ahead) {
            TokenKind::Name | TokenKind::Keyword(_) | TokenKind::Fairness { .. } => true,
            TokenKind::Operator(operator) => operator.is_word(),
            _ => false,
        }
    }

    /// Reports that the next token is not the expected one.
    pub(super) fn unexpected(&self, expected: &str) -> Box<Diagnostic> {
        let token = self.token(0);
        if token.kind == TokenKind::Bad {
            return self
                .lexical_error
                .clone()
                .expect("an invalid token has an error");
        }

        let message = format!("expected {expected}, found {}", self.describe(token));
        let error = Diagnostic::new(self.place(token), message);
        Box::new(self.explain(token, error))
    }

    /// Returns the location to mark for a token. The end of the text is marked right after the last
    /// token.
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
            TokenKind::End if self.behind(1) == Some(TokenKind::EndModule) => {
                "the end of the module".to_owned()
            }
            TokenKind::End => "the end of the file".to_owned(),
            TokenKind::String => format!("the string {}", self.text(token)),
            TokenKind::Number | TokenKind::Decimal => format!("the number {}", self.text(token)),
            TokenKind::Dashes => "a line of dashes".to_owned(),
            TokenKind::EndModule => "`====`, the end of the module".to_owned(),
            _ => format!("`{}`", self.text(token)),
        }
    }

    /// Returns the kind of an earlier token, or `None` before the start of the text.
    fn behind(&self, distance: usize) -> Option<TokenKind> {
        let index = self.at.checked_sub(distance)?;
        Some(self.tokens[index].kind)
    }

    /// Adds a hint for a common cause of the error.
    fn explain(&self, token: Token, error: Diagnostic) -> Diagnostic {
        if let Some(bullet) = self.bullet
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

        let operator_before = match self.behind(1) {
            Some(TokenKind::Operator(operator)) => Some(operator.name),
            _ => None,
        };
        let note = match (operator_before, token.kind) {
            (_, TokenKind::Bang) => {
                "`!` qualifies names; negation is written `~`, and inequality `#` or `/=`"
            }
            (Some("="), _) if self.behind(2) == Some(TokenKind::Bang) => {
                "inequality is written `#` or `/=`"
            }
            (Some(_), TokenKind::Operator(quote)) if quote.name == "'" => {
                "strings are written in double quotes: \"text\""
            }
            (_, TokenKind::Define) => "`==` begins a definition; equality is written `=`",
            (Some(_), _) => return self.explain_circled(error),
            (None, _) => return error,
        };
        error.note(note)
    }

    /// Explains that `(+)` is a single operator, so that `Op(+)` lacks an operand.
    fn explain_circled(&self, error: Diagnostic) -> Diagnostic {
        let text = self.text(self.previous());
        if !text.starts_with('(') {
            return error;
        }

        let inner = text.trim_matches(['(', ')']);
        error.note(format!(
            "`{text}` is one operator; to pass the operator `{inner}`, write `( {inner} )`"
        ))
    }
}
