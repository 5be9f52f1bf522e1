//! Replaces indirect jumps in a WebAssembly module with direct ones, which are much faster.
//!
//! WebAssembly has no `goto`, so Go wraps each function body in a loop that begins with a jump
//! table of basic blocks. To jump, the function stores the target block's index in local 0 and
//! continues the loop:
//!
//! ```text
//! loop
//!   block block block
//!     local.get 0  br_table 0 1 2
//!   end                               ;; block 0 begins
//!     i32.const 2  local.set 0  br 2  ;; jumps to block 2: `br 1` does the same
//!   end                               ;; block 1 begins
//!     i32.const 0  local.set 0  br 1  ;; jumps back to block 0
//!   end                               ;; block 2 begins
//! end
//! ```
//!
//! Only backward jumps, and calls that resume a blocked goroutine, need the table.

use wasmparser::{BinaryReader, FunctionBody, Operator, Result};

use crate::module::{read, write};

/// Rewrites the code section to use direct jumps. Returns `None` if the section is invalid.
pub(crate) fn direct(section: &[u8]) -> Option<Vec<u8>> {
    let (functions, mut left) = read(section)?;
    let mut out = Vec::with_capacity(section.len());
    write(&mut out, functions);

    for _ in 0..functions {
        let (length, rest) = read(left)?;
        let (body, rest) = rest.split_at_checked(length)?;
        left = rest;

        let body = rewrite_function(body).ok()?;
        write(&mut out, body.len());
        out.extend(body);
    }
    Some(out)
}

/// A function's jump table.
struct Table {
    /// The number of labels around the loop that begins with the table, if there is such a loop.
    around: Option<usize>,
    /// The labels in the table, and the default label.
    labels: Vec<Label>,
}

impl Table {
    /// Returns the branch depth for a direct jump to `block`, provided that `depth` targets the
    /// table and the jump is forward. `open` holds the enclosing labels.
    fn direct_depth(&self, open: &[Label], block: usize, depth: usize) -> Option<usize> {
        // A depth counts from the innermost label, and `around` counts from the outermost label.
        if open.len() != self.around? + 1 + depth {
            return None;
        }

        // A block that is not in the table uses the default label, which is the last one.
        let label = self.labels.get(block).or(self.labels.last())?;
        // An earlier block's label is already out of scope.
        if open.get(label.around) != Some(label) {
            return None;
        }
        Some(open.len() - 1 - label.around)
    }
}

/// The label of a `block`, `loop` or `if`.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Label {
    /// The number of enclosing labels.
    around: usize,
    /// The offset of its instruction in the function.
    begin: usize,
}

/// Rewrites a function body so that forward jumps bypass the table.
fn rewrite_function(body: &[u8]) -> Result<Vec<u8>> {
    const EQUALS_ZERO: u8 = 0x45;
    const BRANCH_IF: u8 = 0x0d;
    const GET_LOCAL: u8 = 0x20;

    let mut operators = FunctionBody::new(BinaryReader::new(body, 0)).get_operators_reader()?;
    let mut out = Vec::with_capacity(body.len());
    // The bytes of `body` before this offset are already in `out`.
    let mut copied = 0;
    // These labels surround the current instruction. The first label is the function itself.
    let mut open = vec![Label {
        around: 0,
        begin: 0,
    }];
    let mut innermost_loop = None;
    let mut table: Option<Table> = None;
    // The patterns below need the two instructions before the current one.
    let mut last = [Operator::Nop, Operator::Nop];

    while !operators.eof() {
        let (operator, at) = operators.read_with_offset()?;
        let at = at as usize;
        match (&last, &operator) {
            (_, Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. }) => {
                if matches!(operator, Operator::Loop { .. }) {
                    innermost_loop = Some(open.len());
                }
                open.push(Label {
                    around: open.len(),
                    begin: at,
                });
            }
            (_, Operator::End) => {
                open.pop();
            }
            // The first `local.get 0  br_table` is the table of basic blocks.
            ([_, Operator::LocalGet { local_index: 0 }], Operator::BrTable { targets })
                if table.is_none() =>
            {
                let depths = targets
                    .targets()
                    .chain([Ok(targets.default())])
                    .collect::<Result<Vec<_>>>()?;
                let labels: Vec<_> = depths
                    .iter()
                    .filter_map(|depth| open.iter().rev().nth(*depth as usize).copied())
                    .collect();

                // Most calls start at block 0, so test for it ahead of the table. The test consumes
                // the value of local 0, which must then be reloaded.
                out.extend(&body[copied..at]);
                copied = at;
                out.extend([EQUALS_ZERO, BRANCH_IF]);
                write(&mut out, depths[0] as usize);
                out.extend([GET_LOCAL, 0]);

                table = Some(Table {
                    around: innermost_loop,
                    labels,
                });
            }
            // `i32.const BLOCK  local.set 0  br DEPTH` is a jump to a basic block.
            (
                [
                    Operator::I32Const { value },
                    Operator::LocalSet { local_index: 0 },
                ],
                Operator::Br { relative_depth },
            ) => {
                if let Some(table) = &table
                    && let Some(depth) =
                        table.direct_depth(&open, *value as usize, *relative_depth as usize)
                {
                    // The opcode of `br` is the byte at `at`. Only the depth after it changes.
                    out.extend(&body[copied..=at]);
                    write(&mut out, depth);
                    copied = operators.original_position() as usize;
                }
            }
            _ => {}
        }

        let [_, second] = last;
        last = [second, operator];
    }

    out.extend(&body[copied..]);
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jumps_to_later_blocks_are_direct() {
        // The example above. The first byte is the number of local variables.
        let head = b"\0\x03\x40\x02\x40\x02\x40\x02\x40\x20\0";
        let table = b"\x0e\x02\0\x01\x02\x0b";
        let code = |first, second| {
            [
                b"\x41\x02\x21\0\x0c",
                &[first][..],
                b"\x0b\x41\0\x21\0\x0c",
                &[second],
                b"\x0b\x0b\x0b",
            ]
            .concat()
        };

        let function = [&head[..], table, &code(2, 1)].concat();
        let section = [&[1, function.len() as u8][..], &function].concat();
        let expected = [&head[..], b"\x45\x0d\0\x20\0", table, &code(1, 1)].concat();
        assert_eq!(
            direct(&section).unwrap(),
            [&[1, expected.len() as u8][..], &expected].concat()
        );
    }

    #[test]
    fn invalid_code_is_rejected() {
        for section in [&b""[..], b"\x01", b"\x01\x05\0", b"\x01\x02\0\xff"] {
            assert_eq!(direct(section), None);
        }
    }
}
