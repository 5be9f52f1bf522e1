//! Scopes: the meaning of each name at a place, and the names that modules export.

use std::rc::Rc;

use super::Resolver;
use super::tree::{Decl, DeclId, Entity, Local, LocalId, ModuleId, Param};
use crate::ast::{Ident, OpDecl};
use crate::diagnostic::{Diagnostic, nearest};
use crate::hash::{Map, Set};
use crate::source::Span;
use crate::standard::module_of;

/// The names of one nesting level.
#[derive(Debug, Default)]
pub struct Frame {
    names: Map<Rc<str>, Entity>,
}

/// All names in scope.
#[derive(Debug, Default)]
pub struct Scopes {
    frames: Vec<Frame>,
}

impl Scopes {
    /// Opens an inner scope.
    pub fn push(&mut self) {
        self.frames.push(Frame::default());
    }

    /// Leaves the innermost scope.
    pub fn pop(&mut self) {
        self.frames.pop();
    }

    /// Returns the meaning of a name.
    pub fn get(&self, name: &str) -> Option<&Entity> {
        self.frames
            .iter()
            .rev()
            .find_map(|frame| frame.names.get(name))
    }

    /// Defines a name in the innermost scope.
    pub fn insert(&mut self, name: Rc<str>, entity: Entity) {
        if let Some(frame) = self.frames.last_mut() {
            frame.names.insert(name, entity);
        }
    }

    /// Returns all names in scope, in no particular order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.frames
            .iter()
            .flat_map(|frame| frame.names.keys().map(|name| &**name))
    }
}

/// A name, its meaning, and whether it is `LOCAL`.
pub type Named = (Rc<str>, Entity, bool);

/// The names of a module, in order. Lookups are fast even in modules with very many names.
#[derive(Debug, Default)]
pub struct Names {
    list: Vec<Named>,
    /// The index of the first entry for each name.
    places: Map<Rc<str>, usize>,
}

impl Names {
    /// Appends a name.
    pub fn push(&mut self, named: Named) {
        self.places
            .entry(named.0.clone())
            .or_insert(self.list.len());
        self.list.push(named);
    }

    /// Finds a name.
    pub fn get(&self, name: &str) -> Option<&Named> {
        self.list.get(*self.places.get(name)?)
    }

    /// Finds a name, to change its meaning.
    pub fn get_mut(&mut self, name: &str) -> Option<&mut Named> {
        self.list.get_mut(*self.places.get(name)?)
    }

    /// Returns the names in order.
    pub fn iter(&self) -> std::slice::Iter<'_, Named> {
        self.list.iter()
    }

    /// Returns the names in order.
    pub fn into_list(self) -> Vec<Named> {
        self.list
    }
}

/// The contents of a module.
#[derive(Debug)]
pub struct ModuleScope {
    /// Its index.
    pub id: ModuleId,
    /// Whether it is an inner module, which sees the names around it.
    pub nested: bool,
    pub names: Names,
    /// Its constants and variables, including those of extended modules.
    pub decls: Vec<DeclId>,
    /// Its assumptions, including those of extended modules, as indices into all assumptions.
    pub assumptions: Vec<usize>,
    /// Whether it is a standard module that is written in TLA+.
    pub standard: bool,
    /// The names that such a module only passes on from the modules that it extends. Other definitions may hide them.
    pub weak: Set<Rc<str>>,
}

impl ModuleScope {
    /// Creates an empty module.
    pub fn new(id: ModuleId) -> ModuleScope {
        ModuleScope {
            id,
            nested: false,
            names: Names::default(),
            decls: Vec::new(),
            assumptions: Vec::new(),
            standard: false,
            weak: Set::default(),
        }
    }

    /// Returns true if all instances of the module are the same.
    pub fn is_closed(&self) -> bool {
        self.decls.is_empty() && !self.nested
    }

    /// Returns the meaning of a name for other modules.
    pub fn exported(&self, name: &str) -> Option<&Entity> {
        self.names
            .get(name)
            .filter(|(_, _, local)| !local)
            .map(|(_, entity, _)| entity)
    }
}

impl Resolver {
    /// Creates a bound name without adding it to the scope.
    pub(super) fn local(&mut self, name: &Ident, arity: usize) -> LocalId {
        self.out.locals.push(Local {
            name: name.name.clone(),
            arity,
            span: name.span,
        });
        LocalId(self.out.locals.len() as u32 - 1)
    }

    /// Creates a bound name and adds it to the scope.
    pub(super) fn bind(&mut self, name: &Ident, arity: usize) -> LocalId {
        let local = self.local(name, arity);
        self.declare(name, Entity::Local(local));
        local
    }

    /// Creates bound names for formal parameters and adds them to the scope.
    pub(super) fn bind_params(&mut self, params: &[OpDecl]) -> Vec<Param> {
        params
            .iter()
            .map(|param| Param {
                local: self.bind(&param.name, param.arity),
                arity: param.arity,
            })
            .collect()
    }

