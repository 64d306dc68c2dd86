"""The figures that compare Quorate with PostgreSQL, pgvector and SQLite. The keys of the rows are for README's choice among them."""

from collections import Counter
from statistics import geometric_mean, median

from figures import Comparison, Speed, digits, duration, table, times
from results import Record, Results, turn_ratios

Rows = dict[str, Comparison]
SUITES = {"web": "web shop", "tpch": "TPC-H"}


def timed(work: str, record: Record) -> Comparison:
    turns = turn_ratios(record)
    return times(work, median(record["peer"]), median(record["quorate"]), turns)


def transactions(results: Results) -> Rows:
    def rates(work: str, part: str, name: str) -> Comparison:
        rate, cpu = results.one(part, name), results.one(part, f"{name}, CPU")
        peer, ours = ((digits(median(rate[system])), duration(median(cpu[system]))) for system in ("peer", "quorate"))
        return Comparison(work, peer, ours, Speed(turn_ratios(rate)))

    return {
        "single": rates("TPC-C, one node", "tpcc", "single prepared"),
        "single text": rates("TPC-C, one node, statements as text", "tpcc", "single simple"),
        "single procedures": rates("TPC-C, one node, procedures", "tpcc", "single procedures"),
        "replicated": rates("TPC-C, three nodes", "tpcc-replicated", "repl prepared"),
        "replicated text": rates("TPC-C, three nodes, statements as text", "tpcc-replicated", "repl simple"),
        "replicated procedures": rates("TPC-C, three nodes, procedures", "tpcc-replicated", "repl procedures"),
        "tpcb": rates("pgbench, tpcb-like", "pgbench", "tpcb-like prepared"),
        "one client": rates("pgbench, tpcb-like, one client", "pgbench", "one-client prepared"),
        "reads": rates("pgbench, reads by key", "pgbench", "points prepared"),
        "logins": rates("logins with a password and TLS", "pgbench", "logins, TLS require"),
    }


def sysbench(results: Results) -> Rows:
    setups = {"one node": (1, "default"), "three nodes": (3, "default"), "three nodes, with the lease": (3, "lease")}
    rows = {}
    for setup, (nodes, mode) in setups.items():
        for script in "oltp_point_select", "oltp_read_write", "oltp_write_only":
            # The page states these turns, so it takes no shorter run.
            rate = results.one("sysbench", script, nodes=nodes, mode=mode, turns=5, seconds=4)
            peer, ours = ((digits(median(rate[system])),) for system in ("peer", "quorate"))
            rows[f"{script}, {setup}"] = Comparison(f"`{script}`, {setup}", peer, ours, Speed(turn_ratios(rate)))
    return rows


def loading(results: Results) -> Rows:
    return {
        "single": timed("loading TPC-C, one node", results.one("tpcc", "single load")),
        "replicated": timed("loading TPC-C, three nodes", results.one("tpcc-replicated", "repl load")),
        "values": timed("`INSERT` of constants, CPU time for each row", results.one("pgbench", "values, CPU")),
    }


def query_times(results: Results, suite: str) -> dict[str, tuple[float, float]]:
    """The CPU seconds of PostgreSQL and of Quorate for each query, from Quorate's worst query to its best."""
    found = results.all("queries", "query", suite=suite)
    if failed := [query["query"] for query in found if not query["is_answered"]]:
        raise SystemExit(f"a query has no answer to compare with: {', '.join(failed)}")
    cpu = {query["query"]: (query["postgres_cpu"], query["cpu"]) for query in found}
    return dict(sorted(cpu.items(), key=lambda item: item[1][0] / item[1][1]))


def queries(results: Results) -> Rows:
    def mean(work: str, pairs: list[tuple[float, float]]) -> Comparison:
        peer, ours = map(geometric_mean, zip(*pairs, strict=True))
        return times(work, peer, ours)

    rows = {}
    for suite, name in SUITES.items():
        cpu = query_times(results, suite)
        worst, *_, best = cpu
        rows[suite] = mean(f"{name}, mean of {len(cpu)} queries", list(cpu.values()))
        rows[f"{suite} without best"] = mean(f"{name}, mean without the best query (`{best}`)", list(cpu.values())[:-1])
        rows[f"{suite} worst"] = times(f"{name}, the worst query (`{worst}`)", *cpu[worst])
    return rows


def query_results(results: Results) -> str:
    rows = []
    for suite, name in SUITES.items():
        counts = Counter(Speed([peer / ours]).result for peer, ours in query_times(results, suite).values())
        rows.append([name, *(str(counts[result]) for result in ("faster", "tie", "slower"))])
    return table(["queries", "Quorate is faster", "tie", "Quorate is slower"], rows)


def large_tables(results: Results) -> Rows:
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
    return {name: timed(work, results.one("large", name)) for name, work in works.items()}


def vectors(results: Results) -> Rows:
    works = {
        "exact": ("exact search", "exact search, vector <=>"),
        "exact filtered": ("exact search, with the filter", "filtered exact search"),
        "search": ("search at a recall of 0.95", "search at a recall of 0.95"),
        "search filtered": ("search at a recall of 0.95, with the filter", "filtered search at a recall of 0.95"),
        "build": ("building the index", "CREATE INDEX"),
    }
    return {key: timed(work, results.one("vectors", name)) for key, (work, name) in works.items()}


def recall(results: Results) -> str:
    searches = {
        "built": "after `CREATE INDEX`",
        "filtered": "the same, with the filter",
        "sorted": "after an indexed table was filled in the order of topics",
        "replaced": "after half of the rows were replaced by those of other topics",
    }
    rows = []
    for search, title in searches.items():
        found = results.one("vectors", "recall", search=search, is_default=True)
        rows.append([title, f"{found['pgvector']['recall']:.3f}" if "pgvector" in found else "", f"{found['quorate']['recall']:.3f}"])
    return table(["recall", "pgvector", "Quorate"], rows)


def embedded(results: Results) -> Rows:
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
    return {name: timed(work, results.one("embedded", name)) for name, work in works.items()}


def beside_long_queries(results: Results) -> Rows:
    found = results.one("overload", "read beside long queries")
    return {"read": timed(f"the median read by key beside {found['long_queries']} long queries", found)}
