//! The machine that runs the operations.

use std::rc::Rc;

use super::cache::Cache;
use super::code::{BACKTRACK, Code, Field, Form, Label, Op, Reg};
use super::collections::Position;
use super::control::Control;
use super::heap::Heap;
use super::loops::{has_more, next_element};
use super::operators::Scratch;
use super::registers::Registers;
use super::word::{Word, tag};
use crate::standard::{Arith, Unary};

/// The evaluation of an expression or action in one state.
///
/// All functions return `None` if the complete evaluator must take over: for errors in the spec,
/// for unusual values, and for expressions that this evaluator does not support.
pub struct Machine {
    pub code: Code,
    pub registers: Registers,
    pub heap: Heap,
    pub control: Control,
    pub scratch: Scratch,
    pub cache: Cache,
    /// The evaluation's remaining budget of loop iterations and calls.
    pub steps: u64,
    /// The iterations and calls of all earlier evaluations, and how many of all these the cache has saved.
    pub earlier_steps: u64,
    pub saved_steps: u64,
    /// The number of variables.
    pub variables: usize,
}

impl Machine {
    pub fn new(variables: usize) -> Machine {
        Machine {
            code: Code::default(),
            registers: Registers::new(),
            heap: Heap::default(),
            control: Control::default(),
            scratch: Scratch::default(),
            cache: Cache::default(),
            steps: super::MAX_STEPS,
            earlier_steps: 0,
            saved_steps: 0,
            variables,
        }
    }

    /// Names the part of the next-state relation that is running.
    pub fn name(&self) -> Option<&Rc<str>> {
        let number = self.control.name.checked_sub(1)?;
        Some(&self.code.names[number as usize])
    }

    /// Returns the primed variables. Those without a value are [`Word::NONE`].
    #[inline]
    pub fn next_state(&self) -> &[Word] {
        // Registers for primed variables follow the unprimed ones.
        let count = self.variables as u16;
        self.registers.block(count, count)
    }

    /// Clears the values of the primed variables.
    pub fn clear_next_state(&mut self) {
        let count = self.variables as u16;
        self.registers.clear(count, count);
    }

    /// Cleans up after an evaluation that has failed.
    pub fn clear(&mut self) {
        self.control.clear(&mut self.registers);
        self.scratch.items.clear();
    }

    /// Runs code. Returns true at a successor, and false at the end. To find the next successor,
    /// resume at [`BACKTRACK`].
    pub fn run(&mut self, start: Label) -> Option<bool> {
        let mut pc = start;
        loop {
            if let Some(is_found) = self.run_until_failure(pc) {
                return Some(is_found);
            }

            // An error inside an `Op::Attempt` does not end the evaluation.
            let (handler, items) = self
                .control
                .recover(&mut self.registers, &self.code.units)?;
            self.scratch.items.truncate(items);
            pc = handler;
        }
    }

