#!/usr/bin/env -S python3 -B
"""Runs TPC-C beside a job queue on one node with 256 MiB, for much longer than its retention.

    benches/soak.py [--periods 20] [--seconds 60] [--retention 120s] [--warehouses 4] [--jobs 100] [--drift 15]

The queue gets --jobs a second, of which one in 2,000 fails and stays. Each period prints its figures. The run fails if the server's
CPU time per transaction in the last quarter of the periods exceeds that in the second by more than --drift percent, if the node
exceeds its memory by a quarter, or if TPC-C's conditions do not hold. The first quarter, in which garbage collection begins, does
not count. Needs pgbench.
"""

from measure import Tpcc, emit, p99, parse_flags, pgbench_beside
from nodes import Cluster, Node, disk_mib, require

MEMORY_MIB = 256
JOB = r"""\set luck random(1, 2000)
    INSERT INTO job (failed, payload) VALUES (:luck = 1, repeat('x', 100));
    DELETE FROM job WHERE id = (SELECT id FROM job WHERE NOT failed ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED);"""
READ_COMMITTED = r"-c default_transaction_isolation=read\ committed"

options = parse_flags(__doc__, periods=20, seconds=60, retention="120s", warehouses=4, jobs=100, drift=15)
tpcc = Tpcc(options.warehouses)


def run_period(node: Node, period: int, quarter: int) -> tuple[float, int]:
    """Returns the node's CPU time, and the number of transactions."""
    before = node.cpu()
    with pgbench_beside(node.url(), f"-M prepared -c 4 -R {options.jobs} -T {options.seconds} --log", JOB, PGOPTIONS=READ_COMMITTED) as queue:
        report = tpcc.run(node.url(), options.seconds, seed=period)
    cpu = node.cpu() - before
    # The seventh field of pgbench's log is the wait for a free worker.
    jobs = [(int(fields[2]) - int(fields[6])) / 1e6 for fields in queue.logged]
    transactions = sum(kind["count"] for kind in report["types"]) + 2 * len(jobs)
    emit(
        "period",
        quarter=quarter,
        nopm=report["nopm"],
        order_p99_seconds=report["types"][0]["p99"] / 1e3,
        jobs_per_second=len(jobs) / options.seconds,
        job_p99_seconds=p99(jobs),
        cpu_seconds=cpu / transactions,
        resident_mib=node.resident_mib(),
        disk_mib=disk_mib(node.folder),
    )
    return cpu, transactions


def run_quarter(node: Node, quarter: int) -> float:
    """Returns the node's CPU time for each transaction."""
    length = options.periods // 4
    cpu, transactions = zip(*(run_period(node, (quarter - 1) * length + period + 1, quarter) for period in range(length)), strict=True)
    return sum(cpu) / sum(transactions)


def main() -> None:
    require(options.periods > 0 and options.periods % 4 == 0, "--periods takes a multiple of 4")
    with Cluster(f"--max-memory={MEMORY_MIB}MiB", "--retention", options.retention, "--http-addr=off") as cluster:
        node = cluster[1].start()
        tpcc.load(node.url())
        node.sql("CREATE TABLE job (id bigserial PRIMARY KEY, failed bool NOT NULL, payload text)")
        cpu = [run_quarter(node, quarter) for quarter in (1, 2, 3, 4)]
        drift, peak = 100 * (cpu[3] / cpu[1] - 1), node.peak_mib()
        emit("quarters", cpu_seconds=cpu, drift_percent=drift, peak_mib=peak)
        tpcc.check(node.url())
        require(drift <= options.drift, "the CPU time for each transaction has risen")
        require(peak <= 1.25 * MEMORY_MIB, "the node has exceeded its memory")


if __name__ == "__main__":
    main()
