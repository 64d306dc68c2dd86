#!/usr/bin/env -S python3 -B
"""Counts what a commit costs in one range and over several: fsyncs of the logs of all nodes, CPU time, and commits by their path.

    benches/commit-costs.py [--nodes 1|3] [--clients 8] [--scale 1] [--transactions 2000] [--ramp 8] [--sends]

The work is pgbench's simple-update and tpcb-like, first with all tables in one range, then each in a range of its own.
With --sends, perf also counts the datagrams between nodes.
"""

import json
import time

from measure import emit, load_pgbench, parse_flags, pgbench, split_pgbench
from nodes import Cluster

options = parse_flags(__doc__, nodes=1, clients=8, scale=1, transactions=2000, ramp=8, sends=False)
FLAGS = f"-M prepared -c {options.clients} --max-tries 100"


def counters(cluster: Cluster) -> dict[str, float]:
    return {"fsyncs": sum(node.metric("quorate_store_fsync_duration_seconds_count") for node in cluster.nodes), "cpu_seconds": cluster.cpu()}


def measure(cluster: Cluster, layout: str, script: str) -> None:
    sends, pids = cluster.folder / "sends", ",".join(str(node.process.pid) for node in cluster.nodes)
    perf = ["perf", "stat", "-x,", "-e", "syscalls:sys_enter_sendmsg", "-o", str(sends), "-p", pids, "--"] if options.sends else []
    before = counters(cluster)
    commits = pgbench(cluster[1].url(), f"{FLAGS} -b {script} -t {options.transactions // options.clients}", under=perf).count
    costs = {name: count - before[name] for name, count in counters(cluster).items()}
    if options.sends:
        costs["sends"] = next(int(line.split(",")[0]) for line in sends.read_text().splitlines() if "sendmsg" in line)
    emit("commit", layout=layout, script=script, **{name: count / commits for name, count in costs.items()})


def main() -> None:
    with Cluster("--cache=1GiB") as cluster:
        first, *_ = cluster.form(options.nodes)
        load_pgbench(first, options.scale, "--init-steps=dtpg")
        for layout in "one range", "split":
            if layout == "split":
                split_pgbench(first)
                # A range that has just got its leader commits in three phases.
                time.sleep(3)
            if options.nodes > 1:
                # Leaders follow their callers after a thousand requests.
                pgbench(first.url(), f"{FLAGS} -T {options.ramp}")
            for script in "simple-update", "tpcb-like":
                measure(cluster, layout, script)
        for (row,) in first.sql("SELECT row_to_json(commits) FROM quorate.commits"):
            emit("commits by path", **json.loads(row or ""))


if __name__ == "__main__":
    main()
