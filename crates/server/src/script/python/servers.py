"""The processes of the servers, and the network in which they run."""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import random
import signal
import socket
import struct
import subprocess
import sys
import types

from .recorded import CLUSTER
from .values import SAVED, CannotTell

# The options of the command line, and the `MergedOutput` if the failure needs it.
OPTIONS = types.SimpleNamespace(merged_output=None)

# The programs that the script has started and not killed, by name.
PROGRAMS = {}


class ServerEnded(Exception):
    """A server that has ended by itself."""

    def __init__(self, program):
        self.code = program.process.returncode
        self.output = program.log.read_bytes()[program.log_start :].decode(errors="replace")

        how = f"exited with code {self.code}" if self.code >= 0 else f"got signal {-self.code}"
        super().__init__(f"{program.name} {how}; its output is in {program.log}")


def isolate():
    """Continues in a child with its own network, host names and processes (Linux only).

    The network has only a loopback interface. So nobody else can reach the servers, and all ports
    are free. When the script ends, the kernel kills all processes.
    """
    libc = ctypes.CDLL(None, use_errno=True)

    def check(result):
        if result != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))

    hosts = OPTIONS.folder / "hosts"
    names = [f"127.0.1.{index + 1} n{index + 1}\n" for index in range(len(CLUSTER["servers"]))]
    hosts.write_text(f"127.0.0.1 localhost {socket.gethostname()}\n::1 localhost\n{''.join(names)}")

    user, group = os.getuid(), os.getgid()
    try:
        # CLONE_NEWUSER, CLONE_NEWNET, CLONE_NEWPID and CLONE_NEWNS
        check(libc.unshare(0x10000000 | 0x40000000 | 0x20000000 | 0x20000))
        pathlib.Path("/proc/self/setgroups").write_text("deny")
        pathlib.Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        pathlib.Path("/proc/self/gid_map").write_text(f"{group} {group} 1")

        with socket.socket() as any_socket:
            # SIOCSIFFLAGS and IFF_UP
            fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH22x", b"lo", 1))
        # MS_BIND
        check(libc.mount(bytes(hosts), b"/etc/hosts", None, ctypes.c_ulong(0x1000), None))
    except (OSError, AttributeError) as error:
        raise CannotTell(
            f"this system does not give the servers a network of their own: {error}\n"
            "help: --no-isolation uses the network of this machine, in which others may reach "
            "the servers"
        ) from None

    sys.stdout.flush()
    child = os.fork()
    if child:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        _, status = os.waitpid(child, 0)
        if not os.WIFEXITED(status):
            raise CannotTell("the script was killed")
        os._exit(os.WEXITSTATUS(status))

    # PR_SET_PDEATHSIG ends the child with its parent.
    libc.prctl(1, signal.SIGKILL)
    # Containers may forbid this mount. Only a few servers need it.
    libc.mount(b"proc", b"/proc", b"proc", ctypes.c_ulong(0), None)


def name_nodes():
    """Gives each node its number, folder and port."""
    count = len(CLUSTER["servers"])
    first_port = find_free_ports(count) if OPTIONS.no_isolation else 7001

    for index in range(count):
        node = f"n{index + 1}"
        for name, value in own_values(node, index + 1, first_port + index).items():
            SAVED.setdefault(name, {})[node] = value


def own_values(name, number, port):
    return {
        "node": f"n{number}",
        "number": number,
        "port": port,
        "folder": str(OPTIONS.folder / name),
        "here": str(OPTIONS.here),
    }


def find_free_ports(count):
    """Returns the first of some free ports in a row. Redis Cluster adds 10,000 to each port."""
    for first in random.sample(range(12_000, 22_000), 100):
        with contextlib.suppress(OSError):
            for port in range(first, first + count):
                socket.create_server(("127.0.0.1", port)).close()
            return first
    raise CannotTell("there are no free ports")


class Program:
    """A server or the client program. Its folder keeps its files after a crash."""

    def __init__(self, name, number, description):
        self.name = name
        self.description = description
        self.values = own_values(name, number, SAVED["port"]["n1"] + number - 1)
        self.folder = OPTIONS.folder / name
        self.log = OPTIONS.folder / f"{name}.log"

        own = {variable: self.fill(text) for variable, text in CLUSTER["environment"].items()}
        paths = [own.get("PATH"), os.environ.get("PATH"), CLUSTER["system_path"]]
        self.environment = {
            **os.environ,
            "HOME": str(self.folder),
            "PWD": str(self.folder),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONUNBUFFERED": "1",
            **own,
            "PATH": ":".join(filter(None, paths)),
        }

    def fill(self, text):
        """Replaces the placeholders in a command or a file."""
        for node, port in SAVED["port"].items():
            text = text.replace(f"{{port.{node}}}", str(port))
        for name, value in self.values.items():
            text = text.replace(f"{{{name}}}", str(value))
        return text

    def create_files(self):
        self.folder.mkdir(0o700)
        for entry in self.description["files"]:
            path = self.folder / entry["path"]
            path.parent.mkdir(0o700, parents=True, exist_ok=True)
            if "text" in entry:
                path.write_bytes(self.fill(entry["text"]).encode())
            elif "hex" in entry:
                path.write_bytes(bytes.fromhex(entry["hex"]))
            else:
                path.mkdir(exist_ok=True)
            path.chmod(0o700 if entry["executable"] or path.is_dir() else 0o600)

    def run_setup(self, command):
        self.start(command, is_setup=True)
        if self.process.wait() != 0:
            raise CannotTell(f"the command `setup` failed: {ServerEnded(self)}")
        self.kill()

    def start(self, command, is_setup=False):
        command = [self.fill(word) for word in command]
        merged = None if is_setup else OPTIONS.merged_output
        pipes = self.name == "client"

        with open(self.log, "ab") as file:
            self.log_start = file.tell()
            log = merged.writer if merged else file
            try:
                self.process = subprocess.Popen(
                    command,
                    cwd=self.folder,
                    env=self.environment,
                    stdin=subprocess.PIPE if pipes else subprocess.DEVNULL,
                    stdout=subprocess.PIPE if pipes else log,
                    stderr=log,
                    start_new_session=True,
                )
            except OSError as error:
                raise CannotTell(f"could not start {self.name}: {error}") from None

        PROGRAMS[self.name] = self
        if merged:
            merged.nodes[self.process.pid] = self.name

    def send_signal(self, number):
        """Sends a signal to the process and to its children."""
        with contextlib.suppress(OSError):
            os.killpg(self.process.pid, number)

    def kill(self):
        """Returns whether the process was still running."""
        was_running = self.process.poll() is None
        self.send_signal(signal.SIGKILL)
        del PROGRAMS[self.name]
        return self.process.wait() == -signal.SIGKILL and was_running


def check_running():
    """Raises an exception if a program has ended by itself."""
    for name, program in PROGRAMS.items():
        if program.process.poll() is None:
            continue
        if name == "client":
            raise CannotTell(f"the client program ended: {ServerEnded(program)}")
        raise ServerEnded(program)
