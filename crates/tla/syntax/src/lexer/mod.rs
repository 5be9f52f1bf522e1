//! Splits the text of a module or a configuration file into tokens.
//!
//! Text before a module's header and after its last line is skipped. The lexer stops at the first
//! invalid token, and the parser reports the error when it gets there.

mod literals;
mod symbols;
#[cfg(test)]
mod tests;
pub(crate) mod token;

use crate::diagnostic::Diagnostic;
use crate::source::{FileId, Span};
use literals::{StringError, based_number, string_length};
use symbols::{longest_symbol, word_operator};
use token::{Keyword, Token, TokenKind, keyword};

pub(crate) use literals::{parse_number, unescape};

type LexResult<T> = Result<T, Box<Diagnostic>>;

/// The lexer's output. The last token is [`TokenKind::End`] or [`TokenKind::Bad`].
pub(crate) struct Tokens {
    /// The tokens, in order.
    pub tokens: Vec<Token>,
    /// The error at [`TokenKind::Bad`].
    pub error: Option<Box<Diagnostic>>,
}

/// Returns the tokens of the first module that begins at or after the byte `from`. Without such a
/// module, only the end token is returned.
pub(crate) fn module_tokens(file: FileId, text: &str, from: usize) -> Tokens {
    let start = header(text, from).unwrap_or(text.len());
    Lexer::new(file, text, start).run(true)
}

/// Tokenises an entire string, such as an expression or a configuration.
pub(crate) fn text_tokens(file: FileId, text: &str) -> Tokens {
    Lexer::new(file, text, 0).run(false)
}

/// Finds the next `---- MODULE`.
fn header(text: &str, mut from: usize) -> Option<usize> {
    while let Some(offset) = text[from..].find("----") {
        let start = from + offset;
        let end = start + run_length(&text[start..], '-');
        if text[end..].trim_start_matches(' ').starts_with("MODULE") {
            return Some(start);
        }
        from = end;
    }
    None
}

/// Finds the next header of the module `name`. It must be at the start of a line.
pub(crate) fn named_header(text: &str, mut from: usize, name: &str) -> Option<usize> {
    while let Some(start) = header(text, from) {
        let line = first_line(&text[start..]);
        let starts_line = start == 0 || text[..start].ends_with('\n');
        let title = line.trim_matches('-').trim();

        if starts_line && title.strip_prefix("MODULE").map(str::trim) == Some(name) {
            return Some(start);
        }
        from = start + line.len();
    }
    None
}

/// Finds the line `---- CONFIG name ----`.
pub(crate) fn config_header(text: &str, name: &str) -> Option<usize> {
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let dashes = line.starts_with("----") && line.trim_end().ends_with("----");
        let title = line.trim_end().trim_matches('-').trim();

        if dashes
            && let Some(("CONFIG", rest)) = title.split_once(char::is_whitespace)
            && rest.trim_start() == name
        {
            return Some(at);
        }
        at += line.len();
    }
    None
}

struct Lexer<'t> {
    file: FileId,
    text: &'t str,
    /// The offset of the next byte.
    at: usize,
    columns: Columns<'t>,
    tokens: Vec<Token>,
    /// The number of modules that are open.
    modules: usize,
}

impl<'t> Lexer<'t> {
    fn new(file: FileId, text: &'t str, start: usize) -> Lexer<'t> {
        Lexer {
            file,
            text,
            at: start,
            columns: Columns::new(text),
            tokens: Vec::new(),
            modules: 0,
        }
    }

    /// Reads the whole text, or only its first module.
    fn run(mut self, one_module: bool) -> Tokens {
        let error = self.read_tokens(one_module).err();
        match error {
            Some(_) => self.push(TokenKind::Bad, 0),
            None => self.push(TokenKind::End, 0),
        }

        Tokens {
            tokens: self.tokens,
            error,
        }
    }

    fn read_tokens(&mut self, one_module: bool) -> LexResult<()> {
        loop {
            self.skip_blanks()?;
            if self.rest().is_empty() {
                return Ok(());
            }

            let (kind, length) = self.next_token()?;
            self.push(kind, length);
            if one_module && self.closes_last_module(kind) {
                return Ok(());
            }
        }
    }

    fn push(&mut self, kind: TokenKind, length: usize) {
        let column = self.columns.of(self.at);
        let end = self.at + length;
        self.tokens.push(Token {
            kind,
            start: self.at as u32,
            end: end as u32,
            column,
        });
        self.at = end;
    }

    /// Counts module headers and terminators. Returns true at the end of the outermost module.
    fn closes_last_module(&mut self, kind: TokenKind) -> bool {
        match kind {
            TokenKind::Keyword(Keyword::Module) if self.previous_is_dashes() => self.modules += 1,
            TokenKind::EndModule => {
                self.modules = self.modules.saturating_sub(1);
                return self.modules == 0;
            }
            _ => {}
        }
        false
    }

    /// Returns true if a line of dashes comes before the token that was just added.
    fn previous_is_dashes(&self) -> bool {
        matches!(self.tokens[..], [.., previous, _] if previous.kind == TokenKind::Dashes)
    }

    fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }

