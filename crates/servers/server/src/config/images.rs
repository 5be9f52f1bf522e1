//! The container images that a cluster file names.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_image::{Image, ImageError};

use super::{ClusterFile, Role};
use crate::process::launch::Stage;

impl ClusterFile {
    /// Returns the value of each key that names an image.
    fn image_keys(&self) -> BTreeMap<String, String> {
        let mut keys = BTreeMap::new();
        for role in self.all_roles() {
            for (key, value) in [
                ("image", &role.server.image),
                ("upgrade_image", &role.server.upgrade_image),
            ] {
                keys.extend(value.clone().map(|value| (self.key_of(&role, key), value)));
            }
        }
        keys
    }

    /// Unpacks the images that are not in the cache yet.
    pub(super) fn open_images(&mut self) -> Result<(), String> {
        for (key, value) in self.image_keys() {
            if self.images.contains_key(&value) {
                continue;
            }

            let invalid = |error| self.source.error(&key, error);
            self.check_placeholders(&value, NodeId(0), MAX_NODES)
                .map_err(invalid)?;

            let path = self.host_path(&value, NodeId(0));
            let image = open(&path).map_err(|error| invalid(error.to_string()))?;
            self.images.insert(value, Rc::new(image));
        }
        Ok(())
    }

    /// Returns the image of a role's program, or `None` if it is one of the host's programs.
    pub(crate) fn image(&self, role: &Role, stage: Stage) -> Option<&Image> {
        let value = match &role.server.upgrade_image {
            Some(value) if stage == Stage::Upgraded => value,
            _ => role.server.image.as_ref()?,
        };
        Some(&self.images[value])
    }

    /// Returns the name and the digest of each image, as a stored failure records them.
    pub(crate) fn image_digests(&self) -> Vec<(String, String)> {
        let mut digests = Vec::new();
        for (key, value) in self.image_keys() {
            let (table, key) = key.rsplit_once('.').expect("the key is in a table");
            let mut name = key.replace('_', " ");
            if let Some(role) = table.strip_prefix("roles.") {
                name += &format!(" for {role}");
            }

            if let Some(digest) = &self.images[&value].digest {
                digests.push((name, digest.clone()));
            }
        }
        digests
    }
}

/// Opens an image, and unpacks it into the user's cache if necessary.
///
/// # Errors
///
/// Fails if the image is missing, damaged or hostile.
pub fn open(path: &Path) -> Result<Image, ImageError> {
    Image::open(path, cache().as_deref())
}

#[expect(
    clippy::disallowed_methods,
    reason = "servers cannot see where their image is unpacked"
)]
fn cache() -> Option<PathBuf> {
    let absolute = |name| {
        let path = PathBuf::from(std::env::var_os(name)?);
        path.is_absolute().then_some(path)
    };

    let base = absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")));
    base.map(|base| base.join("modelfuzz/images"))
}
