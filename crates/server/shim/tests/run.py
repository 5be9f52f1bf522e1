#!/usr/bin/env python3
"""Runs calls.c twice under the preloaded library. Both runs must print the text in calls.txt.

usage: run.py shim.so [--update]
"""

import os
import socket
import struct
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))

# The kinds of record, as in shim.h.
REPORT_CONNECTS = "C"
REPORT_UNCONTROLLED = "U"
REPORT_WAITS = "I"
REPORT_WAITS_BEFORE_DATA = "Z"
COMMAND_REFUSED = b"R"
COMMAND_TIME = b"T"


def records(frame):
    """Yields the kind, the id and the bytes of each record."""
    while frame:
        kind, number, length = struct.unpack_from("<cII", frame)
        yield kind.decode(), number, frame[9 : 9 + length]
        frame = frame[9 + length :]


def run(library, program, folder):
    """Controls one process: refuses connections, and moves the clock whenever the process waits."""
    os.makedirs(f"{folder}/node")
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(f"{folder}/control")
    listener.listen()

    environment = {
        "LD_PRELOAD": library,
        "MF_CONTROL": f"{folder}/control",
        "MF_NODE": "1",
        "MF_SECONDS": "5",
        "MF_ALLOW_INCOMPLETE": "1",
    }

    with open(f"{folder}/output", "w+") as output:
        process = subprocess.Popen(
            [program], cwd=f"{folder}/node", env=environment, stdout=output, stderr=output
        )
        stream = listener.accept()[0].makefile("rwb")
        uncontrolled = []
        while header := stream.read(4):
            commands = b""
            for kind, number, text in records(stream.read(struct.unpack("<I", header)[0])):
                if kind == REPORT_UNCONTROLLED:
                    uncontrolled.append(text.decode())
                if kind == REPORT_CONNECTS:
                    commands += struct.pack("<cII", COMMAND_REFUSED, number, 0)
                if kind == REPORT_WAITS and text != struct.pack("<q", -1):
                    commands += struct.pack("<cII", COMMAND_TIME, 0, 8) + text
                if kind in (REPORT_WAITS, REPORT_WAITS_BEFORE_DATA):
                    stream.write(struct.pack("<I", len(commands)) + commands)
                    stream.flush()

        print("exit status", process.wait(), file=output, flush=True)
        for name in uncontrolled:
            print("not under control:", name, file=output)
        output.seek(0)
        return output.read()


def portable(output):
    """Leaves out addresses, which depend on the machine."""
    return "".join(line for line in output.splitlines(True) if not line.startswith("addresses"))


def main():
    library = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as folder:
        program = f"{folder}/calls"
        subprocess.run(["cc", "-O2", "-w", f"{HERE}/calls.c", "-o", program], check=True)
        first, second = (
            run(library, program, f"{folder}/1"),
            run(library, program, f"{folder}/other"),
        )

    if "--update" in sys.argv:
        with open(f"{HERE}/calls.txt", "w") as expected:
            expected.write(portable(first))
    with open(f"{HERE}/calls.txt") as expected:
        if first != second or portable(first) != expected.read():
            sys.exit(f"the output differs\n--- first run\n{first}--- second run\n{second}")


if __name__ == "__main__":
    main()
