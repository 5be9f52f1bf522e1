"""Runs benches/rewriter, which inserts all mutants into the source files."""

import tempfile
from dataclasses import dataclass
from pathlib import Path

from ..cargo import Crate
from ..project import ROOT, Error, run

RUNTIME = ROOT / "benches/rewriter/src/runtime.rs"

# The rewritten code expects the runtime under this name.
MODULE = "modelfuzz_mutants"

# Files and directories with these names usually do not belong to the library.
OTHER_CODE = {"bin", "main.rs", "test.rs", "tests.rs", "tests"}


@dataclass
class Mutant:
    """A row of the rewriter's output. Lines count from 1 and columns from 0."""

    number: int
    file: str
    function: str
    operator: str
    line: int
    column: int
    last_line: int
    end_column: int
    function_line: int
    function_last_line: int


def default_files(directory: Path) -> list[str]:
    files = sorted(path.relative_to(directory) for path in directory.rglob("*.rs"))
    return [str(file) for file in files if not OTHER_CODE & set(file.parts)]


def rewrite(
    crate: Crate, files: list[str], left_out: set[int]
) -> tuple[list[Mutant], dict[Path, bytes]]:
    """Returns all mutants and the rewritten sources, without modifying the crate."""
    for file in files:
        # Other paths could lead the rewriter out of its temporary directory.
        if Path(file).is_absolute() or ".." in Path(file).parts:
            raise Error(f"invalid file '{file}': expected a relative path below {crate.directory}")
    if len(set(map(Path, files))) < len(files):
        raise Error(f"a file occurs twice in: {' '.join(files)}")

    with tempfile.TemporaryDirectory() as output:
        command = ["cargo", "run", "--quiet", "--locked", "--package=modelfuzz-rewriter", "--"]
        rows = run([*command, crate.directory, output, ",".join(map(str, left_out)), *files])
        sources = {crate.directory / file: Path(output, file).read_bytes() for file in files}

    mutants = []
    for row in rows.splitlines():
        number, file, function, operator, *places = row.split("\t")
        mutants.append(Mutant(int(number), file, function, operator, *map(int, places)))
    if not mutants:
        raise Error(f"the files of {crate.name} have no mutants: use --crate or --files")

    root = sources.get(crate.root, crate.root.read_bytes())
    sources[crate.root] = root + f"\nmod {MODULE};\n".encode()
    sources[crate.directory / f"{MODULE}.rs"] = RUNTIME.read_bytes()
    return mutants, sources
