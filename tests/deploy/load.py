"""An application with a pool of connections, which writes while nodes restart, and judges what that has cost it."""

import itertools
import logging
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import psycopg
from psycopg_pool import ConnectionPool
from sandbox import step

WORKERS = 6
# The most seconds between two commits of one worker. The pool itself waits a second after a connection has failed.
LONGEST_STALL = 5
# The pool would report each connection that it discards.
logging.getLogger("psycopg").setLevel(logging.ERROR)


def query(conninfo: str, statement: str) -> list[Any]:
    """The first column of a statement's rows."""
    with psycopg.connect(conninfo, autocommit=True) as connection:
        cursor = connection.execute(statement.encode())
        return [row[0] for row in cursor] if cursor.description else []


def holds(conninfo: str, statement: str) -> bool:
    try:
        return query(conninfo, statement) == [True]
    except psycopg.OperationalError:
        return False


class Worker:
    """Writes numbered entries, and counts them in a row of its own. So no two workers conflict."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.acknowledged: list[int] = []
        self.closed: Counter[str] = Counter()
        self.stall = 0.0

    def work(self, pool: ConnectionPool, done: threading.Event) -> None:
        last = time.monotonic()
        for entry in itertools.count():
            with pool.connection() as connection:
                try:
                    connection.execute("INSERT INTO entries VALUES (%s, %s)", [self.number, entry])
                    counted = connection.execute("UPDATE counts SET n = n + 1 WHERE worker = %s RETURNING n", [self.number]).fetchone()
                    connection.commit()
                except psycopg.OperationalError as error:
                    if not connection.closed:
                        raise
                    self.closed[error.sqlstate or "no SQLSTATE"] += 1
                    continue
            self.acknowledged.append(entry)
            assert counted == (len(self.acknowledged),), f"the count is {counted} after {len(self.acknowledged)} commits"
            self.stall, last = max(self.stall, time.monotonic() - last), time.monotonic()
            if done.wait(0.05):
                return


@contextmanager
def only_reconnections(conninfo: Callable[[], str]) -> Iterator[None]:
    """Writes during the block. No transaction may fail but on a closed connection, none may be lost, and none wait long."""
    for statement in [
        "CREATE TABLE entries (worker int, entry int, PRIMARY KEY (worker, entry))",
        "CREATE TABLE counts (worker int PRIMARY KEY, n int)",
        # Each transaction commits in two ranges.
        "ALTER TABLE counts SPLIT AT VALUES (0)",
        f"INSERT INTO counts SELECT generate_series(0, {WORKERS - 1}), 0",
    ]:
        query(conninfo(), statement)
    workers, done = [Worker(number) for number in range(WORKERS)], threading.Event()
    # Connections are renewed often, so that some are made at each moment of a restart.
    with ConnectionPool(conninfo, min_size=WORKERS, max_lifetime=4) as pool, ThreadPoolExecutor(WORKERS) as threads:
        pool.wait()
        running = [threads.submit(worker.work, pool, done) for worker in workers]
        try:
            yield
        finally:
            done.set()
        for thread in running:
            thread.result()
        refused = pool.get_stats().get("connections_errors", 0)
    for worker in workers:
        stored = query(conninfo(), f"SELECT entry FROM entries WHERE worker = {worker.number} ORDER BY 1")
        assert stored == worker.acknowledged, f"stored or acknowledged, but not both: {set(stored) ^ set(worker.acknowledged)}"
    query(conninfo(), "DROP TABLE entries, counts")
    commits, stall = sum(len(worker.acknowledged) for worker in workers), max(worker.stall for worker in workers)
    closed = sum((worker.closed for worker in workers), Counter[str]())
    step(f"{commits} commits; closed connections: {dict(closed)}; failed logins: {refused}; longest stall: {stall:.1f} s")
    assert stall < LONGEST_STALL
