"""The figures on scaling: of real processes on one machine, and of the simulator.

The tables of real processes have a twentieth of their full size, and about a tenth of the new orders take stock from another warehouse.
Ranges count as placed once none has moved for 25 s; after three minutes the benchmark measures anyway, and counts the later moves. The
sizes are measured minutes apart. On three nodes every node has a replica of every range, from which it can answer reads.

The simulator's prices were fitted to real processes on shared cores. They leave out that a message or an fsync costs more when more
processes share the cores. Its clients run slowly until the ranges are placed, so the placement has fewer transactions to go by than
under full load. Linear growth would give every node the capacity that it has in the smallest cluster.
"""

from typing import Any

from figures import Speed, digits, table
from results import Results

WORKLOADS = {
    "reads": "reads by key",
    "updates": "updates by key",
    "plain": "new orders, plain tables",
    "partitioned": "new orders, partitioned",
}


def by_cluster(results: Results, workload: str) -> dict[str, dict[str, Any]]:
    """The results of `quorate bench scale` by the names of the clusters, in the order of the run."""
    # The page states this limit.
    run = results.one("scale", cpu_limit=0.14)
    found = {result["cluster"]: result for result in run["results"] if result["workload"] == workload}
    if not {"1 node", "3 nodes", "9 nodes"} <= set(found) or any(result["gain"] is None for result in found.values()):
        raise SystemExit(f"the part scale lacks a gain for: {workload}")
    return found


def gain(result: dict[str, Any]) -> str:
    """The clusters are measured minutes apart, so the spread of one cluster's runs would understate the noise."""
    return "1" if result["cluster"] == "baseline" else str(Speed([result["gain"]]))


def processes(results: Results) -> str:
    rows = [
        [
            name,
            "1 of 0.5.0" if cluster == "baseline" else str(result["nodes"]),
            digits(result["transactions_per_second"]),
            gain(result),
            f"{100 * result['share_of_cpu_limit']:.0f} %",
            f"{result['busiest_over_mean']:.2f}",
            f"{result['counts']['remote_requests']:.2f}",
            "not at rest" if result["seconds_to_rest"] is None else f"{result['seconds_to_rest']} s",
            str(result["moved_ranges"]),
        ]
        for workload, name in WORKLOADS.items()
        for cluster, result in by_cluster(results, workload).items()
    ]
    head = ["", "nodes", "rate", "gain", "limit used", "imbalance", "remote requests", "placed after", "later moves"]
    return table(head, rows)


def real_growth(results: Results) -> str:
    """The gain of the partitioned workload from three processes to nine, as a share of linear growth."""
    found = by_cluster(results, "partitioned")
    return f"{100 * found['9 nodes']['gain'] / (3 * found['3 nodes']['gain']):.0f} %"


def simulated(results: Results) -> str:
    rows = [
        [
            str(size["nodes"]),
            f"{100 * size['share_of_linear']:.0f} %",
            f"{size['busiest_over_mean']:.2f}",
            f"{size['counts']['remote_requests']:.2f}",
            f"{size['counts']['written_ranges']:.2f}",
            f"{size['seconds_to_rest']} s",
        ]
        for size in results.all("capacity", "capacity")
    ]
    return table(["nodes", "capacity, against linear growth", "imbalance", "remote requests", "ranges written", "placed after"], rows)


def growth(results: Results) -> str:
    found = results.one("fifty-nodes", "growth")
    rows = [
        ["time from the first join to the last move", f"{found['seconds_to_rest']} s"],
        ["replicas on each node in the end", f"{found['least_replicas']} to {found['most_replicas']}"],
        ["replicas that were copied", f"{found['copies']:,}"],
        ["the fewest copies that give this result", f"{found['needed_copies']:,}"],
    ]
    return table(["", "Quorate"], rows)
