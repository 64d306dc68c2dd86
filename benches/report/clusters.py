"""The figures of clusters under faults, overload and change, and of replication and backups. They have no peer.

For a cut link, the figures are those of the node whose clients fare worst, and otherwise those of the two sound nodes. The rate afterwards
is taken over 8 s, beginning 15 s after a cut or 20 s after another fault. Failed transactions are counted from the fault on. The reports
of a sick node under full load are from a run of their own, with 48 clients. A p99 during splits and moves covers only 4 s, so it is rough.
The figures of an idle cluster are the greatest of any node. A subscription's lag is sampled every 2 s, to a tenth of a second.
"""

from figures import Speed, digits, duration, table
from results import Results, turn_ratios

FAULTS = {
    "cut": "its link to one other node is cut",
    "cut-one-way": "that link is cut in one direction",
    "paused": "it is stopped for 800 ms of every second",
    "throttled": "it is stopped for 80 ms of every 100",
    "slow-disk": "each fsync takes 500 ms longer",
    "hung-disk": "its fsyncs never return",
}


def sick(results: Results) -> str:
    rows = []
    for case, fault in FAULTS.items():
        found = results.one("sick", case)
        failed = ", ".join(f"{count} ({state})" for state, count in found["errors"].items())
        rows.append([fault, f"{found['seconds_to_recover']} s", f"{min(found['rates']):.2f}", failed or "0"])
    return table(["the fault of the node", "recovered after", "rate afterwards", "failed transactions"], rows)


def failures(results: Results) -> str:
    pause, killed, lost = results.one("cluster", "failover"), results.one("sick", "killed-leader"), results.one("cluster", "lost node")
    rows = [
        ["the median pause of clients when their range's leader is killed", f"{pause['median_seconds']:.1f} s"],
        ["the longest of those pauses", f"{pause['longest_seconds']:.1f} s"],
        ["open transactions that commit after the leader with their locks was killed", f"{killed['commits']} of {killed['writers']}"],
        ["time from the loss of a node until all ranges have three replicas again", f"{lost['seconds_to_three_replicas']:.1f} s"],
    ]
    return table(["", "Quorate"], rows)


def overload(results: Results) -> str:
    loads = {"at the best load": results.one("overload", "best load"), "offered twice that rate": results.one("overload", "overload")}
    rows = [[title, digits(load["per_second"]), duration(load["cpu_seconds"])] for title, load in loads.items()]
    return table(["", "transfers a second", "CPU"], rows)


def overload_effects(results: Results) -> str:
    load, saturated = results.one("overload", "overload"), results.one("saturated", "saturated")
    rows = [
        ["the rate under overload, over the best one", f"{load['over_best']:.2f}"],
        ["elections under overload", str(load["elections"])],
        ["peak memory of a node", f"{load['peak_mib']:.0f} MiB"],
        [f"reports of a sick node in {saturated['seconds']} s of TPC-C at full load", str(len(saturated["health_events"]))],
    ]
    return table(["", "Quorate"], rows)


def changes(results: Results) -> str:
    def against_calm(name: str) -> str:
        return str(Speed([results.one("cluster", name)["over_calm"]]))

    idle = results.all("idle", "idle node")
    rows = [
        ["time until a fourth node takes part", f"{results.one('cluster', 'fourth node')['seconds']:.1f} s"],
        ["new orders meanwhile, over those of a calm cluster", against_calm("fourth node")],
        ["p99 of 200 writes a second during splits, over that of a calm cluster", against_calm("splits")],
        ["the same while a node hands over its replicas", against_calm("moves")],
        ["CPU of an idle node with 10,000 ranges", f"{100 * max(node['share_of_a_core'] for node in idle):.1f} % of a core"],
        ["memory of such a node", f"{max(node['resident_mib'] for node in idle):,.0f} MiB"],
    ]
    return table(["", "Quorate"], rows)


def replication(results: Results) -> str:
    orders, copy, lag = (results.one("replication", name) for name in ("beside a subscriber", "first copy", "lag"))
    rows = [
        ["new orders on one node beside a PostgreSQL subscriber, over those without it", str(Speed(turn_ratios(orders)))],
        ["time of a subscription's first copy of 2 million rows, over that of `COPY`", str(Speed([copy["over_copy"]]))],
        ["the subscription's median lag behind pgbench at full speed", f"{lag['median_seconds']:.1f} s"],
        ["its longest lag", f"{lag['longest_seconds']:.1f} s"],
        ["full backup of a million rows with an index", duration(results.one("backup", "full backup")["seconds"])],
        ["their restore", duration(results.one("backup", "restore")["seconds"])],
    ]
    return table(["", "Quorate"], rows)
