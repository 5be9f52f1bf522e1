"""Sends each call to the member that the call names, as one statement."""

import pymysql
from calls import Failed, Pool, serve

# The error of a member that is not a part of the primary component.
NOT_READY = 1047


def connect(port):
    return pymysql.connect(
        host="127.0.0.1", port=port, user="root", database="test", autocommit=True
    )


def is_open(connection):
    try:
        connection.ping(reconnect=False)
    except pymysql.Error:
        return False
    return True


POOL = Pool(connect, is_open)


def query(port, statement, *values):
    with POOL.connection(port) as connection, connection.cursor() as cursor:
        try:
            cursor.execute(statement, values)
        except pymysql.Error as error:
            if error.args[0] == NOT_READY:
                raise Failed(error) from error
            raise

        row = cursor.fetchone()
        return row and row[0]


def create(port):
    query(port, "CREATE TABLE IF NOT EXISTS store (name varchar(20) PRIMARY KEY, value int)")


def put(port, key, value):
    query(
        port,
        "INSERT INTO store VALUES (%s, %s) ON DUPLICATE KEY UPDATE value = %s",
        key,
        value,
        value,
    )


def get(port, key):
    return query(port, "SELECT value FROM store WHERE name = %s", key)


def rows(port):
    return query(port, "SELECT GROUP_CONCAT(name, '=', value ORDER BY name) FROM store")


if __name__ == "__main__":
    serve(create=create, put=put, get=get, rows=rows)
