#!/usr/bin/env python3
"""Measures how many events `modelfuzz map` maps correctly: python3 benches/map.py --help.

The script renames the events and fields of logs, runs `map` on every other log, and compares the
result with the true mapping. docs/measurements.md explains the columns of the table.
"""

import argparse
import json
import random
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

SYSTEMS = """lock, two_phase_commit, micro_raft, TwoPhase=CHECKOUT, EWD998=CHECKOUT or etcd=CHECKOUT
[default: the first three]"""

# An action with the field for each parameter. `None` is a parameter that no field gives.
Call = tuple[str, list[str | None]]


@dataclass
class System:
    """A spec, the logs of a system, and the true mapping."""

    name: str
    spec: list[str]
    logs: list[list[dict]]
    # Returns the actions that a line may be. The list is empty if the line is no step of the spec.
    truth: Callable[[dict], list[Call]]
    # The fields inside of other fields whose arrays are sets. `map` cannot find these out.
    sets: list[str] = field(default_factory=list)
    # A pattern and its replacement, for actions to which `map` and `truth` give different names.
    synonym: tuple[str, str] | None = None


@dataclass
class Case:
    """The proposal for an event, or for those of its lines that have `tag` at `path`."""

    event: str
    path: str | None
    tag: str | None
    calls: list[Call]
    ties: list[Call]

    def covers(self, line: dict) -> bool:
        is_tagged = line["event"] == self.event and self.path is not None
        return look_up(line, self.path) == self.tag if is_tagged else line["event"] == self.event


def run(*command: str | Path, stdin: str = "") -> subprocess.CompletedProcess:
    return subprocess.run(command, input=stdin, capture_output=True, text=True, cwd=ROOT)


def by_name(folder: Path, without_action: list[str]) -> Callable[[dict], list[Call]]:
    """Returns the mapping in which events and fields have the names of actions and parameters."""
    text = "".join(path.read_text() for path in folder.glob("*.tla"))
    params = dict(re.findall(r"^(\w+)\((.*?)\) ==", text, re.MULTILINE))

    def truth(line: dict) -> list[Call]:
        name = line["event"]
        return [] if name in without_action else [(name, params[name].split(", "))]

    return truth


def lock_server() -> System:
    folder = ROOT / "docs/logs"
    rng = random.Random(1)
    requests = [f"{c} {verb}\n" for c in ("c1", "c2") for verb in ("acquire", "release", "expire")]

    logs = []
    for _ in range(10):
        stdin = "".join(rng.choices(requests, k=200))
        output = run(sys.executable, folder / "lock_server.py", stdin=stdin).stdout
        logs.append([json.loads(line) for line in output.splitlines()])
    return System("lock server", [str(folder / "Lock.tla")], logs, by_name(folder, []))


def target(binaries: Path, name: str, module: str) -> System:
    """Returns a target with the events of its corpus."""
    logs = []
    for schedule in sorted((ROOT / "corpus" / name).iterdir()):
        replay = run(binaries / name, "replay", "--format=ndjson", schedule)
        replay.check_returncode()

        lines = replay.stdout.splitlines()
        lines = [json.loads(line, object_hook=lambda o: o.get("#set", o)) for line in lines]
        logs.append([{"event": o["name"], **o["fields"]} for o in lines if o["kind"] == "event"])

    folder = ROOT / "targets" / name
    spec = [f"{folder}/{module}.tla", f"--config={folder}/Fuzz.cfg", "--library=specs/raft"]
    truth = by_name(folder, ["DropMessage", "DuplicateMessage", "Ignored", "Asked"])

    # `ClientRequest` of micro_raft only calls `Extend`, so TLC and `map` use the inner name.
    request = r"Extend\((\S+), \[term [^|]*\|-> \S+, request \|-> (\S+), members [^]]*\]\)"
    synonym = (request, r"ClientRequest(\1, \2)")
    return System(name, spec, logs, truth, ["members", "mmembers"], synonym)


def read_log(path: Path) -> list[dict]:
    return [json.loads(line) for line in path.read_text().splitlines()]


def write_model(folder: Path, library: Path, module: str, text: str, config: str) -> list[str]:
    """Writes a module that extends a foreign spec. Returns the arguments that name the spec."""
    (folder / "Model.tla").write_text(f"---- MODULE Model ----\nEXTENDS {module}\n{text}\n====\n")
    (folder / "Model.cfg").write_text(config)
    return [f"{folder}/Model.tla", f"--library={library.resolve()}"]


