#!/usr/bin/env -S python3 -B
"""Three real nodes under load, of which the leader of the oracle loses a link, hardly runs, gets a slow disk, or is killed.

    QUORATE=PATH tests/sick/main.py [CASE...]     all cases but `saturated` if none is named; a minute each
    QUORATE=PATH tests/sick/main.py saturated     TPC-C for DURATION seconds (600) must find nobody sick

Prints a JSON object for each case, and fails if one misses its aim. Needs root, psycopg 3, iproute2, iptables and strace, and an idle machine.
It runs in a network namespace that has only loopback.
"""

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "benches"))

import psycopg
from load import NODES, Load, connect
from measure import Tpcc, emit, variable
from nodes import Cluster, Node

# The seconds in which the leaders spread before a fault, and those over which a rate is taken.
WARMING, MEASURING = 8, 8

Fault = Callable[[Cluster, int], AbstractContextManager[None]]
# The figures of a case, and whether its aim is met.
Result = tuple[dict[str, object], bool]


def neighbour(node: int) -> int:
    return node % len(NODES) + 1


def leaders(asked: Node) -> dict[int, int]:
    """By the number of the range; 0 if it has none."""
    return {int(number or 0): int(leader or 0) for number, leader in asked.sql("SELECT range_id, lease_holder FROM quorate.ranges")}


@contextmanager
def cut(cluster: Cluster, node: int, ways: int) -> Iterator[None]:
    ends = [str(cluster[end].node_port) for end in (neighbour(node), node)]
    for source, target in [ends, ends[::-1]][:ways]:
        subprocess.run(["iptables", "-A", "INPUT", "-p", "udp", "--sport", source, "--dport", target, "-j", "DROP"], check=True)
    try:
        yield
    finally:
        subprocess.run(["iptables", "-F", "INPUT"], check=True)


@contextmanager
def paused(cluster: Cluster, node: int, period: float) -> Iterator[None]:
    is_over = threading.Event()

    def throttle() -> None:
        while not is_over.wait(period / 5):
            cluster[node].process.send_signal(signal.SIGSTOP)
            time.sleep(period * 4 / 5)
            cluster[node].process.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


@contextmanager
def slow_disk(cluster: Cluster, node: int, delay: str) -> Iterator[None]:
    """Only the threads that sync files are traced, since tracing slows all system calls."""
    threads = Path(f"/proc/{cluster[node].process.pid}/task").iterdir()
    roles = ("raft", "apply", "flush", "compact", "replicas")
    syncing = [f"--attach={thread.name}" for thread in threads if (thread / "comm").read_text().strip().endswith(roles)]
    calls = "fsync,fdatasync"
    command = ["strace", "-qq", "-o", os.devnull, "-e", f"trace={calls}", "-e", f"inject={calls}:delay_enter={delay}"]
    tracer = subprocess.Popen(command + syncing)
    try:
        yield
    finally:
        tracer.kill()
        tracer.wait()


def measure(cluster: Cluster, fault: Fault, grace: int, aim: float, told: str, is_ready: bool) -> Result:
    """Compares the rates of the sound nodes from `grace` seconds after the fault on with those before it."""
    load = Load(cluster)
    time.sleep(WARMING + MEASURING)
    ill = leaders(cluster[1])[2]
    groups = [[node] for node in NODES] if told == "link" else [[node for node in NODES if node != ill]]
    with fault(cluster, ill):
        began = time.monotonic()
        time.sleep(grace + MEASURING)
        after = (began + grace, began + grace + MEASURING)
        before = [load.rate(nodes, began - MEASURING, began) for nodes in groups]
        shares = [load.rate(nodes, *after) / rate for nodes, rate in zip(groups, before)]
        sound = [node for nodes in groups for node in nodes]
        is_back = [all(load.rate(nodes, began + at, began + at + 1) >= aim * rate for nodes, rate in zip(groups, before)) for at in range(grace)]
        back = max((at + 1 for at in range(grace) if not is_back[at]), default=0)
        errors = {state: count for state, count in load.outcomes(sound, began, after[1]).items() if state}
        asked = neighbour(neighbour(ill))
        status = cluster[asked].status()
        checks = {
            "the rate": min(shares) >= aim,
            "errors go on": not any(load.outcomes(sound, *after).keys() - {""}),
            "it still leads": ill not in leaders(cluster[asked]).values(),
            "the status": status.startswith("Degraded") and told in status and f"node {ill}" in status,
            "readiness": [cluster[node].get("/readyz") is not None for node in NODES] == [is_ready or node != ill for node in NODES],
        }
    load.finish()
    missed = [name for name, holds in checks.items() if not holds]
    figures = {"rates": shares, "least_rate": aim, "seconds_to_recover": back, "most_seconds": grace, "errors": errors}
    return {**figures, "missed": missed, "status": status}, not missed


