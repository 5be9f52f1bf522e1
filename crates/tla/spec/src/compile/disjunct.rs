//! Compiles each disjunct of the next-state relation as an action of its own, for callers that
//! search for particular steps.
//!
//! Unlike the action's definition, a disjunct includes everything that `Next` puts around it. Its
//! arguments can only narrow the choices that it makes, so each of its steps is a step of `Next`.

use std::rc::Rc;

use modelfuzz_syntax::resolve::tree::Pattern;
use modelfuzz_tla::fast::bit;
use modelfuzz_tla::source::Span;
use modelfuzz_tla::standard::{Binary, Unary};
use modelfuzz_tla::value::Value;

use super::action::{ActionCode, conjoin};
use super::alternatives::{Alternative, Around, Innermost, Relation};
use super::cases::Case;
use super::code::Code;
use super::env::Binding;
use super::expr::release_bindings;
use super::footprint::{Footprint, OpenValue};
use super::next_actions::UNNAMED;
use super::quorums::Quorums;
use super::replacement::Meaning;
use super::sends::sent_records;
use super::{Compiler, Result, pattern};
use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Action, ActionId, Binder, Expr, Kind, SlotId, Target, VarId};

/// The size of the largest constant set that a disjunct enumerates.
const MAX_ENUMERATED: i64 = 256;

/// A compiled disjunct of the next-state relation, such as `\E i \in Server : Timeout(i)`.
///
/// The action takes these arguments, in order:
///
/// 1. The set of messages that it may choose from the message variable.
/// 2. The set of the indices of the guards to skip, if it [skips
///    guards](DisjunctOptions::skips_guards). If it has [cases](Disjunct::cases), the index of the one
///    to overrule, or -1.
/// 3. A pattern for the message that it sends, or [`Disjunct::any`] for an explanation.
/// 4. Whether the caller ignores the [evidence](Footprint::evidence), so that the whole set may stand for each quorum.
/// 5. The value of each parameter and then of each [index](Disjunct::indices), or [`Disjunct::any`].
/// 6. A finite subset of each open set.
///
/// A pattern is a record such as `[to |-> <<n2>>, entries |-> 3]`, or `<<>>`. A field either lists the
/// values that an atom may have, or gives a sequence's length. If all that the action does is to add a
/// record to a collection, it may omit the steps whose record does not fit.
#[derive(Clone, Debug)]
pub struct Disjunct {
    /// The compiled action.
    pub id: ActionId,
    /// The name of the innermost definition that contains the step.
    pub name: Rc<str>,
    /// The branch of a PlusCal label that the step takes, if the label has several.
    pub branch: Option<Span>,
    /// The definition's parameters, each with its domain if it ranges over a constant set.
    pub parameters: Vec<(Rc<str>, Option<Value>)>,
    /// The number of other quantified names that index a variable, as in `\E r \in Node : term[r] > 0`, if the
    /// options [ask for them](DisjunctOptions::pins_indices).
    pub indices: usize,
    /// The names of the definitions that the step applies as actions, at any depth.
    pub applied: Vec<Rc<str>>,
    /// What the action reads, writes and chooses.
    pub footprint: Footprint,
    /// The cases of its conditions, if the options [ask for them](DisjunctOptions::has_cases).
    pub cases: Vec<Case>,
}

/// How to compile a [`Disjunct`].
#[derive(Clone, Copy, Debug, Default)]
pub struct DisjunctOptions {
    /// The variables that hold messages.
    pub messages: u64,
    /// Whether each of them is a single set or bag, so that an argument can narrow the choice of a message.
    pub has_inbox: bool,
    /// Whether an argument can switch off guards. This shows what a disabled action would have
    /// done, so its steps need not be steps of `Next`.
    pub skips_guards: bool,
    /// Whether an argument can instead overrule any one [`Case`].
    pub has_cases: bool,
    /// Whether each branch of `\/` and `IF` within an action is a disjunct of its own.
    pub splits_branches: bool,
    /// Whether arguments can also narrow the [indices](Disjunct::indices).
    pub pins_indices: bool,
    /// Whether every constant set counts as [open](Footprint::open_sets), so that an argument can narrow it.
    pub opens_all_sets: bool,
}

impl Disjunct {
    /// Returns the argument that leaves a parameter unconstrained. No spec can contain this value.
    pub fn any() -> Value {
        Value::model("<any>")
    }
}

/// The disjunct that is being compiled.
pub(super) struct OpenDisjunct {
    pub options: DisjunctOptions,
    pub applied: Vec<Rc<str>>,
    footprint: Footprint,
    inbox: SlotId,
    pub skipped_guards: SlotId,
    pub cases: Vec<Case>,
    subsets: Vec<SlotId>,
}

