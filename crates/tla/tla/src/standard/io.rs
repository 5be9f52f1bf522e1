//! `IOUtils`, `CSV` and `SVG` from the CommunityModules. A spec may read the environment variables
//! and files that its [`Inputs`](crate::inputs::Inputs) allow. Operators that write files or run
//! programs return an error.

use crate::ir::Program;
use crate::value::{Symbol, Value};

use super::{Form, Native, describe, operator, strict, unpack};

/// The built-in operators of `IOUtils`.
pub(super) static IO_UTILS: &[Native] = &[
    strict("atoi", &[0], integer),
    operator("IOEnv", &[], Form::Input(environment)),
    strict("IOSerialize", &[0, 0, 0], |_| Err(refused("writes a file"))),
    strict("IODeserialize", &[0, 0], |_| Err(refused("reads a file"))),
    strict("Serialize", &[0, 0, 0], |_| Err(refused("writes a file"))),
    operator("Deserialize", &[0, 0], Form::Input(read_text)),
    strict("IOExec", &[0], |_| Err(refused("runs a command"))),
    strict("IOEnvExec", &[0, 0], |_| Err(refused("runs a command"))),
    strict("IOExecTemplate", &[0, 0], |_| {
        Err(refused("runs a command"))
    }),
    strict("IOEnvExecTemplate", &[0, 0, 0], |_| {
        Err(refused("runs a command"))
    }),
];

/// Returns the environment variables as a record.
fn environment(_: &[Value], program: &Program) -> Result<Value, String> {
    let variables = program.inputs.variables();
    let field = |(name, value): &(String, String)| (Symbol::new(name), Value::string(value));
    Ok(Value::record(variables.iter().map(field).collect()))
}

/// Reads a file for `Deserialize(path, [format |-> "TXT", ...])`. The result has the same form as a
/// command's result.
fn read_text(args: &[Value], program: &Program) -> Result<Value, String> {
    let [path, options] = unpack(args);
    let (Value::Str(path), Value::Record(record)) = (path, options) else {
        return Err("expected a file path and an options record".to_owned());
    };
    if record.get(&Symbol::new("format")) != Some(&Value::string("TXT")) {
        return Err(format!(
            "expected [format |-> \"TXT\"] as options, found {}",
            describe(options)
        ));
    }

    let text = read(program, path.as_str())?;
    let fields = [
        ("exitValue", Value::Int(0)),
        ("stderr", Value::string("")),
        ("stdout", Value::string(&text)),
    ];
    Ok(Value::record(
        fields
            .map(|(name, value)| (Symbol::new(name), value))
            .to_vec(),
    ))
}

/// Reads a file that the spec's inputs allow.
pub(super) fn read(program: &Program, path: &str) -> Result<String, String> {
    program.inputs.read(path).map_err(|error| error.to_string())
}

/// Returns the error message for an operator that accesses something outside the spec.
pub(super) fn refused(what: &str) -> String {
    format!("this operator {what}, which is not supported: evaluation must depend only on the spec")
}

fn integer(args: &[Value]) -> Result<Value, String> {
    if let Value::Str(text) = &args[0]
        && let Ok(number) = text.as_str().parse()
    {
        return Ok(Value::Int(number));
    }

    Err(format!(
        "expected a string with a 64-bit integer, found {}",
        describe(&args[0])
    ))
}

/// The built-in operators of `CSV`.
pub(super) static CSV: &[Native] = &[
    strict("CSVWrite", &[0, 0, 0], |_| Err(refused("writes a file"))),
    strict("CSVWriteRecord", &[0, 0, 0, 0], |_| {
        Err(refused("writes a file"))
    }),
    strict("CSVRead", &[0, 0, 0], |_| Err(refused("reads a file"))),
    strict("CSVRecords", &[0], |_| Err(refused("reads a file"))),
];

const DRAWING: &str = "drawing is not supported";

/// The built-in operators of `SVG`. Pictures are records; converting them to text is not supported.
pub(super) static SVG: &[Native] = &[
    strict("SVGElemToString", &[0], |_| Err(DRAWING.to_owned())),
    strict("NodeOfRingNetwork", &[0, 0, 0, 0, 0], |_| {
        Err(DRAWING.to_owned())
    }),
    strict("NodesOfDirectedMultiGraph", &[0, 0, 0], |_| {
        Err(DRAWING.to_owned())
    }),
];
