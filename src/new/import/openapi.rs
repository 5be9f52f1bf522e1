//! Imports an OpenAPI document of version 2 (Swagger), 3.0 or 3.1, in JSON or YAML.
//!
//! The versions differ only in a few places that matter here, and real documents often break the
//! specification elsewhere. The importer therefore reads plain JSON values, and skips an operation
//! that it does not understand rather than reject the document.

use std::cell::Cell;

use serde_json::Value as Json;

use super::schemas::Schemas;
use super::values::{Place, is_nullable, percent_encoded, type_of};
use super::workload::{Imported, Operation, Workload};
use super::{headers, reads};
use crate::new::server::yaml;

/// The methods that the built-in client can send.
const METHODS: [&str; 5] = ["get", "post", "put", "delete", "patch"];
const OTHER_METHODS: [&str; 3] = ["head", "options", "trace"];

const JSON: &str = "application/json";

/// The maximum number of variables and texts in a base URL, which bounds its expansion.
const MAX_URL_PARTS: usize = 32;

/// One method of one path.
struct Endpoint<'a> {
    name: String,
    method: &'a str,
    path: &'a str,
    group: String,
    /// The objects for the path and for the method. Both can have parameters.
    objects: [&'a Json; 2],
}

pub(super) fn import(text: &str) -> Result<Imported, String> {
    let document = parse(text.trim_start_matches('\u{feff}'))?;
    if document
        .get("openapi")
        .or(document.get("swagger"))
        .is_none()
    {
        return Err("not an OpenAPI document: expected the key `openapi` or `swagger`".to_owned());
    }
    let Some(paths) = document["paths"].as_object() else {
        return Err("invalid OpenAPI document: expected an object under `paths`".to_owned());
    };

    let work = Cell::new(0);
    let mut schemas = Schemas::new(&document, &work);
    schemas.workload.client = vec!["protocol = \"http\"".to_owned()];
    schemas.workload.base_path = Some(base_path(&document).unwrap_or_default());
    headers::describe_security(&document, &mut schemas.workload);

    let mut endpoints = Vec::new();
    for (path, item) in paths.iter().filter(|(path, _)| !path.starts_with("x-")) {
        match schemas.resolve(item) {
            Ok(item) if item.is_object() => {
                endpoints.extend(endpoints_of(&mut schemas.workload, path, item))
            }
            Ok(_) => schemas
                .workload
                .skip(path, "its description is not an object"),
            Err(reason) => schemas.workload.skip(path, &reason),
        }
    }

    // A request can only use the replies of operations that are imported.
    endpoints.retain(|endpoint| {
        operation(&mut Schemas::new(&document, &work), endpoint)
            .map_err(|reason| schemas.workload.skip(&endpoint.title(), &reason))
            .is_ok()
    });

    for endpoint in &endpoints {
        let related = endpoints
            .iter()
            .filter(|other| other.group == endpoint.group);
        let replies = related.map(|other| (other.name.clone(), reply_schema(&schemas, other)));
        schemas.replies = replies.collect();
        schemas.group.clone_from(&endpoint.group);

        let operation = operation(&mut schemas, endpoint)?;
        schemas.workload.add_operation(operation);
    }

    schemas.spend(0)?;
    schemas.workload.finish()
}

fn parse(text: &str) -> Result<Json, String> {
    if text.trim_start().starts_with('{') {
        return serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"));
    }

    yaml::parse(text)
}

fn endpoints_of<'a>(workload: &mut Workload, path: &'a str, item: &'a Json) -> Vec<Endpoint<'a>> {
    for method in OTHER_METHODS
        .iter()
        .filter(|method| item.get(method).is_some())
    {
        workload.skip(
            &format!("{} {path}", method.to_uppercase()),
            "the client cannot send its method",
        );
    }

    let mut endpoints = Vec::new();
    for method in METHODS {
        let Some(object) = item.get(method) else {
            continue;
        };

        let name = object["operationId"]
            .as_str()
            .map_or(format!("{method} {path}"), str::to_owned);
        let is_topic = |part: &&str| part.len() > 3 && !part.contains('{');
        let group = object["tags"][0]
            .as_str()
            .or(path.split('/').find(is_topic));
        endpoints.push(Endpoint {
            name: workload.reserve_name(&name),
            group: group.unwrap_or("other").to_lowercase(),
            objects: [item, object],
            method,
            path,
        });
    }
    endpoints
}

