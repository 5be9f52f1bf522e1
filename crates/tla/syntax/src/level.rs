//! Levels of expressions: constant, state, action or temporal.

use crate::diagnostic::Diagnostic;
use crate::hash::{Map, Set};
use crate::resolve::tree::{
    Arg, Body, Builtin, Callee, DeclId, DefId, Expr, ExprKind, Instance, LetDef, LocalId, Operator,
    Quantifier, Resolved,
};
use crate::source::Span;

/// The level of an expression, as defined in "Specifying Systems" (Lamport), section 17.2.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// It depends on neither states nor steps.
    #[default]
    Constant,
    /// It depends on one state.
    State,
    /// It depends on a step, which has two states.
    Action,
    /// It depends on a whole behaviour.
    Temporal,
}

impl std::fmt::Display for Level {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Level::Constant => "a constant",
            Level::State => "a state function",
            Level::Action => "an action",
            Level::Temporal => "a temporal formula",
        })
    }
}

/// The levels of all definitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Levels {
    defs: Vec<Level>,
    locals: Map<LocalId, Level>,
    /// The highest level of anything that an instance substitutes.
    pub substitutions: Level,
}

impl Levels {
    /// Finds the levels of all definitions.
    ///
    /// # Errors
    ///
    /// Reports each operator whose argument has too high a level, such as a prime inside a prime.
    pub fn check(tree: &Resolved) -> Result<Levels, Vec<Diagnostic>> {
        let mut checker = Checker {
            tree,
            levels: Levels::default(),
            errors: Vec::new(),
            has_recursion: tree.defs.iter().any(|def| def.recursive),
        };
        checker.levels.defs = vec![Level::Constant; tree.defs.len()];

        checker.definitions();
        // Assumptions are only checked for errors. Their level is not needed.
        checker.highest(&tree.assumptions);
        checker.instances();

        // The operands of a substitution are checked at each use, so their errors repeat.
        let mut seen = Set::default();
        checker
            .errors
            .retain(|error| seen.insert((error.span, error.message.clone())));

        if checker.errors.is_empty() {
            Ok(checker.levels)
        } else {
            Err(checker.errors)
        }
    }

    /// Returns the level of a definition applied to constants.
    pub fn of(&self, def: DefId) -> Level {
        self.defs[def.0 as usize]
    }
}

struct Checker<'t> {
    tree: &'t Resolved,
    levels: Levels,
    errors: Vec<Diagnostic>,
    /// Whether a module or a `LET` has a `RECURSIVE` declaration.
    has_recursion: bool,
}

impl<'t> Checker<'t> {
    fn definitions(&mut self) {
        // Recursive operators are used before they are defined, so they need several passes. The
        // loop ends because levels only rise.
        loop {
            let before = self.levels.clone();
            // Only errors from the last pass are reported.
            self.errors.clear();

            for (index, def) in self.tree.defs.iter().enumerate() {
                if let Body::Expr(body) | Body::Function(_, body) = &def.body {
                    self.levels.defs[index] = self.level(body);
                }
            }

            if !self.has_recursion || self.levels == before {
                return;
            }
        }
    }

    /// Checks the substitutions of all instances. A constant must be replaced by a constant, and a
    /// variable by a state function. Modules without variables accept any level.
    fn instances(&mut self) {
        let tree = self.tree;
        let mut is_constant = vec![true; tree.modules.len()];
        for (def, level) in tree.defs.iter().zip(&self.levels.defs) {
            if *level > Level::Constant {
                is_constant[def.module.0 as usize] = false;
            }
        }

        for instance in &tree.instances {
            let is_free = is_constant[instance.module.0 as usize] && !self.has_variables(instance);
            for (decl, arg) in &instance.with {
                let level = self.arg(arg);
                self.levels.substitutions = self.levels.substitutions.max(level);
                if !is_free {
                    self.substitution(*decl, level, arg.span());
                }
            }
        }
    }

