//! Assumptions, theorems and proofs.

use super::{Parse, Parser};
use crate::ast::{Expr, Ident, Unit};
use crate::diagnostic::Diagnostic;
use crate::lexer::token::{Keyword, Token, TokenKind};

impl Parser<'_> {
    pub(super) fn assumption(&mut self) -> Parse<Unit> {
        self.bump();
        let name = self.statement_name()?;
        Ok(Unit::Assume {
            name,
            expr: self.expression()?,
        })
    }

    pub(super) fn theorem(&mut self) -> Parse<Unit> {
        self.bump();
        let name = self.statement_name()?;
        let expr = self.statement()?;

        if self.begins_proof() {
            self.proof()?;
        }
        Ok(Unit::Theorem { name, expr })
    }

    /// Parses `name ==`, or nothing.
    fn statement_name(&mut self) -> Parse<Option<Ident>> {
        if self.peek() != TokenKind::Name || self.ahead(1) != TokenKind::Define {
            return Ok(None);
        }

        let name = self.expect_name("a name")?;
        self.bump();
        Ok(Some(name))
    }

    /// Parses an expression, or skips `ASSUME ... PROVE ...` and returns `None`.
    pub(super) fn statement(&mut self) -> Parse<Option<Expr>> {
        if self.at_assume(0) {
            self.nested(Self::assume_prove)?;
            return Ok(None);
        }
        self.expression().map(Some)
    }

    /// Returns true if `ASSUME` or `[]ASSUME` is at offset `ahead`, possibly after a label.
    fn at_assume(&self, ahead: usize) -> bool {
        match self.ahead(ahead) {
            TokenKind::Keyword(Keyword::Assume) => true,
            TokenKind::Operator(operator) if operator.name == "[]" => {
                self.ahead(ahead + 1) == TokenKind::Keyword(Keyword::Assume)
            }
            TokenKind::Name if self.ahead(ahead + 1) == TokenKind::ColonColon => {
                matches!(self.ahead(ahead + 2), TokenKind::Keyword(Keyword::Assume))
            }
            _ => false,
        }
    }

    fn assume_prove(&mut self) -> Parse<()> {
        // A label or `[]` can come before `ASSUME`.
        while !self.eat_keyword(Keyword::Assume) {
            self.bump();
        }
        self.list(Self::assumed)?;

        if self.at_box() {
            self.bump();
        }
        self.expect_keyword(Keyword::Prove, "an operator, `,` or `PROVE`")?;
        self.expression().map(drop)
    }

    /// Skips an assumption: an expression, a new name, or a nested `ASSUME ... PROVE ...`.
    fn assumed(&mut self) -> Parse<()> {
        if self.at_assume(0) {
            return self.nested(Self::assume_prove).map(drop);
        }

        let new = self.eat_keyword(Keyword::New);
        match self.peek() {
            TokenKind::Keyword(Keyword::Variable) => {
                self.bump();
                self.expect_name("a variable name").map(drop)
            }
            TokenKind::Keyword(
                Keyword::Constant | Keyword::State | Keyword::Action | Keyword::Temporal,
            ) => {
                self.bump();
                self.new_name()
            }
            _ if new => self.new_name(),
            _ => self.expression().map(drop),
        }
    }

    fn new_name(&mut self) -> Parse<()> {
        self.declaration("a new name")?;
        if self.is_in(0) {
            self.bump();
            self.expression()?;
        }
        Ok(())
    }
}

/// A proof that is not complete yet.
struct OpenProof {
    /// The level of its steps, or `None` before its first step.
    level: Option<u64>,
    /// Whether its `QED` step was read.
    closed: bool,
}

impl OpenProof {
    fn new(level: Option<u64>) -> OpenProof {
        OpenProof {
            level,
            closed: false,
        }
    }
}

/// The level in a proof step number.
enum Level {
    /// `<3>`.
    Is(u64),
    /// `<*>`: the level of the current proof, or of a new one.
    Same,
    /// `<+>`: the level of a new proof.
    Deeper,
}

