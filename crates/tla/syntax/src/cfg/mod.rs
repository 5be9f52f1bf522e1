//! TLC configuration files: values of constants, and the names of the definitions to check.
//!
//! Operators have their canonical names, as in [`ast`](super::ast). A file need not define a
//! behaviour, because some commands do not need one.

use std::rc::Rc;

use crate::ast::Ident;
use crate::diagnostic::{Diagnostic, nearest};
use crate::hash::Map;
use crate::lexer::token::{Token, TokenKind};
use crate::lexer::{Tokens, parse_number, text_tokens, unescape};
use crate::source::{FileId, Span};

mod embedded;
#[cfg(test)]
mod tests;

pub use embedded::embedded_config;

/// A configuration file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// `CONSTANT name = value`, in order.
    pub assignments: Vec<Assignment>,
    /// `CONSTANT name <- operator`, in order.
    pub substitutions: Vec<Substitution>,
    /// `INIT`.
    pub init: Option<Ident>,
    /// `NEXT`.
    pub next: Option<Ident>,
    /// `SPECIFICATION`, which excludes `INIT` and `NEXT`.
    pub specification: Option<Ident>,
    /// `INVARIANT`, in order.
    pub invariants: Vec<Ident>,
    /// `PROPERTY`, in order.
    pub properties: Vec<Ident>,
    /// `CONSTRAINT`, in order.
    pub constraints: Vec<Ident>,
    /// `ACTION_CONSTRAINT`, in order.
    pub action_constraints: Vec<Ident>,
    /// `SYMMETRY`.
    pub symmetry: Option<Ident>,
    /// `VIEW`.
    pub view: Option<Ident>,
    /// `ALIAS`.
    pub alias: Option<Ident>,
    /// `POSTCONDITION`, in order.
    pub postconditions: Vec<Ident>,
    /// `_POSSIBLE`: conditions that must be true in some state or step, in order.
    pub possible: Vec<Ident>,
    /// `CHECK_DEADLOCK`.
    pub check_deadlock: Option<(bool, Span)>,
}

/// `name = value`, `name = [Module] value` or `Op(1, 2) = value`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The constant. A qualified name is written `A!B`.
    pub name: Ident,
    /// The arguments in `Op(1, 2) = value`.
    pub args: Vec<Constant>,
    /// The module that contains the constant, if it is not the root module.
    pub module: Option<Ident>,
    /// The value.
    pub value: Constant,
}

/// `name <- operator` or `name <- [Module] operator`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Substitution {
    /// The replaced constant or definition. A qualified name is written `A!B`.
    pub name: Ident,
    /// The module in which it is replaced, or `None` for all modules.
    pub module: Option<Ident>,
    /// The definition of the root module that replaces it.
    pub replacement: Ident,
}

/// The value of a constant, and its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Constant {
    /// The value.
    pub kind: ConstantKind,
    /// The source location.
    pub span: Span,
}

/// The kinds of value that a configuration file can specify.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConstantKind {
    /// An integer.
    Number(i64),
    /// An unescaped string, without its quotes.
    String(Rc<str>),
    /// `TRUE` or `FALSE`.
    Bool(bool),
    /// A model value, which is only equal to itself.
    ModelValue(Rc<str>),
    /// A set, with its elements as written.
    Set(Vec<Constant>),
}

const KEYWORDS: &[&str] = &[
    "CONSTANT",
    "CONSTANTS",
    "INIT",
    "NEXT",
    "SPECIFICATION",
    "INVARIANT",
    "INVARIANTS",
    "PROPERTY",
    "PROPERTIES",
    "CONSTRAINT",
    "CONSTRAINTS",
    "ACTION_CONSTRAINT",
    "ACTION_CONSTRAINTS",
    "SYMMETRY",
    "VIEW",
    "ALIAS",
    "POSTCONDITION",
    "POSTCONDITIONS",
    "CHECK_DEADLOCK",
    "_POSSIBLE",
];

/// The maximum nesting of sets.
const MAX_SET_DEPTH: usize = 100;

type Parse<T> = Result<T, Diagnostic>;

/// Parses a configuration file.
///
/// ```
/// use modelfuzz_syntax::parse_config;
/// use modelfuzz_syntax::source::FileId;
///
/// let text = "CONSTANT N = 3 INIT Init NEXT Next INVARIANTS TypeOK Safe";
/// let config = parse_config(FileId(0), text)?;
/// assert_eq!(config.invariants.len(), 2);
/// # Ok::<(), modelfuzz_syntax::diagnostic::Diagnostic>(())
/// ```
///
/// # Errors
///
/// Returns the first error: invalid syntax, a duplicate statement, or statements that contradict
/// each other.
pub fn parse_config(file: FileId, text: &str) -> Result<Config, Diagnostic> {
    if u32::try_from(text.len()).is_err() {
        return Err(Diagnostic::nowhere("the configuration file is too large"));
    }

    let Tokens { tokens, error } = text_tokens(file, text);
    let mut parser = Parser {
        file,
        text,
        tokens,
        error,
        at: 0,
        config: Config::default(),
    };
    parser.statements()?;

    check_behaviour(&parser.config)?;
    check_constants(&parser.config)?;
    Ok(parser.config)
}

