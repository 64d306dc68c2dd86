#!/usr/bin/env -S python3 -B
"""Loads the same rows into PostgreSQL and Quorate, runs the same queries, and compares answers and the servers' CPU time.

    benches/queries/compare.py web tpch [--scale 1] [--nodes 3] [--query-memory 64MiB] [--only NAME,NAME]
    benches/queries/compare.py sort --query-memory 256MiB
    benches/queries/compare.py search --timeout 300
    benches/queries/compare.py tpch --duckdb
    benches/queries/compare.py tpch --first-run --only q1,q6
    benches/queries/compare.py tpch --scale 1 --cache 140MiB --only q1,q6     lineitem has about five times the cache

Suites: web (a shop), subqueries (correlated ones, over the same rows), tpch (needs `pip install tpchgen-cli`),
sort (ten million rows), search (inverted indexes). Without --postgres it needs what benches/postgres.py needs.
Data that an earlier run has left in --dir and in that PostgreSQL is used again.

A time is the median of up to 15 runs after one that warms up; a statement that writes or takes long runs once. CPU time is
that of all threads of all nodes, and of PostgreSQL's backend alone, which has no parallel workers, no JIT and 64 MB of
work_mem. With --nodes 3 the first node leads all ranges, and queries go to another. The exit code is 1 if an answer differs
or Quorate fails a query.

With --first-run both servers restart before each query, which then runs once; the files stay in the system's cache. A PostgreSQL
that the script starts has as much `shared_buffers` as --cache says. --duckdb adds the times of DuckDB on one thread to those of TPC-H.
"""

import argparse
import json
import re
import statistics
import sys
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import data
import suite
import wire
from duck import DuckDb, is_same_answer
from measure import emit, tell
from nodes import PORT, Cluster, require
from postgres import Postgres
from servers import Peer, Quorate, System

MOST_RUNS = 16
# Suites that use the tables of another.
TABLES_OF = {"subqueries": "web"}


@dataclass
class Measured:
    """The runs of one query on one system, in seconds."""

    cpu: list[float] = field(default_factory=list)
    wall: list[float] = field(default_factory=list)
    rows: list[wire.Row] = field(default_factory=list)
    error: wire.SqlError | None = None
    # The ranges that the session's node has led, at most.
    leases: int = 0

    def medians(self) -> tuple[float, float]:
        return statistics.median(self.cpu[1:] or self.cpu), statistics.median(self.wall[1:] or self.wall)


def database_of(name: str, scale: str) -> str:
    return f"bench_tpch_{scale.replace('.', '_')}" if name == "tpch" else f"bench_{name}"


def load(server: Peer | Quorate, name: str, options: argparse.Namespace) -> bool:
    """Loads a suite unless its database exists, which it does only when it is whole; whether it has loaded."""
    database, admin = database_of(name, options.scale), server.open("postgres").sessions[0]
    if admin.query(f"select from pg_database where datname = '{database}'"):
        try:
            server.open(database).sessions[0].query("table loaded")
            return False
        except wire.SqlError:
            admin.query(f"drop database {database} with (force)")
    folder = options.dir / "data" / database
    data.generate(name, options.scale, folder)
    admin.query(f"create database {database}")
    system = server.open(database)
    session, before = system.sessions[0], system.cpu()
    for sql in suite.schema(name):
        session.query(sql)
        if sql.startswith("create table"):
            session.copy(sql.split()[2], folder / f"{sql.split()[2]}.tsv")
    session.query("vacuum analyze")
    session.query("create table loaded (done bool)")
    tell(f"{database} into {server.name}: {system.cpu() - before:.1f} s of CPU")
    system.settle(60)
    return True


def run_once(system: System, query: suite.Query, measured: Measured) -> bytes:
    leases = system.leases()
    at = leases.index(min(leases))
    request = wire.request(query.sql, query.parameter)
    cpu, wall = system.cpu(), time.perf_counter()
    answer = system.sessions[at].exchange(request)
    measured.wall.append(time.perf_counter() - wall)
    # The time of a thread that still runs is added when it next sleeps.
    time.sleep(0.002)
    measured.cpu.append(system.cpu() - cpu)
    measured.leases = max(measured.leases, leases[at], system.leases()[at])
    return answer


def measure(system: System, query: suite.Query, budget: float) -> Measured:
    measured, session = Measured(), system.sessions[0]
    for sql in query.before:
        session.query(sql)
    system.settle(5)
    try:
        measured.rows = wire.rows(run_once(system, query, measured))
        if query.check:
            measured.rows = session.query(query.check)
    except wire.SqlError as error:
        measured.error = error
    is_repeated = not (query.check or measured.error or measured.cpu[0] > 6 * budget)
    while is_repeated and len(measured.cpu) < MOST_RUNS and sum(measured.cpu[1:]) < budget:
        run_once(system, query, measured)
    for sql in query.after:
        session.query(sql)
    return measured


def open_suite(server: Quorate | Peer, name: str, options: argparse.Namespace) -> System:
    system = server.open(database_of(TABLES_OF.get(name, name), options.scale))
    for session in system.sessions:
        session.query(f"set statement_timeout = '{options.timeout}s'")
    return system


def open_duckdb(name: str, options: argparse.Namespace) -> DuckDb:
    folder = options.dir / "data" / database_of(name, options.scale)
    data.generate(name, options.scale, folder)
    return DuckDb(name, folder)


