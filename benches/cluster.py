#!/usr/bin/env -S python3 -B
"""What splits, moves, a new node, a lost node and many ranges cost, on three or four processes. Needs pgbench.

    [WAREHOUSES=2] [CLIENTS=6] [ROWS=200000] [RANGES=3000] [RATE=200] [TIME=8] [RUNS=3] benches/cluster.py [PART...]

    moves     failures and p99 of RATE writes a second on ROWS rows: calm, during splits, while a node hands its replicas to another
    growth    a fourth node joins beside TPC-C (two warehouses are a million rows); then a node is lost
    failover  the pause of clients when the node that leads their range is killed, ten times
    ranges    point reads and writes with 1, RANGES/30 and RANGES/3 ranges, RUNS times; splits; a restart with RANGES
    wide      one INSERT of ten rows into each of 900 ranges, and the p99 of the writes beside it
"""

import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from statistics import median

from measure import Tpcc, emit, p99, pgbench, pgbench_beside, run_parts, timed, variable
from nodes import Cluster, Node, require

CLIENTS, ROWS, RANGES = variable("CLIENTS", 6), variable("ROWS", 200_000), variable("RANGES", 3000)
RATE, TIME, RUNS = variable("RATE", 200), variable("TIME", 8), variable("RUNS", 3)
FLAGS = f"-M prepared -c {CLIENTS} -T {TIME} --max-tries 10"
STATEMENTS = {"reads": "SELECT n FROM t WHERE id = :id;", "writes": "UPDATE t SET n = n + 1 WHERE id = :id;"}
# Ranges in use are placed by their load, so the bytes of the nodes need not become even.
FOURTH_TAKES_PART = """SELECT leases > 0 AND size_mb > 0 AND 2 * size_mb >= (SELECT avg(size_mb) FROM quorate.nodes)
    AND (SELECT bool_and(learners = '{}' AND size_mb IS NOT NULL) FROM quorate.ranges) FROM quorate.nodes WHERE node_id = 4"""


@contextmanager
def three_nodes(rows: int = 0) -> Iterator[Cluster]:
    """With so many rows in the table `t`."""
    with Cluster("--dead-node-timeout=10s") as cluster:
        first, *_ = cluster.form(3)
        if rows:
            first.sql("CREATE TABLE t (id int PRIMARY KEY, n int, pad text)")
        for start in range(1, rows + 1, 5000):
            first.sql(f"INSERT INTO t SELECT i, 0, repeat('x', 100) FROM generate_series({start}, {min(start + 4999, rows)}) AS i")
        yield cluster


def script(kind: str, rows: int) -> str:
    return f"\\set id random(1, {rows})\n{STATEMENTS[kind]}"


def split_at(node: Node, keys: Iterable[int], pause: float = 0) -> None:
    with node.connect() as session:
        for key in keys:
            time.sleep(pause)
            session.query(f"ALTER TABLE t SPLIT AT VALUES ({key})")


def beside_writes(node: Node, rows: int, name: str, work: Callable[[], object], calm: float | None = None, delay: float = 0) -> float:
    """Returns the p99 of steady writes, none of which may fail."""
    with pgbench_beside(node.url(), f"{FLAGS} -R {RATE} --log", script("writes", rows)) as load:
        time.sleep(delay)
        seconds = timed(work)
    latency = p99(load.latencies)
    emit(name, p99_seconds=latency, **({"over_calm": latency / calm, "seconds": seconds} if calm else {}))
    load.require_no_failure()
    return latency


