#!/usr/bin/env -S python3 -B
"""Measures Quorate against PostgreSQL on this machine, in one run, with the same driver.

    benches/ratios.py [--warehouses 10] [--scale 10] [--clients 8] [--seconds 15] [--ramp 15] [--runs 3] [--only ROW,...]
    benches/ratios.py --against QUORATE [...]

    single, repl              TPC-C on one node, and on three; prepared, as text, and by procedures
    spread                    TPC-C with clients on all three nodes, against clients on one
    simple-update, tpcb-like  pgbench, prepared, each table in ranges of its own
    one-client, points        tpcb-like with one client; pgbench's reads by key
    throughput                all of the above
    values                    CPU time of the servers for INSERT of 1,000 rows of constants
    logins, ddl, idle         connections a second; transactions beside DDL; CPU of three nodes at rest

The peer is one durable PostgreSQL, or a primary with two synchronous standbys (ANY 1). Each database is loaded once, and both systems
stay up, so that their caches stay warm. They take turns, so that a machine whose speed changes within the hour changes both.
--runs counts the pairs of turns. --ramp is the warm-up before a server's first turn, in seconds; later turns have a fifth of it.
Each rate is followed by the CPU time of all of a system's servers within its turns, for each new order, transaction or login.
For TPC-C, that time includes the other transactions that accompany a new order. Background work counts only if it falls within the
system's own turn, and short turns say little about checkpoints, vacuum and compaction. The rate of logins includes the client's hashing
of the password, so their CPU time says more about the servers.

With --against, another binary of Quorate, such as the last release, is the peer in single, repl and points. These rows then warm up
only once. Many short turns steady their CPU time: --seconds 2 --runs 31.

Needs what postgres.py needs, pgbench and openssl.
"""

import re
import shutil
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from measure import Tpcc, emit, emit_turns, load_pgbench, parse_flags, pgbench, pgbench_beside, split_pgbench, tell, timed
from nodes import PORT, Cluster, Server, require, run, wait_until
from postgres import Postgres, with_standbys

PGBENCH_ROWS = ["points", "simple-update", "tpcb-like", "one-client"]
THROUGHPUT_ROWS = ["single", "repl", "spread", *PGBENCH_ROWS]
ALL_ROWS = [*THROUGHPUT_ROWS, "values", "logins", "ddl", "idle"]
# As much memory for what was read as PostgreSQL's shared_buffers.
CACHE = "--cache=1GiB"
PEER, QUORATE = 0, 1

options = parse_flags(__doc__, warehouses=10, scale=10, clients=8, seconds=15, ramp=15, runs=3, only="all", against="")
groups = {"all": ALL_ROWS, "throughput": THROUGHPUT_ROWS}
wanted = {row for name in options.only.split(",") for row in groups.get(name, [name])}
tpcc = Tpcc(options.warehouses, options.clients)
runs = range(1, options.runs + 1)

System = Postgres | Cluster
# A rate, and the number of operations that the servers have done meanwhile.
Work = tuple[float, float]


class Turns:
    """The rates and the CPU times of the peer and of Quorate, by the names of their rows."""

    def __init__(self, unit: str) -> None:
        self.unit = unit
        self.rates: dict[str, tuple[list[float], list[float]]] = defaultdict(lambda: ([], []))
        self.cpu: dict[str, tuple[list[float], list[float]]] = defaultdict(lambda: ([], []))

    def take(self, name: str, side: int, system: System, work: Callable[[], Work]) -> None:
        before = system.cpu()
        rate, count = work()
        self.rates[name][side].append(rate)
        self.cpu[name][side].append((system.cpu() - before) / count)

    def emit(self) -> None:
        for name, rates in self.rates.items():
            emit_turns(name, self.unit, *rates)
            emit_turns(f"{name}, CPU", "seconds", *self.cpu[name])


def entry(system: System) -> Server:
    return system[1] if isinstance(system, Cluster) else system


@contextmanager
def both_systems(nodes: int = 1) -> Iterator[tuple[Postgres, Cluster]]:
    with with_standbys(nodes - 1) as postgres, Cluster(CACHE) as cluster:
        cluster.form(nodes)
        yield postgres, cluster


def warming(turn: int) -> int:
    """The seconds before a turn. The first warms the caches, and lets leaders move to where they are used."""
    return options.ramp if turn == 1 else options.ramp // 5


