"""A lock server. Each line of its input is a request, such as `c1 acquire`."""

import json
import sys


class LockServer:
    """One lock. A lock that is held for too long expires."""

    def __init__(self) -> None:
        self.holder = None

    def acquire(self, client: str) -> None:
        """Gives the lock to a client if it is free."""
        if self.holder is None:
            self.holder = client
            self.log("Acquire", client)

    def release(self, client: str) -> None:
        """Takes the lock back from the client that holds it."""
        if self.holder == client:
            self.holder = None
            self.log("Release", client)

    def expire(self, client: str) -> None:
        """Takes the lock back because the client was too slow."""
        if self.holder == client:
            self.holder = None
            self.log("Expire", client)

    def log(self, event: str, client: str) -> None:
        """Writes one event to the log."""
        print(json.dumps({"event": event, "client": client, "holder": self.holder}), flush=True)


server = LockServer()
for request in sys.stdin:
    name, action = request.split()
    getattr(server, action)(name)
