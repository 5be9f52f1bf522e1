"""n1 sends its time every 0.1 seconds. n2 has no periodic timer, and ends if nothing arrives for one second."""

import socket
import sys
import time

clients = socket.create_server(("127.0.0.1", int(sys.argv[1])))
beats = socket.socket(type=socket.SOCK_DGRAM)
while sys.argv[2] == "n1":
    time.sleep(0.1)
    beats.sendto(b"%.1f" % (time.time() % 100), ("127.0.1.2", 19000))

beats.bind(("127.0.1.2", 19000))
beats.settimeout(1)
while True:
    print(f"sent at {beats.recv(99).decode()}, received at {time.time() % 100:.1f}", flush=True)
