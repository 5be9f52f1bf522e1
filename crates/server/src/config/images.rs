//! The container images that a cluster file names.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use modelfuzz_core::node::{MAX_NODES, NodeId};
use modelfuzz_image::Image;

use super::ClusterFile;
use crate::process::launch::Stage;

impl ClusterFile {
    /// Lists each key that names an image, with its value.
    fn image_keys(&self) -> Vec<(String, String)> {
        let mut keys = Vec::new();
        for (key, value) in [
            ("image", &self.server.image),
            ("upgrade_image", &self.server.upgrade_image),
        ] {
            keys.extend(value.clone().map(|value| (key.to_owned(), value)));
        }
        for (node, value) in &self.server.node_images {
            keys.push((format!("node_images.{node}"), value.clone()));
        }
        keys
    }

    /// Unpacks the images that are not in the cache yet.
    pub(super) fn open_images(&mut self) -> Result<(), String> {
        for (key, value) in self.image_keys() {
            let invalid = |error| self.source.error(&format!("server.{key}"), error);
            ClusterFile::check_placeholders(&value, MAX_NODES).map_err(invalid)?;

            let path = self.host_path(&value, NodeId(0));
            let image = open(&path).map_err(invalid)?;
            self.images.insert(value, Rc::new(image));
        }
        Ok(())
    }

    /// Returns the image of a node's program, or `None` if it is one of the host's programs.
    pub(crate) fn image(&self, node: NodeId, stage: Stage) -> Option<&Image> {
        let own = self.server.node_images.get(&node.to_string());
        let first = own.or(self.server.image.as_ref());

        let value = match stage {
            Stage::Setup | Stage::Normal => first,
            Stage::Upgraded => self.server.upgrade_image.as_ref().or(first),
            Stage::Client => None,
        };
        Some(&self.images[value?])
    }

    /// Returns the name and the digest of each image, as a stored failure records them.
    pub(crate) fn image_digests(&self) -> Vec<(String, String)> {
        let mut digests = Vec::new();
        for (key, value) in self.image_keys() {
            if let Some(digest) = &self.images[&value].digest {
                let name = match key.strip_prefix("node_images.") {
                    Some(node) => format!("image on {node}"),
                    None => key.replace('_', " "),
                };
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
/// Returns a message for the user if the image is missing, damaged or hostile.
pub fn open(path: &Path) -> Result<Image, String> {
    Image::open(path, cache)
        .map_err(|error| format!("could not open the image {}: {error}", path.display()))
}

#[expect(
    clippy::disallowed_methods,
    reason = "servers cannot see where their image is unpacked"
)]
fn cache() -> Result<PathBuf, String> {
    let absolute = |name| {
        let path = PathBuf::from(std::env::var_os(name)?);
        path.is_absolute().then_some(path)
    };

    let base = absolute("XDG_CACHE_HOME").or_else(|| Some(absolute("HOME")?.join(".cache")));
    base.map(|base| base.join("modelfuzz/images"))
        .ok_or_else(|| "there is no cache directory\nhelp: set XDG_CACHE_HOME".to_owned())
}
