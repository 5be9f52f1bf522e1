//! Scopes: the meaning of each name at a location, and the names that modules export.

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
        let frame = self.frames.last_mut().expect("a scope is open");
        frame.names.insert(name, entity);
    }

    /// Returns all names in scope, in no particular order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.frames
            .iter()
            .flat_map(|frame| frame.names.keys().map(|name| &**name))
    }
}

/// A name defined in a module, and the entity it refers to.
#[derive(Clone, Debug)]
pub struct Member {
    pub name: Rc<str>,
    pub entity: Entity,
    /// Whether the name is `LOCAL`.
    pub local: bool,
}

/// The names in a module, in order. Lookups are fast even in modules with very many names.
#[derive(Debug, Default)]
pub struct Names {
    list: Vec<Member>,
    /// The index of the first entry for each name.
    places: Map<Rc<str>, usize>,
}

impl Names {
    /// Appends a name.
    pub fn push(&mut self, member: Member) {
        self.places
            .entry(member.name.clone())
            .or_insert(self.list.len());
        self.list.push(member);
    }

    /// Finds a name.
    pub fn get(&self, name: &str) -> Option<&Member> {
        Some(&self.list[*self.places.get(name)?])
    }

    /// Looks up a name for modification.
    pub fn get_mut(&mut self, name: &str) -> Option<&mut Member> {
        Some(&mut self.list[*self.places.get(name)?])
    }

    /// Returns the names in order.
    pub fn iter(&self) -> std::slice::Iter<'_, Member> {
        self.list.iter()
    }

    /// Returns the names in order.
    pub fn into_list(self) -> Vec<Member> {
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
    /// The names that such a module only re-exports from the modules that it extends. Other
    /// definitions may shadow them.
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

    /// Looks up an exported name.
    pub fn exported(&self, name: &str) -> Option<&Entity> {
        let member = self.names.get(name)?;
        if member.local {
            None
        } else {
            Some(&member.entity)
        }
    }

    /// Returns the members that other modules see, in order.
    pub fn exports(&self) -> Vec<Member> {
        let public = self.names.iter().filter(|member| !member.local);
        public.cloned().collect()
    }
}

impl Resolver {
    /// Creates a bound name without adding it to the scope.
    pub(super) fn new_local(&mut self, name: &Ident, arity: usize) -> LocalId {
        self.out.locals.push(Local {
            name: name.name.clone(),
            arity,
            span: name.span,
        });
        LocalId(self.out.locals.len() as u32 - 1)
    }

    /// Creates a bound name and adds it to the scope.
    pub(super) fn bind(&mut self, name: &Ident, arity: usize) -> LocalId {
        let local = self.new_local(name, arity);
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

    /// Defines a name in the innermost scope. Reports an error if the name is already bound to
    /// something else.
    pub(super) fn declare(&mut self, name: &Ident, entity: Entity) {
        // The same entity can arrive twice, for example through two extended modules.
        if let Some(known) = self.scopes.get(&name.name)
            && !same(known, &entity)
            && !self.is_weak(&name.name)
        {
            let message = format!("`{}` is defined twice", name.name);
            let mut diagnostic = Diagnostic::new(name.span, message);
            if let Some(span) = self.place(known) {
                diagnostic = diagnostic.label(span, "first defined here");
            }
            diagnostic =
                diagnostic.note("a name in scope cannot be defined again; rename one of the two");

            if let (Entity::Def(first, _), Entity::Def(second, _)) = (known, &entity)
                && self.out.def(*second).span == name.span
                && self.out.def(*first).module != self.out.def(*second).module
            {
                diagnostic = diagnostic.note(format!(
                    "to replace the first definition, give this one another name, such as \
                     `Other`, and add `CONSTANT {} <- Other` to the configuration",
                    name.name
                ));
            }
            self.report(diagnostic);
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
    /// Versions of the CommunityModules differ in the modules that they extend. A spec may
    /// therefore use the names that such a module re-exports, and it may also define them itself.
    pub(super) fn define_weak(&mut self, name: &Ident, entity: Entity) {
        if self.scopes.get(&name.name).is_some() {
            return;
        }

        self.define(name, entity, false);
        self.current_module_mut().weak.insert(name.name.clone());
    }

    /// Returns true if another definition may hide this name. See [`Resolver::define_weak`].
    pub(super) fn is_weak(&self, name: &str) -> bool {
        self.open.iter().any(|module| module.weak.contains(name))
    }

    /// Records a name of the current module.
    pub(super) fn export(&mut self, name: Rc<str>, entity: Entity, local: bool) {
        let module = self.current_module_mut();
        let replaces_weak = module.weak.remove(&name);
        let member = Member {
            name,
            entity,
            local,
        };

        match module.names.get_mut(&member.name) {
            Some(known) if replaces_weak => *known = member,
            // A name that is imported twice is only `LOCAL` if both imports are.
            Some(known) => known.local &= local,
            None => module.names.push(member),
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
        self.current_module_mut().decls.push(id);
    }

    /// Returns the location where an entity is defined.
    pub(super) fn place(&self, entity: &Entity) -> Option<Span> {
        let span = match entity {
            Entity::Decl(id) => self.out.decl(*id).span,
            Entity::Def(id, _) => self.out.def(*id).span,
            Entity::Local(id) => self.out.local(*id).span,
            Entity::Instance(id, _) => self.out.instance(*id).span,
            Entity::Module(_) => return None,
        };

        // Native operators have no location.
        (span != Span::default()).then_some(span)
    }

    /// Returns the meaning of a name, or reports that the name is unknown.
    pub(super) fn look_up(&mut self, name: &Ident, what: &str) -> Option<Entity> {
        if let Some(entity) = self.scopes.get(&name.name) {
            return Some(entity.clone());
        }

        let message = format!("{what} `{}` is not known here", name.name);
        let advice = self.advice_for_unknown(&name.name);
        self.report(Diagnostic::new(name.span, message).note(advice));
        None
    }

    fn advice_for_unknown(&self, name: &str) -> String {
        if let Some(note) = crate::operators::foreign(name) {
            return note.to_string();
        }
        if self.diagnostics.len() < MAX_SUGGESTIONS
            && let Some(similar) = nearest(name, self.scopes.names())
        {
            return format!("did you mean `{similar}`?");
        }
        if let Some(module) = module_of(&self.natives, name) {
            return format!("it is defined by the standard module `{module}`: EXTENDS {module}");
        }
        "a name must be declared or defined above its use".to_owned()
    }
}

/// The maximum number of errors that include a suggestion. Each suggestion requires a scan of all
/// names.
pub(super) const MAX_SUGGESTIONS: usize = 20;

/// Returns true if two entities are the same.
pub(super) fn same(left: &Entity, right: &Entity) -> bool {
    match (left, right) {
        (Entity::Decl(a), Entity::Decl(b)) => a == b,
        (Entity::Def(a, a_path), Entity::Def(b, b_path)) => {
            let a_instances = a_path.iter().map(|step| step.instance);
            let b_instances = b_path.iter().map(|step| step.instance);
            a == b && a_instances.eq(b_instances)
        }
        (Entity::Local(a), Entity::Local(b)) => a == b,
        (Entity::Instance(a, _), Entity::Instance(b, _)) => a == b,
        (Entity::Module(a), Entity::Module(b)) => a == b,
        _ => false,
    }
}
