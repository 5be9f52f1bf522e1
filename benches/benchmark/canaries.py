"""Builds raft-rs and its adapter with canaries. benches/canaries/README.md explains them."""

import re
from pathlib import Path

from . import bugs, changes
from .bugs import Bug
from .cargo import Crate, Project
from .project import ROOT

TARGET = "raft_rs"
DIRECTORY = ROOT / "benches/canaries"

# The line that a canary prints when it is first reached.
REACHED = re.compile(r"canary: (\w+)")

# The historical bugs only test their conditions.
SWITCHES = changes.RUST_SWITCHES | {"HAS_BUG": "false"}


def hook(file: str, after: str, replace: str, text: str) -> dict:
    return {"file": file, "after": after, "replace": replace, "with": text}


HOOKS = [
    hook("lib.rs", "mod change;", "mod change;", "mod canaries; $0"),
    hook(
        "node.rs",
        "pub(crate) fn start(",
        "let log =",
        "if id.index() == 0 && !cx.is_restarting() { crate::canaries::reset(nodes); } $0",
    ),
    hook(
        "step.rs", "pub fn step(", "let cause =", "crate::canaries::before_step(self, &input); $0"
    ),
    hook(
        "step.rs",
        "pub fn step(",
        "self.watch_timers(",
        "crate::canaries::after_step(self, self.pending_snapshot() != snapshot); $0",
    ),
    hook(
        "ready.rs",
        "pub fn handle(",
        "step = self.step(Input::Change(change));\n        }",
        "$0 crate::canaries::after_ready(self);",
    ),
]


def changed_adapter(directory: Path) -> dict[Path, str]:
    """Returns the files that add the scenarios to the adapter in a directory."""
    files = changes.apply([Bug("the canaries", TARGET, changes=HOOKS)], directory, {})
    for path in DIRECTORY.glob("*.rs"):
        files[directory / "canaries" / path.name] = path.read_text(encoding="utf-8")
    return files


def changed_crates(project: Project) -> tuple[list[Crate], dict[Path, str]]:
    """Returns the library and the adapter, and the files that add the canaries to them."""
    library, adapter = project.library("raft"), project.library("raft_rs_target")

    historical = [bug for bug in bugs.read("known") if bug.target == TARGET]
    files = changes.apply(historical, library.directory, SWITCHES)
    root = files.get(library.root) or library.root.read_text(encoding="utf-8")
    files[library.root] = root + (DIRECTORY / "runtime.rs").read_text(encoding="utf-8")

    return [library, adapter], files | changed_adapter(adapter.directory)


def build(binary: Path) -> None:
    project = Project.above(ROOT, TARGET)
    changes.build_changed_crates(project, *changed_crates(project), binary, {})
