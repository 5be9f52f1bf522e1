#!/usr/bin/env python3
"""Cuts the power soon after Meilisearch's first start: reproduce.py PATH/meilisearch [control]

The script needs root, and exits with 1 if the server does not start again. With `control`, it syncs
the VERSION file first.
"""

import subprocess
import sys
import time
from pathlib import Path
from urllib.request import Request, urlopen

sys.path.append(str(Path(__file__).resolve().parents[2] / "servers"))
from real_disk import Disk

ADDRESS = "127.0.0.1:17700"


def start(program, disk):
    """Starts the server, and waits until it answers or exits."""
    command = [program, "--no-analytics", "--log-level=ERROR", f"--http-addr={ADDRESS}"]
    server = subprocess.Popen(command, cwd=disk.path)

    while server.poll() is None:
        try:
            urlopen(f"http://{ADDRESS}/health").close()
            break
        except OSError:
            time.sleep(0.2)
    return server


def kill(server):
    server.kill()
    server.wait()


def main():
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["control"]):
        print(__doc__, file=sys.stderr)
        return 2
    program = Path(sys.argv[1]).resolve()

    with Disk() as disk:
        version = disk.path / "data.ms/VERSION"
        server = start(program, disk)
        if sys.argv[2:]:
            subprocess.run(["sync", version], check=True)

        headers = {"Content-Type": "application/json"}
        urlopen(Request(f"http://{ADDRESS}/indexes/a/documents", b'[{"id": 1}]', headers)).close()
        time.sleep(2)
        with disk.without_power():
            kill(server)

        print(f"VERSION contains {version.read_text()!r}")
        server = start(program, disk)
        has_exited = server.poll() is not None
        kill(server)

    print("the bug occurred" if has_exited else "the server started")
    return int(has_exited)


sys.exit(main())
