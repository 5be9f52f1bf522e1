"""Times `modelfuzz check` and TLC on specs from github.com/tlaplus/Examples.

  bench.py check
  bench.py check TwoPhase --binaries=target/release

Each checker runs once with one worker, and both must find the same number of distinct states. The
CPU time includes starting the JVM, and its threads that compile and collect garbage. Needs
`.ci/setup tlc`.
"""

import argparse
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from . import cpu, project
from .binaries import binary_of
from .project import ROOT, Error, print_table

# The module and the configuration of each spec. Our TLC is too old for those with CHECK_DEADLOCK.
SPECS = {
    "TwoPhase": ("transaction_commit/TwoPhase.tla", "TwoPhase.cfg"),
    # This one also has liveness properties.
    "nbacg_guer01": ("nbacg_guer01/nbacg_guer01.tla", "nbacg_guer01.cfg"),
    "Slush": ("SlushProtocol/Slush.tla", "SlushSmall.cfg"),
    "LamportMutex": ("lamport_mutex/MCLamportMutex.tla", "MCLamportMutex.cfg"),
}

TLC_VERSION = re.compile(r"^TLC2 Version (\S+)", re.MULTILINE)
TLC_STATES = re.compile(
    r"No error has been found.*^\d+ states generated, (\d+) distinct states found, 0 states left",
    re.MULTILINE | re.DOTALL,
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("specs", nargs="*", metavar="SPEC", help="[default: all]")
    add("--binaries", type=Path, metavar="DIRECTORY", help="use a prebuilt `modelfuzz`")


def run(args: argparse.Namespace) -> bool:
    specs = project.select(SPECS, args.specs)
    jar = Path(os.environ.get("TLA2TOOLS_JAR", ROOT / "target/tools/tla2tools.jar")).resolve()
    if not jar.is_file():
        raise Error(f"there is no file {jar}: run `.ci/setup tlc`, or set TLA2TOOLS_JAR")
    directory = examples()

    if args.binaries is None:
        options = ["--package=modelfuzz-cli", f"--target-dir={ROOT}/target"]
        project.run(["cargo", "build", "--release", "--locked", *options])
    binary = binary_of("modelfuzz", None, args.binaries or ROOT / "target/release")

    rows = []
    for name, (module, config) in specs.items():
        states, seconds = run_modelfuzz(binary, directory / module, config)
        tlc_states, tlc_seconds, version = run_tlc(jar, directory / module, config)
        if states != tlc_states:
            raise Error(f"{name} has {states} distinct states, but {tlc_states} according to TLC")
        rows.append([f"`{name}`", f"{states:,}", f"{seconds:.2f}", f"{tlc_seconds:.2f}"])

    print(
        "`modelfuzz check` and TLC each ran once with one worker, on specs from `tlaplus/Examples`, "
        "and found the same number of states. The CPU-seconds include starting the JVM.\n"
    )
    print_table(["Spec", "Distinct states", "`modelfuzz check`", f"TLC {version}"], rows)
    return True


def examples() -> Path:
    return Path(project.run([".ci/lib/checkout", "tlaplus/Examples"]), "specifications")


def timed(command: list[str], directory: Path) -> tuple[str, float]:
    before = cpu.seconds_of_children()
    output = project.run(command, cwd=directory, stderr=subprocess.STDOUT)
    return output, cpu.seconds_of_children() - before


def run_modelfuzz(binary: Path, module: Path, config: str) -> tuple[int, float]:
    """Returns the distinct states and the CPU-seconds."""
    with tempfile.TemporaryDirectory(prefix="modelfuzz-check-") as work:
        result = Path(work, "result.json")
        options = [f"--config={config}", "--jobs=1", "--format=json", f"--out={result}"]
        _, seconds = timed([str(binary), "check", module.name, *options], module.parent)
        return json.loads(result.read_text(encoding="utf-8"))["distinct"], seconds


def run_tlc(jar: Path, module: Path, config: str) -> tuple[int, float, str]:
    """Returns the distinct states, the CPU-seconds and TLC's version."""
    with tempfile.TemporaryDirectory(prefix="modelfuzz-tlc-") as work:
        # A parallel collector would only add CPU time to a single worker.
        java = ["java", f"-Djava.io.tmpdir={work}", "-XX:+UseSerialGC", "-cp", str(jar)]
        options = ["-workers", "1", "-metadir", f"{work}/states", "-config", config]
        output, seconds = timed([*java, "tlc2.TLC", *options, module.name], module.parent)

    states, version = TLC_STATES.search(output), TLC_VERSION.search(output)
    if not states or not version:
        raise Error(f"TLC did not finish {module.name}\n{output[-4000:]}")
    return int(states[1]), seconds, version[1]
