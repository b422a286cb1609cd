"""An ext4 file system in an image file, which can stall and lose power."""
import ctypes
import fcntl
import os
import struct
import subprocess
from contextlib import contextmanager
from pathlib import Path

# From linux/fs.h and linux/ext4.h. A shutdown with NOLOGFLUSH fails all further I/O, and writes neither the journal nor any data.
FIFREEZE = 0xC0045877
FITHAW = 0xC0045878
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
SYNC_FILE_RANGE_WRITE_AND_WAIT = 7
LOOP_MAJOR = 7

# With these, ext4 makes the least data durable that nobody has synced.
MOUNT_OPTIONS = "loop,data=writeback,noauto_da_alloc,commit=600"
libc = ctypes.CDLL(None, use_errno=True)


def create_image(image, megabytes, *options):
    with image.open("wb") as opened:
        opened.truncate(megabytes << 20)
    subprocess.run(["mkfs.ext4", "-q", "-b", "4096", *options, image], check=True)


def mount(image, path, options):
    path.mkdir(exist_ok=True)
    subprocess.run(["mount", "-o", options, image, path], check=True)


def control(path, request, argument=0):
    directory = os.open(path, os.O_RDONLY)
    try:
        # On any other directory, this would freeze or shut down a file system of the machine.
        if not path.is_mount() or os.major(os.fstat(directory).st_dev) != LOOP_MAJOR:
            raise RuntimeError(f"{path} is not a mounted image")
        fcntl.ioctl(directory, request, struct.pack("I", argument))
    finally:
        os.close(directory)


class Disk:
    """The image is on a second file system. While that one is frozen, writes reach the page cache, and syncs wait."""

    def __init__(self, name):
        self.path, self.backing = Path(name), Path(f"{name}-backing")
        self.image = self.backing / "disk.img"
        create_image(Path(f"{name}.img"), 600, "-O", "^has_journal")
        mount(f"{name}.img", self.backing, "loop,nobarrier")
        create_image(self.image, 512)
        mount(self.image, self.path, MOUNT_OPTIONS)

    @contextmanager
    def stalled(self):
        control(self.backing, FIFREEZE)
        try:
            yield
        finally:
            control(self.backing, FITHAW)

    def write_back_some(self, random):
        """Writes a random part of the page cache, as the kernel may at any time."""
        for file in sorted(path for path in self.path.rglob("*") if path.is_file()):
            with file.open("rb") as opened:
                match random.choice(("none", "all", "range")):
                    case "all":
                        os.fsync(opened.fileno())
                    case "range":
                        offset, count = (ctypes.c_int64(random.randrange(file.stat().st_size + 1)) for _ in range(2))
                        if libc.sync_file_range(opened.fileno(), offset, count, SYNC_FILE_RANGE_WRITE_AND_WAIT) != 0:
                            raise OSError(ctypes.get_errno(), f"sync_file_range of {file}")

    def cut_power(self):
        control(self.path, EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH)

    def restore_power(self):
        subprocess.run(["umount", self.path], check=True)
        mount(self.image, self.path, MOUNT_OPTIONS)