def tla_set(strings: list[str]) -> str:
    return "{" + ", ".join(json.dumps(string) for string in strings) + "}"


def two_phase(checkout: Path, folder: Path) -> System:
    """Returns the longest run in a checkout of lbinria/TwoPhase."""
    log = read_log(checkout / "BenchMarks/trace.ndjson.16RM.VEA")
    managers = read_log(checkout / "BenchMarks/conf.16RM.ndjson")[0]["RM"]
    config = f"CONSTANT RM = {tla_set(managers)} INIT TPInit NEXT TPNext"

    def truth(line: dict) -> list[Call]:
        if line["event"] == "TMRcvPrepared":
            return [("TMRcvPrepared", ["tmPrepared[1].args[1]"])]
        return [(line["event"], ["event_args[1]"] if line.get("event_args") else [])]

    spec = write_model(folder, checkout / "spec", "TwoPhase", "", config)
    return System("TwoPhase", spec, [log], truth)


def ewd998(checkout: Path, folder: Path) -> System:
    """Returns the log of the implementation of EWD998 in a checkout of tlaplus/Examples."""
    library = checkout / "specifications/ewd998"
    header, *log = read_log(library / "EWD998ChanTrace.ndjson")

    # The lines have vector clocks. Their sums give an order in which causes come first.
    log.sort(key=lambda line: sum(line["pkt"]["vc"].values()))

    # All nodes of the implementation start active and white.
    text = 'Start == Init /\\ \\A i \\in Node : active[i] /\\ color[i] = "white"'
    config = f"CONSTANT N = {header['N']} INIT Start NEXT Next"

    def truth(line: dict) -> list[Call]:
        match line["event"], line["pkt"].get("msg", {}).get("type"):
            case "d", _:
                return [("Deactivate", ["node"])]
            case ">", "tok":
                return [("PassToken", ["node"]) if line["node"] else ("InitiateProbe", [])]
            case ">", "pl":
                return [("SendMsg", ["node"])]
            case "<", "pl":
                return [("RecvMsg", ["node"])]
        return []

    return System("EWD998", write_model(folder, library, "EWD998Chan", text, config), [log], truth)


def etcd(checkout: Path, folder: Path) -> System:
    """Returns the example log in a checkout of etcd-io/raft."""
    lines = [o["event"] for o in read_log(checkout / "tla/example.ndjson") if o["tag"] == "trace"]

    # The first lines of each node create its initial state, and are no steps.
    log, running, initial = [], set(), {}
    for line in lines:
        line["event"] = line.pop("name")
        if line["event"] not in ("InitState", "BecomeFollower", "ApplyConfChange"):
            running.add(line["nid"])
        if line["nid"] in running:
            log.append(line)
        else:
            initial[line["nid"]] = line

    # The first members start in term 1, with a committed entry for each member. Others join later.
    first = tla_set([node for node, line in initial.items() if line["log"]])
    text = r"""
Has(i) == i \in InitServer
Size(i) == IF Has(i) THEN Cardinality(InitServer) ELSE 0
First == [term |-> 1, type |-> ConfigEntry, value |-> [newconf |-> InitServer, learners |-> {}]]
Servers == /\ currentTerm = [i \in Server |-> IF Has(i) THEN 1 ELSE 0]
           /\ state = [i \in Server |-> Follower]
           /\ votedFor = [i \in Server |-> Nil]
Logs == /\ log = [i \in Server |-> [k \in 1..Size(i) |-> First]]
        /\ commitIndex = [i \in Server |-> Size(i)]
Members(i) == [jointConfig |-> <<IF Has(i) THEN InitServer ELSE {}, {}>>, learners |-> {}]
Configs == config = [i \in Server |-> Members(i)] /\ reconfigCount = 0"""

    config = f'CONSTANTS Server = {tla_set(list(initial))} InitServer = {first} Nil = "0"\n'
    config += "".join(f'{role} = "State{role}"\n' for role in ("Follower", "Candidate", "Leader"))
    names = [a + b for a in ("RequestVote", "AppendEntries") for b in ("Request", "Response")]
    config += "".join(f'{name} = "{name}"\n' for name in [*names, "ValueEntry", "ConfigEntry"])
    config += "InitServerVars <- Servers InitLogVars <- Logs InitConfigVars <- Configs\n"
    config += "INIT Init NEXT NextDynamic"

    # The trace spec says only that a line is one of the actions in `Receive`.
    names = "UpdateTerm|DropStale|Handle|Reject|Accept|ReturnTo|(No)?Conflict|AppendEntriesAlready"
    synonym = (rf"\b({names})\w*\(.*?\)(?=$| for )", "Receive")
    spec = write_model(folder, checkout / "tla", "etcdraft", text, config)
    return System("etcd-io/raft", spec, [log], etcd_truth, synonym=synonym)


