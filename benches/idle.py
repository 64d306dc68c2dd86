#!/usr/bin/env -S python3 -B
"""What idle ranges cost, on three processes. Needs pgbench.

    [RANGES=10000] [TIME=30] benches/idle.py

Prints the CPU and memory of each node, the first read of a sleeping range, and the pause of clients when a node is killed.
"""

import time
from statistics import median

from measure import emit, parse_flags, pgbench_beside, timed, variable
from nodes import Cluster, Node, wait_until

RANGES, TIME = variable("RANGES", 10_000), variable("TIME", 30)


def replicas(node: Node, state: str) -> float:
    return node.metric(f'quorate_ranges{{state="{state}"}}')


def spread(cluster: Cluster) -> None:
    def is_calm(node: Node) -> bool:
        return replicas(node, "leader") >= RANGES * 3 // 10 and replicas(node, "asleep") >= RANGES * 99 // 100

    cluster[1].sql(*(f"ALTER TABLE t SPLIT AT VALUES ({key})" for key in range(1, RANGES + 1)))
    wait_until("the ranges are spread and asleep", lambda: all(map(is_calm, cluster.nodes)))


def idle_cost(cluster: Cluster) -> None:
    # The stores tidy their logs.
    time.sleep(10)
    before = [node.cpu() for node in cluster.nodes]
    time.sleep(TIME)
    for node, cpu in zip(cluster.nodes, before, strict=True):
        emit("idle node", node=node.number, share_of_a_core=(node.cpu() - cpu) / TIME, resident_mib=node.resident_mib())


def first_reads(node: Node) -> None:
    times = []
    with node.connect() as session:
        for key in range(1, RANGES + 1, (RANGES + 99) // 100):
            # The insert moves the IDs on, so that each leader has to ask its followers.
            session.query("INSERT INTO other VALUES (1)")
            times.append(timed(session.query, f"SELECT n FROM t WHERE id = {key}"))
    emit("first read of a sleeping range", median_seconds=median(times), longest_seconds=max(times))


def failover(cluster: Cluster) -> None:
    """The node that is killed founded the cluster, and leads the directory and the catalog."""

    def lose_node() -> None:
        cluster[1].kill()
        wait_until("every range has a leader", lambda: sum(replicas(node, "leader") for node in cluster.nodes) >= RANGES)

    write = f"\\set id random(1, {RANGES})\nUPDATE t SET n = n + 1 WHERE id = :id;\n\\sleep 100 ms"
    with pgbench_beside(cluster[2].url(), "-M prepared -c 4 -T 12 --max-tries 10 --log", write) as load:
        time.sleep(2)
        seconds = timed(lose_node)
    emit("killed node", seconds_to_all_leaders=seconds, longest_pause_seconds=max(load.latencies) - 0.1)
    load.require_no_failure()


def main() -> None:
    parse_flags(__doc__)
    with Cluster("--dead-node-timeout=10s") as cluster:
        first, second, _ = cluster.form(3)
        first.sql("CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE other (n int)")
        first.sql(f"INSERT INTO t SELECT i, 0 FROM generate_series(1, {RANGES}) AS i")
        emit("split, spread and asleep", ranges=RANGES, seconds=timed(spread, cluster))
        idle_cost(cluster)
        first_reads(second)
        failover(cluster)


if __name__ == "__main__":
    main()
