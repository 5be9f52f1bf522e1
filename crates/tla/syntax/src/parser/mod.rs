//! A recursive-descent parser for TLA+ modules and expressions.
//!
//! - Operators: [`expression`] reads operands and operators. [`precedence`] then groups them by
//!   their precedence ranges, and reports groupings that are ambiguous.
//! - Junction lists: inside an item, every token at or to the left of the bullet column has the
//!   kind [`TokenKind::Outdented`]. No rule accepts this kind, so the item ends there.
//! - Depth: both source nesting and tree height are bounded. Neither the parser nor
//!   the functions that traverse the tree can overflow the stack.

use std::rc::Rc;

use crate::ast::{Expr, Ident, Module};
use crate::diagnostic::Diagnostic;
use crate::hash::Map;
use crate::lexer::token::{Token, TokenKind};
use crate::lexer::{Tokens, module_tokens, text_tokens};
use crate::source::{FileId, Span};

mod binders;
mod brackets;
mod cursor;
mod expression;
mod module;
mod precedence;
mod proof;
#[cfg(test)]
pub(super) mod tests;

/// The maximum nesting of the text. Unoptimised builds need at most 6.4 kB of stack per level, so
/// the parser fits into a thread with 2 MiB.
pub(crate) const MAX_NESTING: u32 = 250;

/// The maximum height of an expression. Each operator of a chain adds one to the height, but
/// nothing to the nesting.
pub const DEPTH_LIMIT: u32 = 500;

/// The result of a parsing function. The error is boxed because it is large and rare.
type Parse<T> = Result<T, Box<Diagnostic>>;

/// Parses a module. Text before and after the module is ignored.
///
/// ```
/// use modelfuzz_syntax::parse_module;
/// use modelfuzz_syntax::source::FileId;
///
/// let module = parse_module(FileId(0), "---- MODULE Clock ----
/// VARIABLE hour
/// ====")?;
/// assert_eq!(&*module.name.name, "Clock");
/// # Ok::<(), modelfuzz_syntax::diagnostic::Diagnostic>(())
/// ```
///
/// # Errors
///
/// Returns the first syntax error.
pub fn parse_module(file: FileId, text: &str) -> Result<Module, Diagnostic> {
    parse_with_references(file, text, 0).map(|(module, _)| module)
}

/// Parses the first module that starts at or after the byte `from`. Also returns the modules that
/// it extends or instantiates.
///
/// Each of these modules is returned once, in the order of the first reference. Inner modules, and
/// modules that only proofs refer to, are omitted.
pub(crate) fn parse_with_references(
    file: FileId,
    text: &str,
    from: usize,
) -> Result<(Module, Vec<Ident>), Diagnostic> {
    check_size(text)?;

    let mut parser = Parser::new(file, text, module_tokens(file, text, from));
    let module = parser.root_module().map_err(|error| *error)?;
    Ok((module, parser.references))
}

/// Parses a string as a single expression.
///
/// ```
/// use modelfuzz_syntax::source::FileId;
/// use modelfuzz_syntax::{parse_expression, pretty};
///
/// let expr = parse_expression(FileId(0), r"(a \land (b)) => c")?;
/// assert_eq!(pretty::expression(&expr), r"a /\ b => c");
/// # Ok::<(), modelfuzz_syntax::diagnostic::Diagnostic>(())
/// ```
///
/// # Errors
///
/// Returns the first syntax error.
pub fn parse_expression(file: FileId, text: &str) -> Result<Expr, Diagnostic> {
    check_size(text)?;

    let mut parser = Parser::new(file, text, text_tokens(file, text));
    let expr = parser.expression().map_err(|error| *error)?;
    parser
        .expect(TokenKind::End, "the end of the input")
        .map_err(|error| *error)?;
    Ok(expr)
}

/// Rejects input that is too long for the 32-bit offsets in a [`Span`].
fn check_size(text: &str) -> Result<(), Diagnostic> {
    if u32::try_from(text.len()).is_ok() {
        return Ok(());
    }
    Err(Diagnostic::nowhere(format!(
        "a file of {} bytes is too large; the limit is {} bytes",
        text.len(),
        u32::MAX
    )))
}

