"""Uses the features of Python that most servers need, and prints a line for each."""

import asyncio
import logging
import socket
import sqlite3
import ssl
import subprocess
import sys
import uuid


async def greet(_reader, writer):
    writer.write(b"hello\n")


async def main():
    logging.basicConfig(stream=sys.stdout, format="log %(message)s")
    logging.warning("%s %s", socket.getfqdn(), socket.if_nameindex())

    ssl.create_default_context()
    uuid.uuid4()
    print("threads", await asyncio.to_thread(lambda: 6 * 7))

    await asyncio.start_server(greet, port=7946)
    reader, _writer = await asyncio.open_connection(socket.gethostname(), 7946)
    print("asyncio", await reader.readline())

    database = sqlite3.connect("data.db", isolation_level=None)
    database.execute("pragma journal_mode = wal")
    database.execute("create table if not exists starts (number)")
    database.execute("insert into starts values (1)")
    print("starts", *database.execute("select count(*) from starts").fetchone())

    subprocess.run(["echo", "child"], check=True)
    child = await asyncio.create_subprocess_exec("false")
    print("exit code", await child.wait())
    await asyncio.sleep(3600)


asyncio.run(main())
