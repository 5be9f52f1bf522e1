"""Writes a workspace that tests another version of a crate.

A lock file cannot contain two semver-compatible versions of a crate, so each version needs its own
workspace, derived from the project's manifests.
"""

import json
import shutil
from pathlib import Path

from .project import ROOT, read_toml


def write_workspace(name: str, adapter: dict, version: str) -> Path:
    """Writes a workspace with the binary `name`, and returns its directory."""
    directory = ROOT / "target/known_bugs" / name

    workspace, manifest = manifests(name, adapter, version)
    write(directory / "Cargo.toml", to_toml(workspace))
    write(directory / "adapter/Cargo.toml", to_toml(manifest))

    # All other crates stay at the project's locked versions.
    shutil.copy(ROOT / "Cargo.lock", directory / "Cargo.lock")
    return directory


def manifests(name: str, adapter: dict, version: str) -> tuple[dict, dict]:
    """Returns the manifests of the separate workspace and of the adapter in it."""
    project = read_toml("Cargo.toml")
    source = ROOT / adapter["directory"]
    manifest = read_toml(source / "Cargo.toml")
    manifest["lib"]["path"] = str(source / manifest["lib"].get("path", "src/lib.rs"))
    # The paths of tests are relative to the original directory, and nothing here builds them.
    manifest.pop("test", None)

    dependencies = {
        key: absolute(value) for key, value in project["workspace"]["dependencies"].items()
    }
    dependencies[adapter["package"]]["version"] = f"={version}"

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
        "bin": [{"name": name, "path": str(ROOT / adapter["fuzz_target"])}],
        "dependencies": {
            "modelfuzz": {"workspace": True, "features": ["libfuzzer"]},
            manifest["package"]["name"]: {"path": "adapter"},
        },
        "profile": {"release": project["profile"]["release"]},
    }
    return workspace, manifest


def absolute(dependency: str | dict) -> str | dict:
    """Returns a dependency of the project with an absolute path."""
    has_path = isinstance(dependency, dict) and "path" in dependency
    return {**dependency, "path": str(ROOT / dependency["path"])} if has_path else dependency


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
