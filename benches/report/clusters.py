"""The figures of clusters under faults, overload and change, and of replication and backups. They have no peer."""

from ast import literal_eval
from typing import NamedTuple

from figures import Speed, digits, duration, table
from logs import Logs

FAULTS = {
    "cut": "its link to one other node is cut",
    "cut-one-way": "that link is cut in one direction",
    "paused": "it is stopped for 800 ms of every second",
    "throttled": "it is stopped for 80 ms of every 100",
    "slow-disk": "each fsync takes 500 ms longer",
    "hung-disk": "its fsyncs never return",
}


class Recovery(NamedTuple):
    seconds: int
    # The rate after the recovery over that before the fault: the least of all groups of clients.
    rate: float
    errors: dict[str, int]


def recovery(logs: Logs, case: str) -> Recovery:
    rates, seconds, errors = logs.find("sick", rf"^{case} met (.+) of the rate \(aim \S+\), from # s on \(aim \d+\); errors (.+)")
    return Recovery(int(seconds), min(map(float, rates.split())), literal_eval(errors))


def sick(logs: Logs) -> str:
    rows = []
    for case, fault in FAULTS.items():
        seconds, rate, errors = recovery(logs, case)
        failed = ", ".join(f"{count} ({state})" for state, count in errors.items())
        rows.append([fault, f"{seconds} s", f"{rate:.2f}", failed or "0"])
    return table(["the fault of the node", "recovered after", "rate afterwards", "failed transactions"], rows)


def failover_pause(logs: Logs) -> tuple[str, ...]:
    """The median and the longest, in seconds."""
    return logs.find("cluster", "clients pause for # s in the median, and for # s")


def failures(logs: Logs) -> str:
    median, longest = failover_pause(logs)
    rows = [
        ["the median pause of clients when their range's leader is killed", f"{median} s"],
        ["the longest of those pauses", f"{longest} s"],
        ["open transactions that commit after the leader with their locks was killed", "{} of {}".format(*logs.find("sick", "# of # writers commit"))],
        ["time from the loss of a node until all ranges have three replicas again", "{} s".format(*logs.find("cluster", "three replicas again # s"))],
    ]
    return table(["", "Quorate"], rows)


def overload(logs: Logs) -> str:
    best, best_cpu, served, served_cpu = logs.numbers("overload", "^best load: # transfers a second, # us .*; overload: # a second, # us")
    rows = [["at the best load", digits(best), duration(best_cpu / 1e6)], ["offered twice that rate", digits(served), duration(served_cpu / 1e6)]]
    return table(["", "transfers a second", "CPU"], rows)


def overload_effects(logs: Logs) -> str:
    share, elections, peak = logs.find("overload", r"^twice the best load .*: # of it served, # elections, # of \d+ MiB")
    seconds, events = logs.find("saturated", r"# s of TPC-C, \d+ orders; events of health: (.+)")
    rows = [
        ["the rate under overload, over the best one", share],
        ["elections under overload", elections],
        ["peak memory of a node", f"{peak} MiB"],
        [f"reports of a sick node in {seconds} s of TPC-C at full load", str(len(literal_eval(events)))],
    ]
    return table(["", "Quorate"], rows)


def changes(logs: Logs) -> str:
    def against_calm(pattern: str) -> str:
        return str(Speed(logs.numbers("cluster", f"{pattern}.* # x calm")))

    cpu, memory = map(max, zip(*logs.all_numbers("idle", r"^idle node \d+: # % of a core, # MiB"), strict=True))
    rows = [
        ["time until a fourth node takes part", "{} s".format(*logs.find("cluster", "^a fourth node: .* after # s"))],
        ["new orders meanwhile, over those of a calm cluster", against_calm("^a fourth node:")],
        ["p99 of 200 writes a second during splits, over that of a calm cluster", against_calm("^splits:")],
        ["the same while a node hands over its replicas", against_calm("^moves:")],
        ["CPU of an idle node with 10,000 ranges", f"{cpu:.1f} % of a core"],
        ["memory of such a node", f"{memory:,.0f} MiB"],
    ]
    return table(["", "Quorate"], rows)


def replication(logs: Logs) -> str:
    alone, beside = (logs.all_numbers("replication", rf"^ {kind}: # new orders a minute") for kind in ("alone", "subscriber"))
    orders = Speed([with_it / without for (without,), (with_it,) in zip(alone, beside, strict=True)])
    median, longest = logs.find("replication", "lag: median # s, at most # s")
    rows = [
        ["new orders on one node beside a PostgreSQL subscriber, over those without it", str(orders)],
        ["time of a subscription's first copy of 2 million rows, over that of `COPY`", str(Speed(logs.numbers("replication", "^first copy .* ratio #")))],
        ["the subscription's median lag behind pgbench at full speed", f"{median} s"],
        ["its longest lag", f"{longest} s"],
        ["full backup of a million rows with an index", duration(*logs.numbers("backup", "^full backup # s"))],
        ["their restore", duration(*logs.numbers("backup", "^restore # s"))],
    ]
    return table(["", "Quorate"], rows)
