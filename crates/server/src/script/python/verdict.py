"""The checks. Each returns whether the failure occurred and why, or raises CannotTell."""

import json
import os
import shutil
import subprocess

from .choices import HEALING_POINTS, HISTORY, STATUS_EVENTS
from .recorded import CLUSTER, FAILURE
from .servers import OPTIONS
from .values import CannotTell, to_json

# The fields of a history besides the arguments of a call.
HISTORY_FIELDS = {"start", "end", "outcome", "error", "items"}


class NoModelfuzz(CannotTell):
    """The reason why modelfuzz has not checked a spec."""


def find_verdict(ended):
    """`ended` is the server that has ended by itself, or None."""
    if FAILURE["check"] == "ending":
        return check_ending(ended)
    if ended:
        raise CannotTell(f"another failure came first: {ended}")
    if FAILURE["check"] == "none":
        raise CannotTell(FAILURE["reason"])

    check, compare = {
        "history": (check_history, compare_history),
        "status": (check_status, compare_status),
        "healing": (check_healing, None),
        "output": (check_output, None),
    }[FAILURE["check"]]
    try:
        return check()
    except NoModelfuzz as reason:
        if not compare:
            raise
        difference = compare()
        if difference:
            raise CannotTell(f"{difference}\n{reason}") from None
        return True, "the servers gave the same results as in the simulation, in the same order"


def check_ending(ended):
    words = FAILURE.get("words", [])

    if ended:
        has_cause = all(word in ended.output for word in words)
        if ended.code != FAILURE.get("code", ended.code) or not has_cause:
            raise CannotTell(f"a server ended, but perhaps for another reason: {ended}")
        return True, str(ended)

    # In the simulation, the crash of a child is a failure, too. The script only sees its output.
    for log in sorted(OPTIONS.folder.glob("*.log")):
        for line in log.read_text(encoding="utf-8", errors="replace").splitlines():
            if words and all(word in line for word in words):
                raise CannotTell(f"no server ended, but {log} has the same cause: {line}")
    return False, "no server ended by itself"


def check_history():
    """Writes the calls in the format of `modelfuzz validate --history`, and checks them."""
    calls = {}
    for position, event in enumerate(checked_calls(HISTORY)):
        kind, call = event["event"], calls.setdefault(event["call"], {})
        if kind == "Called":
            for name in HISTORY_FIELDS & event["arguments"].keys():
                raise NoModelfuzz(f"modelfuzz cannot read calls with the argument `{name}`")
            call.update(event["arguments"], operation=event["operation"], start=position)
            call.update(node=event["node"], client=event["node"])
        elif kind == "Returned":
            call.update(end=position, result=event["result"])
            call["client"] = event.get("client", call["client"])
        elif kind == "Streamed":
            call.setdefault("items", []).append({"time": position, "item": event["item"]})
        else:
            call.update(end=position, outcome=kind.lower(), error=event["error"])

    return judge(validate(write_lines("history.jsonl", calls.values())))


def checked_calls(events):
    """Leaves out the calls that the API spec does not describe."""
    unchecked = set()
    for event in events:
        if "operation" in event and "unchecked" in CLUSTER["operations"][event["operation"]]:
            unchecked.add(event["call"])
    return [event for event in events if event["call"] not in unchecked]


def compare_history():
    """Returns a difference that may hide the failure, or None.

    A history that has all simulated events has the failure, too, unless an outcome comes later
    than in the simulation: calls that overlap may take effect in any order.
    """
    simulated, real = index_events(FAILURE["events"]), index_events(HISTORY)

    for (number, kind, count), (event, calls_before) in simulated.items():
        if (number, kind, count) not in real:
            return f"only the simulation has {to_json(event)}"

        real_event, real_calls_before = real[number, kind, count]
        if kind != "Failed" and to_json(real_event) != to_json(event):
            return f"the simulation has {to_json(event)}, but this run has {to_json(real_event)}"
        if not real_calls_before <= calls_before:
            return f"call {number} overlaps with more calls than in the simulation"

    for number, kind, count in real:
        if kind == "Called" and (number, kind, count) not in simulated:
            return f"only this run has call {number}"
    return None


def index_events(events):
    """Returns each event with the calls that began before it, by its call, kind and count."""
    indexed, calls = {}, frozenset()
    for event in checked_calls(events):
        key = (event["call"], event["event"])
        count = sum(known[:2] == key for known in indexed)
        indexed[(*key, count)] = (event, calls)
        calls |= {event["call"]}
    return indexed


def status_events(count=None):
    return [event for event in STATUS_EVENTS[:count] if event["event"] in FAILURE["names"]]


def check_status():
    return judge(validate(write_lines("status.jsonl", status_events())))


def compare_status():
    """Returns the first difference from the simulated events, or None."""
    real = status_events()
    for index, event in enumerate(FAILURE["events"]):
        if to_json(real[index : index + 1]) != to_json([event]):
            found = to_json(real[index]) if index < len(real) else "no further event"
            return f"the simulation has {to_json(event)}, but this run has {found}"
    return None


def check_healing():
    """The event `ScriptHealed` is possible in a state in which `AfterHealing` is true."""
    write_lines("status.jsonl", status_events())

    for count in sorted(set(HEALING_POINTS)):
        events = [*status_events(count), {"event": "ScriptHealed"}]
        rejection = validate(write_lines("healing.jsonl", events))
        if not rejection:
            return False, "the condition AfterHealing became true"
        if not rejection["cause"].startswith("conformance: ScriptHealed"):
            raise CannotTell(f"modelfuzz found another failure: {rejection['cause']}")

    if not HEALING_POINTS:
        raise CannotTell("the steps do not call `expect_healed`")

    condition = rejection["cause"].partition(" needs ")[2]
    return True, f"the condition AfterHealing stayed false: {condition}"


def check_output():
    return judge(validate(OPTIONS.folder / "all.log"))


def write_lines(name, records):
    path = OPTIONS.folder / name
    path.write_text("".join(f"{to_json(record)}\n" for record in records), encoding="utf-8")
    return path


def validate(log):
    """Lets modelfuzz check a log against the spec. Returns its rejection, or None."""
    folder = OPTIONS.folder / "spec"
    folder.mkdir(exist_ok=True)
    for name, text in FAILURE["files"].items():
        (folder / name).write_text(text, encoding="utf-8")

    program = shutil.which("modelfuzz")
    if not program:
        raise NoModelfuzz("only modelfuzz can check the spec, but it is not on PATH")

    command = [os.path.abspath(program), "validate", *FAILURE["validate"], log, "--format=json"]
    done = subprocess.run(command, cwd=folder, capture_output=True, encoding="utf-8", check=False)
    try:
        [report] = json.loads(done.stdout)["logs"]
    except ValueError:
        raise NoModelfuzz(f"{program} could not check the spec:\n{done.stderr.strip()}") from None

    if report["verdict"] not in ("accepted", "rejected"):
        raise NoModelfuzz(f"modelfuzz has no verdict: {report['error']['message']}")
    return report["rejection"]


def judge(rejection):
    if not rejection:
        return False, "modelfuzz checked this run against the spec, and accepted it"

    # The cause starts with the name of the check, except for histories.
    explanation = f"{rejection['cause']}\n{rejection['reason'].rstrip()}"
    if rejection["cause"] not in (FAILURE["class"], FAILURE["class"].partition(": ")[2]):
        raise CannotTell(f"modelfuzz found another failure: {explanation}")
    return True, explanation
