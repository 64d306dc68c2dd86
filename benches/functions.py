#!/usr/bin/env -S python3 -B
"""Measures the CPU time of each scalar function, for a row, beside PostgreSQL's.

    benches/functions.py [--only WORD,...] [--rows 20000]

The calls are made from PostgreSQL's signatures, once with all arguments varying and once with all but one constant. Volatile functions
are left out. functions.toml has the arguments, further calls with operators and casts, and the functions that applications commonly
call on each row. Such a call fails the run if it takes over three times PostgreSQL's time, unless the file gives it
a higher limit, with the reason.
--only takes the calls that contain one of the words.

A call's time is that of `SELECT count(call)` less that of counting its columns, in the server's process. Differences of a few
nanoseconds cannot be measured so, and matter to no query: PostgreSQL's time counts as at least half of its scan's.

Needs what postgres.py needs.
"""

import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from measure import emit, parse_flags, tell
from nodes import ROOT, Cluster, process_cpu, require
from postgres import Postgres
from wire import Connection, SqlError

MAX_RATIO = 3
# A first try on so few rows finds the calls that are too slow for the large table. They get a twentieth of it.
FEW_ROWS = 200
MAX_TURN_SECONDS = 0.06
# The best of so many turns counts. A call that seems to be near the limit gets the next number.
TURNS = 2, 4, 10

options = parse_flags(__doc__, only="", rows=20_000)
CONFIG = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
# The expression in `i` of each column. A column that is named like a type is the usual argument of that type.
COLUMNS: dict[str, str] = CONFIG["columns"]
# The higher limit and its reason, by the text of a call.
EXCEPTIONS: dict[str, tuple[float, str]] = {text: (limit, it["reason"]) for it in CONFIG["over"] for text, limit in it["limits"].items()}


@dataclass(frozen=True)
class Call:
    """An expression, in which `$name` is a column and `#name` its first value as a constant."""

    text: str
    is_common: bool

    def limit(self) -> float:
        return EXCEPTIONS[self.text][0] if self.text in EXCEPTIONS else MAX_RATIO

    def columns(self) -> tuple[str, ...]:
        return tuple(sorted(set(re.findall(r"\$(\w+)", self.text)) & set(COLUMNS))) or ("int4",)


@dataclass(frozen=True)
class Cost:
    """Seconds for a row."""

    peer: float
    quorate: float
    peer_scan: float

    def ratio(self) -> float:
        return self.quorate / max(self.peer, self.peer_scan / 2)


class Side:
    """A session, and the process that works for it."""

    def __init__(self, session: Connection, pid: int) -> None:
        self.session = session
        self.pid = pid
        self.tables: dict[tuple[tuple[str, ...], int], str] = {}
        session.query("SET TimeZone = 'Europe/Berlin'; SET statement_timeout = '30s'")

    def table(self, columns: tuple[str, ...], rows: int) -> str:
        """A table of these columns alone, so that its scan is cheap."""
        if (columns, rows) not in self.tables:
            name = f"sample_{len(self.tables)}"
            values = ", ".join(f"{COLUMNS[column]} AS c_{column}" for column in columns)
            self.session.query(f"CREATE TABLE {name} AS SELECT {values} FROM generate_series(1, {rows}) i")
            self.session.query(f"VACUUM ANALYZE {name}")
            self.tables[columns, rows] = name
        return self.tables[columns, rows]

    def cpu(self, query: str) -> float:
        before = process_cpu(self.pid)
        self.session.query(query)
        return process_cpu(self.pid) - before

    def measure(self, sql: str, columns: tuple[str, ...], rows: int, turns: int) -> tuple[float, float]:
        """The seconds for a row of the expression, and of the scan. They take turns, so that both meet the same noise."""
        table = self.table(columns, rows)
        # To count a jsonb, Quorate would parse all of it, which most operators avoid.
        counts = ", ".join("count(*)" if column.startswith("jsonb") else f"count(c_{column})" for column in columns)
        pairs = [(self.cpu(f"SELECT count({sql}) FROM {table}"), self.cpu(f"SELECT {counts} FROM {table}")) for _ in range(turns)]
        whole, scan = map(min, zip(*pairs, strict=True))
        return max(whole - scan, 0) / rows, scan / rows


def signature_calls(volatile: set[str]) -> Iterator[Call]:
    common = set(CONFIG["common"].split())
    for line in (ROOT / "engine/function/src/postgres/signatures.txt").read_text().splitlines():
        name, arguments, result = re.findall(r"(\w+)\((.*?)\) -> (.*)", line)[0]
        if name in volatile or result.startswith(("setof", "(")):
            continue
        types = [word.strip('?."').replace("[]", "_array") for word in arguments.split(", ") if word]
        # The first line that fits the signature names its arguments. `_` stands for the usual one.
        signature = f"{name}({','.join(types)})"
        given: list[str] = next((names.split() for form, names in CONFIG["arguments"].items() if re.match(form, signature)), [])
        columns = [usual if column == "_" else column for usual, column in zip(types, given + ["_"] * len(types), strict=False)]
        subject = next((at for at, column in enumerate(columns) if column == types[at]), 0)
        varying = [f"${column}" for column in columns]
        constant = [f"${column}" if at == subject else f"#{column}" for at, column in enumerate(columns)]
        for words in constant, varying:
            yield Call(f"{name}({', '.join(words)})", name in common and not re.search(CONFIG["rare"], signature))


