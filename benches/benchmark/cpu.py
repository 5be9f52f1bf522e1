"""Measures and limits the CPU time of all processes that this process has started.

The functions cannot tell trials apart, so a process must run one trial at a time.
"""

import ctypes
import os
import resource
import subprocess
import threading
from collections import defaultdict
from contextlib import contextmanager, suppress
from pathlib import Path

# From <linux/prctl.h>.
PR_SET_CHILD_SUBREAPER = 36

# The shortest time between two measurements, in seconds.
POLL_SECONDS = 0.1

# Seconds allowed for a process to print its statistics before it is killed. A final server
# execution may take a minute.
GRACE_SECONDS = 70


def seconds_of_children() -> float:
    """Returns the CPU time of the child processes that this process has waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def seconds_of_running_descendants() -> float:
    """Returns the CPU time of all descendants that `seconds_of_children` does not count yet."""
    children = defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):  # The process may have ended.
            # proc_pid_stat(5) lists the fields. The name in parentheses may contain spaces.
            fields = Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()
            children[int(fields[1])].append((int(pid), sum(map(int, fields[11:15]))))

    total, parents = 0, [os.getpid()]
    while parents:
        for pid, ticks in children.pop(parents.pop(), []):
            total += ticks
            parents.append(pid)
    return total / os.sysconf("SC_CLK_TCK")


@contextmanager
def counting_orphans():
    """Adopts orphaned processes, and reaps them on exit.

    Linux credits a process's CPU time only to the process that reaps it, so forked servers would
    otherwise appear to cost nothing.
    """
    prctl = ctypes.CDLL(None).prctl
    if prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError("this kernel refuses PR_SET_CHILD_SUBREAPER: use another machine")

    try:
        yield
        with suppress(ChildProcessError):
            while True:
                os.wait()
    finally:
        prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


@contextmanager
def limit(process: subprocess.Popen, seconds: float):
    """Stops a process after `seconds` of CPU time. The returned event says whether it did."""
    stopped, ended = threading.Event(), threading.Event()

    def watch() -> None:
        while (left := seconds - seconds_of_running_descendants()) > 0:
            if ended.wait(max(POLL_SECONDS, left / os.cpu_count())):
                return

        stopped.set()
        process.terminate()
        if not ended.wait(GRACE_SECONDS):
            process.kill()

    threading.Thread(target=watch, daemon=True).start()
    try:
        yield stopped
    finally:
        ended.set()
