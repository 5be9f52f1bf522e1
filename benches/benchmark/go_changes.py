"""Builds a target with the changes of changes.py to a Go module.

The target's build script runs Go as usual, but GOFLAGS replaces the module with a changed copy. In
the copy, the package `knownbug` implements `BUG` and `HAS_BUG`.

A WebAssembly program has no environment, and its output is captured. It therefore asks the host,
through two functions that only this build adds to the crate modelfuzz-go.
"""

import hashlib
import json
import re
import shutil
from pathlib import Path

from .bugs import Bug
from .cargo import Project
from .changes import FAULTY_BRANCH, RUST_RUNTIME, VARIABLE, apply, build_changed_crates
from .project import ROOT, run

SWITCHES = {
    "BUG(": 'knownbug.Acts("{name}", ',
    "HAS_BUG": 'knownbug.IsChosen("{name}")',
}

PACKAGE = {
    "acts.go": """package knownbug

func Acts(name string, condition bool) bool {
	if !condition || !IsChosen(name) {
		return false
	}
	takeFaultyBranch()
	return true
}
""",
    "native.go": f"""//go:build !wasip1

package knownbug

import (
	"os"
	"sync"
)

var chosen = os.Getenv("{VARIABLE}")

func IsChosen(name string) bool {{ return name == chosen }}

var takeFaultyBranch = sync.OnceFunc(func() {{ os.Stderr.WriteString("{FAULTY_BRANCH}\\n") }})
""",
    "host_wasip1.go": """package knownbug

//go:wasmimport knownbug is_chosen
func IsChosen(name string) bool

//go:wasmimport knownbug take_faulty_branch
func takeFaultyBranch()
""",
}

HOST_FUNCTIONS = {
    "file": "world.rs",
    "after": "pub(crate) fn define(",
    "replace": "linker.allow_shadowing(true);",
    "with": """$0
    linker.func_wrap("knownbug", "is_chosen", |mut caller: Caller<'_>, at: u32, length: u32| {
        let name = std::str::from_utf8(slice(parts(&mut caller)?.0, at, length)?)?;
        Ok(u32::from(crate::is_known_bug(name)))
    })?;
    linker.func_wrap("knownbug", "take_faulty_branch", || {
        crate::take_faulty_branch();
    })?;""",
}


def build_go(target: str, adapter: dict, bugs: list[Bug], binary: Path) -> None:
    """Builds a target with the changes of these bugs. `file` is relative to the module's go.mod."""
    project = Project.above(ROOT, target)
    program, module = ROOT / adapter["program"], adapter["module"]

    download = run(["go", "mod", "download", "-json", module], cwd=program)
    original = Path(json.loads(download)["Dir"])
    files = changed_files(bugs, original, module)

    directory = project.target_directory / "known_bugs" / target
    module_file = write_copy(files, original, module, program, directory)
    flags = f"{run(['go', 'env', 'GOFLAGS'])} -modfile={module_file}"

    host = project.library("modelfuzz-go")
    host_files = apply([Bug("the host", target, changes=[HOST_FUNCTIONS])], host.directory, {})
    host_files[host.root] = host.root.read_text(encoding="utf-8") + RUST_RUNTIME
    build_changed_crates(project, [host], host_files, binary, {"GOFLAGS": flags})


def changed_files(bugs: list[Bug], original: Path, module: str) -> dict[Path, str]:
    """Returns the changed and the added files, with paths relative to the module."""
    files = {Path("knownbug", name): text for name, text in PACKAGE.items()}

    for path, text in apply(bugs, original, SWITCHES).items():
        with_import = rf'\g<0>; import "{module}/knownbug"'
        files[path.relative_to(original)] = re.sub(r"(?m)^package \w+", with_import, text, count=1)
    return files


def write_copy(
    files: dict[Path, str], original: Path, module: str, program: Path, directory: Path
) -> Path:
    """Copies the module, and returns a go.mod file with which the program uses the copy."""
    requirements = (program / "go.mod").read_text(encoding="utf-8")

    # Other contents get another path, so that GOFLAGS changes and cargo runs the build script.
    digest = hashlib.sha256(repr((files, requirements)).encode()).hexdigest()[:16]
    copy, module_file = directory / digest, directory / f"{digest}.mod"
    if module_file.exists():
        return module_file

    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)

    # Go's module cache is read-only.
    run(["cp", "--recursive", "--no-preserve=mode", original, copy])
    for path, text in files.items():
        (copy / path).parent.mkdir(exist_ok=True)
        (copy / path).write_text(text, encoding="utf-8")

    shutil.copy(program / "go.sum", module_file.with_suffix(".sum"))
    module_file.write_text(f"{requirements}\nreplace {module} => {copy}\n", encoding="utf-8")
    return module_file
