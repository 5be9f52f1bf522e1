"""A server for the tests of workloads. It speaks lines or HTTP, with a thread for each connection.

usage: store.py PORT lines|http

A request is a list of words: a line, or the parts of a path. The first word names a method of
`Commands`.
"""

import json
import os
import socket
import sys
import time
from _thread import start_new_thread

PORT = int(sys.argv[1])
START = time.monotonic()
START_DATE = time.time()
data = {}
watchers = []


class Commands:
    """The commands of one connection. Each returns a status and a body."""

    def __init__(self, send_item):
        self.send_item = send_item
        self.note = None

    def put(self, key, value):
        data[key] = value
        for send_item in watchers:
            send_item(json.dumps({"events": [{"key": key}, {"key": "end"}]}))
        return 200, json.dumps({"size": len(data), "port": PORT})

    def get(self, key):
        return (200, data[key]) if key in data else (404, "error: missing")

    def size(self):
        return 200, str(len(data))

    def echo(self, *words):
        return 200, " ".join(words)

    def sleep(self, seconds):
        time.sleep(float(seconds))
        return 200, f"slept {seconds}"

    def age(self):
        return 200, f"age {int(time.monotonic() - START)}"

    def startup(self):
        return 200, f"took {int(LISTEN_DATE - START_DATE)} s"

    def after(self, seconds):
        return (200, "ok") if time.monotonic() - START > int(seconds) else (503, "error: early")

    def refuse(self, word):
        return 500, f"error: {word}"

    def say(self, *words):
        print(*words, flush=True)
        return 200, "ok"

    def stop(self, value):
        if value == "99":
            self.say("fatal: cannot store", value)
            os._exit(3)
        return 200, "ok"

    def remember(self, note):
        self.note = note
        return self.recall()

    def recall(self):
        return 200, str(self.note)

    def at(self, port, *words):
        if int(port) != PORT:
            return 307, f"http://127.0.0.1:{port}/{'/'.join(words)}"
        return getattr(self, words[0])(*words[1:])

    def watch(self):
        watchers.append(self.send_item)
        return None, json.dumps({"created": True})


def serve_lines(connection):
    def send(line):
        connection.sendall(f"{line}\n".encode())

    commands = Commands(send)
    for line in connection.makefile():
        name, *words = line.split()
        send(getattr(commands, name)(*words)[1])


def serve_http(connection):
    def send_chunk(line):
        connection.sendall(f"{len(line) + 1:x}\r\n{line}\n\r\n".encode())

    commands = Commands(send_chunk)
    lines = connection.makefile()
    for line in lines:
        name, *words = line.split()[1][1:].split("/")
        while lines.readline().strip():
            pass

        status, body = getattr(commands, name)(*words)
        if status is None:
            connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
            send_chunk(body)
        else:
            head = f"HTTP/1.1 {status} X\r\nLocation: {body}\r\nContent-Length: {len(body)}"
            connection.sendall(f"{head}\r\n\r\n{body}".encode())


# A restart resumes from a process that was paused before it used this file.
if "DATA" in os.environ:
    open(os.environ["DATA"], "w").close()

listener = socket.create_server(("127.0.0.1", PORT))
LISTEN_DATE = time.time()
while True:
    start_new_thread(globals()[f"serve_{sys.argv[2]}"], (listener.accept()[0],))
