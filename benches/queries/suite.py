"""The files of a suite: NAME-schema.sql with its tables and indexes, and NAME.sql with its queries.

A query begins with `-- name: NAME`. These lines may follow:

  -- param: TEXT    the value of $1
  -- before: SQL    runs first and is not measured; `-- after: SQL` likewise. There may be several
  -- check: SQL     gives the answer of a statement that writes

`{ids N MAX SEED}` stands for N different numbers up to MAX, and `{scale}` for the scale of TPC-H.
"""

import random
import re
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).parent


@dataclass
class Query:
    name: str
    sql: str
    parameter: str | None
    before: list[str]
    after: list[str]
    check: str | None


def schema(suite: str) -> list[str]:
    return [sql.strip() for sql in (HERE / f"{suite}-schema.sql").read_text().split(";") if sql.strip()]


def queries(suite: str, scale: str) -> list[Query]:
    text = (HERE / f"{suite}.sql").read_text().replace("{scale}", scale)
    text = re.sub(r"\{ids (\d+) (\d+) (\d+)\}", ids, text)
    return [parse(part) for part in text.split("-- name: ")[1:]]


def ids(match: re.Match[str]) -> str:
    count, most, seed = map(int, match.groups())
    return ",".join(map(str, random.Random(seed).sample(range(1, most + 1), count)))


def parse(part: str) -> Query:
    name, *lines = part.strip().split("\n")

    def notes(key: str) -> list[str]:
        return [line.split(": ", 1)[1] for line in lines if line.startswith(f"-- {key}: ")]

    sql = "\n".join(line for line in lines if not line.startswith("--")).rstrip(";")
    return Query(name, sql, next(iter(notes("param")), None), notes("before"), notes("after"), next(iter(notes("check")), None))
