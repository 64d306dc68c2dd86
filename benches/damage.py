#!/usr/bin/env -S python3 -B
"""Measures the repair of a damaged table file, on three nodes.

    benches/damage.py [--megabytes 1000]

Loads rows that do not compress, overwrites four bytes in the largest table file of node 3, and asks for a scrub. Prints the time until
the damage is found, and from there until all ranges have three sound replicas. A client reads rows meanwhile, and all must be right.
"""

import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from measure import emit, parse_flags, tell, timed
from nodes import Cluster, Node, disk_mib, require

# A row has 1,000 bytes: a piece of a random text, and a mark by which it is checked.
ROWS = 1000 * parse_flags(__doc__, megabytes=1000).megabytes
REPLICATED = "NOT EXISTS (SELECT FROM quorate.ranges WHERE replicas <> '{1,2,3}')"


def load(node: Node) -> None:
    node.sql("CREATE TABLE noise AS SELECT string_agg(md5(i::text), '') AS text FROM generate_series(1, 1000) i")
    node.sql("CREATE TABLE t (id int PRIMARY KEY, data text, mark text)")
    for first in range(1, ROWS + 1, 10_000):
        node.sql(f"""INSERT INTO t SELECT i, data, md5(i || data)
            FROM (SELECT i, substr((SELECT text FROM noise), i % 31 * 968 + 1, 968) AS data
                FROM generate_series({first}, {min(first + 9999, ROWS)}) i) AS piece""")
    # A quiet node flushes and compacts.
    time.sleep(20)
    node.wait_for(f"SELECT {REPLICATED}")


def damage(node: Node) -> None:
    largest = max((node.folder / "state").rglob("*.table"), key=lambda path: path.stat().st_size)
    with largest.open("r+b") as file:
        file.seek(largest.stat().st_size // 2)
        file.write(b"rot!")


def read_rows(node: Node, is_over: threading.Event) -> int:
    """Returns the number of reads."""
    reads = 0
    while reads == 0 or not is_over.wait(0.1):
        first = random.randint(1, ROWS - 100)
        right = node.value(f"SELECT count(*) FROM t WHERE id >= {first} AND id < {first + 100} AND mark = md5(id || data)")
        require(right == "100", f"only {right} of the 100 rows from {first} on are right")
        reads += 1
    return reads


def find(node: Node) -> None:
    node.sql("SELECT quorate.scrub()")
    node.wait_for("SELECT EXISTS (SELECT FROM quorate.events WHERE kind = 'damage')", seconds=600)


def repair(node: Node) -> None:
    node.wait_for("SELECT EXISTS (SELECT FROM quorate.events WHERE message LIKE '%no longer in use')", seconds=600)
    node.wait_for(f"SELECT NOT EXISTS (SELECT FROM quorate.scrubs WHERE damaged_ranges <> '{{}}') AND {REPLICATED}", seconds=600)


def main() -> None:
    with Cluster() as cluster, ThreadPoolExecutor() as threads:
        first, _, third = cluster.form(3)
        load(first)
        emit("state", mib=disk_mib(third.folder / "state"), ranges=int(first.value("SELECT count(*) FROM quorate.ranges")))
        damage(third)
        is_over = threading.Event()
        reader = threads.submit(read_rows, third, is_over)
        try:
            found, repaired = timed(find, first), timed(repair, first)
        finally:
            is_over.set()
        for (message,) in first.sql("SELECT message FROM quorate.events WHERE kind IN ('damage', 'replica') ORDER BY time"):
            tell(str(message))
        emit("damage", seconds_to_find=found, seconds_to_repair=repaired, right_reads=reader.result())
        first.command("check")


if __name__ == "__main__":
    main()
