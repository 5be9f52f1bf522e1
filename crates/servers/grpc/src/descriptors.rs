//! Loads protobuf descriptors from a descriptor set, or from the executable of a Go server.

use std::collections::BTreeSet;

use miniz_oxide::inflate::decompress_to_vec_with_limit;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto, FileDescriptorSet};
use prost_reflect::{DescriptorPool, MethodDescriptor};

use crate::{DescriptorError, RequestError};

/// The header with which Go's protobuf generators used to compress descriptors.
const GZIP_HEADER: &[u8] = b"\x1f\x8b\x08\0\0\0\0\0\x02\xff";

/// The last field of an uncompressed descriptor.
const SYNTAX: &[u8] = b"b\x06proto3";

/// The maximum size of one file's descriptor, in bytes.
const MAX_FILE_BYTES: usize = 4 << 20;

/// The services that a server offers.
#[derive(Clone, Debug, Default)]
pub struct Services {
    pool: DescriptorPool,
    /// The files with services that could not be loaded, each with the reason.
    pub skipped: Vec<(String, String)>,
}

impl Services {
    /// Reads a `FileDescriptorSet`, or the descriptors that an executable contains.
    ///
    /// # Errors
    ///
    /// Fails if there is no service.
    pub fn load(bytes: &[u8]) -> Result<Services, DescriptorError> {
        let files = if bytes.starts_with(b"\x7fELF") {
            embedded_files(bytes)
        } else {
            let set = FileDescriptorSet::decode(bytes);
            set.map_err(DescriptorError::Malformed)?.file
        };

        let services = Services::link(files);
        if services.methods().next().is_some() {
            return Ok(services);
        }
        Err(match services.skipped.into_iter().next() {
            Some((file, reason)) => DescriptorError::Unlinked { file, reason },
            None => DescriptorError::NoService,
        })
    }

    /// Adds each file once the types that it uses are known.
    ///
    /// Embedded descriptors import each other under paths that differ from their names, and import
    /// annotations that are not embedded. Each file therefore imports all earlier files instead.
    fn link(mut files: Vec<FileDescriptorProto>) -> Services {
        // An executable may contain two versions of a library.
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert((file.name().to_owned(), file.package().to_owned())));

        let mut names = BTreeSet::new();
        for file in &mut files {
            while !names.insert(file.name().to_owned()) {
                file.name = Some(format!("./{}", file.name()));
            }
            file.extension.clear();
            file.public_dependency.clear();
            file.weak_dependency.clear();
            simplify(&mut file.message_type);
        }

        let mut services = Services::default();
        loop {
            let count = files.len();
            services.skipped.clear();

            files.retain(|file| {
                let pool = &mut services.pool;
                let added = pool.add_file_descriptor_proto(FileDescriptorProto {
                    dependency: pool.files().map(|known| known.name().to_owned()).collect(),
                    ..file.clone()
                });

                if let Err(error) = &added
                    && !file.service.is_empty()
                {
                    services
                        .skipped
                        .push((file.name().to_owned(), error.to_string()));
                }
                added.is_err()
            });

            if files.len() == count {
                return services;
            }
        }
    }

    /// Lists the methods of all services.
    pub fn methods(&self) -> impl Iterator<Item = MethodDescriptor> {
        let services = self.pool.services();
        services.flat_map(|service| Vec::from_iter(service.methods()))
    }

    /// Finds a method such as `etcdserverpb.KV/Put`. The package may be omitted.
    ///
    /// # Errors
    ///
    /// Fails if there is no such method.
    pub fn method(&self, path: &str) -> Result<MethodDescriptor, RequestError> {
        let (wanted, name) = path.split_once('/').unwrap_or((path, ""));
        let mut services = Vec::from_iter(self.pool.services());
        let all = Vec::from_iter(
            services
                .iter()
                .map(|service| service.full_name().to_owned()),
        );

        services.retain(|service| service.full_name() == wanted || service.name() == wanted);
        let [service] = &services[..] else {
            return Err(RequestError::UnknownService(path.to_owned(), all));
        };

        let found = service.methods().find(|method| method.name() == name);
        found.ok_or_else(|| {
            let names = service.methods().map(|method| method.name().to_owned());
            RequestError::UnknownMethod(path.to_owned(), names.collect())
        })
    }
}

/// Turns maps into lists of entries, which have the same encoding. prost-reflect keeps a map in a
/// hash table, and would send its entries in a different order in every process.
fn simplify(messages: &mut [DescriptorProto]) {
    for message in messages {
        message.options = None;
        message.extension.clear();
        simplify(&mut message.nested_type);
    }
}

/// Finds the descriptors that Go's generated code embeds for reflection.
fn embedded_files(bytes: &[u8]) -> Vec<FileDescriptorProto> {
    let mut files = Vec::new();

    for start in memchr::memmem::find_iter(bytes, GZIP_HEADER) {
        let compressed = &bytes[start + GZIP_HEADER.len()..];
        if let Ok(plain) = decompress_to_vec_with_limit(compressed, MAX_FILE_BYTES) {
            files.extend(FileDescriptorProto::decode(&plain[..]));
        }
    }

    // A descriptor starts with the field of its name, and then that of its package.
    for end_of_name in memchr::memmem::find_iter(bytes, b".proto\x12") {
        let end_of_name = end_of_name + ".proto".len();
        let starts_name = |length: &usize| {
            let start = end_of_name.checked_sub(length + 2);
            start.is_some_and(|start| bytes[start..start + 2] == [b'\n', *length as u8])
        };

        if let Some(length) = (0..128).find(starts_name) {
            let rest = &bytes[end_of_name - length - 2..];
            let rest = &rest[..rest.len().min(MAX_FILE_BYTES)];
            let end = memchr::memmem::find(rest, SYNTAX).map_or(0, |at| at + SYNTAX.len());
            files.extend(FileDescriptorProto::decode(&rest[..end]));
        }
    }

    files.retain(|file| file.name().ends_with(".proto"));
    files
}
