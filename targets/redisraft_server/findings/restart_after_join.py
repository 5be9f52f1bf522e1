#!/usr/bin/env python3
"""Shows that a server never starts again if it is killed just after joining. See ../FINDINGS.md.

    REDIS_RAFT=FOLDER findings/restart_after_join.py NEW_FOLDER

The first folder contains redis-server and redisraft.so. The script uses the ports 27001 and 27002.
It repeats the experiment in subfolders until the server is killed at the right time.
"""

import os
import pathlib
import socket
import subprocess
import sys
import time

PROGRAMS = pathlib.Path(os.environ["REDIS_RAFT"]).resolve()
MAX_ATTEMPTS = 20


def start(folder, number):
    """Starts a server in a folder of its own."""
    folder = folder / f"n{number}"
    folder.mkdir(parents=True, exist_ok=True)

    port = str(27000 + number)
    command = [PROGRAMS / "redis-server", "--bind", "127.0.0.1", "--port", port]
    command += ["--save", "", "--crash-memcheck-enabled", "no"]
    command += ["--loadmodule", PROGRAMS / "redisraft.so", "--raft.addr", f"127.0.0.1:{port}"]

    with open(folder / "output", "a") as output:
        return subprocess.Popen(command, cwd=folder, stdout=output, stderr=output)


def call(number, request):
    """Sends a request and returns the reply. Waits until the server accepts connections."""
    for _ in range(200):
        try:
            with socket.create_connection(("127.0.0.1", 27000 + number)) as connection:
                connection.sendall(f"{request}\r\n".encode())
                return connection.recv(1000).decode().strip()
        except ConnectionRefusedError:
            time.sleep(0.05)
    sys.exit(f"n{number} does not accept connections")


def kill(process):
    process.kill()
    process.wait()


def attempt(folder):
    """Returns whether n2 does not start again."""
    first, second = start(folder, 1), start(folder, 2)
    print("n1 creates a cluster:", call(1, "RAFT.CLUSTER INIT").split()[0])
    print("n2 joins:", call(2, "RAFT.CLUSTER JOIN 127.0.0.1:27001"))

    # The first heartbeat of the leader creates this file. A moment later, the leader sends entries.
    while not (folder / "n2" / "redisraft.db.meta").exists():
        pass
    kill(second)

    codes = []
    for _ in range(3):
        second = start(folder, 2)
        time.sleep(2)
        codes.append(second.poll())
        kill(second)
    kill(first)

    print("n2 was killed and started three times. Exit codes:", *codes)
    return None not in codes


def main():
    for number in range(1, MAX_ATTEMPTS + 1):
        folder = pathlib.Path(sys.argv[1]).resolve() / str(number)
        if attempt(folder):
            lines = (folder / "n2" / "output").read_text(errors="replace").splitlines()
            print(next(line for line in lines if "Assertion" in line))
            return

    sys.exit("n2 always started again")


if __name__ == "__main__":
    main()
