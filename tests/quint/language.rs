//! Tests that translation either preserves a Quint spec's meaning or fails.

use modelfuzz_quint::QuintSpec;
use modelfuzz_spec::Spec;
use modelfuzz_tla::{Evaluator, State};

use crate::{Directory, has_quint};

/// Loads `m.qnt` with a configuration. Quint compiles the file only once in this process.
fn load(directory: &Directory, config: &str, text: &str) -> Result<Spec, String> {
    directory.write(config, text);

    let files = QuintSpec::read(&directory.path("m.qnt"), Some(&directory.path(config)), &[]);
    let files = files.map_err(|error| error.to_string())?.unwrap();
    Spec::load(&files, &files.root, &files.config).map_err(|error| error.render())
}

fn initial_state(spec: &Spec) -> State {
    Evaluator::new(spec).initial_states(spec).unwrap().remove(0)
}

#[test]
fn operators_have_the_same_results_as_in_quint() {
    if !has_quint() {
        return;
    }

    let directory = Directory::with(&[("operators.qnt", include_str!("operators.qnt"))]);
    let options = ["--mbt".to_owned()];
    directory
        .quint_run("operators.qnt".as_ref(), &options)
        .unwrap();

    let parts = [
        "accepted (11 events)",
        "Slow_count",
        "warning: no invariant is checked",
    ];
    directory.expect("validate operators.qnt run.itf.json", 0, &parts);
    directory.expect(
        "check operators.qnt",
        0,
        &["warning: no invariant is checked"],
    );
}

#[test]
fn undefined_and_unsupported_expressions_are_errors() {
    if !has_quint() {
        return;
    }

    let cases = [
        ("Map(1 -> 1).set(x, 1)", "no such key"),
        ("[1].replaceAt(x, 1)", "no such index"),
        ("[1].slice(x, 1)", "no such slice"),
        ("Set((1, 1), (1, x)).setToMap()", "exactly one element"),
        ("range(x, 0)", "ends before"),
        ("x ^ 64", "does not fit into 64 bits"),
        ("x + 99999999999999999999", "more than 64 bits"),
        ("withDouble(f => f(x))", "an operator as a value"),
    ];
    let mut text = "module m {\n var x: int\n action init = x' = 2\n".to_owned();
    text += "action generated = { nondet y = apalache::generate(1)\n x' = y }\n";
    text += "var unset: int\n val isSet = unset > 0\n";

    // Nothing calls `adjust`, so it must not keep the spec from loading.
    text += "type Maybe[a] = Given(a) | Absent
        pure def double(n: int): int = 2 * n
        pure def adjust(n: int, hook: Maybe[(int) => int]): int =
          match hook { | Given(change) => change(n) | Absent => n }
        pure def withDouble(user: ((int) => int) => int): int = user(double)
        action adjusted = x' = withDouble(f => f(x))\n";
    for (index, (expression, _)) in cases.iter().enumerate() {
        text += &format!("val case{index} = Set({expression}).size() == 1\n");
    }
    let directory = Directory::with(&[("m.qnt", &(text + "}"))]);

    let mut spec = load(&directory, "m.cfg", "").unwrap();
    for (index, (_, message)) in cases.iter().enumerate() {
        let case = spec.expression(&format!("case{index}")).unwrap();
        let result = Evaluator::new(&spec).holds(&spec, case, &initial_state(&spec));
        let error = result.unwrap_err();
        assert!(error.message.contains(message), "{error}");
    }

    for (config, message, place) in [
        ("NEXT generated", "`apalache::generate`", "m.qnt:4:33"),
        ("NEXT adjusted", "an operator as a value", "m.qnt:12:70"),
        (
            "INVARIANT isSet",
            "`unset` has no initial value",
            "m.qnt:7:14",
        ),
    ] {
        let error = load(&directory, "m.cfg", config).err().unwrap();
        assert!(error.contains(message) && error.contains(place), "{error}");
    }
}

#[test]
fn the_configuration_selects_the_module_and_adds_invariants() {
    if !has_quint() {
        return;
    }

    let text = "
        module m {
          const N: int
          assume isPositive = N > 0
          var x: int
          action init = x' = N
          invariant declared = x > 0
          val named = x < 9
        }
        module one { import m(N = 1).* }
        module two { import m(N = 2).* }";
    let directory = Directory::with(&[("m.qnt", text)]);

    for (config, text, x, invariants) in [
        ("two.cfg", "", "2", 1),
        ("one.cfg", "INVARIANT named", "1", 2),
        ("m.cfg", "CONSTANT N = 3", "3", 1),
    ] {
        let spec = load(&directory, config, text).unwrap();
        assert_eq!(initial_state(&spec).values()[0].to_string(), x);
        assert_eq!(spec.invariants().len(), invariants);
        assert_eq!(spec.assumptions().len(), 1);
    }

    let error = load(&directory, "m.cfg", "").err().unwrap();
    assert!(error.contains("several main modules: one, two"), "{error}");

    // The same process must notice when the file changes.
    directory.write("m.qnt", &text.replace("N = 2", "N = 4"));
    let spec = load(&directory, "two.cfg", "").unwrap();
    assert_eq!(initial_state(&spec).values()[0].to_string(), "4");
}

#[test]
fn temporal_properties_are_checked() {
    if !has_quint() {
        return;
    }

    let text = "module m {
        var x: int
        action init = x' = 0
        action step = x' = (x + 1) % 3
        temporal unfair = eventually(x == 2)
        temporal fair = step.weakFair(x) implies (always(unfair) or always(x == 7))
    }";
    let directory = Directory::with(&[("m.qnt", text), ("m.cfg", "PROPERTY fair")]);
    directory.expect("check m.qnt", 0, &[]);

    directory.write("m.cfg", "PROPERTY unfair");
    directory.expect("check m.qnt", 1, &["property unfair is violated"]);
}
