#!/usr/bin/env -S python3 -B
"""Measures the read of changes, undo, the space of a dropped table, and the cost of a feed, on one node.

    benches/changes.py [--rows 10000000] [--only table|feed] [--seconds 10] [--runs 3]

    table  loads `big` with a retention of 20 s, changes 1,000 rows spread over it, reads these changes (also after a restart), undoes
           them, drops the table, and looks at the disk for two minutes. The Raft log, whose files are recycled, is not counted
    feed   TPC-C with and without `quorate changes` beside it, in turns
"""

import time

from measure import Tpcc, background, emit, emit_turns, parse_flags, statement_time
from nodes import Cluster, Node, disk_mib, program, require

options = parse_flags(__doc__, rows=10_000_000, only="all", seconds=10, runs=3)


def disk(node: Node, when: str) -> float:
    emit(f"disk {when}", mib=(size := disk_mib(node.folder / "state")))
    return size


def fill(node: Node, table: str, rows: int) -> None:
    node.sql(f"CREATE TABLE {table} (id bigint PRIMARY KEY, t text, n int)")
    node.sql(f"INSERT INTO {table} SELECT i, md5(i::text) || md5((-i)::text), i % 1000 FROM generate_series(1, {rows}) i")
    time.sleep(20)


def table(node: Node) -> None:
    def measure(name: str, statement: str) -> None:
        emit(name, seconds=statement_time(node, statement))

    node.start("--retention=20s")
    fill(node, "kept", options.rows // 10)
    disk(node, "before the load")
    fill(node, "big", options.rows)
    loaded = disk(node, "after the load")
    before = node.value("SELECT quorate.create_cursor('bench')")
    changes = f"FROM quorate.changes({before})"
    node.sql(f"UPDATE big SET n = -1 WHERE id IN (SELECT i * {options.rows // 1000} FROM generate_series(1, 1000) i)")
    commit = node.value(f"SELECT max(commit_id) {changes}")
    measure("count of all rows", "SELECT count(*) FROM big")
    measure("1,000 changes", f"SELECT count(*) {changes}")
    node.stop()
    node.start().sql("SELECT 1 FROM big LIMIT 1")
    measure("1,000 changes after a restart", f"SELECT count(*) {changes}")
    require(node.value(f"SELECT count(*) {changes}") == "1000", "changes are missing")
    measure("UNDO", f"UNDO TRANSACTION {commit}")
    require(node.value("SELECT count(*) FROM big WHERE n = -1") == "0", "UNDO has left changes")
    node.sql("DROP TABLE big")
    measure("UNDROP", "UNDROP TABLE big")
    node.sql("SELECT quorate.drop_cursor('bench')", "DROP TABLE big")
    for waited in 30, 60, 90, 120:
        time.sleep(30)
        left = disk(node, f"{waited} s after DROP")
    require(left < loaded / 2, "the dropped table keeps its space")


def feed(node: Node) -> None:
    def turn(seed: int) -> tuple[float, float]:
        before, report = node.cpu(), tpcc.run(node.url(), options.seconds, seed=seed)
        return report["nopm"], (node.cpu() - before) / report["new_orders"][0]

    tpcc, alone, beside = Tpcc(1), [], []
    tpcc.load(node.start().url())
    for seed in range(1, options.runs + 1):
        alone.append(turn(seed))
        with (node.cluster.folder / "lines").open("w") as lines, background(program(), "changes", "--quiet", node.url(), output=lines) as reader:
            beside.append(turn(seed))
            reader.terminate()
            require(reader.wait() == 0, "the feed has failed")
    for at, (name, unit) in enumerate([("beside a feed", "new orders a minute"), ("beside a feed, CPU", "seconds")]):
        emit_turns(name, unit, [figures[at] for figures in alone], [figures[at] for figures in beside])


if __name__ == "__main__":
    require(options.only in ("all", "table", "feed"), "the parts are: table, feed")
    for part in table, feed:
        if options.only in ("all", part.__name__):
            with Cluster("--cache=1GiB") as cluster:
                part(cluster[1])
