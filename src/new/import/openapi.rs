//! Imports an OpenAPI document of version 2 (Swagger), 3.0 or 3.1, in JSON or YAML.
//!
//! The versions differ only in a few places that matter here, and real documents often break the
//! specification elsewhere. The importer therefore reads plain JSON values, and skips an operation
//! that it does not understand rather than reject the document.

use std::cell::Cell;
use std::collections::BTreeSet;

use serde_json::Value as Json;

use super::schemas::{Place, Schemas, percent_encoded};
use super::workload::{Imported, Operation, Workload};
use crate::new::server::yaml;

/// The methods that the built-in client can send.
const METHODS: [&str; 5] = ["get", "post", "put", "delete", "patch"];
const OTHER_METHODS: [&str; 3] = ["head", "options", "trace"];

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
    for header in credential_headers(&document) {
        let line = format!("# The API needs credentials:\n# headers.{header} = \"...\"");
        schemas.workload.client.push(line);
    }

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
        let request = request(&mut Schemas::new(&document, &work), endpoint);
        request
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

        let operation = Operation {
            name: endpoint.name.clone(),
            request: request(&mut schemas, endpoint)?,
            group: Some(endpoint.group.clone()),
            is_read: endpoint.method == "get",
            ..Operation::default()
        };
        schemas.workload.add_operation(operation);
    }

    schemas.spend(0)?;
    schemas.workload.finish()
}

/// Lists the headers that the document's security schemes use.
fn credential_headers(document: &Json) -> BTreeSet<String> {
    let tables = [
        &document["components"]["securitySchemes"],
        &document["securityDefinitions"],
    ];

    let mut headers = BTreeSet::new();
    for (_, scheme) in tables.into_iter().filter_map(Json::as_object).flatten() {
        headers.extend(match scheme["in"].as_str() {
            Some("header") => scheme["name"].as_str().map(percent_encoded),
            Some("cookie") => Some("Cookie".to_owned()),
            Some(_) => None,
            None => Some("Authorization".to_owned()),
        });
    }
    headers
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

/// Returns an endpoint's request, or the reason to skip it.
fn request<'a>(schemas: &mut Schemas<'a>, endpoint: &Endpoint<'a>) -> Result<String, String> {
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

    let (mut query, mut body) = (String::new(), String::new());
    for parameter in &parameters {
        let name = parameter["name"].as_str().unwrap_or_default();
        let is_required = parameter["required"] == true;

        match parameter["in"].as_str() {
            Some("query") => {
                let value = schemas.value(parameter_schema(parameter), name, Place::Url)?;
                let pair = format!("{}={value}&", percent_encoded(name));
                query += &if is_required {
                    pair
                } else {
                    format!("{{({pair})?}}")
                };
            }
            Some("body") => body = schemas.value(&parameter["schema"], "body", Place::Json)?,
            Some("formData") => return Err("its body is a form".to_owned()),
            Some("header" | "cookie") if is_required => {
                return Err(format!("it requires the header or cookie {name}"));
            }
            _ => {}
        }
    }

    let described = schemas.resolve(&endpoint.objects[1]["requestBody"])?;
    if let Some(content) = described["content"].as_object() {
        let is_text = |kind: &String| kind.starts_with("text/") || kind.ends_with("/octet-stream");
        body = match json_content(&described["content"]) {
            Some(schema) => schemas.value(schema, "body", Place::Json)?,
            None if content.keys().any(is_text) => "{word}".to_owned(),
            None => return Err("its body is neither JSON nor text".to_owned()),
        };
    }

    let path = path(schemas, endpoint.path, &parameters)?;
    let separator = if query.is_empty() { "" } else { "?" };
    Ok(format!(
        "{} {path}{separator}{query} {body}",
        endpoint.method.to_uppercase()
    ))
}

/// Version 2 describes a parameter's type in the parameter itself.
fn parameter_schema(parameter: &Json) -> &Json {
    parameter.get("schema").unwrap_or(parameter)
}

/// Converts a path such as `/users/{id}`, and prefixes the path of the API's base URL.
fn path<'a>(
    schemas: &mut Schemas<'a>,
    template: &str,
    parameters: &[&'a Json],
) -> Result<String, String> {
    let document = schemas.document;
    let base = document["basePath"]
        .as_str()
        .or(document["servers"][0]["url"].as_str())
        .unwrap_or_default();
    let base = match base.split_once("//") {
        Some((_, address)) => address.find('/').map_or("", |start| &address[start..]),
        None if base.starts_with('/') => base,
        None => "",
    };
    if !template.starts_with('/') {
        return Err("its path does not start with a slash".to_owned());
    }

    let encoded = |text: &str| Vec::from_iter(text.split('/').map(percent_encoded)).join("/");
    let mut path = encoded(base.trim_end_matches('/'));
    let mut rest = template;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after
            .split_once('}')
            .ok_or("its path has an unmatched brace")?;
        let parameter = parameters
            .iter()
            .find(|it| it["in"] == "path" && it["name"] == name);
        let schema = parameter.map_or(&Json::Null, |parameter| parameter_schema(parameter));

        path += &encoded(before);
        path += &schemas.value(schema, name, Place::Url)?;
        rest = after;
    }
    Ok(path + &encoded(rest))
}

fn json_content(content: &Json) -> Option<&Json> {
    let mut kinds = content.as_object()?.iter();
    let (_, media) = kinds.find(|(kind, _)| kind.contains("json") || *kind == "*/*")?;
    Some(&media["schema"])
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
    json_content(&response["content"]).unwrap_or(&response["schema"])
}
