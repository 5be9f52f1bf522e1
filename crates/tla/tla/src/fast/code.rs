//! The code that the fast evaluator runs: a list of small operations on registers.
//!
//! Variables, arguments, bound names and constants have fixed registers, so that most operands need
//! no operation. Conditions are jumps. For example, `\E x \in S : x > 2 /\ Ready` becomes
//!
//! ```text
//!        Start      iter, S
//!        Jump       next
//! body:  IfCompare  x > 2 is FALSE, next
//!        IfEqual    ready = TRUE, found
//! next:  Next       iter, x, body
//! ```
//!
//! In an action, the operations after a choice point, such as `\/` or `\E`, are the rest of the
//! action. At the end, and whenever a condition is false, the machine backtracks to the last choice
//! point, as in Prolog, and so finds all successors.

use std::rc::Rc;

use super::standard::Standard;
use super::word::Word;
use crate::standard::{Arith, Binary, Compare, Unary};

/// A register number.
pub type Reg = u16;

/// The index of an operation. During the translation, the index of a label.
pub type Label = u32;

/// The operation to which false conditions of actions jump.
pub const BACKTRACK: Label = 0;

/// One operation. `to` is the destination register.
///
/// An iterator has three registers: a collection or the last integer, the position or next integer,
/// and the first position or integer.
#[derive(Clone, Copy, Debug)]
pub enum Op {
    /// Ends the evaluation of an expression.
    Halt,
    /// Falls back to the complete evaluator.
    Fail,
    Jump(Label),
    Move {
        to: Reg,
        from: Reg,
    },
    /// Fails if a primed variable has no value yet.
    Check(Reg),
    /// Fails unless the value is a tuple of this length.
    CheckTuple {
        value: Reg,
        count: u16,
    },
    /// Clears the values of delayed expressions.
    Clear {
        first: Reg,
        count: u16,
    },
    /// Calls the code of a delayed expression unless its value is known.
    Force {
        name: Reg,
        code: Label,
    },
    Call(Label),
    Return,
    /// Calls a recursive operator with the arguments in consecutive registers starting at `args`.
    Enter {
        to: Reg,
        args: Reg,
        unit: u16,
        count: u16,
    },
    /// Returns from a recursive operator.
    Leave(Reg),
    /// Continues at a label if one of the next operations fails.
    Attempt(Label),
    EndAttempt,

    // Conditions. They jump to `then` if the condition's value equals `is`.
    If {
        is: bool,
        value: Reg,
        then: Label,
    },
    IfEqual {
        is: bool,
        a: Reg,
        b: Reg,
        then: Label,
    },
    IfCompare {
        operator: Compare,
        is: bool,
        a: Reg,
        b: Reg,
        then: Label,
    },
    IfIn {
        is: bool,
        element: Reg,
        set: Reg,
        then: Label,
    },
    IfInDomain {
        is: bool,
        element: Reg,
        function: Reg,
        then: Label,
    },
    IfSubset {
        is: bool,
        a: Reg,
        b: Reg,
        then: Label,
    },
    /// `element \in low..high`, with the bounds in two registers.
    IfInInterval {
        is: bool,
        element: Reg,
        bounds: Reg,
        then: Label,
    },
    /// Jumps if a value does not have the given form. `count` is the length of a tuple or a
    /// record's shape number.
    Unless {
        kind: Form,
        value: Reg,
        count: u16,
        then: Label,
    },
    IfEmpty {
        iter: Reg,
        then: Label,
    },

