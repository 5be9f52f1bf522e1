"""Sends each call to the first server that accepts writes. The node of the call is tried first."""

import contextlib
import select
import sys

import psycopg2
from calls import Pool, serve

DATABASE = "dbname=postgres sslmode=disable gssencmode=disable"


def connect(port):
    ports = [str(port)] + [other for other in sys.argv[1:] if other != str(port)]
    connection = psycopg2.connect(
        DATABASE,
        host=",".join("127.0.0.1" for _ in ports),
        port=",".join(ports),
        target_session_attrs="read-write",
    )
    connection.autocommit = True
    return connection


def is_open(connection):
    """An idle connection is readable only if the server has ended it."""
    return not select.select([connection], [], [], 0)[0]


POOL = Pool(connect, is_open)


def query(port, statement, *values):
    with POOL.connection(port) as connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchone()[0] if cursor.description else None


def create(port):
    """Creates the table. Returns the number of standbys that receive changes."""
    query(port, "CREATE TABLE IF NOT EXISTS store (key text PRIMARY KEY, value int)")
    return query(port, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")


def put(port, key, value):
    query(
        port,
        "INSERT INTO store VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = %s",
        key,
        value,
        value,
    )


def get(port, key):
    """Writes the old value again. A plain SELECT would not wait for a standby, so it could be stale."""
    statement = "INSERT INTO store VALUES (%s) ON CONFLICT (key) DO UPDATE SET value = store.value RETURNING value"
    return query(port, statement, key)


def rows(port, table="store"):
    """Reads a server's own copy of a table, even if it is a standby."""
    connection = psycopg2.connect(DATABASE, host="127.0.0.1", port=port)
    with contextlib.closing(connection), connection.cursor() as cursor:
        cursor.execute(f"SELECT * FROM {table} ORDER BY 1")
        return cursor.fetchall()


if __name__ == "__main__":
    serve(create=create, put=put, get=get, rows=rows)
