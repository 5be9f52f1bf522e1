#!/usr/bin/env python3
"""Repeats a schedule of modelfuzz with real processes, and without modelfuzz.

The script kills, starts and suspends the processes and sends the requests of clients. It cannot
decide when messages arrive. So some failures need several attempts, and failures that depend on the
order of messages may not repeat.

Usage: python3 SCRIPT [FOLDER]    The folder gets the files and the output of the servers.
"""

import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time

NODES = json.loads(r"""@NODES@""")
FORM = json.loads(r"""@FORM@""")
USES_FRAMES = json.loads("@USES_FRAMES@")
SETTLE = float("@SETTLE@")
STEPS = json.loads(r"""@STEPS@""")

# The system selects free ports.
sockets = {name: socket.create_server(("127.0.0.1", 0)) for name in NODES}
ports = {name: listener.getsockname()[1] for name, listener in sockets.items()}
for listener in sockets.values():
    listener.close()

root = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else tempfile.mkdtemp(prefix="servers-"))
processes = {}


def fill(text, folder):
    """Replaces the placeholders for folders and ports."""
    for name, port in ports.items():
        text = text.replace(f"{{port.{name}}}", str(port))
    return text.replace("{folder}", str(folder))


def prepare(node, folder, environment):
    """Creates the folder of a node with its first files, and runs the command `setup`."""
    folder.mkdir(parents=True)
    for name, kind, content, is_executable in node["files"]:
        path = folder / name
        if kind == "folder":
            path.mkdir(0o700, parents=True, exist_ok=True)
            continue

        path.parent.mkdir(0o700, parents=True, exist_ok=True)
        is_text = kind == "text"
        path.write_bytes(fill(content, folder).encode() if is_text else bytes.fromhex(content))
        path.chmod(0o700 if is_executable else 0o600)

    if node["setup"]:
        command = [fill(word, folder) for word in node["setup"]]
        subprocess.run(command, cwd=folder, env=environment, check=True)


def start(name):
    """Starts a node in its folder, which keeps its files after a crash."""
    node, folder = NODES[name], root / name
    own = {variable: fill(value, folder) for variable, value in node["environment"].items()}
    environment = {**os.environ, **own}
    if not folder.exists():
        prepare(node, folder, environment)

    command = [fill(word, folder) for word in node["command"]]
    with open(root / f"{name}.out", "a", encoding="utf-8") as output:
        processes[name] = subprocess.Popen(
            command, cwd=folder, stdout=output, stderr=output, env=environment
        )


def ask(name, text):
    """Sends a request and returns the beginning of the reply."""
    try:
        with socket.create_connection(("127.0.0.1", ports[name]), timeout=2) as client:
            request = fill(text, root).encode()
            if USES_FRAMES:
                client.sendall(len(request).to_bytes(4, "big") + request)
                with client.makefile("rb") as reply:
                    length = int.from_bytes(reply.read(4), "big")
                    return reply.read(min(length, 1000)).decode(errors="replace")

            client.sendall(request + b"\r\n")
            return client.recv(1000).decode(errors="replace").strip()
    except OSError as error:
        return f"no reply: {error}"


def step(kind, name, argument):
    """Carries out a choice of the schedule."""
    if kind == "wait":
        time.sleep(argument)
    elif kind == "ask":
        print("   ", ask(name, argument))
    elif kind == "start" and processes[name].poll() is not None:
        start(name)
    elif kind == "upgrade" and processes[name].poll() is not None:
        NODES[name]["command"] = NODES[name]["upgrade"]
        start(name)
    elif kind == "kill":
        processes[name].kill()
        processes[name].wait()
    elif kind == "suspend":
        processes[name].send_signal(signal.SIGSTOP)
        time.sleep(argument)
        processes[name].send_signal(signal.SIGCONT)


for name in NODES:
    start(name)
time.sleep(1)

for name, text in FORM:
    print(f"{name}: {text}: {ask(name, text)}")
time.sleep(SETTLE)

for choice, steps in STEPS:
    print(choice if steps else f"{choice} (this script cannot do that)", flush=True)
    for kind, name, argument in steps:
        step(kind, name, argument)
time.sleep(1)

for name, process in processes.items():
    code = process.poll()
    state = "runs" if code is None else f"ended by itself with code {code}"
    print(f"{name}: {state}; output in {root / name}.out")
    process.kill()