    // Values.
    /// `record.name`. `field` is an index in [`Code::fields`].
    Field {
        to: Reg,
        record: Reg,
        field: u32,
    },
    /// `function[key]`
    Apply {
        to: Reg,
        function: Reg,
        key: Reg,
    },
    /// Reads an item of a tuple or record whose form was checked before. `at` counts from 0.
    Item {
        to: Reg,
        seq: Reg,
        at: u16,
    },
    Arith {
        operator: Arith,
        to: Reg,
        a: Reg,
        b: Reg,
    },
    Minimum {
        to: Reg,
        a: Reg,
        b: Reg,
    },
    Maximum {
        to: Reg,
        a: Reg,
        b: Reg,
    },
    Unary {
        operator: Unary,
        to: Reg,
        of: Reg,
    },
    Binary {
        operator: Binary,
        to: Reg,
        a: Reg,
        b: Reg,
    },
    /// `set \cup {element}`
    With {
        to: Reg,
        set: Reg,
        element: Reg,
    },
    /// `set \ {element}`
    Without {
        to: Reg,
        set: Reg,
        element: Reg,
    },
    /// `SubSeq(s, from, to)`, with the operands in three registers.
    SubSeq {
        to: Reg,
        args: Reg,
    },
    /// A standard module operator, by its index in [`Code::functions`].
    Standard {
        to: Reg,
        args: Reg,
        count: u16,
        function: u32,
    },
    Tuple {
        to: Reg,
        items: Reg,
        count: u16,
    },
    SetEnum {
        to: Reg,
        items: Reg,
        count: u16,
    },
    Function {
        to: Reg,
        items: Reg,
        count: u16,
        domain: Reg,
    },
    Reverse {
        to: Reg,
        seq: Reg,
    },
    Record {
        to: Reg,
        items: Reg,
        count: u16,
        shape: u32,
    },
    /// Enumerates `[a : S, b : T]`, with the sets in consecutive registers starting at `sets`.
    RecordSet {
        to: Reg,
        sets: Reg,
        count: u16,
        shape: u32,
    },
    /// Enumerates `[S -> T]`.
    FunctionSet {
        to: Reg,
        domain: Reg,
        range: Reg,
    },
    /// Finds the part of a function that an `EXCEPT` replaces, and its position.
    Part {
        to: Reg,
        position: Reg,
        function: Reg,
        key: Reg,
    },
    /// Replaces a part of a function.
    Replace {
        to: Reg,
        function: Reg,
        position: Reg,
        value: Reg,
    },

    // Recursive functions. `memo` is the register that holds the memo table's index.
    NewMemo {
        to: Reg,
        domain: Reg,
    },
    /// Jumps if the value for an argument is known.
    Recall {
        to: Reg,
        memo: Reg,
        key: Reg,
        then: Label,
    },
    Remember {
        memo: Reg,
        key: Reg,
        value: Reg,
    },

    // The cache. `number` is an index in [`Code::cached`].
    /// Skips an expression whose result is cached.
    Reuse {
        to: Reg,
        number: u32,
        then: Label,
    },
    /// Caches the result of an expression that was not skipped.
    Cache {
        value: Reg,
        number: u32,
    },

    // Loops.
    Start {
        iter: Reg,
        set: Reg,
    },
    StartInterval {
        iter: Reg,
        low: Reg,
        high: Reg,
    },
    StartDomain {
        iter: Reg,
        function: Reg,
    },
    /// Iterates over a sequence's items or a function's values.
    StartItems {
        iter: Reg,
        kind: Form,
        of: Reg,
    },
    StartEmpty {
        iter: Reg,
    },
    /// Sets the name to the next element and jumps to the label, unless there are no more elements.
    Next {
        iter: Reg,
        name: Reg,
        again: Label,
    },
    /// Records the number of collected values.
    Mark(Reg),
    /// Adds a value to the collected values.
    Push(Reg),
    /// Creates a collection from the values since the mark. `iter` has returned their keys or
    /// elements.
    Collect {
        kind: Collection,
        to: Reg,
        mark: Reg,
        iter: Reg,
    },

