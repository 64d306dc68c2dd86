#!/usr/bin/env -S python3 -B
"""Backup and restore of one table with a secondary index, on one node, beside pg_dump -Fc and COPY.

    [ROWS=1000000] [POSTGRES=URL] benches/backup.py

Each step prints the seconds that pass, and the CPU seconds of the node. Needs pg_dump. With POSTGRES, that database gets the table
`account` and is dumped too.
"""

import base64
import os
import random
import shutil
from collections.abc import Callable

from measure import emit, parse_flags, timed, variable
from nodes import MIB, Cluster, disk_mib, require, run

ROWS = variable("ROWS", 1_000_000)
TABLE = "CREATE TABLE account (id bigint PRIMARY KEY, branch int, owner text, note text); CREATE INDEX ON account (branch)"


def main() -> None:
    parse_flags(__doc__)
    with Cluster() as cluster:

        def measure(name: str, work: Callable[..., object], *arguments: object) -> None:
            before = cluster.cpu()
            emit(name, seconds=timed(work, *arguments), cpu_seconds=cluster.cpu() - before)

        rows, store, dump = (cluster.folder / name for name in ("rows", "store", "dump"))
        with rows.open("w") as file:
            for key in range(1, ROWS + 1):
                file.write(f"{key}\t{key % 1000}\t{base64.b64encode(random.randbytes(24)).decode()}\tan account that was opened as number {key}\n")
        node = cluster[1].start()
        node.sql(TABLE)
        measure("COPY", node.copy, "account", rows)
        node.sql("ANALYZE account")
        measure("full backup", node.sql, f"BACKUP INTO '{store}'")
        full_mib = disk_mib(store)
        node.sql(f"UPDATE account SET note = 'changed' WHERE id IN (SELECT generate_series(1, {ROWS}, {ROWS} / 1000))")
        measure("incremental backup of 1,000 rows", node.sql, f"BACKUP INTO '{store}'")
        measure("pg_dump -Fc of the node", run, "pg_dump", "-Fc", "-f", dump, node.url())
        emit("sizes", full_mib=full_mib, incremental_mib=disk_mib(store) - full_mib, dump_mib=dump.stat().st_size / MIB)
        measure("quorate check", node.command, "check")
        if postgres := os.environ.get("POSTGRES"):
            run("psql", "-Xq", "--set=ON_ERROR_STOP=1", postgres, "-c", TABLE, "-c", f"\\copy account from '{rows}'", "-c", "VACUUM account")
            measure("pg_dump -Fc of PostgreSQL", run, "pg_dump", "-Fc", "-t", "account", "-f", dump, postgres)
            run("psql", "-Xq", postgres, "-c", "DROP TABLE account")
        node.kill()
        shutil.rmtree(node.folder)
        node.start()
        measure("restore", node.sql, f"RESTORE CLUSTER FROM '{store}'")
        require(node.holds(f"SELECT count(*) = {ROWS} FROM account"), "the restored table lacks rows")


if __name__ == "__main__":
    main()
