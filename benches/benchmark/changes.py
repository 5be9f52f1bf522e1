"""Puts historical bugs back into a published library, all in one build.

A bug's `changes` are edits to a copy of the library's source:

    [[bugs.changes]]
    file = "raft.rs"
    after = "pub fn reset("
    replace = "self.term != term"
    with = "$0 || BUG(self.vote != INVALID_ID)"

This replaces the first occurrence of `replace` that follows `after`, which must be unique in the
file. `$0` stands for the replaced text.

`BUG(condition)` is true if the variable MODELFUZZ_BUG names this bug and the condition holds. Write
the condition so that it holds only where the faulty code acts differently. The first time that it
does, the program prints `FAULTY_BRANCH`, which the search never sees. Magma calls this a canary
(Hazimeh, Herrera and Payer, SIGMETRICS 2021, section 4.3). `HAS_BUG` only tests the variable, for
the parts of a change that are harmless on their own.

This module builds Rust libraries. c_changes.py and go_changes.py build the others.
"""

from pathlib import Path

from .bugs import Bug
from .cargo import Crate, Project
from .project import ROOT, Error
from .rewritten import compile_target, copy_of

VARIABLE = "MODELFUZZ_BUG"
FAULTY_BRANCH = "known bug: the faulty branch is taken"

RUST_SWITCHES = {
    "BUG(": 'crate::known_bug!("{name}", ',
    "HAS_BUG": 'crate::is_known_bug("{name}")',
}

RUST_RUNTIME = f"""
#[doc(hidden)]
#[macro_export]
macro_rules! known_bug {{
    ($name:literal, $condition:expr) => {{
        ($crate::is_known_bug($name) && $condition && $crate::take_faulty_branch())
    }};
}}

fn is_known_bug(name: &str) -> bool {{
    static CHOSEN: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    CHOSEN.get_or_init(|| std::env::var("{VARIABLE}").unwrap_or_default()) == name
}}

fn take_faulty_branch() -> bool {{
    static FIRST: std::sync::Once = std::sync::Once::new();
    FIRST.call_once(|| eprintln!("{FAULTY_BRANCH}"));
    true
}}
"""


def apply(bugs: list[Bug], directory: Path, switches: dict[str, str]) -> dict[Path, str]:
    """Returns the changed files. `switches` maps `BUG(` and `HAS_BUG` to code with a `{name}`."""
    edits = {}
    for bug in bugs:
        for change in bug.changes:
            path = directory / change["file"]
            start, end = locate(bug, change, path.read_text(encoding="utf-8"))

            text = change["with"]
            for word, code in switches.items():
                text = text.replace(word, code.format(name=bug.name))

            # Several bugs may insert code at one place.
            if text.endswith("$0"):
                text, end = text.removesuffix("$0"), start

            edit = (start, end, text.replace("$0", change["replace"]), bug.name)
            edits.setdefault(path, []).append(edit)

    files = {}
    for path, in_file in edits.items():
        text = path.read_text(encoding="utf-8")

        # Going backwards keeps the remaining positions valid.
        limit = len(text)
        for start, end, replacement, name in sorted(in_file, reverse=True):
            if end > limit:
                raise Error(f"a change of {name} overlaps another in {path}: shorten one of them")
            text, limit = text[:start] + replacement + text[end:], start
        files[path] = text
    return files


def locate(bug: Bug, change: dict, text: str) -> tuple[int, int]:
    """Returns the start and the end of the text that a change replaces."""
    after, old = change["after"], change["replace"]
    where = f"{change['file']}, which {bug.name} changes,"

    if text.count(after) != 1:
        raise Error(f"{where} contains `{after}` {text.count(after)} times: expected once")

    start = text.find(old, text.index(after))
    if start < 0:
        raise Error(f"{where} has no `{old}` after `{after}`: check the library's version")
    return start, start + len(old)


def build_rust(target: str, package: str, bugs: list[Bug], binary: Path) -> None:
    """Builds a target with the changes of these bugs to a crate. `file` is relative to lib.rs."""
    project = Project.above(ROOT, target)
    crate = project.library(package)

    files = apply(bugs, crate.directory, RUST_SWITCHES)
    root = files.get(crate.root) or crate.root.read_text(encoding="utf-8")
    files[crate.root] = root + RUST_RUNTIME
    build_changed_crates(project, [crate], files, binary, {})


def build_changed_crates(
    project: Project,
    crates: list[Crate],
    files: dict[Path, str],
    binary: Path,
    variables: dict[str, str],
) -> None:
    """Builds the project's target with these files in its crates, and these environment variables."""
    names = "+".join(crate.name for crate in crates)
    sources = {path: text.encode() for path, text in files.items()}
    with copy_of(sources, project.target_directory / "known_bugs" / names) as copy:
        errors = compile_target(project, crates, copy, binary, variables)

    if errors is not None:
        texts = "".join(error["rendered"] for error in errors)
        raise Error(f"could not build {project.target} with the changes to {names}\n{texts}")