    /// Reports a substitution whose level is higher than the level of `decl`.
    fn substitution(&mut self, decl: DeclId, level: Level, span: Span) {
        let max = self.decl(decl);
        if level <= max {
            return;
        }

        let decl = self.tree.decl(decl);
        let message = format!(
            "the substitution for the {} `{}` must be {max}, but this is {level}",
            decl.kind(),
            decl.name
        );
        let error = Diagnostic::new(span, message)
            .label(decl.span, "declared here")
            .note("only a module without variables accepts other expressions for its constants");
        self.errors.push(error);
    }

    /// Checks expressions and returns their highest level.
    fn highest(&mut self, parts: impl IntoIterator<Item = &'t Expr>) -> Level {
        let mut level = Level::Constant;
        for part in parts {
            level = level.max(self.level(part));
        }
        level
    }

    fn level(&mut self, expr: &'t Expr) -> Level {
        match &*expr.kind {
            ExprKind::Decl(decl) => self.decl(*decl),
            ExprKind::Local(local) => self.local(*local),
            ExprKind::Builtin(builtin, args) => self.builtin(*builtin, args, expr.span),
            ExprKind::Call(callee, args) => {
                let mut level = self.callee(callee);
                for arg in args {
                    level = level.max(self.arg(arg));
                }
                level
            }
            ExprKind::Part(part) => {
                let mut args = Vec::new();
                expr.children(&mut |arg| args.push(arg));
                let level = match part.target(self.tree) {
                    Some(target) => self.level(target.expr()),
                    None => self.callee(&part.callee),
                };
                level.max(self.highest(args))
            }
            ExprKind::Quantifier(Quantifier::TemporalAll | Quantifier::TemporalExists, _, body) => {
                // The level of the body does not matter, but the body can contain errors.
                self.level(body);
                Level::Temporal
            }
            ExprKind::Let(defs, body) => {
                for def in defs {
                    self.let_def(def);
                }
                self.level(body)
            }
            ExprKind::Square(action, subscript) | ExprKind::Angle(action, subscript) => {
                self.at_most(action, Level::Action, "an action", expr.span);
                self.at_most(subscript, Level::State, "a subscript", expr.span);
                Level::Action
            }
            ExprKind::Fairness(_, subscript, action) => {
                self.at_most(action, Level::Action, "an action", expr.span);
                self.at_most(subscript, Level::State, "a subscript", expr.span);
                Level::Temporal
            }
            _ => {
                let mut parts = Vec::new();
                expr.children(&mut |part| parts.push(part));
                self.highest(parts)
            }
        }
    }

    fn local(&self, local: LocalId) -> Level {
        // Parameters and quantified names have no entry, and count as constants.
        let level = self.levels.locals.get(&local);
        level.copied().unwrap_or(Level::Constant)
    }

    fn decl(&self, decl: DeclId) -> Level {
        if self.tree.decl(decl).variable {
            Level::State
        } else {
            Level::Constant
        }
    }

    fn callee(&mut self, callee: &'t Callee) -> Level {
        let (mut level, path) = match callee {
            Callee::Def(def, path) => (self.levels.of(*def), path),
            Callee::Decl(decl, path) => (self.decl(*decl), path),
            Callee::Local(local) => return self.local(*local),
            Callee::Builtin(_) => return Level::Constant,
        };

        // The instances on the path can replace constants by state functions.
        for step in path.iter() {
            for arg in step.args.iter() {
                level = level.max(self.arg(arg));
            }

            let instance = self.tree.instance(step.instance);
            self.parameters(instance, &step.args);
            for (_, arg) in &instance.with {
                level = level.max(self.arg(arg).min(Level::State));
            }
        }
        level
    }

