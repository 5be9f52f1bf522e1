//! `modelfuzz new NAME --import=API`: turns an API description into a workload.

mod headers;
mod openapi;
mod protobuf;
mod reads;
mod redis;
mod schemas;
#[cfg(test)]
mod tests;
mod values;
mod workload;

use std::fs;
use std::path::Path;

use modelfuzz_grpc::Services;
use modelfuzz_server::Draft;

pub use workload::Imported;

/// The grammar for `--import=sql`.
const SQL: &str = include_str!("sql.toml");

/// Imports the API that `source` names. `server` is the drafted server, if the user gave a command.
///
/// # Errors
///
/// Returns a message for the user if the description is unreadable, malformed or has no usable
/// operation.
pub fn import(source: &str, server: Option<&Draft>) -> Result<Imported, String> {
    let imported = match (source, server) {
        ("sql", _) => Ok(Imported::from_text(SQL)),
        ("redis", Some(server)) => redis::import(server),
        ("redis", None) => Err("the server describes its commands itself\n\
             help: add its command line, as in `-- redis-server --port {port}`"
            .to_owned()),
        _ => import_file(Path::new(source)),
    };
    imported.map_err(|error| format!("could not import {source}: {error}"))
}

fn import_file(path: &Path) -> Result<Imported, String> {
    let bytes = fs::read(path).map_err(|error| {
        format!(
            "{error}\n\
             help: expected `redis`, `sql`, or the path of an OpenAPI document, a protobuf \
             descriptor set or a Go executable"
        )
    })?;

    let extension = path.extension().and_then(|extension| extension.to_str());
    match (extension, str::from_utf8(&bytes)) {
        (Some("proto"), _) => Err("expected descriptors rather than their source\n\
             help: run `protoc --include_imports --descriptor_set_out=FILE.pb FILE.proto`"
            .to_owned()),
        // A small descriptor set can be valid UTF-8, but it always has control characters.
        (_, Ok(text)) if !text.contains(|c: char| c.is_control() && !c.is_whitespace()) => {
            openapi::import(text)
        }
        _ => protobuf::import(
            &Services::load(&bytes).map_err(|error| error.to_string())?,
            path,
            bytes.starts_with(b"\x7fELF"),
        ),
    }
}