    /// Defines a name in the innermost scope. Reports an error if the name has another meaning already.
    pub(super) fn declare(&mut self, name: &Ident, entity: Entity) {
        if let Some(known) = self.scopes.get(&name.name)
            && !same(known, &entity)
            && !self.is_weak(&name.name)
        {
            let message = format!("`{}` is defined twice", name.name);
            let mut diagnostic = Diagnostic::new(name.span, message);
            if let Some(span) = self.place(known) {
                diagnostic = diagnostic.label(span, "first defined here");
            }
            self.report(
                diagnostic.note("a name in scope cannot be defined again; rename one of the two"),
            );
        }
        self.scopes.insert(name.name.clone(), entity);
    }

    /// Defines a name in the current module.
    pub(super) fn define(&mut self, name: &Ident, entity: Entity, local: bool) {
        self.declare(name, entity.clone());
        self.export(name.name.clone(), entity, local);
    }

    /// Defines a name in the current module, unless it is defined already.
    ///
    /// Versions of the CommunityModules differ in the modules that they extend. A spec may therefore use the names
    /// that such a module passes on, and it may also define them itself.
    pub(super) fn define_weak(&mut self, name: &Ident, entity: Entity) {
        if self.scopes.get(&name.name).is_some() {
            return;
        }
        self.define(name, entity, false);
        if let Some(module) = self.open.last_mut() {
            module.weak.insert(name.name.clone());
        }
    }

    pub(super) fn is_weak(&self, name: &str) -> bool {
        self.open.iter().any(|module| module.weak.contains(name))
    }

    /// Records a name of the current module.
    pub(super) fn export(&mut self, name: Rc<str>, entity: Entity, local: bool) {
        let Some(module) = self.open.last_mut() else {
            return;
        };
        let weak = module.weak.remove(&name);
        match module.names.get_mut(&name) {
            Some(known) if weak => *known = (name, entity, local),
            Some(known) => known.2 &= local,
            None => module.names.push((name, entity, local)),
        }
    }

    /// Declares a constant or a variable of the current module.
    pub(super) fn declaration(&mut self, name: &Ident, arity: usize, variable: bool) {
        let id = DeclId(self.out.decls.len() as u32);
        self.out.decls.push(Decl {
            name: name.name.clone(),
            arity,
            variable,
            span: name.span,
        });
        self.define(name, Entity::Decl(id), false);
        if let Some(module) = self.open.last_mut() {
            module.decls.push(id);
        }
    }

    /// Returns the place where an entity is defined.
    pub(super) fn place(&self, entity: &Entity) -> Option<Span> {
        let span = match entity {
            Entity::Decl(id) => self.out.decls.get(id.0 as usize)?.span,
            Entity::Def(id, _) => self.out.defs.get(id.0 as usize)?.span,
            Entity::Local(id) => self.out.locals.get(id.0 as usize)?.span,
            Entity::Instance(id, _) => self.out.instances.get(id.0 as usize)?.span,
            Entity::Module(_) => return None,
        };
        (span != Span::default()).then_some(span)
    }

    /// Reports an unknown name.
    pub(super) fn unknown(&mut self, name: &Ident, what: &str) {
        let mut diagnostic = Diagnostic::new(
            name.span,
            format!("{what} `{}` is not known here", name.name),
        );
        if let Some(note) = crate::operators::foreign(&name.name) {
            diagnostic = diagnostic.note(note);
        } else if self.diagnostics.len() < GUESSES
            && let Some(near) = nearest(&name.name, self.scopes.names())
        {
            diagnostic = diagnostic.note(format!("did you mean `{near}`?"));
        } else if let Some(module) = module_of(&self.natives, &name.name) {
            diagnostic = diagnostic.note(format!(
                "it is defined by the standard module `{module}`: EXTENDS {module}"
            ));
        } else {
            diagnostic = diagnostic.note("a name must be declared or defined above its use");
        }
        self.report(diagnostic);
    }
}

/// The number of errors with a suggestion. Each suggestion compares all names, which takes time.
pub(super) const GUESSES: usize = 20;

/// Returns true if two entities are the same.
pub(super) fn same(left: &Entity, right: &Entity) -> bool {
    match (left, right) {
        (Entity::Decl(a), Entity::Decl(b)) => a == b,
        (Entity::Def(a, p), Entity::Def(b, q)) => {
            a == b
                && (Rc::ptr_eq(p, q)
                    || p.len() == q.len()
                        && p.iter().zip(&**q).all(|(x, y)| x.instance == y.instance))
        }
        (Entity::Local(a), Entity::Local(b)) => a == b,
        (Entity::Instance(a, _), Entity::Instance(b, _)) => a == b,
        (Entity::Module(a), Entity::Module(b)) => a == b,
        _ => false,
    }
}