def etcd_truth(line: dict) -> list[Call]:
    event, message = line["event"], line.get("msg", {})
    to_itself = message.get("from") == message.get("to")

    if event.startswith("Receive"):
        return [("Receive", [])]
    if event == "SendAppendEntriesRequest" and message["type"] == "MsgApp":
        return [("AppendEntries", ["nid", "msg.to", None])]
    if event == "SendAppendEntriesRequest":
        return [("Heartbeat", ["nid", "msg.to"])]
    if event == "SendAppendEntriesResponse":
        return [("AppendEntriesToSelf", ["nid"])] if to_itself else []
    if event.startswith("SendRequestVote"):
        is_step = to_itself or event.endswith("Request")
        return [("RequestVote", ["nid", "msg.to"])] if is_step else []
    if event == "ChangeConf":
        return [(name, ["nid", None]) for name in ("AddNewServer", "AddLearner", "DeleteServer")]
    if event == "Replicate":
        return [("ClientRequest", ["nid", None])]

    actions = {
        "ApplyConfChange": "ApplySimpleConfChange",
        "BecomeCandidate": "Timeout",
        "BecomeFollower": "StepDownToFollower",
        "Commit": "AdvanceCommitIndex",
        "InitState": "Restart",
    }
    return [(actions.get(event, event), ["nid"])]


class Renaming:
    """Gives random names to events and fields. The fields of a line get a random order."""

    def __init__(self, seed: int, nested: bool) -> None:
        self.numbers = random.Random(seed).sample(range(100, 1000), 900)
        self.nested = nested
        self.new: dict[tuple[str, str], str] = {}

    def name(self, prefix: str, old: str) -> str:
        if (prefix, old) not in self.new:
            self.new[prefix, old] = f"{prefix}{self.numbers.pop()}"
        return self.new[prefix, old]

    def inner_name(self, old: str) -> str:
        return self.name("g", old) if self.nested else old

    def restore(self, text: str) -> str:
        """Replaces the new names in a text by the old names."""
        old = {new: name for (_, name), new in self.new.items()}
        return re.sub(r"[efg]\d{3}", lambda match: old.get(match[0], match[0]), text)

    def value(self, value: object) -> object:
        if isinstance(value, list):
            return [self.value(item) for item in value]
        if isinstance(value, dict):
            return {self.inner_name(key): self.value(part) for key, part in value.items()}
        return value

    def line(self, line: dict) -> str:
        fields = {self.name("f", k): self.value(v) for k, v in line.items() if k != "event"}
        return json.dumps({"event": self.name("e", line["event"]), **fields}, sort_keys=True)


def parse_report(report: str) -> list[Case]:
    cases: list[Case] = []

    def parse_call(text: str) -> Call:
        name, _, args = re.sub(r" for \d+$", "", text).partition("(")
        return name, args.removesuffix(")").split(", ") if args else []

    for line in report.splitlines():
        if match := re.fullmatch(r'(\S+)(?: with (\S+) = "(.*)")? \(\d+ lines?\): (.*)', line):
            event, path, tag, actions = match.groups()
            texts = [] if actions == "not explained" else actions.split(", or ")
            cases.append(Case(event, path, tag, [parse_call(text) for text in texts], []))
        elif tie := re.fullmatch(r" +fits as well: (.*)", line):
            cases[-1].ties.append(parse_call(tie[1]))
    return cases


def look_up(line: dict, path: str) -> object:
    """Returns a part of a line, such as `message.term` or `args[1]`."""
    value = line
    for key in re.findall(r"\w+", path):
        value = value[int(key) - 1] if isinstance(value, list) else value[key]
    return value


def is_same(proposed: Call, true: Call, lines: list[dict]) -> bool:
    """Checks the action, and each argument that the true mapping takes from the line.

    Another field is as good as the true field if both have the same value in all `lines`.
    """
    if proposed[0] != true[0] or len(proposed[1]) != len(true[1]):
        return False

    for found, expected in zip(proposed[1], true[1], strict=True):
        try:
            if expected and any(look_up(line, found) != look_up(line, expected) for line in lines):
                return False
        except (KeyError, IndexError, TypeError, ValueError):
            return False
    return True