def compare(name: str, servers: tuple[Quorate, Peer], options: argparse.Namespace, report: dict[str, object]) -> bool:
    """Runs a suite and prints its figures; whether all answers are right."""
    systems = [open_suite(server, name, options) for server in servers]
    duckdb = open_duckdb(name, options) if options.duckdb and name == "tpch" else None
    ratios, duckdb_ratios, is_right = {}, [], True
    for query in suite.queries(name, options.scale):
        if (options.only and query.name not in options.only) or query.name in options.skip:
            continue
        if options.first_run:
            for server in servers:
                server.restart()
            systems = [open_suite(server, name, options) for server in servers]
        own, other = (measure(system, query, 0 if options.first_run else options.budget) for system in systems)
        (cpu, wall), (other_cpu, other_wall) = own.medians(), other.medians()
        notes = [f"{system}: {it.error}" for system, it in ((Quorate.name, own), (Peer.name, other)) if it.error]
        if not notes and own.rows != other.rows:
            notes.append("WRONG ANSWER")
        is_right &= not notes or (own.error is None and other.error is not None)
        # A time-out is a lower bound; any other error says nothing of the time.
        if all(it.error is None or it.error.sqlstate == "57014" for it in (own, other)):
            ratios[query.name] = cpu / other_cpu
        notes += [f"the node led {own.leases} ranges"] if own.leases else []
        figures = {"cpu": cpu, "wall": wall, "postgres_cpu": other_cpu, "postgres_wall": other_wall, "notes": notes}
        if duckdb and query.name in ratios:
            duckdb_cpu, rows = duckdb.run(query)
            figures |= {"duckdb_cpu": duckdb_cpu, "duckdb_agrees": is_same_answer(rows, other.rows)}
            duckdb_ratios.append(duckdb_cpu / other_cpu)
        emit("query", suite=name, query=query.name, ratio=ratios.get(query.name), rows=len(other.rows), is_answered=not other.error, **figures)
        report[f"{name}/{query.name}"] = figures
    if ratios:
        worst = max(ratios, key=ratios.__getitem__)
        means = {"mean_ratio": statistics.geometric_mean(ratios.values())}
        means |= {"duckdb_mean_ratio": statistics.geometric_mean(duckdb_ratios)} if duckdb_ratios else {}
        emit("suite", suite=name, queries=len(ratios), **means, worst=worst, worst_ratio=ratios[worst])
    return is_right


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suites", nargs="+", choices=["web", "subqueries", "tpch", "sort", "search"])
    parser.add_argument("--postgres", type=int, metavar="PORT", help="of a PostgreSQL on 127.0.0.1 that trusts postgres; a new one by default")
    parser.add_argument("--quorate", metavar="BINARY", help="QUORATE by default")
    parser.add_argument("--dir", type=Path, help="for the generated rows and the data of the nodes")
    parser.add_argument("--port", type=int, default=PORT, help="the nodes use ports from PORT+1 to PORT+13")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    parser.add_argument("--scale", type=lambda text: f"{float(text):g}", default="0.1", help="of TPC-H")
    parser.add_argument("--cache", default="1GiB", metavar="SIZE")
    parser.add_argument("--query-memory", metavar="SIZE")
    parser.add_argument("--only", type=lambda names: names.split(","), default=[], metavar="A,B")
    parser.add_argument("--skip", type=lambda names: names.split(","), default=[], metavar="A,B")
    parser.add_argument("--timeout", type=int, default=60, metavar="SECONDS", help="of one statement")
    parser.add_argument("--budget", type=float, default=1, metavar="SECONDS", help="of CPU after which a query is not repeated")
    parser.add_argument("--first-run", action="store_true", help="measure each query once, right after a start of the servers")
    parser.add_argument("--duckdb", action="store_true", help="also run TPC-H on DuckDB; needs `pip install duckdb`")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also gets the figures")
    return parser.parse_args()


def main() -> int:
    options = arguments()
    require(not (options.first_run and options.postgres), "--first-run cannot restart the PostgreSQL of --postgres")
    flags = ["--http-addr=off", "--cache", options.cache, *(["--query-memory", options.query_memory] if options.query_memory else [])]
    folder = options.dir and options.dir / f"quorate-{options.nodes}"
    report: dict[str, object] = {}
    with ExitStack() as stack, Cluster(*flags, binary=options.quorate, port=options.port, folder=folder) as cluster:
        options.dir = options.dir or cluster.folder
        quorate = Quorate(cluster)
        buffers = re.sub(r"iB$", "B", options.cache)
        servers = (quorate, Peer(options.postgres or stack.enter_context(Postgres(enable_seqscan="on", shared_buffers=buffers))))
        quorate.start(options.nodes)
        if any([load(server, TABLES_OF.get(name, name), options) for name in options.suites for server in servers]):
            # So that a run that loads measures the same as one that does not, its memory too.
            quorate.restart()
        is_right = all([compare(name, servers, options, report) for name in options.suites])
        emit("memory", peak_mib=cluster.peak_mib())
        cluster.stop()
    if options.json:
        options.json.write_text(json.dumps(report, indent=1))
    return 0 if is_right else 1


if __name__ == "__main__":
    sys.exit(main())
