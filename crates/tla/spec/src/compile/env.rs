//! Environments: the names in scope at a given point, and the code for lazily evaluated arguments
//! and `LET` definitions.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::{
    self, Arg, Binder, Callee, ExprKind, InstanceId, Lambda, LocalId, Operator,
};
use modelfuzz_tla::source::Span;
use modelfuzz_tla::value::Value;

use super::code::Code;
use super::{Compiler, Result};
use modelfuzz_tla::ir::{Delayed, Expr, Kind, LazyId, SlotId, UnitId};

/// The names in scope at a given point, and the instances that lead there.
#[derive(Clone, Default)]
pub struct Env<'t> {
    locals: Option<Rc<Node<'t>>>,
    /// The substitutions for the constants and variables of the module. `None` outside instances.
    pub instance: Option<Rc<Substitution<'t>>>,
    /// Whether this is the environment of a definition called through an instance name, as in
    /// `I!Op`.
    pub named: bool,
}

/// One binding in a linked list, which starts with the innermost name.
struct Node<'t> {
    local: LocalId,
    binding: Rc<Binding<'t>>,
    next: Option<Rc<Node<'t>>>,
}

/// An instance on the path to a definition.
pub struct Substitution<'t> {
    pub instance: InstanceId,
    /// The environment of the substituted expressions.
    pub env: Env<'t>,
}

/// A frame for which code is being compiled.
pub struct Frame {
    /// The number of enclosing frames.
    pub depth: u32,
    /// The number of slots so far.
    pub slots: Cell<u32>,
}

impl Frame {
    /// Creates a frame in which some slots are already in use.
    pub fn new(depth: u32, taken: u32) -> Rc<Frame> {
        Rc::new(Frame {
            depth,
            slots: Cell::new(taken),
        })
    }

    /// Returns the number of slots so far.
    pub fn size(&self) -> usize {
        self.slots.get() as usize
    }

    /// Adds a slot.
    pub fn slot(&self) -> SlotId {
        let slot = self.slots.get();
        self.slots.set(slot.saturating_add(1));
        slot
    }
}

impl<'t> Env<'t> {
    /// Returns this environment with an additional binding.
    #[must_use]
    pub fn with(&self, local: LocalId, binding: Rc<Binding<'t>>) -> Env<'t> {
        let node = Node {
            local,
            binding,
            next: self.locals.clone(),
        };
        Env {
            locals: Some(Rc::new(node)),
            ..self.clone()
        }
    }

    /// Returns the environment of a definition in an instance.
    pub fn through(instance: Rc<Substitution<'t>>) -> Env<'t> {
        Env {
            locals: None,
            instance: Some(instance),
            named: true,
        }
    }

    /// Returns the same instances without any bound names.
    #[must_use]
    pub fn outside(&self) -> Env<'t> {
        Env {
            locals: None,
            instance: self.instance.clone(),
            named: false,
        }
    }

    /// Returns the environment of a definition that does not depend on instances.
    #[must_use]
    pub fn closed(&self) -> Env<'t> {
        Env {
            named: self.named,
            ..Env::default()
        }
    }

    /// Checks whether any name is bound.
    pub fn has_locals(&self) -> bool {
        self.locals.is_some()
    }

    /// Checks whether there are neither bound names nor instances.
    pub fn is_empty(&self) -> bool {
        self.locals.is_none() && self.instance.is_none()
    }

    /// Returns the binding of a name that the resolver has found in this scope.
    pub fn binding(&self, local: LocalId) -> &Rc<Binding<'t>> {
        self.get(local).expect("the name is in scope")
    }

    /// Returns the binding of a name. Analyses use this method, because they do not bind all names.
    pub fn get(&self, local: LocalId) -> Option<&Rc<Binding<'t>>> {
        let mut node = self.locals.as_ref();
        while let Some(here) = node {
            if here.local == local {
                return Some(&here.binding);
            }
            node = here.next.as_ref();
        }
        None
    }
}

