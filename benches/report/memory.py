"""The figures of nodes that have little memory: under TPC-C, with a table that exceeds it, and under lasting load."""

from statistics import mean

from figures import digits, duration, table
from results import Results


def under_tpcc(results: Results) -> str:
    return f"{results.one('memory', 'memory under TPC-C')['peak_mib']:.0f} MiB"


def outgrown(results: Results) -> str:
    phases = {
        "load": "one `COPY`",
        "verify": "reading all rows",
        "index": "one more `CREATE INDEX`",
        "backup": "`BACKUP`",
        "restore": "`RESTORE` into a new node",
        "join": "two nodes join",
        "check": "`CHECK TABLE` on three nodes",
    }
    rows = []
    for phase, work in phases.items():
        found = results.one("outgrow", phase)
        sizes = (f"{found[size]:,.0f} MiB" for size in ("peak_mib", "written_mib", "disk_mib"))
        rows.append([work, f"{found['seconds']:.0f} s", f"{found['cpu_seconds']:.0f} s", *sizes])
    return table(["", "elapsed", "CPU", "peak memory", "written", "on disk"], rows)


def soak(results: Results) -> str:
    columns = [["new orders a minute", "CPU for each transaction", "p99 of a new order", "resident memory", "on disk"]]
    for quarter in 2, 4:
        periods, cpu = results.all("soak", "period", quarter=quarter), results.one("soak", "quarters")["cpu_seconds"][quarter - 1]
        orders, p99, resident, disk = (mean(period[field] for period in periods) for field in ("nopm", "order_p99_seconds", "resident_mib", "disk_mib"))
        columns.append([digits(orders), duration(cpu), duration(p99), f"{resident:,.0f} MiB", f"{disk:,.0f} MiB"])
    return table(["", "second quarter", "last quarter"], list(zip(*columns, strict=True)))
