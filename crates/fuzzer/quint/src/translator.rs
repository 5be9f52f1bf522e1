//! Translates the declarations of a Quint spec to one TLA+ module.

use std::collections::{BTreeMap, BTreeSet};

use modelfuzz_tla::cfg::Config;

use crate::compiler::Compiled;
use crate::expression::{Body, parameter, with_arguments};
use crate::ir::{Declaration, Expr, ExprKind, Id, Qualifier, Signature};
use crate::scope::{MAIN, ScopeId, Scopes, SymbolId, SymbolKind};
use crate::{Error, Result, names};

const PRELUDE: &str = include_str!("prelude.tla.txt");

/// The state that an action assigns. Quint writes `x' = 0` for both, but TLA+ does not.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Assigns {
    InitialState,
    NextState,
}

/// The result of a translation.
pub struct Translation {
    /// The text of the module.
    pub module: String,
    /// The lines that add Quint's defaults to the user's configuration.
    pub defaults: String,
    pub has_invariant: bool,
}

/// Translates a main module. `name` is the name of the TLA+ module.
pub fn translate(
    compiled: &Compiled,
    scopes: &Scopes<'_>,
    name: &str,
    config: &Config,
) -> Result<Translation> {
    let mut translator = Translator::new(compiled, scopes);

    // The initial action comes first, because it decides which variables exist.
    let mut defaults = translator.add_init(config)?;
    if config.next.is_none() && config.specification.is_none() && translator.require("step")? {
        defaults += "NEXT step\n";
    }

    let invariants = translator.declared_invariants();
    for name in &invariants {
        translator.require(name)?;
        if !config.invariants.iter().any(|named| *named.name == **name) {
            defaults += &format!("INVARIANT {name}\n");
        }
    }

    // A name that Quint lacks belongs to a mapping module, or the loader reports it.
    let behaviour = config.next.iter().chain(&config.specification);
    for named in behaviour
        .chain(&config.invariants)
        .chain(&config.properties)
    {
        translator.require(&named.name)?;
    }
    translator.add_assumptions()?;
    translator.add_other_definitions();

    let module = format!(
        "---- MODULE {name} ----\n{PRELUDE}\n{}====\n",
        translator.code
    );
    Ok(Translation {
        module: compiled.sources.attach_to(&module),
        defaults,
        has_invariant: !invariants.is_empty() || !config.invariants.is_empty(),
    })
}

/// A module under construction. Every declaration is emitted before its first use.
pub struct Translator<'p> {
    pub compiled: &'p Compiled,
    pub scopes: &'p Scopes<'p>,
    /// The name of each symbol in TLA+.
    names: BTreeMap<SymbolId, String>,
    /// The names that a parameter or a local definition must not have.
    pub global_names: BTreeSet<String>,
    /// The name of each translated symbol, or the reason why it has no translation.
    translated: BTreeMap<(SymbolId, Assigns), Result<String>>,
    init: Option<SymbolId>,
    has_all_variables: bool,
    code: String,
}