impl Drop for Node<'_> {
    fn drop(&mut self) {
        // Drop the nodes in a loop, because recursion could overflow the stack.
        let mut next = self.next.take();
        while let Some(mut node) = next.and_then(Rc::into_inner) {
            next = node.next.take();
        }
    }
}

/// What a bound name refers to. `depth` is the depth of the frame that holds the slot.
pub enum Binding<'t> {
    /// A slot that is filled before it is read.
    Slot {
        slot: SlotId,
        /// The depth of its frame.
        depth: u32,
    },
    /// A value that is known before the spec is evaluated.
    Constant(Value),
    /// A lazily evaluated expression.
    Lazy(Suspended<'t>),
    /// An operator with a known body.
    Operator {
        /// The parameters and the body.
        lambda: &'t Lambda,
        /// The environment of the body.
        env: Env<'t>,
    },
    /// An operator referred to by name.
    Named {
        /// The name.
        callee: &'t Callee,
        /// The environment of the name.
        env: Env<'t>,
    },
    /// A parameter of a unit.
    Param {
        slot: SlotId,
        /// The depth of its frame.
        depth: u32,
        /// Whether the unit is compiled for a primed call, whose arguments are primed already.
        primed: bool,
    },
    /// A recursive `LET` operator.
    Recursive(RecursiveOperator<'t>),
    /// A recursive function, in its own body.
    Memo {
        /// The slot of the memoised values.
        slot: SlotId,
        /// The depth of its frame.
        depth: u32,
    },
    /// A recursive `LET` function, outside its own body.
    Function {
        /// The name of the function in its own body.
        local: LocalId,
        /// The function as a value.
        value: Suspended<'t>,
    },
    /// The environment of an instance in a `LET`.
    Surroundings(Env<'t>),
}

/// A recursive `LET` operator.
pub struct RecursiveOperator<'t> {
    /// The parameters and the body.
    pub lambda: &'t Lambda,
    /// The environment of the body. It is set when all operators of the `LET` are bound.
    pub env: RefCell<Option<Env<'t>>>,
    /// The frame that encloses the operator.
    pub frame: Rc<Frame>,
    /// The name of the operator.
    pub name: Rc<str>,
    /// The units for an unprimed and for a primed call, if they were needed.
    pub unit: Cell<[Option<UnitId>; 2]>,
}

/// A lazily evaluated expression.
pub struct Suspended<'t> {
    pub expr: &'t tree::Expr,
    /// The environment of the expression.
    pub env: Env<'t>,
    /// The frame that caches the value.
    pub frame: Rc<Frame>,
    /// The name of the function, if the expression is a recursive function.
    pub recursive: Option<LocalId>,
    /// The inlined call that contains the expression.
    pub call: Option<u32>,
    /// The code that reads the unprimed and the primed value, if it was needed.
    pub code: RefCell<[Option<Code>; 2]>,
    /// The same for code that caches a value although it reads primed variables. This code is only
    /// valid where [`Compiler::has_fixed_step`] is true.
    pub step_code: RefCell<[Option<Code>; 2]>,
    /// The slots that must be cleared before the body that uses this binding.
    pub slots: RefCell<Vec<SlotId>>,
}

impl<'t> Suspended<'t> {
    /// Creates a binding for which no code has been compiled.
    pub fn new(
        expr: &'t tree::Expr,
        env: Env<'t>,
        frame: Rc<Frame>,
        call: Option<u32>,
    ) -> Suspended<'t> {
        Suspended {
            expr,
            env,
            frame,
            recursive: None,
            call,
            code: RefCell::default(),
            step_code: RefCell::default(),
            slots: RefCell::default(),
        }
    }
}

impl<'t> Compiler<'t> {
    /// Adds a slot to the current frame, and returns it with a binding that reads it.
    pub(super) fn new_slot(&mut self) -> (SlotId, Rc<Binding<'t>>) {
        let slot = self.frame.slot();
        let depth = self.frame.depth;
        (slot, Rc::new(Binding::Slot { slot, depth }))
    }

