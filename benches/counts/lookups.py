"""The table and the statements that read scattered rows through an index, whose instructions `main.py` counts for each row.

No counted statement reads a row that an earlier one has read, so the row cache cannot answer it. The blocks of the files are cached.
"""

import random
import re
import struct
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from nodes import Server, require
from scans import copy_text
from wire import Connection, message, request, rows

ROWS = 120_000
SIZES = 10, 100, 1000
# The rows of one short range of the primary key.
RANGE_ROWS = 5
# The rows that the statements of one count read together.
COUNTED_ROWS = 3000
# PostgreSQL considers a generic plan from the sixth run on.
WARM_UP_RUNS = 7
# So many scattered rows lie in nearly all blocks of the table and its index.
WARM_UP_ROWS = 12_000

SCHEMA = "CREATE TABLE item (id int PRIMARY KEY, code int NOT NULL, total numeric(15, 2) NOT NULL, body text NOT NULL)"
SELECT = "SELECT id, total FROM item WHERE"
LOOKUP_JOIN = """SELECT count(*), sum(h.total) FROM generate_series($1::int, $2::int) i,
    LATERAL (SELECT total FROM item WHERE id = i * 7919 % 24000 * 5 + 4 LIMIT 1) h"""


class Case(NamedTuple):
    """The runs of one statement, as messages of the protocol."""

    name: str
    warm_up: list[bytes]
    counted: list[bytes]
    rows_read: int
    rows_answered: int

    def run(self, session: Connection) -> None:
        answered = sum(len(rows(session.exchange(messages))) for messages in self.counted)
        require(answered == self.rows_answered, f"{self.name} has answered {answered} rows, not {self.rows_answered}")


def as_text(sql: str, values: Sequence[int]) -> bytes:
    return request(re.sub(r"\$(\d+)", lambda parameter: str(values[int(parameter[1]) - 1]), sql))


def prepare(name: str, sql: str) -> bytes:
    return message(b"P", f"{name}\0{sql}\0\0\0".encode()) + message(b"S")


def execute(name: str, values: Sequence[int]) -> bytes:
    texts = [str(value).encode() for value in values]
    parameters = b"".join(struct.pack("!I", len(text)) + text for text in texts)
    bind = f"\0{name}\0".encode() + struct.pack("!HH", 0, len(texts)) + parameters + b"\0\0"
    return message(b"B", bind) + message(b"E", bytes(5)) + message(b"S")


def is_in(column: str, size: int) -> str:
    return f"{SELECT} {column} IN ({', '.join(f'${at + 1}' for at in range(size))})"


def in_ranges(size: int) -> str:
    return f"{SELECT} " + " OR ".join(f"id BETWEEN ${2 * at + 1} AND ${2 * at + 2}" for at in range(size // RANGE_ROWS))


class Items:
    """The rows of the table, which it hands out once each. The same ones come out every time."""

    def __init__(self) -> None:
        rng = random.Random(1)
        starts = rng.sample(range(0, ROWS, RANGE_ROWS), ROWS // RANGE_ROWS)
        # A fifth of the rows is kept for ranges of the primary key.
        kept, others = starts[: len(starts) // 5], starts[len(starts) // 5 :]
        scattered = [start + at for start in others for at in range(RANGE_ROWS)]
        rng.shuffle(scattered)
        # A row's code is its place in this list. The first codes are kept for ranges of the index.
        self.ids = scattered + [start + at for start in kept for at in range(RANGE_ROWS)]
        single = range(ROWS // 5, len(scattered))
        self.range_starts = iter(kept)
        self.single_codes = iter(rng.sample(single, len(single)))
        self.next_code = 0

    def codes(self, size: int) -> list[int]:
        return list(islice(self.single_codes, size))

    def keys(self, size: int) -> list[int]:
        return [self.ids[code] for code in self.codes(size)]

    def code_range(self, size: int) -> list[int]:
        self.next_code += size
        return [self.next_code - size, self.next_code - 1]

    def key_ranges(self, size: int) -> list[int]:
        return [end for start in islice(self.range_starts, size // RANGE_ROWS) for end in (start, start + RANGE_ROWS - 1)]


def load(server: Server) -> None:
    items = sorted((key, code, f"{key * 7919 % 10**7 / 100:.2f}", f"{key * 0x9E3779B97F4A7C15:060x}") for code, key in enumerate(Items().ids))
    server.sql(SCHEMA)
    server.copy("item", copy_text(items))
    server.sql("CREATE INDEX ON item (code)", "VACUUM ANALYZE")


def both_protocols(name: str, sql: str, size: int, draw: Callable[[int], list[int]]) -> Iterator[Case]:
    """The statement with its values in the text, and prepared. `draw` gives the values for so many fresh rows."""
    runs = COUNTED_ROWS // max(size, 10)
    first = draw(size)
    total = runs * size
    yield Case(name, [as_text(sql, first)] * WARM_UP_RUNS, [as_text(sql, draw(size)) for _ in range(runs)], total, total)
    warm_up = [prepare(name, sql), *[execute(name, first)] * WARM_UP_RUNS]
    yield Case(f"{name}_prepared", warm_up, [execute(name, draw(size)) for _ in range(runs)], total, total)


def cases() -> tuple[list[bytes], list[Case]]:
    """The statements that fill the cache of blocks, and the cases that follow them."""
    items = Items()
    # One list of them all would be answered by a scan, whose blocks the cache does not take.
    fill_cache = [as_text(is_in("code", 100), items.codes(100)) for _ in range(WARM_UP_ROWS // 100)]
    found = list(both_protocols("lone_key", f"{SELECT} id = $1", 1, items.keys))
    for size in SIZES:
        found += both_protocols(f"keys_{size}", is_in("id", size), size, items.keys)
        found += both_protocols(f"key_ranges_{size}", in_ranges(size), size, items.key_ranges)
        found += both_protocols(f"index_keys_{size}", is_in("code", size), size, items.codes)
        found += both_protocols(f"index_range_{size}", f"{SELECT} code BETWEEN $1 AND $2", size, items.code_range)
    # The join computes its keys, so it cannot avoid those of other cases. It reads them before it is counted, and so measures the executor.
    join = as_text(LOOKUP_JOIN, [1, 1200])
    return fill_cache, [*found, Case("lookup_join", [join] * WARM_UP_RUNS, [join] * 3, 3 * 1200, 3)]
