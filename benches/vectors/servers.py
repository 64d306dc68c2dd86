"""A session of either system, and the time that its server takes."""

import os
import re
import struct
import time
from collections.abc import Callable
from statistics import median
from typing import NamedTuple

import numpy as np
import psycopg
from data import binary
from nodes import family_cpu
from psycopg.pq import ExecStatus, Format

NEAREST = 10
# The processes that help a backend of PostgreSQL, so that it has all cores.
HELPERS = len(os.sched_getaffinity(0)) - 1
# Quorate's background task leaves a few notes of an index alone.
FEW_NOTES = 64
COPY_HEAD, COPY_TAIL = b"PGCOPY\n\xff\r\n\0" + bytes(8), b"\xff\xff"


class Took(NamedTuple):
    """Seconds on the client's clock, and of all the server's processes and threads."""

    elapsed: float
    cpu: float


def medians(turns: list[Took]) -> Took:
    return Took(median(turn.elapsed for turn in turns), median(turn.cpu for turn in turns))


class Server:
    name = "Quorate"

    def __init__(self, url: str, pid: int) -> None:
        self.session, self.pid = psycopg.connect(url, autocommit=True), pid
        self.run("CREATE EXTENSION IF NOT EXISTS vector")

    def run(self, *statements: str) -> None:
        for statement in statements:
            self.session.execute(statement.encode())

    def create(self, kind: str, dimensions: int) -> None:
        self.run("DROP TABLE IF EXISTS items", f"CREATE TABLE items (id bigint PRIMARY KEY, embedding {kind}({dimensions}))")
        self.run("SET enable_seqscan = on", "SET enable_indexscan = on")

    def load(self, rows: np.ndarray, kind: str, first_id: int = 0) -> None:
        """Copies the rows into `items`, with rising ids."""
        with self.session.cursor().copy("COPY items FROM STDIN (FORMAT binary)") as copy:
            values = enumerate((binary(row, kind) for row in rows), first_id)
            copy.write(b"".join([COPY_HEAD, *(struct.pack("!hiqi", 2, 8, key, len(value)) + value for key, value in values), COPY_TAIL]))

    def settle(self) -> None:
        """Analyzes `items`, and waits up to a minute until the work that earlier statements have left behind is done."""
        self.run("ANALYZE items")
        for _ in range(300):
            if self.time(lambda: time.sleep(0.2)).cpu < 0.01:
                return

    def await_index(self) -> None:
        """Waits until the server is idle, and a search finds the rows of `items` in the cells of its index."""
        search = b"EXPLAIN ANALYZE SELECT id FROM items ORDER BY embedding <=> (SELECT embedding FROM items LIMIT 1) LIMIT 1"
        self.run("SET enable_seqscan = off", "SET hnsw.ef_search = 10")
        deadline, plan = time.monotonic() + 600, "the server is busy"
        while time.monotonic() < deadline:
            if self.time(lambda: time.sleep(0.1)).cpu < 0.01:
                plan = "\n".join(line for (line,) in self.session.execute(search))
                counts = re.search(r"cells=(\d+) notes=(\d+)", plan)
                if counts and int(counts[1]) > 0 and int(counts[2]) < FEW_NOTES:
                    return
        raise SystemExit(f"the index is not done after ten minutes: {plan}")

    def time(self, work: Callable[[], object]) -> Took:
        cpu, began = family_cpu(self.pid), time.perf_counter()
        work()
        return Took(time.perf_counter() - began, family_cpu(self.pid) - cpu)

    def search(self, statement: str, queries: list[bytes]) -> tuple[list[list[int]], Took]:
        """The ids that a prepared statement finds for each value of $1, and the mean time. It calls libpq itself, so that little of
        the time is Python's."""
        connection = self.session.pgconn
        results = [connection.prepare(b"", statement.encode())]
        took = self.time(lambda: results.extend(connection.exec_prepared(b"", [query], [Format.BINARY]) for query in queries))
        for result in results:
            if result.status == ExecStatus.FATAL_ERROR:
                raise SystemExit(f"{statement}: {result.get_error_message()}")
        found = [[int(result.get_value(row, 0) or b"") for row in range(result.ntuples)] for result in results[1:]]
        return found, Took(took.elapsed / len(queries), took.cpu / len(queries))


class Pgvector(Server):
    name = "pgvector"

    def __init__(self, url: str, pid: int) -> None:
        super().__init__(url, pid)
        self.run("SET jit = off", "SET parallel_setup_cost = 0", "SET maintenance_work_mem = '1GB'")

    def create(self, kind: str, dimensions: int) -> None:
        super().create(kind, dimensions)
        self.run("ALTER TABLE items ALTER embedding SET STORAGE PLAIN")

    def settle(self) -> None:
        self.run("VACUUM (FREEZE) items", "CHECKPOINT")
        super().settle()

    def await_index(self) -> None:
        """Its writers do all the work themselves."""

    def use_workers(self, workers: int) -> None:
        """Sets the number of processes that help the backend."""
        self.run(f"SET max_parallel_workers_per_gather = {workers}", f"SET max_parallel_maintenance_workers = {workers}")
        self.run(f"ALTER TABLE items SET (parallel_workers = {workers})")


class Bench(NamedTuple):
    pgvector: Pgvector
    quorate: Server
    rows: np.ndarray
    queries: np.ndarray
