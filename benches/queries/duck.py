"""DuckDB on one thread in this process, as the limit to look at. Needs `pip install duckdb`."""

import math
import re
import statistics
import time
from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path

import suite
from wire import Row

RUNS = 6


def is_same_value(value: object, text: str | None) -> bool:
    """DuckDB divides in floating point, and does not pad `char(n)`."""
    if value is None or text is None:
        return value is None and text is None
    if isinstance(value, int | float | Decimal):
        return math.isclose(value, float(text), rel_tol=1e-9)
    return str(value).rstrip() == text.rstrip()


def is_same_answer(rows: Sequence[tuple[object, ...]], expected: list[Row]) -> bool:
    return len(rows) == len(expected) and all(len(row) == len(other) and all(map(is_same_value, row, other)) for row, other in zip(rows, expected))


class DuckDb:
    """The tables of a suite, without indexes, in a database file beside the rows that `folder` has."""

    def __init__(self, name: str, folder: Path) -> None:
        import duckdb

        settings: dict[str, str | bool | int | float | list[str]] = {"threads": 1, "autoinstall_known_extensions": False, "autoload_known_extensions": False}
        self.session = duckdb.connect(folder / "duckdb", config=settings)
        if self.session.execute("show tables").fetchall():
            return
        self.session.begin()
        for sql in suite.schema(name):
            if sql.startswith("create table"):
                table = sql.split()[2]
                self.session.execute(re.sub(r",\s*primary key \([^)]*\)| primary key", "", sql))
                self.session.execute(f"insert into {table} from read_csv(?, delim = '\t', header = false, all_varchar = true)", [f"{folder / table}.tsv"])
        self.session.commit()
        self.session.execute("checkpoint")

    def run(self, query: suite.Query) -> tuple[float, list[tuple[object, ...]]]:
        """The median CPU time after a run that warms up, and the answer."""
        times = []
        for _ in range(RUNS):
            before = time.process_time()
            rows = self.session.execute(query.sql).fetchall()
            times.append(time.process_time() - before)
        return statistics.median(times[1:]), rows
