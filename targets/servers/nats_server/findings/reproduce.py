#!/usr/bin/env python3
"""Reproduces a bug from FINDINGS.md without modelfuzz: reproduce.py BUG NATS_SERVER [control]

The script exits with code 1 if the bug occurs. The control skips the step that causes the bug.
Simulating a power failure requires root.
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2]))
from real_disk import Disk

NODES = [1, 2, 3]
CLIENTS, ROUTES, MONITORS = 24220, 26220, 28220


class Cluster:
    """Three servers with the stream `test`."""

    def __init__(self, directory, sync_interval="2m"):
        self.directory = directory
        self.sync_interval = sync_interval
        self.servers = {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill(*self.servers)

    def form(self, **settings):
        self.start(*NODES)
        create_stream("test", **settings)

    def start(self, *nodes, wait=15):
        """Starts servers, and leaves them time for their elections."""
        settings = Path(self.directory, "nats.conf")
        settings.write_text(f'jetstream {{ sync_interval: "{self.sync_interval}" }}')
        routes = ",".join(f"nats://127.0.0.1:{ROUTES + other}" for other in NODES)

        for node in nodes:
            command = [sys.argv[2], f"--config={settings}", f"--store_dir={self.directory}/{node}"]
            command += [f"--name=n{node}", "--addr=127.0.0.1", f"--port={CLIENTS + node}"]
            command += [f"--http_port={MONITORS + node}", "--cluster_name=test"]
            command += [f"--cluster=nats://127.0.0.1:{ROUTES + node}", f"--routes={routes}"]
            self.servers[node] = subprocess.Popen([*command, f"--log={self.directory}/{node}.log"])
        time.sleep(wait)

    def kill(self, *nodes):
        for node in nodes:
            self.servers[node].kill()
            self.servers[node].wait()

    def take_snapshots(self):
        """Restarts the servers gracefully, because snapshots would otherwise take minutes."""
        time.sleep(1)
        for server in self.servers.values():
            server.terminate()
            server.wait()
        self.start(*NODES)

    def print_last_errors(self):
        for node in NODES:
            lines = Path(self.directory, f"{node}.log").read_text().splitlines()
            print(f"n{node}:", *[line for line in lines if "[ERR]" in line][-1:])


def replies(subject, body, headers=(), timeout=10):
    text = "" if body is None else json.dumps(body)
    command = f"PUB {subject} reply {len(text)}"
    if headers:
        head = "\r\n".join(["NATS/1.0", *headers, "", ""])
        text = head + text
        command = f"HPUB {subject} reply {len(head)} {len(text)}"

    with socket.create_connection(("127.0.0.1", CLIENTS + 1), timeout) as connection:
        lines = ['CONNECT {"headers": true}', "SUB reply 1", command, text, ""]
        connection.sendall("\r\n".join(lines).encode())
        yield from (json.loads(line) for line in connection.makefile() if line.startswith("{"))


def request(subject, body, headers=()):
    return next(replies(subject, body, headers))


def fetch():
    """Asks the consumer for one message, and returns all messages that arrive."""
    messages = []
    with contextlib.suppress(TimeoutError):
        for message in replies("$JS.API.CONSUMER.MSG.NEXT.test.worker", 1):
            messages.append(message)
    return messages


def count_messages(node):
    with urllib.request.urlopen(f"http://127.0.0.1:{MONITORS + node}/jsz") as reply:
        return json.load(reply)["messages"]


def wait_for_metadata_leader():
    for _ in range(300):
        with contextlib.suppress(TimeoutError):
            if "error" not in next(replies("$JS.API.STREAM.NAMES", None, timeout=0.1)):
                return
            time.sleep(0.1)
    raise TimeoutError("the servers have not elected a metadata leader")


def create_stream(name, **settings):
    request(f"$JS.API.STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, **settings})


def replayed_delete(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory) as cluster:
        cluster.form()
        print("publish:", request("test", "first"))
        if not is_control:
            body = {"seq": 2, "no_erase": True}
            print("delete:", request("$JS.API.STREAM.MSG.DELETE.test", body))
        print("publish:", request("test", "second"))

        # The followers apply the message, and write it to their files.
        time.sleep(3)
        print("messages before the crash:", [count_messages(node) for node in NODES])

        cluster.kill(3)
        cluster.start(3)

        counts = [count_messages(node) for node in NODES]
        print("messages after the restart:", counts)
        return min(counts) < 2


def evicted_message(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form(max_msgs=3, allow_msg_ttl=True)
        for message in range(1, 5):
            headers = ["Nats-TTL: 2s"] if message == 2 and not is_control else []
            print("publish:", request("test", message, headers))

        time.sleep(5)
        before = [count_messages(node) for node in NODES]
        print("messages before the crash:", before)

        cluster.kill(3)
        cluster.start(3)

        after = [count_messages(node) for node in NODES]
        print("messages after the restart:", after)
        return after != before


def unwanted_message(is_control):
    def create_consumer(name, policy):
        settings = {"durable_name": name, "ack_policy": "explicit", "deliver_policy": policy}
        body = {"stream_name": "test", "config": settings}
        request(f"$JS.API.CONSUMER.DURABLE.CREATE.test.{name}", body)

    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form(retention="interest")
        create_consumer("old", "all")
        if not is_control:
            cluster.kill(3)
        time.sleep(15)

        for message in range(2):
            print("publish:", request("test", message))
        create_consumer("new", "last")
        request("$JS.API.CONSUMER.DELETE.test.old", None)

        if not is_control:
            cluster.start(3)
        time.sleep(10)

        counts = [count_messages(node) for node in NODES]
        print("messages:", counts)
        return len(set(counts)) > 1


def removed_filter(is_control):
    def set_consumer(**settings):
        settings |= {"durable_name": "worker", "ack_policy": "explicit"}
        request("$JS.API.CONSUMER.CREATE.test.worker", {"stream_name": "test", "config": settings})

    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form(retention="interest", subjects=["test.>"])
        set_consumer(filter_subject="test.a")
        print("publish:", request("test.a", "first"))
        time.sleep(1)
        if not is_control:
            set_consumer()
        print("publish:", request("test.a", "second"))

        time.sleep(3)
        before = [count_messages(node) for node in NODES]
        print("messages before the crash:", before)

        cluster.kill(*NODES)
        cluster.start(*NODES)

        after = [count_messages(node) for node in NODES]
        print("messages after the restart:", after)
        return min(before) < 2


def missed_limit(is_control):
    def set_limit(limit):
        settings = {"name": "test", "num_replicas": 3, "max_msgs_per_subject": limit}
        reply = request("$JS.API.STREAM.UPDATE.test", settings)
        print("limit:", reply["config"]["max_msgs_per_subject"])

    with tempfile.TemporaryDirectory() as directory, Cluster(directory) as cluster:
        cluster.form()
        print("publish:", request("test", "first"))
        time.sleep(3)
        cluster.kill(3)
        time.sleep(15)

        print("publish:", request("test", "second"))
        set_limit(1)
        time.sleep(1)
        if not is_control:
            set_limit(-1)
        time.sleep(1)

        # With these messages, the replicas differ whichever Raft group catches up first.
        for message in ["third", "fourth"]:
            print("publish:", request("test", message))
        cluster.start(3)

        counts = [count_messages(node) for node in NODES]
        print("messages:", counts)
        return len(set(counts)) > 1


def purged_message(is_control):
    # The bug needs a queue whose election ends after that of the metadata leader.
    queues = [f"queue{number}" for number in range(20)]

    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form()
        for queue in queues:
            create_stream(queue, retention="workqueue")
        time.sleep(1)
        for queue in queues:
            request(queue, "purged")
            request(f"$JS.API.STREAM.PURGE.{queue}", None)

        time.sleep(3)
        print("messages before the crash:", [count_messages(node) for node in NODES])
        if is_control:
            cluster.take_snapshots()

        cluster.kill(*NODES)
        cluster.start(*NODES, wait=3)
        print("messages after the restart:", [count_messages(node) for node in NODES])

        wait_for_metadata_leader()
        for queue in queues:
            create_stream(f"{queue}_mirror", mirror={"name": queue}, num_replicas=1)
        time.sleep(15)

        mirrors = [request(f"$JS.API.STREAM.INFO.{queue}_mirror", None) for queue in queues]
        copies = sum(mirror["state"]["messages"] for mirror in mirrors)
        print("messages in the mirrors:", copies)
        return copies > 0


def skipped_purge(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form()
        for message in range(3):
            print("publish:", request("test", message))
        body = {"seq": 3} if is_control else {"keep": 1}
        print("purge:", request("$JS.API.STREAM.PURGE.test", body))
        print("publish:", request("test", "last"))

        time.sleep(3)
        before = [count_messages(node) for node in NODES]
        print("messages before the crash:", before)

        cluster.kill(3)
        cluster.start(3)

        after = [count_messages(node) for node in NODES]
        print("messages after the restart:", after)
        return after != before


def skipped_rollup(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form(allow_rollup_hdrs=True)
        print("publish:", request("test", "first"))
        print("publish:", request("test", "second", ["Nats-Rollup: sub"]))
        time.sleep(1)
        settings = {"name": "test", "num_replicas": 3, "allow_rollup_hdrs": is_control}
        request("$JS.API.STREAM.UPDATE.test", settings)

        time.sleep(3)
        before = [count_messages(node) for node in NODES]
        print("messages before the crash:", before)

        cluster.kill(3)
        cluster.start(3)

        after = [count_messages(node) for node in NODES]
        print("messages after the restart:", after)
        return after != before


def empty_mirror(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory) as cluster:
        cluster.form()
        if not is_control:
            for message in range(2):
                request("test", message)
            print("purge:", request("$JS.API.STREAM.PURGE.test", None))
        create_stream("copy", mirror={"name": "test"})
        time.sleep(5)

        # Without the `mirror` setting, the mirror becomes an ordinary stream.
        request("$JS.API.STREAM.UPDATE.copy", {"name": "copy", "num_replicas": 3})
        request("$JS.API.STREAM.LEADER.STEPDOWN.copy", None)
        time.sleep(10)
        for message in range(3):
            print("publish:", request("copy", message))

        time.sleep(10)
        counts = [count_messages(node) for node in NODES]
        print("messages:", counts)
        return min(counts) < 3


def purged_stream(is_control):
    with Disk() as disk, Cluster(disk.path, "always") as cluster:
        cluster.form()
        print("publish:", request("test", "first"))
        cluster.take_snapshots()

        if not is_control:
            print("purge:", request("$JS.API.STREAM.PURGE.test", {"seq": 2}))

        # ext4 writes its journal every five seconds, but new data only after 30 seconds.
        time.sleep(7)
        with disk.without_power():
            cluster.kill(*NODES)
        cluster.start(*NODES)

        for _ in range(6):
            with contextlib.suppress(TimeoutError):
                print("publish:", request("test", "second"))
                return False

        print("no server has answered for a minute")
        cluster.print_last_errors()
        return True


def cut_block(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form()
        for message in range(3):
            print("publish:", request("test", message))
        cluster.take_snapshots()

        cluster.kill(3)
        if not is_control:
            os.truncate(f"{directory}/3/jetstream/$G/streams/test/msgs/1.blk", 50)
        cluster.start(3)

        print("publish:", request("test", "last"))
        time.sleep(15)
        counts = [count_messages(node) for node in NODES]
        print("messages after the restart:", counts)
        return min(counts) < 4


def cut_log(is_control):
    with Disk() as disk, Cluster(disk.path, "always") as cluster:
        cluster.form()
        print("publish:", request("test", "first"))
        time.sleep(1)
        cluster.kill(2)
        time.sleep(20)

        confirmed = request("test", "second")
        print("publish:", confirmed)
        with disk.without_power():
            cluster.kill(1, 3)

        if not is_control:
            for block in disk.path.glob("1/jetstream/$SYS/_js_/S-*/msgs/*.blk"):
                if b"second" in block.read_bytes():
                    os.truncate(block, block.read_bytes().index(b"second"))
        cluster.start(1, 2)
        cluster.start(3)

        later = request("test", "third")
        print("publish:", later)
        return later["seq"] == confirmed["seq"]


def second_consumer(is_control):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, "always") as cluster:
        cluster.form()
        settings = {"durable_name": "worker", "ack_policy": "none"}
        body = {"stream_name": "test", "config": settings}
        request("$JS.API.CONSUMER.DURABLE.CREATE.test.worker", body)
        for number in range(3):
            request("test", {"number": number})
        print("fetch:", fetch())
        cluster.take_snapshots()

        cluster.kill(3)
        if not is_control:
            for snapshot in Path(directory).glob("3/jetstream/$SYS/_js_/C-*/snapshots/snap.*"):
                os.truncate(snapshot, 5)
        cluster.start(3)
        time.sleep(10)

        messages = fetch()
        print("fetch:", messages)
        return len(messages) > 1


BUGS = {
    bug.__name__: bug
    for bug in [
        replayed_delete,
        evicted_message,
        unwanted_message,
        removed_filter,
        missed_limit,
        purged_message,
        skipped_purge,
        skipped_rollup,
        empty_mirror,
        purged_stream,
        cut_block,
        cut_log,
        second_consumer,
    ]
}

if len(sys.argv) < 3 or sys.argv[1] not in BUGS or sys.argv[3:] not in ([], ["control"]):
    print(f"error: invalid arguments: expected {' or '.join(BUGS)}, and a server", file=sys.stderr)
    sys.exit(2)
if BUGS[sys.argv[1]](is_control=len(sys.argv) > 3):
    sys.exit("the bug occurred")
print("the bug did not occur")