impl<'p> Translator<'p> {
    fn new(compiled: &'p Compiled, scopes: &'p Scopes<'p>) -> Translator<'p> {
        let mut translator = Translator {
            compiled,
            scopes,
            names: BTreeMap::new(),
            global_names: BTreeSet::new(),
            translated: BTreeMap::new(),
            init: None,
            has_all_variables: false,
            code: String::new(),
        };
        translator.choose_names();
        translator
    }

    /// Names all symbols. The names that users write in logs and configurations come first.
    fn choose_names(&mut self) {
        let symbols = &self.scopes.symbols;
        let visible = &self.scopes.scopes[MAIN].visible;
        let is_variable = |id: &SymbolId| matches!(symbols[*id].kind, SymbolKind::Variable);
        let qualified = |id: SymbolId| format!("{}::{}", symbols[id].owner, symbols[id].name);

        for (name, id) in visible {
            if names::valid(name) == *name {
                self.choose_name(*id, name);
            }
        }

        let variables: Vec<SymbolId> = (0..symbols.len()).filter(is_variable).collect();
        for &id in &variables {
            let name = symbols[id].name;
            let copies = variables
                .iter()
                .filter(|other| symbols[**other].name == name);
            if copies.count() == 1 {
                self.choose_name(id, name);
            } else {
                self.choose_name(id, &qualified(id));
            }
        }

        for (name, id) in visible {
            self.choose_name(*id, name);
        }
        for id in 0..symbols.len() {
            self.choose_name(id, &qualified(id));
        }
    }

    fn choose_name(&mut self, symbol: SymbolId, name: &str) {
        if !self.names.contains_key(&symbol) {
            let name = self.reserve(name);
            self.names.insert(symbol, name);
        }
    }

    fn reserve(&mut self, name: &str) -> String {
        let name = names::unused(name, |name| self.global_names.contains(name));
        self.global_names.insert(name.clone());
        name
    }

    /// Finds a symbol by its name in TLA+.
    fn find(&self, name: &str) -> Option<SymbolId> {
        let (symbol, _) = self.names.iter().find(|(_, known)| *known == name)?;
        Some(*symbol)
    }

    /// Translates the initial action. Returns the line that the configuration lacks, if any.
    fn add_init(&mut self, config: &Config) -> Result<String> {
        let named = config.init.as_ref().and_then(|init| self.find(&init.name));
        self.init = named.or(self.find("init"));

        let Some(init) = self.init else {
            return Err(Error(format!(
                "the module `{}` has no action `{}`\n\
                 help: name the actions in a configuration, such as `INIT start NEXT advance`",
                self.scopes.scopes[MAIN].module.name,
                config.init.as_ref().map_or("init", |init| &init.name)
            )));
        };
        self.symbol(init, Assigns::InitialState)?;
        self.has_all_variables = true;

        if config.init.is_some() || config.specification.is_some() {
            return Ok(String::new());
        }
        Ok("INIT init\n".to_owned())
    }

    /// Translates the symbol with the given TLA+ name. Returns whether it exists.
    fn require(&mut self, name: &str) -> Result<bool> {
        let Some(symbol) = self.find(name) else {
            return Ok(false);
        };
        self.symbol(symbol, Assigns::NextState)?;
        Ok(true)
    }

    /// Returns the invariants that `quint run` would check.
    fn declared_invariants(&self) -> Vec<String> {
        let mut invariants = Vec::new();
        for (name, symbol) in &self.scopes.scopes[MAIN].visible {
            let kind = self.scopes.symbols[*symbol].kind;
            if matches!(kind, SymbolKind::Definition(Qualifier::Invariant, _))
                && !name.contains("::")
            {
                invariants.push(self.names[symbol].clone());
            }
        }
        invariants
    }

    /// Translates the assumptions of all modules that the spec has used so far.
    fn add_assumptions(&mut self) -> Result<()> {
        let mut used = BTreeSet::from([MAIN]);
        for (symbol, _) in self.translated.keys() {
            used.insert(self.scopes.symbols[*symbol].scope);
        }

        for scope in used {
            for declaration in &self.scopes.scopes[scope].module.declarations {
                if let Declaration::Assume { assumption } = declaration {
                    let code = Body::new(self, scope, Assigns::NextState).expression(assumption)?;
                    self.code += &format!("ASSUME {code}\n\n");
                }
            }
        }
        Ok(())
    }

    /// Translates the rest of the main module, because events and mapping modules may use it.
    fn add_other_definitions(&mut self) {
        let visible: BTreeSet<_> = self.scopes.scopes[MAIN].visible.values().collect();
        for &symbol in visible {
            // TLA+ has no runs, and forbids some temporal formulas even if nothing uses them.
            let is_skipped = matches!(
                self.scopes.symbols[symbol].kind,
                SymbolKind::Variable
                    | SymbolKind::Definition(Qualifier::Run | Qualifier::Temporal, _)
            );
            if is_skipped || self.init == Some(symbol) {
                continue;
            }

            // An unsupported definition fails when something evaluates it. It must still exist,
            // because modelfuzz skips some checks if the spec lacks their operators.
            if let Err(error) = self.symbol(symbol, Assigns::NextState) {
                let params: &[_] = match self.scopes.symbols[symbol].kind {
                    SymbolKind::Definition(
                        _,
                        Expr {
                            kind: ExprKind::Lambda { params, .. },
                            ..
                        },
                    ) => params,
                    _ => &[],
                };
                let signature = self.signature(symbol);
                let params = Body::new(self, MAIN, Assigns::NextState).bind_all(params, &signature);
                let head = with_arguments(&self.names[&symbol], &params);
                let message = names::quote(error.to_string().lines().next().unwrap_or_default());
                self.code += &format!("{head} == Quint_fail({message})\n\n");
            }
        }
    }

    /// Returns the TLA+ name and the signature of a name in a module, or `None` for a built-in name.
    pub fn global(
        &mut self,
        scope: ScopeId,
        name: &str,
        assigns: Assigns,
        at: Id,
    ) -> Result<Option<(String, Signature)>> {
        let Some(&symbol) = self.scopes.scopes[scope].visible.get(name) else {
            return Ok(None);
        };

        let is_variable = matches!(self.scopes.symbols[symbol].kind, SymbolKind::Variable);
        let is_new = !self.translated.contains_key(&(symbol, Assigns::NextState));
        if is_variable && is_new && self.has_all_variables {
            let message = format!("the variable `{name}` has no initial value");
            let help = "assign the variable in the initial action";
            return Err(self.compiled.sources.error(at, &message, help));
        }
        Ok(Some((
            self.symbol(symbol, assigns)?,
            self.signature(symbol),
        )))
    }

    fn signature(&self, symbol: SymbolId) -> Signature {
        let program = &self.compiled.program;
        match self.scopes.symbols[symbol].kind {
            SymbolKind::Variable => Signature::new(),
            SymbolKind::Constant(id) => vec![0; program.arity(id)],
            SymbolKind::Definition(_, body) => program.signature(body),
        }
    }

    /// Adds a symbol to the module if necessary, and returns its name.
    fn symbol(&mut self, symbol: SymbolId, assigns: Assigns) -> Result<String> {
        // Only an action can have two translations.
        let assigns = match self.scopes.symbols[symbol].kind {
            SymbolKind::Definition(Qualifier::Action, _) => assigns,
            _ => Assigns::NextState,
        };
        if let Some(result) = self.translated.get(&(symbol, assigns)) {
            return result.clone();
        }

        // Quint forbids recursion, but an instance can define a constant in terms of itself.
        let name = &self.names[&symbol];
        let cycle = Error(format!(
            "`{name}` depends on itself\nhelp: remove the recursion"
        ));
        self.translated.insert((symbol, assigns), Err(cycle));

        let result = self.declare(symbol, assigns);
        self.translated.insert((symbol, assigns), result.clone());
        result
    }

    fn declare(&mut self, id: SymbolId, assigns: Assigns) -> Result<String> {
        let symbol = &self.scopes.symbols[id];
        let mut name = self.names[&id].clone();

        // User-defined names never start with `Quint_`, so these names cannot shadow a parameter.
        let is_init = self.init == Some(id);
        if assigns == Assigns::InitialState && !is_init {
            name = format!("Quint_initial_{name}");
        } else if is_init && self.has_all_variables {
            name = format!("Quint_again_{name}");
        }

        let code = match symbol.kind {
            SymbolKind::Variable => format!("VARIABLE {name}"),
            SymbolKind::Constant(id) => {
                format!(
                    "CONSTANT {}",
                    parameter(&name, self.compiled.program.arity(id))
                )
            }
            SymbolKind::Definition(_, expr) => {
                Body::new(self, symbol.scope, assigns).definition(&name, expr)?
            }
        };
        self.code += &format!("{code}\n\n");
        Ok(name)
    }
}
