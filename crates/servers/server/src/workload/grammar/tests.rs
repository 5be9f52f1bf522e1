use std::collections::BTreeSet;

use proptest::{prop_assert, prop_assert_eq, proptest};

use super::*;

const RULES: [(&str, &[&str]); 3] = [
    ("digit", &["1", "2", "12"]),
    ("sum", &["{digit}", "({sum} + {sum})"]),
    (
        "object",
        &[r#"{ {("a": {digit}, )?90} {("b": [{({object},)*}],)?} }"#],
    ),
];

fn rules(lists: &[(&str, &[&str])]) -> Result<Rules, (String, String)> {
    let own = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    let lists = Vec::from_iter(
        lists
            .iter()
            .map(|(name, texts)| ((*name).to_owned(), own(texts))),
    );
    Rules::new(&lists, ["lease".to_owned()].into())
}

fn requests(steps: &[&str]) -> Requests {
    let rules = Arc::new(rules(&RULES).unwrap());
    let steps = steps
        .iter()
        .map(|step| rules.parse(step).unwrap())
        .collect();
    Requests::new(rules, steps, 10)
}

fn draws(requests: &Requests, repeat_percent: u8) -> Vec<String> {
    let habits = &mut Habits {
        repeat_percent,
        ..Habits::default()
    };
    let rng = &mut Rng::new(1);
    (0..1000)
        .map(|_| requests.show(requests.draw(habits, rng)))
        .collect()
}

#[test]
fn most_requests_have_a_preferred_subject() {
    let get = requests(&["GET {digit} {digit}"]);
    let subject = get.subject(get.parse("GET 12 1").unwrap()).unwrap();
    let habits = &mut Habits {
        subjects: vec![subject],
        ..Habits::default()
    };

    let rng = &mut Rng::new(1);
    let drawn = Vec::from_iter((0..1000).map(|_| get.show(get.draw(habits, rng))));

    let first = drawn.iter().filter(|it| it.starts_with("GET 12")).count();
    let second = drawn.iter().filter(|it| it.ends_with(" 12")).count();
    assert!(
        (750..850).contains(&first) && second < 400,
        "{first}, {second}"
    );
}

#[test]
fn a_grammar_produces_exactly_its_requests() {
    let cases: [(&str, &[&str]); 6] = [
        (
            "SET {key} {(NX|XX)?} end",
            &["SET {key} end", "SET {key} NX end", "SET {key} XX end"],
        ),
        ("[{(a,)+}]", &["[a]", "[a,a]", "[a,a,a]"]),
        ("x{(y)*}", &["x", "xy", "xyy", "xyyy"]),
        (r"{(f(a) \|\| b|{key|json})}", &["f(a) || b", "{key|json}"]),
        (
            "{lease|json}",
            &["{lease|json}", "{lease-2|json}", "{lease-3|json}"],
        ),
        (
            "{{digit}} a|b {(x|)}",
            &["{{digit}} a|b", "{{digit}} a|b x"],
        ),
    ];

    for (text, expected) in cases {
        let drawn = draws(&requests(&[text]), 0);
        let drawn = BTreeSet::from_iter(drawn.iter().map(String::as_str));
        assert_eq!(drawn, BTreeSet::from_iter(expected.iter().copied()));
    }
}

#[test]
fn weights_and_habits_shape_the_draws() {
    let count = |text, wanted| {
        draws(&requests(&[text]), 0)
            .iter()
            .filter(|it| *it == wanted)
            .count()
    };
    assert!((700..800).contains(&count("{(a|b|a|a)}", "a")));
    assert!((870..930).contains(&count("{(a)?90}", "a")));

    let drawn = draws(&requests(&["{digit}"]), 80);
    assert!(drawn.windows(2).filter(|pair| pair[0] == pair[1]).count() > 800);
}

#[test]
fn objects_with_optional_fields_are_json() {
    for text in draws(&requests(&["{object}"]), 40) {
        assert!(
            serde_json::from_str::<serde_json::Value>(&text).is_ok(),
            "{text}"
        );
    }
}

#[test]
fn an_object_with_more_optional_fields_than_bits_fits() {
    let text = String::from_iter((0..120).map(|field| format!("{{(f{field} )?5}}")));
    let drawn = draws(&requests(&[&text]), 0);

    assert!(drawn.iter().filter(|text| text.contains("f119")).count() > 20);
}

#[test]
fn shrinking_removes_every_part_that_does_not_matter() {
    let requests = requests(&["{({sum} )+} {(x|yy|zzz)} {object}"]);
    let mut request = requests
        .parse(r#"12 (2 + 12) 2 zzz { "a": 2, "b": [{ }] }"#)
        .unwrap();

    let matters = |other: &u128| requests.show(*other).contains('+');
    while let Some(simpler) = requests.simpler(request).into_iter().find(matters) {
        request = simpler;
    }
    assert_eq!(requests.show(request), "(1 + 1) x { }");
}

#[test]
fn typical_requests_cover_each_key() {
    let requests = requests(&["GET {({digit})?90} {(rare)?} {(a|b|b)}"]);
    let texts = Vec::from_iter(requests.typical().into_iter().map(|it| requests.show(it)));

    assert_eq!(texts, ["GET 1 b", "GET 2 b", "GET 12 b"]);
}

#[test]
fn a_foreign_text_gets_an_example_and_its_position() {
    let sums = requests(&["add {digit} {sum}"]);
    let error = sums.parse("add 2 (1 + 3)").unwrap_err().expected;
    assert!(
        error.ends_with("such as `add 1 1` (the text differs after `add 2 (1 + `)"),
        "{error}"
    );
    assert!(sums.parse("add 12").is_err());

    let long = format!("add 1 {}2{}", "(2 + ".repeat(40), ")".repeat(40));
    assert!(
        sums.parse(&long)
            .unwrap_err()
            .expected
            .contains("fewer parts")
    );
}

#[test]
fn invalid_rules_are_explained() {
    let deep = "{(".repeat(1000);
    let cases: [(&[&str], &str); 7] = [
        (&["{(a|b"], "`{(a|b` is not closed"),
        (&["{(a)?100}"], "expected 1 to 99"),
        (&["{other|base64}"], "takes no modifiers"),
        (&["({other})", "a"], "first alternative leads back"),
        (&["a", "{rule} + a"], "can start with itself"),
        (&["a", "{(-)?} {other}"], "can start with itself"),
        (&[&deep], "nested over 32 deep"),
    ];

    for (alternatives, expected) in cases {
        let (name, error) = rules(&[("rule", alternatives), ("other", &["{rule}"])]).unwrap_err();
        assert!(name == "rule" && error.contains(expected), "{error}");
    }
}

proptest! {
    #[test]
    fn every_number_is_a_request_that_parses_back(number in 0..1_u128 << 80, shift in 0..80) {
        let requests = requests(&["{digit}{digit} {({sum}, )*} {lease}", "{object}"]);
        let items = requests.decode(number >> shift);
        prop_assert_eq!(&requests.decode(requests.encode(&items).unwrap()), &items);

        let text = requests.render(&items);
        prop_assert_eq!(requests.show(requests.parse(&text).unwrap()), text);
    }

    #[test]
    fn any_text_is_a_grammar_or_an_error(text in r"(\{\(|\)[?*+]?\}|\{sum\}|[a|, \\{})é]){0,12}") {
        let rules = Arc::new(rules(&RULES).unwrap());
        if let Ok(pattern) = rules.parse(&text) {
            let requests = Requests::new(rules, vec![pattern], 10);
            let request = requests.draw(&mut Habits::default(), &mut Rng::new(1));
            prop_assert!(requests.parse(&requests.show(request)).is_ok());
        }
    }
}
