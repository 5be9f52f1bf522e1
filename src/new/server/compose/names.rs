//! The names and addresses under which the services find each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use modelfuzz_server::is_role_name;

use super::service::Service;

/// How many levels of a mounted directory are searched for addresses.
const MAX_DEPTH: usize = 8;

/// Returns the name of a service's role, which is its own name if possible.
pub(super) fn role_name(service: &str) -> String {
    if is_role_name(service) {
        return service.to_owned();
    }
    format!(
        "service-{}",
        service.replace(|c: char| !c.is_ascii_alphanumeric(), "-")
    )
}

/// Makes the aliases from `links` resolve, and replaces fixed addresses with host names.
pub(super) fn resolve(services: &mut [Service]) {
    let links = Vec::from_iter(services.iter().flat_map(|it| it.links.clone()));
    let mut owners = BTreeMap::new();
    for service in services.iter() {
        owners.extend(
            service
                .addresses
                .iter()
                .map(|it| (it.clone(), service.name.clone())),
        );
    }
    let networks = Vec::from_iter(services.iter().map(|it| it.networks.clone()));

    for service in services {
        for (name, alias) in &links {
            if *name != service.name {
                continue;
            }
            if links
                .iter()
                .any(|(other, known)| known == alias && other != name)
            {
                service.refuse(
                    &format!("links.{alias}"),
                    "an alias must mean the same service everywhere",
                );
            }
            service.host_names.push(alias.clone());
        }

        let mut seen = BTreeSet::new();
        service.host_names.retain(|name| seen.insert(name.clone()));

        if networks
            .iter()
            .any(|other| other.is_disjoint(&service.networks))
        {
            service.ignore("networks", "every service can reach all the others");
        }
        replace_addresses(service, &owners);
    }
}

fn replace_addresses(service: &mut Service, owners: &BTreeMap<String, String>) {
    if owners.is_empty() {
        return;
    }

    let words = service
        .command
        .iter_mut()
        .chain(&mut service.entrypoint)
        .flatten();
    for text in words.chain(service.environment.values_mut()) {
        *text = with_host_names(text, owners);
    }

    if !service.addresses.is_empty() {
        service.ignore(
            "networks.ipv4_address",
            "commands and variables use the service's name instead",
        );
    }
    for (target, source) in service.mounts.clone() {
        if mentions_address(&source, owners, MAX_DEPTH) {
            service.refuse(
                &format!("volumes.{target}"),
                "a file has a fixed address; use the service's name there",
            );
        }
    }
}

/// Replaces whole addresses, so that 10.0.0.1 does not match 10.0.0.12.
fn with_host_names(text: &str, owners: &BTreeMap<String, String>) -> String {
    let is_separator = |c: char| !c.is_ascii_digit() && c != '.';

    let mut replaced = String::new();
    for part in text.split_inclusive(is_separator) {
        let address = part.trim_end_matches(is_separator);
        replaced += owners.get(address).map_or(address, String::as_str);
        replaced += &part[address.len()..];
    }
    replaced
}

fn mentions_address(path: &Path, owners: &BTreeMap<String, String>, depth: usize) -> bool {
    if path.is_file() {
        return fs::read_to_string(path).is_ok_and(|text| with_host_names(&text, owners) != text);
    }

    let mut children = path.read_dir().into_iter().flatten().flatten();
    depth > 0
        && !path.is_symlink()
        && children.any(|child| mentions_address(&child.path(), owners, depth - 1))
}
