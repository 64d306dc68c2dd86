"""The figures on scaling: of real processes on one machine, and of the simulator."""

import json
from typing import Any

from figures import Speed, duration, table
from logs import Logs

WORKLOADS = {
    "reads": "reads by key",
    "updates": "updates by key",
    "plain": "new orders, plain tables",
    "partitioned": "new orders, partitioned",
}


def results(logs: Logs, workload: str) -> list[dict[str, Any]]:
    """The results of `quorate bench scale` for each size of the cluster, the smallest first."""
    (report,) = logs.find("scale", r'^(\{".*\})$')
    found = [result for result in json.loads(report)["results"] if result["workload"] == workload]
    if not found or any(result["capacity"] is None for result in found):
        raise SystemExit(f"the log of scale has no capacity for: {workload}")
    return sorted(found, key=lambda result: result["nodes"])


def capacity(result: dict[str, Any]) -> str:
    # The partitioned tables of one node are compared with its plain ones, so only the others are the baseline itself.
    return "1" if result["nodes"] == 1 and result["workload"] != "partitioned" else str(Speed([result["capacity"]]))


def processes(logs: Logs) -> str:
    rows = [
        [
            name,
            str(result["nodes"]),
            capacity(result),
            duration(result["busiest_cpu_microseconds"] / 1e6),
            f"{result['busiest_over_mean']:.2f}",
            f"{result['counts']['remote_requests']:.2f}",
            f"{result['counts']['written_ranges']:.2f}",
            "not at rest" if result["seconds_to_rest"] is None else f"{result['seconds_to_rest']} s",
            str(result["moved_ranges"]),
        ]
        for workload, name in WORKLOADS.items()
        for result in results(logs, workload)
    ]
    return table(["", "nodes", "capacity", "CPU", "imbalance", "remote requests", "ranges written", "placed after", "later moves"], rows)


def real_growth(logs: Logs) -> str:
    """The gain of the partitioned workload from three processes to nine, as a share of linear growth."""
    capacities = {result["nodes"]: result["capacity"] for result in results(logs, "partitioned")}
    return f"{100 * capacities[9] / (3 * capacities[3]):.0f} %"


def simulated(logs: Logs) -> str:
    # The counts are those of the heading: requests, remote, oracle, calls, written, entries, fsyncs.
    logs.find("capacity", "^nodes capacity linear busiest uneven requests remote oracle calls written entries fsyncs at rest$")
    lines = logs.find_all("capacity", r"^\s*# \d+ # % n\d+ # \S+ # \S+ \S+ # \S+ \S+ # s$")
    rows = [[nodes, f"{linear} %", imbalance, remote, written, f"{rest} s"] for nodes, linear, imbalance, remote, written, rest in lines]
    return table(["nodes", "capacity, against linear growth", "imbalance", "remote requests", "ranges written", "placed after"], rows)


def growth(logs: Logs) -> str:
    (seconds,) = logs.find("fifty-nodes", "^verdict: at rest after # virtual seconds")
    least, most, made, needed = logs.find_all("fifty-nodes", "# to # replicas and .*; # copies made, # on new nodes")[-1]
    rows = [
        ["time from the first join to the last move", f"{seconds} s"],
        ["replicas on each node in the end", f"{least} to {most}"],
        ["replicas that were copied", f"{int(made):,}"],
        ["the fewest copies that give this result", f"{int(needed):,}"],
    ]
    return table(["", "Quorate"], rows)
