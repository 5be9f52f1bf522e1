#!/usr/bin/python3
"""Reproduces a finding without modelfuzz: reproduce.py BUG RABBITMQ_SERVER [FILE_SYSTEM]

The script exits with code 1 if the bug occurs. It needs root, and `erl_call` in the PATH.
"""

import contextlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pika

sys.path.append(str(Path(__file__).resolve().parents[2]))
from real_disk import Disk

QUEUE = '<<"/">>, <<"test">>'

os.environ.update(ERL_EPMD_ADDRESS="127.0.0.1", ERL_EPMD_PORT="24369")


class Node:
    """A node with the default settings, in a cluster with `size` nodes."""

    def __init__(self, disk, number, size):
        self.name = f"n{number}@localhost"
        self.directory = disk.path / f"n{number}"
        self.port = 5680 + number
        self.log = self.directory / "output"
        self.process = None

        settings = [
            f"listeners.tcp.default = 127.0.0.1:{self.port}",
            "distribution.listener.interface = 127.0.0.1",
            "cluster_formation.peer_discovery_backend = classic_config",
        ]
        for other in range(1, size + 1):
            settings.append(f"cluster_formation.classic_config.nodes.{other} = n{other}@localhost")

        self.directory.mkdir()
        (self.directory / "rabbitmq.conf").write_text("\n".join(settings) + "\n")

    def start(self):
        variables = {
            "HOME": self.directory,
            "RABBITMQ_NODENAME": self.name,
            "RABBITMQ_DIST_PORT": str(20000 + self.port),
            "RABBITMQ_CONFIG_FILE": self.directory / "rabbitmq.conf",
            "RABBITMQ_MNESIA_BASE": self.directory / "data",
            "RABBITMQ_LOG_BASE": self.directory / "log",
            "RABBITMQ_ENABLED_PLUGINS_FILE": self.directory / "plugins",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-setcookie test",
        }
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [sys.argv[2]],
                env=os.environ | variables,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def wait_for_start(self):
        """Returns whether the node has started."""
        while "completed with" not in self.log.read_text():
            if self.process.poll() is not None:
                return False
            time.sleep(0.2)
        return True

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

        # The node's children need a moment to exit.
        time.sleep(2)

    def evaluate(self, expression):
        command = ["erl_call", "-sname", self.name, "-c", "test", "-R", "-e"]
        return subprocess.check_output(command, input=f"{expression}.\n", text=True)

    def connect(self):
        return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", self.port)).channel()

    def publish(self):
        """Returns whether the queue confirms a message within a minute."""
        signal.alarm(60)
        try:
            channel = self.connect()
            channel.confirm_delivery()
            channel.queue_declare("test", durable=True, arguments={"x-queue-type": "quorum"})
            channel.basic_publish("", "test", "message", mandatory=True)
        except (pika.exceptions.AMQPError, TimeoutError) as error:
            print("publish:", repr(error))
            return False
        finally:
            signal.alarm(0)
        return True


def time_out(*_):
    raise TimeoutError


@contextlib.contextmanager
def cluster(disk, size):
    """Starts nodes with a quorum queue that has one message."""
    nodes = [Node(disk, number, size) for number in range(1, size + 1)]

    with contextlib.ExitStack() as cleanup:
        cleanup.callback(subprocess.Popen(["epmd"]).kill)
        for node in nodes:
            node.start()
            cleanup.callback(node.kill)
        for node in nodes:
            assert node.wait_for_start(), node.log.read_text()

        assert nodes[0].publish()
        os.sync()
        yield nodes


def empty_metadata(disk):
    with cluster(disk, 1) as [node]:
        node.kill()
        node.start()

        # The node replaces the file with a repaired copy.
        file = next(node.directory.glob("data/*/quorum/*/meta.dets"))
        old = file.stat().st_ino
        while file.stat().st_ino == old:
            time.sleep(0.001)

        time.sleep(0.3)
        with disk.without_power():
            node.kill()
        print("the size of meta.dets is", file.stat().st_size)

        node.start()
        return not node.wait_for_start() and "not_a_dets_file" in node.log.read_text()


def early_deletion(disk):
    with cluster(disk, 3) as [n1, n2, n3]:
        remove = f"rabbit_quorum_queue:delete_member({QUEUE}, %s)"
        print("remove n2:", n1.evaluate(remove % n2.name))
        assert n1.publish()

        n3.kill()
        print("remove n1:", n1.evaluate(remove % n1.name))

        n3.start()
        assert n3.wait_for_start()
        time.sleep(10)
        return not n3.publish()


def removed_leader(disk):
    with cluster(disk, 2) as [n1, n2]:
        store = "{rabbitmq_metadata, node()}"
        print("n1 leads the metadata:", n1.evaluate(f"ra:transfer_leadership({store}, {store})"))
        time.sleep(2)
        n2.kill()

        # The call waits for its change of the metadata, so n1 still has its messages when it ends.
        n1.evaluate(f"spawn(rabbit_quorum_queue, delete_member, [{QUEUE}, node()])")
        time.sleep(1)
        n1.kill()

        n1.start()
        n2.start()
        assert n1.wait_for_start() and n2.wait_for_start()

        print("the process of the queue on n1:", n1.evaluate("whereis('%2F_test')"))
        print(
            "the directories of queues on n1:", len(list(n1.directory.glob("data/*/quorum/*/2F_*")))
        )
        return not n2.publish()


def stuck_message(disk):
    with cluster(disk, 3) as [n1, n2, n3]:
        consumer = n3.connect().consume("test")
        print("the consumer on n3 holds:", next(consumer)[2])
        n3.kill()

        queue = '{ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"test">>))'
        transfer = f"rabbit_quorum_queue:transfer_leadership(Queue, {n2.name})"
        print("move the leader:", n1.evaluate(f"{queue}, {transfer}"))

        n3.start()
        assert n3.wait_for_start()

        # The queue should wait at most 60 seconds for a consumer that is not connected.
        _, _, message = next(n2.connect().consume("test", inactivity_timeout=80))
        print("the consumer on n2 gets:", message)
        return message is None


def lost_requeue(disk):
    with cluster(disk, 3) as [n1, n2, _]:
        channel = n1.connect()
        leader, follower = (f"{{'%2F_test', {node.name}}}" for node in [n1, n2])

        # Delay the leader, so that it handles the subscription just before the transfer.
        n1.evaluate(
            f"sys:suspend({leader}),"
            f"timer:apply_after(1000, ra, transfer_leadership, [{leader}, {follower}]),"
            f"timer:apply_after(2000, sys, resume, [{leader}])"
        )
        consumer = channel.consume("test", inactivity_timeout=80)
        delivery, _, message = next(consumer)
        print("the consumer on n1 requeues:", message)
        channel.basic_reject(delivery.delivery_tag, requeue=True)

        _, _, message = next(consumer)
        print("the leader is:", n1.evaluate(f"element(3, ra:members({leader}))"))
        print("the consumer on n1 gets:", message)
        return message is None


BUGS = {
    bug.__name__: bug
    for bug in [empty_metadata, early_deletion, removed_leader, stuck_message, lost_requeue]
}

if len(sys.argv) not in (3, 4) or sys.argv[1] not in BUGS:
    print(f"error: invalid arguments: expected {' or '.join(BUGS)}, and a server", file=sys.stderr)
    sys.exit(2)

signal.signal(signal.SIGALRM, time_out)
with Disk(*sys.argv[3:]) as new_disk:
    if BUGS[sys.argv[1]](new_disk):
        sys.exit("the bug occurred")
print("the bug did not occur")
