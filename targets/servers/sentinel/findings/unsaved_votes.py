#!/usr/bin/env python3
"""Shows that a sentinel votes twice in an epoch after a failed write. See ../FINDINGS.md.

findings/unsaved_votes.py DIRECTORY
"""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))
from cluster import Cluster, wait_until


def votes_of_n3(cluster):
    """Returns the candidate and epoch for each vote that n3 cast."""
    lines = [line for node, line in cluster.lines() if node == "n3"]
    return [line.split()[-2:] for line in lines if "+vote-for-leader" in line]


with Cluster(sys.argv[1]) as cluster:
    cluster.start_all()

    # Without its directory, n3 cannot write its configuration. A full disk has the same effect.
    directory = cluster.directory / "n3"
    directory.rename(cluster.directory / "away")
    cluster.kill("n4")
    wait_until(lambda: votes_of_n3(cluster), "n3 votes")
    first, epoch = votes_of_n3(cluster)[0]

    cluster.kill("n3")
    (cluster.directory / "away").rename(directory)
    cluster.start("n3")

    # Another candidate asks for a vote in the same epoch. An id is twenty times the node's name.
    other = "n1" * 20 if first != "n1" * 20 else "n2" * 20
    port = str(cluster.ports["n4"])
    cluster.call("n3", "SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", port, epoch, other)

    cluster.print_events("Sentinel ID", "WARNING: Sentinel", "+vote")
    if [other, epoch] not in votes_of_n3(cluster):
        sys.exit("n3 voted only once")
    print("BUG: n3 voted twice in one epoch")
