"""n1 pushes a beat to its subscriber n2, which answers GET after the next beat.

The bug: n2 only reads, with neither a timeout nor SO_KEEPALIVE. So it never notices that n1 has lost power.
"""

import socket
import sys
import threading
import time

FEED = ("127.0.1.1", 19000)
beat = threading.Event()


def start(function, *arguments):
    threading.Thread(target=function, args=arguments).start()


def accept(address, function):
    listener = socket.create_server(address)
    while True:
        start(function, listener.accept()[0])


def push(peer):
    try:
        while peer.send(b"."):
            time.sleep(0.5)
    except OSError:
        peer.close()


def subscribe():
    while True:
        try:
            with socket.create_connection(FEED) as feed:
                if "keepalive" in sys.argv:
                    feed.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                    feed.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 2)
                while feed.recv(1):
                    beat.set()
        except OSError:
            time.sleep(0.5)


def serve(client):
    while client.recv(99):
        beat.clear()
        client.send(b"ok\n" if sys.argv[2] == "n1" or beat.wait(2) else b"error: no beat\n")


if sys.argv[2] == "n1":
    start(accept, FEED, push)
else:
    start(subscribe)
accept(("127.0.0.1", int(sys.argv[1])), serve)