    /// Checks the arguments of a parametrised instance, `I(p) == INSTANCE M WITH c <- p`, like its
    /// substitutions.
    fn parameters(&mut self, instance: &'t Instance, args: &'t [Arg]) {
        // An error points at the argument with the highest level.
        let Some(highest) = args.iter().max_by_key(|arg| self.arg(arg)) else {
            return;
        };
        if !self.has_variables(instance) {
            return;
        }

        for (param, arg) in instance.params.iter().zip(args) {
            let level = self.arg(arg);
            self.levels.locals.insert(param.local, level);
        }

        for (decl, arg) in &instance.with {
            let level = self.arg(arg);
            self.substitution(*decl, level, highest.span());
        }

        // The next use of the instance has other arguments.
        for param in &instance.params {
            self.levels.locals.remove(&param.local);
        }
    }

    fn has_variables(&self, instance: &Instance) -> bool {
        instance
            .with
            .iter()
            .any(|(decl, _)| self.decl(*decl) == Level::State)
    }

    fn arg(&mut self, arg: &'t Arg) -> Level {
        match arg {
            Arg::Value(expr) => self.level(expr),
            Arg::Operator(Operator::Named(callee, _)) => self.callee(callee),
            Arg::Operator(Operator::Lambda(lambda)) => self.level(&lambda.body),
        }
    }

    fn let_def(&mut self, def: &'t LetDef) {
        self.has_recursion |= matches!(
            def,
            LetDef::Operator {
                recursive: true,
                ..
            }
        );

        match def {
            LetDef::Operator { local, lambda, .. }
            | LetDef::Function {
                local,
                function: lambda,
                ..
            } => {
                let level = self.level(&lambda.body);
                self.levels.locals.insert(*local, level);
            }
            // `instances` checks the substitutions of all instances.
            LetDef::Instance(_) => {}
        }
    }

    fn builtin(&mut self, builtin: Builtin, args: &'t [Expr], span: Span) -> Level {
        match (builtin, args) {
            (Builtin::Prime, [arg]) => {
                match self.at_most(arg, Level::State, "the operand of a prime", span) {
                    // A constant has the same value in the next state, so a prime does not raise
                    // its level.
                    Level::Constant => Level::Constant,
                    _ => Level::Action,
                }
            }
            (Builtin::Unchanged, [arg]) => {
                match self.at_most(arg, Level::State, "the operand of UNCHANGED", span) {
                    Level::Constant => Level::Constant,
                    _ => Level::Action,
                }
            }
            // `ENABLED` turns an action into a condition on one state.
            (Builtin::Enabled, [arg]) => self
                .at_most(arg, Level::Action, "the operand of ENABLED", span)
                .min(Level::State),
            (Builtin::Compose, args) => {
                for arg in args {
                    self.at_most(arg, Level::Action, r"an operand of \cdot", span);
                }
                Level::Action
            }
            (Builtin::Always, [arg]) => {
                let square = matches!(&*arg.kind, ExprKind::Square(..));
                let level = self.level(arg);
                if level == Level::Action && !square {
                    let message = "[] of an action must have the form [][A]_v";
                    self.errors.push(Diagnostic::new(span, message));
                }
                Level::Temporal
            }
            (Builtin::Eventually, [arg]) => {
                let angle = matches!(&*arg.kind, ExprKind::Angle(..));
                let level = self.level(arg);
                if level == Level::Action && !angle {
                    let message = "<> of an action must have the form <><<A>>_v";
                    self.errors.push(Diagnostic::new(span, message));
                }
                Level::Temporal
            }
            (Builtin::LeadsTo | Builtin::Guarantees, args) => {
                self.highest(args);
                Level::Temporal
            }
            (_, args) => self.highest(args),
        }
    }

    /// Returns the level of an expression, and reports it if it is higher than `max`.
    fn at_most(&mut self, expr: &'t Expr, max: Level, what: &str, span: Span) -> Level {
        let level = self.level(expr);
        if level > max {
            let message = format!("{what} must be {max}, but this is {level}");
            self.errors
                .push(Diagnostic::new(expr.span, message).label(span, "used here"));
        }
        // Continue with the allowed level, so that enclosing expressions do not repeat the error.
        level.min(max)
    }
}
