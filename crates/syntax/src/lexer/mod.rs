//! Splits the text of a module or a configuration file into tokens.
//!
//! Text before the header of a module and after its last line is skipped. The lexer stops at the first invalid token.
//! The parser reports the error when it reaches this token.

use crate::ast::Quantifier;
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind, keyword};
use crate::operators::{Fixity, OPERATORS};
use crate::source::{FileId, Span};

pub(crate) mod token;

/// The tokens of a text. The last token is [`TokenKind::End`] or [`TokenKind::Bad`].
pub(crate) struct Tokens {
    /// The tokens, in order.
    pub tokens: Vec<Token>,
    /// The error at [`TokenKind::Bad`].
    pub error: Option<Box<Diagnostic>>,
}

/// Returns the tokens of the first module that begins at or after the byte `from`. Without such a module, only the
/// end token is returned.
pub(crate) fn module_tokens(file: FileId, text: &str, from: usize) -> Tokens {
    let start = header(text, from).unwrap_or(text.len());
    Lexer::new(file, text, start).run(true)
}

pub(crate) fn text_tokens(file: FileId, text: &str) -> Tokens {
    Lexer::new(file, text, 0).run(false)
}

/// Finds the next `---- MODULE`.
fn header(text: &str, mut from: usize) -> Option<usize> {
    while let Some(found) = text.get(from..).and_then(|rest| rest.find("----")) {
        let start = from + found;
        let dashes = text.get(start..).unwrap_or("");
        let after = dashes.trim_start_matches('-');
        if after.trim_start_matches(' ').starts_with("MODULE") {
            return Some(start);
        }
        from = start + (dashes.len() - after.len());
    }
    None
}

/// Finds the next header of the module `name`. It must be at the start of a line.
pub(crate) fn named_header(text: &str, mut from: usize, name: &str) -> Option<usize> {
    while let Some(start) = header(text, from) {
        let line = text
            .get(start..)
            .and_then(|rest| rest.lines().next())
            .unwrap_or("");
        let named = line
            .trim_matches('-')
            .trim()
            .strip_prefix("MODULE")
            .is_some_and(|rest| rest.trim() == name);
        if named
            && text
                .get(..start)
                .is_some_and(|before| before.is_empty() || before.ends_with('\n'))
        {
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
        let named = title
            .strip_prefix("CONFIG")
            .and_then(|rest| rest.trim_start().strip_prefix(name));
        if dashes && named == Some("") && title.len() > "CONFIG".len() + name.len() {
            return Some(at);
        }
        at += line.len();
    }
    None
}

struct Lexer<'t> {
    file: FileId,
    text: &'t str,
    at: usize,
    columns: Columns<'t>,
    symbols: Symbols,
    tokens: Vec<Token>,
    /// The number of modules that are open.
    modules: usize,
}

