//! Imports the descriptions in `tests/new`, and draws requests from the resulting cluster files.

use std::collections::BTreeSet;
use std::fs;

use modelfuzz_core::Target;
use modelfuzz_core::operation::Habits;
use modelfuzz_core::schedule::Rng;
use modelfuzz_core::schedule::text::TextFormat;
use modelfuzz_grpc::Services;
use modelfuzz_server::Server;
use proptest::prelude::*;

use super::{Imported, import, openapi};

const SHOP_PB: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/new/shop.pb");
const SHOP_YAML: &str = include_str!("../../../tests/new/shop.yaml");

/// Loads a workload as a cluster file, and draws 300 requests for one of its operations.
fn requests(imported: &Imported, operation: &str) -> BTreeSet<String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("cluster.toml");
    fs::write(
        &path,
        format!("server.command = ['true']\n{}", imported.text),
    )
    .unwrap();

    let mut options = Server.defaults();
    let path = path.display().to_string();
    options.extra.insert("cluster".into(), path);
    let format = TextFormat::of(&Server, &options).unwrap_or_else(|error| panic!("{error}"));

    let operation = &format.operations[format.operations.position(operation).unwrap()];
    let (_, grammar) = operation.grammar().unwrap();
    let rng = &mut Rng::new(1);
    let draw = |_| grammar.show(grammar.draw(&mut Habits::default(), rng));
    (0..300).map(draw).collect()
}

#[track_caller]
fn assert_some_contain(requests: &BTreeSet<String>, parts: &[&str]) {
    for part in parts {
        let is_found = requests.iter().any(|request| request.contains(part));
        assert!(is_found, "`{part}` is in none of {requests:#?}");
    }
}

/// Returns the line that defines an operation.
fn definition<'a>(imported: &'a Imported, operation: &str) -> &'a str {
    let start = format!("{operation} = {{ request");
    let mut lines = imported.text.lines();
    lines.find(|line| line.starts_with(&start)).unwrap()
}

#[test]
fn openapi_bodies_are_json_that_follows_the_schema() {
    let requests = requests(&openapi::import(SHOP_YAML).unwrap(), "add_item");

    let mut names = BTreeSet::new();
    for request in &requests {
        let body = request.strip_prefix("POST /api/v1/items ").unwrap();
        let body: serde_json::Value = serde_json::from_str(body).expect(body);

        assert_eq!(body.get("id"), None);
        names.extend(body.get("name").unwrap().as_str().map(str::to_owned));
    }

    assert_eq!(Vec::from_iter(names), ["a", "b", "{odd}, |name|\""]);
    assert_some_contain(
        &requests,
        &["\"parts\": [{", "\"labels\"", "\"rgb\"", "0.5"],
    );
}

#[test]
fn openapi_parameters_come_from_their_schemas_and_from_replies() {
    let imported = openapi::import(SHOP_YAML).unwrap();

    let lists = requests(&imported, "list_items");
    assert!(
        lists
            .iter()
            .all(|request| request.starts_with("GET /api/v1/items?limit="))
    );
    assert_some_contain(&lists, &["limit=50", "&sort%20by=a%26b"]);

    let deletions = requests(&imported, "delete_items_item_id");
    assert_some_contain(&deletions, &["/items/a", "/items/{items_item_id_earlier}"]);

    assert!(definition(&imported, "list_items").contains("compare = true"));
    assert!(!definition(&imported, "add_item").contains("compare"));
}

#[test]
fn swagger_has_its_body_among_the_parameters() {
    let document = r#"{ "swagger": "2.0", "basePath": "/v2/", "paths": { "/sizes": { "put": {
        "parameters": [{ "in": "body", "schema": { "items": { "enum": [7] }, "minItems": 1 } }]
    } } } }"#;

    let requests = requests(&openapi::import(document).unwrap(), "put_sizes");
    assert_some_contain(&requests, &["PUT /v2/sizes [7]", "[7,7]"]);
}