/// A parameter, with the slot for the value that the caller requires.
struct Pin<'t> {
    name: Rc<str>,
    argument: Rc<Binding<'t>>,
    slot: SlotId,
    domain: Option<Value>,
}

impl<'t> Compiler<'t> {
    /// Compiles the disjunct with this index. Returns `None` if the relation has fewer disjuncts.
    ///
    /// # Errors
    ///
    /// Fails if the disjunct cannot be evaluated for a step.
    pub fn disjunct(
        mut self,
        relation: Relation<'t>,
        index: usize,
        options: DisjunctOptions,
    ) -> Result<Option<Disjunct>> {
        let mut fresh = Vec::new();
        let mut alternatives = self.alternatives(relation, true, &mut fresh);
        if options.splits_branches {
            alternatives = self.split_branches(alternatives, &mut fresh);
        }

        let disjunct = alternatives
            .get(index)
            .map(|alternative| self.disjunct_entry(alternative, &fresh, options));

        release_bindings(&fresh);
        disjunct.transpose()
    }

    fn disjunct_entry(
        &mut self,
        alternative: &Alternative<'t>,
        fresh: &[Rc<Binding<'t>>],
        options: DisjunctOptions,
    ) -> Result<Disjunct> {
        let mut parameters = [self.parameters(alternative)];
        self.keep_values(&mut parameters);
        let mut pins = Vec::new();
        for parameter in &parameters[0] {
            pins.push(Pin {
                name: self.local_name(parameter.param.local),
                argument: parameter.argument.clone(),
                slot: self.frame.slot(),
                domain: None,
            });
        }

        self.disjunct = Some(OpenDisjunct {
            options,
            applied: Vec::new(),
            footprint: Footprint::default(),
            inbox: self.frame.slot(),
            skipped_guards: self.frame.slot(),
            cases: Vec::new(),
            subsets: Vec::new(),
        });
        self.has_cases = options.has_cases;

        let (name, span) = match &alternative.owner {
            Some(owner) => {
                let definition = self.definition(owner.def);

                // The step is written in whichever definition the configuration puts in its place.
                let span = match self.meaning(owner.def, owner.env.clone(), owner.span) {
                    Meaning::Definition(id, _) => self.definition(id).span,
                    Meaning::Value(_) => definition.span,
                };
                (definition.name.clone(), span)
            }
            None => (Rc::from(UNNAMED), super::next_actions::place(alternative)),
        };

        let mut action = self.innermost(alternative, &pins, span)?;
        for around in &alternative.around {
            action = self.surround(action, around, &mut pins, fresh)?;
        }
        for (kind, expr) in &alternative.branches {
            action = self.mark_action(kind.clone(), expr, action);
        }
        let (mut action, info) = self.reset_action(fresh.to_vec(), action);
        self.compile_pending()?;

        let mut open = self.disjunct.take().expect("a disjunct is being compiled");
        let mut pin_slots = Vec::from_iter(pins.iter().map(|pin| pin.slot));
        let unnamed = open.footprint.analyse(
            self.program,
            &action,
            (open.inbox, &pin_slots, &open.subsets),
            variables(&info),
        );

        open.footprint.sends = sent_records(self.program, &action, open.options.messages);

        let switch = self.frame.slot();
        let mut quorums = Quorums {
            messages: open.options.messages,
            switch,
            pins: &pin_slots,
            height: info.height,
            evidence: 0,
        };
        self.narrow_quorums(&mut action, &mut quorums);
        open.footprint.evidence = quorums.evidence;

        for (entries, name) in unnamed.into_iter().filter(|_| options.pins_indices) {
            let pin = self.frame.slot();
            if pattern::add_pin(&mut action, name, pin) {
                open.footprint.entries[entries].parameter = Some(pin_slots.len());
                pin_slots.push(pin);
            }
        }
        let indices = pin_slots.len() - pins.len();

        let extra @ [pattern, _] = [self.frame.slot(), self.frame.slot()];
        let slots = [
            vec![open.inbox, open.skipped_guards, pattern, switch],
            pin_slots,
            open.subsets,
        ]
        .concat();
        let only_variable = open.footprint.assignments.len() == 1;
        open.footprint.uses_pattern =
            pattern::add_tests(self.program, &mut action, &slots, extra, only_variable);

        Ok(Disjunct {
            id: self.finish_action(&name, span, slots, (action, info)),
            name,
            branch: alternative.branch,
            parameters: pins.into_iter().map(|pin| (pin.name, pin.domain)).collect(),
            indices,
            applied: open.applied,
            footprint: open.footprint,
            cases: open.cases,
        })
    }

    /// Compiles the step itself, after testing the parameters whose arguments are computed.
    fn innermost(
        &mut self,
        alternative: &Alternative<'t>,
        pins: &[Pin<'t>],
        span: Span,
    ) -> Result<ActionCode> {
        let mut parts = Vec::new();
        for pin in pins {
            if !matches!(*pin.argument, Binding::Slot { .. }) {
                parts.push(self.pin_guard(pin, span)?);
            }
        }

        parts.push(match &alternative.step {
            Innermost::Expr(expr, env) => self.action_code(expr, env, false)?,
            Innermost::Unchanged(subscript, env) => self.keep_unchanged(subscript, env, span)?,
            Innermost::Owner => {
                let owner = alternative.owner.as_ref().expect("a call has an owner");
                self.def_action(owner.def, owner.env.clone(), owner.args.clone(), owner.span)?
            }
        });
        Ok(conjoin(parts))
    }

    fn surround(
        &mut self,
        action: ActionCode,
        around: &Around<'t>,
        pins: &mut [Pin<'t>],
        fresh: &[Rc<Binding<'t>>],
    ) -> Result<ActionCode> {
        match around {
            Around::Conjunction(parts, position, env) => {
                let before = self.conjunction(&parts[..*position], env)?;
                let after = self.conjunction(&parts[position + 1..], env)?;
                Ok(conjoin(vec![before, action, after]))
            }
            Around::Condition(condition, is_true, env) => {
                let mut code = self.expr(condition, env)?;
                if !is_true {
                    let info = Info::from_parts([&code.info]);
                    code = self.code(Kind::Not(Box::new(code.expr)), info, condition.span);
                }
                Ok(conjoin(vec![self.guard_of(code, condition.span), action]))
            }
            Around::Exists(binder, env, bindings) => {
                let set = binder
                    .set
                    .as_ref()
                    .expect("an alternative's names are bounded");
                let span = set.span;
                let mut set = self.expr(set, env)?;

                // Testing a parameter as soon as it is bound skips the inner quantifiers.
                let mut parts = Vec::new();
                let names = binder.locals().iter().map(|local| self.local_name(*local));
                let names = Box::<[Rc<str>]>::from_iter(names);
                let mut aliases = names.to_vec();
                for pin in pins {
                    if bindings
                        .iter()
                        .any(|bound| Rc::ptr_eq(bound, &pin.argument))
                    {
                        if !aliases.contains(&pin.name) {
                            aliases.push(pin.name.clone());
                        }
                        parts.push(self.pin_guard(pin, span)?);
                        if let (Kind::Const(domain), [_]) = (&set.expr.kind, &bindings[..]) {
                            pin.domain = Some(domain.clone());
                        }
                    }
                }
                parts.push(action);

                // Any cached argument may depend on the bound name.
                let (body, body_info) = self.reset_action(fresh.to_vec(), conjoin(parts));

                let mut slots = Vec::new();
                for binding in bindings {
                    let Binding::Slot { slot, .. } = **binding else {
                        unreachable!("a quantified name has a slot");
                    };
                    slots.push(slot);
                }
                let target = match binder.pattern {
                    Pattern::Name(_) => Target::Slot(slots[0]),
                    Pattern::Tuple(_) => Target::Tuple(slots.into()),
                };

                self.record_test(&set.info);
                self.narrow_choice(&aliases, &mut set.expr, &mut set.info);
                let binders = Box::new([Binder {
                    target,
                    names,
                    set: set.expr,
                }]);
                let info = Info::from_parts([&set.info, &body_info]);
                Ok((Action::Exists(binders, Box::new(body)), info))
            }
        }
    }

    /// Compiles `required = any \/ required = argument`.
    fn pin_guard(&mut self, pin: &Pin<'t>, span: Span) -> Result<ActionCode> {
        let any = self.constant_code(Disjunct::any(), span);
        let argument = self.bound(&pin.argument, span)?;
        let tests = [any, argument].map(|value| self.slot_equals(pin.slot, value, span));

        let code = self.any_of(tests.into(), span);
        Ok((Action::Guard(code.expr), code.info))
    }

    pub(super) fn slot_equals(&mut self, slot: SlotId, value: Code, span: Span) -> Code {
        let slot = self.code(Kind::Slot(slot), Info::slot(slot), span);
        let info = Info::from_parts([&slot.info, &value.info]);
        self.code(Kind::Equal(Box::new([slot.expr, value.expr])), info, span)
    }

    fn any_of(&mut self, parts: Vec<Code>, span: Span) -> Code {
        let info = Info::from_parts(parts.iter().map(|part| &part.info));
        let parts = parts.into_iter().map(|part| part.expr).collect();
        self.code(Kind::Or(parts), info, span)
    }
}

/// Hooks for the action compiler. They do nothing unless a disjunct is being compiled.
impl<'t> Compiler<'t> {
    /// Records code that decides whether a step is possible.
    pub(super) fn record_test(&mut self, info: &Info) {
        if let Some(open) = &mut self.disjunct {
            open.footprint.tested |= variables(info);
        }
    }

    pub(super) fn record_assignment(&mut self, variable: VarId, value: &Code) {
        // PlusCal writes `x' = x` for `UNCHANGED x`.
        let is_unchanged = matches!(value.expr.kind, Kind::Var(old) if old == variable);
        if let Some(open) = &mut self.disjunct
            && !is_unchanged
            && self.enabled.is_none()
        {
            let assignment = (bit(variable as usize), variables(&value.info));
            open.footprint.assignments.push(assignment);
        }
    }

    /// Records a guard, and lets the caller skip it if the options ask for that.
    pub(super) fn record_guard(&mut self, guard: Code) -> Code {
        self.record_test(&guard.info);

        let span = self.span(guard.expr.site);
        let Some(open) = self.own_disjunct() else {
            return guard;
        };
        let index = open.footprint.guards.len() as i64;
        open.footprint.guards.push((span, variables(&guard.info)));
        if !open.options.skips_guards {
            return guard;
        }

        let slot = open.skipped_guards;
        let index = self.constant_code(Value::Int(index), span);
        let skipped = self.code(Kind::Slot(slot), Info::slot(slot), span);
        let info = Info::from_parts([&skipped.info]);
        let is_skipped = self.code(Kind::In(Box::new([index.expr, skipped.expr])), info, span);
        self.any_of(vec![is_skipped, guard], span)
    }

    /// Lets the caller narrow a set that the action chooses from, if it is open or holds messages.
    pub(super) fn narrow_choice(&mut self, names: &[Rc<str>], set: &mut Expr, info: &mut Info) {
        // In `Values \ used`, the first set is the one to narrow.
        if let Kind::Binary(Binary::Difference, sets) = &mut set.kind
            && let Kind::Const(_) = sets[0].unmarked().kind
        {
            return self.narrow_choice(names, &mut sets[0], info);
        }

        let holds_messages = self.holds_messages(set);
        let (frame, span) = (self.frame.clone(), self.span(set.site));
        let Some(open) = self.own_disjunct() else {
            return;
        };

        if let Kind::Const(value @ (Value::Set(_) | Value::Lazy(_))) = &set.unmarked().kind
            && let is_small = value.cardinality().is_ok_and(|size| size <= MAX_ENUMERATED)
            && (!is_small || open.options.opens_all_sets)
        {
            if is_small {
                open.footprint.closed_sets.push((span, value.clone()));
            }

            let slot = frame.slot();
            open.footprint.open_values.push(OpenValue {
                names: names.to_vec(),
                ..OpenValue::default()
            });
            open.footprint.open_sets.push(value.clone());
            open.subsets.push(slot);
            set.kind = Kind::Slot(slot);
            info.add(&Info::slot(slot));
        } else if holds_messages {
            open.footprint.chooses_message = true;
            let site = set.site;
            let all = std::mem::replace(&mut set.kind, Kind::Slot(open.inbox));
            let sets = [Kind::Slot(open.inbox), all].map(|kind| Expr { kind, site });
            set.kind = Kind::Binary(Binary::Intersection, Box::new(sets));
            *info = Info::from_parts([&*info, &Info::slot(open.inbox)]);
        }
    }

    /// Returns the disjunct, unless the current code belongs to a recursive operator or `ENABLED`.
    pub(super) fn own_disjunct(&mut self) -> Option<&mut OpenDisjunct> {
        let is_own = self.open_units.is_empty() && self.enabled.is_none();
        self.disjunct.as_mut().filter(|_| is_own)
    }

    /// Returns whether a set is the message variable, its domain, or a subset of either.
    fn holds_messages(&self, set: &Expr) -> bool {
        let options = self.disjunct.as_ref().map(|open| open.options);
        let Some(options) = options.filter(|options| options.has_inbox) else {
            return false;
        };

        match &set.unmarked().kind {
            Kind::Var(variable) => options.messages & bit(*variable as usize) != 0,
            Kind::Unary(Unary::Domain, inner) | Kind::Let(_, inner) | Kind::Shared(_, inner) => {
                self.holds_messages(inner)
            }
            Kind::Strict("BagToSet", _, args) => self.holds_messages(&args[0]),
            Kind::Filter(bind) => self.holds_messages(&bind.binders[0].set),
            Kind::Lazy(_, lazy) => self.holds_messages(&self.program.lazies[lazy.0 as usize].expr),
            _ => false,
        }
    }
}

fn variables(info: &Info) -> u64 {
    let reads = info.reads.iter();
    reads.fold(0, |set, variable| set | bit(variable as usize))
}