    /// Runs operations until one of them gives up. One large `match` is the fastest way to dispatch
    /// the next operation.
    fn run_until_failure(&mut self, start: Label) -> Option<bool> {
        let Machine {
            code,
            registers: r,
            heap,
            control,
            scratch,
            cache,
            steps,
            earlier_steps: _,
            saved_steps,
            variables,
        } = self;
        let Code {
            ops,
            fields,
            functions,
            units,
            cached,
            ..
        } = code;

        // Slices can stay in CPU registers.
        let (ops, fields) = (&ops[..], &mut fields[..]);

        let mut pc = start as usize;
        loop {
            let op = &ops[pc];
            pc += 1;

            match *op {
                Op::Halt => return Some(false),
                Op::Jump(then) => pc = then as usize,
                Op::Move { to, from } => r[to] = r[from],
                Op::Check(reg) if r[reg].is_none() => return None,
                Op::Check(_) => {}
                Op::Clear { first, count } => r.clear(first, count),
                Op::Force { name, code } => {
                    if r[name].is_none() {
                        control.call(pc as Label);
                        pc = code as usize;
                    }
                }
                Op::Call(code) => {
                    control.call(pc as Label);
                    pc = code as usize;
                }
                Op::Return => pc = control.return_from_call() as usize,

                // Conditions.
                Op::If { is, value, then } => {
                    if r[value].to_bool()? == is {
                        pc = jump(then);
                    }
                }
                Op::IfEqual { is, a, b, then } => {
                    if heap.equal(r[a], r[b])? == is {
                        pc = jump(then);
                    }
                }
                Op::IfCompare {
                    operator,
                    is,
                    a,
                    b,
                    then,
                } => {
                    if operator.holds(r[a].to_int()?, r[b].to_int()?) == is {
                        pc = jump(then);
                    }
                }
                Op::IfIn {
                    is,
                    element,
                    set,
                    then,
                } => {
                    if heap.has_element(r[set], r[element])? == is {
                        pc = jump(then);
                    }
                }
                Op::IfInDomain {
                    is,
                    element,
                    function,
                    then,
                } => {
                    if is_in_domain(heap, r[function], r[element])? == is {
                        pc = jump(then);
                    }
                }
                Op::Unless {
                    kind,
                    value,
                    count,
                    then,
                } => {
                    if !has_form(heap, r[value], kind, count)? {
                        pc = jump(then);
                    }
                }

                // Values.
                Op::Unary {
                    operator: Unary::Len,
                    to,
                    of,
                } if r[of].tag() == tag::SEQ => r[to] = Word::index(r[of].len()),
                Op::Minimum { to, a, b } => r[to] = Word::int(r[a].to_int()?.min(r[b].to_int()?))?,
                Op::Field { to, record, field } => {
                    r[to] = read_field(heap, r[record], &mut fields[field as usize])?;
                }
                Op::Apply { to, function, key } => r[to] = apply(heap, r[function], r[key])?,
                Op::Arith {
                    operator: Arith::Add,
                    to,
                    a,
                    b,
                } => {
                    r[to] = Word::int(r[a].to_int()?.checked_add(r[b].to_int()?)?)?;
                }
                Op::Arith {
                    operator: Arith::Subtract,
                    to,
                    a,
                    b,
                } => {
                    r[to] = Word::int(r[a].to_int()?.checked_sub(r[b].to_int()?)?)?;
                }
                Op::Record {
                    to,
                    items,
                    count,
                    shape,
                } => r[to] = heap.add_record(shape, r.block(items, count))?,
                Op::Part {
                    to,
                    position,
                    function,
                    key,
                } => {
                    // An `EXCEPT` outside the domain is left to the complete evaluator.
                    let Position::At(at) = heap.position_of(r[function], r[key])? else {
                        return None;
                    };
                    r[to] = heap.items(r[function])[at];
                    r[position] = Word::index(at);
                }
                Op::Replace {
                    to,
                    function,
                    position,
                    value,
                } => {
                    r[to] = heap.with_value(r[function], r[position].to_index(), r[value])?;
                }

                // Loops.
                Op::Next { iter, name, again } => {
                    if let Some(element) = next_element(heap, r, iter) {
                        *steps = steps.checked_sub(1)?;
                        r[name] = element;
                        pc = jump(again);
                    }
                }
                Op::Push(value) => scratch.items.push(r[value]),

                // The cache.
                Op::Reuse { to, number, then } => {
                    let site = &mut cached[number as usize];
                    if let Some(known) = cache.begin(site, r, heap, steps) {
                        *saved_steps += site.steps - *steps;
                        r[to] = known;
                        pc = jump(then);
                    }
                }
                Op::Cache { value, number } => {
                    cache.end(&cached[number as usize], r[value], heap, *steps);
                }

                // Actions.
                Op::Assign { variable, value } => {
                    if !assign(heap, r, control, variable, r[value])? {
                        pc = BACKTRACK as usize;
                    }
                }
                Op::Unchanged { variable, count } => {
                    if !keep_values(heap, r, control, variable, count, *variables as u16)? {
                        pc = BACKTRACK as usize;
                    }
                }
                Op::Choice(other) => control.choose(other),
                Op::Try { iter, name } => {
                    *steps = steps.checked_sub(1)?;
                    match next_element(heap, r, iter) {
                        Some(element) => {
                            r[name] = element;
                            if has_more(r, iter) {
                                // `pc` has advanced already, so `pc - 1` is this operation.
                                control.choose(pc as Label - 1);
                            }
                        }
                        None => pc = BACKTRACK as usize,
                    }
                }
                // The trail lists each assigned variable once.
                Op::Found if control.trail.len() == *variables => return Some(true),
                // The complete evaluator explains which variable has no value.
                Op::Found => return None,
                Op::Backtrack => match control.backtrack(r) {
                    Some(next) => pc = next as usize,
                    None => return Some(false),
                },

                // Recursion.
                Op::Enter {
                    to,
                    args,
                    unit: number,
                    count,
                } => {
                    *steps = steps.checked_sub(1)?;
                    let unit = units[usize::from(number)];

                    // The arguments can be in the registers of the same operator.
                    scratch.set_values(r.block(args, count));
                    control.enter(r, pc as Label, to, number, unit)?;
                    // The arguments follow slot 0, which only the complete evaluator uses.
                    r.set_block(unit.first + 1, &scratch.values);
                    pc = unit.start as usize;
                }
                Op::Recall {
                    to,
                    memo,
                    key,
                    then,
                } => {
                    if let Some(known) = scratch.memos.recall(r[memo], r[key], heap)? {
                        r[to] = known;
                        pc = jump(then);
                    }
                }
                Op::Leave(value) => pc = control.leave(r, units, r[value]) as usize,

                // Errors.
                Op::Fail => return None,
                Op::Attempt(handler) => control.attempt(handler, scratch.items.len()),
                Op::EndAttempt => control.end_attempt(),

                // Rare operations are in other functions, which keeps this loop small.
                Op::IfSubset { .. }
                | Op::IfInInterval { .. }
                | Op::IfEmpty { .. }
                | Op::IfAssigned { .. } => {
                    if let Some(then) = super::operators::jumps(op, r, heap)? {
                        pc = jump(then);
                    }
                }
                Op::Once { .. } | Op::Cut(_) | Op::Height(_) | Op::Keep(_) | Op::Name(_) => {
                    change_choices(op, r, control, *variables);
                }
                _ => scratch.apply(op, r, heap, functions)?,
            }
        }
    }
}

