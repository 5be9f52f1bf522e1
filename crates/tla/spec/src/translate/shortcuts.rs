//! Replaces jumps and calls by the operations to which they lead.
//!
//! Dispatching a small operation takes as long as running it. No operation moves, so all labels
//! stay valid.

use modelfuzz_tla::fast::code::{Label, Op};

/// The maximum length of a jump chain to follow. The limit guards against cycles.
const MAX_JUMPS: usize = 8;

/// Shortens jump chains in the operations from index `first` onwards. Their labels must be indices.
pub fn add_shortcuts(ops: &mut [Op], first: usize) {
    for index in first..ops.len() {
        let mut op = ops[index];
        if let Some(label) = op.label() {
            *label = skip_jumps(ops, *label);
        }
        ops[index] = shortcut(ops, op).unwrap_or(op);
    }
}

fn skip_jumps(ops: &[Op], mut label: Label) -> Label {
    for _ in 0..MAX_JUMPS {
        match ops.get(label as usize) {
            Some(Op::Jump(next)) => label = *next,
            _ => break,
        }
    }
    label
}

/// Returns an operation that has the same effect as a jump or a call.
fn shortcut(ops: &[Op], op: Op) -> Option<Op> {
    match op {
        // These operations never fall through.
        Op::Jump(label) => match ops.get(label as usize)? {
            end @ (Op::Return | Op::Leave(_) | Op::Found | Op::Backtrack | Op::Halt) => Some(*end),
            _ => None,
        },

        // A definition such as `i == m.mdest` is as fast to recompute as to look up.
        Op::Force { name, code } => match ops[code as usize..] {
            [
                only @ (Op::Field { to, .. } | Op::Apply { to, .. }),
                Op::Return,
                ..,
            ] if to == name => Some(only),
            _ => None,
        },
        _ => None,
    }
}