def killed_leader(cluster: Cluster) -> Result:
    cluster[1].sql("CREATE TABLE cart (id int PRIMARY KEY, n int); INSERT INTO cart SELECT id, 0 FROM generate_series(0, 3) id")
    leader = leaders(cluster[1])[4]
    writers = [connect(cluster[neighbour(leader)]) for _ in range(4)]
    for row, writer in enumerate(writers):
        writer.execute(f"BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE cart SET n = n + 1 WHERE id = {row}")
    cluster[leader].kill()
    commits = 0
    for writer in writers:
        try:
            writer.execute("COMMIT")
            commits += 1
        except psycopg.errors.SerializationFailure:
            pass
    assert cluster[neighbour(leader)].value("SELECT sum(n) FROM cart") == str(commits)
    return {"commits": commits, "writers": len(writers)}, commits == len(writers)


def saturated(cluster: Cluster) -> Result:
    seconds, tpcc = variable("DURATION", 600), Tpcc(warehouses=4, clients=48)
    tpcc.load(cluster.urls())
    orders = tpcc.run(cluster.urls(), seconds, ramp=2)["new_orders"][0]
    tpcc.check(cluster.urls())
    cluster[1].wait_until_healthy()
    events = [message for (message,) in cluster[1].sql("SELECT message FROM quorate.events WHERE kind = 'health'")]
    return {"seconds": seconds, "new_orders": orders, "health_events": events}, not events


CASES: dict[str, Callable[[Cluster], Result]] = {
    "cut": partial(measure, fault=partial(cut, ways=2), grace=15, aim=0.5, told="link", is_ready=True),
    "cut-one-way": partial(measure, fault=partial(cut, ways=1), grace=15, aim=0.5, told="link", is_ready=True),
    "paused": partial(measure, fault=partial(paused, period=1), grace=20, aim=0.8, told="held up", is_ready=False),
    "throttled": partial(measure, fault=partial(paused, period=0.1), grace=20, aim=0.8, told="held up", is_ready=True),
    "slow-disk": partial(measure, fault=partial(slow_disk, delay="500ms"), grace=20, aim=0.8, told="fsync", is_ready=True),
    "hung-disk": partial(measure, fault=partial(slow_disk, delay="1000s"), grace=20, aim=0.8, told="hung", is_ready=False),
    "killed-leader": killed_leader,
    "saturated": saturated,
}


def main(names: list[str]) -> bool:
    all_met = True
    for name in names:
        with Cluster("--max-memory=1GiB") as cluster:
            nodes = cluster.form(len(NODES))
            figures, is_met = CASES[name](cluster)
            emit(name, is_met=is_met, **figures)
            if not is_met:
                print(*(line for node in nodes for line in node.log.read_text().splitlines()[-30:]), sep="\n", file=sys.stderr)
        all_met &= is_met
    return all_met


if __name__ == "__main__":
    if "QUORATE" not in os.environ or not set(sys.argv[1:]) <= set(CASES):
        sys.exit(f"{__doc__}\nCases: {' '.join(CASES)}")
    if not os.environ.get("HAS_OWN_NETWORK"):
        os.environ["HAS_OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    sys.exit(not main(sys.argv[1:] or [name for name in CASES if name != "saturated"]))
