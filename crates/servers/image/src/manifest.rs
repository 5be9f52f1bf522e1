//! Finds an image's configuration and layers (OCI Image Format Specification 1.1, "Image Layout"
//! and "Configuration"; Docker Image Specification 1.3).

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use sha2::{Digest as _, Sha256};

use crate::store::{OCI_MARKER, Store};

/// The list of images in a `docker save` archive.
const DOCKER_MANIFEST: &str = "manifest.json";

/// The annotation with an image's tag in an OCI index.
const TAG: &str = "org.opencontainers.image.ref.name";

/// The maximum nesting of OCI indexes.
const MAX_DEPTH: usize = 4;

/// How an image wants to be run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// The words that precede the command.
    pub entrypoint: Vec<String>,
    /// The default command.
    pub command: Vec<String>,
    /// The environment variables by name.
    pub environment: BTreeMap<String, String>,
    /// The absolute working directory. Only a root directory has none.
    pub working_directory: Option<String>,
    /// The directories for the server's data.
    pub volumes: Vec<String>,
}

impl Config {
    /// Rejects NUL bytes, at which the kernel would cut a path short.
    fn check(&self) -> Result<(), String> {
        let words = self.entrypoint.iter().chain(&self.command);
        let paths = self.working_directory.iter().chain(&self.volumes);
        let variables = self.environment.keys().chain(self.environment.values());

        match words
            .chain(paths)
            .chain(variables)
            .find(|it| it.contains('\0'))
        {
            Some(text) => Err(format!("the configuration has a NUL byte in {text:?}")),
            None => Ok(()),
        }
    }
}

/// A SHA-256 digest. It is safe to use as a file name.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn from_hasher(hasher: Sha256) -> Digest {
        let bytes = hasher.finalize();
        Digest(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
    }

    pub(crate) fn of(bytes: &[u8]) -> Digest {
        Digest::from_hasher(Sha256::new_with_prefix(bytes))
    }

    pub(crate) fn hex(&self) -> &str {
        &self.0
    }

    /// Fails unless this is the digest that the image promises.
    pub(crate) fn verify(&self, expected: &Digest) -> Result<(), String> {
        if self == expected {
            return Ok(());
        }
        Err(format!(
            "wrong digest: expected {expected}, found {self}\n\
             help: the image is damaged or was tampered with; save it again"
        ))
    }

    fn blob(&self) -> String {
        format!("blobs/sha256/{}", self.0)
    }
}

impl TryFrom<String> for Digest {
    type Error = String;

    fn try_from(text: String) -> Result<Digest, String> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        match text.strip_prefix("sha256:") {
            Some(hex) if hex.len() == 64 && hex.bytes().all(is_digit) => Ok(Digest(hex.to_owned())),
            _ => Err(format!(
                "invalid digest {text:?}: expected `sha256:` and 64 hexadecimal digits"
            )),
        }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", self.0)
    }
}

/// The parts of one image.
pub(crate) struct Manifest {
    /// The digest of the configuration.
    pub digest: Digest,
    pub config: Config,
    /// The file name and the uncompressed digest of each layer, from the lowest up.
    pub layers: Vec<(String, Digest)>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerImage {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Vec<String>,
}

/// An OCI index, which has `manifests`, or an OCI manifest, which has the other fields.
#[derive(Default, Deserialize)]
#[serde(default)]
struct OciDocument {
    manifests: Vec<Descriptor>,
    config: Option<Descriptor>,
    layers: Vec<Descriptor>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: Digest,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize)]
struct Platform {
    os: String,
    architecture: String,
}

impl Platform {
    fn is_supported(&self) -> bool {
        self.os == "linux" && self.architecture == "amd64"
    }
}

#[derive(Deserialize)]
struct ConfigFile {
    #[serde(flatten)]
    platform: Platform,
    config: Option<RunConfig>,
    rootfs: RootFileSystem,
}

#[derive(Deserialize)]
struct RootFileSystem {
    diff_ids: Option<Vec<Digest>>,
}

/// Tools write `null` for a missing field.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RunConfig {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
}

impl From<RunConfig> for Config {
    fn from(run: RunConfig) -> Config {
        let mut environment = BTreeMap::new();
        for variable in run.env.unwrap_or_default() {
            let (name, value) = variable.split_once('=').unwrap_or((&variable, ""));
            environment.insert(name.to_owned(), value.to_owned());
        }

        Config {
            entrypoint: run.entrypoint.unwrap_or_default(),
            command: run.cmd.unwrap_or_default(),
            environment,
            working_directory: Some(format!(
                "/{}",
                run.working_dir.unwrap_or_default().trim_start_matches('/')
            )),
            volumes: run.volumes.unwrap_or_default().into_keys().collect(),
        }
    }
}

