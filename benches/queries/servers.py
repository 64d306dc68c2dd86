"""The two systems: a PostgreSQL that runs already, and nodes of Quorate that are started here. CPU time is read as Linux keeps it."""

import os
import subprocess
import time
from collections import Counter
from pathlib import Path

from wire import Connection, SqlError

POSTGRES_SETTINGS = ["max_parallel_workers_per_gather = 0", "jit = off", "work_mem = '64MB'", "random_page_cost = 1.1"]


def process_cpu(pid: int) -> float:
    """Seconds that all threads of a process have run, without the rounding to ticks of /proc."""
    return time.clock_gettime((~pid << 3) | 2)


class System:
    """Sessions in one database, one for each server, and the processes whose CPU time counts."""

    def __init__(self, sessions: list[Connection], pids: list[int], settings: list[str]) -> None:
        self.sessions, self.pids = sessions, pids
        for session in sessions:
            for setting in ["timezone = 'UTC'", *settings]:
                session.query(f"set {setting}")

    def cpu(self) -> float:
        return sum(map(process_cpu, self.pids))

    def settle(self, seconds: float) -> None:
        """Waits until the work that earlier statements have left behind is done, but no longer than `seconds`."""
        for _ in range(int(seconds * 10)):
            before = self.cpu()
            time.sleep(0.1)
            if self.cpu() - before < 0.003 * len(self.pids):
                return

    def leases(self) -> list[int]:
        """The number of ranges with rows of tables that each session's node leads."""
        if len(self.sessions) == 1:
            return [0]
        session = self.sessions[0]
        nodes = dict((address, node) for node, address in session.query("select node_id, sql_address from quorate.nodes"))
        led = Counter(row[0] for row in session.query("select lease_holder from quorate.ranges where range_id >= 4"))
        return [led[nodes[f"127.0.0.1:{each.socket.getpeername()[1]}"]] for each in self.sessions]


class Postgres:
    name = "PostgreSQL"

    def __init__(self, port: int) -> None:
        self.port = port

    def open(self, database: str) -> System:
        session = Connection(self.port, "postgres", database)
        return System([session], [int(session.query("select pg_backend_pid()")[0][0] or 0)], POSTGRES_SETTINGS)


class Quorate:
    """Nodes with their data in `folder`. Node N listens for SQL on the port `port + N`, and for its peers on `port + 10 + N`."""

    name = "Quorate"

    def __init__(self, binary: str, folder: Path, port: int, options: list[str]) -> None:
        self.binary, self.folder, self.port, self.options = binary, folder, port, options
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self, count: int) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        is_new = not (self.folder / str(count)).exists()
        for number in range(1, count + 1):
            joining = []
            if is_new and number > 1:
                create = [self.binary, "cluster", "token", "create", str(self.folder / "1")]
                joining = ["--join", subprocess.run(create, check=True, capture_output=True, text=True).stdout.strip()]
            self.start_node(number, [*joining, "--locality", f"zone={number}"])
            if is_new:
                self.wait_for(number)
        for number in range(1, count + 1):
            self.wait_for(number)
        if count > 1:
            # Leaders would otherwise follow the client.
            Connection(self.port + 1, "root", "postgres").query("select quorate.set_cluster_setting('preferred_locality', 'zone=1')")

    def start_node(self, number: int, flags: list[str]) -> None:
        addresses = ["--sql-addr", f"127.0.0.1:{self.port + number}", "--node-addr", f"127.0.0.1:{self.port + 10 + number}"]
        command = [self.binary, "start", str(self.folder / str(number)), *addresses, *self.options, *flags]
        with (self.folder / f"{number}.log").open("w") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, env=os.environ | {"QUORATE_HTTP_ADDR": "off"}))

    def wait_for(self, number: int) -> None:
        for _ in range(300):
            if self.processes[number - 1].poll() is not None:
                break
            try:
                Connection(self.port + number, "root", "postgres").query("select 1")
                return
            except (OSError, SqlError):
                time.sleep(0.2)
        raise SystemExit(f"node {number} does not answer:\n{(self.folder / f'{number}.log').read_text()}")

    def open(self, database: str) -> System:
        sessions = [Connection(self.port + 1 + at, "root", database) for at in range(len(self.processes))]
        return System(sessions, [process.pid for process in self.processes], [])

    def peak_mebibytes(self) -> int:
        """The most memory that a node has had resident."""
        lines = (line for each in self.processes for line in Path(f"/proc/{each.pid}/status").read_text().splitlines())
        return max(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) >> 10

    def stop(self) -> None:
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()
        self.processes.clear()
