use modelfuzz_core::node::NodeId;

use super::*;

const REPLY: &str = r#"{
    "kvs": [{"v": "Nw=="}, {"v": "/w=="}], "text": "a 1\nb 007",
    "max": 9223372036854775807, "id": 18446744073709551615
}"#;

/// Knows only that n2 has the ID `b`.
fn to_node(name: &str, value: Value) -> Option<Value> {
    match name {
        "id" if value == "b".into() => Some(NodeId(1).into()),
        "id" => Some(value),
        _ => None,
    }
}

/// Returns the outputs for `REPLY`, and the lookups that found nothing.
fn run(filter: &str) -> Result<(String, Vec<String>), FilterError> {
    let reply = from_jq(&jaq_json::read::parse_single(REPLY.as_bytes()).unwrap());

    let filter = Filter::parse(filter)?;
    let outputs = |hits: Option<&mut Hits>| {
        filter.outputs(
            &reply,
            Context {
                status: Some(200),
                to_node: &to_node,
                hits,
            },
        )
    };
    let mut hits = Hits::new();
    assert_eq!(outputs(Some(&mut hits)), outputs(None));

    hits.retain(|_, has_hit| !*has_hit);
    let texts = Vec::from_iter(outputs(None)?.iter().map(Value::to_string));
    Ok((texts.join(" "), hits.into_keys().collect()))
}

#[test]
fn filters_are_jq() {
    for (filter, expected) in [
        (".kvs[0].v | @base64d | tonumber", "7"),
        (".missing? | @base64d", "Nil"),
        (r#".kvs | map(select(.v != "Nw==")) | length"#, "1"),
        (
            "{def: (.no.v // 0), ok: ($status == 200)}",
            "[def |-> 0, ok |-> TRUE]",
        ),
        ("[1, [2, [3]], []] | flatten | add / 2", "3"),
        (
            r#".text | scan("\\d+"), scan("(x)?(b)")"#,
            r#""1" "007" <<Nil, "b">>"#,
        ),
        (r#".text | test("A"; "i"), match("b").offset"#, "TRUE 4"),
        (
            r#".text | gsub("\\s"; "-"), [splits("\\s")][2]"#,
            r#""a-1-b-007" "b""#,
        ),
        (
            r#".text | capture("(?<id>\\w) "; "g") | .id |= to_node("id")"#,
            r#"[id |-> "a"] [id |-> n2]"#,
        ),
    ] {
        let (outputs, missed) = run(filter).unwrap();
        assert_eq!(outputs, expected, "{filter}");
        assert!(missed.iter().all(|it| it.starts_with(OPTIONAL)), "{filter}");
    }
}

#[test]
fn large_integers_and_binary_data_stay_exact() {
    assert_eq!(
        run(".max, .max + 1, (.id | tonumber - 1)").unwrap().0,
        r#"9223372036854775807 "9223372036854775808" "18446744073709551614""#
    );
    assert_ne!(run(r#""/w==" | @base64d"#), run(r#""/g==" | @base64d"#));
}

#[test]
fn lookups_that_find_nothing_are_recorded() {
    for (filter, expected) in [
        (".kv.value | length", ".kv"),
        ("{a: .kvs[2], c: .m?}", "a: .kvs[2]"),
        ("{b: (.n // 0)}", "optional b: .n"),
        (".kvs | map({w})", "w: .w"),
        (".kvs[].w == 1", ".kvs[].w"),
        (".kvs[] | select(.w)", "select(...)"),
        (r#".text | [scan("z")]"#, r#"scan("z")"#),
    ] {
        assert_eq!(run(filter).unwrap().1, [expected]);
    }
}

#[test]
fn filters_cannot_loop_or_observe_the_host() {
    let functions = "env $ENV now input localtime halt halt(1) debug repeat(.) recurse(.) \
                     range(0;1;0) until(false;.) while(true;.)";
    for filter in functions.split(' ') {
        assert!(
            Filter::parse(filter)
                .unwrap_err()
                .to_string()
                .contains("undefined"),
            "{filter}"
        );
    }

    for filter in [
        "def f: f; f",
        r#"["\(def @f: @f; @f)"]"#,
        syntax::MAIN,
        r#"include "a"; ."#,
    ] {
        assert!(Filter::parse(filter).is_err(), "{filter}");
    }
}

#[test]
fn errors_say_what_is_wrong() {
    for (filter, expected) in [
        ("{a: .x", "expected closing brace at the end"),
        ("kvs", "undefined filter `kvs`"),
        (
            r#"reduce ("x" * 300 | explode[]) as $x (0; [.])"#,
            "levels deep",
        ),
        (r#""x" * 9000000 | ., {a: .}"#, "larger than"),
        (".max.a", "cannot index"),
        (".text | @base64d", "as Base64"),
        (r#".text | test("(")"#, "invalid pattern"),
        (r#"to_node("di")"#, "`save.di`"),
    ] {
        let error = run(filter).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
