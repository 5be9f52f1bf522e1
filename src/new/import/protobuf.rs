//! Imports gRPC services. Each message type becomes a rule, and each method an operation.

use std::path::Path;

use modelfuzz_grpc::Services;
use modelfuzz_grpc::reflect::{FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};

use super::reads;
use super::workload::{
    Imported, Operation, Workload, identifier, is_id, is_same_name, quoted, snake_case,
};

/// How often a message's fields are present, in per cent. The first fields are usually necessary,
/// and the last percentage applies to all further fields.
const PRESENCE: [u32; 5] = [95, 80, 60, 30, 15];

/// How often a Boolean is true at most.
const FLAG_PRESENCE: u32 = 25;

/// The depth to which replies are searched for values that a request can use.
const REPLY_DEPTH: usize = 2;

/// The packages of libraries that a Go server links, but rarely serves.
const LIBRARIES: [&str; 5] = ["grpc.", "google.", "opentelemetry.", "envoy.", "xds."];

struct Importer {
    workload: Workload,
    /// The methods of the current service, with the names of their operations.
    methods: Vec<(String, MethodDescriptor)>,
    /// The messages that have rules, with the names of the rules.
    messages: Vec<(MessageDescriptor, String)>,
}

pub(super) fn import(
    services: &Services,
    path: &Path,
    is_executable: bool,
) -> Result<Imported, String> {
    let mut workload = Workload::default();
    let path = path.display().to_string();
    let path = if path.starts_with('/') {
        path
    } else {
        format!("{{here}}/{path}")
    };
    workload.client = vec![
        "protocol = \"grpc\"".to_owned(),
        format!("descriptors = {}", quoted(&path)),
    ];

    workload.add_type("string", &[r#""a""#, r#""a""#, r#""b""#]);
    workload.add_type(
        "bytes",
        &[r#""a""#, r#""a""#, r#""b""#, r#""c""#, r#""\0""#],
    );
    workload.add_type("signed", &["1", "1", "1", "2", "2", "3", "5", "600", "-1"]);
    workload.add_type("unsigned", &["1", "1", "1", "2", "2", "3", "5", "600"]);
    workload.add_type("float", &["1", "0.5", "-1", "1e9"]);
    for (file, reason) in &services.skipped {
        workload.skip(
            &format!("the services in {file}"),
            &format!("of an invalid descriptor: {reason}"),
        );
    }

    let (libraries, all): (Vec<_>, Vec<_>) = services.methods().partition(|method| {
        is_executable
            && LIBRARIES
                .iter()
                .any(|start| method.full_name().starts_with(start))
    });
    for method in libraries {
        workload.skip(method.full_name(), "it belongs to a library");
    }

    let mut importer = Importer {
        workload,
        methods: Vec::new(),
        messages: Vec::new(),
    };
    for methods in all.chunk_by(|one, other| one.parent_service() == other.parent_service()) {
        importer.add_service(services, methods, &all);
    }
    importer.workload.finish()
}

impl Importer {
    fn add_service(
        &mut self,
        services: &Services,
        methods: &[MethodDescriptor],
        all: &[MethodDescriptor],
    ) {
        let service = methods[0].parent_service();

        self.methods.clear();
        for method in methods {
            let is_ambiguous = all
                .iter()
                .filter(|other| other.name() == method.name())
                .count()
                > 1;
            let prefix = if is_ambiguous { service.name() } else { "" };
            let name = self
                .workload
                .reserve_name(&format!("{prefix}_{}", method.name()));
            self.methods.push((name, method.clone()));
        }

        for (name, method) in self.methods.clone() {
            let mut path = format!("{}/{}", service.name(), method.name());
            if services.method(&path).is_err() {
                path = format!("{}/{}", service.full_name(), method.name());
            }

            let operation = Operation {
                request: format!("{path} {}", self.message(&method.input())),
                group: Some(snake_case(service.name())),
                is_read: reads::is_grpc_read(method.name()) && !method.is_server_streaming(),
                is_stream: method.is_server_streaming(),
                name,
                ..Operation::default()
            };
            self.workload.add_operation(operation);
        }
    }

    /// Returns the placeholder for a message's fields.
    fn message(&mut self, message: &MessageDescriptor) -> String {
        if message.fields().len() == 0 {
            return String::new();
        }
        if let Some((_, name)) = self.messages.iter().find(|(known, _)| known == message) {
            return format!("{{{name}}}");
        }

        // The rules of fields have lower-case names, and other packages may use the same name.
        let mut name = identifier(message.name());
        while self.messages.iter().any(|(_, known)| *known == name)
            || !name.contains(char::is_uppercase)
        {
            name.push('M');
        }
        self.messages.push((message.clone(), name.clone()));

        let mut text = String::new();
        let mut fields = Vec::from_iter(message.fields());
        fields.sort_by_key(FieldDescriptor::number);
        for (position, field) in fields.iter().enumerate() {
            let mut percent = PRESENCE[position.min(PRESENCE.len() - 1)];

            let alternatives = match field.containing_oneof() {
                Some(oneof) if oneof.fields().next().as_ref() != Some(field) => continue,
                Some(oneof) if oneof.fields().len() > 1 => {
                    percent = PRESENCE[0];
                    Vec::from_iter(oneof.fields().map(|variant| self.field(&variant)))
                }
                _ => vec![self.field(field)],
            };
            if field.kind() == Kind::Bool && alternatives.len() == 1 {
                percent = percent.min(FLAG_PRESENCE);
            }
            text += &format!("{{({})?{percent}}}", alternatives.join("|"));
        }
        self.workload.add_rule(&name, &[text])
    }

    fn field(&mut self, field: &FieldDescriptor) -> String {
        let name = field.name();
        let text = match field.kind() {
            Kind::Message(message) => format!("{name} {{ {} }} ", self.message(&message)),
            Kind::Bool => format!("{name}: true "),
            Kind::Enum(variants) => {
                let names = Vec::from_iter(variants.values().map(|value| value.name().to_owned()));
                format!("{name}: {{({})}} ", names.join("|"))
            }
            kind => format!("{name}: {} ", self.scalar(name, &kind)),
        };

        if field.is_list() {
            format!("{{({text})+}}")
        } else {
            text
        }
    }

    /// Returns the placeholder for a field's values. They come from its type and, if the service's
    /// replies have such a field, from there.
    fn scalar(&mut self, name: &str, kind: &Kind) -> String {
        let kind_name = type_name(kind);
        let rule = format!("{}_{kind_name}", identifier(&snake_case(name)));
        if !self.workload.has_rule(&rule) {
            self.workload.add_rule(&rule, &[format!("{{{kind_name}}}")]);
        }

        let mut sources = Vec::new();
        for (operation, method) in &self.methods {
            let paths = paths_to(&method.output(), name, kind, REPLY_DEPTH).into_iter();
            sources.extend(paths.map(|path| (operation.clone(), path)));
        }
        if sources.is_empty() {
            return format!("{{{rule}}}");
        }

        let service = identifier(&snake_case(self.methods[0].1.parent_service().name()));
        let earlier = format!("{service}_{rule}_earlier");
        let is_text = matches!(kind, Kind::String | Kind::Bytes);
        self.workload
            .add_value_rule(&earlier, &sources, if is_text { "a" } else { "1" });

        let earlier = format!("{{{earlier}{}}}", if is_text { "|json" } else { "" });
        let own = format!("{{{rule}}}");
        let likely = if is_id(name) { &earlier } else { &own };
        self.workload
            .add_rule(&format!("{service}_{rule}"), &[&own, likely, &earlier])
    }
}

fn type_name(kind: &Kind) -> &'static str {
    match kind {
        Kind::String => "string",
        Kind::Bytes => "bytes",
        Kind::Double | Kind::Float => "float",
        Kind::Uint32 | Kind::Uint64 | Kind::Fixed32 | Kind::Fixed64 => "unsigned",
        _ => "signed",
    }
}

/// Lists the jq paths to the fields in a message that have this name and type.
fn paths_to(message: &MessageDescriptor, name: &str, kind: &Kind, depth: usize) -> Vec<String> {
    let mut paths = Vec::new();
    for field in message.fields() {
        let step = format!(
            ".{}{}",
            field.name(),
            if field.is_list() { "[]" } else { "" }
        );
        match field.kind() {
            Kind::Message(inner) if depth > 1 => {
                let rest = paths_to(&inner, name, kind, depth - 1);
                paths.extend(rest.iter().map(|rest| format!("{step}{rest}")));
            }
            own if own == *kind && is_same_name(field.name(), name) => paths.push(step),
            _ => {}
        }
    }
    paths
}
