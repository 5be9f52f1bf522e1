#!/usr/bin/env python3
"""Shows that a sentinel votes twice in an epoch if it could not write its first vote. See ../FINDINGS.md.

findings/unsaved_votes.py FOLDER
"""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))
from cluster import Cluster, wait_until

with Cluster(sys.argv[1]) as cluster:
    cluster.start_all()
    # Without its folder, n3 cannot write its configuration. A full disk has the same effect.
    folder = cluster.folder / "n3"
    folder.rename(cluster.folder / "away")
    cluster.kill("n4")
    votes = lambda: [
        line.split()[-2:]
        for node, line in cluster.lines()
        if node == "n3" and "+vote-for-leader" in line
    ]
    wait_until(votes, "n3 votes")
    first, epoch = votes()[0]
    cluster.kill("n3")
    (cluster.folder / "away").rename(folder)
    cluster.start("n3")

    # Another candidate asks for a vote in the same epoch.
    other = "n1" * 20 if first != "n1" * 20 else "n2" * 20
    port = str(cluster.ports["n4"])
    cluster.call("n3", "SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", port, epoch, other)
    for node, line in cluster.lines():
        if node == "n3" and any(
            event in line for event in ("Sentinel ID", "WARNING: Sentinel", "+vote")
        ):
            print(node, line)