#[test]
fn the_effect_of_each_imported_operation_is_waived_by_name() {
    let imported = openapi::import(SHOP_YAML).unwrap();
    let document: toml_edit::DocumentMut = imported.text.parse().unwrap();

    let names = |table: &str| document[table].as_table().unwrap().iter().map(|it| it.0);
    let effects = names("operations").map(|name| format!("effect/{name}"));
    assert_eq!(Vec::from_iter(names("waivers")), Vec::from_iter(effects));
}

#[test]
fn each_skipped_operation_is_listed_with_its_reason() {
    let imported = openapi::import(SHOP_YAML).unwrap();

    assert_eq!(imported.operations, 3);
    for (reason, name) in [
        ("its body is neither JSON nor text", "PUT /items/picture"),
        ("the client cannot send its method", "HEAD /items"),
        (
            "the document does not contain other.yaml#/Picture",
            "POST /items/picture",
        ),
    ] {
        let comment = format!("# Skipped, because {reason}:\n#   {name}\n");
        assert!(imported.text.contains(&comment), "{}", imported.text);
    }
}

#[test]
fn protobuf_requests_are_valid_and_use_every_field() {
    let imported = import(SHOP_PB, None).unwrap();
    let services = Services::load(&fs::read(SHOP_PB).unwrap()).unwrap();

    let requests = requests(&imported, "add_item");
    for request in requests
        .iter()
        .filter(|request| !request.contains("_earlier"))
    {
        services.encode(request).unwrap();
    }
    let fields = [
        "id: {shop_id_unsigned_earlier}",
        "parts {",
        "labels { key:",
        "colour: GREEN",
        "shade:",
        "is_sold: true",
    ];
    assert_some_contain(&requests, &fields);

    assert!(definition(&imported, "get_item").contains("compare = true"));
    assert!(!definition(&imported, "delete_range").contains("compare"));
    assert!(definition(&imported, "watch_items").contains("stream"));
}

#[test]
fn the_sql_grammar_changes_schemas() {
    let requests = requests(&import("sql", None).unwrap(), "alter_table");
    assert_some_contain(&requests, &["ADD COLUMN", "FOREIGN KEY", "RENAME TO t2"]);
}

#[test]
fn a_malformed_description_gets_a_clear_error() {
    let directory = tempfile::tempdir().unwrap();

    for (name, contents, expected) in [
        (
            "api.json",
            "{ \"openapi\": ",
            "invalid JSON: EOF while parsing a value at line 1",
        ),
        ("api.yaml", "paths: [", "invalid YAML"),
        ("api.yaml", "", "expected the key `openapi` or `swagger`"),
        (
            "api.yaml",
            "openapi: 3.0.0",
            "expected an object under `paths`",
        ),
        (
            "api.yaml",
            "openapi: 3.0.0\npaths: {}",
            "it describes no operation",
        ),
        (
            "api.yaml",
            "openapi: 3.0.0\npaths: { /a: { $ref: '#/paths/~1a' } }",
            "form a cycle",
        ),
        ("api.proto", "service A {}", "run `protoc --include_imports"),
        ("api.pb", "\0\0", "not a protobuf descriptor set"),
    ] {
        let path = directory.path().join(name);
        fs::write(&path, contents).unwrap();

        let error = import(path.to_str().unwrap(), None).unwrap_err();
        assert!(error.contains(expected) && error.contains(name), "{error}");
    }
}

proptest! {
    #[test]
    fn a_damaged_document_causes_no_panic(start in 0..SHOP_YAML.len(), length in 0..20_usize, new in "[ -~]{0,3}") {
        let mut document = SHOP_YAML.to_owned();
        document.replace_range(start..SHOP_YAML.len().min(start + length), &new);

        if let Ok(imported) = openapi::import(&document) {
            imported.text.parse::<toml_edit::DocumentMut>().unwrap();
        }
    }
}