impl Endpoint<'_> {
    fn title(&self) -> String {
        format!("{} {}", self.method.to_uppercase(), self.path)
    }
}

/// Converts an endpoint, or returns the reason to skip it.
fn operation<'a>(schemas: &mut Schemas<'a>, endpoint: &Endpoint<'a>) -> Result<Operation, String> {
    let mut parameters: Vec<&Json> = Vec::new();
    for object in endpoint.objects {
        for parameter in object["parameters"].as_array().into_iter().flatten() {
            let parameter = schemas.resolve(parameter)?;
            parameters.retain(|known| {
                (&known["name"], &known["in"]) != (&parameter["name"], &parameter["in"])
            });
            parameters.push(parameter);
        }
    }

    let method = endpoint.method.to_uppercase();
    let mut url = path(schemas, endpoint, &parameters)?;
    let query = query(schemas, &parameters)?;
    if !query.is_empty() {
        // Some documents put a part of the query in the path, as in `/keys?list`.
        let has_query = template(endpoint).contains('?');
        url.push(if has_query { '&' } else { '?' });
        url += &query;
    }
    let body = body(schemas, endpoint, &parameters)?;

    let mut headers = headers::required(schemas, &parameters)?;
    if let Some(media_type) = body.media_type {
        headers.insert("Content-Type".to_owned(), headers::checked(media_type)?);
    }

    // This is how grpc-gateway marks a streaming method.
    let title = reply_schema(schemas, endpoint)["title"].as_str();
    let is_stream = title.is_some_and(|title| title.starts_with("Stream result of "));

    Ok(Operation {
        name: endpoint.name.clone(),
        request: format!("{method} {url} {}", body.grammar),
        headers,
        group: Some(endpoint.group.clone()),
        is_read: !is_stream && reads::is_http_read(endpoint.method, endpoint.path, &endpoint.name),
        is_stream,
        weight: None,
    })
}

fn query<'a>(schemas: &mut Schemas<'a>, parameters: &[&'a Json]) -> Result<String, String> {
    let mut query = String::new();
    for parameter in parameters.iter().filter(|it| it["in"] == "query") {
        let name = parameter["name"].as_str().unwrap_or_default();
        let value = schemas.value_of(parameter, name, Place::Url)?;
        let pair = format!("{}={value}&", percent_encoded(name));

        query += &if parameter["required"] == true {
            pair
        } else {
            format!("{{({pair})?}}")
        };
    }
    Ok(query)
}

struct Body<'a> {
    grammar: String,
    /// The `Content-Type`, unless the client infers it.
    media_type: Option<&'a str>,
}

fn body<'a>(
    schemas: &mut Schemas<'a>,
    endpoint: &Endpoint<'a>,
    parameters: &[&'a Json],
) -> Result<Body<'a>, String> {
    if parameters.iter().any(|it| it["in"] == "formData") {
        return Err("its body is a form".to_owned());
    }
    if let Some(parameter) = parameters.iter().find(|it| it["in"] == "body") {
        let listed = endpoint.objects[1]
            .get("consumes")
            .unwrap_or(&schemas.document["consumes"]);
        let mut kinds = listed
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Json::as_str);
        return json_body(
            schemas,
            kinds.find(|kind| is_json(kind)).unwrap_or(JSON),
            parameter,
        );
    }

    let content = &schemas.resolve(&endpoint.objects[1]["requestBody"])?["content"];
    if let Some((kind, media)) = json_content(content) {
        return json_body(schemas, kind, media);
    }
    let Some(content) = content.as_object() else {
        let needs_type = parameters.iter().any(|it| it["name"] == "Content-Type");
        return Ok(Body {
            grammar: String::new(),
            media_type: needs_type.then_some(JSON),
        });
    };

    let is_text = |kind: &&String| kind.starts_with("text/") || kind.ends_with("/octet-stream");
    let kind = content
        .keys()
        .find(is_text)
        .ok_or("its body is neither JSON nor text")?;
    Ok(Body {
        grammar: "{word}".to_owned(),
        media_type: Some(kind),
    })
}

