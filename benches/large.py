#!/usr/bin/env -S python3 -B
"""Measures large tables on one node against PostgreSQL, in turns.

    benches/large.py [--rows 1000000] [--runs 3] [--seconds 10] [--minutes 10] [--warehouses 10] [--only PART]

    tables   a table with rows of 87 bytes is loaded by one COPY, and then read, started again after `kill -9`, indexed and changed
    reads    the same without the index and the changes; runs only if it is named
    pgbench  `pgbench -i -s 10`
    device   the bytes that TPC-C writes to the device for each new order
    memory   a node with `--max-memory 256MiB` must keep to it under TPC-C
    steady   5,000 updates a second of 100 rows for some minutes; memory, disk and the time of a scan should stay flat

COPY loads rising keys into a table that has only its primary key. Quorate's DELETE also removes the index entries, which PostgreSQL leaves
to its vacuum. After the UPDATE, the next statement shares the processors with the compactions that are left.

PostgreSQL has 1 GB of shared_buffers, and Quorate 1 GiB of cache. Needs what postgres.py needs, and pgbench.
"""

import os
import random
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from measure import Tpcc, emit, emit_turns, load_pgbench, parse_flags, pgbench, pgbench_beside, statement_time, timed
from nodes import MIB, Cluster, Node, disk_mib, require, temporary_folder
from postgres import Postgres

CACHE = "--cache=1GiB"
COLUMNS = "(id bigint PRIMARY KEY, t text, n int)"

options = parse_flags(__doc__, rows=1_000_000, runs=3, seconds=10, only="all", minutes=10, warehouses=10)
tpcc = Tpcc(options.warehouses)

# The name and the figure of each step of a turn.
Steps = Iterator[tuple[str, float]]


@contextmanager
def new_node() -> Iterator[Node]:
    with Cluster(CACHE) as cluster:
        yield cluster[1].start()


def in_turns(steps: Callable[[Postgres | Node], Steps], unit: str = "seconds", runs: int = options.runs, seqscan: str = "on") -> None:
    """Each turn has a new server."""
    peer, ours = [], []
    for _ in range(runs):
        with Postgres(enable_seqscan=seqscan) as postgres:
            peer.append(dict(steps(postgres)))
        with new_node() as node:
            ours.append(dict(steps(node)))
    for name in ours[0]:
        emit_turns(name, unit, [turn[name] for turn in peer], [turn[name] for turn in ours])


def table_steps(rows: Path, with_changes: bool, server: Postgres | Node) -> Steps:
    server.sql(f"CREATE TABLE big {COLUMNS}")
    yield "copy", timed(server.copy, "big", rows)
    yield "first-read", statement_time(server, f"SELECT n FROM big WHERE id = {options.rows // 2}")
    if isinstance(server, Node):
        emit("memory of the load", peak_mib=server.peak_mib())
    yield "count", timed(server.sql, "SELECT count(*) FROM big")
    yield "group-by", timed(server.sql, "SELECT n % 10, sum(n) FROM big GROUP BY 1")
    read = f"\\set id random(1, {options.rows})\nSELECT t FROM big WHERE id = :id;"
    yield "point-reads", 8 / pgbench(server.url(), f"-M prepared -c 8 -j 2 -T {options.seconds}", read).rate
    server.kill()
    yield "restart", timed(lambda: server.start().sql(f"SELECT n FROM big WHERE id = {options.rows // 3}"))
    if with_changes:
        yield "create-index", timed(server.sql, "CREATE INDEX ON big (n)")
        yield "delete-half", timed(server.sql, "DELETE FROM big WHERE id % 2 = 0")
        yield "count-after", timed(server.sql, "SELECT count(*) FROM big")
        server.sql(f"CREATE TABLE again {COLUMNS}")
        server.copy("again", rows)
        server.sql("CREATE INDEX ON again (n)")
        yield "update-all", timed(server.sql, "UPDATE again SET n = n + 1")
        yield "delete-after-update", timed(server.sql, "DELETE FROM again WHERE id % 2 = 0")


def tables(with_changes: bool = True) -> None:
    rows, draw = temporary_folder("rows") / "rows", random.Random(7)
    try:
        with rows.open("w") as file:
            file.writelines(f"{key}\t{draw.randbytes(32).hex()}\t{key % 1000}\n" for key in range(1, options.rows + 1))
        in_turns(partial(table_steps, rows, with_changes))
    finally:
        shutil.rmtree(rows.parent)


def pgbench_steps(server: Postgres | Node) -> Steps:
    yield "pgbench-i-s10", timed(load_pgbench, server, 10)


def device_steps(server: Postgres | Node) -> Steps:
    device = server.folder.stat().st_dev
    statistics = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    require(statistics.exists(), f"{server.folder} is not on a block device; set TMPDIR")

    def written() -> int:
        os.sync()
        return int(statistics.read_text().split()[6]) * 512

    tpcc.load(server.url())
    before = written()
    orders = tpcc.run(server.url(), options.seconds)["new_orders"][0]
    yield "written for a new order", (written() - before) / MIB / orders


def memory() -> None:
    with Cluster("--max-memory=256MiB") as cluster:
        node = cluster[1].start()
        tpcc.load(node.url())
        tpcc.run(node.url(), options.seconds)
        emit("memory under TPC-C", warehouses=options.warehouses, peak_mib=(peak := node.peak_mib()))
        require(peak <= 256, "the node has exceeded its memory")


def steady() -> None:
    with Cluster(CACHE, "--retention=20s") as cluster:
        node = cluster[1].start()
        node.sql("CREATE TABLE hot (id int PRIMARY KEY, n bigint NOT NULL)", "INSERT INTO hot SELECT i, 0 FROM generate_series(1, 100) i")
        update = "\\set id random(1, 100)\nUPDATE hot SET n = n + 1 WHERE id = :id;"
        with pgbench_beside(node.url(), f"-M prepared -c 64 -j 2 -R 5000 -T {60 * options.minutes}", update) as load:
            for minute in range(1, options.minutes + 1):
                time.sleep(60)
                scan = statement_time(node, "SELECT sum(n) FROM hot")
                emit("steady", minute=minute, resident_mib=node.resident_mib(), disk_mib=disk_mib(node.folder), scan_seconds=scan)
        emit("steady updates", per_second=load.rate, latency_seconds=load.mean_latency())


PARTS: dict[str, Callable[[], None]] = {
    "tables": tables,
    "reads": partial(tables, with_changes=False),
    "pgbench": partial(in_turns, pgbench_steps),
    "device": partial(in_turns, device_steps, "MiB", runs=1, seqscan="off"),
    "memory": memory,
    "steady": steady,
}

if __name__ == "__main__":
    require(options.only in ("all", *PARTS), f"the parts are: {', '.join(PARTS)}")
    for name, part in PARTS.items():
        if name == options.only or (options.only == "all" and name != "reads"):
            part()
