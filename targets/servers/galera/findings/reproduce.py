#!/usr/bin/python3
"""Reproduces a bug from FINDINGS.md without modelfuzz: reproduce.py BUG

The script starts three members of the installed MariaDB. It exits with code 1 if the bug occurs.
"""

import contextlib
import ctypes
import getpass
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pymysql

SETTINGS = """[mariadbd]
user = {user}
datadir = {directory}/data
socket = {directory}/socket
bind_address = 127.0.0.1
port = 2330{number}
skip_ssl
innodb_flush_log_at_trx_commit = 1
innodb_log_file_size = 8M
binlog_format = ROW
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_node_address = 127.0.0.1:245{number}0
wsrep_sst_receive_address = 127.0.0.1:245{number}2
wsrep_cluster_address = gcomm://127.0.0.1:24510,127.0.0.1:24520,127.0.0.1:24530
wsrep_provider_options = "gcache.size=8M;gmcast.listen_addr=tcp://127.0.0.1:245{number}0"
wsrep_sync_wait = 7
# With this version 11 plugin, clients cannot set Galera's options.
loose_plugin_wsrep_provider = OFF
"""

SYS_PIDFD_GETFD = 438


class Member:
    def __init__(self, parent, number):
        self.directory = Path(parent, f"n{number}")
        self.port = 23300 + number
        self.log = self.directory / "log"
        self.defaults = f"--defaults-file={self.directory}/my.cnf"
        self.process = None

        # MariaDB's scripts do not run as root.
        user = "mysql" if os.geteuid() == 0 else getpass.getuser()
        self.directory.mkdir()
        shutil.chown(self.directory, user)

        settings = SETTINGS.format(user=user, directory=self.directory, number=number)
        (self.directory / "my.cnf").write_text(settings)
        install = ["mariadb-install-db", self.defaults, "--auth-root-authentication-method=normal"]
        subprocess.run([*install, "--wsrep-on=OFF"], capture_output=True, check=True)

    def start(self, *options, prefix=()):
        with self.log.open("a") as log:
            command = [*prefix, "mariadbd", self.defaults, *options]
            self.process = subprocess.Popen(command, stderr=log, start_new_session=True)

    def restart(self):
        """Recovers the member's position first, as the systemd service does."""
        self.start("--wsrep-recover")
        self.process.wait()
        position = re.findall(r"Recovered position: *(\S+)", self.log.read_text())[-1]
        self.start(f"--wsrep-start-position={position}")

    def kill(self):
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def copy_connections(self):
        """Returns copies of the member's TCP connections, which keep them open if it is killed."""
        process = os.pidfd_open(self.process.pid)
        connections = []

        for link in Path(f"/proc/{self.process.pid}/fd").iterdir():
            if link.is_socket():
                number = ctypes.CDLL(None).syscall(SYS_PIDFD_GETFD, process, int(link.name), 0)
                assert number >= 0, "copying a socket needs the right to trace the server"

                copy = socket.socket(fileno=number)
                if copy.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                    copy.close()
                else:
                    connections.append(copy)
        return connections

    def query(self, statement):
        address = {"host": "127.0.0.1", "port": self.port, "user": "root"}
        with pymysql.connect(**address, autocommit=True, read_timeout=20) as connection:
            cursor = connection.cursor()
            cursor.execute(statement)
            return [row[-1] for row in cursor.fetchall()]

    def isolate(self, is_isolated):
        """Cuts or restores all connections to the other members."""
        self.query(f"SET GLOBAL wsrep_provider_options = 'gmcast.isolate={is_isolated:d}'")

    def wait_for(self, variable, value):
        """Returns whether a status variable reaches a value within a minute."""
        for _ in range(300):
            if self.process.poll() is not None:
                break
            with contextlib.suppress(pymysql.Error):
                if self.query(f"SHOW STATUS LIKE 'wsrep_{variable}'") == [value]:
                    return True
            time.sleep(0.2)
        return False

    def wait_until_synced(self):
        return self.wait_for("local_state_comment", "Synced")


def stale_primary(n1, n2, n3):
    n3.isolate(True)
    assert n1.wait_for("cluster_size", "2")
    assert n3.wait_for("cluster_status", "non-Primary")

    n1.query("INSERT INTO test.numbers VALUES (2)")
    print("n2 reads after the commit:", n2.query("SELECT * FROM test.numbers"))

    n1.kill()
    n2.kill()
    n3.isolate(False)
    n1.restart()
    time.sleep(5)
    n2.restart()

    if not n3.wait_until_synced():
        return False
    rows = n3.query("SELECT * FROM test.numbers")
    print("n3 reads after the restarts:", rows)
    return 2 not in rows


def invalid_tc_log(n1, *_):
    n1.kill()

    # strace kills the recovery just before it deletes the file.
    strace = ["strace", "-f", "-P", "tc.log", "-P", "./tc.log", "-e", "trace=unlink"]
    n1.start("--wsrep-recover", prefix=[*strace, "-e", "inject=unlink:error=EIO:signal=KILL"])
    n1.process.wait()
    print("tc.log begins with", (n1.directory / "data/tc.log").read_bytes()[:4])

    n1.start("--wsrep-recover")
    return n1.process.wait() != 0 and "Bad magic header in tc log" in n1.log.read_text()


def own_address(_, n2, __):
    # As after a power failure, the peers do not learn that the connections are gone.
    connections = n2.copy_connections()
    n2.kill()

    print(f"n2 restarts while {len(connections)} of its connections are open")
    n2.restart()
    return not n2.wait_until_synced() and "Trying to add self addr" in n2.log.read_text()


def main(bug):
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as cleanup:
        os.chmod(directory, 0o755)
        members = [Member(directory, number) for number in (1, 2, 3)]

        for member, options in zip(members, [["--wsrep-new-cluster"], [], []], strict=True):
            cleanup.callback(member.kill)
            member.start(*options)
            assert member.wait_until_synced(), member.log.read_text()

        members[0].query("CREATE TABLE test.numbers (number int PRIMARY KEY)")
        members[0].query("INSERT INTO test.numbers VALUES (1)")
        has_occurred = bug(*members)

        for member in members:
            for line in re.findall(r".*(?:ERROR|re-merge).*", member.log.read_text()):
                print(member.directory.name, line)
        return has_occurred


BUGS = {bug.__name__: bug for bug in [stale_primary, invalid_tc_log, own_address]}

if len(sys.argv) != 2 or sys.argv[1] not in BUGS:
    print(f"error: invalid arguments: expected one of {', '.join(BUGS)}", file=sys.stderr)
    sys.exit(2)
if main(BUGS[sys.argv[1]]):
    sys.exit("the bug occurred")
print("the bug did not occur")