struct Parser<'t> {
    file: FileId,
    text: &'t str,
    tokens: Vec<Token>,
    /// The lexer error, if the last token is invalid.
    error: Option<Box<Diagnostic>>,
    /// The index of the current token. The parser never moves past the last token.
    at: usize,
    config: Config,
}

impl<'t> Parser<'t> {
    fn kind(&self) -> TokenKind {
        self.tokens[self.at].kind
    }

    fn word(&self) -> &'t str {
        let token = self.tokens[self.at];
        &self.text[token.start as usize..token.end as usize]
    }

    fn span(&self) -> Span {
        let token = self.tokens[self.at];
        Span {
            file: self.file,
            start: token.start,
            end: token.end,
        }
    }

    fn at_keyword(&self) -> bool {
        KEYWORDS.contains(&self.word())
    }

    fn at_end(&self) -> bool {
        matches!(self.kind(), TokenKind::End | TokenKind::Bad)
    }

    /// Consumes the current token if it is of this kind. Returns whether it matched.
    fn eat(&mut self, kind: TokenKind) -> bool {
        let found = self.kind() == kind;
        if found {
            self.at += 1;
        }
        found
    }

    fn unexpected(&self, expected: &str) -> Diagnostic {
        if self.kind() == TokenKind::Bad {
            return *self.error.clone().expect("an invalid token has an error");
        }

        let found = if self.at_end() {
            "the end of the file".to_owned()
        } else {
            format!("`{}`", self.word())
        };
        Diagnostic::new(self.span(), format!("expected {expected}, found {found}"))
    }

    fn statements(&mut self) -> Parse<()> {
        while self.kind() != TokenKind::End {
            if !self.at_keyword() {
                return Err(self.no_keyword());
            }

            let keyword = self.word();
            let place = self.span();
            self.at += 1;
            self.statement(keyword, place)?;
        }
        Ok(())
    }

    /// Returns the error for a token that cannot begin a statement.
    fn no_keyword(&self) -> Diagnostic {
        let word = self.word();
        if matches!(word, "_PERIODIC" | "_RL_REWARD") {
            let message = format!("the statement `{word}` is not supported");
            return Diagnostic::new(self.span(), message);
        }

        let error = self.unexpected("a keyword that begins a statement");
        match nearest(word, KEYWORDS.iter().copied()) {
            Some(keyword) => error.note(format!("did you mean `{keyword}`?")),
            None => error.note(format!("the keywords are {}", KEYWORDS.join(", "))),
        }
    }

    fn statement(&mut self, keyword: &str, place: Span) -> Parse<()> {
        match keyword {
            "CONSTANT" | "CONSTANTS" => self.constants(),
            "CHECK_DEADLOCK" => self.check_deadlock(place),
            "INIT" | "NEXT" | "SPECIFICATION" | "SYMMETRY" | "VIEW" | "ALIAS" => {
                self.single(keyword, place)
            }
            _ => self.list(keyword),
        }
    }

    /// Parses a statement with any number of names.
    fn list(&mut self, keyword: &str) -> Parse<()> {
        let mut names = self.names()?;
        let list = match keyword {
            "INVARIANT" | "INVARIANTS" => &mut self.config.invariants,
            "PROPERTY" | "PROPERTIES" => &mut self.config.properties,
            "CONSTRAINT" | "CONSTRAINTS" => &mut self.config.constraints,
            "ACTION_CONSTRAINT" | "ACTION_CONSTRAINTS" => &mut self.config.action_constraints,
            "_POSSIBLE" => &mut self.config.possible,
            "POSTCONDITION" | "POSTCONDITIONS" => &mut self.config.postconditions,
            _ => unreachable!("{keyword} takes no list of names"),
        };
        list.append(&mut names);
        Ok(())
    }

    /// Parses a statement with one name, which may occur only once.
    fn single(&mut self, keyword: &str, place: Span) -> Parse<()> {
        let name = self.name("a name")?;
        let slot = match keyword {
            "INIT" => &mut self.config.init,
            "NEXT" => &mut self.config.next,
            "SPECIFICATION" => &mut self.config.specification,
            "SYMMETRY" => &mut self.config.symmetry,
            "VIEW" => &mut self.config.view,
            "ALIAS" => &mut self.config.alias,
            _ => unreachable!("{keyword} does not take one name"),
        };

        match slot.replace(name) {
            Some(first) => Err(duplicate(keyword, place, first.span)),
            None => Ok(()),
        }
    }

    fn check_deadlock(&mut self, place: Span) -> Parse<()> {
        let value = match self.word() {
            "TRUE" => true,
            "FALSE" => false,
            _ => return Err(self.unexpected("`TRUE` or `FALSE`")),
        };
        let span = self.span();
        self.at += 1;

        match self.config.check_deadlock.replace((value, span)) {
            Some((_, first)) => Err(duplicate("CHECK_DEADLOCK", place, first)),
            None => Ok(()),
        }
    }

    /// Parses the names up to the next keyword.
    fn names(&mut self) -> Parse<Vec<Ident>> {
        let mut names = Vec::new();
        while self.kind() != TokenKind::End && !self.at_keyword() {
            if self.kind() == TokenKind::Comma {
                let error = self.unexpected("a name");
                return Err(error.note("separate names with spaces, not with commas"));
            }
            names.push(self.name("a name")?);
        }
        Ok(names)
    }

    /// Parses a name, which may be qualified, or an operator symbol.
    fn name(&mut self, what: &str) -> Parse<Ident> {
        if self.at_keyword() {
            return Err(self.unexpected(what));
        }

        let first = self.simple_name(what)?;
        let mut name = first.name.to_string();
        let mut span = first.span;
        while self.eat(TokenKind::Bang) {
            let next = self.simple_name("a name")?;
            name.push('!');
            name.push_str(&next.name);
            span = span.to(next.span);
        }

        Ok(Ident {
            name: Rc::from(name),
            span,
        })
    }

    fn simple_name(&mut self, what: &str) -> Parse<Ident> {
        let name = match self.kind() {
            // We reuse the TLA+ lexer, but reserved words are ordinary names here.
            TokenKind::Name | TokenKind::Keyword(_) => self.word(),
            TokenKind::Operator(operator) => operator.name,
            _ => return Err(self.unexpected(what)),
        };

        let ident = Ident {
            name: Rc::from(name),
            span: self.span(),
        };
        self.at += 1;
        Ok(ident)
    }

    fn constants(&mut self) -> Parse<()> {
        while self.kind() != TokenKind::End && !self.at_keyword() {
            self.constant()?;
        }
        Ok(())
    }

    /// Parses one assignment or replacement after `CONSTANT`.
    fn constant(&mut self) -> Parse<()> {
        let name = self.name("a constant name or a keyword")?;
        if self.eat(TokenKind::Substitute) {
            let module = self.module()?;
            let replacement = self.name("the name of a definition")?;
            self.config.substitutions.push(Substitution {
                name,
                module,
                replacement,
            });
            return Ok(());
        }

        let args = if self.eat(TokenKind::LeftParen) {
            self.values(TokenKind::RightParen, "`)`", 0)?
        } else {
            Vec::new()
        };
        if self.word() != "=" {
            return Err(self.no_assignment(&name));
        }
        self.at += 1;

        let module = self.module()?;
        let value = self.value(0)?;
        self.config.assignments.push(Assignment {
            name,
            args,
            module,
            value,
        });
        Ok(())
    }

    fn no_assignment(&self, name: &Ident) -> Diagnostic {
        let error = self.unexpected("`=` and a value, or `<-` and the name of a definition");

        // After a list of constants, a misspelt keyword looks like one more constant.
        match nearest(&name.name, KEYWORDS.iter().copied()) {
            Some(keyword) => {
                error.label(name.span, format!("did you mean the keyword `{keyword}`?"))
            }
            None => error,
        }
    }

    /// Parses `[Module]`, or nothing.
    fn module(&mut self) -> Parse<Option<Ident>> {
        if !self.eat(TokenKind::LeftBracket) {
            return Ok(None);
        }

        let name = self.simple_name("a module name")?;
        if self.eat(TokenKind::RightBracket) {
            Ok(Some(name))
        } else {
            Err(self.unexpected("`]`"))
        }
    }

    /// Parses comma-separated values up to the closing bracket.
    fn values(&mut self, close: TokenKind, what: &str, depth: usize) -> Parse<Vec<Constant>> {
        let mut values = Vec::new();
        if self.eat(close) {
            return Ok(values);
        }

        loop {
            values.push(self.value(depth)?);
            if self.eat(close) {
                return Ok(values);
            }
            if !self.eat(TokenKind::Comma) {
                return Err(self.unexpected(&format!("`,` or {what}")));
            }
        }
    }

    /// Parses a value. `depth` is the number of sets around it.
    fn value(&mut self, depth: usize) -> Parse<Constant> {
        let start = self.span();
        let word = self.word();
        let kind = match self.kind() {
            TokenKind::Number => ConstantKind::Number(self.number()),
            TokenKind::Operator(_) if word == "-" => return self.negative(start),
            TokenKind::String => ConstantKind::String(Rc::from(unescape(word))),
            TokenKind::LeftBrace if depth < MAX_SET_DEPTH => return self.set(start, depth),
            TokenKind::Name if word == "TRUE" || word == "FALSE" => {
                ConstantKind::Bool(word == "TRUE")
            }
            TokenKind::Name | TokenKind::Keyword(_) if !self.at_keyword() => {
                ConstantKind::ModelValue(Rc::from(word))
            }
            _ => return Err(self.no_value()),
        };

        self.at += 1;
        Ok(Constant { kind, span: start })
    }

    fn no_value(&self) -> Diagnostic {
        self.unexpected("a value").note(
            "values are numbers, strings, TRUE, FALSE, model values (names) and sets of these in \
             braces; for other values, write `<-` and the name of a definition",
        )
    }

    /// Returns the value of the current token, which is a number.
    fn number(&self) -> i64 {
        parse_number(self.word()).expect("the lexer rejects numbers that are too large")
    }

    /// Parses a negative number. The minus sign is a separate token.
    fn negative(&mut self, start: Span) -> Parse<Constant> {
        self.at += 1;
        if self.kind() != TokenKind::Number {
            return Err(self.unexpected("a number"));
        }

        let number = self.number();
        let span = start.to(self.span());
        self.at += 1;
        Ok(Constant {
            kind: ConstantKind::Number(-number),
            span,
        })
    }

    fn set(&mut self, start: Span, depth: usize) -> Parse<Constant> {
        self.at += 1;
        let elements = self.values(TokenKind::RightBrace, "`}`", depth + 1)?;
        // `values` has already skipped the closing brace.
        let end = self.tokens[self.at - 1].end;

        Ok(Constant {
            kind: ConstantKind::Set(elements),
            span: Span { end, ..start },
        })
    }
}

