"""The figures that compare Quorate with PostgreSQL, pgvector and SQLite. The keys of the rows are for README's choice among them."""

import re
from collections import Counter
from statistics import geometric_mean, median

from figures import Comparison, Speed, digits, duration, table, times
from logs import Logs

Rows = dict[str, Comparison]
SUITES = {"web": "web shop", "tpch": "TPC-H"}


def turns(text: str) -> list[float]:
    return [float(turn) for turn in text.split()]


def ratios_row(logs: Logs, part: str, label: str) -> tuple[float, float, list[float]]:
    """A line of benches/ratios.sh: the figure of PostgreSQL, that of Quorate, and the second over the first in each turn."""
    peer, ours, _, each = logs.find(part, f"^{label} PostgreSQL # Quorate # ratio # turns (.+)")
    return float(peer), float(ours), turns(each)


def transactions(logs: Logs) -> Rows:
    def rates(work: str, part: str, label: str) -> Comparison:
        peer, ours, speeds = ratios_row(logs, part, label)
        peer_cpu, our_cpu, _ = ratios_row(logs, part, f"{label}, CPU in us")
        return Comparison(work, (digits(peer), duration(peer_cpu / 1e6)), (digits(ours), duration(our_cpu / 1e6)), Speed(speeds))

    return {
        "single": rates("TPC-C, one node", "tpcc", "single prepared"),
        "text": rates("TPC-C, one node, statements as text", "tpcc", "single simple"),
        "replicated": rates("TPC-C, three nodes", "tpcc-replicated", "repl prepared"),
        "tpcb": rates("pgbench, tpcb-like", "pgbench", "tpcb-like prepared"),
        "one client": rates("pgbench, tpcb-like, one client", "pgbench", "one-client prepared"),
        "reads": rates("pgbench, reads by key", "pgbench", "points prepared"),
        "logins": rates("logins with a password and TLS", "pgbench", "logins, TLS require"),
    }


def loading(logs: Logs) -> Rows:
    peer, ours, each = ratios_row(logs, "pgbench", "values, CPU in ns")
    return {
        "single": times("loading TPC-C, one node", *ratios_row(logs, "tpcc", "single load, seconds")),
        "replicated": times("loading TPC-C, three nodes", *ratios_row(logs, "tpcc-replicated", "repl load, seconds")),
        "values": times("`INSERT` of constants, CPU time for each row", peer / 1e9, ours / 1e9, each),
    }


def query_times(logs: Logs, suite: str) -> dict[str, tuple[float, float]]:
    """The CPU seconds of PostgreSQL and of Quorate for each query, from Quorate's worst query to its best."""
    (section,) = logs.find("queries", rf"^{suite}, ms.*\n((?:.*\n)+?){suite}, \d+ queries")
    if failed := re.search(r".*PostgreSQL: .*", section):
        raise SystemExit(f"a query has no answer to compare with: {failed[0]}")
    cpu = {query: (float(peer) / 1e3, float(ours) / 1e3) for query, _, ours, peer, *_ in map(str.split, section.splitlines())}
    return dict(sorted(cpu.items(), key=lambda item: item[1][0] / item[1][1]))


def queries(logs: Logs) -> Rows:
    def mean(work: str, pairs: list[tuple[float, float]]) -> Comparison:
        peer, ours = map(geometric_mean, zip(*pairs, strict=True))
        return times(work, peer, ours)

    rows = {}
    for suite, name in SUITES.items():
        cpu = query_times(logs, suite)
        worst, *_, best = cpu
        rows[suite] = mean(f"{name}, mean of {len(cpu)} queries", list(cpu.values()))
        rows[f"{suite} without best"] = mean(f"{name}, mean without the best query (`{best}`)", list(cpu.values())[:-1])
        rows[f"{suite} worst"] = times(f"{name}, the worst query (`{worst}`)", *cpu[worst])
    return rows


