"""The functions that `steps` calls."""

import contextlib
import signal
import threading
import time

from .clients import CHANGED, CONNECTIONS, DELAYS, CallError, Connection, Task, read_answers
from .recorded import CLUSTER
from .servers import OPTIONS, PROGRAMS, Program, ServerEnded, check_running
from .values import SAVED, CannotTell, matches, to_json, to_text

# All servers, including those that are down, by name.
SERVERS = {}

# The calls, outcomes and items in the order in which the script saw them.
HISTORY = []
CALLS = {}

# The changed results of status requests, with crashes and restarts.
STATUS_EVENTS = []
# The last task and the last result of each status request, by node and name.
STATUS_TASKS = {}
STATUSES = {}
# The numbers of status events at the times when the cluster should have healed.
HEALING_POINTS = []

# The parts of the execution that the script could not repeat.
LEFT_OUT = set()
# The exceptions of other threads.
ERRORS = []

FORM_SECONDS = 60


class Earlier:
    """An argument that is a part of the result of an earlier call, such as `items.0.revision`."""

    def __init__(self, number, path):
        self.number = number
        self.path = path

    def value(self):
        """Raises LookupError or TypeError if the result does not have this part."""
        value = CALLS[self.number].outcome["result"]
        for name in filter(None, self.path.split(".")):
            value = value[int(name) if isinstance(value, list) else name]
        return value


def say(text):
    with CHANGED:
        print(text, flush=True)


def wait_until(is_done, seconds):
    """Returns whether the condition became true in time. Raises the errors of other threads."""
    deadline = time.monotonic() + seconds
    while True:
        check_running()
        with CHANGED:
            if ERRORS:
                raise ERRORS[0]
            if is_done():
                return True
            if time.monotonic() >= deadline:
                return False
            CHANGED.wait(min(0.02, deadline - time.monotonic()))


def wait(seconds):
    wait_until(lambda: False, seconds)


def wait_for_ports(nodes, seconds):
    """Waits until servers listen. In the simulation, the start of a server takes no time."""
    deadline = time.monotonic() + seconds
    for node in nodes:
        while time.monotonic() < deadline:
            try:
                Connection.take(node).release(may_reuse=not CLUSTER["client"])
                break
            except CallError:
                wait(0.02)


def form_cluster():
    say("forming the cluster")
    for index, description in enumerate(CLUSTER["servers"]):
        server = SERVERS[f"n{index + 1}"] = Program(f"n{index + 1}", index + 1, description)
        server.create_files()
        if CLUSTER["setup"]:
            server.run_setup(CLUSTER["setup"])

    for server in SERVERS.values():
        server.start(server.description["command"])
    if CLUSTER["client"]:
        client = Program("client", len(SERVERS) + 1, CLUSTER["client"])
        client.create_files()
        client.start(CLUSTER["client"]["command"])
        threading.Thread(target=read_answers, args=[client.process.stdout], daemon=True).start()

    try:
        wait_for_ports(SERVERS, FORM_SECONDS if CLUSTER["operations"] else OPTIONS.patience)
        for step in CLUSTER["form"]:
            for node in step["nodes"]:
                repeat_until_done(step, node)
        wait(CLUSTER["settle"])
    except ServerEnded as ended:
        raise CannotTell(f"the cluster did not form: {ended}") from None

    ask_status()
    for step in CLUSTER["start"]:
        for node in step["nodes"]:
            wait_for_outcome(Task(step["plan"], node), 0.05)


def repeat_until_done(step, node):
    """Sends a request of `form` until the reply is right."""
    deadline = time.monotonic() + FORM_SECONDS
    while True:
        task = Task(step["plan"], node)
        if not wait_for_outcome(task, FORM_SECONDS):
            raise CannotTell(f"the cluster did not form: {node} ignores `{step['plan']['name']}`")

        result = task.outcome.get("result")
        is_done = matches(step["until"], task.text) if "until" in step else "result" in task.outcome
        if is_done and "save" not in step:
            return
        if is_done and result is not None:
            SAVED.setdefault(step["save"], {})[node] = result
            return

        if time.monotonic() >= deadline:
            request = step["plan"]["name"]
            raise CannotTell(f"the cluster did not form: {node} answers `{request}`: {task.text}")
        wait(0.5)


def wait_for_outcome(task, seconds):
    return wait_until(lambda: task.outcome, seconds)


