//! Splits a schedule line into tokens.

use super::text::TextError;

/// A word of letters and digits, `->`, or one other character. At the end of a line, the token is
/// empty.
#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub text: &'a str,
    /// The column in characters, starting at 1.
    column: usize,
}

/// The rest of a line, without its comment.
#[derive(Clone)]
pub(super) struct Line<'a> {
    number: usize,
    rest: &'a str,
    /// The column where `rest` starts.
    column: usize,
}

impl<'a> Line<'a> {
    pub(super) fn new(number: usize, text: &'a str) -> Line<'a> {
        let rest = text
            .split_once('#')
            .map_or(text, |(before, _comment)| before);
        Line {
            number,
            rest,
            column: 1,
        }
    }

    /// Consumes the next token.
    pub(super) fn next(&mut self) -> Token<'a> {
        self.next_of_length(token_length)
    }

    /// Consumes the next token. A word may contain hyphens.
    pub(super) fn next_with_hyphens(&mut self) -> Token<'a> {
        self.next_of_length(|text| {
            let end = text.find(|character: char| !character.is_alphanumeric() && character != '-');
            end.unwrap_or(text.len()).max(token_length(text))
        })
    }

    /// Consumes the next token. A word may contain underscores, as in `compare_and_set`.
    pub(super) fn next_name(&mut self) -> Token<'a> {
        self.next_of_length(|text| {
            let end = text.find(|character: char| !character.is_alphanumeric() && character != '_');
            end.unwrap_or(text.len()).max(token_length(text))
        })
    }

    /// Consumes everything up to the next space or `=`, such as `pre-vote` or `0.5`.
    pub(super) fn next_word(&mut self) -> Token<'a> {
        self.next_of_length(|text| {
            let end = text.find(|character: char| character.is_whitespace() || character == '=');
            end.unwrap_or(text.len()).max(token_length(text))
        })
    }

    /// Consumes a text in backticks if one comes next, and returns it without them.
    pub(super) fn next_quoted(&mut self) -> Option<&'a str> {
        let (quoted, after) = self.rest.trim_start().strip_prefix('`')?.split_once('`')?;
        self.advance(self.rest.len() - after.len());
        Some(quoted)
    }

    /// Consumes `text` if it comes next and is followed by a space or the end of the line.
    pub(super) fn accept_text(&mut self, text: &str) -> bool {
        let found = self
            .rest
            .strip_prefix(text)
            .is_some_and(|after| after.chars().next().is_none_or(char::is_whitespace));
        if found {
            self.advance(text.len());
        }
        found
    }

    fn next_of_length(&mut self, length: fn(&str) -> usize) -> Token<'a> {
        let spaces = self.rest.len() - self.rest.trim_start().len();
        self.advance(spaces);

        let column = self.column;
        let text = self.advance(length(self.rest));
        Token { text, column }
    }

    pub(super) fn peek(&self) -> Token<'a> {
        self.clone().next()
    }

    /// Consumes and returns the next `bytes` bytes.
    fn advance(&mut self, bytes: usize) -> &'a str {
        let (consumed, rest) = self.rest.split_at(bytes);
        self.column += consumed.chars().count();
        self.rest = rest;
        consumed
    }

    /// Consumes the next token if its text is `text`.
    pub(super) fn accept(&mut self, text: &str) -> bool {
        let found = self.peek().text == text;
        if found {
            self.next();
        }
        found
    }

    pub(super) fn expect(&mut self, text: &str) -> Result<(), TextError> {
        let token = self.next();
        if token.text == text {
            Ok(())
        } else {
            Err(self.error(token, format!("`{text}`")))
        }
    }

    pub(super) fn error(&self, token: Token<'_>, expected: impl Into<String>) -> TextError {
        let found = if token.text.is_empty() {
            "the end of the line".into()
        } else {
            format!("`{}`", token.text)
        };

        TextError {
            line: self.number,
            column: token.column,
            expected: expected.into(),
            found,
        }
    }
}

/// Returns the length of the first token, in bytes.
fn token_length(text: &str) -> usize {
    let word = text
        .find(|character: char| !character.is_alphanumeric())
        .unwrap_or(text.len());

    if word > 0 {
        word
    } else if text.starts_with("->") {
        2
    } else {
        text.chars().next().map_or(0, char::len_utf8)
    }
}
