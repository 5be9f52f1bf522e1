"""Calls the functions behind the command `rabbitmq-queues`, which would start another Erlang."""

import itertools
import subprocess
import sys
import threading

from calls import Failed

# An operator waits for one change of members before the next change.
CHANGE = threading.Lock()

# Each connection to Erlang needs a name of its own.
CONNECTIONS = itertools.count()


def evaluate(port, expression):
    """Evaluates an expression of Erlang on the node with a port, and returns the value."""
    node = f"rabbit@n{sys.argv.index(str(port))}"
    command = ["erl_call", "-sname", node, "-c", "test", "-h", f"call{next(CONNECTIONS)}"]
    process = subprocess.run(
        [*command, "-e"], input=f"{expression}.\n", capture_output=True, text=True
    )

    if not process.stdout.startswith("{ok,"):
        raise RuntimeError(process.stdout + process.stderr)
    return process.stdout.strip()


def count_nodes(port):
    return evaluate(port, "length([N || N <- [node() | nodes()], rabbit:is_running(N)])")


def move_leader(port, member):
    return evaluate(
        port,
        '{ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"test">>)),'
        f"{{Result, _}} = rabbit_quorum_queue:transfer_leadership(Queue, rabbit@{member}),"
        # The result has a new name in version 4.3.
        "true = lists:member(Result, [migrated, ok])",
    )


def checkpoint(port):
    return evaluate(port, 'length(rabbit_quorum_queue:force_checkpoint(<<".*">>, <<".*">>))')


def remove_member(port, member):
    return change_members(port, f'delete_member(<<"/">>, <<"test">>, rabbit@{member})')


def add_member(port, member):
    return change_members(port, f'add_member(<<"/">>, <<"test">>, rabbit@{member}, 5000)')


def change_members(port, function):
    if not CHANGE.acquire(blocking=False):
        raise Failed("another change of members is running")

    try:
        return evaluate(port, f"ok = rabbit_quorum_queue:{function}")
    finally:
        CHANGE.release()
