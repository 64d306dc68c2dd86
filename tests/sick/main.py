#!/usr/bin/env -S python3 -B
"""Three real nodes under load, of which the leader of the oracle loses a link, hardly runs, gets a slow disk, or is killed.

    QUORATE=PATH tests/sick/main.py [CASE...]     all cases but `saturated` if none is named; a minute each
    QUORATE=PATH tests/sick/main.py saturated     TPC-C for DURATION seconds (600) must find nobody sick

Prints a line for each case, and fails if one misses its aim. Needs root, psycopg 3, iproute2, iptables and strace, and an idle machine.
It runs in a network namespace that has only loopback.
"""

import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path

import psycopg
from cluster import NODES, Cluster, Load, wait_for

# The seconds in which the leaders spread before a fault, and those over which a rate is taken.
WARMING, MEASURING = 8, 8

Fault = Callable[[Cluster, int], AbstractContextManager[None]]
# A line of figures, and whether the aim is met.
Result = tuple[str, bool]


def neighbour(node: int) -> int:
    return node % len(NODES) + 1


@contextmanager
def cut(cluster: Cluster, node: int, ways: int) -> Iterator[None]:
    ends = [str(cluster.node_port(end)) for end in (neighbour(node), node)]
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
            cluster.processes[node].send_signal(signal.SIGSTOP)
            time.sleep(period * 4 / 5)
            cluster.processes[node].send_signal(signal.SIGCONT)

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
    threads = Path(f"/proc/{cluster.processes[node].pid}/task").iterdir()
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
    ill = cluster.leaders(1)[2]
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
        status = cluster.status(asked)
        checks = {
            "the rate": min(shares) >= aim,
            "errors go on": not any(load.outcomes(sound, *after).keys() - {""}),
            "it still leads": ill not in cluster.leaders(asked).values(),
            "the status": status.startswith("Degraded") and told in status and f"node {ill}" in status,
            "readiness": [cluster.is_ready(node) for node in NODES] == [is_ready or node != ill for node in NODES],
        }
    load.finish()
    missed = [name for name, holds in checks.items() if not holds]
    line = f"{' '.join(f'{share:.2f}' for share in shares)} of the rate (aim {aim}), from {back} s on (aim {grace}); errors {errors}"
    return line + (f"; {', '.join(missed)}: {status}" if missed else ""), not missed


def killed_leader(cluster: Cluster) -> Result:
    cluster.sql(1, "CREATE TABLE cart (id int PRIMARY KEY, n int); INSERT INTO cart SELECT id, 0 FROM generate_series(0, 3) id")
    leader = cluster.leaders(1)[4]
    writers = [cluster.connect(neighbour(leader)) for _ in range(4)]
    for row, writer in enumerate(writers):
        writer.execute(f"BEGIN ISOLATION LEVEL READ COMMITTED; UPDATE cart SET n = n + 1 WHERE id = {row}")
    cluster.processes[leader].kill()
    commits = 0
    for writer in writers:
        try:
            writer.execute("COMMIT")
            commits += 1
        except psycopg.errors.SerializationFailure:
            pass
    assert cluster.sql(neighbour(leader), "SELECT sum(n) FROM cart") == [(commits,)]
    return f"{commits} of {len(writers)} writers commit", commits == len(writers)


def saturated(cluster: Cluster) -> Result:
    seconds, urls = int(os.environ.get("DURATION", "600")), ",".join(map(cluster.url, NODES))
    tpcc = [cluster.program, "bench", "tpcc", "--url", urls, "--warehouses", "4"]
    for step in (["init"], ["run", "--clients", "48", "--duration", f"{seconds}s"], ["check"]):
        subprocess.run(tpcc + step, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: cluster.status(1).startswith("Healthy"), "the cluster is healthy")
    events = cluster.sql(1, "SELECT message FROM quorate.events WHERE kind = 'health'")
    orders = cluster.sql(1, "SELECT count(*) FROM orders")[0][0]
    return f"{seconds} s of TPC-C, {orders} orders; events of health: {events}", not events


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
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            cluster = Cluster(Path(folder))
            try:
                cluster.start()
                line, is_met = CASES[name](cluster)
            finally:
                cluster.stop()
            logs = [line for log in sorted(Path(folder).glob("*.log")) for line in log.read_text().splitlines()[-30:]]
        print(f"{name:14} {'met   ' if is_met else 'MISSED'} {line}", flush=True)
        if not is_met:
            print(*logs, sep="\n", file=sys.stderr)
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
