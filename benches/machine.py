#!/usr/bin/env -S python3 -B
"""Describes this machine, and measures the time that the disk of TMPDIR takes to append and sync 4 KiB."""

import os
import re
import shutil

from measure import emit, parse_flags, timed
from nodes import run, temporary_folder

BLOCKS = 1000


def sync_time() -> float:
    folder = temporary_folder("synced")
    with open(os.open(folder / "file", os.O_WRONLY | os.O_CREAT | os.O_DSYNC), "wb", buffering=0) as file:
        seconds = sum(timed(file.write, bytes(4096)) for _ in range(BLOCKS))
    shutil.rmtree(folder)
    return seconds / BLOCKS


if __name__ == "__main__":
    parse_flags(__doc__)
    model = re.findall(r"^Model name: *(.+)", run("lscpu", LC_ALL="C"), re.MULTILINE)[0]
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    emit("machine", cores=len(os.sched_getaffinity(0)), model=model, memory_gib=memory >> 30, sync_seconds=sync_time())
