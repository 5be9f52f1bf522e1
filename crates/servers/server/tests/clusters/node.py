"""Runs one node of a scenario, on Linux or in the simulation: node.py NUMBER NETWORK START CODE_FILE

NETWORK is an address without its last number, and START is the Unix time at which the scenario
begins. The scenario's code can use every name in this file.
"""

import errno
import os
import signal
import socket
import struct
import sys
import time

NUMBER, NETWORK, START = int(sys.argv[1]), sys.argv[2], float(sys.argv[3])
IS_RESTART = os.path.exists("started")


def now():
    return time.time() - START


def at(seconds):
    time.sleep(max(0, seconds - now()))


def observe(text, timed=True):
    print(f"{now():.1f}" if timed else "-", text, flush=True)


def attempt(call, *arguments, timed=True):
    """Observes the result or the error of a call."""
    try:
        result = call(*arguments)
    except OSError as error:
        result = errno.errorcode.get(error.errno, "the program's timeout")
    observe(f"{call.__name__}: {result}", timed)


def address(number):
    return f"{NETWORK}.{number}", 5000


def udp():
    own = socket.socket(type=socket.SOCK_DGRAM)
    own.bind(address(NUMBER))
    return own


def tcp(**options):
    """Returns a socket with options such as `SO_KEEPALIVE=1`."""
    own = socket.socket()
    for name, value in options.items():
        level = socket.SOL_SOCKET if name.startswith("SO_") else socket.IPPROTO_TCP
        own.setsockopt(level, getattr(socket, name), value)
    return own


def listen(**options):
    listener = tcp(SO_REUSEADDR=1, **options)
    listener.bind(address(NUMBER))
    listener.listen()
    return listener


def accept(**options):
    return listen(**options).accept()[0]


def connect(**options):
    """Connects to n1, once it has had time to listen."""
    at(0.3)
    own = tcp(**options)
    own.connect(address(1))
    return own


def on_sigterm(handler):
    signal.signal(signal.SIGTERM, lambda *_: handler())


KEEPALIVE = {"SO_KEEPALIVE": 1, "TCP_KEEPIDLE": 2, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 3}
NO_LINGER = struct.pack("ii", 1, 0)
ONE_SECOND = struct.pack("qq", 1, 0)

os.fsync(os.open("started", os.O_CREAT | os.O_WRONLY))
at(0)
with open(sys.argv[4]) as code:
    exec(code.read())
while True:
    signal.pause()
