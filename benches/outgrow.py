#!/usr/bin/env -S python3 -B
"""A table far larger than memory: loads it in one COPY, indexes it, backs it up, restores it, lets two nodes join, and checks it.

    [ROWS=20000000] [MEMORY=256] [ISOLATION=serializable] benches/outgrow.py

Rows have 250 bytes, a random primary key and two indexes, one of them unique. Each phase prints its time, the CPU time and the written
bytes of all nodes, and the greatest resident size and directory among them. The run fails if a row differs, or if a node has taken
a quarter more than its MEMORY, which is in MiB. The work for a row grows with the table, because more checks of unique keys must read
the files.

One run with the defaults, 20 million rows (5 GB) and 256 MiB, used a build with the profile `daily`, on two cores of a 2.0 GHz Xeon that
were shared with other work. No node had more than 237 MiB of resident memory or 7.1 GiB on disk. The COPY wrote 38 GiB, and took more
than twice as much CPU time for each row as with 2 million rows.
"""

import base64
import os
import random
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

from measure import emit, parse_flags, timed, variable
from nodes import MIB, Cluster, Node, disk_mib, require

ROWS, MEMORY = variable("ROWS", 20_000_000), variable("MEMORY", 256)
SUMS = "SELECT count(*), sum(ascii(id::text)), sum(code), sum(ascii(right(body, 1))) FROM event"


def generate(sums: list[int]) -> Iterator[bytes]:
    """The text of the rows. Adds to `sums` what the query SUMS must find."""
    draw = random.Random(1)
    for first in range(0, ROWS, 10_000):
        count = min(10_000, ROWS - first)
        keys, texts = draw.randbytes(16 * count).hex().encode(), base64.b64encode(draw.randbytes(162 * count))
        codes = [n * 0x9E3779B97F4B % 2**48 for n in range(first, first + count)]
        for at, more in enumerate([count, sum(keys[::32]), sum(codes), sum(texts[215::216])]):
            sums[at] += more
        yield b"".join(
            b"%b\t%d\t%d\t%d\t%b\n" % (keys[32 * n : 32 * n + 32], code, code % 99_991, first + n, texts[216 * n : 216 * n + 216])
            for n, code in enumerate(codes)
        )


def load(node: Node, sums: list[int]) -> None:
    with node.connect() as session:
        session.query(f"BEGIN ISOLATION LEVEL {os.environ.get('ISOLATION', 'serializable')}")
        session.copy("event", generate(sums))
        session.query("COMMIT")


def verify(node: Node, sums: list[int]) -> None:
    (found,) = node.sql(SUMS)
    require(found == tuple(map(str, sums)), f"the sums are {found}, and not {sums}")


def grow(cluster: Cluster) -> None:
    for number in 2, 3:
        cluster[number].join()
    replicated = "SELECT bool_and(cardinality(replicas) = 3 AND cardinality(learners) = 0) FROM quorate.ranges"
    cluster[1].wait_for(replicated, seconds=300 + ROWS / 5000, pause=1)
    cluster[1].wait_until_healthy()


def check(node: Node) -> None:
    findings = node.sql("CHECK TABLE event")
    require(all("ok" in row for row in findings) and "indexes: 4" in str(findings), f"CHECK TABLE has found: {findings}")


def main() -> None:
    parse_flags(__doc__)
    sums, overdrawn = [0, 0, 0, 0], []
    with Cluster(f"--max-memory={MEMORY}MiB", "--dead-node-timeout=10s") as cluster:

        def written_mib() -> float:
            return sum(node.counter("io", "wchar") for node in cluster.nodes) / MIB

        def phase(name: str, work: Callable[..., object], *arguments: object) -> None:
            cpu, written = cluster.cpu(), written_mib()
            for node in cluster.nodes:
                # This resets the peak of the resident size.
                Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")
            seconds = timed(work, *arguments)
            peak, disk = cluster.peak_mib(), max(disk_mib(node.folder) for node in cluster.nodes)
            emit(name, seconds=seconds, cpu_seconds=cluster.cpu() - cpu, peak_mib=peak, written_mib=written_mib() - written, disk_mib=disk)
            if peak > 1.25 * MEMORY:
                overdrawn.append(name)

        first, store = cluster[1].start(), cluster.folder / "store"
        first.sql("CREATE TABLE event (id uuid PRIMARY KEY, code bigint UNIQUE, owner int, at bigint, body text); CREATE INDEX ON event (owner)")
        phase("load", load, first, sums)
        phase("verify", verify, first, sums)
        phase("index", first.sql, "CREATE INDEX ON event (at)")
        phase("backup", first.sql, f"BACKUP INTO '{store}'")
        first.kill()
        shutil.rmtree(first.folder)
        first.start()
        phase("restore", first.sql, f"RESTORE CLUSTER FROM '{store}'")
        shutil.rmtree(store)
        phase("join", grow, cluster)
        phase("check", check, first)
        phase("verify through a new node", verify, cluster[3], sums)
        require(not overdrawn, f"too much memory in: {', '.join(overdrawn)}")


if __name__ == "__main__":
    main()
