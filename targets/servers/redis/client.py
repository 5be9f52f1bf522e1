"""A client program for Redis. It needs only the standard library of Python."""

import json
import socket
import sys
import threading

OUTPUT = threading.Lock()


def send(port, command):
    """Sends a command of Redis, and returns its outcome."""
    with socket.create_connection(("127.0.0.1", port)) as server:
        server.sendall(f"{command}\r\n".encode())
        replies = server.makefile()
        reply = replies.readline().strip()

        if reply.startswith("-READONLY"):
            return {"failed": reply}
        if reply in ("+OK", "$-1"):
            return {"result": None}
        if reply.startswith("$"):
            return {"result": int(replies.readline())}
        return {"unknown": reply or "the connection was closed"}


def handle(call):
    """Carries out a call, and prints its outcome."""
    command = {"set": "SET {key} {value}", "get": "GET {key}"}[call["operation"]]
    try:
        outcome = send(call["port"], command.format(**call["arguments"]))
    except OSError as error:
        outcome = {"unknown": str(error)}

    with OUTPUT:
        print(json.dumps({"id": call["id"], **outcome}), flush=True)


for line in sys.stdin:
    threading.Thread(target=handle, args=[json.loads(line)]).start()
