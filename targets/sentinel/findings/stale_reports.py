#!/usr/bin/env python3
"""Shows that one sentinel alone can replace a healthy master shortly after a failover. See ../FINDINGS.md.

findings/stale_reports.py FOLDER
"""

import pathlib
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))
from cluster import SENTINELS, Cluster, wait_until

with Cluster(sys.argv[1]) as cluster:
    cluster.start_all()
    cluster.kill("n4")
    wait_until(lambda: {cluster.master(node) for node in SENTINELS} <= {"n5", "n6"}, "a new master")
    leader = next(node for node, line in cluster.lines() if "+elected-leader" in line)
    alone, other = (node for node in SENTINELS if node != leader)
    master = cluster.master(alone)

    # From now on, two sentinels need a minute to consider a master down, and one needs a second.
    for node in (leader, other):
        cluster.call(node, "SENTINEL", "SET", "mymaster", "down-after-milliseconds", "60000")
    before = len(cluster.lines())
    cluster.signal(master, signal.SIGSTOP)
    wait_until(
        lambda: any("+odown" in line for _, line in cluster.lines()[before:]), "+odown", seconds=10
    )
    cluster.signal(master, signal.SIGCONT)
    time.sleep(5)
    for node, line in cluster.lines()[before:]:
        if any(event in line for event in ("down master", "+try", "+elected", "+switch")):
            print(node, line)
