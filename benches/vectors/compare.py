"""Searches the same vectors with pgvector and with Quorate. benches/vectors.sh installs its packages and runs it.

The queries are glosses that the table does not hold. They are sent in binary to a prepared statement, by one client. A time is the
median of several turns, which the systems take alternately after one that warms up. Every answer is checked against NumPy's.

PostgreSQL is set up for its best: the vectors lie inline in a frozen table that fits its buffers, and JIT is off. An exact scan runs
once with one process, and once with as many as there are cores. The peer's turns are those of the faster of the two. With the filter
it is held to one process, and might be faster with more.
indexed.py has the parts with an index.
"""

import argparse
import sys
from contextlib import ExitStack
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import indexed
import numpy as np
from data import binary, distances, split
from measure import emit
from nodes import Cluster
from postgres import Postgres
from servers import HELPERS, NEAREST, Bench, Pgvector, Server, Took, medians

TURNS = 5
EXACT_QUERIES = 20
# Sums in single precision may swap rows whose distances differ by less.
ROUNDING = 1e-6


def check_exact(name: str, found: list[list[int]], true: np.ndarray) -> None:
    for number, (ids, to_rows) in enumerate(zip(found, true, strict=True)):
        if len(set(ids)) != NEAREST or np.abs(to_rows[ids] - np.sort(to_rows)[:NEAREST]).max() > ROUNDING:
            raise SystemExit(f"{name} finds {ids} for query {number}; the nearest rows are {np.argsort(to_rows)[:NEAREST].tolist()}")


def scan(bench: Bench, kind: str, operator: str) -> None:
    statement = f"SELECT id FROM items ORDER BY embedding {operator} $1::{kind} LIMIT {NEAREST}"
    queries = [binary(query, kind) for query in bench.queries[:EXACT_QUERIES]]
    true = distances(bench.rows, bench.queries[:EXACT_QUERIES], kind, operator)

    def turn(server: Server, workers: int = 0) -> Took:
        if isinstance(server, Pgvector):
            server.use_workers(workers)
        found, took = server.search(statement, queries)
        check_exact(server.name, found, true)
        return took

    turns = [(turn(bench.pgvector), turn(bench.pgvector, HELPERS), turn(bench.quorate)) for _ in range(1 + TURNS)]
    alone, parallel, ours = zip(*turns[1:], strict=True)
    for processes, series in (1, alone), (1 + HELPERS, parallel):
        took = medians(list(series))
        emit("exact search of pgvector", type=kind, operator=operator, processes=processes, seconds=took.elapsed, cpu_seconds=took.cpu)
    indexed.emit_times(f"exact search, {kind} {operator}", min(alone, parallel, key=lambda series: medians(list(series)).elapsed), ours)


def exact(bench: Bench) -> None:
    for kind, operators in ("vector", ["<->", "<#>", "<=>"]), ("halfvec", ["<=>"]):
        for server in bench.pgvector, bench.quorate:
            server.create(kind, bench.rows.shape[1])
            server.load(bench.rows, kind)
            server.settle()
        for operator in operators:
            scan(bench, kind, operator)


PARTS = {"exact": exact, "build": indexed.build, "fill": indexed.fill, "sorted": indexed.load_sorted, "replace": indexed.replace}
USUAL_PARTS = list(PARTS)
PARTS["large"] = indexed.large


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("vectors", type=Path, help="the output of embed.py")
    parser.add_argument("parts", nargs="*", help=f"of {', '.join(PARTS)}; all but the last by default")
    for system in "--pgvector", "--quorate":
        parser.add_argument(system, nargs=2, metavar=("URL", "PID"), help="a server that runs already; a new one by default")
    parser.add_argument("--rows", type=int, help="all by default")
    parser.add_argument("--queries", type=int, default=300)
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}")

    rows, queries = split(options.vectors)
    with ExitStack() as servers:
        if not options.pgvector:
            postgres = servers.enter_context(Postgres())
            options.pgvector = postgres.url(), postgres.process.pid
        if not options.quorate:
            node = servers.enter_context(Cluster("--cache=1GiB", "--http-addr=off"))[1].start()
            options.quorate = node.url(), node.process.pid
        pgvector, quorate = Pgvector(options.pgvector[0], int(options.pgvector[1])), Server(options.quorate[0], int(options.quorate[1]))
        bench = Bench(pgvector, quorate, rows[: options.rows], queries[: options.queries])
        emit("data", rows=len(bench.rows), dimensions=rows.shape[1], queries=len(bench.queries))
        for part in options.parts or USUAL_PARTS:
            PARTS[part](bench)


if __name__ == "__main__":
    main()
