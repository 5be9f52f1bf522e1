//! Configuration files, and error messages about them.

use super::{load_errors, spec, spec_of, successors};
use modelfuzz_tla::State;
use modelfuzz_tla::level::Level;

#[test]
fn constants_take_values_and_definitions() {
    let body = "EXTENDS Naturals\n\
        CONSTANTS N, S, Nil, Op(_), Big\n\
        VARIABLE x\n\
        Twice(a) == a * 2\n\
        Hundred == 100\n\
        Init == x = Op(N)\n\
        Next == x' = Big /\\ Nil \\notin S";
    let config = "CONSTANTS\n  \
        N = 3\n  \
        S = {a, b}\n  \
        Nil = Nil\n  \
        Op <- Twice\n  \
        Big <- Hundred\n\
        INIT Init\n\
        NEXT Next";
    let spec = spec(body, config);

    let start = super::initial(&spec);
    assert_eq!(format!("{start:?}"), "[[6]]");
    assert_eq!(successors(&spec, &start[0]), ["Next [100]"]);

    assert_eq!(spec.constant("N").unwrap().to_string(), "3");
    assert_eq!(spec.constant("a").unwrap().to_string(), "a");
    assert_eq!(spec.constant("S").unwrap().to_string(), "{a, b}");
    assert_eq!(spec.constant("Big").unwrap().to_string(), "100");
    assert_eq!(spec.constant("Hundred").unwrap().to_string(), "100");
    assert!(spec.constant("x").is_none());
    assert!(spec.constant("Twice").is_none());
}

#[test]
fn definitions_and_standard_operators_are_replaced() {
    let body = "EXTENDS Naturals\n\
        VARIABLE x\n\
        None == CHOOSE v : v \\notin {1}\n\
        Small == 0..2\n\
        F(a) == a\n\
        G(a) == a + 10\n\
        Init == x \\in Nat\n\
        Next == x' = F(x) /\\ None /= x";
    let config = "CONSTANTS Nat <- Small\n None = None\n F <- G\nINIT Init\nNEXT Next";
    let spec = spec(body, config);

    let start = super::initial(&spec);
    assert_eq!(format!("{start:?}"), "[[0], [1], [2]]");
    assert_eq!(successors(&spec, &start[1]), ["Next [11]"]);
}

#[test]
fn specifications_are_split_into_init_and_next() {
    let body = "EXTENDS Naturals\n\
        VARIABLE x\n\
        Init == x = 0\n\
        Next == x' = 1 - x\n\
        Fair == WF_x(Next) /\\ \\A i \\in {1} : SF_x(Next)\n\
        Safety == Init /\\ [][Next]_x\n\
        Spec == Safety /\\ Fair /\\ WF_x(Next)";
    let spec = spec(body, "SPECIFICATION Spec");

    assert_eq!(format!("{:?}", super::initial(&spec)), "[[0]]");
    let state = State::new(vec![modelfuzz_tla::value::Value::Int(1)]);
    assert_eq!(successors(&spec, &state), ["Next [0]"]);

    let errors = load_errors(
        &format!("{body}\nBad == Safety /\\ [](x = 0)"),
        "SPECIFICATION Bad",
    );
    assert!(errors.contains("is not supported"), "{errors}");
}

#[test]
fn invalid_configurations() {
    let body = "CONSTANT N\nVARIABLE x\nInit == x = 0\nNext == x' = x\nInv == x' = x\nOp(a) == a";

    assert!(load_errors(body, "INIT Init\nNEXT Next").contains("`N` has no value"));
    assert!(
        load_errors(body, "CONSTANT N = 1\nINIT Intt\nNEXT Next").contains("did you mean `Init`")
    );
    assert!(
        load_errors(body, "CONSTANT N = 1\nINVARIANT Inv")
            .contains("an invariant must be a state function")
    );
    assert!(load_errors(body, "CONSTANT N = 1\nINIT Op").contains("it must take none here"));
    assert!(load_errors(body, "CONSTANT N = 1\nM <- Next").contains("`M` is not known"));
    assert!(
        load_errors(body, "CONSTANT N = 1\nx = 2").contains("neither a constant nor a definition")
    );
    assert!(load_errors(body, "CONSTANT N <- Op").contains("takes 0 arguments"));
    assert!(
        load_errors("VARIABLE x\nInit == x' = 1", "INIT Init").contains("must be a state function")
    );
}