#[test]
fn references_cannot_expand_without_limit() {
    let mut text = format!(
        "openapi: 3.0.0\n\
         paths: {{/a: {{get: {{parameters: [{{in: query, schema: {{$ref: '#/s60'}}}}]}}}}}}\n\
         s0: {{const: {}}}\n",
        "x".repeat(100)
    );
    for level in 0..60 {
        let part = format!("{{$ref: '#/s{level}'}}");
        text += &format!("s{}: {{oneOf: [{part}, {part}]}}\n", level + 1);
    }

    assert!(openapi::import(&text).unwrap_err().contains("too large"));
}

#[test]
fn a_description_cannot_read_the_environment_or_run_a_command() {
    let mut workload = super::workload::Workload::default();
    for (name, request) in [
        ("get", "GET {(a|{env.HOME})}"),
        ("run", "$ cat /etc/passwd"),
    ] {
        workload.add_operation(super::workload::Operation {
            name: name.to_owned(),
            request: request.to_owned(),
            ..Default::default()
        });
    }

    let imported = workload.finish().unwrap();
    assert_eq!(imported.operations, 1);
    assert_some_contain(&requests(&imported, "get"), &["env.HOME"]);
}

#[test]
fn the_import_names_each_security_scheme_and_what_it_needs() {
    for (scheme, expected) in [
        (
            "type: apiKey, in: header, name: X-Token",
            "headers.X-Token = ",
        ),
        (
            "type: apiKey, in: cookie, name: id",
            "headers.Cookie = \"id=",
        ),
        ("type: apiKey, in: query, name: id", "query parameter `id`"),
        (
            "type: http, in: header, scheme: bearer",
            "Authorization = \"Bearer ",
        ),
        ("type: http, scheme: basic", "Authorization = \"Basic "),
        ("type: oauth2", "Authorization = \"Bearer "),
    ] {
        let imported = import_post(
            "",
            &format!("components: {{securitySchemes: {{door: {{{scheme}}}}}}}"),
        );
        for text in [&imported.text, &imported.notes[0]] {
            assert!(text.contains("`door`") && text.contains(expected), "{text}");
        }
    }
}

/// Imports a document whose only operation, `post_a`, has these fields.
fn import_post(fields: &str, other_lines: &str) -> Imported {
    let text = format!("openapi: 3.0.0\npaths: {{/a: {{post: {{{fields}}}}}}}\n{other_lines}");
    openapi::import(&text).unwrap()
}

/// Returns the bodies for a JSON media type with these fields.
fn bodies(fields: &str) -> BTreeSet<String> {
    let body = format!("requestBody: {{content: {{application/json: {{{fields}}}}}}}");
    let requests = requests(&import_post(&body, "named: {value: [9]}"), "post_a");
    requests
        .iter()
        .map(|request| request.replace("POST /a ", ""))
        .collect()
}

