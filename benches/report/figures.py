"""Reads the figures of docs/performance.md from the logs of `.ci/release`. A figure that is not in its log is an error."""

import re
from dataclasses import dataclass
from pathlib import Path
from statistics import geometric_mean

NUMBER = r"([0-9.]+)"


@dataclass(frozen=True)
class Comparison:
    """One kind of work on both systems."""

    work: str
    peers: str
    ours: str
    # Above 1, Quorate is the faster one.
    speed: float
    # The least and the greatest speed of single turns, if the log has them.
    spread: tuple[float, float] | None = None
    is_charted: bool = True


def digits(value: float) -> str:
    """Three significant digits, and at most two after the point."""
    return f"{float(f'{value:.3g}'):,.{0 if value >= 99.95 else 1 if value >= 9.995 else 2}f}"


def duration(seconds: float) -> str:
    scale, unit = (1, "s") if seconds >= 1 else (1e3, "ms") if seconds >= 1e-3 else (1e6, "µs")
    return f"{digits(seconds * scale)} {unit}"


def times(work: str, peers: float, ours: float, *, is_charted: bool = True) -> Comparison:
    return Comparison(work, duration(peers), duration(ours), peers / ours, is_charted=is_charted)


class Logs:
    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def text(self, part: str) -> str:
        return (self.folder / f"{part}.log").read_text()

    def find(self, part: str, pattern: str) -> tuple[str, ...]:
        """`#` in a pattern stands for a number, and a space for any run of spaces."""
        found = re.search(pattern.replace(" ", " +").replace("#", NUMBER), self.text(part), re.MULTILINE)
        if not found:
            raise SystemExit(f"the log of {part} has no line like: {pattern}")
        return found.groups()

    def numbers(self, part: str, pattern: str) -> list[float]:
        return [float(group) for group in self.find(part, pattern)]

    def rates(self, work: str, part: str, row: str) -> Comparison:
        """A row of benches/ratios.sh."""
        peers, ours, speed, turns = self.find(part, f"^{row} PostgreSQL # Quorate # ratio # turns (.*)")
        speeds = [float(turn) for turn in turns.split()]
        return Comparison(work, digits(float(peers)), digits(float(ours)), float(speed), (min(speeds), max(speeds)))


def transactions(logs: Logs) -> list[Comparison]:
    return [
        logs.rates("TPC-C, one node", "tpcc", "single prepared"),
        logs.rates("TPC-C, one node, statements as text", "tpcc", "single simple"),
        logs.rates("TPC-C, three nodes", "tpcc-replicated", "repl prepared"),
        logs.rates("pgbench, tpcb-like", "pgbench", "tpcb-like prepared"),
        logs.rates("pgbench, tpcb-like, one client", "pgbench", "one-client prepared"),
        logs.rates("pgbench, reads by key", "pgbench", "points prepared"),
        logs.rates("logins with a password and TLS", "pgbench", "logins, TLS require"),
    ]


def queries(logs: Logs) -> list[Comparison]:
    rows = []
    for suite, name in ("web", "a web shop"), ("tpch", "TPC-H"):
        (section,) = logs.find("queries", rf"^{suite}, ms.*\n((?:.*\n)+?){suite}, \d+ queries")
        if failed := re.search(r".*PostgreSQL: .*", section):
            raise SystemExit(f"a query has no answer to compare with: {failed[0]}")
        cpu = {query: (float(peers) / 1e3, float(ours) / 1e3) for query, _, ours, peers, *_ in map(str.split, section.splitlines())}
        peers, ours = (geometric_mean(column) for column in zip(*cpu.values(), strict=True))
        rows.append(times(f"{len(cpu)} queries of {name}, geometric mean", peers, ours))
        worst = min(cpu, key=lambda query: cpu[query][0] / cpu[query][1])
        rows.append(times(f"the worst of them, `{worst}`", *cpu[worst], is_charted=False))
    return rows


def large(logs: Logs) -> list[Comparison]:
    rows = {
        "copy": "`COPY`",
        "count": "`count(*)`",
        "create-index": "`CREATE INDEX`",
        "update-all": "`UPDATE` of all rows",
        "delete-half": "`DELETE` of half of the rows",
        "restart": "restart after `kill -9`, with the first read",
    }
    return [times(work, *logs.numbers("large", f"^{row} # s # s")) for row, work in rows.items()]


