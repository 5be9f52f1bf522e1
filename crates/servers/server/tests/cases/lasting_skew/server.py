"""n1 grants leases of two seconds by the wall clock. A node serves while it has a lease. No pause can stop this for long."""

import socket
import sys
import threading
import time

leases = socket.socket(type=socket.SOCK_DGRAM)
leases.bind(("127.0.1." + sys.argv[2][1:], 19000))
leases.setblocking(False)
end = 0


def renew():
    global end
    while True:
        time.sleep(0.1)
        if sys.argv[2] == "n1":
            end = time.time() + 2
            leases.sendto(b"%f" % end, ("127.0.1.2", 19000))
        try:
            while True:
                end = float(leases.recv(99))
        except OSError:
            pass


def serve(client):
    while client.recv(99):
        client.send(
            b"ok\n"
            if time.time() < end
            else b"error: the lease ended %.1f s ago\n" % (time.time() - end)
        )


threading.Thread(target=renew).start()
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]]).start()
