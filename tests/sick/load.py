"""Clients that write through each of three nodes."""

import random
import threading
import time
from collections import Counter
from collections.abc import Sequence
from typing import Any

import psycopg
from nodes import Cluster, Node

NODES = (1, 2, 3)
RANGES = 4
# The pause of a client between two transactions, so that the processors are not the limit.
THINKING = 0.03


def connect(node: Node) -> psycopg.Connection[Any]:
    return psycopg.connect(node.url(), autocommit=True, connect_timeout=20)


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
        draw, connection = random.Random(self.number), connect(self.cluster[self.node])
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
        cluster[1].sql("CREATE TABLE counter (id int PRIMARY KEY, n int)")
        cluster[1].sql(f"INSERT INTO counter SELECT id, 0 FROM generate_series(0, {1000 * RANGES - 1}) id")
        for part in range(1, RANGES):
            cluster[1].sql(f"ALTER TABLE counter SPLIT AT VALUES ({1000 * part})")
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
        sums = [int(total or 0) for (total,) in self.cluster[1].sql("SELECT sum(n) FROM counter GROUP BY id % 1000 ORDER BY id % 1000")]
        for client in self.clients:
            assert 0 <= sums[client.number] - client.acknowledged <= client.uncertain, "a write is lost or doubled"