impl<'t> Lexer<'t> {
    fn new(file: FileId, text: &'t str, start: usize) -> Lexer<'t> {
        let columns = Columns::new(text);
        Lexer {
            file,
            text,
            at: start,
            columns,
            symbols: Symbols::new(),
            tokens: Vec::new(),
            modules: 0,
        }
    }

    fn run(mut self, module: bool) -> Tokens {
        loop {
            let error = match self.skip_blanks().and_then(|()| self.next_kind()) {
                Ok(None) => None,
                Ok(Some((kind, length))) => {
                    self.push(kind, length);
                    if !(module && self.closes_last_module(kind)) {
                        continue;
                    }
                    None
                }
                Err(error) => Some(error),
            };
            let kind = if error.is_some() {
                TokenKind::Bad
            } else {
                TokenKind::End
            };
            self.push(kind, 0);
            return Tokens {
                tokens: self.tokens,
                error,
            };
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

    /// Counts headers and ends of modules. Returns true at the end of the outermost module.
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

    fn previous_is_dashes(&self) -> bool {
        self.tokens
            .iter()
            .rev()
            .nth(1)
            .is_some_and(|token| token.kind == TokenKind::Dashes)
    }

    fn rest(&self) -> &'t str {
        self.text.get(self.at..).unwrap_or("")
    }

    fn skip_blanks(&mut self) -> Result<(), Box<Diagnostic>> {
        loop {
            let rest = self.rest();
            let trimmed = rest.trim_start_matches([' ', '\t', '\n', '\r', '\u{c}']);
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
    fn block_comment(&self, text: &str) -> Result<usize, Box<Diagnostic>> {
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
        let message = "unterminated comment";
        Err(self.error(
            self.at,
            self.at + 2,
            message,
            "each `(*` needs its own `*)`, also inside a comment",
        ))
    }

    /// Returns the next token and its length, or `None` at the end of the text.
    fn next_kind(&self) -> Result<Option<(TokenKind, usize)>, Box<Diagnostic>> {
        let rest = self.rest();
        let Some(first) = rest.as_bytes().first() else {
            return Ok(None);
        };
        let found = match first {
            b'"' => self.string(rest)?,
            b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' | b'_' => self.word(rest)?,
            b'.' if rest.get(1..).is_some_and(|after| digits(after) > 0) => {
                (TokenKind::Decimal, 1 + digits(rest.get(1..).unwrap_or("")))
            }
            b'-' if rest.starts_with("----") => (TokenKind::Dashes, run_length(rest, '-')),
            b'=' if rest.starts_with("====") => (TokenKind::EndModule, run_length(rest, '=')),
            _ => self.symbol(rest)?,
        };
        Ok(Some(found))
    }

    fn string(&self, rest: &str) -> Result<(TokenKind, usize), Box<Diagnostic>> {
        string_length(rest)
            .map(|length| (TokenKind::String, length))
            .map_err(|error| match error {
                StringError::Unclosed => {
                    let line = rest.lines().next().map_or(1, str::len);
                    let message = "unterminated string";
                    self.error(
                        self.at,
                        self.at + line,
                        message,
                        r#"a string ends with `"` on the same line; write `\n` for a line break"#,
                    )
                }
                StringError::Escape(at) => {
                    let length = rest
                        .get(at + 1..)
                        .and_then(|after| after.chars().next())
                        .map_or(1, |next| 1 + next.len_utf8());
                    let start = self.at + at;
                    let message = format!(
                        "unknown escape `{}` in a string",
                        rest.get(at..at + length).unwrap_or("\\")
                    );
                    self.error(
                        start,
                        start + length,
                        &message,
                        r#"the escapes are `\\`, `\"`, `\n`, `\t`, `\r` and `\f`"#,
                    )
                }
            })
    }

    /// Reads a name, a reserved word, a number, `_`, `WF_` or `SF_`.
    fn word(&self, rest: &str) -> Result<(TokenKind, usize), Box<Diagnostic>> {
        let length = word_length(rest);
        let word = rest.get(..length).unwrap_or("");
        if !word.bytes().any(|byte| byte.is_ascii_alphabetic()) {
            return if word.starts_with('_') {
                Ok((TokenKind::Underscore, 1))
            } else {
                self.number(rest)
            };
        }
        if word.starts_with("WF_") || word.starts_with("SF_") {
            return Ok((
                TokenKind::Fairness {
                    strong: word.starts_with('S'),
                },
                3,
            ));
        }
        let reserved = || keyword(word).map(TokenKind::Keyword);
        Ok((
            word_operator(word)
                .or_else(reserved)
                .unwrap_or(TokenKind::Name),
            length,
        ))
    }

    fn number(&self, rest: &str) -> Result<(TokenKind, usize), Box<Diagnostic>> {
        let length = digits(rest);
        let fraction = rest
            .get(length..)
            .and_then(|after| after.strip_prefix('.'))
            .map_or(0, digits);
        if fraction > 0 {
            Ok((TokenKind::Decimal, length + 1 + fraction))
        } else {
            self.checked_number(rest, length)
        }
    }

    fn checked_number(
        &self,
        rest: &str,
        length: usize,
    ) -> Result<(TokenKind, usize), Box<Diagnostic>> {
        if parse_number(rest.get(..length).unwrap_or("")).is_some() {
            return Ok((TokenKind::Number, length));
        }
        let message = "this number is too large";
        Err(self.error(
            self.at,
            self.at + length,
            message,
            &format!("the largest number is {}", i64::MAX),
        ))
    }

    fn symbol(&self, rest: &str) -> Result<(TokenKind, usize), Box<Diagnostic>> {
        if let Some(length) = step_length(rest) {
            return Ok((TokenKind::Step, length));
        }
        let longest = self.symbols.longest(rest);
        if let Some(length) = based_number(rest)
            && longest.is_none_or(|(_, other)| length > other)
        {
            return self.checked_number(rest, length);
        }
        longest.ok_or_else(|| {
            let character = rest.chars().next().unwrap_or_default();
            let message = format!("`{}` is not a character of TLA+", character.escape_debug());
            self.error(
                self.at,
                self.at + character.len_utf8(),
                &message,
                NO_CHARACTER,
            )
        })
    }

    fn error(&self, start: usize, end: usize, message: &str, note: &str) -> Box<Diagnostic> {
        let span = Span {
            file: self.file,
            start: start as u32,
            end: end as u32,
        };
        Box::new(Diagnostic::new(span, message).note(note))
    }
}

const NO_CHARACTER: &str = "names consist of ASCII letters, digits and `_`";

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

/// Returns the length of the number of a proof step (`<1>`, `<1>name`, `<1>2.`, `<+>`, `<*>`) at the start of `text`.
fn step_length(text: &str) -> Option<usize> {
    let after = text.strip_prefix('<')?;
    let level = if after.starts_with(['+', '*']) {
        1
    } else {
        digits(after)
    };
    let rest = after
        .get(level..)?
        .strip_prefix('>')
        .filter(|_| level > 0)?;
    let name = word_length(rest);
    let name = if name == 0 && rest.starts_with(['*', '-']) {
        1
    } else {
        name
    };
    Some(2 + level + name + run_length(rest.get(name..)?, '.'))
}

#[cfg(test)]
mod tests;

/// Symbols that are not operators.
const PUNCTUATION: &[(&str, TokenKind)] = &[
    ("(", TokenKind::LeftParen),
    (")", TokenKind::RightParen),
    ("[", TokenKind::LeftBracket),
    ("]", TokenKind::RightBracket),
    ("]_", TokenKind::RightBracketSub),
    ("{", TokenKind::LeftBrace),
    ("}", TokenKind::RightBrace),
    ("<<", TokenKind::LeftAngle),
    ("⟨", TokenKind::LeftAngle),
    (">>", TokenKind::RightAngle),
    ("⟩", TokenKind::RightAngle),
    (">>_", TokenKind::RightAngleSub),
    ("⟩_", TokenKind::RightAngleSub),
    (",", TokenKind::Comma),
    (":", TokenKind::Colon),
    ("::", TokenKind::ColonColon),
    ("∷", TokenKind::ColonColon),
    (".", TokenKind::Dot),
    ("==", TokenKind::Define),
    ("≜", TokenKind::Define),
    ("!", TokenKind::Bang),
    ("@", TokenKind::At),
    ("->", TokenKind::Arrow),
    ("→", TokenKind::Arrow),
    ("<-", TokenKind::Substitute),
    ("←", TokenKind::Substitute),
    ("|->", TokenKind::MapsTo),
    ("↦", TokenKind::MapsTo),
    (r"\A", TokenKind::Quantifier(Quantifier::All)),
    (r"\forall", TokenKind::Quantifier(Quantifier::All)),
    ("∀", TokenKind::Quantifier(Quantifier::All)),
    (r"\E", TokenKind::Quantifier(Quantifier::Exists)),
    (r"\exists", TokenKind::Quantifier(Quantifier::Exists)),
    ("∃", TokenKind::Quantifier(Quantifier::Exists)),
    (r"\AA", TokenKind::Quantifier(Quantifier::TemporalAll)),
    (r"\EE", TokenKind::Quantifier(Quantifier::TemporalExists)),
    ("ℕ", TokenKind::Name),
    ("ℤ", TokenKind::Name),
    ("ℝ", TokenKind::Name),
];

/// All symbols, grouped by their first byte, with the longest first.
pub(crate) struct Symbols {
    by_first: Vec<Vec<(&'static str, TokenKind)>>,
}

impl Symbols {
    pub fn new() -> Symbols {
        let mut by_first = vec![Vec::new(); 256];

        let operators = OPERATORS.iter().filter(|operator| !operator.is_word());
        let operators = operators.flat_map(|one| {
            one.spellings()
                .map(move |spelling| (spelling, TokenKind::Operator(one)))
        });
        for entry in PUNCTUATION.iter().copied().chain(operators) {
            let first = entry.0.as_bytes().first().copied().unwrap_or_default();
            if let Some(bucket) = by_first.get_mut(usize::from(first)) {
                bucket.push(entry);
            }
        }
        by_first
            .iter_mut()
            .for_each(|bucket: &mut Vec<(&str, TokenKind)>| {
                bucket.sort_by_key(|entry| std::cmp::Reverse(entry.0.len()))
            });
        Symbols { by_first }
    }

    /// Returns the longest symbol at the start of `text`, and its length in bytes.
    pub fn longest(&self, text: &str) -> Option<(TokenKind, usize)> {
        let bucket = self.by_first.get(usize::from(*text.as_bytes().first()?))?;
        let (spelling, kind) = bucket
            .iter()
            .find(|(spelling, _)| text.starts_with(spelling))?;
        Some((*kind, spelling.len()))
    }
}

/// Returns the kind of a word that is an operator, such as `SUBSET`.
fn word_operator(word: &str) -> Option<TokenKind> {
    if !matches!(word.as_bytes().first(), Some(b'D' | b'E' | b'S' | b'U')) {
        return None;
    }
    crate::operators::find(word, Fixity::Prefix).map(TokenKind::Operator)
}

/// Returns the length of a binary, octal or hexadecimal number (`\b101`, `\o17`, `\hFF`) at the start of `text`.
pub(crate) fn based_number(text: &str) -> Option<usize> {
    let (radix, digits) = radix(text)?;
    let length = digits
        .bytes()
        .take_while(|byte| char::from(*byte).is_digit(radix))
        .count();
    (length > 0).then_some(length + 2)
}

/// Splits a number such as `\b101` into its base and its digits.
fn radix(text: &str) -> Option<(u32, &str)> {
    let rest = text.strip_prefix('\\')?;
    let radix = match rest.as_bytes().first()? {
        b'b' | b'B' => 2,
        b'o' | b'O' => 8,
        b'h' | b'H' => 16,
        _ => return None,
    };
    rest.get(1..).map(|digits| (radix, digits))
}

/// Returns the value of a number, or `None` if it is larger than `i64::MAX`.
pub(crate) fn parse_number(text: &str) -> Option<i64> {
    let (radix, digits) = radix(text).unwrap_or((10, text));
    i64::from_str_radix(digits, radix).ok()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StringError {
    /// The line ends before the closing quote.
    Unclosed,
    /// The escape sequence at this byte is unknown.
    Escape(usize),
}

/// Returns the length of the string at the start of `text`, including its quotes.
pub(crate) fn string_length(text: &str) -> Result<usize, StringError> {
    let mut bytes = text.bytes().enumerate().skip(1);
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' => return Ok(at + 1),
            b'\n' | b'\r' => break,
            b'\\' => match bytes.next() {
                Some((_, b'n' | b't' | b'r' | b'f' | b'\\' | b'"')) => {}
                Some((_, b'\n' | b'\r')) | None => break,
                Some(_) => return Err(StringError::Escape(at)),
            },
            _ => {}
        }
    }
    Err(StringError::Unclosed)
}

/// Returns the text of a string literal, without its quotes and with its escapes replaced.
pub(crate) fn unescape(quoted: &str) -> String {
    let inner = quoted
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'))
        .unwrap_or(quoted);
    let mut value = String::with_capacity(inner.len());
    let mut characters = inner.chars();
    while let Some(character) = characters.next() {
        value.push(match character {
            '\\' => escaped(characters.next()),
            other => other,
        });
    }
    value
}

fn escaped(character: Option<char>) -> char {
    match character {
        Some('n') => '\n',
        Some('t') => '\t',
        Some('r') => '\r',
        Some('f') => '\u{c}',
        Some(other) => other,
        None => '\\',
    }
}

/// Counts columns while a text is read from front to back.
pub(crate) struct Columns<'t> {
    text: &'t str,
    at: usize,
    column: u32,
}

impl<'t> Columns<'t> {
    pub fn new(text: &'t str) -> Columns<'t> {
        Columns {
            text,
            at: 0,
            column: 1,
        }
    }

    /// Returns the column of a byte, counted from 1. Each call must ask for a later byte than the one before.
    pub fn of(&mut self, byte: usize) -> u32 {
        for character in self.text.get(self.at..byte).unwrap_or("").chars() {
            self.column = match character {
                '\n' | '\r' => 1,
                // Tab stops are at 1, 9, 17, ..., as in the reference parser SANY.
                '\t' => ((self.column - 1) / 8).saturating_mul(8).saturating_add(9),
                _ => self.column.saturating_add(1),
            };
        }
        self.at = self.at.max(byte);
        self.column
    }
}
