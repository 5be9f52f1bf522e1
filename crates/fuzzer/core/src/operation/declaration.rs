//! The text format in which C and Go systems declare their operations, API spec and disks.

use std::path::Path;

use super::{Domain, Operation, Operations};
use crate::trace::Value;
use crate::{Api, ApiSpec, TargetError};

/// The keyword and syntax of each kind of line.
const LINES: [(&str, &str); 8] = [
    ("operation", "NAME ARGUMENT=DOMAIN ..."),
    ("weight", "OPERATION NUMBER"),
    ("api", "SPEC"),
    ("consistency", "linearizable|sequential"),
    ("action", "OPERATION ACTION"),
    ("unchecked", "OPERATION"),
    ("linearizable", "OPERATION"),
    ("disks", "slow"),
];

/// The operations and API spec of a non-Rust system.
///
/// ```
/// use modelfuzz_core::operation::Declaration;
///
/// let declaration = Declaration::parse(
///     "operation put key=keys(2) value=fresh
///      operation get key=keys(2)
///      api KeyValue",
/// )?;
/// assert_eq!(declaration.operations().names(), "put, get");
/// # Ok::<(), modelfuzz_core::TargetError>(())
/// ```
///
/// See `docs/guides/c.md` for the full syntax.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declaration {
    operations: Operations,
    /// The API. Its spec is the word after `api`, which may later be resolved to a file.
    api: Option<Api>,
    /// Whether a node can handle an input while it has unsynced writes.
    pub has_slow_disks: bool,
}

impl Declaration {
    /// Parses a declaration. Blank lines are ignored.
    ///
    /// # Errors
    ///
    /// Fails if a line is invalid, or if [`Operations::new`] fails.
    pub fn parse(text: &str) -> Result<Declaration, TargetError> {
        let mut parser = Parser::default();
        for line in text.lines() {
            let words = Vec::from_iter(line.split_ascii_whitespace());
            parser
                .add(&words)
                .map_err(|reason| format!("invalid declaration `{}`: {reason}", line.trim()))?;
        }

        Ok(Declaration {
            operations: Operations::new(parser.operations)?,
            api: parser.api,
            has_slow_disks: parser.has_slow_disks,
        })
    }

    /// Returns whether a declaration line can start with this word.
    pub fn is_keyword(word: &str) -> bool {
        LINES.iter().any(|(keyword, _)| *keyword == word)
    }

    /// Returns the declared operations.
    pub fn operations(&self) -> Operations {
        self.operations.clone()
    }

    /// Returns the declared API. A spec path is resolved relative to `directory`.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`ApiSpec::read`].
    pub fn api(&self, directory: &Path) -> Result<Option<Api>, TargetError> {
        self.api_with(&|path| ApiSpec::read(&directory.join(path), None))
    }

    /// Returns the declared API. If its spec is a path, `read` supplies the files.
    ///
    /// # Errors
    ///
    /// Fails if `read` does.
    pub fn api_with(
        &self,
        read: &dyn Fn(&Path) -> Result<ApiSpec, TargetError>,
    ) -> Result<Option<Api>, TargetError> {
        let mut api = self.api.clone();
        if let Some(api) = &mut api
            && let ApiSpec::BuiltIn(name) = &api.spec
            && name.ends_with(".tla")
        {
            api.spec = read(Path::new(name))?;
        }
        Ok(api)
    }
}

#[derive(Default)]
struct Parser {
    operations: Vec<Operation>,
    api: Option<Api>,
    has_slow_disks: bool,
}

impl Parser {
    fn add(&mut self, words: &[&str]) -> Result<(), String> {
        match *words {
            [] => {}
            ["operation", name, ref arguments @ ..] => {
                self.operations.push(parse_operation(name, arguments)?);
            }
            ["weight", name, weight] => {
                let weight = weight.parse().map_err(|_| expected("weight"))?;
                self.operation(name)?.weight = weight;
            }
            ["api", _] if self.api.is_some() => return Err("expected only one `api` line".into()),
            ["api", spec] => self.api = Some(Api::new(ApiSpec::built_in(spec))),
            ["consistency", name] => {
                let consistency = name.parse::<crate::Consistency>();
                self.api()?.consistency = consistency.map_err(|error| error.to_string())?;
            }
            ["action", name, action] => {
                self.operation(name)?;
                self.api()?.actions.insert(name.into(), action.into());
            }
            ["unchecked", name] => {
                self.operation(name)?;
                self.api()?.unchecked.insert(name.into());
            }
            ["linearizable", name] => {
                self.operation(name)?;
                self.api()?.linearizable.insert(name.into());
            }
            ["disks", "slow"] => self.has_slow_disks = true,
            [first, ..] => return Err(expected(first)),
        }
        Ok(())
    }

    fn operation(&mut self, name: &str) -> Result<&mut Operation, String> {
        let found = self.operations.iter_mut().find(|known| known.name == name);
        found.ok_or_else(|| format!("expected `operation {name}` before this line"))
    }

