"""The parts with an index. Both systems get the same statements, with the default options of hnsw, and are made to use the index.

The effort of a search is raised by hnsw.ef_search. The time at a recall of 0.95 is interpolated between the efforts around it, or is that
of an effort with a higher recall, if that is less. With the filter pgvector scans iteratively, or it would lose rows. A system that
exceeds the recall even at the lowest effort is timed for a better answer. The table in which rows are replaced holds two thirds of
the vectors.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from data import binary, distances
from measure import emit, emit_turns
from servers import HELPERS, NEAREST, Bench, Server, Took, medians

RECALL = 0.95
EFFORTS = [10, 15, 20, 30, 40, 60, 80, 120, 200, 400]
DEFAULT_EFFORT = 40
TURNS = 7
FILTERED_QUERIES = 100
CREATE_INDEX = "CREATE INDEX nearest ON items USING hnsw (embedding vector_cosine_ops)"
# Rows of one transaction, while a table is filled or its rows are replaced.
BATCH = 1000
# The large table has so many times the rows.
LARGE = 10


class Point(NamedTuple):
    recall: float
    turns: list[Took]

    def figures(self) -> dict[str, float]:
        took = medians(self.turns)
        return {"recall": self.recall, "seconds": took.elapsed, "cpu_seconds": took.cpu}


class Search:
    """Queries with their true answers. `rows` and `ids` are those that pass the condition."""

    def __init__(self, queries: np.ndarray, rows: np.ndarray, ids: np.ndarray, condition: str = "true") -> None:
        self.statement = f"SELECT id FROM items WHERE {condition} ORDER BY embedding <=> $1::vector LIMIT {NEAREST}"
        self.queries, self.ids = [binary(query, "vector") for query in queries], set(ids.tolist())
        self.true = [set(ids[np.argsort(each)[:NEAREST]].tolist()) for each in distances(rows, queries, "vector", "<=>")]

    def turn(self, server: Server) -> Point:
        found, took = server.search(self.statement, self.queries)
        for ids in found:
            # pgvector may return too few rows, which only lowers its recall.
            if not self.ids.issuperset(ids) or (server.name == "Quorate" and len(set(ids)) != len(self.true[0])):
                raise SystemExit(f"{server.name} answers {self.statement} with {ids}")
        return Point(float(np.mean([len(true.intersection(ids)) / len(true) for true, ids in zip(self.true, found, strict=True)])), [took])

    def measure(self, servers: list[Server], *settings: str) -> list[Point]:
        for server in servers:
            server.run(*(f"SET {setting}" for setting in settings))
        turns = [[self.turn(server) for server in servers] for _ in range(1 + TURNS)]
        return [Point(own[0].recall, [took for point in own for took in point.turns]) for own in zip(*turns[1:], strict=True)]

    def curves(self, title: str, servers: list[Server], least_recall: float = RECALL) -> list[list[Took]]:
        """Prints recall against time, and returns each server's turns at RECALL. Quorate is the last, and must reach `least_recall` by default."""
        lines = []
        for effort in EFFORTS:
            lines.append(self.measure(servers, "enable_indexscan = on", "enable_seqscan = off", f"hnsw.ef_search = {effort}"))
            figures = {server.name.lower(): point.figures() for server, point in zip(servers, lines[-1], strict=True)}
            emit("recall", search=title, effort=effort, is_default=effort == DEFAULT_EFFORT, **figures)
            if effort == DEFAULT_EFFORT and lines[-1][-1].recall < least_recall:
                raise SystemExit(f"Quorate's recall is below {least_recall}")
            if effort >= DEFAULT_EFFORT and all(point.recall >= 0.99 for point in lines[-1]):
                break
        return [[at_recall(list(points), turn) for turn in range(TURNS)] for points in zip(*lines, strict=True)]


def at_recall(points: list[Point], turn: int) -> Took:
    """Infinite if no effort reaches RECALL."""
    times = [point.turns[turn] for point in points if point.recall >= RECALL]
    for low, high in pairwise(points):
        if low.recall < RECALL < high.recall:
            pairs = zip(low.turns[turn], high.turns[turn], strict=True)
            times.append(Took(*(float(np.interp(RECALL, [low.recall, high.recall], pair)) for pair in pairs)))
    return min(times, default=Took(np.inf, np.inf))


def emit_times(name: str, theirs: Sequence[Took], ours: Sequence[Took]) -> None:
    """The turns of pgvector and of Quorate."""
    emit_turns(name, "seconds", [took.elapsed for took in theirs], [took.elapsed for took in ours])
    emit_turns(f"{name}, CPU", "seconds", [took.cpu for took in theirs], [took.cpu for took in ours])