struct Parser<'t> {
    file: FileId,
    text: &'t str,
    tokens: Vec<Token>,
    /// The error at which the lexer stopped.
    lexical_error: Option<Box<Diagnostic>>,
    /// The index of the next token.
    at: usize,
    /// The first bullet of the innermost junction list.
    bullet: Option<Token>,
    /// The current nesting depth of the text.
    depth: u32,
    /// The height of the tallest expression since this field was last reset.
    height: u32,
    /// Whether the parser is inside a proof, where names of proof steps are expressions.
    in_proof: bool,
    /// The external modules referenced so far.
    references: Vec<Ident>,
    /// The inner modules that are visible here.
    inner_modules: Vec<Rc<str>>,
    /// Interned names, so that equal names share memory.
    names: Map<&'t str, Rc<str>>,
}

impl<'t> Parser<'t> {
    fn new(file: FileId, text: &'t str, tokens: Tokens) -> Parser<'t> {
        Parser {
            file,
            text,
            tokens: tokens.tokens,
            lexical_error: tokens.error,
            at: 0,
            bullet: None,
            depth: 0,
            height: 0,
            in_proof: false,
            references: Vec::new(),
            inner_modules: Vec::new(),
            names: Map::default(),
        }
    }

    fn span(&self, token: Token) -> Span {
        Span {
            file: self.file,
            start: token.start,
            end: token.end,
        }
    }

    fn text(&self, token: Token) -> &'t str {
        &self.text[token.start as usize..token.end as usize]
    }

    fn intern(&mut self, name: &'t str) -> Rc<str> {
        self.names
            .entry(name)
            .or_insert_with(|| Rc::from(name))
            .clone()
    }

    /// Records a reference to a module.
    fn refer(&mut self, module: &Ident) {
        let name = &module.name;
        let known = self.inner_modules.contains(name)
            || self.references.iter().any(|known| known.name == *name);
        if !self.in_proof && !known {
            self.references.push(module.clone());
        }
    }

    /// Returns the identifier of a token. Operators get their canonical names.
    fn ident(&mut self, token: Token) -> Ident {
        let text = self.text(token);
        let name = match (token.kind, text) {
            (TokenKind::Operator(operator), _) => operator.name,
            (_, "ℕ") => "Nat",
            (_, "ℤ") => "Int",
            (_, "ℝ") => "Real",
            _ => text,
        };

        Ident {
            name: self.intern(name),
            span: self.span(token),
        }
    }

    /// Runs a parsing function one level deeper. Also returns the height of the tallest expression
    /// that it parsed.
    pub(super) fn nested<T>(
        &mut self,
        production: impl FnOnce(&mut Self) -> Parse<T>,
    ) -> Parse<(T, u32)> {
        self.check_depth()?;

        self.depth += 1;
        let outer = std::mem::take(&mut self.height);
        let result = production(self);
        let inner = std::mem::replace(&mut self.height, outer);
        self.depth -= 1;

        result.map(|value| (value, inner))
    }

    fn check_depth(&self) -> Parse<()> {
        if self.depth < MAX_NESTING {
            return Ok(());
        }

        let message = format!("this is nested too deeply; the limit is {MAX_NESTING} levels");
        let note = "extract a subexpression into a separate definition";
        Err(Box::new(Diagnostic::new(self.here(), message).note(note)))
    }

    /// Records the height of a subexpression.
    pub(super) fn count_height(&mut self, height: u32) {
        self.height = self.height.max(height);
    }
}

/// Returns the height of a node above subexpressions of this height, or an error if it is too
/// large.
pub(super) fn parent_height(height: u32, span: Span) -> Parse<u32> {
    if height < DEPTH_LIMIT {
        return Ok(height + 1);
    }

    let message = format!("this chain of operators is too long; the limit is {DEPTH_LIMIT}");
    let note = "extract part of it into a separate definition";
    Err(Box::new(Diagnostic::new(span, message).note(note)))
}