def query_results(logs: Logs) -> str:
    rows = []
    for suite, name in SUITES.items():
        results = Counter(Speed([peer / ours]).result for peer, ours in query_times(logs, suite).values())
        rows.append([name, *(str(results[result]) for result in ("faster", "tie", "slower"))])
    return table(["queries", "Quorate is faster", "tie", "Quorate is slower"], rows)


def large_tables(logs: Logs) -> Rows:
    works = {
        "copy": "`COPY`",
        "count": "`count(*)`",
        "restart": "restart after `kill -9`, with the first read",
        "create-index": "`CREATE INDEX`",
        "delete-half": "`DELETE` of half of the rows",
        "count-after": "`count(*)` right after that `DELETE`",
        "update-all": "`UPDATE` of all rows",
        "delete-after-update": "`DELETE` of half, right after that `UPDATE`",
    }
    rows = {}
    for label, work in works.items():
        peer, ours, _, each = logs.find("large", f"^{label} # s # s # turns (.+)")
        rows[label] = times(work, float(peer), float(ours), turns(each))
    return rows


def vectors(logs: Logs) -> Rows:
    def row(work: str, label: str, unit: float = 1e-3) -> Comparison:
        peer, ours, each = logs.find("vectors", rf"^\| {label} \| #; \S+ \| #; \S+ \| \S+ \S+ \| (.+) \|")
        return times(work, float(peer) * unit, float(ours) * unit, turns(each))

    alone, parallel, ours, each = logs.find("vectors", r"^\| `vector <=>` \| #; \S+ \| #; \S+ \| #; \S+ \| \S+ \S+ \| (.+) \|")
    return {
        "exact": times("exact search", min(float(alone), float(parallel)) / 1e3, float(ours) / 1e3, turns(each)),
        "exact filtered": row("exact search, with the filter", "with that filter and no index"),
        "search": row("search at a recall of 0.95", "search at a recall of 0.95"),
        "search filtered": row("search at a recall of 0.95, with the filter", "with a filter that keeps 1 %"),
        "build": row("building the index", "CREATE INDEX", unit=1),
    }


def recall(logs: Logs) -> str:
    def at_default(title: str, cells: str) -> tuple[str, ...]:
        return logs.find("vectors", rf"^\| {title}: effort.*\n(?:.+\n)+?\| 40, the default \| {cells}")

    both = r"# \| \S+ \S+ \| # \|"
    rows = [
        ["after `CREATE INDEX`", *at_default("search", both)],
        ["the same, with the filter", *at_default("with a filter that keeps 1 %", both)],
        ["after an indexed table was filled in the order of topics", "", *at_default("after a sorted load .*", "#")],
        ["after half of the rows were replaced by those of other topics", "", *at_default("after .* were replaced .*", "#")],
    ]
    return table(["recall", "pgvector", "Quorate"], rows)


def embedded(logs: Logs) -> Rows:
    works = {
        "read by key": "read by key",
        "ten rows by an index": "ten rows by an index",
        "all rows, for each": "scan, for each row",
        "insert, inside one transaction": "insert, inside a transaction",
        "update, inside one transaction": "update, inside a transaction",
        "one durable insert": "durable insert",
        "one durable insert, blocking API": "durable insert, blocking API",
        "the same with 8 writers": "durable insert, 8 writers",
        "close, open and read": "close, open and read",
        "open in memory, create a table, close": "open in memory, create a table, close",
    }
    rows = {}
    for label, work in works.items():
        # The log has a table for each turn.
        pairs = logs.all_numbers("embedded", f"^{label} # #")
        ours, peer = map(median, zip(*pairs, strict=True))
        rows[label] = times(work, peer / 1e6, ours / 1e6, [own / other for own, other in pairs])
    return rows


def beside_long_queries(logs: Logs) -> Rows:
    count, ours, peer = logs.numbers("overload", "^reads by key beside # long queries: # ms, PostgreSQL # ms")
    return {"read": times(f"the median read by key beside {count:.0f} long queries", peer / 1e3, ours / 1e3)}