#[test]
fn definitions_have_levels() {
    let spec = spec(
        "VARIABLE x\nC(a) == a\nS == x\nA(a, b) == x' = a\nT == [][A(1, 2)]_x",
        "",
    );

    let level = |name: &str| spec.definition(name).unwrap().level;
    assert_eq!(
        [level("C"), level("S"), level("A"), level("T")],
        [
            Level::Constant,
            Level::State,
            Level::Action,
            Level::Temporal
        ]
    );

    let names: Vec<String> = spec
        .definitions()
        .iter()
        .map(|def| def.name.to_string())
        .collect();
    assert_eq!(names, ["C", "S", "A", "T"]);
    assert_eq!(spec.definition("A").unwrap().params.len(), 2);
    assert!(spec.definition("x").is_none());
}

/// Only `modelfuzz check` evaluates some statements. Other users of a spec get an error for them.
#[test]
fn statements_for_the_model_checker_are_listed() {
    let body = "VARIABLE x\n\
        Init == x = TRUE\n\
        Next == x' = ~x\n\
        P == [](x = TRUE)\n\
        S == {}\n\
        A == x\n\
        T == TRUE";

    for (statement, what) in [
        ("SYMMETRY S", "SYMMETRY"),
        ("ALIAS A", "ALIAS"),
        ("POSTCONDITION T", "POSTCONDITION"),
    ] {
        let spec = spec(body, &format!("INIT Init NEXT Next {statement}"));
        let errors = spec.checker_only_errors();
        assert_eq!(errors.len(), 1, "{statement}");
        let message = &errors[0].message;
        assert!(
            message.starts_with(what) && message.ends_with("only supported by `modelfuzz check`"),
            "{message}"
        );
    }

    assert!(
        spec(
            body,
            "INIT Init NEXT Next INVARIANT T VIEW A CONSTRAINT T PROPERTY P"
        )
        .checker_only_errors()
        .is_empty()
    );
}

#[test]
fn properties_are_split_into_parts() {
    let body = "EXTENDS Naturals\n\
        VARIABLE x\n\
        vars == <<x>>\n\
        Init == x = 0\n\
        Next == x' = 1 - x\n\
        Low == x < 2\n\
        Spec == Init /\\ [][Next]_vars\n\
        Fair == Spec /\\ WF_x(Next)\n\
        Both == Low /\\ []Low /\\ [](Low /\\ [][Next]_x)\n\
        Live == []<>Low /\\ (Low ~> x = 1) /\\ <>[]Low\n\
        Each == \\A i \\in 1..2 : []Low\n\
        Let == LET l == []Low IN l\n";

    let counts = |name: &str| {
        let spec = spec(body, &format!("INIT Init NEXT Next PROPERTY {name}"));
        let properties = spec.properties();
        (
            properties.initially.len(),
            properties.always.len(),
            properties.steps.len(),
            properties.liveness.len(),
        )
    };

    assert_eq!(counts("Low"), (1, 0, 0, 0));
    assert_eq!(counts("Spec"), (1, 0, 1, 0));
    assert_eq!(counts("Fair"), (1, 0, 1, 1));
    assert_eq!(counts("Both"), (1, 2, 1, 0));
    assert_eq!(counts("Live"), (0, 0, 0, 3));
    assert_eq!(counts("Each"), (0, 2, 0, 0));
    assert_eq!(counts("Let"), (0, 1, 0, 0));
}