def all_calls(postgres: Connection) -> list[Call]:
    volatile = {name or "" for (name,) in postgres.query("SELECT proname FROM pg_proc WHERE provolatile = 'v'")}
    written = [Call(line, True) for line in CONFIG["calls"].splitlines() if line]
    calls = {call.text: call for call in [*signature_calls(volatile), *written]}
    unknown = set(EXCEPTIONS) - set(calls)
    require(not unknown, f"there are limits for calls that are not made: {unknown}")
    return [call for call in calls.values() if any(word in call.text for word in options.only.split(","))]


def to_sql(call: Call, postgres: Connection) -> str:
    def spell(found: re.Match[str]) -> str:
        mark, column = found.groups()
        if column not in COLUMNS:
            return found[0]
        if mark == "$":
            return f"c_{column}"
        query = f"SELECT format('%L::%s', v, format_type(pg_typeof(v), -1)) FROM (SELECT {COLUMNS[column]} v FROM (SELECT 1 i) i) v"
        return postgres.query(query)[0][0] or ""

    # In quotes, the name of a function is never syntax, as `extract` and `position` are.
    text = re.sub(r"^(extract|position|overlaps|like|normalize|current_user|session_user)\((?=[$#)])(?!.* (IN|FROM) )", r'"\1"(', call.text)
    return re.sub(r"([$#])(\w+)", spell, text)


def compare(call: Call, peer: Side, quorate: Side) -> Cost:
    sql = to_sql(call, peer.session)

    def measure(rows: int, turns: int) -> Cost:
        # Quorate is first, since some functions that it lacks take PostgreSQL minutes.
        ours, _ = quorate.measure(sql, call.columns(), rows, turns)
        theirs, scan = peer.measure(sql, call.columns(), rows, turns)
        return Cost(theirs, ours, scan)

    cost = measure(FEW_ROWS, 2)
    is_slow = max(cost.peer, cost.quorate) * options.rows > MAX_TURN_SECONDS
    for turns in TURNS:
        cost = measure(options.rows // 20 if is_slow else options.rows, turns)
        if not call.is_common or cost.ratio() < call.limit() * 0.8:
            break
    return cost


def report(costs: dict[Call, Cost], refused: dict[Call, str]) -> None:
    """Prints the table, and fails if a common call is refused, or is over its limit."""
    faults = [f"{call.text}: {error}" for call, error in refused.items() if call.is_common]
    tell(f"{'ratio':>7} {'Quorate':>9} {'peer':>9}  in ns for a row; * marks common calls")
    for call, cost in sorted(costs.items(), key=lambda item: -item[1].ratio()):
        _, reason = EXCEPTIONS.get(call.text, (0, ""))
        emit(call.text, ratio=cost.ratio(), unit="seconds", peer=cost.peer, quorate=cost.quorate, common=call.is_common, reason=reason)
        figures = f"{cost.ratio():7.1f} {cost.quorate * 1e9:9.0f} {cost.peer * 1e9:9.0f}"
        tell(f"{figures} {'*' if call.is_common else ' '} {call.text}  {reason}".rstrip())
        if call.is_common and cost.ratio() > call.limit():
            faults.append(f"{call.text}: {cost.ratio():.1f} times PostgreSQL's time")
    # These are not in Quorate, or need the name of an object of their own kind.
    names = {call.text.split("(")[0] for call in refused} - {call.text.split("(")[0] for call in costs}
    tell(f"not measured: {' '.join(sorted(names))}")
    for is_common, kind in (True, "common"), (False, "other"):
        ratios = [cost.ratio() for call, cost in costs.items() if call.is_common == is_common]
        tell(f"{len(ratios)} {kind} calls, {sum(ratio > MAX_RATIO for ratio in ratios)} of them over the limit")
    require(not faults, "\n".join(["common calls have failed:", *faults]))


def main() -> None:
    costs: dict[Call, Cost] = {}
    refused: dict[Call, str] = {}
    # PostgreSQL then does all its work in the session's process.
    alone = {"jit": "off", "max_parallel_workers_per_gather": "0", "enable_seqscan": "on", "autovacuum": "off", "fsync": "off"}
    with Postgres(None, **alone) as postgres, Cluster("--cache=1GiB") as cluster:
        (node,) = cluster.form(1)
        with postgres.connect() as theirs, node.connect() as ours:
            peer = Side(theirs, int(theirs.query("SELECT pg_backend_pid()")[0][0] or 0))
            quorate = Side(ours, node.process.pid)
            for call in all_calls(theirs):
                try:
                    costs[call] = compare(call, peer, quorate)
                except SqlError as error:
                    refused[call] = str(error)
    report(costs, refused)


if __name__ == "__main__":
    main()
