"""What the benchmarks share: their arguments, their output, and the two programs that make load.

A benchmark prints one JSON object for each result, on a line of its own, whose field `name` says what was measured. All other text goes to
the standard error stream. Times are in seconds and sizes in MiB. A benchmark that misses an aim, or sees a wrong answer, fails.
"""

import argparse
import json
import math
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from statistics import median
from typing import IO, Any

from nodes import Server, program, require, run


def parse_flags(usage: str | None, **defaults: int | str) -> argparse.Namespace:
    """Each default makes a flag of its name and type."""
    parser = argparse.ArgumentParser(description=usage, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, default in defaults.items():
        if default is False:
            parser.add_argument(f"--{name}", action="store_true")
        else:
            parser.add_argument(f"--{name}", type=type(default), default=default)
    return parser.parse_args()


def variable(name: str, default: int) -> int:
    text = os.environ.get(name) or str(default)
    require(text.isdecimal(), f"{name} must be a whole number, not {text}")
    return int(text)


def run_parts(usage: str | None, *parts: Callable[[], None]) -> None:
    """Runs the parts that the arguments name, or all."""
    by_name = {part.__name__: part for part in parts}
    require(set(sys.argv[1:]) <= set(by_name), f"{usage}\nThe parts are: {', '.join(by_name)}")
    for name in sys.argv[1:] or by_name:
        by_name[name]()


def rounded(value: Any) -> Any:
    """With five significant digits. JSON has no infinity, which becomes null."""
    match value:
        case float():
            return float(f"{value:.5g}") if math.isfinite(value) else None
        case dict():
            return {key: rounded(each) for key, each in value.items()}
        case list() | tuple():
            return [rounded(each) for each in value]
    return value


def emit(name: str, **figures: object) -> None:
    print(json.dumps(rounded({"name": name, **figures})), flush=True)


def emit_turns(name: str, unit: str, peer: Sequence[float], quorate: Sequence[float], **more: object) -> None:
    """The figures of two systems in each of their turns. The ratio is the median of Quorate's figure over the peer's."""
    ratio = median(ours / theirs if theirs else math.inf for theirs, ours in zip(peer, quorate, strict=True))
    emit(name, ratio=ratio, unit=unit, peer=peer, quorate=quorate, **more)


def tell(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def timed(work: Callable[..., object], *arguments: object) -> float:
    began = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - began


def statement_time(server: Server, statement: str, before: str = "SELECT 1") -> float:
    """Leaves out the login, and the session's first statement."""
    with server.connect() as session:
        session.query(before)
        return timed(session.query, statement)


def p99(values: Sequence[float]) -> float:
    return sorted(values)[len(values) - 1 - len(values) // 100]


@contextmanager
def background(*command: object, output: IO[str] | int = subprocess.DEVNULL, **variables: str) -> Iterator[subprocess.Popen[bytes]]:
    """A process that is killed at the end of the block, if it still runs."""
    with subprocess.Popen(list(map(str, command)), env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=output) as process:
        try:
            yield process
        finally:
            process.kill()


class Pgbench:
    """The results of pgbench. They are there once its process has ended."""

    def __init__(self, process: subprocess.Popen[bytes], folder: Path) -> None:
        self.process = process
        self.folder = folder

    def finish(self) -> None:
        status = self.process.wait()
        self.report = (self.folder / "report").read_text()
        require(status == 0, f"pgbench has failed:\n{self.report}")
        self.rate, self.count, self.failed = self.figure("tps ="), self.figure("actually processed:"), self.figure("failed transactions:")
        # With --log: the seconds of each transaction that has succeeded. Under --rate they include its wait for a free client.
        lines = [line.split() for log in self.folder.glob("log.*") for line in log.read_text().splitlines()]
        self.logged = [fields for fields in lines if fields[2].isdecimal()]
        self.latencies = [int(fields[2]) / 1e6 for fields in self.logged]

    def figure(self, label: str) -> float:
        # pgbench has no other form of output.
        return float(re.findall(rf"{label} ([\d.]+)", self.report)[0])

    def mean_latency(self) -> float:
        return self.figure("latency average =") / 1e3

    def require_no_failure(self) -> None:
        require(self.failed == 0, f"transactions have failed:\n{self.report}")


@contextmanager
def pgbench_beside(url: str, flags: str, script: str = "", under: Sequence[str] = (), **variables: str) -> Iterator[Pgbench]:
    """Runs pgbench beside the block, and then waits for it. `flags` are separated by spaces, and `under` is a command that runs it."""
    with tempfile.TemporaryDirectory() as name, Path(name, "report").open("w") as report:
        words = flags.split()
        if script:
            Path(name, "script").write_text(f"{script}\n")
            words.append(f"--file={name}/script")
        if "--log" in words:
            words.append(f"--log-prefix={name}/log")
        with background(*under, "pgbench", "--no-vacuum", *words, url, output=report, **variables) as process:
            load = Pgbench(process, Path(name))
            yield load
            load.finish()


def pgbench(url: str, flags: str, script: str = "", under: Sequence[str] = (), **variables: str) -> Pgbench:
    with pgbench_beside(url, flags, script, under, **variables) as load:
        return load


def load_pgbench(server: Server, scale: int, *flags: str) -> None:
    run("pgbench", "--initialize", "--quiet", "--scale", scale, *flags, server.url())


def split_pgbench(node: Server) -> None:
    """Gives each of pgbench's tables ranges of its own, as they have in a database of some size."""
    node.sql(*(f"ALTER TABLE pgbench_{table} SPLIT AT VALUES (0)" for table in ("accounts", "branches", "history", "tellers")))


class Tpcc:
    """The steps of `quorate bench tpcc`. A run returns the command's JSON report."""

    # The ways to send a transaction, with their flags.
    FORMS = {"prepared": "--protocol=prepared", "simple": "--protocol=simple", "procedures": "--procedures"}

    def __init__(self, warehouses: int, clients: int = 8) -> None:
        self.warehouses, self.clients = warehouses, clients

    def command(self, step: str, urls: str, *flags: object) -> list[object]:
        return [program(), "bench", "tpcc", step, "--quiet", "--url", urls, "--warehouses", self.warehouses, "--clients", self.clients, *flags]

    def load(self, url: str) -> None:
        run(*self.command("init", url))

    def check(self, url: str) -> None:
        run(*self.command("check", url))

    def run(self, urls: str, seconds: int, ramp: int = 0, seed: int = 1, form: str = "prepared") -> Mapping[str, Any]:
        flags = ["--duration", f"{seconds}s", "--ramp", f"{ramp}s", "--seed", seed, self.FORMS[form], "--json"]
        return dict(json.loads(run(*self.command("run", urls, *flags))))

    def run_beside(self, urls: str, work: Callable[[], object]) -> tuple[float, Mapping[str, Any]]:
        """Runs for as long as `work` takes, which it returns too. Clients may see only retryable errors and nodes that stop."""
        command = self.command("run", urls, "--duration", "1h", "--ramp", "1s", "--json")
        with tempfile.TemporaryFile("w+") as output, background(*command, output=output) as process:
            time.sleep(1)
            seconds = timed(work)
            require(process.poll() is None, "TPC-C has ended by itself")
            process.send_signal(signal.SIGINT)
            # A run that has seen errors exits with a failure, so its report is judged instead.
            process.wait()
            output.seek(0)
            report = json.load(output)
        errors: Counter[str] = sum((Counter(kind["errors_by_state"]) for kind in report["types"]), Counter())
        require(report["new_orders"][0] > 0 and set(errors) <= {"40001", "40P01", "57P01"}, f"TPC-C has failed: {errors}, {report['first_error']}")
        return seconds, report