/// Returns the index of the operation to which a condition jumps.
#[inline(always)]
fn jump(label: Label) -> usize {
    // This keeps the branch, which the processor predicts better than a conditional move.
    std::hint::black_box(());
    label as usize
}

/// Returns the value of a field.
#[inline(always)]
fn read_field(heap: &Heap, record: Word, field: &mut Field) -> Option<Word> {
    if record.tag() != tag::RECORD {
        return None;
    }

    let shape = heap.head(record).0 as usize;
    match field.positions.get(shape) {
        Some(Some(at)) => heap.item(record, usize::from(*at)),
        _ => heap.item(record, find_field(heap, shape, field)?),
    }
}

/// Looks up a field's position in a record shape, and caches it.
#[cold]
#[inline(never)]
fn find_field(heap: &Heap, shape: usize, field: &mut Field) -> Option<usize> {
    let names = heap.field_names(shape as u32);
    let at = names.iter().position(|name| *name == field.name)?;

    if field.positions.len() <= shape {
        field.positions.resize(shape + 1, None);
    }
    field.positions[shape] = u16::try_from(at).ok();
    Some(at)
}

/// Returns the value of a function for an argument.
#[inline(always)]
pub fn apply(heap: &Heap, function: Word, key: Word) -> Option<Word> {
    if function.tag() == tag::SEQ {
        let index = usize::try_from(key.to_int()?).ok()?;
        return heap.item(function, index.checked_sub(1)?);
    }

    if function.tag() == tag::FUNCTION
        && let Some(at) = heap.consecutive_position(heap.head(function), key)
    {
        return heap.item(function, at);
    }

    match heap.position_of(function, key)? {
        Position::At(at) => heap.item(function, at),
        Position::Outside => None,
    }
}

