"""Builds a target with all mutants of one library."""

import sys
from pathlib import Path

from ..cargo import Crate, Project
from ..project import Error
from ..rewritten import below, compile_target, copy_of
from .rewrite import Mutant, rewrite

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
            errors = compile_target(project, [crate], copy, binary)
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