def measure(system: System, args: argparse.Namespace, folder: Path) -> list[str]:
    """Returns the row of a system."""
    renaming = Renaming(args.seed, args.nested)
    paths = []
    for number, log in enumerate(system.logs):
        paths.append(folder / f"{number}.log")
        paths[-1].write_text("".join(renaming.line(line) + "\n" for line in log))

    types = "".join(f'types.{renaming.inner_name(name)} = "set"\n' for name in system.sets)
    (folder / "log.toml").write_text(types)
    options = [*system.spec[1:], f"--log-format={folder}/log.toml"]

    program = args.binaries / "modelfuzz"
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    result = run(program, "map", system.spec[0], *paths[::2], *options, f"--out={folder}/M.tla")
    seconds = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before
    if result.returncode not in (0, 1):
        sys.exit(result.stderr)

    # The last line of the report has the command for other logs.
    command = result.stdout.splitlines()[-1].split("modelfuzz ")[1].split()[:-1]
    accepted = [run(program, *command, path).returncode == 0 for path in paths[1::2]]

    lines = [line for log in system.logs[::2] for line in log]
    counts = count_correct(system, lines, renaming.restore(result.stdout))
    if args.verbose:
        print(renaming.restore(result.stdout + (folder / "M.tla").read_text()), file=sys.stderr)

    return [
        system.name,
        f"{len(lines)}",
        f"{len({line['event'] for line in lines})}",
        *(f"{100 * count / len(lines):.1f}%" for count in counts),
        f"{sum(accepted)} of {len(accepted)}" if accepted else "",
        f"{seconds:.1f}",
    ]


def count_correct(system: System, lines: list[dict], report: str) -> list[int]:
    """Counts the lines that are correct, that are correct or tied, and that have a true action."""
    if system.synonym:
        report = re.sub(*system.synonym, report, flags=re.MULTILINE)

    correct = tied = same_action = 0
    for case in parse_report(report):
        # All lines with the same true actions have the same result.
        groups: dict[str, list[dict]] = {}
        for line in filter(case.covers, lines):
            groups.setdefault(repr(system.truth(line)), []).append(line)
        truths = [system.truth(group[0]) for group in groups.values()]

        # A further action would let the operator accept wrong lines.
        names = {name for name, _ in case.calls}
        has_no_other = names <= {name for true in truths for name, _ in true}

        for true, group in zip(truths, groups.values(), strict=True):
            if true:
                has_action = has_no_other and any(name in names for name, _ in true)
                has_args = any(is_same(a, b, group) for a in case.calls for b in true)
            else:
                has_action = has_args = not names
            is_tied = any(is_same(a, b, group) for a in case.ties for b in true)

            correct += len(group) * (has_action and has_args)
            tied += len(group) * ((has_action and has_args) or is_tied)
            same_action += len(group) * has_action
    return [correct, tied, same_action]


def load(name: str, binaries: Path, folder: Path) -> System:
    match name.split("=", 1):
        case ["lock"]:
            return lock_server()
        case ["two_phase_commit"]:
            return target(binaries, name, "TwoPhaseCommit")
        case ["micro_raft"]:
            return target(binaries, name, "MicroRaft")
        case ["TwoPhase", checkout]:
            return two_phase(Path(checkout), folder)
        case ["EWD998", checkout]:
            return ewd998(Path(checkout), folder)
        case ["etcd", checkout]:
            return etcd(Path(checkout), folder)
    sys.exit(f"invalid system '{name}': expected {SYSTEMS}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help=SYSTEMS)
    parser.add_argument(
        "--binaries",
        type=Path,
        default=ROOT / "target/release",
        help="folder with the built programs modelfuzz, two_phase_commit and micro_raft",
    )
    parser.add_argument("--seed", type=int, default=1, help="seed of the new names")
    parser.add_argument("--nested", action="store_true", help="also rename the fields in fields")
    parser.add_argument("--verbose", action="store_true", help="print modules with the old names")
    args = parser.parse_args()
    args.binaries = args.binaries.resolve()

    head = ["system", "events", "names", "correct", "correct or tied", "right action"]
    head += ["other logs accepted", "CPU-seconds"]
    print(f"| {' | '.join(head)} |\n|{' --- |' * len(head)}")
    for name in args.systems or ["lock", "two_phase_commit", "micro_raft"]:
        with tempfile.TemporaryDirectory() as folder:
            system = load(name, args.binaries, Path(folder))
            print(f"| {' | '.join(measure(system, args, Path(folder)))} |", flush=True)


if __name__ == "__main__":
    main()
