//! Applies the replacements of a configuration, such as `CONSTANT Jump <- FALSE`.

use modelfuzz_syntax::resolve::tree::{Body, DefId, Expr};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::env::Env;
use super::{Compiler, Replacement, ReplacementScope, Settings};

/// The meaning of a defined name after all replacements.
pub(super) enum Meaning<'t> {
    Value(Value),
    /// A definition, and the environment of its body.
    Definition(DefId, Env<'t>),
}

impl<'t> Compiler<'t> {
    /// Returns the meaning of a reference at `span`. `env` contains the instances that lead to the
    /// definition.
    pub(super) fn meaning(&self, mut id: DefId, env: Env<'t>, span: Span) -> Meaning<'t> {
        let mut env = self.env_of(id, env);
        let mut replacement = self
            .scoped_replacement(id, span)
            .or_else(|| self.replacement(id, &env));

        // The loop terminates because configurations with cyclic replacements are rejected.
        loop {
            match replacement {
                Some(Replacement::Value(value)) => return Meaning::Value(value.clone()),
                Some(Replacement::Definition(other)) if *other != id => id = *other,
                _ => return Meaning::Definition(id, env),
            }

            env = Env::default();
            replacement = self.replacement(id, &env);
        }
    }

    /// Checks whether the configuration replaces a reference at `span`.
    pub(super) fn is_replaced(&self, id: DefId, env: &Env<'t>, span: Span) -> bool {
        self.scoped_replacement(id, span).is_some() || self.replacement(id, env).is_some()
    }

    /// Returns the body of a formula named in the configuration, after any replacement.
    pub(super) fn configured_body(&self, id: DefId, env: Env<'t>) -> Option<(&'t Expr, Env<'t>)> {
        if let Meaning::Definition(id, env) = self.meaning(id, env, self.definition(id).span)
            && let Body::Expr(body) = &self.definition(id).body
        {
            return Some((body, env));
        }
        None
    }

    /// Returns the replacement of a definition that is reached through the instances of `env`.
    fn replacement(&self, id: DefId, env: &Env<'t>) -> Option<&'t Replacement> {
        let (scope, replacement) = self.settings.overrides.get(&id)?;
        if scope.contains(env) {
            Some(replacement)
        } else {
            None
        }
    }

    /// Returns the replacement of a definition for references in the file of `span`.
    fn scoped_replacement(&self, id: DefId, span: Span) -> Option<&'t Replacement> {
        for (file, def, replacement) in &self.settings.scoped {
            if *file == span.file && *def == id {
                return Some(replacement);
            }
        }
        None
    }
}

impl ReplacementScope {
    fn contains(&self, env: &Env<'_>) -> bool {
        let path = match self {
            ReplacementScope::Any => return true,
            ReplacementScope::Plain => return !env.named,
            ReplacementScope::Instances(path) => path,
        };

        // An environment lists its instances from the innermost to the outermost.
        let mut instance = env.instance.as_ref();
        for id in path.iter().rev() {
            match instance {
                Some(inner) if inner.instance == *id => instance = inner.env.instance.as_ref(),
                _ => return false,
            }
        }
        instance.is_none()
    }
}

impl Settings {
    /// Returns the definitions that replace a definition anywhere in the spec.
    pub(super) fn replacing_definitions(&self, id: DefId) -> Vec<DefId> {
        let mut found = Vec::new();
        if let Some((_, Replacement::Definition(other))) = self.overrides.get(&id) {
            found.push(*other);
        }

        for (_, replaced, replacement) in &self.scoped {
            if *replaced == id
                && let Replacement::Definition(other) = replacement
            {
                found.push(*other);
            }
        }
        found
    }
}
