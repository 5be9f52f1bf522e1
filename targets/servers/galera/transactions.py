"""Runs the statements of transactions, at the isolation level that ISOLATION names."""

import functools
import os

import pymysql
from calls import Pool, serve
from client import NOT_READY, connect, is_open, query
from sessions import Sessions, SqlTransaction

# The error of a deadlock, and of a conflict with a transaction on another member.
DEADLOCK = 1213


def connect_with_level(port):
    connection = connect(port)
    with connection.cursor() as cursor:
        cursor.execute(f"SET SESSION TRANSACTION ISOLATION LEVEL {os.environ['ISOLATION']}")
    return connection


def create(port):
    query(port, "CREATE TABLE IF NOT EXISTS lists (name varchar(20) PRIMARY KEY, elements text)")

    # A row that exists has other locks than a new row, so one key begins with a row.
    query(port, "INSERT IGNORE INTO lists VALUES ('x', '')")


def rows(port):
    return query(port, "SELECT GROUP_CONCAT(name, '=', elements ORDER BY name) FROM lists")


def shut_down(port):
    """Lets a member leave the cluster. The others then count their majority without the member."""
    query(port, "SHUTDOWN")


def desynchronise(port, setting):
    """Lets a member fall behind without slowing down the others, as during a backup."""
    query(port, f"SET GLOBAL wsrep_desync = {setting}")


def rebuild_table(port):
    """Copies the table on all members. Galera aborts the transactions that use the table."""
    query(port, "ALTER TABLE lists FORCE")


def is_refusal(error):
    return isinstance(error, pymysql.Error) and error.args[0] in (DEADLOCK, NOT_READY)


begin = functools.partial(
    SqlTransaction,
    pool=Pool(connect_with_level, is_open),
    begin="BEGIN",
    append="INSERT INTO lists VALUES (%s, %s) "
    "ON DUPLICATE KEY UPDATE elements = CONCAT(elements, VALUES(elements))",
)
serve(
    create=create,
    rows=rows,
    shut_down=shut_down,
    desynchronise=desynchronise,
    rebuild_table=rebuild_table,
    **Sessions(begin, is_refusal).operations(),
)
