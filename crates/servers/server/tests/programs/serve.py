"""Runs the Python code of a test as a server.

usage: serve.py PORT NODE CODE_FILE

The code runs when the server starts. It can use all names of this file. Each request is the
name of a function to call, such as `write` or `read`.
"""

import os
import socket
import sys
from _thread import start_new_thread

PORT = int(sys.argv[1])
NODE = sys.argv[2]


def append(name, text):
    with open(name, "a") as file:
        file.write(text)


def sync(name):
    file = os.open(name, os.O_RDONLY)
    os.fsync(file)
    os.close(file)


def contents(name):
    with open(name) as file:
        return file.read()


def print_files():
    """Prints the files of the working directory, for example `[log=abc new=]`."""
    files = " ".join(f"{name}={contents(name)}" for name in sorted(os.listdir()))
    print(f"[{files}]")


def in_thread(function):
    start_new_thread(function, ())


def write():
    pass


def read():
    pass


def serve():
    listener = socket.create_server(("127.0.0.1", PORT))
    while True:
        client, _ = listener.accept()
        for request in client.makefile():
            globals()[request.strip()]()
            client.sendall(b"ok\n")


exec(contents(sys.argv[3]))
serve()