def vectors(logs: Logs) -> list[Comparison]:
    rows = []
    alone, parallel, ours = logs.numbers("vectors", r"^\| `vector <=>` \| #; \S+ \| #; \S+ \| #;")
    rows.append(times("exact search", min(alone, parallel) / 1e3, ours / 1e3))
    for row, work, unit in (
        ("with that filter and no index", "exact search, with a filter that keeps 1 %", 1e-3),
        ("search at a recall of 0.95", "search at a recall of 0.95", 1e-3),
        ("with a filter that keeps 1 %", "search at that recall, with that filter", 1e-3),
        ("CREATE INDEX", "building the index", 1.0),
    ):
        peers, ours = logs.numbers("vectors", rf"^\| {row} \| #; \S+ \| #;")
        rows.append(times(work, peers * unit, ours * unit))
    return rows


def embedded(logs: Logs) -> list[Comparison]:
    rows = {
        "read by key": "read by key",
        "ten rows by an index": "ten rows by an index",
        "insert, inside one transaction": "insert, inside a transaction",
        "update, inside one transaction": "update, inside a transaction",
        "one durable insert": "durable insert",
        "one durable insert, blocking API": "durable insert, blocking API",
        "the same with 8 writers": "durable insert, 8 writers",
        "close, open and read": "close, open and read",
    }
    found = ((work, logs.numbers("embedded", f"^{row} # #")) for row, work in rows.items())
    return [times(work, peers / 1e6, ours / 1e6) for work, (ours, peers) in found]


# By the name of the table in the page: the peer, the title in the chart, and the rows.
COMPARISONS = {
    "transactions": ("PostgreSQL", "Transactions", transactions),
    "queries": ("PostgreSQL", "Queries", queries),
    "large": ("PostgreSQL", "A million rows", large),
    "vectors": ("pgvector", "Vectors", vectors),
    "embedded": ("SQLite", "Embedded", embedded),
}


def recall(logs: Logs) -> list[tuple[str, str]]:
    default = r".*\n(?:.+\n)+?\| 40, the default \| "
    peers, ours = logs.find("vectors", rf"^\| search: effort{default}# \| .*? \| # \|")
    (sorted_load,) = logs.find("vectors", rf"^\| after a sorted load{default}#")
    (replaced,) = logs.find("vectors", rf"^\| after .* were replaced{default}#")
    return [
        ("after `CREATE INDEX`", f"{ours} (pgvector: {peers})"),
        ("after an indexed table was filled in the order of topics", sorted_load),
        ("after half of the rows were replaced by those of other topics", replaced),
    ]


def cluster(logs: Logs) -> list[tuple[str, str]]:
    def row(work: str, part: str, pattern: str, shown: str) -> tuple[str, str]:
        return work, shown.format(*logs.find(part, pattern))

    (orders,) = logs.numbers("tpcc-readme", "NOPM #")
    backup = logs.numbers("backup", r"^full backup # s(?:.*\n)+restore # s")
    return [
        ("`quorate bench tpcc`: three nodes in one process, one warehouse", f"{digits(orders)} new orders a minute"),
        row("clients pause when their range's leader is killed", "cluster", "clients pause for # s in the median, and for # s", "{} s in the median, {} s at most"),
        row("a node is lost, and dead after 10 s: three replicas again", "cluster", "three replicas again # s", "after {} s"),
        row("a fourth node joins beside TPC-C, and has its share of a million rows", "cluster", r"mean after # s; .* # x calm", "after {} s, at {} times the new orders"),
        row("p99 of 200 writes a second, against a calm cluster", "cluster", r"^splits: .* # x calm.*\nmoves: .* # x calm", "{} times during splits, {} during moves"),
        row("an idle node with 10,000 ranges", "idle", "^idle node 2: # % of a core, # MiB", "{} % of a core, {} MiB"),
        row("TPC-C on one node beside a PostgreSQL subscriber", "replication", "beside a subscriber: #", "{} times the new orders"),
        row("a subscription's first copy of 2 million rows", "replication", "^first copy .* ratio #", "{} times as long as `COPY`"),
        row("its lag behind pgbench at full speed", "replication", "lag: median # s, at most # s", "{} s in the median, {} s at most"),
        ("full backup of a million rows with an index; their restore", "; ".join(map(duration, backup))),
    ]


# Figures without a peer.
SINGLES = {"recall": recall, "cluster": cluster}