#[test]
fn values_respect_formats_and_nullability() {
    for (schema, expected) in [
        ("type: string, format: byte", r#""YWFh" "YmJi""#),
        ("type: string, contentEncoding: base64", r#""YWFh" "YmJi""#),
        (
            "type: string, format: int64",
            r#""-1" "0" "1" "100000" "2" "3""#,
        ),
        ("type: integer, format: uint32", "0 1 100000 2 3"),
        ("type: string, format: ipv4", r#""127.0.0.1""#),
        ("anyOf: [{const: 1}, {nullable: true}]", "1 null"),
        ("type: boolean, nullable: true", "false null true"),
        ("type: [boolean, 'null']", "false null true"),
    ] {
        let bodies = Vec::from_iter(bodies(&format!("schema: {{{schema}}}")));
        assert_eq!(bodies.join(" "), expected, "{schema}");
    }
}

#[test]
fn properties_with_the_same_name_keep_their_own_types() {
    let bodies = bodies(
        "schema: {oneOf: [{properties: {n: {type: integer}}}, {properties: {n: {format: int64}}}]}",
    );
    assert_some_contain(&bodies, &[r#""n": 1"#, r#""n": "1""#]);
}

#[test]
fn an_example_is_an_alternative_wherever_it_is() {
    for fields in [
        "schema: {type: array}, example: [9]",
        "schema: {type: array}, example: '[9]'",
        "schema: {type: array}, examples: {one: {$ref: '#/named'}}",
        "schema: {type: array, example: [9]}",
        "schema: {type: array, examples: [[9]]}",
        "schema: {items: {example: 9}}",
    ] {
        assert_some_contain(&bodies(fields), &["[9]", "[]"]);
    }

    let imported = import_post(
        "parameters: [{in: query, name: wait, schema: {}, example: 5s}]",
        "",
    );
    assert_some_contain(&requests(&imported, "post_a"), &["wait=5s", "wait=a"]);
}

#[test]
fn an_operation_has_the_headers_that_it_requires() {
    let required = |fields| format!("parameters: [{{required: true, {fields}}}]");
    let body = |kind, schema| {
        format!("requestBody: {{content: {{{kind}: {{schema: {{type: {schema}}}}}}}}}")
    };

    for (fields, expected) in [
        (
            required("in: header, name: Content-Type"),
            r#"Content-Type = "application/json""#,
        ),
        (
            required("in: header, name: V, schema: {enum: [2]}"),
            r#"V = "2""#,
        ),
        (
            required("in: cookie, name: c, example: d"),
            r#"Cookie = "c=d""#,
        ),
        (
            body("application/json", "string"),
            r#"Content-Type = "application/json""#,
        ),
        (
            body("application/patch+json", "object"),
            r#"Content-Type = "application/patch+json""#,
        ),
        (body("text/csv", "string"), r#"Content-Type = "text/csv""#),
    ] {
        let imported = import_post(&fields, "");
        let line = definition(&imported, "post_a");
        assert!(line.contains(&format!("headers.{expected}")), "{line}");
    }

    // The user's own credentials must not be overridden.
    let scheme = "securityDefinitions: {door: {type: apiKey, in: header, name: Token}}";
    let imported = import_post(&required("in: header, name: token"), scheme);
    assert!(!definition(&imported, "post_a").contains("headers"));
}

#[test]
fn a_path_starts_with_the_nearest_base_url() {
    let servers = "servers: [{url: '{scheme}://h/{version}', variables: {version: {default: v2}}}]";
    for (own, expected) in [
        ("", "POST /v2/a?"),
        ("servers: [{url: /own}], ", "POST /own/a?"),
    ] {
        let imported = import_post(
            &format!("{own}parameters: [{{in: query, name: q}}]"),
            servers,
        );
        assert_some_contain(&requests(&imported, "post_a"), &[expected]);
    }
}

#[test]
fn a_path_may_include_a_query() {
    let servers = "servers: [{url: 'http://h/{version}', variables: {version: {default: v1}}}]";
    let query = "parameters: [{in: query, name: q, required: true, schema: {const: 1}}]";
    let id = "parameters: [{in: path, name: id, schema: {const: a&b}}]";

    for (path, fields, expected) in [
        ("/keys?list", "", "GET /v1/keys?list"),
        ("/keys?list#2", query, "GET /v1/keys?list&q=1&"),
        ("/keys#a?b", query, "GET /v1/keys?q=1&"),
        ("/keys?id={id}&a b=1", id, "GET /v1/keys?id=a%26b&a%20b=1"),
    ] {
        let paths = format!("paths: {{'{path}': {{get: {{operationId: list, {fields}}}}}}}");
        let imported = openapi::import(&format!("openapi: 3.0.0\n{servers}\n{paths}")).unwrap();

        let line = definition(&imported, "list").replace("{var.base_path}", "/v1");
        assert!(imported.text.contains(r#"base_path = "/v1""#));
        assert!(line.contains(expected), "{line}");
    }
}

#[test]
fn a_gateway_request_usually_has_its_key_and_may_open_a_stream() {
    let imported = import_post(
        "parameters: [{in: body, schema: {properties: {key: {const: 1}, limit: {const: 2}}}}], \
         responses: {200: {schema: {title: Stream result of Event}}}",
        "",
    );

    let line = definition(&imported, "post_a");
    for part in [r#""key": 1, )?90"#, r#""limit": 2, )?40"#, "stream = "] {
        assert!(line.contains(part), "{line}");
    }
}
