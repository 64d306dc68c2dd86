"""Three real nodes on loopback, and clients that write through each of them."""

import json
import os
import random
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import psycopg

NODES = (1, 2, 3)
RANGES = 4
# The pause of a client between two transactions, so that the processors are not the limit.
THINKING = 0.03


def wait_for(condition: Callable[[], bool], what: str, seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except psycopg.OperationalError:
            pass
        time.sleep(0.2)
    raise TimeoutError(what)


class Cluster:
    """The ports are fixed, since the script has a network namespace of its own."""

    def __init__(self, folder: Path) -> None:
        self.program = os.environ["QUORATE"]
        self.folder = folder
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self) -> None:
        for node in NODES:
            command = [self.program, "start", str(self.folder / f"n{node}"), "--max-memory", "1GiB"]
            command += ["--sql-addr", f"127.0.0.1:{7600 + node}", "--http-addr", f"127.0.0.1:{7620 + node}"]
            command += ["--node-addr", f"127.0.0.1:{self.node_port(node)}"]
            if node > 1:
                command += ["--join", self.sql(1, "SELECT quorate.create_join_token()")[0][0]]
            with open(self.folder / f"n{node}.log", "wb") as log:
                self.processes[node] = subprocess.Popen(command, stdout=log, stderr=log)
            wait_for(lambda: bool(self.sql(len(self.processes), "SELECT 1 FROM pg_class")), "a node starts")
        wait_for(lambda: self.status(1).startswith("Healthy. 3 of 3"), "the ranges are replicated")

    def stop(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def node_port(self, node: int) -> int:
        return 7610 + node

    def url(self, node: int) -> str:
        return f"postgres://root@127.0.0.1:{7600 + node}/postgres"

    def connect(self, node: int) -> psycopg.Connection[Any]:
        return psycopg.connect(self.url(node), autocommit=True, sslmode="disable", connect_timeout=20)

    def sql(self, node: int, text: str) -> list[Any]:
        with self.connect(node) as connection:
            cursor = connection.execute(text)
            return list(cursor.fetchall()) if cursor.description else []

    def leaders(self, asked: int) -> dict[int, int]:
        return dict(self.sql(asked, "SELECT range_id, lease_holder FROM quorate.ranges"))

    def status(self, node: int) -> str:
        command = [self.program, "cluster", "status", self.url(node), "--format", "json"]
        answer = subprocess.run(command, capture_output=True, check=False).stdout
        return str(json.loads(answer)["text"]) if answer else ""

    def is_ready(self, node: int) -> bool:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            return bool(opener.open(f"http://127.0.0.1:{7620 + node}/readyz", timeout=5).status == 200)
        except (urllib.error.URLError, TimeoutError):
            return False


class Client(threading.Thread):
    """Has one row in each range. It reads one, adds to one, or adds to two in a transaction, so that nothing conflicts."""

    def __init__(self, cluster: Cluster, node: int, number: int) -> None:
        super().__init__(daemon=True)
        self.cluster, self.node, self.number = cluster, node, number
        self.ends: list[tuple[float, str]] = []
        self.acknowledged = self.uncertain = 0
        self.is_stopping = threading.Event()

    def transaction(self, draw: random.Random) -> list[str]:
        one, other = (1000 * part + self.number for part in draw.sample(range(RANGES), 2))
        updates = [f"UPDATE counter SET n = n + 1 WHERE id = {row}" for row in (one, other)]
        kinds = [
            [f"SELECT n FROM counter WHERE id = {one}"],
            updates[:1],
            ["BEGIN", *updates, "COMMIT"],
            ["BEGIN ISOLATION LEVEL READ COMMITTED", f"SELECT FROM counter WHERE id = {one} FOR UPDATE", *updates, "COMMIT"],
        ]
        return kinds[self.number % len(kinds)]

    def run(self) -> None:
        draw, connection = random.Random(self.number), self.cluster.connect(self.node)
        while not self.is_stopping.wait(THINKING):
            statements = self.transaction(draw)
            writes = sum(statement.startswith("UPDATE") for statement in statements)
            try:
                for statement in statements:
                    connection.execute(statement)
                self.acknowledged += writes
                self.ends.append((time.monotonic(), ""))
            except psycopg.Error as error:
                self.uncertain += writes * (error.sqlstate in (None, "40003"))
                self.ends.append((time.monotonic(), error.sqlstate or "lost"))
                if connection.closed:
                    return
                connection.rollback()


class Load:
    """Four clients on each node."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.clients = [Client(cluster, NODES[number // 4], number) for number in range(4 * len(NODES))]
        cluster.sql(1, "CREATE TABLE counter (id int PRIMARY KEY, n int)")
        cluster.sql(1, f"INSERT INTO counter SELECT id, 0 FROM generate_series(0, {1000 * RANGES - 1}) id")
        for part in range(1, RANGES):
            cluster.sql(1, f"ALTER TABLE counter SPLIT AT VALUES ({1000 * part})")
        for client in self.clients:
            client.start()

    def outcomes(self, nodes: Sequence[int], start: float, end: float) -> Counter[str]:
        """The transactions that ended in that time, by SQLSTATE; the committed ones have none."""
        clients = (client for client in self.clients if client.node in nodes)
        return Counter(state for client in clients for at, state in list(client.ends) if start <= at < end)

    def rate(self, nodes: Sequence[int], start: float, end: float) -> float:
        return self.outcomes(nodes, start, end)[""] / (end - start)

    def finish(self) -> None:
        """Stops the clients, and compares their rows with what they were told."""
        for client in self.clients:
            client.is_stopping.set()
        for client in self.clients:
            client.join(60)
            assert not client.is_alive(), f"a client of node {client.node} hangs after the fault has ended"
        sums = dict(self.cluster.sql(1, "SELECT id % 1000, sum(n) FROM counter GROUP BY 1"))
        for client in self.clients:
            assert 0 <= sums[client.number] - client.acknowledged <= client.uncertain, "a write is lost or doubled"
