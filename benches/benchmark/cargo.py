"""Queries cargo for a project's fuzz package and the libraries it uses."""

import json
import tomllib
from dataclasses import dataclass
from pathlib import Path

from .project import Error, read_toml, run

MANIFEST = "fuzz/Cargo.toml"

LIBRARY_KINDS = {"lib", "rlib"}


@dataclass
class Crate:
    """A library, from a registry or from a directory."""

    name: str
    # The crate root, usually src/lib.rs.
    root: Path

    @property
    def directory(self) -> Path:
        return self.root.parent


@dataclass
class Project:
    """A directory with a fuzz package, and one of its targets."""

    root: Path
    target: str
    # The cargo options that select the target's package and features.
    options: list[str]
    metadata: dict

    @staticmethod
    def above(directory: Path, target: str) -> Project:
        """Finds the project in a directory or in its nearest parent, as `modelfuzz run` does."""
        roots = [root for root in (directory, *directory.parents) if (root / MANIFEST).is_file()]
        if not roots:
            raise Error(f"there is no {MANIFEST} in {directory}: run this in a project directory")
        root = roots[0]

        manifest = tomllib.loads((root / MANIFEST).read_text(encoding="utf-8"))
        binaries = {binary.get("name"): binary for binary in manifest.get("bin", [])}
        if target not in binaries:
            raise Error(f"unknown target '{target}': expected one of {', '.join(binaries)}")

        options = [f"--manifest-path={root / MANIFEST}"]

        # Cargo must not change the project's lock file. It may create one, or complete the one in
        # which `modelfuzz new` has only copied the library's versions.
        locate = ["cargo", "locate-project", "--workspace", "--message-format=plain", *options]
        lock_file = Path(run(locate, cwd=root)).with_name("Cargo.lock")
        if manifest["package"]["name"] in locked_packages(lock_file):
            options.append("--locked")

        if features := binaries[target].get("required-features"):
            options += ["--no-default-features", f"--features={','.join(features)}"]

        host = run(["rustc", "--print=host-tuple"], cwd=root)
        command = ["cargo", "metadata", "--format-version=1", f"--filter-platform={host}"]
        try:
            metadata = json.loads(run([*command, *options], cwd=root))
        except Error as error:
            advice = (
                f"if the lock file is outdated, run `cargo update --workspace` in {root / 'fuzz'}"
            )
            raise Error(f"{error}help: {advice}") from error
        return Project(root, target, options, metadata)

    @property
    def target_directory(self) -> Path:
        return Path(self.metadata["target_directory"])

    def library(self, name: str | None) -> Crate:
        """Returns the named library, or by default the one in the project directory."""
        crates = []
        for package in self.metadata["packages"]:
            is_own = Path(package["manifest_path"]).parent == self.root
            is_wanted = package["name"] == name if name else is_own

            for target in package["targets"]:
                if is_wanted and LIBRARY_KINDS & set(target["kind"]):
                    crates.append(Crate(package["name"], Path(target["src_path"]).resolve()))

        if len(crates) != 1:
            wanted = f"with the name '{name}'" if name else f"in {self.root}"
            raise Error(
                f"the fuzz package uses {len(crates)} libraries {wanted}: "
                "use --crate to name one library of the system"
            )
        return crates[0]


def locked_packages(lock_file: Path) -> list[str]:
    if not lock_file.exists():
        return []
    return [package["name"] for package in read_toml(lock_file).get("package", [])]
