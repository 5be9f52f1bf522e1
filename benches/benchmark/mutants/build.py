"""Builds a target with all mutants of one library, without modifying the project.

Cargo builds the project as usual, but `rustc-wrapper` gives rustc a rewritten copy of the library.
This works for a library from any source, and reuses the builds of all crates that do not depend on
the library.
"""

import fcntl
import hashlib
import json
import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ..project import Error, run
from ..versions import write
from .cargo import Crate, Project
from .rewrite import Mutant, rewrite

WRAPPER = Path(__file__).with_name("rustc-wrapper")

# Cargo is unaware that the wrapper changes the library, but it keeps a separate build per profile.
# This unusual setting keeps the mutated library out of ordinary builds.
UNUSUAL_SETTING = "codegen-units=251"

CARGO_ERROR = 101

# Only these mutants can change types or borrows.
RISKY_OPERATORS = {"boundary", "drop_one", "skip_assign", "skip_call"}


def build(
    project: Project, crate: Crate, files: list[str], binary: Path
) -> tuple[list[Mutant], set[int]]:
    """Creates the binary. Returns all mutants, and the numbers of those that do not compile."""
    left_out = set()
    while True:
        mutants, sources = rewrite(crate, files, left_out)
        with copy_of(sources, project.target_directory / "mutants" / crate.name) as copy:
            errors = compile_target(project, crate, below(copy, crate.root), binary)
        if errors is None:
            return mutants, left_out

        risky = [mutant for mutant in mutants if mutant.operator in RISKY_OPERATORS]
        remaining = [mutant for mutant in risky if mutant.number not in left_out]
        suspects = set()
        for error in errors:
            suspects |= suspects_of(error, remaining, below(copy, crate.directory))

        if not suspects:
            texts = "".join(error["rendered"] for error in errors)
            raise Error(f"could not build {project.target} with mutants of {crate.name}\n{texts}")

        left_out |= suspects
        print(f"note: building again without {len(left_out)} mutants", file=sys.stderr)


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
    with suppress(PermissionError):
        for entry in directory.iterdir():
            if not below(copy, entry).exists():
                below(copy, entry).symlink_to(entry)


def compile_target(project: Project, crate: Crate, root: Path, binary: Path) -> list[dict] | None:
    """Runs cargo with another root file for the library. Returns the errors if the build fails."""
    command = ["cargo", "build", "--release", f"--bin={project.target}", *project.options]
    command += [f"--config=profile.release.package.{crate.name}.{UNUSUAL_SETTING}"]
    command += ["--message-format=json"]

    variables = {"RUSTC_WRAPPER": WRAPPER, "MUTANTS_ORIGINAL": crate.root, "MUTANTS_COPY": root}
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


def suspects_of(error: dict, mutants: list[Mutant], directory: Path) -> set[int]:
    """Returns the mutants on a compiler error's lines or, failing that, in its functions."""
    in_lines, in_functions = set(), set()
    for span in error["spans"]:
        # Attribute an error inside a macro to the call site.
        while span["expansion"]:
            span = span["expansion"]["span"]

        for mutant in mutants:
            if Path(span["file_name"]) != directory / mutant.file:
                continue
            if mutant.line <= span["line_end"] and span["line_start"] <= mutant.last_line:
                in_lines.add(mutant.number)
            if mutant.function_line <= span["line_start"] <= mutant.function_last_line:
                in_functions.add(mutant.number)

    return in_lines or in_functions
