"""The figures of nodes that have little memory: under TPC-C, with a table that exceeds it, and under lasting load."""

from statistics import mean

from figures import digits, duration, table
from logs import Logs


def under_tpcc(logs: Logs) -> str:
    (peak,) = logs.find("memory", "^TPC-C with .*: at most # MiB resident")
    return f"{peak} MiB"


def outgrown(logs: Logs) -> str:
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
        seconds, cpu, *sizes = logs.numbers("outgrow", f"^{phase} # # # # #$")
        rows.append([work, f"{seconds:.0f} s", f"{cpu:.0f} s", *(f"{size:,.0f} MiB" for size in sizes)])
    return table(["", "elapsed", "CPU", "peak memory", "written", "on disk"], rows)


def soak(logs: Logs) -> str:
    periods = logs.all_numbers("soak", r"^\s*\d+ # # \d+ \S+ \d+ # MiB # MiB$")
    (cpu_of_quarters,) = logs.all_numbers("soak", "^CPU per transaction: # us in the second quarter, # us in the last")
    quarter, rest = divmod(len(periods), 4)
    if rest:
        raise SystemExit("the log of soak lacks a period")
    columns = [["new orders a minute", "CPU for each transaction", "p99 of a new order", "resident memory", "on disk"]]
    for part, cpu in zip((periods[quarter : 2 * quarter], periods[3 * quarter :]), cpu_of_quarters, strict=True):
        orders, p99, resident, disk = map(mean, zip(*part, strict=True))
        columns.append([digits(orders), duration(cpu / 1e6), duration(p99 / 1e3), f"{resident:,.0f} MiB", f"{disk:,.0f} MiB"])
    return table(["", "second quarter", "last quarter"], list(zip(*columns, strict=True)))
