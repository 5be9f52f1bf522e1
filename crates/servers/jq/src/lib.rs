//! jq filters, which extract results from replies. The `jaq` crates interpret them.
//!
//! ```text
//! .kvs[0].value | @base64d
//! {revision: .header.revision, swapped: (.succeeded // false)}
//! capture("leader:(?<id>\\w+)").id | to_node("id")
//! ```
//!
//! Every filter is deterministic and terminates: `library` omits the functions that perform I/O
//! or loop, and `syntax` rejects `def`, the only way to recurse. It can still exhaust the stack,
//! memory or time, so [`running_filter`] tells the process whom to blame.
//!
//! jaq's interpreter is generic, so it is compiled as part of the crate that calls it, and is slow
//! to optimise. Keep this crate's interface free of generics, so that only this crate compiles it.

mod error;
mod library;
mod output_limits;
mod paths;
mod regex;
pub mod running_filter;
mod syntax;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use jaq_core::data::HasLut;
use jaq_core::load::parse::Def;
use jaq_core::load::{Arena, File, Loader};
use jaq_core::{Compiler, Ctx, DataT, Lut, Vars};
use jaq_json::{Num, Val};
use modelfuzz_core::trace::Value;

use output_limits::OutputSize;

pub use error::FilterError;
pub use paths::PathFilter;
pub use syntax::constant_path;

/// Whether each lookup in a filter, such as `.header`, has ever found something.
pub type Hits = BTreeMap<String, bool>;

/// The prefix in [`Hits`] of a lookup that may find nothing, as in `.value // null`.
pub const OPTIONAL: &str = "optional ";

/// Implements `to_node(name)`: replaces every part of a value that identifies a node with that node.
/// Returns `None` if nothing was saved under the name.
pub type ToNode<'a> = &'a dyn Fn(&str, Value) -> Option<Value>;

/// A compiled jq filter.
pub struct Filter {
    text: Arc<str>,
    program: jaq_core::Filter<Jq>,
    /// The same program, instrumented to record [`Hits`].
    instrumented: jaq_core::Filter<Jq>,
    patterns: regex::Cache,
    /// Whether the filter ends with `to_node`.
    pub returns_node: bool,
}

/// Everything besides the reply that a filter can access.
pub struct Context<'a> {
    /// The value of `$status`.
    pub status: Option<u16>,
    /// Looks up nodes by their ports or saved IDs.
    pub to_node: ToNode<'a>,
    /// Present only while the requests are tried out on a healthy cluster.
    pub hits: Option<&'a mut Hits>,
}

impl Default for Context<'_> {
    fn default() -> Self {
        Context {
            status: None,
            to_node: &|_, _| None,
            hits: None,
        }
    }
}

/// Tells jaq the types that filters operate on.
struct Jq;

/// The state of one evaluation, which native functions can access.
struct Evaluation<'a> {
    lut: &'a Lut<Jq>,
    patterns: &'a regex::Cache,
    to_node: ToNode<'a>,
    hits: &'a RefCell<Hits>,
}

impl DataT for Jq {
    type V<'a> = Val;
    type Data<'a> = &'a Evaluation<'a>;
}

impl<'a> HasLut<'a, Jq> for &'a Evaluation<'a> {
    fn lut(&self) -> &'a Lut<Jq> {
        self.lut
    }
}

impl Filter {
    /// Compiles a filter.
    ///
    /// # Errors
    ///
    /// Fails if the filter has a syntax error or uses an unavailable function.
    pub fn parse(text: &str) -> Result<Filter, FilterError> {
        Filter::rewritten(text, |term| term)
    }

