#!/usr/bin/env python3
"""Shows that reports about an old master count for its successor. See ../FINDINGS.md.

    findings/stale_reports.py NEW_DIRECTORY [--control]

After a failover, only one sentinel considers the new master down. The quorum is two, but this
sentinel starts another failover. The control first waits until the old reports have expired.

The script uses the ports 27001 to 27006. It exits with 0 if the bug shows, or if the control has no
second failover.
"""

import argparse
import pathlib
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[1]))
from cluster import SENTINELS, Cluster, wait_until

# A sentinel forgets the report of another sentinel after this time.
REPORT_SECONDS = 5


def sentinels_with(cluster, event, master):
    """Returns the sentinels that have logged an event about a master."""
    text = f"{event} master mymaster 127.0.0.1 {cluster.ports[master]}"
    return [node for node, line in cluster.lines() if text in line]


def pause_new_master(cluster, is_control):
    """Causes a failover, pauses the new master until one sentinel notices, and returns it."""
    cluster.kill("n4")
    wait_until(lambda: cluster.has_replaced("n4"), "the sentinels agree on a new master")
    master = cluster.master("n1")

    # A sentinel that has logged +odown has reports about the old master.
    leader = sentinels_with(cluster, "+elected-leader", "n4")[-1]
    others = [node for node in sentinels_with(cluster, "+odown", "n4") if node != leader]
    suspicious = others[0] if others else leader

    # The other sentinels ignore a short pause, as if only one link to the master had failed.
    for node in SENTINELS:
        if node != suspicious:
            cluster.call(node, "SENTINEL", "SET", "mymaster", "down-after-milliseconds", "60000")

    if is_control:
        time.sleep(REPORT_SECONDS + 2)

    cluster.signal(master, signal.SIGSTOP)
    wait_until(lambda: sentinels_with(cluster, "+sdown", master), "a sentinel notices the pause")
    cluster.signal(master, signal.SIGCONT)
    return master


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("directory")
    parser.add_argument("--control", action="store_true")
    options = parser.parse_args()

    with Cluster(options.directory) as cluster:
        cluster.start_all()
        master = pause_new_master(cluster, options.control)
        time.sleep(5)  # Leave time for a second failover.
        is_replaced = cluster.has_replaced(master)

    cluster.print_events("down master", "+try", "+elected", "+switch", "abort")
    if len(set(sentinels_with(cluster, "+sdown", master))) != 1:
        sys.exit("several sentinels noticed the pause: run the script again")

    if options.control:
        if is_replaced or sentinels_with(cluster, "+odown", master):
            sys.exit("the control has reached the quorum")
        print("the master stays")
    elif is_replaced:
        print("BUG: the master was replaced, although only one sentinel considered it down")
    else:
        sys.exit("the master was not replaced")


if __name__ == "__main__":
    main()
