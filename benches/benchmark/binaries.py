"""Builds target binaries and installs server versions."""

import fcntl
import functools
import json
import os
import shutil
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from . import bugs, c_changes, canaries, changes, go_changes
from .bugs import Bug, adapters
from .project import ROOT, Error, run
from .versions import write_workspace

# Binaries are copied here, because the next build may overwrite the originals. Benchmarks that run at
# the same time each need their own directory.
DIRECTORY_VARIABLE = "BENCH_DIRECTORY"
DIRECTORY = ROOT / os.environ.get(DIRECTORY_VARIABLE, "target/bench")

SEARCH_OPTIONS = (
    "--coverage=",
    "--view=",
    "--symmetry",
    "--known-failure=",
    "--goal=",
    "--follow=",
    "--derive-goals",
)
INJECTION_OPTIONS = ("--inject=", "--symptoms-only=")


@dataclass
class Program:
    """A target binary, with the options for one bug."""

    binary: Path
    options: list[str]
    # Environment variables, as `NAME=VALUE`.
    variables: tuple[str, ...] = ()
    # If the options switch off the spec, the same program with it.
    with_spec: Program | None = None

    def command(self, *arguments: str | Path) -> list[str]:
        prefix = ["env", *self.variables] if self.variables else []
        return [str(word) for word in (*prefix, self.binary, *arguments, *self.options)]

    def repeat(self, name: str, *arguments: str | Path) -> list[str]:
        """Returns a `replay` or `minimize` command, without the search-only options."""
        words = self.command(name, *arguments)
        return [word for word in words if not word.startswith(SEARCH_OPTIONS)]

    def without_bug(self) -> Program | None:
        """Returns the system without our change or injected bug, or None if it has neither."""
        options = [option for option in self.options if not option.startswith(INJECTION_OPTIONS)]
        original = replace(self, options=options, variables=())
        return None if original == self else original


def prepare(bug: Bug, binaries: Path | None) -> Program:
    """Returns the program for the version a bug affects, building it unless given a directory."""
    if bug.spec:
        repository, path = bug.spec
        spec = Path(run([".ci/lib/checkout", repository]), path)
        bug = replace(bug, options=[f"--spec={spec}", *bug.options])

    if bug.canaries:
        name = f"{bug.target}_canaries"
        binary = binary_of(name, None, binaries) if binaries else build_with_canaries(name)
        return Program(binary, bug.options)

    if bug.changes:
        name = f"{bug.target}_bugs"
        binary = binary_of(name, None, binaries) if binaries else build_with_bugs(bug.target, name)
        return Program(binary, bug.options, (f"{changes.VARIABLE}={bug.name}",))

    options = bug.options
    if bug.cluster:
        version = install(bug.cluster, bug.version)
        cluster = import_api(bug, version, binaries) if bug.imports else bug.cluster
        options = [f"--cluster={cluster}", *version, *options]

    return Program(binary_of(bug.target, bug.version, binaries), options)


def import_api(bug: Bug, version: list[str], binaries: Path | None) -> Path:
    """Imports a version's API next to a copy of a bug's cluster file, and returns the copy."""
    if not version:
        raise Error(f"{bug.name} has `imports`, so it needs a `version` that `install` provides")
    program = version[0].removeprefix("--set=program=")

    directory = DIRECTORY / "imported" / f"{bug.name}-{bug.version}"
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)

    cli = ["cargo", "run", "--quiet", "--release", "--package=modelfuzz-cli", "--"]
    if binaries:
        cli = [binary_of("modelfuzz", None, binaries)]

    options = [option.replace("{program}", program) for option in bug.imports]
    run([*cli, "new", "imported", *options], cwd=directory, stderr=subprocess.STDOUT)
    return Path(shutil.copy(ROOT / bug.cluster, directory))


def binary_of(target: str, version: str | None, binaries: Path | None) -> Path:
    """Returns the binary that tests a version of a system."""
    if not has_versions(target):
        version = None
    if binaries is None:
        return build(target, version)

    path = binaries.resolve() / binary_name(target, version)
    if not path.is_file():
        raise Error(f"there is no binary {path}: build it, or remove --binaries")
    return path


def has_versions(target: str) -> bool:
    """Returns whether a target can test several versions of its library."""
    return bool(adapters().get(target, {}).keys() & {"variable", "directory"})


def binary_name(target: str, version: str | None) -> str:
    return f"{target}_{version.replace('.', '_')}" if version else target


@contextmanager
def exclusive():
    """Keeps other benchmarks from building. A target's variants all have the same path at first."""
    (ROOT / "target").mkdir(exist_ok=True)
    with open(ROOT / "target/bench.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@functools.cache
@exclusive()
def build(target: str, version: str | None) -> Path:
    """Builds an optimised binary, and returns the path of its copy."""
    name = binary_name(target, version)
    adapter = adapters()[target] if version else {}

    environment = dict(os.environ)
    if "variable" in adapter:
        environment[adapter["variable"]] = version

    command = ["cargo", "build", "--release", "--message-format=json-render-diagnostics"]
    if "directory" in adapter:
        directory = write_workspace(name, adapter, version)
        command += [f"--manifest-path={directory}/Cargo.toml", f"--target-dir={ROOT}/target"]
    else:
        command += ["--package=modelfuzz-fuzz", f"--bin={target}"]
        command += ["--no-default-features", f"--features={target}"]

    messages = map(json.loads, run(command, env=environment).splitlines())
    built = [message["executable"] for message in messages if message.get("executable")]

    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / name).unlink(missing_ok=True)
    return Path(shutil.copy(built[-1], DIRECTORY / name))


@functools.cache
@exclusive()
def build_with_bugs(target: str, name: str) -> Path:
    """Builds the binary that has all of a target's changes, and returns its path."""
    known = [bug for bug in bugs.read("known") if bug.target == target]

    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / name).unlink(missing_ok=True)

    adapter = adapters()[target]
    if "debian_source" in adapter:
        c_changes.build_c(target, adapter, known, DIRECTORY / name)
    elif "module" in adapter:
        go_changes.build_go(target, adapter, known, DIRECTORY / name)
    else:
        changes.build_rust(target, adapter["package"], known, DIRECTORY / name)
    return DIRECTORY / name


@functools.cache
@exclusive()
def build_with_canaries(name: str) -> Path:
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / name).unlink(missing_ok=True)

    canaries.build(DIRECTORY / name)
    return DIRECTORY / name


@functools.cache
def install(cluster: str, version: str | None) -> list[str]:
    """Runs a cluster's install script, and returns the options that select that version."""
    directory = (ROOT / cluster).parent
    if version not in (None, "debian"):
        return [f"--set={run([directory / 'install', version])}"]

    if (directory / "build").exists():
        run([directory / "build"])
    return []