    fn api(&mut self) -> Result<&mut Api, &'static str> {
        self.api
            .as_mut()
            .ok_or("expected `api SPEC` before this line")
    }
}

/// Describes the syntax for a keyword, or lists all keywords if it is unknown.
fn expected(first: &str) -> String {
    if let Some((_, rest)) = LINES.iter().find(|(keyword, _)| *keyword == first) {
        return format!("expected `{first} {rest}`");
    }

    let keywords = LINES.map(|(keyword, _)| keyword).join(", ");
    format!("expected one of {keywords}")
}

fn parse_operation(name: &str, arguments: &[&str]) -> Result<Operation, String> {
    let mut operation = Operation::new(name.to_owned());
    for argument in arguments {
        if let Some((name, range)) = argument.split_once('=')
            && let Some(range) = parse_range(range)
        {
            operation = operation.with(name.to_owned(), range);
            continue;
        }

        return Err(format!(
            "invalid argument `{argument}`: expected NAME=DOMAIN without spaces, where DOMAIN is \
             fresh, node, keys(COUNT), one_of(VALUE,...) or result(OPERATION.PATH)"
        ));
    }
    Ok(operation)
}

fn parse_range(text: &str) -> Option<Domain> {
    match text {
        "fresh" => return Some(Domain::Fresh),
        "node" => return Some(Domain::Node),
        _ => {}
    }

    let (function, inner) = text.strip_suffix(')')?.split_once('(')?;
    match function {
        "keys" => Some(Domain::keys(inner.parse::<u16>().ok()?.into())),
        "one_of" => {
            let values: Option<Vec<Value>> = inner.split(',').map(parse_value).collect();
            values.map(Domain::OneOf)
        }
        "result" => {
            let (operation, path) = inner.split_once('.').unwrap_or((inner, ""));
            Some(Domain::result(operation.to_owned(), path.to_owned()))
        }
        _ => None,
    }
}

fn parse_value(text: &str) -> Option<Value> {
    if let Ok(number) = text.parse() {
        return Some(Value::Int(number));
    }

    match text {
        "" => None,
        "TRUE" => Some(Value::Bool(true)),
        "FALSE" => Some(Value::Bool(false)),
        "Nil" => Some(Value::NIL),
        _ => {
            // Quotes allow strings such as "1" and "".
            let quoted = text
                .strip_prefix('"')
                .and_then(|rest| rest.strip_suffix('"'));
            Some(quoted.unwrap_or(text).to_owned().into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Consistency;

    #[test]
    fn the_text_means_the_same_as_the_rust_code() {
        let declaration = Declaration::parse(
            r#"
            operation put key=keys(2) value=fresh
            operation peek mode=one_of(fast,-7,"7",TRUE,FALSE,Nil) at=result(put.items.0)
            operation follow leader=node last=result(peek)
            weight follow 2

            api KeyValue
            consistency sequential
            action peek Get
            unchecked follow
            linearizable put"#,
        )
        .unwrap();

        let modes = [
            Value::str("fast"),
            Value::Int(-7),
            Value::str("7"),
            Value::Bool(true),
            Value::Bool(false),
            Value::NIL,
        ];
        let operations = Operations::new([
            Operation::new("put")
                .with("key", Domain::keys(2))
                .with("value", Domain::Fresh),
            Operation::new("peek")
                .with("mode", Domain::one_of(modes))
                .with("at", Domain::result("put", "items.0")),
            Operation::new("follow")
                .with("leader", Domain::Node)
                .with("last", Domain::result("peek", ""))
                .with_weight(2),
        ]);
        assert_eq!(Ok(declaration.operations()), operations);

        let api = Api {
            spec: ApiSpec::built_in("KeyValue"),
            consistency: Consistency::Sequential,
            actions: [("peek".into(), "Get".into())].into(),
            unchecked: ["follow".into()].into(),
            linearizable: ["put".into()].into(),
            is_on_request: false,
        };
        assert_eq!(declaration.api(Path::new("")), Ok(Some(api)));
    }

    #[test]
    fn errors_quote_the_line_and_say_what_is_expected() {
        let cases = [
            (
                "operaton get",
                "`operaton get`: expected one of operation, ",
            ),
            (
                "operation get key",
                "invalid argument `key`: expected NAME=",
            ),
            ("operation get k=one_of(a, b)", "`k=one_of(a,`"),
            ("operation get k=one_of()", "invalid argument `k=one_of()`"),
            ("operation get k=keys(0)", "`k` has 0 values"),
            ("weight get 1", "expected `operation get` before"),
            ("operation get\nweight get x", "`weight OPERATION NUMBER`"),
            ("operation get\nunchecked get", "expected `api SPEC`"),
            ("api Set\nunchecked get", "`operation get` before"),
            (
                "api Set\napi Log",
                "`api Log`: expected only one `api` line",
            ),
            (
                "api Set\nconsistency weak",
                "`linearizable` or `sequential`",
            ),
        ];
        for (text, expected) in cases {
            let error = Declaration::parse(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
