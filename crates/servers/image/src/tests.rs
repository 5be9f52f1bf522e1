//! Unpacks hand-made images, most of them hostile.

use std::io::Write;
use std::os::unix::fs::{MetadataExt, symlink};

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::json;
use tar::{Builder, EntryType, Header};
use tempfile::TempDir;

use super::*;
use crate::manifest::Digest;

/// Builds an archive from lines such as `file NAME TEXT` and `symlink NAME TARGET`.
fn archive(lines: &str) -> Vec<u8> {
    let mut builder = Builder::new(Vec::new());
    for line in lines.split(';') {
        let mut words = line.split_whitespace();
        let [kind, name, text] = [(); 3].map(|()| words.next().unwrap_or(""));
        let kind = match kind {
            "file" => EntryType::Regular,
            "directory" => EntryType::Directory,
            "symlink" => EntryType::Symlink,
            "link" => EntryType::Link,
            _ => EntryType::Char,
        };
        append(&mut builder, kind, name, text.as_bytes());
    }
    builder.into_inner().unwrap()
}

fn append(builder: &mut Builder<Vec<u8>>, kind: EntryType, name: &str, text: &[u8]) {
    // The setters would reject the hostile names.
    let mut header = Header::new_ustar();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    let content = if kind.is_file() {
        text
    } else {
        header.set_link_name_literal(text).unwrap();
        &[]
    };

    header.set_entry_type(kind);
    header.set_mode(0o6577);
    header.set_mtime(1000);
    header.set_size(content.len() as u64);
    header.set_cksum();
    builder.append(&header, content).unwrap();
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn config(layers: &[Vec<u8>]) -> serde_json::Value {
    let digests = Vec::from_iter(layers.iter().map(|layer| Digest::of(layer).to_string()));
    json!({
        "os": "linux",
        "architecture": "amd64",
        "config": { "Entrypoint": null, "Cmd": ["serve"], "Env": ["A=b=c"], "Volumes": { "/data": {} } },
        "rootfs": { "diff_ids": digests },
    })
}

/// A directory with an OCI layout, a cache, and the file `outside/secret`.
struct Host(TempDir);

impl Host {
    fn new() -> Host {
        let host = Host(tempfile::tempdir().unwrap());
        fs::create_dir_all(host.path("image/blobs/sha256")).unwrap();
        fs::write(host.path("image/oci-layout"), "{}").unwrap();
        fs::create_dir(host.path("outside")).unwrap();
        fs::write(host.path("outside/secret"), "secret").unwrap();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn blob_path(&self, bytes: &[u8]) -> PathBuf {
        self.path("image/blobs/sha256")
            .join(Digest::of(bytes).hex())
    }

    fn blob(&self, bytes: impl AsRef<[u8]>) -> serde_json::Value {
        fs::write(self.blob_path(bytes.as_ref()), &bytes).unwrap();
        json!({ "digest": Digest::of(bytes.as_ref()).to_string() })
    }

    fn manifest(&self, config: &serde_json::Value, layers: &[Vec<u8>]) -> serde_json::Value {
        let layers = Vec::from_iter(layers.iter().map(|layer| self.blob(layer)));
        let manifest = json!({ "config": self.blob(config.to_string()), "layers": layers });
        self.blob(manifest.to_string())
    }

    fn write_index(&self, manifests: &[serde_json::Value]) {
        let index = json!({ "manifests": manifests });
        fs::write(self.path("image/index.json"), index.to_string()).unwrap();
    }

    /// Writes and opens an image. `OUTSIDE` stands for the absolute path of that directory.
    fn unpack(&self, layers: &[&str]) -> Result<Image, ImageError> {
        let outside = self.path("outside").display().to_string();
        let layers = layers
            .iter()
            .map(|lines| lines.replace("OUTSIDE", &outside));
        let layers = Vec::from_iter(layers.map(|lines| archive(&lines)));

        self.write_index(&[self.manifest(&config(&layers), &layers)]);
        self.open("image")
    }

    /// Opens an image, and checks that nothing outside the cache has changed.
    fn open(&self, name: &str) -> Result<Image, ImageError> {
        let result = Image::open(&self.path(name), Some(&self.path("cache")));

        assert_eq!(list(&self.path("outside")), "secret=secret");
        assert_eq!(self.path("outside/secret").metadata().unwrap().nlink(), 1);
        if result.is_err() && self.path("cache").exists() {
            assert_eq!(fs::read_dir(self.path("cache")).unwrap().count(), 0);
        }
        result
    }

    #[track_caller]
    fn assert_error(&self, name: &str, part: &str) {
        let error = self.open(name).unwrap_err().to_string();
        assert!(error.contains(part), "{error}");
    }
}

/// Describes a tree, as in `a/(b=text) c->target`.
fn list(directory: &Path) -> String {
    let mut items = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().display();
        items.push(if let Ok(target) = fs::read_link(&path) {
            format!("{name}->{}", target.display())
        } else if path.is_dir() {
            format!("{name}/({})", list(&path))
        } else {
            format!("{name}={}", fs::read_to_string(&path).unwrap())
        });
    }

    items.sort();
    items.join(" ")
}

#[test]
fn later_layers_replace_and_delete_files() {
    for (layers, expected) in [
        (["file a 1; file b 1", "file a 2; file .wh.b"], "a=2"),
        (["file d/a 1", "file d 2"], "d=2"),
        (["file d 1", "directory d; file d/a 2"], "d/(a=2)"),
        (["file d/a 1", "directory d; device d/null"], "d/(a=1)"),
        (["file a 1; link b a", "file a 2"], "a=2 b=1"),
        (["file a 1", "file b 2; file .wh.b; file .wh.c"], "a=1 b=2"),
        (
            [
                "file d/a 1; file d/e/a 1",
                "file d/e/b 2; file d/.wh..wh..opq",
            ],
            "d/(e/(b=2))",
        ),
        (
            ["directory usr; symlink lib /usr", "file lib/a 1; file /b 2"],
            "b=2 lib->/usr usr/(a=1)",
        ),
    ] {
        let host = Host::new();
        assert_eq!(list(&host.unpack(&layers).unwrap().root), expected);
    }
}

#[test]
fn files_keep_their_time_and_lose_dangerous_permissions() {
    let host = Host::new();
    let image = host.unpack(&["file a 1"]).unwrap();

    let metadata = image.root.join("a").metadata().unwrap();
    assert_eq!((metadata.mode() & 0o7777, metadata.mtime()), (0o755, 1000));
}

#[test]
fn hostile_layers_are_rejected() {
    for (lines, part) in [
        ("file ../../outside/secret x", "must not contain `..`"),
        ("file a/../../../outside/new x", "must not contain `..`"),
        ("file ../../outside/.wh.secret", "must not contain `..`"),
        ("symlink a OUTSIDE; file a/new x", "link leads to"),
        ("symlink a ../../outside; file a/secret x", "link leads to"),
        ("symlink a OUTSIDE; file a/.wh.secret", "link leads to"),
        ("symlink a OUTSIDE; file a/.wh..wh..opq", "link leads to"),
        ("symlink a OUTSIDE; link b a/secret", "link leads to"),
        ("link a OUTSIDE/secret", "is not in the image"),
        ("link a ../../outside/secret", "must not contain `..`"),
        ("link a /", "is not in the image"),
        ("file .wh...", "names no file"),
        ("file .wh..", "names no file"),
        ("file .wh.", "names no file"),
        ("symlink a a; file a/b x", "too many levels"),
    ] {
        let error = Host::new().unpack(&[lines]).unwrap_err().to_string();
        assert!(error.contains("layer 1: could not unpack"), "{error}");
        assert!(error.contains(part), "{lines}: {error}");
    }
}

#[test]
fn links_to_the_host_are_never_followed() {
    for lines in [
        "file OUTSIDE/secret x",
        "symlink a OUTSIDE/secret; file a x",
        "symlink a OUTSIDE; directory a; file a/secret x",
        "symlink a OUTSIDE; file .wh.a",
        "symlink a OUTSIDE/secret; link b a; file b x",
        "directory OUTSIDE; symlink a OUTSIDE; file a/secret x",
        "symlink d/a OUTSIDE; file d/.wh..wh..opq",
    ] {
        Host::new().unpack(&[lines]).unwrap();
    }

    let host = Host::new();
    let layer = "symlink a OUTSIDE/secret; symlink b ../../outside/secret";
    let image = host.unpack(&[layer]).unwrap();
    assert_eq!(image.host_path(Path::new("/a")), None);
    assert_eq!(image.host_path(Path::new("/b")), None);
}

#[test]
fn damaged_layers_are_rejected() {
    let layer = archive(&format!("file a {}; file b 1", "x".repeat(2000)));
    let compressed = gzip(&layer);

    for (blob, part) in [
        (&layer[..100], "the archive is damaged"),
        (&layer[..514], "the archive is truncated"),
        (&layer[..2560], "wrong digest"),
        (&archive("file a other"), "wrong digest"),
        (&compressed[..compressed.len() - 4], "damaged"),
        (&[0x28, 0xb5, 0x2f, 0xfd], "zstd"),
    ] {
        let host = Host::new();
        let config = config(std::slice::from_ref(&layer));
        host.write_index(&[host.manifest(&config, &[blob.to_vec()])]);
        host.assert_error("image", part);
    }
}

#[test]
fn huge_names_are_rejected_at_once() {
    for (repetitions, part) in [
        (3000, "a path is longer"),
        (3 << 20, "a header is too large"),
    ] {
        let mut builder = Builder::new(Vec::new());
        let name = "a/".repeat(repetitions);
        builder
            .append_pax_extensions([("path", name.as_bytes())])
            .unwrap();
        append(&mut builder, EntryType::Regular, "a", b"");

        let host = Host::new();
        let layers = [builder.into_inner().unwrap()];
        host.write_index(&[host.manifest(&config(&layers), &layers)]);
        host.assert_error("image", part);
    }
}

#[test]
fn the_last_file_needs_no_padding() {
    let host = Host::new();
    let layers = [archive("file a 12")[..514].to_vec()];

    host.write_index(&[host.manifest(&config(&layers), &layers)]);
    assert_eq!(list(&host.open("image").unwrap().root), "a=12");
}

#[test]
fn damaged_manifests_are_rejected() {
    let host = Host::new();
    let config = config(&[]);

    host.write_index(&[json!({ "digest": "sha256:../../../outside/secret" })]);
    host.assert_error("image", "invalid digest");

    host.write_index(&[host.manifest(&config, &[archive("file a")])]);
    host.assert_error("image", "has 1 layers, but the configuration has 0");

    let mut hostile = config.clone();
    hostile["config"]["WorkingDir"] = "/..\0".into();
    host.write_index(&[host.manifest(&hostile, &[])]);
    host.assert_error("image", "a NUL byte");

    host.write_index(&[host.manifest(&config, &[])]);
    let path = host.blob_path(config.to_string().as_bytes());
    fs::write(&path, "{}").unwrap();
    host.assert_error("image", "wrong digest");

    fs::remove_file(&path).unwrap();
    symlink(host.path("outside/secret"), &path).unwrap();
    host.assert_error("image", "the image has no such file");
}

#[test]
fn an_image_is_selected_by_its_tag_and_platform() {
    let host = Host::new();
    let variant = |architecture: &str| {
        let layers = [archive(&format!("file a {architecture}"))];
        let mut config = config(&layers);
        config["architecture"] = architecture.into();
        host.manifest(&config, &[gzip(&layers[0])])
    };
    let tagged = |mut descriptor: serde_json::Value, tag: &str| {
        descriptor["annotations"] = json!({ "org.opencontainers.image.ref.name": tag });
        descriptor
    };

    let variants = ["arm64", "amd64"].map(|architecture| {
        let mut descriptor = variant(architecture);
        descriptor["platform"] = json!({ "os": "linux", "architecture": architecture });
        descriptor
    });
    let both = host.blob(json!({ "manifests": variants }).to_string());
    host.write_index(&[tagged(both, "etcd:3"), tagged(variant("arm64"), "arm")]);

    host.assert_error("image", "there are 2 images");
    host.assert_error("image:other", "unknown tag \"other\"");
    host.assert_error("image:arm", "the image is for \"linux/arm64\"");
    assert_eq!(list(&host.open("image:etcd:3").unwrap().root), "a=amd64");
}

#[test]
fn both_formats_give_the_same_image() {
    let host = Host::new();
    let layer = archive("file a 1");
    let write = |layer_name: &str, length: usize| {
        let config = config(std::slice::from_ref(&layer)).to_string();
        let manifest = json!([{ "Config": "c.json", "RepoTags": null, "Layers": [layer_name] }]);

        let mut builder = Builder::new(Vec::new());
        for (kind, name, text) in [
            (EntryType::Regular, "./c.json", config.as_bytes()),
            (EntryType::Symlink, "2/layer.tar", b"../1/layer.tar"),
            (EntryType::Regular, "1/layer.tar", &layer),
            (
                EntryType::Regular,
                "manifest.json",
                manifest.to_string().as_bytes(),
            ),
        ] {
            append(&mut builder, kind, name, text);
        }

        let mut bytes = builder.into_inner().unwrap();
        bytes.truncate(length);
        fs::write(host.path("saved.tar"), bytes).unwrap();
    };

    write("2/layer.tar", 2500);
    host.assert_error("saved.tar", "not a complete tar archive");
    write("../outside/secret", usize::MAX);
    host.assert_error("saved.tar", "the image has no such file");

    write("2/layer.tar", usize::MAX);
    let saved = host.open("saved.tar").unwrap();
    assert_eq!(list(&saved.root), "a=1");
    assert_eq!(saved.config.command, ["serve"]);
    assert_eq!(saved.config.environment["A"], "b=c");
    assert_eq!(saved.config.volumes, ["/data"]);

    let layout = host.unpack(&["file a 1"]).unwrap();
    assert_eq!((layout.digest, layout.root), (saved.digest, saved.root));
}
