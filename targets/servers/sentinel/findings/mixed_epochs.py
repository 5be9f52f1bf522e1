#!/usr/bin/env python3
"""Shows two leaders in the same epoch. See ../FINDINGS.md.

    findings/mixed_epochs.py DIRECTORY

The script repeats the experiment in subdirectories until two sentinels try a failover in the same
epoch. This needs a few attempts.
"""

import pathlib
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))
from cluster import SENTINELS, Cluster, wait_until

MAX_ATTEMPTS = 30


def watch_other_master(cluster):
    """Makes the sentinels watch a second master, n7, which has no replicas."""
    cluster.ports["n7"] = cluster.ports["n6"] + 1
    (cluster.directory / "n7").mkdir()

    for node in SENTINELS:
        with open(cluster.directory / node / "sentinel.conf", "a") as configuration:
            print(f"sentinel monitor other 127.0.0.1 {cluster.ports['n7']} 2", file=configuration)
            print("sentinel down-after-milliseconds other 1400", file=configuration)

    cluster.start("n7")


def nodes_with(cluster, event):
    return [node for node, line in cluster.lines() if f"{event} master mymaster" in line]


def attempt(directory):
    """Returns whether two sentinels became leaders for `mymaster` in epoch 1."""
    with Cluster(directory) as cluster:
        watch_other_master(cluster)
        cluster.start_all()
        time.sleep(3)  # The sentinels also meet at n7.

        cluster.kill("n4")
        cluster.kill("n7")
        wait_until(lambda: nodes_with(cluster, "+elected-leader"), "a leader")
        leader = nodes_with(cluster, "+elected-leader")[0]
        if len(nodes_with(cluster, "+try-failover")) < 2:
            return False

        # The leader is slow. Meanwhile, the failover of n7 starts the next epoch.
        cluster.signal(leader, signal.SIGSTOP)
        time.sleep(1.8)
        cluster.signal(leader, signal.SIGCONT)
        time.sleep(5)

        cluster.print_events(
            "+new-epoch", "+try", "+vote", "voted", "+elected", "+promoted", "+switch"
        )
        return len(set(nodes_with(cluster, "+elected-leader"))) == 2


for number in range(1, MAX_ATTEMPTS + 1):
    if attempt(pathlib.Path(sys.argv[1]) / str(number)):
        break
    print(f"attempt {number}: no second leader")
else:
    sys.exit("no attempt showed the bug")