    /// Skips white space and comments.
    fn skip_blanks(&mut self) -> LexResult<()> {
        loop {
            let rest = self.rest();
            // The last one is a byte order mark.
            let trimmed = rest.trim_start_matches([' ', '\t', '\n', '\r', '\u{c}', '\u{feff}']);
            self.at += rest.len() - trimmed.len();

            if trimmed.starts_with("\\*") {
                self.at += trimmed.find(['\n', '\r']).unwrap_or(trimmed.len());
            } else if trimmed.starts_with("(*") {
                self.at += self.block_comment(trimmed)?;
            } else {
                return Ok(());
            }
        }
    }

    /// Returns the length of the comment at the start of `text`.
    fn block_comment(&self, text: &str) -> LexResult<usize> {
        let bytes = text.as_bytes();
        let mut depth = 0_usize;
        let mut at = 0;
        while let Some(pair) = bytes.get(at..at + 2) {
            match pair {
                b"(*" => depth += 1,
                b"*)" => depth -= 1,
                _ => {
                    at += 1;
                    continue;
                }
            }

            at += 2;
            if depth == 0 {
                return Ok(at);
            }
        }

        let note = "each `(*` needs its own `*)`, even inside a comment";
        Err(self.error(0..2, "unterminated comment", note))
    }

    /// Returns the kind and the length of the next token.
    fn next_token(&self) -> LexResult<(TokenKind, usize)> {
        let rest = self.rest();
        match rest.as_bytes()[0] {
            b'"' => self.string(rest),
            b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' | b'_' => self.word(rest),
            // A decimal number can start with its dot, as in `.5`.
            b'.' if digits(&rest[1..]) > 0 => self.number(rest),
            b'-' if rest.starts_with("----") => Ok((TokenKind::Dashes, run_length(rest, '-'))),
            b'=' if rest.starts_with("====") => Ok((TokenKind::EndModule, run_length(rest, '='))),
            _ => self.symbol(rest),
        }
    }

    fn string(&self, rest: &str) -> LexResult<(TokenKind, usize)> {
        match string_length(rest) {
            Ok(length) => Ok((TokenKind::String, length)),
            Err(StringError::Unclosed) => {
                let note =
                    r#"a string ends with `"` on the same line; write `\n` for a line break"#;
                Err(self.error(0..first_line(rest).len(), "unterminated string", note))
            }
            Err(StringError::Escape(at)) => {
                let escape: String = rest[at..].chars().take(2).collect();
                let message = format!("unknown escape `{escape}` in a string");
                let note = r#"the escapes are `\\`, `\"`, `\n`, `\t`, `\r` and `\f`"#;
                Err(self.error(at..at + escape.len(), &message, note))
            }
        }
    }

    /// Reads a name, a reserved word, a number, `_`, `WF_` or `SF_`.
    fn word(&self, rest: &str) -> LexResult<(TokenKind, usize)> {
        let word = &rest[..word_length(rest)];

        // A name can start with a digit or `_`, but it needs a letter.
        if !word.bytes().any(|byte| byte.is_ascii_alphabetic()) {
            if word.starts_with('_') {
                return Ok((TokenKind::Underscore, 1));
            }
            return self.number(rest);
        }

        // In `WF_vars`, the subscript is a separate token.
        if word.starts_with("WF_") || word.starts_with("SF_") {
            let strong = word.starts_with('S');
            return Ok((TokenKind::Fairness { strong }, "WF_".len()));
        }

        let kind = if let Some(operator) = word_operator(word) {
            TokenKind::Operator(operator)
        } else if let Some(keyword) = keyword(word) {
            TokenKind::Keyword(keyword)
        } else {
            TokenKind::Name
        };
        Ok((kind, word.len()))
    }

