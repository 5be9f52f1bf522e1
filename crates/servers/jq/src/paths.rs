//! jq's path expressions, which select parts of a value as the argument of `del` does.

use jaq_core::load::parse::BinaryOp;
use jaq_core::path::{Opt, Part};
use modelfuzz_core::trace::{Fields, Value};

use crate::syntax::{self, Term};
use crate::{Context, Filter, FilterError};

/// A path expression such as `.members[].name` or `.. | .created`.
///
/// Replies vary in shape, so a step that does not apply to a value selects nothing, as if it had `?`.
#[derive(Debug)]
pub struct PathFilter {
    filter: Filter,
    /// The field with which every path starts, if that is evident.
    first_field: Option<String>,
}

impl PathFilter {
    /// Compiles a path expression.
    ///
    /// # Errors
    ///
    /// Fails like [`Filter::parse`].
    pub fn parse(text: &str) -> Result<PathFilter, FilterError> {
        let filter = Filter::rewritten(text, |mut term| {
            make_optional(&mut term);
            Term::Call("path", vec![term])
        })?;

        let term = syntax::parse(text).expect("the filter has compiled");
        Ok(PathFilter {
            filter,
            first_field: first_field(&term),
        })
    }

    /// Returns the fields and indices that lead to each selected part. The part may be absent.
    ///
    /// # Errors
    ///
    /// Fails if the filter raises an error or computes a value, or has a slice or a negative index.
    pub fn paths(&self, value: &Value) -> Result<Vec<Vec<String>>, FilterError> {
        // This spares most evaluations, since most paths concern only one operation.
        if let (Some(first), Value::Record(fields)) = (&self.first_field, value)
            && Fields(fields).get(first).is_none()
        {
            return Ok(Vec::new());
        }

        let name = |step| match step {
            Value::Str(field) => Ok(field.to_string()),
            Value::Int(index @ 0..) => Ok(index.to_string()),
            _ => Err(FilterError::Failed {
                filter: self.filter.text.to_string(),
                reason: "expected a path without slices or negative indices".to_owned(),
            }),
        };

        let mut paths = Vec::new();
        for output in self.filter.outputs(value, Context::default())? {
            let Value::Seq(steps) = output else {
                panic!("`path` returns arrays");
            };
            paths.push(steps.into_iter().map(name).collect::<Result<_, _>>()?);
        }
        Ok(paths)
    }
}

fn first_field(term: &Term<'_>) -> Option<String> {
    let Term::Path(head, path) = term else {
        return None;
    };
    match (&**head, path.0.first()?) {
        (Term::Id, (Part::Index(name), _)) => syntax::literal(name),
        _ => None,
    }
}

fn make_optional(term: &mut Term<'_>) {
    match term {
        Term::Path(head, path) => {
            // Every field of `null` can be selected, which is slow and useless for a long list of nulls.
            if let Term::Id = **head {
                **head = syntax::parse("select(. != null)").expect("the filter is valid");
            }

            make_optional(head);
            for (_, optional) in &mut path.0 {
                *optional = Opt::Optional;
            }
        }
        Term::BinOp(left, BinaryOp::Pipe(_) | BinaryOp::Comma, right) => {
            make_optional(left);
            make_optional(right);
        }
        _ => {}
    }
}