/// A property must be about behaviours. The error message for an action suggests `[][A]_v`.
#[test]
fn a_property_that_is_a_bare_action_is_refused() {
    let body = "EXTENDS Naturals\n\
        VARIABLE x\n\
        Init == x = 0\n\
        Next == x' = 1 - x\n\
        Square == [Next]_x\n\
        Still == UNCHANGED x\n\
        Mixed == x = 0 /\\ Next\n\
        Boxed == LET a == x' > 0 IN x = 0 /\\ a\n";

    for (name, place) in [
        ("Next", "M.tla:5:9"),
        ("Square", "M.tla:6:11"),
        ("Still", "M.tla:7:10"),
        ("Boxed", "M.tla"),
    ] {
        let message = super::try_spec(body, &format!("INIT Init NEXT Next PROPERTY {name}"))
            .err()
            .unwrap()
            .render();
        assert!(
            message.contains(&format!("the property `{name}` contains an action outside")),
            "{message}"
        );
        assert!(
            message.contains(place) && message.contains("[][A]_v"),
            "{message}"
        );
    }

    assert!(
        super::load_errors(body, "INIT Init NEXT Next PROPERTY Mixed")
            .contains("contains an action outside")
    );

    let enabled = spec(
        &format!("{body}May == ENABLED Next\n"),
        "INIT Init NEXT Next PROPERTY May",
    );
    assert_eq!(enabled.properties().initially.len(), 1);
}

#[test]
fn a_configuration_without_a_behaviour_is_an_error() {
    let body = "VARIABLE x\nInit == x = 1\nNext == x' = x\nI == x = 2";
    for config in ["", "INVARIANT I", "INIT Init"] {
        let message = spec(body, config).check_behaviour().unwrap_err().message;
        assert_eq!(
            message,
            "the configuration names neither INIT and NEXT nor a SPECIFICATION"
        );
    }

    assert_eq!(spec("Two == 2", "").check_behaviour(), Ok(()));
}

const REPLACEMENT: &str = "INIT Init\nNEXT Next\nCONSTANT ";
const REPLACED: &str =
    "EXTENDS Naturals\nVARIABLE x\nInit == x = 0\nNext == x' = x\nFew == 0..1\nOne(a) == a\n";

#[test]
fn invalid_replacements_in_a_module() {
    let error = |constant: &str| load_errors(REPLACED, &format!("{REPLACEMENT}{constant}"));
    assert!(error("Nat <- [N]Few").contains("the spec has no module `N`"));
    assert!(error("Nat <- [Naturls]Few").contains("did you mean `Naturals`"));
    assert!(error("Other <- [M]Few").contains("`Other` is not known in the module `M`"));
    assert!(error("Next <- [M]One").contains("takes 0 arguments"));

    let inner = "---- MODULE In ----\nCONSTANT k\nD == k\n====\n";
    spec_of(
        &format!("{REPLACED}{}", "I == INSTANCE In WITH k <- 1"),
        &format!("{REPLACEMENT}D = [In]5"),
        &[("In.tla", inner)],
    );
}

#[test]
fn invalid_parts_of_definitions() {
    let error = |part: &str| {
        load_errors(
            &format!("{REPLACED}Inv == {part}"),
            &format!("{REPLACEMENT}\nINVARIANT Inv"),
        )
    };

    assert!(error("Few!3 = 1").contains("there is no part 3 here; there are 2"));
    assert!(error("Few!(1) = 1").contains("this expression binds none"));
    assert!(error("One(1, 2)!: = 1").contains("takes 1 argument"));
    assert!(error("Few!0 = 1").contains("there is no part 0 here"));
    assert!(error("Few!Two = 1").contains("there is no label `Two` here"));
    assert!(error("Init!1!x = 1").contains("this is not a LET"));
    assert!(error("Few!@ = 1").contains("this expression binds none"));
}

