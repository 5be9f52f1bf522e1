"""An HTTP store that needs a token, starts sealed, and neither replicates nor persists its data.

usage: sealed.py PORT

It can be unsealed a second after its first request. Each boot has its own token, unless the
environment has TOKEN.
"""

import json
import os
import socket
import sys
import time
from _thread import start_new_thread

with open("/proc/sys/kernel/random/boot_id") as file:
    TOKEN = os.environ.get("TOKEN", file.read().strip())

data = {}
state = {}


def answer(words, headers):
    """Returns a status and a body, which also serves as the location of a redirect."""
    age = time.monotonic() - state.setdefault("first_request", time.monotonic())

    match words:
        case ["init"]:
            return 200, json.dumps({"keys": ["secret"], "cluster": "blue"})
        case ["unseal", "secret"]:
            state["is_open"] = age >= 1
            return 200, "open" if state["is_open"] else "not yet"
        case ["header", name]:
            return 200, headers.get(name, "none")
        case ["host"]:
            return 200, socket.gethostname()
        case ["redirect", authority]:
            return 307, f"http://{authority}/host"
        case ["error", status, text]:
            return int(status), text
        case _ if not state.get("is_open"):
            return 503, "sealed"
        case ["login"]:
            return 200, TOKEN
        case _ if headers.get("token") != TOKEN:
            return 401, "wrong token"
        case ["set", key, value]:
            data[key] = value
            # A follower of Vault does this if it loses the leader's reply.
            return (307, "http://elsewhere/") if key == "key2" else (200, "null")
        case ["get", key]:
            return 200, data.get(key, "null")


def serve(connection):
    lines = connection.makefile()
    for line in lines:
        headers = dict(header.strip().split(": ") for header in iter(lines.readline, "\n"))
        status, body = answer(line.split()[1][1:].split("/"), headers)

        head = f"HTTP/1.1 {status} X\r\nLocation: {body}\r\nContent-Length: {len(body)}"
        connection.sendall(f"{head}\r\n\r\n{body}".encode())


listener = socket.create_server(("", int(sys.argv[1])))
while True:
    start_new_thread(serve, (listener.accept()[0],))
