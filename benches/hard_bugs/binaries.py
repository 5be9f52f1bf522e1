"""Builds the fuzz binaries of the benchmark, from the working tree or from a commit."""

from __future__ import annotations

import hashlib
import os
import shutil
import sys
from pathlib import Path

from compare.records import working_commit
from compare.target import PROJECT, output_of

from .table import Bug, Source

OUTPUT = PROJECT / "target/hard_bugs"

# A folder of binaries names their commit in this file.
COMMIT_FILE = "commit"


def check_out(source: Source) -> Path:
    """Returns a folder with the source code of a commit, and applies the patch to it."""
    tree = OUTPUT / "sources" / source.commit
    if not tree.exists():
        output_of(["git", "clone", "--quiet", "--shared", "--no-checkout", PROJECT, tree])

    # These commands also remove an earlier patch. They keep the build folder, which git ignores.
    output_of(["git", "checkout", "--quiet", "--force", "--detach", source.commit], tree)
    output_of(["git", "clean", "--quiet", "--force", "-d"], tree)

    if source.patch:
        output_of(["git", "apply", PROJECT / source.patch], tree)
    return tree


def folder_of(source: Source) -> Path:
    """Returns the folder for the binaries. Each version of a patch has its own folder."""
    name = source.commit or "working-tree"
    if source.patch:
        digest = hashlib.sha256((PROJECT / source.patch).read_bytes()).hexdigest()
        name += f"-{digest[:8]}"
    return OUTPUT / name


def build(bugs: list[Bug], source: Source) -> Path:
    """Builds the binaries of the bugs and returns their folder."""
    folder = folder_of(source)
    folder.mkdir(parents=True, exist_ok=True)

    for bug in {bug.binary: bug for bug in bugs}.values():
        if source.commit and (folder / bug.binary).exists():
            continue

        # The copy gets its name only when it is complete.
        part = folder / f"{bug.binary}.part"
        shutil.copy(build_binary(bug, source), part)
        part.replace(folder / bug.binary)

    name = source.commit or working_commit("benches/hard_bugs/results.*")
    (folder / COMMIT_FILE).write_text(f"{name}\n", encoding="utf-8")
    return folder


def build_binary(bug: Bug, source: Source) -> Path:
    """Builds one binary with the scripts of its own source code."""
    tree, environment = PROJECT, None
    if source.commit:
        # In a shared build folder, cargo could take the code of one commit for that of another.
        tree = check_out(source)
        environment = {**os.environ, "CARGO_TARGET_DIR": str(tree / "target")}

    if known := bug.known_bug():
        script = f"from compare.known_bugs import read; print(read([{known!r}])[0].build())"
    else:
        script = f"from compare.target import build_target; print(build_target({bug.binary!r}))"
    return Path(output_of([sys.executable, "-c", script], tree / "benches", environment))


def commit_of(folder: Path) -> str:
    """Returns the commit of a folder of binaries."""
    path = folder / COMMIT_FILE
    return path.read_text(encoding="utf-8").strip() if path.exists() else "unknown"
