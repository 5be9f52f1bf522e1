"""A file system that can lose power, for the scripts that reproduce bugs without modelfuzz.

The file system is backed by a file and uses default options. Mounting it requires root.
"""

import contextlib
import fcntl
import os
import struct
import subprocess
import tempfile
from pathlib import Path

# The request EXT4_IOC_SHUTDOWN, which XFS also has, and its flag that writes nothing further.
SHUT_DOWN = 0x8004587D
WITHOUT_FLUSH = 2

SIZE = 1 << 30


class Disk:
    """A new file system at `path`. Use it in a `with` statement."""

    def __init__(self, kind="ext4"):
        self.folder = tempfile.TemporaryDirectory()
        self.image = Path(self.folder.name, "image")
        self.path = Path(self.folder.name, "disk")
        self.kind = kind

    def __enter__(self):
        self.path.mkdir()
        self.image.touch()
        os.truncate(self.image, SIZE)
        subprocess.run([f"mkfs.{self.kind}", "-q", self.image], check=True)
        self.mount()
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", "--lazy", self.path], check=True)
        self.folder.cleanup()

    def mount(self):
        subprocess.run(["mount", "-o", "loop", self.image, self.path], check=True)

    @contextlib.contextmanager
    def without_power(self):
        """Discards everything Linux has not written back. The `with` body must kill the servers."""
        root = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(root, SHUT_DOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(root)

        yield

        subprocess.run(["umount", self.path], check=True)
        self.mount()