def moves() -> None:
    with three_nodes(ROWS) as cluster:
        first = cluster[1]
        calm = beside_writes(first, ROWS, "calm", lambda: None)
        beside_writes(first, ROWS, "splits", lambda: split_at(first, (part * ROWS // 8 for part in range(1, 8)), TIME / 9), calm)
        # A new node alone would get no replica within the measurement: ranges in use move only after their load has been watched for a while.
        cluster[4].join()
        leaving = cluster[3]
        beside_writes(first, ROWS, "moves", lambda: first.command("cluster", "decommission", "--wait", 3), calm)
        # A decommissioned node may end by itself.
        cluster.nodes.remove(leaving)
        leaving.process.kill()
        leaving.process.wait()
        require(all(node.holds("SELECT true") for node in cluster.nodes), "a node does not answer")
        emit("moved", replicas=(moved := int(first.value("SELECT ranges FROM quorate.nodes WHERE node_id = 4"))))
        require(moved > 0, "no replica has moved")


def growth() -> None:
    tpcc = Tpcc(variable("WAREHOUSES", 2), CLIENTS)
    with three_nodes() as cluster:
        first, urls = cluster[1], cluster.urls()

        def add_node() -> None:
            cluster[4].join()
            first.wait_for(FOURTH_TAKES_PART)

        def lose_node() -> None:
            cluster[2].kill()
            first.wait_for("SELECT bool_and(cardinality(replicas) = 3 AND 2 <> ALL(replicas)) FROM quorate.ranges")

        tpcc.load(first.url())
        _, calm = tpcc.run_beside(urls, lambda: time.sleep(TIME))
        seconds, joining = tpcc.run_beside(urls, add_node)
        sizes = [float(size or 0) for (size,) in first.sql("SELECT size_mb FROM quorate.nodes")]
        emit("fourth node", seconds=seconds, nopm=joining["nopm"], over_calm=joining["nopm"] / calm["nopm"], mib_by_node=sizes)
        emit("lost node", seconds_to_three_replicas=timed(lose_node))


def failover() -> None:
    # So few requests do not draw the leader to the clients' node.
    paced, pauses = f"{script('writes', 1000)}\n\\sleep 20 ms", []
    with three_nodes(1000) as cluster:
        for _ in range(10):
            leader = cluster[int(cluster[1].value("SELECT lease_holder FROM quorate.ranges ORDER BY range_id DESC LIMIT 1"))]
            with pgbench_beside(cluster[leader.number % 3 + 1].url(), "-M prepared -c 2 -T 3 --max-tries 10 --log", paced) as load:
                time.sleep(1)
                leader.kill()
            load.require_no_failure()
            pauses.append(max(load.latencies) - 0.02)
            leader.start().wait_until_healthy()
    emit("failover", median_seconds=median(pauses), longest_seconds=max(pauses))


def split_all_and_restart(cluster: Cluster, rows: int) -> None:
    first, nodes = cluster[1], list(cluster.nodes)

    def first_read(key: int) -> float:
        with first.connect() as session:
            session.query("SELECT n FROM t WHERE id = 1")
            session.query(f"ALTER TABLE t SPLIT AT VALUES ({key})")
            return timed(session.query, f"SELECT n FROM t WHERE id = {key}")

    def restart() -> None:
        for node in nodes:
            node.launch()
        first.wait_for(f"SELECT count(*) = {rows} FROM t")

    emit("first reads of new right halves", seconds=[first_read(key) for key in (10, 40, 70, 100, 130)])
    emit("further splits", splits=RANGES - RANGES // 3 - 5, seconds=timed(split_at, first, range(10, rows, 10)))
    for node in nodes:
        node.kill()
    emit("restart of all nodes", ranges=RANGES, seconds_to_all_rows=timed(restart))


def ranges() -> None:
    rows = 10 * RANGES
    rates: dict[tuple[str, int], list[float]] = defaultdict(list)
    for turn in range(1, RUNS + 1):
        with three_nodes(rows) as cluster:
            for count in 1, RANGES // 30, RANGES // 3:
                split_at(cluster[1], range(rows // count, rows, rows // count))
                # The leaders come to their caller.
                pgbench(cluster[1].url(), FLAGS, script("reads", rows))
                for kind in STATEMENTS:
                    rates[kind, count].append(pgbench(cluster[1].url(), FLAGS, script(kind, rows)).rate)
            if turn == RUNS:
                split_all_and_restart(cluster, rows)
    for (kind, count), turns in sorted(rates.items()):
        emit(kind, ranges=count, per_second=turns, over_one_range=median(turns) / median(rates[kind, 1]))


def wide() -> None:
    with three_nodes(10_000) as cluster:
        first, keys = cluster[1], ", ".join(f"({key})" for key in range(0, 9000, 10))
        first.sql("CREATE TABLE wide (id int PRIMARY KEY)", f"ALTER TABLE wide SPLIT AT VALUES {keys}")
        time.sleep(5)
        calm = beside_writes(first, 10_000, "before a wide insert", lambda: None)
        beside_writes(first, 10_000, "wide insert", lambda: first.sql("INSERT INTO wide SELECT generate_series(0, 8999)"), calm, delay=2)


if __name__ == "__main__":
    run_parts(__doc__, moves, growth, failover, ranges, wide)
