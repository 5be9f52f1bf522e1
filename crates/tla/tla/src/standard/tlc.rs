//! The standard modules `TLC`, `TLCExt`, `Toolbox` and `TLAPS`.

use crate::value::{Symbol, Value};

use super::{Binary, Form, MAX_TEXT, Native, Special};
use super::{describe, elements, finite_sets, operator, sequences, strict, too_long};

/// The `TLC` module.
pub(super) static TLC: &[Native] = &[
    operator("Print", &[0, 0], Form::Special(Special::Print)),
    operator("PrintT", &[0], Form::Special(Special::PrintT)),
    operator("Assert", &[0, 0], Form::Special(Special::Assert)),
    operator(
        "JavaTime",
        &[],
        Form::Refused("evaluation must be deterministic, but `JavaTime` reads the clock"),
    ),
    operator("TLCGet", &[0], Form::Special(Special::Register)),
    operator("TLCSet", &[0, 0], Form::Special(Special::SetRegister)),
    operator(":>", &[0, 0], Form::Binary(Binary::MapsTo)),
    operator("@@", &[0, 0], Form::Binary(Binary::Merge)),
    strict("Permutations", &[0], permutations),
    operator("SortSeq", &[0, 2], Form::Special(Special::SortSeq)),
    operator(
        "RandomElement",
        &[0],
        Form::Random(finite_sets::random_element),
    ),
    operator(
        "Any",
        &[],
        Form::Refused("a set of all values cannot be evaluated"),
    ),
    strict("ToString", &[0], to_string),
    operator("TLCEval", &[0], Form::Special(Special::Identity)),
];

/// Returns the value of `TLCGet("-Dname")`, with which a spec reads one of TLC's Java system
/// properties. Returns `None` for other keys.
pub fn java_property(key: &str) -> Option<Value> {
    match key.strip_prefix("-D")? {
        // This property enables `\cdot`, which modelfuzz always supports.
        "tlc2.tool.impl.Tool.cdot" => Some(Value::string("true")),
        // TLC returns the key itself for a property that is not set.
        _ => Some(Value::string(key)),
    }
}

/// The maximum number of permutations that `Permutations` returns: those of 8 elements.
const MAX_PERMUTATIONS: usize = 40_320;

fn to_string(args: &[Value]) -> Result<Value, String> {
    args[0]
        .text_within(MAX_TEXT)
        .map(|text| Value::string(&text))
        .ok_or_else(too_long)
}

fn permutations(args: &[Value]) -> Result<Value, String> {
    let set = elements(&args[0])?;
    let Some(orders) = sequences::orders(set, MAX_PERMUTATIONS) else {
        let set = describe(&Value::Set(set.clone()));
        return Err(format!(
            "too many permutations of {set}: at most 8 elements are allowed"
        ));
    };

    let functions = orders
        .into_iter()
        .map(|order| Value::function(set.clone(), order));
    Ok(Value::set(functions.collect()))
}

const NO_TRACE: &str = "the behaviour that leads to a state is not available during evaluation";
const INTERNAL: &str = "operators that depend on TLC internals are not supported";

/// The `TLCExt` module.
pub(super) static TLC_EXT: &[Native] = &[
    operator("AssertEq", &[0, 0], Form::Special(Special::AssertEq)),
    operator(
        "TLCGetOrDefault",
        &[0, 0],
        Form::Special(Special::RegisterOrDefault),
    ),
    operator(
        "TLCGetAndSet",
        &[0, 2, 0, 0],
        Form::Special(Special::UpdateRegister),
    ),
    operator("AssertError", &[0, 0], Form::Special(Special::AssertError)),
    strict("Trace", &[], |_| Err(NO_TRACE.to_owned())),
    strict("CounterExample", &[], |_| Ok(no_counterexample())),
    strict("ToTrace", &[0], to_trace),
    strict("TLCModelValue", &[0], model_value),
    operator("TLCNoOp", &[0], Form::Special(Special::Identity)),
    strict("TLCCache", &[0, 0], |args| Ok(args[0].clone())),
    strict("TLCDefer", &[0], |_| Err(INTERNAL.to_owned())),
    strict("PickSuccessor", &[0], |_| {
        Err("interactive exploration is not supported".to_owned())
    }),
    strict("TLCFP", &[0], |_| Err(INTERNAL.to_owned())),
    strict("TLCEvalDefinition", &[0], |_| Err(INTERNAL.to_owned())),
];

/// Returns the value of `CounterExample` after a search without errors, the only case in which
/// postconditions are evaluated.
fn no_counterexample() -> Value {
    Value::record(
        ["action", "state"]
            .map(|name| (Symbol::new(name), Value::set(Vec::new())))
            .to_vec(),
    )
}

/// Returns the states of a counterexample as a sequence.
fn to_trace(args: &[Value]) -> Result<Value, String> {
    let counterexample = &args[0];
    let Value::Record(record) = counterexample else {
        return Err(format!(
            "expected a counterexample, found {}",
            describe(counterexample)
        ));
    };
    let Some(pairs) = record.get(&Symbol::new("state")) else {
        return Err("the counterexample has no field `state`".to_owned());
    };

    // A set is sorted, so the pairs are in the order of their numbers.
    let mut states = Vec::new();
    for pair in elements(pairs)? {
        let [_, state] = sequences::seq(pair)?.as_slice() else {
            return Err("expected pairs of a number and a state".to_owned());
        };
        states.push(state.clone());
    }
    Ok(Value::seq(states))
}

/// Returns the model value with a given name.
fn model_value(args: &[Value]) -> Result<Value, String> {
    match &args[0] {
        Value::Str(name) => Ok(Value::model(name.as_str())),
        other => Err(format!(
            "expected the name of a model value, found {}",
            describe(other)
        )),
    }
}

/// The `Toolbox` module.
pub(super) static TOOLBOX: &[Native] = &[
    strict("_TETrace", &[], |_| Err(NO_TRACE.to_owned())),
    strict("_TEPosition", &[], |_| Err(NO_TRACE.to_owned())),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "daily"]
    fn output_is_bounded_for_values_with_shared_parts() {
        let doubled = (0..60).fold(Value::Int(1), |value, _| {
            Value::seq(vec![value.clone(), value])
        });
        assert_eq!(
            to_string(&[doubled]).unwrap_err(),
            "the string would be longer than 16777216 bytes"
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
