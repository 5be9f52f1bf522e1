//! `IOUtils`, `CSV` and `SVG` from the CommunityModules. A spec may read the environment variables and files that its
//! [`Inputs`](crate::inputs::Inputs) allow. Operators that write files or run programs return an error.

use crate::compile::ir::Program;
use crate::value::{Symbol, Value};

use super::{Form, Native, describe, one, strict, two};

/// The built-in operators of `IOUtils`.
pub(super) static IO_UTILS: &[Native] = &[
    strict("atoi", &[0], integer),
    Native {
        name: "IOEnv",
        params: &[],
        form: Form::Input(environment),
    },
    strict("IOSerialize", &[0, 0, 0], |_| Err(refused("writes a file"))),
    strict("IODeserialize", &[0, 0], |_| Err(refused("reads a file"))),
    strict("Serialize", &[0, 0, 0], |_| Err(refused("writes a file"))),
    Native {
        name: "Deserialize",
        params: &[0, 0],
        form: Form::Input(read_text),
    },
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
    let Some(variables) = program.inputs.variables() else {
        return Err(refused("reads the environment"));
    };
    let field = |(name, value): &(String, String)| (Symbol::new(name), Value::string(value));
    Ok(Value::record(variables.iter().map(field).collect()))
}

/// Reads a file for `Deserialize(path, [format |-> "TXT", ...])`. The result has the form of the result of a command.
fn read_text(args: &[Value], program: &Program) -> Result<Value, String> {
    let (path, options) = two(args)?;
    let (Value::Str(path), Value::Record(record)) = (path, options) else {
        return Err("expected the path of a file and a record with options".to_owned());
    };
    if record.get(&Symbol::new("format")) != Some(&Value::string("TXT")) {
        return Err(format!(
            "expected [format |-> \"TXT\"] as options, found {}",
            describe(options)
        ));
    }
    let text = program.inputs.read(path.as_str())?;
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

/// Returns the error message of an operator that accesses something outside of the spec.
pub(super) fn refused(what: &str) -> String {
    format!("this operator {what}, which is not supported: evaluation must depend only on the spec")
}

fn integer(args: &[Value]) -> Result<Value, String> {
    let number = match one(args)? {
        Value::Str(text) => text.as_str().parse().ok(),
        _ => None,
    };
    number.map(Value::Int).ok_or_else(|| {
        let given = args.first().map(describe).unwrap_or_default();
        format!("expected a string with a 64-bit integer, found {given}")
    })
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