/// Returns `key \in DOMAIN function`. Specs ask this to tell the kinds of records apart.
#[inline(always)]
fn is_in_domain(heap: &Heap, function: Word, key: Word) -> Option<bool> {
    if function.tag() == tag::RECORD {
        let mut names = heap.field_names(heap.head(function).0 as u32).iter();
        return Some(names.any(|name| *name == key));
    }
    Some(matches!(heap.position_of(function, key)?, Position::At(_)))
}

/// Assigns a primed variable, or compares the value if the variable is already assigned.
#[inline(always)]
fn assign(
    heap: &Heap,
    r: &mut Registers,
    control: &mut Control,
    variable: Reg,
    value: Word,
) -> Option<bool> {
    let known = r[variable];
    if !known.is_none() {
        return heap.equal(known, value);
    }

    r[variable] = value;
    control.trail.push(variable);
    Some(true)
}

/// Assigns the old values to `count` primed variables. Returns false if one of them has a different
/// value.
#[inline(never)]
fn keep_values(
    heap: &Heap,
    r: &mut Registers,
    control: &mut Control,
    first: Reg,
    count: u16,
    variables: u16,
) -> Option<bool> {
    // A variable's register is `variables` positions before that of its primed counterpart.
    for variable in first..first + count {
        if r[variable].is_none() {
            r[variable] = r[variable - variables];
            control.trail.push(variable);
        } else if !heap.equal(r[variable], r[variable - variables])? {
            return Some(false);
        }
    }

    Some(true)
}

/// Returns whether a value has the given form. `count` is a tuple length or a record shape.
#[inline(never)]
fn has_form(heap: &Heap, value: Word, form: Form, count: u16) -> Option<bool> {
    let is_function = matches!(value.tag(), tag::SEQ | tag::RECORD | tag::FUNCTION);
    match (form, value.tag()) {
        (_, tag::FOREIGN) => None,
        (Form::Function, _) => Some(is_function),
        (Form::Record, tag) => Some(tag == tag::RECORD && heap.head(value).0 == u64::from(count)),
        (Form::Tuple, tag) => Some(tag == tag::SEQ && value.len() == usize::from(count)),
        (Form::Seq, tag) => Some(tag == tag::SEQ),
        // `x \in SUBSET S` can be an error if `x` is not a set, so the machine gives up.
        (Form::Set, tag) => (tag == tag::SET).then_some(true),
    }
}

/// Runs an operation that marks, saves or removes the choices of an action.
#[inline(never)]
fn change_choices(op: &Op, r: &mut Registers, control: &mut Control, variables: usize) {
    match *op {
        Op::Once { height, is_later } => {
            // If all variables are assigned, a conjunct after the first one is only a condition.
            // Like TLC, count the successor once even if the condition is true in several ways.
            let is_once = r[is_later] == Word::TRUE && control.trail.len() == variables;
            r[height] = if is_once {
                Word::index(control.height())
            } else {
                Word::FALSE
            };
        }
        Op::Cut(height) => {
            // `Op::Once` has stored `FALSE` instead of a height if all choices must stay.
            if let Some(height) = r[height].to_int() {
                control.cut(height as usize);
            }
        }
        Op::Height(to) => r[to] = Word::index(control.height()),
        Op::Keep(height) => control.keep(r, r[height].to_index()),
        // 0 means that no named part is running.
        Op::Name(name) => control.name = name + 1,
        _ => unreachable!("{op:?} does not change choices"),
    }
}