    fn number(&self, rest: &str) -> LexResult<(TokenKind, usize)> {
        let length = digits(rest);

        // Without a digit after the dot, the dot belongs to the next token, as in `1..5`.
        if let Some(fraction) = rest[length..].strip_prefix('.')
            && digits(fraction) > 0
        {
            return Ok((TokenKind::Decimal, length + 1 + digits(fraction)));
        }
        self.integer(&rest[..length])
    }

    fn integer(&self, text: &str) -> LexResult<(TokenKind, usize)> {
        if parse_number(text).is_none() {
            let note = format!("the largest number is {}", i64::MAX);
            return Err(self.error(0..text.len(), "this number is too large", &note));
        }
        Ok((TokenKind::Number, text.len()))
    }

    /// Reads an operator, punctuation, a proof step number, or a number such as `\hFF`.
    fn symbol(&self, rest: &str) -> LexResult<(TokenKind, usize)> {
        if let Some(length) = step_length(rest) {
            return Ok((TokenKind::Step, length));
        }

        // `\o17` is an octal number, although `\o` is an operator.
        let symbol = longest_symbol(rest);
        if let Some(length) = based_number(rest)
            && symbol.is_none_or(|(_, symbol_length)| length > symbol_length)
        {
            return self.integer(&rest[..length]);
        }

        symbol.ok_or_else(|| {
            let character = rest.chars().next().expect("the text has not ended");
            let message = format!(
                "`{}` is not a valid character in TLA+",
                character.escape_debug()
            );
            let note = "names consist of ASCII letters, digits and `_`";
            self.error(0..character.len_utf8(), &message, note)
        })
    }

    /// Creates an error for some bytes of [`Self::rest`].
    fn error(&self, bytes: std::ops::Range<usize>, message: &str, note: &str) -> Box<Diagnostic> {
        let span = Span {
            file: self.file,
            start: (self.at + bytes.start) as u32,
            end: (self.at + bytes.end) as u32,
        };
        Box::new(Diagnostic::new(span, message).note(note))
    }
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or(text)
}

fn run_length(text: &str, character: char) -> usize {
    text.len() - text.trim_start_matches(character).len()
}

fn digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

fn word_length(text: &str) -> usize {
    text.bytes()
        .take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
        .count()
}

/// Returns the length of a proof step number (`<1>`, `<1>name`, `<1>2.`, `<+>`, `<*>`) at the start
/// of `text`.
fn step_length(text: &str) -> Option<usize> {
    let after = text.strip_prefix('<')?;
    // `level`, `name` and `dots` are the lengths of the three parts.
    let level = if after.starts_with(['+', '*']) {
        1
    } else {
        digits(after)
    };
    if level == 0 {
        return None;
    }

    let rest = after[level..].strip_prefix('>')?;
    let name = if rest.starts_with(['*', '-']) {
        1
    } else {
        word_length(rest)
    };
    let dots = run_length(&rest[name..], '.');
    Some("<>".len() + level + name + dots)
}

/// Tracks columns while the input is read from start to end.
struct Columns<'t> {
    text: &'t str,
    at: usize,
    column: u32,
}

impl<'t> Columns<'t> {
    fn new(text: &'t str) -> Columns<'t> {
        Columns {
            text,
            at: 0,
            column: 1,
        }
    }

    /// Returns a byte's one-based column. Offsets must not decrease between calls.
    fn of(&mut self, byte: usize) -> u32 {
        for character in self.text[self.at..byte].chars() {
            self.column = match character {
                '\n' | '\r' => 1,
                // Tab stops are at 1, 9, 17, ..., as in the reference parser SANY.
                '\t' => ((self.column - 1) / 8).saturating_mul(8).saturating_add(9),
                _ => self.column.saturating_add(1),
            };
        }

        self.at = byte;
        self.column
    }
}