impl Parser<'_> {
    /// Returns true before the proof of a theorem.
    fn begins_proof(&self) -> bool {
        use Keyword::{By, Obvious, Omitted, Proof};
        matches!(
            self.peek(),
            TokenKind::Step | TokenKind::Keyword(By | Obvious | Omitted | Proof)
        )
    }

    /// Skips a whole proof.
    pub(super) fn proof(&mut self) -> Parse<()> {
        let outer = std::mem::replace(&mut self.in_proof, true);
        let result = self.steps();
        self.in_proof = outer;
        result
    }

    fn steps(&mut self) -> Parse<()> {
        // Proofs nest without a limit, so a stack replaces recursion.
        let mut open: Vec<OpenProof> = Vec::new();
        loop {
            if self.leaf_or_start(&mut open)? {
                close(&mut open);
            }
            if !self.needs_step(&mut open) {
                return Ok(());
            }

            let step = self.expect(TokenKind::Step, "a proof step or `QED`")?;
            self.enter(step, &mut open)?;
            if self.eat_keyword(Keyword::Qed) {
                innermost(&mut open).closed = true;
            } else {
                self.step()?;
            }
        }
    }

    /// Skips `BY`, `OBVIOUS`, `OMITTED`, or the `PROOF` before a first step. Returns true after the
    /// first three, which are a complete proof of the theorem or of the previous step.
    fn leaf_or_start(&mut self, open: &mut Vec<OpenProof>) -> Parse<bool> {
        let start = self.eat_keyword(Keyword::Proof);
        match self.peek() {
            TokenKind::Keyword(Keyword::By) => {
                self.bump();
                self.eat_keyword(Keyword::Only);
                self.facts()?;
            }
            TokenKind::Keyword(Keyword::Obvious | Keyword::Omitted) => {
                self.bump();
            }
            _ => {
                // Steps follow. Without `PROOF`, only the level of a step shows whether it starts
                // an inner proof, so `enter` decides.
                if start || open.is_empty() {
                    open.push(OpenProof::new(None));
                }
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns true if another step must follow. Closes the proofs whose `QED` step has no proof of
    /// its own.
    fn needs_step(&self, open: &mut Vec<OpenProof>) -> bool {
        while let Some(top) = open.last()
            && top.closed
        {
            // A deeper step after `QED` starts the proof of this `QED`.
            let deeper = self.peek() == TokenKind::Step
                && match self.level(self.token(0)) {
                    Level::Is(level) => top.level.is_some_and(|own| level > own),
                    Level::Same => false,
                    Level::Deeper => true,
                };
            if deeper {
                break;
            }
            open.pop();
        }
        !open.is_empty()
    }

    fn level(&self, step: Token) -> Level {
        let (level, _) = self.text(step)[1..]
            .split_once('>')
            .expect("a step starts with `<level>`");

        match level {
            "+" => Level::Deeper,
            "*" => Level::Same,
            // Parsing only fails if the number is too large.
            digits => Level::Is(digits.parse().unwrap_or(u64::MAX)),
        }
    }

    /// Finds the proof that a step belongs to, and opens it if it is new.
    fn enter(&self, step: Token, open: &mut Vec<OpenProof>) -> Parse<()> {
        let enclosing = open.iter().rev().find_map(|proof| proof.level);
        let next = enclosing.map_or(0, |level| level.saturating_add(1));
        let current = innermost(open);

        match (self.level(step), current.level) {
            // The step continues the current proof.
            (Level::Is(level), Some(own)) if level == own => {}
            (Level::Same, Some(_)) => {}

            // The step starts the proof of the previous step.
            (Level::Is(level), Some(own)) if level > own => open.push(OpenProof::new(Some(level))),
            (Level::Deeper, Some(_)) => open.push(OpenProof::new(Some(next))),

            // The first step of a proof sets its level.
            (Level::Is(level), None) if level >= next => current.level = Some(level),
            (Level::Same | Level::Deeper, None) => current.level = Some(next),

            (Level::Is(_), _) => return Err(self.wrong_level(step, enclosing)),
        }
        Ok(())
    }

    fn wrong_level(&self, step: Token, enclosing: Option<u64>) -> Box<Diagnostic> {
        let level = enclosing.expect("the first step can have any level");
        let message = format!(
            "this step is outside the current proof at level {level}, which has no `QED` yet"
        );
        Box::new(Diagnostic::new(self.span(step), message))
    }

    /// Skips the part of a proof step after its number.
    fn step(&mut self) -> Parse<()> {
        let TokenKind::Keyword(keyword) = self.peek() else {
            return self.definitions_or_statement();
        };

        match keyword {
            Keyword::Use | Keyword::Hide => self.use_or_hide(),
            Keyword::Instance => self.instance().map(drop),
            Keyword::Define => {
                self.bump();
                self.proof_definitions()
            }
            Keyword::Have | Keyword::Case => {
                self.bump();
                self.expression().map(drop)
            }
            Keyword::Witness => {
                self.bump();
                self.list(Self::expression).map(drop)
            }
            Keyword::Take => {
                self.bump();
                self.take()
            }
            Keyword::Pick => {
                self.bump();
                self.quantifier_bounds()?;
                self.expect(TokenKind::Colon, "an operator, `,` or `:`")?;
                self.expression().map(drop)
            }
            Keyword::Suffices => {
                self.bump();
                self.statement().map(drop)
            }
            _ => self.definitions_or_statement(),
        }
    }

    fn definitions_or_statement(&mut self) -> Parse<()> {
        if self.at_definition() {
            self.proof_definitions()
        } else {
            self.statement().map(drop)
        }
    }

    fn proof_definitions(&mut self) -> Parse<()> {
        loop {
            if !self.at_definition() || self.at_keyword(Keyword::Local) {
                return Err(self.unexpected("a definition"));
            }

            self.definition()?;
            if !self.at_definition() {
                return Ok(());
            }
        }
    }

    /// Skips `TAKE x \in S, y \in T` or `TAKE x, y`.
    fn take(&mut self) -> Parse<()> {
        if self.at_bound(true) {
            self.bounds().map(drop)
        } else {
            self.names_pattern().map(drop)
        }
    }

    /// Skips `USE ...` or `HIDE ...`.
    pub(super) fn use_or_hide(&mut self) -> Parse<()> {
        self.bump();
        self.eat_keyword(Keyword::Only);

        let outer = std::mem::replace(&mut self.in_proof, true);
        let result = self.facts();
        self.in_proof = outer;
        result
    }

    /// Skips `fact, MODULE M DEF name, MODULE N`.
    fn facts(&mut self) -> Parse<()> {
        if !self.at_keyword(Keyword::Def) {
            self.list(Self::fact)?;
        }
        if self.eat_keyword(Keyword::Def) {
            self.list(Self::fact)?;
        }
        Ok(())
    }

    fn fact(&mut self) -> Parse<()> {
        if self.eat_keyword(Keyword::Module) {
            return self.expect_any_name("a module name").map(drop);
        }
        self.argument().map(drop)
    }
}

fn innermost(open: &mut [OpenProof]) -> &mut OpenProof {
    open.last_mut().expect("a step belongs to a proof")
}

/// Closes the innermost proof after its `QED` step, and the proofs around it that this completes.
fn close(open: &mut Vec<OpenProof>) {
    while open.last().is_some_and(|top| top.closed) {
        open.pop();
    }
}
