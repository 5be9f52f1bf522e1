//! Bounds a filter's outputs. Otherwise, they could exhaust the stack or memory during a later
//! check, where the filter is no longer a suspect.

use jaq_json::Val;

/// Twice the depth of the deepest JSON reply.
const MAX_DEPTH: usize = 256;

/// Four times the size of the largest reply, whose invalid bytes take four bytes each as text.
const MAX_MEBIBYTES: usize = 16;

/// The bytes in all strings so far, plus one for every value.
#[derive(Default)]
pub(crate) struct OutputSize(usize);

impl OutputSize {
    /// Adds a value at the given nesting depth, or describes the limit that it exceeds.
    pub(crate) fn add(&mut self, value: &Val, depth: usize) -> Result<(), String> {
        if depth > MAX_DEPTH {
            return Err(format!("its output is nested over {MAX_DEPTH} levels deep"));
        }

        self.0 += 1;
        match value {
            Val::TStr(bytes) | Val::BStr(bytes) => self.0 += bytes.len(),
            Val::Arr(items) => {
                for item in items.iter() {
                    self.add(item, depth + 1)?;
                }
            }
            Val::Obj(fields) => {
                for (name, field) in fields.iter() {
                    self.add(name, depth + 1)?;
                    self.add(field, depth + 1)?;
                }
            }
            Val::Null | Val::Bool(_) | Val::Num(_) => {}
        }

        if self.0 > MAX_MEBIBYTES << 20 {
            return Err(format!("its output is larger than {MAX_MEBIBYTES} MiB"));
        }
        Ok(())
    }
}
