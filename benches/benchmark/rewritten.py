"""Builds a target with rewritten copies of Rust libraries, without modifying the project.

Cargo builds the project as usual, but `rustc-wrapper` gives rustc the copy. This works for a
library from any source, and reuses the builds of all crates that do not depend on the library.
"""

import fcntl
import hashlib
import json
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .cargo import Crate, Project
from .project import run
from .versions import write

WRAPPER = Path(__file__).with_name("rustc-wrapper")

# Cargo is unaware that the wrapper changes the library, but it keeps a separate build per profile.
# This unusual setting keeps the rewritten library out of ordinary builds.
UNUSUAL_SETTING = "codegen-units=251"

CARGO_ERROR = 101


def below(copy: Path, original: Path) -> Path:
    """Maps an absolute path to its location in a copy."""
    return copy / original.relative_to("/")


@contextmanager
def copy_of(sources: dict[Path, bytes], directory: Path) -> Iterator[Path]:
    """Provides a directory that looks like `/`, except that it has the rewritten sources.

    All other files are links, so the library can still include a file such as ../../README.md.
    """
    directory.mkdir(parents=True, exist_ok=True)
    copy, stamp = directory / "sources", directory / "hash"

    with open(directory / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        shutil.rmtree(copy, ignore_errors=True)

        # Cargo rebuilds when an mtime changes, so give identical sources the same mtime.
        write(stamp, hashlib.sha256(repr(sources).encode()).hexdigest())
        time = stamp.stat().st_mtime_ns

        try:
            # The links come last, so that nothing is written through a link.
            for path, text in sources.items():
                below(copy, path).parent.mkdir(parents=True, exist_ok=True)
                below(copy, path).write_bytes(text)
                os.utime(below(copy, path), ns=(time, time))

            for parent in {parent for path in sources for parent in path.parents}:
                link_other_entries(parent, copy)
            yield copy
        finally:
            shutil.rmtree(copy)


def link_other_entries(directory: Path, copy: Path) -> None:
    # A user may be allowed to enter a directory such as /home, but not to list it.
    # A rewritten file may also be in a new directory.
    with suppress(PermissionError, FileNotFoundError):
        for entry in directory.iterdir():
            if not below(copy, entry).exists():
                below(copy, entry).symlink_to(entry)


def wrapper_variables(crates: list[Crate], copy: Path) -> dict:
    """Returns the environment variables that make cargo take these libraries from a copy."""
    roots = "\n".join(str(crate.root) for crate in crates)
    return {"RUSTC_WRAPPER": WRAPPER, "REWRITTEN_ROOTS": roots, "REWRITTEN_COPY": copy}


def compile_target(
    project: Project,
    crates: list[Crate],
    copy: Path,
    binary: Path,
    more_variables: dict | None = None,
) -> list[dict] | None:
    """Runs cargo with these libraries taken from a copy. Returns the errors if the build fails."""
    command = ["cargo", "build", "--release", f"--bin={project.target}", *project.options]
    for crate in crates:
        command += [f"--config=profile.release.package.{crate.name}.{UNUSUAL_SETTING}"]
    command += ["--message-format=json"]

    variables = wrapper_variables(crates, copy) | (more_variables or {})
    output = run(command, (0, CARGO_ERROR), project.root, env=os.environ | variables)

    # Procedural macros can print other lines.
    messages = [json.loads(line) for line in output.splitlines() if line.startswith('{"reason"')]

    built = [message["executable"] for message in messages if message.get("executable")]
    if built:
        # This file must not be mistaken for the ordinary binary, which the next build restores.
        shutil.copy(built[-1], binary)
        os.remove(built[-1])
        return None

    diagnostics = [message["message"] for message in messages if "message" in message]
    return [diagnostic for diagnostic in diagnostics if diagnostic["level"] == "error"]
