//! The standard modules `TLC`, `TLCExt`, `Toolbox` and `TLAPS`.

use crate::value::{Symbol, Value};

use super::{Binary, Form, Native, Special, TEXT};
use super::{describe, elements, finite_sets, one, sequences, strict, too_long};

/// The module `TLC`.
pub(super) static TLC: &[Native] = &[
    Native {
        name: "Print",
        params: &[0, 0],
        form: Form::Special(Special::Print),
    },
    Native {
        name: "PrintT",
        params: &[0],
        form: Form::Special(Special::PrintT),
    },
    Native {
        name: "Assert",
        params: &[0, 0],
        form: Form::Special(Special::Assert),
    },
    Native {
        name: "JavaTime",
        params: &[],
        form: Form::Refused("evaluation must be repeatable, but `JavaTime` reads the clock"),
    },
    Native {
        name: "TLCGet",
        params: &[0],
        form: Form::Special(Special::Register),
    },
    Native {
        name: "TLCSet",
        params: &[0, 0],
        form: Form::Special(Special::SetRegister),
    },
    Native {
        name: ":>",
        params: &[0, 0],
        form: Form::Binary(Binary::MapsTo),
    },
    Native {
        name: "@@",
        params: &[0, 0],
        form: Form::Binary(Binary::Merge),
    },
    strict("Permutations", &[0], permutations),
    Native {
        name: "SortSeq",
        params: &[0, 2],
        form: Form::Special(Special::SortSeq),
    },
    Native {
        name: "RandomElement",
        params: &[0],
        form: Form::Random(finite_sets::random_element),
    },
    Native {
        name: "Any",
        params: &[],
        form: Form::Refused("a set of all values cannot be evaluated"),
    },
    strict("ToString", &[0], to_string),
    Native {
        name: "TLCEval",
        params: &[0],
        form: Form::Special(Special::Identity),
    },
];

/// Returns the value of `TLCGet("-Dname")`, with which a spec reads a Java property of TLC. Returns
/// `None` for other keys.
pub(crate) fn java_property(key: &str) -> Option<Value> {
    match key.strip_prefix("-D")? {
        // This property enables `\cdot`, which modelfuzz always supports.
        "tlc2.tool.impl.Tool.cdot" => Some(Value::string("true")),
        // TLC returns the key itself for a property that is not set.
        _ => Some(Value::string(key)),
    }
}

/// The largest number of permutations that `Permutations` returns: those of 8 elements.
const PERMUTATIONS: usize = 40_320;

fn to_string(args: &[Value]) -> Result<Value, String> {
    one(args)?
        .text_within(TEXT)
        .map(|text| Value::string(&text))
        .ok_or_else(too_long)
}

fn permutations(args: &[Value]) -> Result<Value, String> {
    let set = elements(one(args)?)?;
    let Some(orders) = sequences::orders(set, PERMUTATIONS) else {
        let set = describe(&Value::Set(set.clone()));
        return Err(format!(
            "too many permutations of {set}: at most 8 elements are allowed"
        ));
    };
    Ok(Value::set(
        orders
            .into_iter()
            .map(|order| Value::function(set.clone(), order))
            .collect(),
    ))
}

const NO_TRACE: &str = "the behaviour that leads to a state is not available during evaluation";
const INTERNAL: &str = "operators that depend on the internals of TLC are not supported";

/// The module `TLCExt`.
pub(super) static TLC_EXT: &[Native] = &[
    Native {
        name: "AssertEq",
        params: &[0, 0],
        form: Form::Special(Special::AssertEq),
    },
    Native {
        name: "TLCGetOrDefault",
        params: &[0, 0],
        form: Form::Special(Special::RegisterOrDefault),
    },
    Native {
        name: "TLCGetAndSet",
        params: &[0, 2, 0, 0],
        form: Form::Special(Special::UpdateRegister),
    },
    Native {
        name: "AssertError",
        params: &[0, 0],
        form: Form::Special(Special::AssertError),
    },
    strict("Trace", &[], |_| Err(NO_TRACE.to_owned())),
    strict("CounterExample", &[], |_| Ok(no_counterexample())),
    strict("ToTrace", &[0], to_trace),
    strict("TLCModelValue", &[0], model_value),
    Native {
        name: "TLCNoOp",
        params: &[0],
        form: Form::Special(Special::Identity),
    },
    strict("TLCCache", &[0, 0], |args| one(args).cloned()),
    strict("TLCDefer", &[0], |_| Err(INTERNAL.to_owned())),
    strict("PickSuccessor", &[0], |_| {
        Err("interactive exploration is not supported".to_owned())
    }),
    strict("TLCFP", &[0], |_| Err(INTERNAL.to_owned())),
    strict("TLCEvalDefinition", &[0], |_| Err(INTERNAL.to_owned())),
];

/// Returns the value of `CounterExample` after a search without errors. Postconditions are only evaluated then.
fn no_counterexample() -> Value {
    Value::record(
        ["action", "state"]
            .map(|name| (Symbol::new(name), Value::set(Vec::new())))
            .to_vec(),
    )
}

/// Returns the states of a counterexample as a sequence.
fn to_trace(args: &[Value]) -> Result<Value, String> {
    let counterexample = one(args)?;
    let Value::Record(record) = counterexample else {
        return Err(format!(
            "expected a counterexample, found {}",
            describe(counterexample)
        ));
    };
    let states = record
        .fields()
        .find(|(name, _)| name.as_str() == "state")
        .map(|(_, states)| elements(states));
    let states = states.ok_or("the counterexample has no field `state`")??;
    let state = |pair: &Value| {
        if let Value::Seq(pair) = pair {
            pair.as_slice().get(1).cloned()
        } else {
            None
        }
    };
    let states: Option<Vec<Value>> = states.iter().map(state).collect();
    states
        .map(Value::seq)
        .ok_or_else(|| "expected pairs of a number and a state".to_owned())
}

/// Returns the model value with a given name.
fn model_value(args: &[Value]) -> Result<Value, String> {
    match one(args)? {
        Value::Str(name) => Ok(Value::model(name.as_str())),
        other => Err(format!(
            "expected the name of a model value, found {}",
            describe(other)
        )),
    }
}

/// The module `Toolbox`.
pub(super) static TOOLBOX: &[Native] = &[
    strict("_TETrace", &[], |_| Err(NO_TRACE.to_owned())),
    strict("_TEPosition", &[], |_| Err(NO_TRACE.to_owned())),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_values_with_shared_parts_are_bounded() {
        let doubled = (0..60).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        });
        assert_eq!(
            to_string(&[doubled]).unwrap_err(),
            "the text would be longer than 16777216 bytes"
        );
        assert_eq!(to_string(&[Value::Int(1)]).unwrap(), Value::string("1"));
    }

    #[test]
    fn permutations_are_all_bijections() {
        let set = Value::set(vec![Value::Int(1), Value::Int(2), Value::Int(3)]);
        let all = permutations(&[set]).unwrap();
        assert_eq!(all.as_set().unwrap().len(), 6);
        let many = Value::set((0..9).map(Value::Int).collect());
        assert!(permutations(&[many]).is_err());
    }
}
