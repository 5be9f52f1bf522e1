"""Builds a target with the changes of changes.py to a C library from Debian."""

import os
import shutil
from pathlib import Path

from . import debian
from .bugs import Bug
from .changes import FAULTY_BRANCH, VARIABLE, apply
from .project import ROOT, run

SWITCHES = {
    "BUG(": 'KNOWN_BUG("{name}", ',
    "HAS_BUG": 'is_known_bug("{name}")',
}

# This precedes each changed C file.
RUNTIME = f"""
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KNOWN_BUG(name, condition) (is_known_bug(name) && (condition) && take_faulty_branch())

static inline int is_known_bug(const char *name) {{
    const char *chosen = getenv("{VARIABLE}");
    return chosen && strcmp(chosen, name) == 0;
}}

static inline int take_faulty_branch(void) {{
    static int is_taken;
    if (!is_taken)
        fputs("{FAULTY_BRANCH}\\n", stderr);
    return is_taken = 1;
}}
"""


def build_c(target: str, adapter: dict, bugs: list[Bug], binary: Path) -> None:
    """Builds a target with the changes of these bugs to a Debian source package."""
    original = debian.source(adapter["debian_source"])
    copy = original.with_name(f"{target}_bugs")
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(original, copy, copy_function=shutil.copy)

    for path, text in apply(bugs, copy, SWITCHES).items():
        runtime = RUNTIME if path.suffix == ".c" else ""
        path.write_text(runtime + text, encoding="utf-8")

    command = ["cargo", "build", "--release", f"--target-dir={ROOT}/target"]
    command += ["--package=modelfuzz-fuzz", f"--bin={target}"]
    command += ["--no-default-features", f"--features={target}"]
    run(command, env=os.environ | {adapter["source_variable"]: str(copy)})

    # Whoever runs the usual binary must not get the changed library.
    shutil.move(ROOT / "target/release" / target, binary)
