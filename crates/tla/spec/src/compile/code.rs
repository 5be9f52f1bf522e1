//! Compiled code, with what it depends on.

use modelfuzz_tla::ir::info::Info;
use modelfuzz_tla::ir::{Expr, Kind};

/// Compiled code with its dependencies.
pub struct Code {
    /// The code.
    pub expr: Expr,
    /// The dependencies.
    pub info: Info,
}

impl Code {
    /// Returns a copy if the code only reads a constant, a variable or a slot.
    pub fn leaf(&self) -> Option<Code> {
        let kind = match &self.expr.kind {
            Kind::Const(value) => Kind::Const(value.clone()),
            Kind::Var(var) => Kind::Var(*var),
            Kind::Primed(var) => Kind::Primed(*var),
            Kind::Slot(slot) => Kind::Slot(*slot),
            Kind::Lazy(slot, lazy) => Kind::Lazy(*slot, *lazy),
            Kind::Volatile(lazy) => Kind::Volatile(*lazy),
            Kind::Param(slot) => Kind::Param(*slot),
            Kind::Outer(hops, inner) => {
                let inner = Expr {
                    kind: leaf_kind(&inner.kind)?,
                    site: inner.site,
                };
                Kind::Outer(*hops, Box::new(inner))
            }
            _ => return None,
        };

        Some(Code {
            expr: Expr {
                kind,
                site: self.expr.site,
            },
            info: self.info.clone(),
        })
    }
}

/// Copies code that only reads a slot or a delayed expression.
fn leaf_kind(kind: &Kind) -> Option<Kind> {
    Some(match kind {
        Kind::Slot(slot) => Kind::Slot(*slot),
        Kind::Lazy(slot, lazy) => Kind::Lazy(*slot, *lazy),
        Kind::Volatile(lazy) => Kind::Volatile(*lazy),
        Kind::Param(slot) => Kind::Param(*slot),
        _ => return None,
    })
}
