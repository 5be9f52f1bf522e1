"""Runs the statements of transactions, at the isolation level that ISOLATION names."""

import functools
import json
import os
import urllib.request

import psycopg2.extensions
from calls import serve
from client import POOL, query, rows
from sessions import Sessions, SqlTransaction


def create(port):
    """Creates the table. Returns the number of standbys that receive changes."""
    query(port, "CREATE TABLE IF NOT EXISTS lists (name text PRIMARY KEY, elements text)")

    # A row that exists has other locks than a new row, so one key begins with a row.
    query(port, "INSERT INTO lists VALUES ('x', '') ON CONFLICT DO NOTHING")
    return query(port, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")


def cancel(port):
    """Cancels the commits that wait for a standby, as a client does after its timeout."""
    waiting = "pg_stat_activity WHERE wait_event = 'SyncRep'"
    return query(port, f"SELECT count(pg_cancel_backend(pid)) FROM {waiting}")


def checkpoint(port):
    """Removes old rows and old segments of the log, which a standby may still need."""
    for statement in ["VACUUM lists", "SELECT pg_switch_wal()", "CHECKPOINT"]:
        query(port, statement)


def ask_patroni(member, path, body=None):
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(f"http://{member}:8008/{path}", data) as reply:
        return reply.read().decode()


def switchover(_, member):
    """Asks a member to replace the primary. Patroni chooses the new primary."""
    members = json.loads(ask_patroni(member, "cluster"))["members"]
    leader = next(known["name"] for known in members if known["role"] == "leader")
    return ask_patroni(member, "switchover", {"leader": leader})


def restart(_, member):
    """Stops PostgreSQL in an orderly way, and starts it again."""
    return ask_patroni(member, "restart", {})


def reinitialize(_, member):
    """Replaces the data of a standby by a new copy."""
    return ask_patroni(member, "reinitialize", {})


def is_refusal(error):
    """The class 40 has the errors of serialization and of deadlocks."""
    return isinstance(error, psycopg2.extensions.TransactionRollbackError)


begin = functools.partial(
    SqlTransaction,
    pool=POOL,
    begin=f"BEGIN ISOLATION LEVEL {os.environ['ISOLATION']}",
    append="INSERT INTO lists VALUES (%s, %s) "
    "ON CONFLICT (name) DO UPDATE SET elements = lists.elements || excluded.elements",
)
serve(
    create=create,
    rows=functools.partial(rows, table="lists"),
    cancel=cancel,
    checkpoint=checkpoint,
    switchover=switchover,
    restart=restart,
    reinitialize=reinitialize,
    **Sessions(begin, is_refusal).operations(),
)
