"""Sessions on the two systems, and the CPU time of their servers."""

import time
from collections import Counter

from nodes import Cluster, process_cpu
from postgres import Postgres
from wire import Connection

POSTGRES_SETTINGS = ["max_parallel_workers_per_gather = 0", "jit = off", "work_mem = '64MB'", "random_page_cost = 1.1"]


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


class Peer:
    """A PostgreSQL that runs already: one of this script, or another at a port."""

    name = "PostgreSQL"

    def __init__(self, server: Postgres | int) -> None:
        self.server = server
        self.port = server if isinstance(server, int) else server.port

    def restart(self) -> None:
        assert isinstance(self.server, Postgres)
        self.server.stop()
        self.server.start()

    def open(self, database: str) -> System:
        session = Connection(self.port, "postgres", database)
        return System([session], [int(session.query("select pg_backend_pid()")[0][0] or 0)], POSTGRES_SETTINGS)


class Quorate:
    name = "Quorate"

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def start(self, count: int) -> None:
        """Starts the nodes that the folder has, or new ones."""
        nodes = [self.cluster[number] for number in range(1, count + 1)]
        is_new = not nodes[-1].folder.exists()
        for node in nodes:
            begin = node.launch if not is_new else node.join if node.number > 1 else node.start
            begin("--locality", f"zone={node.number}")
        for node in nodes:
            node.wait_for()
        if count > 1:
            # Leaders would otherwise follow the client.
            nodes[0].sql("select quorate.set_cluster_setting('preferred_locality', 'zone=1')")

    def restart(self) -> None:
        count = len(self.cluster.nodes)
        self.cluster.stop()
        self.start(count)

    def open(self, database: str) -> System:
        return System([node.connect(database) for node in self.cluster.nodes], [node.process.pid for node in self.cluster.nodes], [])
