#!/usr/bin/python3
"""Reproduces the finding without modelfuzz: stalled_controller.py JAR_DIRECTORY [control]

The script needs libfaketime, and exits with code 1 if the bug occurs. In the control, the clock
goes back while no record waits in the leader's memory.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SETTINGS = """
process.roles=controller
node.id={number}
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:19091,2@127.0.0.1:19092,3@127.0.0.1:19093
listeners=CONTROLLER://127.0.0.1:1909{number}
log.dirs=data
"""

# Only the wall clock changes, and it follows the file `clock`.
FAKE_TIME = {
    "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1",
    "FAKETIME_TIMESTAMP_FILE": "clock",
    "FAKETIME_NO_CACHE": "1",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    "FAKETIME_FORCE_MONOTONIC_FIX": "0",
}


class Controller:
    """A controller with the default settings."""

    def __init__(self, parent, number):
        self.directory = Path(parent, f"n{number}")
        self.directory.mkdir()
        self.metadata = self.directory / "data/__cluster_metadata-0"
        (self.directory / "settings").write_text(SETTINGS.format(number=number))
        self.set_clock(0)

        java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{Path(sys.argv[1]).resolve()}/*"]
        tool = ["kafka.tools.StorageTool", "format", "--config=settings"]
        with (self.directory / "log").open("w") as log:
            options = {"cwd": self.directory, "stdout": log, "stderr": log}
            subprocess.check_call([*java, *tool, "--cluster-id=bW9kZWxmdXp6LWthZmthMQ"], **options)
            self.process = subprocess.Popen(
                [*java, "kafka.Kafka", "settings"], env=os.environ | FAKE_TIME, **options
            )

    def set_clock(self, minutes):
        """Sets the difference between the controller's wall clock and the real time."""
        (self.directory / "next").write_text(f"{minutes:+}m")
        (self.directory / "next").rename(self.directory / "clock")

    def leader(self):
        return json.loads((self.metadata / "quorum-state").read_text())["leaderId"]

    def log_size(self):
        return sum(file.stat().st_size for file in self.metadata.glob("*.log"))

    def writes_within(self, seconds):
        size = self.log_size()
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if self.log_size() > size:
                return True
            time.sleep(0.002)
        return False


def shows_bug(controllers, is_control):
    # An idle leader writes a record every 500 ms. Ten writes show that startup is complete.
    for controller in controllers * 10:
        if not controller.writes_within(60):
            raise TimeoutError((controller.directory / "log").read_text())
    leader = controllers[controllers[0].leader() - 1]
    leader.writes_within(20)

    for jumps in range(1, 21):
        # The next record waits in memory for the last 25 ms of the 500 ms.
        time.sleep(0.2 if is_control else 0.48)
        leader.set_clock(-10 * jumps)
        if leader.writes_within(20):
            continue

        print(
            f"after jump {jumps}, the leader {leader.directory.name} wrote nothing for 20 seconds"
        )
        print("the controllers follow:", [controller.leader() for controller in controllers])

        # The stall must end when the clock is right again.
        leader.set_clock(0)
        return leader.writes_within(20)
    return False


def main():
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["control"]):
        print(__doc__, file=sys.stderr)
        return 2

    controllers = []
    with tempfile.TemporaryDirectory() as directory:
        try:
            for number in [1, 2, 3]:
                controllers.append(Controller(directory, number))
            occurred = shows_bug(controllers, is_control=len(sys.argv) == 3)
        finally:
            for controller in controllers:
                controller.process.kill()
                controller.process.wait()

    print("the bug occurred" if occurred else "the bug did not occur")
    return int(occurred)


if __name__ == "__main__":
    sys.exit(main())
