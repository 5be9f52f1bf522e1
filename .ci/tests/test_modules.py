"""Checks that the engine's top-level modules depend on each other in one direction."""

import re
from graphlib import TopologicalSorter
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "crates/fuzzer/engine/src"


def used_modules(file):
    """Returns the names after `crate::`, or after a `super::` that leads there."""
    depth = len(file.relative_to(SOURCE).parts) - (file.name == "mod.rs")
    code = re.sub(r"//.*", "", file.read_text())
    paths = re.findall(rf"\b(?:crate::|(?:super::){{{depth}}})(\w+|\{{[^;]*)", code)
    return set(re.findall(r"\w+", " ".join(paths)))


def test_the_modules_of_the_engine_form_no_cycle():
    uses = {}
    for file in SOURCE.rglob("*.rs"):
        module = Path(file.relative_to(SOURCE).parts[0]).stem
        uses.setdefault(module, set()).update(used_modules(file) - {module})

    assert "execution" in uses["runner"]
    TopologicalSorter(uses).prepare()
