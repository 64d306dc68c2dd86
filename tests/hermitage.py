#!/usr/bin/env python3
"""The anomalies of Martin Kleppmann's Hermitage suite, at three isolation levels, with each row in a range of its own.

    tests/hermitage.py URL [URL ...]

Sessions take the URLs in turn, so they can be on different nodes. Prints where each anomaly shows, and fails if a level shows one that it
must prevent. Needs psycopg 3, and replaces the table `hermitage`. It runs on PostgreSQL too.
"""

import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field

import psycopg

LEVELS = ["read committed", "repeatable read", "serializable"]
# A step that takes longer counts as blocked, and the next one begins.
PATIENCE = 1.0


@dataclass
class Seen:
    """The values of each SELECT by session, the sessions that committed, and the values in the end."""

    reads: dict[int, list[list[int]]] = field(default_factory=lambda: {1: [], 2: [], 3: []})
    committed: set[int] = field(default_factory=set)
    final: list[int] = field(default_factory=list)


def put(session: int, row: int, value: int) -> tuple[int, str]:
    return session, f"update hermitage set value = {value} where id = {row}"


def get(session: int, where: str = "true") -> tuple[int, str]:
    return session, f"select value from hermitage where {where} order by id"


def add(session: int, row: int, value: int) -> tuple[int, str]:
    return session, f"insert into hermitage values ({row}, {value})"


C1, C2, C3 = (1, "commit"), (2, "commit"), (3, "commit")
DELETE = "delete from hermitage where value = 20"

# Name, the first level that prevents it, the steps, and whether it has shown.
CASES: list[tuple[str, int, list[tuple[int, str]], Callable[[Seen], bool]]] = [
    ("G0", 0, [put(1, 1, 11), put(2, 1, 12), put(1, 2, 21), C1, put(2, 2, 22), C2], lambda s: s.final not in ([11, 21], [12, 22])),
    ("G1a", 0, [put(1, 1, 101), get(2), (1, "rollback"), get(2), C2], lambda s: s.reads[2] != [[10, 20]] * 2),
    ("G1b", 0, [put(1, 1, 101), get(2), put(1, 1, 11), C1, get(2), C2], lambda s: [101, 20] in s.reads[2]),
    ("G1c", 0, [put(1, 1, 11), put(2, 2, 22), get(1, "id = 2"), get(2, "id = 1"), C1, C2], lambda s: s.reads[1] + s.reads[2] != [[20], [10]]),
    (
        "OTV", 0,
        [put(1, 1, 11), put(1, 2, 19), put(2, 1, 12), C1, get(3), put(2, 2, 18), get(3), C2, get(3), C3],
        lambda s: any(read not in ([11, 19], [12, 18]) for read in s.reads[3]),
    ),
    ("PMP", 1, [get(1, "value = 30"), add(2, 3, 30), C2, get(1, "value % 3 = 0"), C1], lambda s: [30] in s.reads[1]),
    (
        "PMP, writing", 1,
        [(1, "update hermitage set value = value + 10"), (2, DELETE), C1, get(2, "value = 20"), C2],
        lambda s: 2 in s.committed and [20] in s.reads[2],
    ),
    ("P4", 1, [get(1, "id = 1"), get(2, "id = 1"), put(1, 1, 11), put(2, 1, 11), C1, C2], lambda s: s.committed == {1, 2}),
    ("G-single", 1, [get(1, "id = 1"), put(2, 1, 12), put(2, 2, 18), C2, get(1, "id = 2"), C1], lambda s: s.reads[1] == [[10], [18]]),
    ("G-single, writing", 1, [get(1, "id = 1"), put(2, 1, 12), put(2, 2, 18), C2, (1, DELETE), C1], lambda s: s.committed == {1, 2}),
    ("G2-item", 2, [get(1), get(2), put(1, 1, 11), put(2, 2, 21), C1, C2], lambda s: s.committed == {1, 2}),
    ("G2", 2, [get(1, "value % 3 = 0"), get(2, "value % 3 = 0"), add(1, 3, 30), add(2, 4, 42), C1, C2], lambda s: s.committed == {1, 2}),
    ("G2, two edges", 2, [get(1), put(2, 2, 25), C2, get(3), C3, put(1, 1, 0), C1], lambda s: s.committed == {1, 2, 3}),
]


def run(connections: list[psycopg.Connection], level: str, steps: list[tuple[int, str]]) -> Seen:
    admin, seen = connections[0], Seen()
    failed: set[int] = set()
    admin.execute("delete from hermitage; insert into hermitage values (1, 10), (2, 20)")

    def step(session: int, sql: str) -> None:
        if session in failed:
            return
        try:
            cursor = connections[session].execute(sql.encode())
        except (psycopg.errors.SerializationFailure, psycopg.errors.DeadlockDetected):
            failed.add(session)
            connections[session].execute("rollback")
            return
        if cursor.description:
            seen.reads[session].append([value for (value,) in cursor])
        if sql == "commit":
            seen.committed.add(session)

    threads = {session: ThreadPoolExecutor(1) for session, _ in steps}
    begins = [(session, f"begin isolation level {level}") for session in threads]
    started = []
    for session, sql in begins + steps:
        started.append(threads[session].submit(step, session, sql))
        wait(started[-1:], PATIENCE)
    for future in started:
        future.result(60)
    seen.final = [value for (value,) in admin.execute("select value from hermitage order by id")]
    return seen


def main(urls: list[str]) -> int:
    connections = [psycopg.connect(urls[number % len(urls)], autocommit=True) for number in range(4)]
    admin = connections[0]
    admin.execute("drop table if exists hermitage; create table hermitage (id int primary key, value int)")
    if admin.execute("select 1 from pg_namespace where nspname = 'quorate'").fetchone():
        admin.execute("alter table hermitage split at values (2), (3), (4)")
    violations = 0
    print(f"{'':18}", *(f"{level:16}" for level in LEVELS))
    for name, prevented_from, steps, shows in CASES:
        verdicts = []
        for number, level in enumerate(LEVELS):
            seen = run(connections, level, steps)
            is_wrong = not seen.committed or (shows(seen) and number >= prevented_from)
            violations += is_wrong
            verdicts.append(f"WRONG: {seen}" if is_wrong else "shows" if shows(seen) else "prevented")
        print(f"{name:18}", *(f"{verdict:16}" for verdict in verdicts), flush=True)
    admin.execute("drop table hermitage")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
