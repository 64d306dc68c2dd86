#!/usr/bin/env -S python3 -B
"""What a subscription to PostgreSQL achieves, and what a subscriber costs. All processes share this machine.

    [NODES=1] [ROWS=10000000] [SCALE=10] [WAREHOUSES=2] [CLIENTS=8] [TIME=15] [RUNS=3] benches/replication.py [PART...]

    copy    the first copy of ROWS rows, against COPY FROM of the same rows from a file
    stream  the lag behind pgbench at full speed, for 4 x TIME seconds; then the time of `migrate --finish`
    tpcc    TPC-C beside a PostgreSQL subscriber and beside pg_recvlogical, against TPC-C alone, in RUNS turns

Needs what postgres.py needs, and pgbench.
"""

import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median

from measure import Tpcc, background, emit, emit_turns, load_pgbench, pgbench_beside, run_parts, timed, variable
from nodes import Cluster, Node, program, require, run
from postgres import Postgres, tool

ROWS, CLIENTS, TIME = variable("ROWS", 10_000_000), variable("CLIENTS", 8), variable("TIME", 15)


def new_postgres() -> Postgres:
    return Postgres(wal_level="logical", wal_retrieve_retry_interval="1s")


@contextmanager
def new_cluster() -> Iterator[Node]:
    with Cluster() as cluster:
        yield cluster.form(variable("NODES", 1))[0]


def wait_for_subscription(node: Node, condition: str, pause: float = 0.2) -> None:
    node.wait_for(f"SELECT {condition} FROM quorate.subscriptions", pause=pause)


def copy() -> None:
    create = "CREATE TABLE t (id bigint PRIMARY KEY, n int, at timestamptz, note text)"
    with new_postgres() as postgres:
        rows = postgres.folder / "rows"
        postgres.sql(create, f"INSERT INTO t SELECT i, i % 1000, now() + i * interval '1s', md5(i::text) FROM generate_series(1, {ROWS}) i")
        postgres.sql("VACUUM t", "CHECKPOINT", "CREATE PUBLICATION t FOR TABLE t", f"COPY t TO '{rows}'")
        with new_cluster() as node:
            node.sql(create)
            own = timed(node.copy, "t", rows)
        with new_cluster() as node:
            node.sql(create)
            first = timed(node.sql, f"CREATE SUBSCRIPTION t CONNECTION '{postgres.url()}' PUBLICATION t")
            first += timed(wait_for_subscription, node, "tables_copied = 1")
            require(node.holds(f"SELECT count(*) = {ROWS} FROM t"), "the first copy lacks rows")
            node.sql("DROP SUBSCRIPTION t")
    emit("first copy", rows=ROWS, seconds=first, copy_seconds=own, over_copy=first / own)


def stream() -> None:
    with new_postgres() as postgres, new_cluster() as node:
        load_pgbench(postgres, variable("SCALE", 10))
        postgres.sql("ALTER TABLE pgbench_history REPLICA IDENTITY FULL")
        with background(program(), "migrate", postgres.url(), node.url()) as migration:
            wait_for_subscription(node, "state = 'streaming'")
            migration.send_signal(signal.SIGINT)
            migration.wait()
        lags = []
        with pgbench_beside(postgres.url(), f"-M prepared -c {CLIENTS} -j 2 -T {4 * TIME}") as writers:
            time.sleep(2)
            while writers.process.poll() is None:
                # The lag as a reader meets it: the time until a position of the source is applied.
                position = postgres.value("SELECT pg_current_wal_lsn()")
                lags.append(timed(wait_for_subscription, node, f"applied_lsn >= '{position}'", 0.02))
                time.sleep(2)
        emit("lag", source_per_second=writers.rate, median_seconds=median(lags), longest_seconds=max(lags), last_seconds=lags[-1])
        finish = [program(), "migrate", "--finish", postgres.url(), node.url()]
        emit("migrate --finish", seconds=timed(lambda: subprocess.run(finish, stdout=sys.stderr, check=True)))


class Consumers:
    """Runs of TPC-C on a node that publishes all tables. Each returns its new orders a minute."""

    def __init__(self, postgres: Postgres, node: Node) -> None:
        self.postgres, self.node, self.tpcc = postgres, node, Tpcc(variable("WAREHOUSES", 2), CLIENTS)
        self.tpcc.load(node.url())
        schema = postgres.folder / "schema.sql"
        run(tool("pg_dump"), "--schema-only", "--no-owner", "--no-privileges", "--file", schema, node.url())
        run(tool("psql"), "-Xq", "--set=ON_ERROR_STOP=1", "--file", schema, postgres.url())
        node.sql("CREATE PUBLICATION p FOR ALL TABLES")
        postgres.sql(f"CREATE SUBSCRIPTION subscriber CONNECTION '{node.url()}' PUBLICATION p")
        postgres.wait_for("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel")
        self.unsubscribe()

    def unsubscribe(self) -> None:
        self.postgres.sql("ALTER SUBSCRIPTION subscriber DISABLE")
        self.node.wait_for("SELECT NOT bool_or(active) FROM pg_replication_slots")

    def catch_up(self, slot: str) -> None:
        position = self.node.value("SELECT pg_current_wal_lsn()")
        self.node.wait_for(f"SELECT confirmed_flush_lsn >= '{position}' FROM pg_replication_slots WHERE slot_name = '{slot}'")

    def alone(self) -> float:
        return float(self.tpcc.run(self.node.url(), TIME, ramp=2)["nopm"])

    def beside(self, slot: str) -> float:
        self.catch_up(slot)
        nopm = self.alone()
        emit(f"{slot} catches up", seconds=timed(self.catch_up, slot))
        return nopm

    def receiver(self) -> float:
        command = [tool("pg_recvlogical"), "-d", self.node.url(), "--slot=receiver"]
        run(*command, "--plugin=pgoutput", "--create-slot")
        with background(*command, *"--start -o proto_version=1 -o publication_names=p -s 1 -F 1 -f /dev/null".split()) as process:
            nopm = self.beside("receiver")
            process.send_signal(signal.SIGINT)
            require(process.wait() == 0, "pg_recvlogical has failed")
        run(*command, "--drop-slot")
        return nopm

    def subscriber(self) -> float:
        self.postgres.sql("ALTER SUBSCRIPTION subscriber ENABLE")
        nopm = self.beside("subscriber")
        self.unsubscribe()
        return nopm


def tpcc() -> None:
    with new_postgres() as postgres, new_cluster() as node:
        consumers = Consumers(postgres, node)
        consumers.alone()
        order = [consumers.alone, consumers.receiver, consumers.subscriber]
        rates: dict[str, list[float]] = {kind.__name__: [] for kind in order}
        for _ in range(variable("RUNS", 3)):
            for kind in order:
                rates[kind.__name__].append(kind())
            # The database grows, so each kind comes first in turn.
            order.append(order.pop(0))
    for name in "receiver", "subscriber":
        emit_turns(f"beside a {name}", "new orders a minute", rates["alone"], rates[name])


if __name__ == "__main__":
    run_parts(__doc__, copy, stream, tpcc)
