"""Builds the versions of systems that `benches/known_bugs/bugs.toml` lists."""

from __future__ import annotations

import json
import os
import shutil
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

from .target import PROJECT, TargetError, build, build_target

TABLE = PROJECT / "benches/known_bugs/bugs.toml"
OUTPUT = PROJECT / "target/known_bugs"


@dataclass
class Bug:
    """A bug in a published version of a system. The fields are those of the table."""

    name: str
    summary: str
    reference: str
    target: str
    version: str
    # Parts of the names of the failures that are this bug.
    classes: list[str]
    options: list[str] = field(default_factory=list)
    # The crate whose version differs from that of the workspace.
    package: str | None = None
    # The environment variable that selects the version of a system that is not a crate.
    variable: str | None = None
    # The version without the bug, with its target and options if they differ.
    fixed: str | None = None
    fixed_target: str | None = None
    fixed_options: list[str] = field(default_factory=list)
    # A schedule that shows the bug, relative to the table.
    schedule: str | None = None

    def build(self) -> Path:
        """Builds the version that has the bug and returns the fuzz binary."""
        return self._build(self.target, self.version)

    def build_fixed(self) -> Path | None:
        """Builds the version without the bug, if there is one."""
        return self._build(self.fixed_target or self.target, self.fixed) if self.fixed else None

    def _build(self, target: str, version: str) -> Path:
        name = binary_name(target, version)
        if self.package:
            return build_apart(target, name, self.package, version)

        # The build of the next version replaces the binary, so keep a copy.
        binary = build_target(target, {self.variable: version} if self.variable else None)
        kept = OUTPUT / "binaries" / name
        kept.parent.mkdir(parents=True, exist_ok=True)
        kept.unlink(missing_ok=True)
        return Path(shutil.copy(binary, kept))


def binary_name(target: str, version: str) -> str:
    """Returns the name of the binary for a version of a system."""
    return f"{target}_{version}".replace(".", "_").replace("-", "_")


def read(names: list[str] | None = None) -> list[Bug]:
    """Returns the bugs with these names, or all of them."""
    bugs = {
        entry["name"]: Bug(**entry)
        for entry in tomllib.loads(TABLE.read_text(encoding="utf-8"))["bugs"]
    }
    if unknown := [name for name in names or [] if name not in bugs]:
        raise TargetError(f"no such known bug: `{unknown[0]}` (known bugs: {', '.join(bugs)})")
    return [bugs[name] for name in names or bugs]


def build_apart(target: str, name: str, package: str, version: str) -> Path:
    """Builds a target with another version of a crate.

    One lock file cannot have two compatible versions of a crate, so this function creates a
    separate workspace from the manifests of the project.
    """
    adapter = tomllib.loads(TABLE.read_text(encoding="utf-8"))["adapters"][target]
    folder = OUTPUT / name

    workspace, manifest = manifests(name, adapter, package, version)
    write(folder / "Cargo.toml", to_toml(workspace))
    write(folder / "adapter/Cargo.toml", to_toml(manifest))
    if not (folder / "Cargo.lock").exists():  # All other crates keep the versions of the project.
        shutil.copy(PROJECT / "Cargo.lock", folder / "Cargo.lock")

    flags = [*os.environ.get("RUSTFLAGS", "").split(), *adapter.get("rustflags", [])]
    environment = {"CARGO_ENCODED_RUSTFLAGS": "\x1f".join(flags)} if flags else None
    return build(name, ["--target-dir", str(PROJECT / "target")], environment, folder)


def manifests(name: str, adapter: dict, package: str, version: str) -> tuple[dict, dict]:
    """Returns the manifests of the separate workspace and of the adapter in it."""
    project = tomllib.loads((PROJECT / "Cargo.toml").read_text(encoding="utf-8"))
    source = PROJECT / adapter["folder"]
    manifest = tomllib.loads((source / "Cargo.toml").read_text(encoding="utf-8"))
    manifest["lib"]["path"] = str(source / manifest["lib"]["path"])
    # The paths of these entries are relative to the original folder, and nothing here builds them.
    manifest.pop("test", None)
    manifest.pop("bench", None)

    dependencies = {
        key: absolute(value) for key, value in project["workspace"]["dependencies"].items()
    }
    for table in (dependencies, manifest["dependencies"]):
        dependency = table.get(package)
        if isinstance(dependency, str):
            table[package] = f"={version}"
        elif dependency and "version" in dependency:
            dependency["version"] = f"={version}"

    # A version that the adapter must distinguish is also a feature of the adapter.
    features = [version] if version in manifest.get("features", {}) else []
    workspace = {
        "workspace": {
            "members": ["adapter"],
            "resolver": project["workspace"]["resolver"],
            "dependencies": dependencies,
            "package": project["workspace"]["package"],
            "lints": project["workspace"]["lints"],
        },
        "package": {
            "name": f"modelfuzz-{name}",
            "version": "0.1.0",
            "edition": "2024",
            "publish": False,
        },
        "bin": [{"name": name, "path": str(PROJECT / adapter["fuzz_target"])}],
        "dependencies": {
            "modelfuzz-libfuzzer": {"workspace": True},
            manifest["package"]["name"]: {"path": "adapter", "features": features},
        },
        "profile": {"release": project["profile"]["release"]},
    }
    return workspace, manifest


def absolute(dependency: str | dict) -> str | dict:
    """Returns a dependency of the project with an absolute path."""
    has_path = isinstance(dependency, dict) and "path" in dependency
    return {**dependency, "path": str(PROJECT / dependency["path"])} if has_path else dependency


def to_toml(manifest: dict) -> str:
    """Returns a manifest as TOML, with one line for each table."""
    return "".join(f"{key} = {toml_value(item)}\n" for key, item in manifest.items())


def toml_value(item) -> str:
    if isinstance(item, dict):
        fields = [f"{json.dumps(key)} = {toml_value(value)}" for key, value in item.items()]
        return "{" + ", ".join(fields) + "}"
    if isinstance(item, list):
        return "[" + ", ".join(map(toml_value, item)) + "]"

    # Strings, numbers and booleans look the same in JSON and in TOML.
    return json.dumps(item)


def write(path: Path, text: str) -> None:
    """Writes a file only if its text changes, because cargo rebuilds after each write."""
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
