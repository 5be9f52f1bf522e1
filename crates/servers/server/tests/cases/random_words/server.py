"""Each node sends one kind of message, whose ID is either a number or random letters."""

import base64
import os
import socket
import sys
import time

port, number, style = sys.argv[1:]
clients = socket.create_server(("127.0.0.1", int(port)))
peers = socket.socket(type=socket.SOCK_DGRAM)
peers.bind((f"127.0.1.{number}", 19000))

while True:
    time.sleep(0.2)
    name = hash((time.time(), os.urandom(1)[0])) % 2**48
    text = base64.b64encode(name.to_bytes(6, "big")) if style == "letters" else b"%d" % name
    peers.sendto(b"PING " + text, (f"127.0.1.{3 - int(number)}", 19000))
