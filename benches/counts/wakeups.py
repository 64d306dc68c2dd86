#!/usr/bin/env -S python3 -B
"""The sleeps and system calls of all nodes for a statement of one client. A count that exceeds `wakeups.txt` by 20 % and by 1 fails.

    [QUORATE=PATH] benches/counts/wakeups.py [--record]

A sleep is a voluntary context switch, so each stands for a thread that must be woken. The counts leave out what the nodes do at rest.
They hold only on an idle machine, since a thread that is preempted need not sleep. On a virtual machine, some runs count up to a third more.
Needs root, perf and pgbench, and takes up to a minute.
"""

import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median

sys.path.append(str(Path(__file__).resolve().parents[1]))

from cluster import script
from measure import emit, parse_flags, pgbench
from nodes import Cluster, Node, run

RECORD = Path(__file__).with_name("wakeups.txt")
# The counts of an update on three nodes differ by up to 19 % between runs. The others are steadier.
TOLERANCE = 1.2
# A node that shares its core with the client need not sleep until the next statement. A further wake-up still shows, as two system calls.
SLACK = 1
ROWS, RUNS = 20_000, 5
STATEMENTS_OF_A_RUN = {"reads": 4000, "writes": 1200}
# Perf's events, with their filters. The state of a thread that sleeps is 1 or 2.
EVENTS = {"sleeps": "sched:sched_switch --filter=prev_state&3", "system_calls": "raw_syscalls:sys_enter", "nanoseconds": "duration_time"}

Counts = dict[str, float]


class Meter:
    """Counts the events of all threads of a cluster, while perf runs a command."""

    def __init__(self, cluster: Cluster) -> None:
        self.output = cluster.folder / "perf"
        pids = ",".join(str(node.process.pid) for node in cluster.nodes)
        events = [word for event in EVENTS.values() for word in f"--event={event}".split()]
        self.perf = ["perf", "stat", "--field-separator=,", f"--output={self.output}", f"--pid={pids}", *events, "--"]
        self.at_rest = self.count_during(lambda: run(*self.perf, "sleep", 2))

    def read(self) -> list[float]:
        return [float(line.partition(",")[0]) for line in self.output.read_text().splitlines() if line and not line.startswith("#")]

    def count_during(self, run_perf: Callable[[], object]) -> Counts:
        self.output.write_text("")
        try:
            run_perf()
        except SystemExit:
            if self.read():
                raise
            # Perf refuses to start if a thread ends at that moment.
            run_perf()
        return dict(zip(EVENTS, self.read(), strict=True))

    def count_run(self, node: Node, kind: str) -> Counts:
        statements = STATEMENTS_OF_A_RUN[kind]
        flags = f"--protocol=prepared --transactions={statements}"
        counts = self.count_during(lambda: pgbench(node.url(), flags, script(kind, ROWS), under=self.perf).require_no_failure())
        rests = counts.pop("nanoseconds") / self.at_rest["nanoseconds"]
        return {name: (count - rests * self.at_rest[name]) / statements for name, count in counts.items()}

    def count(self, node: Node, kind: str) -> Counts:
        """The medians of some runs, for one statement."""
        _warm_up, *runs = (self.count_run(node, kind) for _ in range(1 + RUNS))
        return {name: median(counts[name] for counts in runs) for name in runs[0]}


def prepare(cluster: Cluster, nodes: int) -> Meter:
    """Starts the nodes and fills the table `t`. The first node leads all ranges."""
    first = cluster[1].start("--locality=zone=z1")
    for number in range(2, nodes + 1):
        cluster[number].join(f"--locality=zone=z{number}")
    first.set_cluster_setting("preferred_locality", "zone=z1")
    first.sql("CREATE TABLE t (id int PRIMARY KEY, n int, pad text)")
    first.sql(f"INSERT INTO t SELECT i, 0, repeat('x', 80) FROM generate_series(1, {ROWS}) i", "ANALYZE t")
    first.wait_for(f"SELECT bool_and(lease_holder IS NOT DISTINCT FROM 1 AND cardinality(replicas) = {nodes}) FROM quorate.ranges")
    time.sleep(3)
    return Meter(cluster)


def count_all() -> Iterator[tuple[str, Counts]]:
    with Cluster("--cache=1GiB") as cluster:
        yield "update_on_one_node", prepare(cluster, 1).count(cluster[1], "writes")
    with Cluster("--cache=1GiB") as cluster:
        meter = prepare(cluster, 3)
        yield "read_at_the_leader", meter.count(cluster[1], "reads")
        yield "update_on_three_nodes", meter.count(cluster[1], "writes")
        yield "read_at_a_follower", meter.count(cluster[2], "reads")
        cluster[1].set_cluster_setting("oracle_lease", "on")
        yield "read_under_the_lease", meter.count(cluster[1], "reads")


def limit(recorded: float) -> float:
    return max(recorded * TOLERANCE, recorded + SLACK)


def main() -> None:
    options = parse_flags(__doc__, record=False)
    record = {(name, event): float(number) for name, event, number in map(str.split, RECORD.read_text().splitlines())}
    found: dict[tuple[str, str], float] = {}
    for name, counts in count_all():
        emit(name, **counts, recorded={event: record.get((name, event)) for event in counts})
        found |= {(name, event): count for event, count in counts.items()}
    if options.record:
        RECORD.write_text("".join(f"{name:26}{event:14}{count:6.2f}\n" for (name, event), count in found.items()))
    elif excesses := [" ".join(key) for key, count in found.items() if count > limit(record.get(key, 0))]:
        sys.exit(f"more than recorded: {', '.join(excesses)}")


if __name__ == "__main__":
    main()