@contextlib.contextmanager
def choice(text):
    say(text)
    yield
    ask_status()
    wait(0)


def cannot_repeat(what):
    say(f"    this script cannot repeat {what}")
    LEFT_OUT.add(what)


def call(number, node, operation, arguments):
    """Begins a call. The next steps do not wait for its outcome."""
    for name, value in arguments.items():
        if isinstance(value, Earlier):
            try:
                arguments[name] = value.value()
            except (LookupError, TypeError, ValueError):
                cannot_repeat(f"call {number} without a result of call {value.number}")
                return

    def report(event):
        if CLUSTER["numeric_results"]:
            event = numeric_outcome(event)
        HISTORY.append({"call": number, **event})

        kind = event["event"]
        content = event[{"Returned": "result", "Streamed": "item"}.get(kind, "error")]
        word = "is unknown" if kind == "Unknown" else kind.lower()
        say(f"    call {number} {word}: {to_json(content)[:300]}")

    event = {"call": number, "node": node, "operation": operation, "arguments": arguments}
    with CHANGED:
        HISTORY.append({"event": "Called", **event})
    task = CALLS[number] = Task(CLUSTER["operations"][operation], node, arguments, report)

    # The request should arrive before the next step.
    wait_until(lambda: task.connections or task.outcome, OPTIONS.patience)
    wait_for_outcome(task, 0.05)


def numeric_outcome(event):
    """Converts the outcome of a request of the table `requests`, whose results are numbers."""
    if event["event"] != "Returned":
        return {"event": "Unknown", "error": event.get("error")}

    text = to_text(event["result"]).strip()
    number = {"null": "0", "false": "0", "true": "1", "ok": "1", "OK": "1"}.get(text, text)
    if not number.isdecimal():
        return {"event": "Unknown", "error": text}
    return {**event, "result": int(number)}


def wait_for(number, items=0):
    """Waits for the outcome of a call, or for some of its items."""

    def is_done():
        if not items:
            return CALLS[number].outcome
        return sum(event["call"] == number and "item" in event for event in HISTORY) >= items

    if number in CALLS and not wait_until(is_done, OPTIONS.patience):
        say(f"    call {number} has no {f'item {items}' if items else 'outcome'} yet")


def kill(node):
    if not SERVERS[node].kill():
        raise ServerEnded(SERVERS[node])

    STATUS_EVENTS.append({"event": "Crash", "i": node, "kept": True})
    for plan in CLUSTER["status"]:
        STATUSES.pop((node, plan["name"]), None)
        STATUS_TASKS.pop((node, plan["name"]), None)


def restart(node, upgrade=False):
    server = SERVERS[node]
    if upgrade:
        server.description["command"] = CLUSTER["upgrade"]

    STATUS_EVENTS.append({"event": "Restart", "i": node})
    server.start(server.description["command"])
    wait_for_ports([node], OPTIONS.patience)


def suspend(node, seconds):
    SERVERS[node].send_signal(signal.SIGSTOP)
    wait(seconds)
    SERVERS[node].send_signal(signal.SIGCONT)


def delay(node, direction):
    """Holds back the "requests" to a node or its "replies" until the next `heal`."""
    with CHANGED:
        DELAYS.add((node, direction))


def break_connections(node):
    with CHANGED:
        for connection in list(CONNECTIONS):
            if connection.node == node:
                connection.close()
        DELAYS.difference_update([(node, "requests"), (node, "replies")])


def heal():
    with CHANGED:
        DELAYS.clear()
        CHANGED.notify_all()


def ask_status():
    """Sends the status requests, and records the results that have changed."""
    for node in SERVERS:
        if node not in PROGRAMS or any(node == delayed for delayed, _ in DELAYS):
            continue

        for plan in CLUSTER["status"]:
            key = (node, plan["name"])
            if key in STATUS_TASKS and not STATUS_TASKS[key].outcome:
                continue

            task = STATUS_TASKS[key] = Task(plan, node)
            if wait_for_outcome(task, OPTIONS.patience) and "result" in task.outcome:
                result = task.outcome["result"]
                if STATUSES.get(key) != to_json(result):
                    STATUSES[key] = to_json(result)
                    STATUS_EVENTS.append({"event": plan["name"], "i": node, "result": result})


def expect_healed():
    ask_status()
    HEALING_POINTS.append(len(STATUS_EVENTS))