impl Manifest {
    /// Reads the image with this tag, or else the only image.
    pub(crate) fn read(store: &Store, tag: Option<&str>) -> Result<Manifest, String> {
        // Recent versions of Docker write both formats, but only their own has complete tags.
        let (bytes, names) = if store.has(DOCKER_MANIFEST) {
            read_docker(store, tag)?
        } else if store.has(OCI_MARKER) {
            read_oci(store, tag)?
        } else {
            return Err(format!(
                "the archive has neither `{DOCKER_MANIFEST}` nor `{OCI_MARKER}`\n\
                 help: if it holds a root file system, unpack it and name the directory"
            ));
        };

        let file: ConfigFile = parse("the configuration", &bytes)?;
        if !file.platform.is_supported() {
            let Platform { os, architecture } = file.platform;
            let platform = format!("{os}/{architecture}");
            return Err(format!(
                "the image is for {platform:?}: expected \"linux/amd64\""
            ));
        }

        let digests = file.rootfs.diff_ids.unwrap_or_default();
        if digests.len() != names.len() {
            return Err(format!(
                "the manifest has {} layers, but the configuration has {}",
                names.len(),
                digests.len()
            ));
        }

        let config = Config::from(file.config.unwrap_or_default());
        config.check()?;
        Ok(Manifest {
            digest: Digest::of(&bytes),
            config,
            layers: names.into_iter().zip(digests).collect(),
        })
    }
}

/// Returns the configuration and the file names of the layers.
fn read_docker(store: &Store, tag: Option<&str>) -> Result<(Vec<u8>, Vec<String>), String> {
    let images: Vec<DockerImage> = parse(DOCKER_MANIFEST, &store.document(DOCKER_MANIFEST)?)?;
    let image = select(images, tag, |image| {
        image.repo_tags.clone().unwrap_or_default()
    })?;
    let bytes = store.document(&image.config)?;

    // The name is `DIGEST.json` or `blobs/sha256/DIGEST`.
    let name = image.config.trim_start_matches("blobs/sha256/");
    if let Ok(expected) = format!("sha256:{}", name.trim_end_matches(".json")).try_into() {
        Digest::of(&bytes).verify(&expected)?;
    }
    Ok((bytes, image.layers))
}

/// Returns the configuration and the file names of the layers.
fn read_oci(store: &Store, tag: Option<&str>) -> Result<(Vec<u8>, Vec<String>), String> {
    let index: OciDocument = parse("index.json", &store.document("index.json")?)?;
    let mut descriptor = select(for_this_platform(index.manifests), tag, |descriptor| {
        let annotations = descriptor.annotations.as_ref();
        Vec::from_iter(annotations.and_then(|annotations| annotations.get(TAG).cloned()))
    })?;

    for _ in 0..MAX_DEPTH {
        let document: OciDocument = parse("the manifest", &read_blob(store, &descriptor.digest)?)?;
        if let Some(config) = document.config {
            let layers = document.layers.iter().map(|layer| layer.digest.blob());
            return Ok((read_blob(store, &config.digest)?, layers.collect()));
        }

        let variant = for_this_platform(document.manifests).into_iter().next();
        descriptor = variant.ok_or("the image has no variant for linux/amd64")?;
    }
    Err("the indexes are nested too deeply".to_owned())
}

fn for_this_platform(mut descriptors: Vec<Descriptor>) -> Vec<Descriptor> {
    descriptors.retain(|found| found.platform.as_ref().is_none_or(Platform::is_supported));
    descriptors
}

fn read_blob(store: &Store, digest: &Digest) -> Result<Vec<u8>, String> {
    let bytes = store.document(&digest.blob())?;
    Digest::of(&bytes).verify(digest)?;
    Ok(bytes)
}

/// Returns the image with a tag, or the only image.
fn select<T>(
    mut images: Vec<T>,
    tag: Option<&str>,
    tags_of: impl Fn(&T) -> Vec<String>,
) -> Result<T, String> {
    let all_tags = Vec::from_iter(images.iter().flat_map(&tags_of));
    if let Some(tag) = tag {
        images.retain(|image| tags_of(image).iter().any(|own| own == tag));
    }

    match (images.len(), tag) {
        (1, _) => Ok(images.remove(0)),
        (0, None) => Err("there is no image for linux/amd64".to_owned()),
        (0, Some(tag)) => Err(format!("unknown tag {tag:?}: expected one of {all_tags:?}")),
        (count, _) => Err(format!(
            "there are {count} images\nhelp: select one as in `PATH:TAG`, from {all_tags:?}"
        )),
    }
}

fn parse<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T, String> {
    serde_json::from_slice(bytes).map_err(|error| format!("could not parse {name}: {error}"))
}