/// `owner` has the body's schema and examples.
fn json_body<'a>(
    schemas: &mut Schemas<'a>,
    kind: &'a str,
    owner: &'a Json,
) -> Result<Body<'a>, String> {
    let kind = if kind.contains('*') { JSON } else { kind };
    let schema = schemas.resolve(&owner["schema"])?;

    // The client recognises JSON by its opening bracket.
    let has_bracket = matches!(type_of(schema), "object" | "array") && !is_nullable(schema);
    Ok(Body {
        grammar: schemas.value_of(owner, "body", Place::Json)?,
        media_type: (kind != JSON || !has_bracket).then_some(kind),
    })
}

/// Returns the path of the base URL, if a document, a path or an operation has one.
fn base_path(owner: &Json) -> Option<String> {
    let server = &owner["servers"][0];
    let url = owner["basePath"].as_str().or(server["url"].as_str())?;

    // Every second part is the name of a variable.
    let mut expanded = String::new();
    for (index, part) in url.split(['{', '}']).enumerate().take(MAX_URL_PARTS) {
        let default = server["variables"][part]["default"].as_str();
        expanded += default.filter(|_| index % 2 == 1).unwrap_or(part);
    }

    let path = match expanded.split_once("//") {
        Some((_, address)) => address.find('/').map_or("", |start| &address[start..]),
        None if expanded.starts_with('/') => &expanded,
        None => "",
    };
    Some(encoded(path.trim_end_matches('/')))
}

/// Percent-encodes a part of a URL, except for the characters that give it its structure.
fn encoded(url: &str) -> String {
    let mut encoded = String::new();
    for c in url.chars() {
        if "/?=&".contains(c) {
            encoded.push(c);
        } else {
            encoded += &percent_encoded(&c.to_string());
        }
    }
    encoded
}

/// Returns an endpoint's path without its fragment, which only keeps two operations apart.
fn template<'a>(endpoint: &Endpoint<'a>) -> &'a str {
    let parts = endpoint.path.split_once('#');
    parts.map_or(endpoint.path, |(template, _)| template)
}

/// Converts a path such as `/users/{id}`, and prefixes the path of its base URL.
fn path<'a>(
    schemas: &mut Schemas<'a>,
    endpoint: &Endpoint<'a>,
    parameters: &[&'a Json],
) -> Result<String, String> {
    let template = template(endpoint);
    if !template.starts_with('/') {
        return Err("its path does not start with a slash".to_owned());
    }

    let own_base = endpoint.objects.into_iter().rev().find_map(base_path);
    let mut path = own_base.unwrap_or_else(|| "{var.base_path}".to_owned());
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after
            .split_once('}')
            .ok_or("its path has an unmatched brace")?;
        let parameter = parameters
            .iter()
            .find(|it| it["in"] == "path" && it["name"] == name);
        let parameter = parameter.copied().unwrap_or(&Json::Null);

        path += &encoded(before);
        path += &schemas.value_of(parameter, name, Place::Url)?;
        rest = after;
    }
    Ok(path + &encoded(rest))
}

fn is_json(media_type: &str) -> bool {
    media_type.contains("json") || media_type == "*/*"
}

/// Returns the first JSON media type with its description.
fn json_content(content: &Json) -> Option<(&String, &Json)> {
    content.as_object()?.iter().find(|(kind, _)| is_json(kind))
}

fn reply_schema<'a>(schemas: &Schemas<'a>, endpoint: &Endpoint<'a>) -> &'a Json {
    let mut responses = endpoint.objects[1]["responses"]
        .as_object()
        .into_iter()
        .flatten();
    let success = responses.find(|(status, _)| status.starts_with('2'));

    let Some(Ok(response)) = success.map(|(_, response)| schemas.resolve(response)) else {
        return &Json::Null;
    };
    &json_content(&response["content"]).map_or(response, |(_, media)| media)["schema"]
}
