#!/usr/bin/env -S python3 -B
"""A node beside long queries, and a cluster beyond its capacity. Fails if one misses its aim.

    [TIME=30] [ACCOUNTS=10000] [CLIENTS=600] benches/overload.py [PART...]

    reads     the median read by key beside two long queries for each processor: under 1 ms, or three times PostgreSQL's at most
    overload  three nodes are offered twice their best rate of transfers: they serve 0.8 of it, with no election, within their memory

CLIENTS are those of each node. Needs what postgres.py needs, and pgbench.
"""

import os
import resource
from contextlib import ExitStack
from statistics import median

import wire
from measure import emit, emit_turns, pgbench, pgbench_beside, run_parts, variable
from nodes import Cluster, Server, require
from postgres import Postgres

TIME, ACCOUNTS, CLIENTS = variable("TIME", 30), variable("ACCOUNTS", 10_000), variable("CLIENTS", 600)
MEMORY_MIB = 256
LONG_QUERIES = 2 * len(os.sched_getaffinity(0))
TRANSFER = rf"""\set payer random(1, {ACCOUNTS})
    \set payee random(1, {ACCOUNTS})
    BEGIN;
    SELECT balance FROM account WHERE id = :payer;
    UPDATE account SET balance = balance - 1 WHERE id = :payer;
    UPDATE account SET balance = balance + 1 WHERE id = :payee;
    INSERT INTO transfer (payer, payee) VALUES (:payer, :payee);
    COMMIT;"""


def median_read(server: Server) -> float:
    running = "FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT max%'"
    server.sql("CREATE TABLE item (id int PRIMARY KEY, name text)")
    server.sql("INSERT INTO item SELECT n, md5(n::text) FROM generate_series(1, 20000) n", "ANALYZE item")
    with ExitStack() as sessions:
        for _ in range(LONG_QUERIES):
            session = sessions.enter_context(server.connect())
            session.socket.sendall(wire.request("SELECT max(md5(a.name || b.name || c.name)) FROM item a, item b, item c"))
        server.wait_for(f"SELECT count(*) = {LONG_QUERIES} {running}")
        read = "\\set id random(1, 20000)\nSELECT name FROM item WHERE id = :id;"
        load = pgbench(server.url(), f"-M prepared -T {TIME // 10 + 1} --log", read)
        cancelled = server.value(f"SELECT count(*) FILTER (WHERE pg_cancel_backend(pid)) {running}")
        require(int(cancelled) == LONG_QUERIES, "a long query has ended too early")
    return median(load.latencies)


def reads() -> None:
    with Postgres(max_parallel_workers_per_gather="0", jit="off") as postgres:
        theirs = median_read(postgres)
    with Cluster("--http-addr=off") as cluster:
        ours = median_read(cluster[1].start())
    emit_turns("read beside long queries", "seconds", [theirs], [ours], long_queries=LONG_QUERIES)
    require(ours < 1e-3 or ours <= 3 * theirs, "long queries hold up the reads")


def transfers(cluster: Cluster, flags: str) -> tuple[float, float]:
    """The transfers a second through all nodes, and the nodes' CPU time for each."""
    before = cluster.cpu()
    with ExitStack() as runs:
        loads = [runs.enter_context(pgbench_beside(node.url(), f"-M prepared --max-tries 100 {flags}", TRANSFER)) for node in cluster.nodes]
    for load in loads:
        load.require_no_failure()
    return sum(load.rate for load in loads), (cluster.cpu() - before) / sum(load.count for load in loads)


def overload() -> None:
    with Cluster(f"--max-memory={MEMORY_MIB}MiB", "--dead-node-timeout=10s") as cluster:

        def total(metric: str) -> int:
            return round(sum(node.metric(metric) for node in cluster.nodes))

        first, *_ = cluster.form(3)
        first.sql(
            "CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL)",
            "CREATE TABLE transfer (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), payer int, payee int)",
            f"INSERT INTO account SELECT n, 0 FROM generate_series(1, {ACCOUNTS}) n",
        )
        best, best_cpu = max(transfers(cluster, f"-T {TIME // 3} -c {clients}") for clients in (4, 16, 64))
        emit("best load", per_second=best, cpu_seconds=best_cpu)
        before = total("quorate_raft_leader_changes_total")
        served, cpu = transfers(cluster, f"-T {TIME} -c {CLIENTS} --rate {int(2 * best / 3) + 1}")
        elections, peak = total("quorate_raft_leader_changes_total") - before, cluster.peak_mib()
        delayed = total("quorate_admission_delays_total")
        emit("overload", per_second=served, cpu_seconds=cpu, over_best=served / best, elections=elections, peak_mib=peak, delayed=delayed)
        require(first.holds("SELECT sum(balance) = 0 FROM account"), "the balances do not add up")
        require(served >= 0.8 * best, "the rate has fallen under overload")
        require(elections == 0, "overload has caused elections")
        require(peak <= MEMORY_MIB, "a node has exceeded its memory")


if __name__ == "__main__":
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    run_parts(__doc__, reads, overload)
