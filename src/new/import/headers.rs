//! The headers that an OpenAPI document asks for: credentials, and required parameters.

use std::collections::BTreeMap;

use serde_json::Value as Json;
use toml_edit::Key;

use super::schemas::Schemas;
use super::values::{percent_encoded, simplest};
use super::workload::Workload;

/// The parameters that OpenAPI says to ignore, and those that the client computes.
const IGNORED: [&str; 5] = [
    "accept",
    "authorization",
    "content-type",
    "content-length",
    "host",
];

fn security_schemes(document: &Json) -> impl Iterator<Item = (&String, &Json)> {
    let tables = [
        &document["components"]["securitySchemes"],
        &document["securityDefinitions"],
    ];
    tables.into_iter().filter_map(Json::as_object).flatten()
}

/// Tells the user how to send the credentials of each security scheme.
pub(super) fn describe_security(document: &Json, workload: &mut Workload) {
    for (title, scheme) in security_schemes(document) {
        let field = |key| percent_encoded(scheme[key].as_str().unwrap_or_default());
        let name = field("name");
        let start = format!("The security scheme `{}` needs", percent_encoded(title));

        let is_basic = field("type") == "basic" || field("scheme").eq_ignore_ascii_case("basic");
        let header = match (field("type").as_str(), field("in").as_str()) {
            ("mutualTLS", _) => Err("TLS, which the client does not support".to_owned()),
            ("apiKey", "query") => Err(format!("the query parameter `{name}` in each request")),
            ("apiKey", "cookie") => Ok(("Cookie", format!("{name}=..."))),
            ("apiKey", _) => Ok((name.as_str(), "...".to_owned())),
            _ if is_basic => Ok(("Authorization", "Basic ...".to_owned())),
            _ => Ok(("Authorization", "Bearer ...".to_owned())),
        };

        match header {
            Ok((name, value)) => {
                let entry = format!("headers.{} = \"{value}\"", Key::new(name));
                workload
                    .client
                    .push(format!("# {start} this header:\n# {entry}"));
                workload.notes.push(format!("{start} `client.{entry}`."));
            }
            Err(need) => {
                workload.client.push(format!("# {start} {need}."));
                workload.notes.push(format!("{start} {need}."));
            }
        }
    }
}

/// Returns a value for each required header or cookie, except for credentials.
pub(super) fn required<'a>(
    schemas: &Schemas<'a>,
    parameters: &[&'a Json],
) -> Result<BTreeMap<String, String>, String> {
    let mut headers = BTreeMap::new();
    let mut cookies = Vec::new();

    for parameter in parameters.iter().filter(|it| it["required"] == true) {
        let name = percent_encoded(parameter["name"].as_str().unwrap_or_default());
        let credentials =
            security_schemes(schemas.document).filter_map(|(_, it)| it["name"].as_str());
        if credentials
            .chain(IGNORED)
            .any(|known| known.eq_ignore_ascii_case(&name))
        {
            continue;
        }

        if parameter["in"] == "header" {
            headers.insert(name, value(schemas, parameter)?);
        } else if parameter["in"] == "cookie" {
            cookies.push(format!("{name}={}", value(schemas, parameter)?));
        }
    }

    if !cookies.is_empty() {
        headers.insert("Cookie".to_owned(), cookies.join("; "));
    }
    Ok(headers)
}

fn value<'a>(schemas: &Schemas<'a>, parameter: &'a Json) -> Result<String, String> {
    let schema = schemas.resolve(parameter.get("schema").unwrap_or(parameter))?;
    let mut candidates = vec![&schema["const"], &schema["default"], &schema["enum"][0]];
    candidates.extend(schemas.examples(parameter));
    candidates.extend(schemas.examples(schema));

    match candidates.into_iter().find(|value| !value.is_null()) {
        Some(Json::String(text)) => checked(text),
        Some(other) => checked(&other.to_string()),
        None => Ok(simplest(schema).to_owned()),
    }
}

/// Fails if a text from the document could end its header or become a placeholder.
pub(super) fn checked(text: &str) -> Result<String, String> {
    if text.contains(|c: char| c.is_control() || c == '{') {
        return Err("one of its headers has a brace or a control character".to_owned());
    }
    Ok(text.to_owned())
}