def orders(urls: str, seed: int, ramp: int, form: str = "prepared", seconds: int = options.seconds) -> Work:
    report = tpcc.run(urls, seconds, ramp, seed, form)
    return report["nopm"], report["new_orders"][0]


def transactions(url: str, row: str, seconds: int = options.seconds) -> Work:
    script, clients = {"one-client": ("tpcb-like", 1), "points": ("select-only", options.clients)}.get(row, (row, options.clients))
    load = pgbench(url, f"-b {script} -M prepared -c {clients} -j {min(clients, 2)} -T {seconds} --max-tries 100")
    return load.rate, load.count


def compare_tpcc(row: str, nodes: int) -> None:
    turns = Turns("new orders a minute")
    with both_systems(nodes) as systems:
        postgres, cluster = systems
        peer_load = timed(tpcc.load, postgres.url())
        postgres.sql("VACUUM", "CHECKPOINT")
        emit_turns(f"{row} load", "seconds", [peer_load], [timed(tpcc.load, cluster[1].url())], resident_mib=cluster[1].resident_mib())
        for turn in runs:
            for side in PEER, QUORATE:
                url = entry(systems[side]).url()
                turns.take(f"{row} prepared", side, systems[side], partial(orders, url, turn, warming(turn)))
                for form in "simple", "procedures":
                    turns.take(f"{row} {form}", side, systems[side], partial(orders, url, turn, options.ramp // 5, form))
        tpcc.check(cluster[1].url())
    turns.emit()


def spread() -> None:
    """The peer is the same cluster, with all clients on one node. That runs first, since leaders follow their clients."""
    turns = Turns("new orders a minute")
    with Cluster(CACHE) as cluster:
        first, *_ = cluster.form(3)
        tpcc.load(first.url())
        for side, urls in (PEER, first.url()), (QUORATE, cluster.urls()):
            for turn in runs:
                turns.take("spread prepared", side, cluster, partial(orders, urls, turn, warming(turn)))
        tpcc.check(first.url())
    turns.emit()


def compare_pgbench(rows: list[str]) -> None:
    turns = Turns("transactions a second")
    with both_systems() as systems:
        for side in PEER, QUORATE:
            load_pgbench(entry(systems[side]), options.scale)
        split_pgbench(entry(systems[QUORATE]))
        for turn in runs:
            for side in PEER, QUORATE:
                url = entry(systems[side]).url()
                transactions(url, rows[0], warming(turn) + 1)
                for row in rows:
                    turns.take(f"{row} prepared", side, systems[side], partial(transactions, url, row))
    turns.emit()


def compare_releases(row: str) -> None:
    def work(url: str, seed: int, seconds: int) -> Work:
        return transactions(url, row, seconds) if row == "points" else orders(url, seed, 0, seconds=seconds)

    turns = Turns("transactions a second" if row == "points" else "new orders a minute")
    with Cluster(CACHE, binary=options.against, port=PORT + 40) as old, Cluster(CACHE) as new:
        for cluster in old, new:
            first, *_ = cluster.form(3 if row == "repl" else 1)
            if row == "points":
                load_pgbench(first, options.scale)
            else:
                tpcc.load(first.url())
            work(first.url(), 0, options.ramp)
        sides = [(PEER, old), (QUORATE, new)]
        for turn in runs:
            for side, cluster in sides:
                turns.take(row, side, cluster, partial(work, cluster[1].url(), turn, options.seconds))
            # Each system goes first in every other pair of turns.
            sides.reverse()
    turns.emit()


def values() -> None:
    rows = 200_000
    cpu: tuple[list[float], list[float]] = [], []
    with both_systems() as systems:
        for side in PEER, QUORATE:
            entry(systems[side]).sql("CREATE TABLE note (id bigint PRIMARY KEY, n bigint NOT NULL, body text NOT NULL)")
        for turn in runs:
            notes = [f"({key}, {key % 7}, 'note {key} of many')" for key in range(turn * rows, (turn + 1) * rows)]
            statements = [f"INSERT INTO note VALUES {', '.join(notes[first : first + 1000])}" for first in range(0, rows, 1000)]
            for side in PEER, QUORATE:
                before = systems[side].cpu()
                entry(systems[side]).sql(*statements)
                # Background work counts if it falls within a second: Quorate's ANALYZE mostly does, PostgreSQL's and its checkpoint mostly not.
                time.sleep(1)
                cpu[side].append((systems[side].cpu() - before) / rows)
    emit_turns("values, CPU", "seconds", *cpu)


def logins() -> None:
    """Connections a second, each with a password (SCRAM-SHA-256) and one statement."""

    def work(server: Server, mode: str) -> Work:
        url = f"postgres://app:secret@127.0.0.1:{server.port}/postgres?sslmode={mode}"
        load = pgbench(url, f"--connect -c 4 -j 2 -T {options.seconds}", "SELECT 1")
        return load.rate, load.count

    turns, create = Turns("logins a second"), "CREATE ROLE app LOGIN PASSWORD 'secret'"
    with Postgres() as postgres, Cluster(CACHE) as cluster:
        postgres.sql(create, "ALTER SYSTEM SET ssl = on")
        postgres.stop()
        key, rules = postgres.data / "server.key", postgres.data / "pg_hba.conf"
        request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -days 9"
        run("openssl", *request.split(), "-keyout", key, "-out", key.with_suffix(".crt"))
        shutil.chown(key, "postgres")
        rules.write_text(f"host all app 127.0.0.1/32 scram-sha-256\n{rules.read_text()}")
        postgres.start()
        node = cluster[1].launch("--require-password")
        wait_until("the node has started", lambda: "  data " in node.log.read_text(), 60)
        run("psql", "-Xqc", create, node.url(), PGPASSWORD=re.findall(r"password (\w+) +\(of root", node.log.read_text())[0])
        for mode in "disable", "require":
            for _ in runs:
                turns.take(f"logins, TLS {mode}", PEER, postgres, partial(work, postgres, mode))
                turns.take(f"logins, TLS {mode}", QUORATE, cluster, partial(work, node, mode))
    turns.emit()


def ddl() -> None:
    """Transactions that write twice, with a pause, while another session changes other tables all the time."""
    twice = r"""\set id random(1, 100)
        BEGIN;
        UPDATE account SET n = n + 1 WHERE id = :id;
        \sleep 5 ms
        UPDATE account SET n = n - 1 WHERE id = :id;
        COMMIT;"""
    five_changes = """CREATE TABLE changing (id int PRIMARY KEY, n int); CREATE INDEX ON changing (n);
        ALTER TABLE changing ADD COLUMN more text; TRUNCATE changing; DROP TABLE changing;"""
    with both_systems() as (postgres, cluster):
        for system, server in ("peer", postgres), ("quorate", cluster[1]):
            server.sql("CREATE TABLE account (id int PRIMARY KEY, n int)", "INSERT INTO account SELECT i, 0 FROM generate_series(1, 100) i")
            with pgbench_beside(server.url(), f"-T {options.seconds}", five_changes) as changes:
                writes = pgbench(server.url(), f"-c 4 -T {options.seconds}", twice)
            emit("ddl", system=system, committed=writes.count, failed=writes.failed, seconds_per_change=changes.mean_latency() / 5)


def idle() -> None:
    with Cluster(CACHE) as cluster:
        cluster.form(3)
        time.sleep(5)
        before = cluster.cpu()
        time.sleep(20)
        emit("idle", nodes=3, share_of_a_core=(cluster.cpu() - before) / 20)


def main() -> None:
    require(wanted <= set(ALL_ROWS), f"unknown rows: {', '.join(sorted(wanted - set(ALL_ROWS)))}")
    parts: list[tuple[list[str], Callable[[], None]]] = [
        (["single"], partial(compare_tpcc, "single", 1)),
        (["repl"], partial(compare_tpcc, "repl", 3)),
        (["spread"], spread),
        (PGBENCH_ROWS, partial(compare_pgbench, [row for row in PGBENCH_ROWS if row in wanted])),
        *(([part.__name__], part) for part in (values, logins, ddl, idle)),
    ]
    if options.against:
        parts = [([row], partial(compare_releases, row)) for row in ("single", "repl", "points")]
    for rows, part in parts:
        if chosen := wanted.intersection(rows):
            tell(f"measuring {', '.join(sorted(chosen))}")
            part()


if __name__ == "__main__":
    main()
