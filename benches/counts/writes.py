"""The statements that write many rows, whose instructions `main.py` counts for each row. Each has a table of its own."""

from collections.abc import Iterator
from typing import NamedTuple

# The rows of a table. Statements on a medium one commit some thousand keys, in less than the 1 MiB from which a commit is large.
SIZES = {"medium": 3000, "large": 60_000}

PLAIN = """CREATE TABLE {w} (id int PRIMARY KEY, k int NOT NULL, n int NOT NULL, body text NOT NULL);
    INSERT INTO {w} SELECT i, i::int8 * 7919 % 100003, 0, md5(i::text) || md5((-i)::text) FROM generate_series(1, {rows}) i"""
INDEXED = PLAIN + "; CREATE INDEX ON {w} (k)"
FAMILY = """CREATE TABLE {w}_parent (id int PRIMARY KEY);
    INSERT INTO {w}_parent SELECT generate_series(0, {rows} / 30 - 1);
    CREATE TABLE {w} (id int PRIMARY KEY, k int NOT NULL REFERENCES {w}_parent ON DELETE CASCADE, n int NOT NULL, body text NOT NULL);
    INSERT INTO {w} SELECT i, i::int8 * 7919 % ({rows} / 30), 0, md5(i::text) FROM generate_series(1, {rows}) i;
    CREATE INDEX ON {w} (k)"""
# The table, the statements, and the share of the table's rows that they write.
SHAPES = {
    "insert_select": (INDEXED, "INSERT INTO {w} SELECT id + 10000000, k, n, body FROM {w}", 1),
    "delete": (INDEXED, "DELETE FROM {w} WHERE id % 2 = 0", 1 / 2),
    "delete_in_block": (INDEXED, "BEGIN; DELETE FROM {w} WHERE id % 2 = 0; COMMIT", 1 / 2),
    "delete_range": (PLAIN, "DELETE FROM {w} WHERE id <= {rows} / 2", 1 / 2),
    "cascade": (FAMILY, "DELETE FROM {w}_parent WHERE id < {rows} / 120", 1 / 4),
    "update": (INDEXED, "UPDATE {w} SET n = n + 1", 1),
    "update_indexed": (INDEXED, "UPDATE {w} SET k = k + 1", 1),
    "create_index": (PLAIN, "CREATE INDEX ON {w} (k)", 1),
}


class Case(NamedTuple):
    """A shape at one size. Its table has its name."""

    name: str
    load: list[str]
    statements: list[str]
    rows_written: float


def cases() -> Iterator[Case]:
    for size, rows in SIZES.items():
        for shape, (table, statements, share) in SHAPES.items():
            name = f"{shape}_{size}"
            load = [*table.format(w=name, rows=rows).split(";"), f"ANALYZE {name}"]
            yield Case(name, load, statements.format(w=name, rows=rows).split(";"), rows * share)