    /// Adds a slot to `env` for each name in a binder, and returns the slot bindings.
    pub(super) fn bind_slots(
        &mut self,
        binder: &Binder,
        env: &mut Env<'t>,
    ) -> Vec<Rc<Binding<'t>>> {
        let mut bindings = Vec::new();
        for local in binder.locals() {
            let (_, binding) = self.new_slot();
            *env = env.with(*local, binding.clone());
            bindings.push(binding);
        }
        bindings
    }

    /// Returns the bindings for a call's arguments. New bindings are added to `fresh`.
    pub(super) fn bind_args(
        &mut self,
        args: &'t [Arg],
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Vec<Rc<Binding<'t>>> {
        args.iter()
            .map(|arg| self.bind_arg(arg, env, fresh))
            .collect()
    }

    /// Returns the binding of an argument. New bindings are added to `fresh`.
    pub(super) fn bind_arg(
        &mut self,
        arg: &'t Arg,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Rc<Binding<'t>> {
        match arg {
            Arg::Value(expr) => self.bind_value(expr, env, fresh),
            Arg::Operator(Operator::Named(callee, _)) => {
                if let tree::Callee::Local(local) = callee
                    && let Some(binding) = env.get(*local)
                {
                    return binding.clone();
                }
                Rc::new(Binding::Named {
                    callee,
                    env: env.clone(),
                })
            }
            Arg::Operator(Operator::Lambda(lambda)) => Rc::new(Binding::Operator {
                lambda,
                env: env.clone(),
            }),
        }
    }

    /// Returns the binding of an expression. If the expression merely names another binding,
    /// returns that one.
    pub(super) fn bind_value(
        &mut self,
        expr: &'t tree::Expr,
        env: &Env<'t>,
        fresh: &mut Vec<Rc<Binding<'t>>>,
    ) -> Rc<Binding<'t>> {
        if let ExprKind::Local(local) = &*expr.kind
            && let Some(binding) = env.get(*local)
        {
            return binding.clone();
        }

        let binding = Rc::new(Binding::Lazy(self.suspend(expr, env)));
        fresh.push(binding.clone());
        binding
    }

    /// Binds an expression in the current frame, without compiling it yet.
    pub(super) fn suspend(&self, expr: &'t tree::Expr, env: &Env<'t>) -> Suspended<'t> {
        Suspended::new(expr, env.clone(), self.frame.clone(), self.call)
    }

    /// Returns the code that reads the value of a binding.
    pub(super) fn suspended(&mut self, suspended: &Suspended<'t>) -> Result<Code> {
        // The cached code may be invalid here. The second action of `\cdot` reads a different
        // state, and a primed expression can have a different meaning inside `ENABLED`.
        if self.composition.is_some() || (self.primed && self.is_in_refinement()) {
            return self.recompile(suspended);
        }

        let index = usize::from(self.primed);
        let mut known = suspended.code.borrow()[index].as_ref().and_then(Code::leaf);
        // Volatile code is evaluated for each use. A fixed step allows code that caches the value.
        if self.has_fixed_step() && known.as_ref().is_none_or(|code| code.info.is_volatile()) {
            known = suspended.step_code.borrow()[index]
                .as_ref()
                .and_then(Code::leaf);
        }

        let code = match known {
            Some(code) => code,
            None => {
                let code = self.compile_suspended(suspended)?;
                let code = self.store_when_needed(code, suspended);
                let cache = if self.has_fixed_step() && code.info.is_volatile() {
                    &suspended.step_code
                } else {
                    &suspended.code
                };
                cache.borrow_mut()[index] = code.leaf();
                code
            }
        };

        Ok(self.read_in_outer_frame(suspended.frame.depth, code))
    }

    /// Returns whether the primed variables keep their values while the current code runs.
    ///
    /// If so, a primed argument is evaluated once rather than at every use. Without this,
    /// evaluating a refinement mapping would take time exponential in its call depth.
    pub(super) fn has_fixed_step(&self) -> bool {
        // `ENABLED` assigns primed variables, and it can call any unit.
        self.is_step_given && self.enabled.is_none() && self.open_units.is_empty()
    }

    /// Compiles code that may run while an action assigns the primed variables.
    pub(super) fn without_fixed_step<T>(&mut self, make: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.is_step_given, false);
        let made = make(self);
        self.is_step_given = outer;
        made
    }

    /// Compiles the expression of a binding in its own frame.
    pub(super) fn compile_suspended(&mut self, suspended: &Suspended<'t>) -> Result<Code> {
        let frame = std::mem::replace(&mut self.frame, suspended.frame.clone());
        let call = std::mem::replace(&mut self.call, suspended.call);

        let code = self.nested(suspended.expr.span, |compiler| match suspended.recursive {
            Some(local) => compiler.recursive_function(local, suspended.expr, &suspended.env, None),
            None => compiler.expr(suspended.expr, &suspended.env),
        });

        self.frame = frame;
        self.call = call;
        code
    }

    /// Returns code that evaluates `code` when it is first needed, and caches the value if
    /// possible.
    fn store_when_needed(&mut self, code: Code, suspended: &Suspended<'t>) -> Code {
        // A leaf is as quick to read as a stored value.
        if code.leaf().is_some() {
            return code;
        }

        let site = code.expr.site;
        let mut info = code.info;
        let volatile = info.is_volatile() && !self.has_fixed_step();
        let lazy = self.delay(code.expr, info.height);
        // The evaluator adds the height of a delayed expression when it evaluates the expression.
        info.height = 1;

        let kind = if volatile {
            Kind::Volatile(lazy)
        } else {
            let slot = suspended.frame.slot();
            suspended.slots.borrow_mut().push(slot);
            info.free.insert(slot);
            Kind::Lazy(slot, lazy)
        };

        Code {
            expr: Expr { kind, site },
            info,
        }
    }

    /// Adds a delayed expression to the program.
    pub(super) fn delay(&mut self, expr: Expr, height: u32) -> LazyId {
        self.program.lazies.push(Delayed { expr, height });
        LazyId(self.program.lazies.len() as u32 - 1)
    }

    /// Returns the slots of bindings, which must be cleared before the bindings are used.
    pub(super) fn slots_of(&self, bindings: &[Rc<Binding<'t>>]) -> Vec<SlotId> {
        let mut slots = Vec::new();
        for binding in bindings {
            if let Binding::Lazy(value) | Binding::Function { value, .. } = &**binding {
                slots.extend_from_slice(&value.slots.borrow());
            }
        }
        slots
    }

    /// Returns code that first clears the bindings' slots, which may still hold values from its
    /// previous run.
    pub(super) fn reset(&mut self, bindings: Vec<Rc<Binding<'t>>>, code: Code, span: Span) -> Code {
        let slots = self.slots_of(&bindings);
        if slots.is_empty() {
            return code;
        }

        let Code { expr, mut info } = code;
        info.remove_bound(slots.iter().copied());
        info.height = info.height.saturating_add(1);

        let kind = Kind::Let(slots.into_boxed_slice(), Box::new(expr));
        self.code(kind, info, span)
    }

    /// Returns the value of an argument that is not used anywhere else.
    pub(super) fn single_use(&mut self, binding: &Rc<Binding<'t>>, span: Span) -> Result<Code> {
        match &**binding {
            Binding::Lazy(suspended) if Rc::ptr_eq(&suspended.frame, &self.frame) => {
                let call = std::mem::replace(&mut self.call, suspended.call);
                let code = self.expr(suspended.expr, &suspended.env);
                self.call = call;
                code
            }
            _ => self.bound(binding, span),
        }
    }

    /// Returns the value of an argument that is always evaluated, and only once.
    pub(super) fn strict(&mut self, binding: &Rc<Binding<'t>>, span: Span) -> Result<Code> {
        match &**binding {
            // Only the call and the list of new bindings refer to an argument without other uses.
            Binding::Lazy(_) if Rc::strong_count(binding) <= 2 => self.single_use(binding, span),
            _ => self.bound(binding, span),
        }
    }
}
