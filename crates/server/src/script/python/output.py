"""The output of all servers in its exact order, for a spec that reads this output."""

import contextlib
import os
import socket
import struct
import threading


class MergedOutput:
    """A socket to which all servers write. Linux says which process has written each part."""

    def __init__(self):
        self.reader, self.writer = socket.socketpair()
        self.reader.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        # Each start of a node has a session, whose number is the id of its first process.
        self.nodes = {}
        self.parts = []
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        while True:
            data, credentials, _, _ = self.reader.recvmsg(1 << 16, 64)
            if not data:
                return

            session = struct.unpack_from("i", credentials[0][2])[0]
            with contextlib.suppress(OSError):
                session = os.getsid(session)
            self.parts.append((session, data))

    def save(self, folder):
        """Writes `all.log` with lines such as `n1 | started`, and the log of each node."""
        self.writer.shutdown(socket.SHUT_WR)
        self.thread.join()

        # A crash may cut a line. That line is no event.
        unfinished = {}
        with open(folder / "all.log", "wb") as merged:
            for session, data in self.parts:
                node = self.nodes.get(session, "unknown")
                with open(folder / f"{node}.log", "ab") as log:
                    log.write(data)

                *lines, unfinished[session] = (unfinished.get(session, b"") + data).split(b"\n")
                merged.writelines(f"{node} | ".encode() + line + b"\n" for line in lines)