/// Some configurations also set the elements of a set. TLC ignores such values, and the elements
/// are model values.
#[test]
fn values_of_undeclared_constants_are_ignored_with_a_warning() {
    let body = "CONSTANT Server\nVARIABLE x\nSize == 5\nInit == x \\in Server\nNext == x' = Size";
    let spec = spec(
        body,
        "CONSTANTS\n a = 1\n b = 2\n Server = {a, b}\n Size = 3\nINIT Init NEXT Next",
    );

    assert_eq!(format!("{:?}", super::initial(&spec)), "[[a], [b]]");
    assert_eq!(successors(&spec, &super::initial(&spec)[0]), ["Next [3]"]);

    let [warning] = spec.warnings() else {
        panic!("{:?}", spec.warnings())
    };
    assert_eq!(
        warning.message,
        "no module declares `a`, `b`, so their values have no effect"
    );
    assert_eq!(
        spec.checker_only_errors().len(),
        1,
        "other commands reject them"
    );

    let typo = super::spec(body, "CONSTANTS Server = {} Sizes = 3");
    assert_eq!(typo.warnings()[0].notes, ["did you mean `Size`?"]);
}

#[test]
fn a_configuration_can_be_embedded_in_a_module_file() {
    let module = "---- MODULE M ----\nVARIABLE x\nInit == x = 1\nNext == x' = x\n====\n\
                  ---- CONFIG M ----\nINIT Init\nNEXT Next\n====\n";
    let load = |text: &str| {
        let files = modelfuzz_tla::loader::Memory::new(vec![("M.tla".to_owned(), text.to_owned())]);
        modelfuzz_spec::Spec::load(&files, "M.tla", "M.tla")
    };

    let spec = load(module).unwrap_or_else(|error| panic!("{}", error.render()));
    assert_eq!(format!("{:?}", super::initial(&spec)), "[[1]]");

    let wrong = load(&module.replace("NEXT Next", "NEXT Nxt"))
        .err()
        .unwrap()
        .render();
    assert!(wrong.contains("M.tla:8:6"), "{wrong}");

    let missing = load(&module.replace("CONFIG", "NO"))
        .err()
        .unwrap()
        .render();
    assert!(
        missing.contains("`M.tla` contains no configuration"),
        "{missing}"
    );
}

/// The parts of a specification may be arguments, or behind names and LETs.
#[test]
fn specifications_are_found_behind_definitions() {
    let body = "VARIABLE x\n\
        Init == x = 0\n\
        Next(n) == x' = n\n\
        Id(a) == a\n\
        Apply(Op(_), a) == Op(a)\n\
        Plain == Init /\\ [][Next(1)]_x\n";

    for form in [
        r"Id(Plain)",
        r"LET id(a) == a IN id(Init /\ [][Next(1)]_x)",
        r"Apply(Id, Init /\ [][Next(1)]_x)",
        r"Apply(LAMBDA a : a, Plain)",
        r"LET step(n) == [][Next(n)]_x IN Init /\ step(1) /\ <>(x = 1) /\ [](x = 0 => <>[](x = 1))",
    ] {
        let spec = spec(&format!("{body}Spec == {form}"), "SPECIFICATION Spec");
        assert_eq!(format!("{:?}", super::initial(&spec)), "[[0]]", "{form}");
        assert_eq!(
            successors(&spec, &super::initial(&spec)[0]).len(),
            1,
            "{form}"
        );
    }
}

#[test]
fn a_model_value_named_after_a_standard_set_suggests_a_replacement() {
    let body = "EXTENDS Naturals\nCONSTANT Value";
    let errors = spec(body, "CONSTANT Value = Nat").checker_only_errors();
    assert_eq!(errors[0].notes, ["to use the set, write `Value <- Nat`"]);

    assert!(spec(body, "CONSTANT Value <- Nat").warnings().is_empty());
}

#[test]
fn redefining_an_inherited_operator_suggests_a_replacement() {
    let errors = load_errors("EXTENDS Sequences\nHead(s) == 1", "");
    assert!(errors.contains("`CONSTANT Head <- Other`"), "{errors}");

    assert!(!load_errors("A == 1\nA == 2", "").contains("<-"));
}
