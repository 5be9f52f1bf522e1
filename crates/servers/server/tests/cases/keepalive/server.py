"""A correct server. GET asks the first node that answers, and TCP gives up on a silent node after three seconds."""

import socket
import sys
import threading


def accept(address, function):
    listener = socket.create_server(address)
    while True:
        threading.Thread(target=function, args=[listener.accept()[0]]).start()


def connect(number):
    peer = socket.create_connection((f"127.0.1.{number}", 19000), timeout=1)
    peer.settimeout(None)
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
    peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 3000)
    return peer


def ask():
    for number in 1, 2, 3:
        try:
            peer = peers.pop(number, None) or connect(number)
            peer.send(b"?")
            if peer.recv(1):
                peers[number] = peer
                return b"ok\n"
        except OSError as error:
            print(f"n{number}: {error}", flush=True)
    return b"error\n"


def echo(peer):
    while peer.recv(1):
        peer.send(b"!")


def serve(client):
    while client.recv(99):
        with lock:
            client.send(ask())


peers, lock = {}, threading.Lock()
threading.Thread(target=accept, args=[("127.0.1." + sys.argv[2][1:], 19000), echo]).start()
accept(("127.0.0.1", int(sys.argv[1])), serve)
