"""A durable PostgreSQL beside the nodes, on the ports from PORT+20 on.

Needs Debian's postgresql, and root, since it runs as the user postgres. PGBIN=FOLDER runs another one than the newest of Debian's.
"""

import os
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Self

from nodes import PORT, Server, children, require, run, temporary_folder, wait_until

AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "--chdir=/"]
SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    "shared_buffers": "1GB",
    "max_connections": "200",
    "max_wal_size": "8GB",
    # With the default, transactions at SERIALIZABLE end with "out of shared memory" now and then.
    "max_pred_locks_per_transaction": "1024",
    # A sequential scan of a small table locks all of it at SERIALIZABLE: an analyzed PostgreSQL would be three times slower at TPC-C.
    "enable_seqscan": "off",
}


def tool(name: str) -> Path:
    if folder := os.environ.get("PGBIN"):
        return Path(folder, name)
    installed = list(Path("/usr/lib/postgresql").glob("*/bin/postgres"))
    require(installed, "install Debian's postgresql, or set PGBIN")
    return max(installed, key=lambda path: float(path.parts[-3])).with_name(name)


def has_ended(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


class Postgres(Server):
    """Runs within its `with` block. It is a new database, or a standby of `primary`."""

    name, user = "PostgreSQL", "postgres"

    def __init__(self, primary: "Postgres | None" = None, **settings: str) -> None:
        self.port = primary.port + 1 + len(primary.standbys) if primary else PORT + 20
        self.settings = SETTINGS | settings | {"port": str(self.port)}
        self.primary = primary
        self.standbys: list[Postgres] = []

    def __enter__(self) -> Self:
        self.folder = temporary_folder("postgres")
        self.data, self.log = self.folder / "data", self.folder / "log"
        shutil.chown(self.folder, "postgres")
        if self.primary:
            run(*AS_POSTGRES, tool("pg_basebackup"), "-D", self.data, "--write-recovery-conf", "--checkpoint=fast", "-d", self.primary.url())
            self.primary.standbys.append(self)
        else:
            run(*AS_POSTGRES, tool("initdb"), "-D", self.data, "-A", "trust", "-U", self.user, "--locale=C", "-E", "UTF8")
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop(signal.SIGQUIT)
        shutil.rmtree(self.folder)

    def start(self, under: Sequence[str] = ()) -> Self:
        """`under` is a command that runs it."""
        options = [f"--{name}={value}" for name, value in self.settings.items()]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*AS_POSTGRES, *under, str(tool("postgres")), "-D", str(self.data), *options], stdout=log, stderr=log)
        self.wait_for(pause=0.02)
        return self

    def stop(self, how: signal.Signals = signal.SIGINT) -> None:
        self.process.send_signal(how)
        self.process.wait()

    def kill(self) -> None:
        # A server that still ran would replace its children.
        self.process.send_signal(signal.SIGSTOP)
        family = children(self.process.pid)
        for child in family:
            with suppress(ProcessLookupError):
                os.kill(child, signal.SIGKILL)
        self.stop(signal.SIGKILL)
        wait_until("PostgreSQL's processes have ended", lambda: all(map(has_ended, family)), pause=0.02)

    def cpu(self) -> float:
        return super().cpu() + sum(standby.cpu() for standby in self.standbys)


@contextmanager
def with_standbys(count: int, **settings: str) -> Iterator[Postgres]:
    """A primary. If it has standbys, one of them must confirm each commit."""
    with Postgres(None, **settings) as primary, ExitStack() as standbys:
        for _ in range(count):
            standbys.enter_context(Postgres(primary))
        if count:
            primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'", "SELECT pg_reload_conf()")
            primary.wait_for(f"SELECT count(*) = {count} FROM pg_stat_replication WHERE sync_state = 'quorum'")
        yield primary