    // Actions.
    /// Assigns a primed variable. Backtracks if the variable already has a different value.
    Assign {
        variable: Reg,
        value: Reg,
    },
    /// Assigns the old values to some primed variables.
    Unchanged {
        variable: Reg,
        count: u16,
    },
    IfAssigned {
        variable: Reg,
        then: Label,
    },
    /// Backtracks to the label after the following operations have found all successors.
    Choice(Label),
    /// Sets the name to the next element. Backtracks here if there are more elements.
    Try {
        iter: Reg,
        name: Reg,
    },
    /// Records the number of choices, if the following operations need to succeed only once.
    Once {
        height: Reg,
        is_later: Reg,
    },
    /// Discards the choices since the last [`Op::Once`].
    Cut(Reg),
    /// Records the number of choices.
    Height(Reg),
    /// Saves the registers for choices that were added since [`Op::Height`].
    Keep(Reg),
    /// Enters a named part of the next-state relation.
    Name(u32),
    /// Reports a successor.
    Found,
    Backtrack,
}

/// The form of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// A sequence, record or function.
    Function,
    /// A record with this shape number.
    Record,
    /// A sequence of this length.
    Tuple,
    Seq,
    Set,
}

/// The kinds of collections that are created from their parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Collection {
    /// A set of values in any order.
    Set,
    /// A subset of an iterator's elements.
    Subset,
    Seq,
    Function,
    /// A function, built from alternating arguments and values.
    Pairs,
}

/// The name of a field, and its positions in records.
pub struct Field {
    pub name: Word,
    /// The position for each shape in which the field was found so far, indexed by shape number.
    pub positions: Vec<Option<u16>>,
}

/// A value that an expression reads: that of a register, or one entry of it, as in `log[i]`.
pub type Input = (Reg, Option<Reg>);

/// An expression whose result is cached if it takes at least `min_iterations`.
pub struct Cached {
    /// Identifies the expression as a function of its inputs.
    pub hash: u64,
    pub inputs: Box<[Input]>,
    pub min_iterations: u64,
    /// The hash of the inputs, and the machine's remaining steps, when the evaluation began.
    pub key: Option<u64>,
    pub steps: u64,
}

impl Cached {
    pub fn new(hash: u64, inputs: Box<[Input]>, min_iterations: u64) -> Cached {
        Cached {
            hash,
            inputs,
            min_iterations,
            key: None,
            steps: 0,
        }
    }
}

/// A recursive operator.
#[derive(Clone, Copy, Default)]
pub struct Unit {
    pub start: Label,
    /// The first register and the number of registers. Slot 0 is the first one, and the arguments
    /// follow.
    pub first: Reg,
    pub count: u16,
}

/// All operations, and the tables to which they refer.
pub struct Code {
    pub ops: Vec<Op>,
    pub fields: Vec<Field>,
    pub functions: Vec<Standard>,
    pub units: Vec<Unit>,
    pub cached: Vec<Cached>,
    /// A name for each part of the next-state relation.
    pub names: Vec<Rc<str>>,
}

impl Default for Code {
    fn default() -> Code {
        Code {
            // This operation is the target of `BACKTRACK`.
            ops: vec![Op::Backtrack],
            fields: Vec::new(),
            functions: Vec::new(),
            units: Vec::new(),
            cached: Vec::new(),
            names: Vec::new(),
        }
    }
}

impl Op {
    /// Returns the label to which the operation may jump.
    pub fn label(&mut self) -> Option<&mut Label> {
        match self {
            Op::Jump(label) | Op::Call(label) | Op::Attempt(label) | Op::Choice(label) => {
                Some(label)
            }
            Op::Force { code: then, .. }
            | Op::If { then, .. }
            | Op::IfEqual { then, .. }
            | Op::IfCompare { then, .. }
            | Op::IfIn { then, .. }
            | Op::IfInDomain { then, .. }
            | Op::IfSubset { then, .. }
            | Op::Recall { then, .. }
            | Op::Reuse { then, .. }
            | Op::IfInInterval { then, .. }
            | Op::Unless { then, .. }
            | Op::IfEmpty { then, .. }
            | Op::IfAssigned { then, .. }
            | Op::Next { again: then, .. } => Some(then),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_small() {
        assert!(size_of::<Op>() <= 12);
    }
}
