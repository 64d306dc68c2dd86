"""The block of figures in README.md."""

import clusters
import peers
import scaling
from figures import table
from results import Results

BEGIN, END = "<!-- figures: written by benches/report/main.py -->", "<!-- end of figures -->"
NO_AIM = "none"


def speed_rows(results: Results) -> list[list[str]]:
    """Each row has the work, Quorate's speed, and the speed that this release has aimed at."""
    transactions = peers.transactions(results)
    sysbench = peers.sysbench(results)
    queries = peers.queries(results)
    embedded = peers.embedded(results)
    worst = min((queries[f"{suite} worst"] for suite in peers.SUITES), key=lambda row: row.speed.median)
    count = sum(len(peers.query_times(results, suite)) for suite in peers.SUITES)
    speeds = [
        ("TPC-C at SERIALIZABLE on one node, against PostgreSQL", transactions["single"], "1.5"),
        ("that TPC-C with procedures on both", transactions["single procedures"], "1.5"),
        ("TPC-C on three nodes, against PostgreSQL with two standbys", transactions["replicated"], "1.25"),
        ("that TPC-C with procedures on both", transactions["replicated procedures"], "1.3"),
        ("sysbench's reads and writes on one node, against PostgreSQL", sysbench["oltp_read_write, one node"], "1.15"),
        ("those on three nodes, against PostgreSQL with two standbys", sysbench["oltp_read_write, three nodes"], "0.85"),
        ("sysbench's reads by key on three nodes, against the same", sysbench["oltp_point_select, three nodes"], "0.7"),
        ("TPC-H's queries by CPU time, in the mean, against PostgreSQL", queries["tpch"], "2.5"),
        (f"Quorate's worst of {count} queries by CPU time, against PostgreSQL", worst, NO_AIM),
        ("a vector search at a recall of 0.95, against pgvector", peers.vectors(results)["search"], "1"),
        ("an embedded read by key, against SQLite", embedded["read by key"], "1.2"),
        ("an embedded scan, against SQLite", embedded["all rows, for each"], "1"),
        ("an embedded update, against SQLite", embedded["update, inside one transaction"], "0.6"),
    ]
    return [[f"speed of {work}", str(row.speed), aim] for work, row, aim in speeds]


def cluster_rows(results: Results) -> list[list[str]]:
    rows = []
    for workload, work, aim in (
        ("reads", "reads by key on 9 nodes, against one node of 0.5.0", "2.2"),
        ("updates", "updates by key on 9 nodes, against the same", "3.2"),
        ("plain", "new orders on 9 nodes, against the same", NO_AIM),
        ("partitioned", "those new orders in partitioned tables", NO_AIM),
    ):
        largest = scaling.by_cluster(results, workload)["9 nodes"]
        remark = ", while ranges still moved" if largest["seconds_to_rest"] is None else ""
        rows.append([f"rate of {work}", scaling.gain(largest) + remark, aim])
    pause = results.one("cluster", "failover")["median_seconds"]
    rows.append(["median pause of clients when a leader is killed", f"{pause:.1f} s", NO_AIM])
    slowest = max(results.one("sick", case)["seconds_to_recover"] for case in clusters.FAULTS)
    rows.append(["longest recovery of the other nodes from a sick node or a cut link", f"{slowest} s", NO_AIM])
    return rows


def block(results: Results, machine: str) -> str:
    introduction = (
        f"These figures were measured on one machine with {machine}, without the oracle's lease.\n"
        "A speed of 2 is twice as fast as the peer, and brackets hold the spread of repeated turns. A tie is a difference that the run cannot\n"
        "tell from noise. For the rates of 9 nodes, each node was limited to 0.14 cores, which flatters them.\n"
        "[Performance](docs/performance.md) has the method and all other figures."
    )
    rows = speed_rows(results) + cluster_rows(results)
    return f"{introduction}\n\n{table(['', 'Quorate', 'our aim'], rows)}"


def with_block(readme: str, figures: str) -> str:
    before, _, rest = readme.partition(f"{BEGIN}\n")
    _, end, after = rest.partition(END)
    if not end:
        raise SystemExit(f"README.md needs the line {BEGIN}, and after it {END}")
    return f"{before}{BEGIN}\n\n{figures}\n\n{END}{after}"