fn duplicate(keyword: &str, place: Span, first: Span) -> Diagnostic {
    Diagnostic::new(place, format!("duplicate statement {keyword}"))
        .label(first, "first given here")
}

/// Reports a configuration that defines the behaviour in two ways.
fn check_behaviour(config: &Config) -> Parse<()> {
    if let Some(specification) = &config.specification
        && let Some(other) = config.init.as_ref().or(config.next.as_ref())
    {
        let message = "SPECIFICATION cannot be combined with INIT or NEXT";
        let error = Diagnostic::new(other.span, message);
        return Err(error.label(specification.span, "the SPECIFICATION"));
    }
    Ok(())
}

/// Reports constants with two different values. Repeating the same value is allowed.
fn check_constants(config: &Config) -> Parse<()> {
    let assigned = config.assignments.iter().map(|assignment| Binding {
        name: &assignment.name,
        module: assignment.module.as_ref(),
        args: assignment.args.iter().map(show).collect(),
        value: show(&assignment.value),
    });
    let substituted = config.substitutions.iter().map(|substitution| Binding {
        name: &substitution.name,
        module: substitution.module.as_ref(),
        args: Vec::new(),
        value: format!("<- {}", substitution.replacement.name),
    });
    let bindings: Vec<Binding> = assigned.chain(substituted).collect();

    let mut seen = Map::default();
    for binding in &bindings {
        let name = &binding.name.name;
        let module = binding.module.map(|module| &module.name);
        let first = seen.entry((name, module, &binding.args)).or_insert(binding);

        if first.value != binding.value {
            let message = format!("constant `{name}` has two different values");
            let error = Diagnostic::new(binding.name.span, message);
            return Err(error.label(first.name.span, "first given here"));
        }
    }
    Ok(())
}

/// A constant and its value as text.
struct Binding<'c> {
    name: &'c Ident,
    module: Option<&'c Ident>,
    args: Vec<String>,
    value: String,
}

/// Returns a value as text, so that values can be compared without their locations.
fn show(value: &Constant) -> String {
    match &value.kind {
        ConstantKind::Number(number) => number.to_string(),
        ConstantKind::String(text) => format!("{text:?}"),
        ConstantKind::Bool(value) => value.to_string(),
        ConstantKind::ModelValue(name) => name.to_string(),
        ConstantKind::Set(elements) => format!(
            "{{{}}}",
            elements.iter().map(show).collect::<Vec<_>>().join(", ")
        ),
    }
}
