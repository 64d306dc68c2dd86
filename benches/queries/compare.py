#!/usr/bin/env python3
"""Loads the same rows into PostgreSQL and Quorate, runs the same queries, and compares answers and the servers' CPU time.

Suites: web (a shop), subqueries (correlated ones, over the same rows), tpch (needs `pip install tpchgen-cli`),
sort (ten million rows), search (inverted indexes).
`benches/queries.sh` starts a PostgreSQL and calls this. Data that an earlier run has left in --dir and in PostgreSQL is used again.

A time is the median of up to 15 runs after one that warms up; a statement that writes or takes long runs once. CPU time is
that of all threads of all nodes, and of PostgreSQL's backend alone, which has no parallel workers, no JIT and 64 MB of
work_mem. With --nodes 3 the first node leads all ranges, and queries go to another. The exit code is 1 if an answer differs
or Quorate fails a query.
"""

import argparse
import json
import statistics
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

import data
import suite
import wire
from servers import Postgres, Quorate, System

MOST_RUNS = 16
# Suites that use the tables of another.
TABLES_OF = {"subqueries": "web"}
LINE = "{:26} {:>7} {:>11} {:>11} {:>7} {:>11} {:>11}  {}"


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


def load(server: Postgres | Quorate, name: str, options: argparse.Namespace) -> bool:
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
    print(f"{database} into {server.name}: {system.cpu() - before:.1f} s of CPU", flush=True)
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


def milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:.{0 if seconds >= 0.1 else 1 if seconds >= 0.01 else 2}f}"


def compare(name: str, servers: tuple[Quorate, Postgres], options: argparse.Namespace, report: dict[str, object]) -> bool:
    """Runs a suite and prints its figures; whether all answers are right."""
    systems = [server.open(database_of(TABLES_OF.get(name, name), options.scale)) for server in servers]
    for system in systems:
        for session in system.sessions:
            session.query(f"set statement_timeout = '{options.timeout}s'")
    print(LINE.format(f"{name}, ms", "rows", "Quorate", "PostgreSQL", "ratio", "Q wall", "PG wall", ""))
    ratios, is_right = {}, True
    for query in suite.queries(name, options.scale):
        if (options.only and query.name not in options.only) or query.name in options.skip:
            continue
        own, other = (measure(system, query, options.budget) for system in systems)
        (cpu, wall), (other_cpu, other_wall) = own.medians(), other.medians()
        notes = [f"{system}: {it.error}" for system, it in ((Quorate.name, own), (Postgres.name, other)) if it.error]
        if not notes and own.rows != other.rows:
            notes.append("WRONG ANSWER")
        is_right &= not notes or (own.error is None and other.error is not None)
        # A time-out is a lower bound; any other error says nothing of the time.
        if all(it.error is None or it.error.sqlstate == "57014" for it in (own, other)):
            ratios[query.name] = cpu / other_cpu
        notes += [f"the node led {own.leases} ranges"] if own.leases else []
        ratio = f"{ratios[query.name]:.2f}" if query.name in ratios else "-"
        times = [milliseconds(seconds) for seconds in (cpu, other_cpu, wall, other_wall)]
        print(LINE.format(query.name, len(other.rows), *times[:2], ratio, *times[2:], "; ".join(notes)), flush=True)
        report[f"{name}/{query.name}"] = {"cpu": cpu, "wall": wall, "postgres_cpu": other_cpu, "postgres_wall": other_wall, "notes": notes}
    if ratios:
        mean, worst = statistics.geometric_mean(ratios.values()), max(ratios, key=ratios.__getitem__)
        print(f"{name}, {len(ratios)} queries: geometric mean {mean:.2f}, worst {ratios[worst]:.1f} ({worst})\n")
    return is_right


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suites", nargs="+", choices=["web", "subqueries", "tpch", "sort", "search"])
    parser.add_argument("--postgres", type=int, required=True, metavar="PORT", help="of a PostgreSQL on 127.0.0.1 that trusts postgres")
    parser.add_argument("--quorate", default="target/release/quorate", metavar="BINARY")
    parser.add_argument("--dir", type=Path, required=True, help="for the generated rows and the data of the nodes")
    parser.add_argument("--port", type=int, default=7700, help="the nodes use ports from PORT+1 to PORT+13")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    parser.add_argument("--scale", type=lambda text: f"{float(text):g}", default="0.1", help="of TPC-H")
    parser.add_argument("--cache", default="1GiB", metavar="SIZE")
    parser.add_argument("--query-memory", metavar="SIZE")
    parser.add_argument("--only", type=lambda names: names.split(","), default=[], metavar="A,B")
    parser.add_argument("--skip", type=lambda names: names.split(","), default=[], metavar="A,B")
    parser.add_argument("--timeout", type=int, default=60, metavar="SECONDS", help="of one statement")
    parser.add_argument("--budget", type=float, default=0.12, metavar="SECONDS", help="of CPU after which a query is not repeated")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also gets the figures")
    return parser.parse_args()


def main() -> int:
    options = arguments()
    flags = ["--cache", options.cache, *(["--query-memory", options.query_memory] if options.query_memory else [])]
    quorate = Quorate(options.quorate, options.dir / f"quorate-{options.nodes}", options.port, flags)
    servers = (quorate, Postgres(options.postgres))
    report: dict[str, object] = {}
    try:
        quorate.start(options.nodes)
        if any([load(server, TABLES_OF.get(name, name), options) for name in options.suites for server in servers]):
            # So that a run that loads measures the same as one that does not, its memory too.
            quorate.stop()
            quorate.start(options.nodes)
        is_right = all([compare(name, servers, options, report) for name in options.suites])
        print(f"most memory resident in a node: {quorate.peak_mebibytes()} MiB")
    finally:
        quorate.stop()
    if options.json:
        options.json.write_text(json.dumps(report, indent=1))
    return 0 if is_right else 1


if __name__ == "__main__":
    sys.exit(main())