def create(bench: Bench, server: Server) -> None:
    server.create("vector", bench.rows.shape[1])
    if server is bench.pgvector:
        bench.pgvector.use_workers(HELPERS)
        server.run("SET max_parallel_workers_per_gather = 0", "SET hnsw.iterative_scan = off")


def time_with_index(server: Server, work: Callable[[], None]) -> Took:
    """Includes what the work leaves to the index's background task."""

    def whole() -> None:
        work()
        server.await_index()

    took = server.time(whole)
    server.settle()
    return took


def built(bench: Bench, server: Server, rows: np.ndarray) -> Took:
    create(bench, server)
    server.load(rows, "vector")
    server.settle()
    return time_with_index(server, lambda: server.run(CREATE_INDEX))


def filled(bench: Bench, server: Server, rows: np.ndarray) -> Took:
    def work() -> None:
        for start in range(0, len(rows), BATCH):
            server.load(rows[start : start + BATCH], "vector", start)

    create(bench, server)
    server.run(CREATE_INDEX)
    return time_with_index(server, work)


def by_topic(rows: np.ndarray) -> np.ndarray:
    """Sorted along their first principal axis, so that the early rows say little of the later ones."""
    return rows[np.argsort(rows @ np.linalg.eigh(np.cov(rows.T))[1][:, -1])]


def build(bench: Bench) -> None:
    servers, ids = [bench.pgvector, bench.quorate], np.arange(len(bench.rows))
    emit_times("CREATE INDEX", *([built(bench, server, bench.rows)] for server in servers))
    emit_times(f"search at a recall of {RECALL}", *Search(bench.queries, bench.rows, ids).curves("built", servers))
    # The filter is independent of the vectors, and no index serves it.
    filtered = Search(bench.queries[:FILTERED_QUERIES], bench.rows[::100], ids[::100], "id % 100 = 0")
    bench.pgvector.run("SET hnsw.iterative_scan = relaxed_order", "SET hnsw.scan_mem_multiplier = 8")
    emit_times(f"filtered search at a recall of {RECALL}", *filtered.curves("filtered", servers))
    exact = filtered.measure(servers, "enable_indexscan = off", "enable_seqscan = on")
    emit_times("filtered exact search", *(point.turns for point in exact))


def fill(bench: Bench) -> None:
    servers = [bench.pgvector, bench.quorate]
    emit_times("filling an indexed table", *([filled(bench, server, bench.rows)] for server in servers))
    times = Search(bench.queries, bench.rows, np.arange(len(bench.rows))).curves("filled", servers)
    emit_times(f"search after filling, at a recall of {RECALL}", *times)


def load_sorted(bench: Bench) -> None:
    rows = by_topic(bench.rows)
    emit("sorted load", seconds=filled(bench, bench.quorate, rows).elapsed)
    Search(bench.queries, rows, np.arange(len(rows))).curves("sorted", [bench.quorate])


def replace(bench: Bench) -> None:
    """Indexes two thirds of the rows, and replaces the half of them at one end of the axis by the third at its other end."""
    server, rows, third = bench.quorate, by_topic(bench.rows), len(bench.rows) // 3

    def work() -> None:
        for start in range(0, third, BATCH):
            end = min(start + BATCH, third)
            server.run(f"DELETE FROM items WHERE id >= {start} AND id < {end}")
            server.load(rows[2 * third + start : 2 * third + end], "vector", 2 * third + start)

    built(bench, server, rows[: 2 * third])
    emit("replacement", rows=2 * third, replaced=third, seconds=time_with_index(server, work).elapsed)
    ids = np.arange(third, 3 * third)
    Search(bench.queries, rows[ids], ids).curves("replaced", [server])


def large(bench: Bench) -> None:
    """Each row and query is the mean of two embeddings. Such vectors form no topics, so they are harder to search than real ones."""
    servers, random = [bench.pgvector, bench.quorate], np.random.RandomState(0)

    def mixed(vectors: np.ndarray) -> np.ndarray:
        sums = vectors + random.permutation(vectors)
        return sums / np.linalg.norm(sums, axis=1, keepdims=True)

    def built_in_parts(server: Server) -> Took:
        create(bench, server)
        for start in range(0, len(rows), 10 * BATCH):
            server.load(rows[start : start + 10 * BATCH], "vector", start)
        server.settle()
        return time_with_index(server, lambda: server.run(CREATE_INDEX))

    rows = np.concatenate([mixed(bench.rows) for _ in range(LARGE)])
    # A graph that outgrows this memory is built many times more slowly.
    bench.pgvector.run("SET maintenance_work_mem = '4GB'")
    emit_times("large CREATE INDEX", *([built_in_parts(server)] for server in servers))
    search = Search(mixed(bench.queries)[:FILTERED_QUERIES], rows, np.arange(len(rows)))
    emit_times(f"large search at a recall of {RECALL}", *search.curves("large", servers, least_recall=0.9))