    fn rewritten(
        text: &str,
        rewrite: fn(syntax::Term<'_>) -> syntax::Term<'_>,
    ) -> Result<Filter, FilterError> {
        let _scope = running_filter::enter(text.into());
        let invalid = |reason| FilterError::Invalid {
            filter: text.to_owned(),
            reason,
        };

        let labels = Arena::default();
        let term = rewrite(syntax::parse(text).map_err(invalid)?);
        let mut instrumented = term.clone();
        syntax::instrument(&mut instrumented, "", &labels);

        Ok(Filter {
            text: text.into(),
            returns_node: syntax::returns_node(&term),
            program: compile(term).map_err(invalid)?,
            instrumented: compile(instrumented).map_err(invalid)?,
            patterns: regex::Cache::default(),
        })
    }

    /// Returns all outputs for a reply.
    ///
    /// # Errors
    ///
    /// Fails if the filter raises an error, or if its outputs are too large or too deeply nested.
    pub fn outputs(&self, reply: &Value, context: Context<'_>) -> Result<Vec<Value>, FilterError> {
        let _scope = running_filter::enter(self.text.clone());
        let failed = |reason| FilterError::Failed {
            filter: self.text.to_string(),
            reason,
        };

        let program = match context.hits {
            Some(_) => &self.instrumented,
            None => &self.program,
        };
        let hits = RefCell::default();
        let evaluation = Evaluation {
            lut: &program.lut,
            patterns: &self.patterns,
            to_node: context.to_node,
            hits: &hits,
        };
        let status = context
            .status
            .map_or(Val::Null, |status| usize::from(status).into());
        let scope = Ctx::<Jq>::new(&evaluation, Vars::new([status]));

        let mut outputs = Vec::new();
        let mut size = OutputSize::default();
        for output in program.id.run((scope, to_jq(reply))) {
            match output {
                Ok(value) => {
                    size.add(&value, 0).map_err(failed)?;
                    outputs.push(from_jq(&value));
                }
                Err(exception) => {
                    let error = exception.get_err().expect("filters cannot halt");
                    return Err(failed(library::text(&error.into_val())));
                }
            }
        }

        if let Some(total) = context.hits {
            for (lookup, has_hit) in hits.take() {
                *total.entry(lookup).or_default() |= has_hit;
            }
        }
        Ok(outputs)
    }
}

impl fmt::Debug for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn compile(term: syntax::Term<'_>) -> Result<jaq_core::Filter<Jq>, String> {
    // jaq accepts a syntax tree only as a definition. The name is inaccessible to the filter, since
    // `syntax::parse` rejects it.
    let arena = Arena::default();
    let mut definitions: Vec<Def<&str>> = library::definitions();
    definitions.push(Def {
        name: syntax::MAIN,
        args: Vec::new(),
        body: term,
    });

    let file = File {
        code: syntax::MAIN,
        path: (),
    };
    let modules = Loader::new(definitions)
        .load(&arena, file)
        .expect("a name is a valid filter");

    let compiler = Compiler::default()
        .with_funs(library::functions())
        .with_global_vars(["$status"]);
    compiler.compile(modules).map_err(|errors| {
        let (name, kind) = &errors[0].1[0];
        format!("undefined {} `{name}`", kind.as_str())
    })
}

/// Converts a value for jaq. A node becomes a byte string, which filters cannot otherwise create
/// and which compares equal to the node's name.
fn to_jq(value: &Value) -> Val {
    match value {
        _ if *value == Value::NIL => Val::Null,
        Value::Bool(truth) => Val::Bool(*truth),
        Value::Int(number) => Val::Num(Num::from_integral(*number)),
        Value::Str(text) | Value::Constant(text) => text.to_string().into(),
        Value::Node(node) => Val::byte_str(node.to_string()),
        Value::Seq(items) | Value::Set(items) => items.iter().map(to_jq).collect(),
        Value::Record(fields) => {
            let fields = fields
                .iter()
                .map(|(name, field)| (name.to_string().into(), to_jq(field)));
            Val::obj(fields.collect())
        }
        other => unreachable!("unknown type of value: {other:?}"),
    }
}

fn from_jq(value: &Val) -> Value {
    match value {
        Val::Null => Value::NIL,
        Val::Bool(truth) => Value::Bool(*truth),
        // Specs have only 64-bit integers, so other numbers become strings instead of being rounded.
        Val::Num(number) => {
            let text = number.to_string();
            let integer = text.strip_suffix(".0").unwrap_or(&text).parse();
            integer.map_or(text.into(), Value::Int)
        }
        Val::TStr(_) => library::text(value).into(),
        Val::BStr(_) => {
            let name = library::text(value);
            name.parse().map_or(name.into(), Value::Node)
        }
        Val::Arr(items) => Value::Seq(items.iter().map(from_jq).collect()),
        Val::Obj(fields) => {
            let fields = fields
                .iter()
                .map(|(name, field)| (library::text(name).into(), from_jq(field)));
            Value::Record(fields.collect())
        }
    }
}
