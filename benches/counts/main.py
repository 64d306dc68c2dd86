#!/usr/bin/env -S python3 -B
"""The instructions of single statements in an optimized build, by callgrind. A count that exceeds `record.txt` by 5 % twice fails.

    cargo build --release -p quorate-cli
    cargo build --release -p quorate-cli -p quorate-bench --features embedded --bin embedded
    benches/counts/main.py target/release/quorate target/release/embedded
    benches/counts/main.py target/release/quorate --only scans
    benches/counts/main.py target/release/quorate --only lookups --postgres --match '_100$'

Embedded statements are counted on their own thread, with their allocations, and beside SQLite's. Those of a server are counted on all of
its threads, with their share of a commit, and come from pgbench. The scans of `scans.py` are counted for each row, from table files and
as the least of three runs after three that warm up; `after_updates` is the filtered sum with a tenth of the rows updated. `first_scan` is
one filtered sum right after a start. The statements of `lookups.py` and `writes.py` are counted for each row too, from table files; a
write is counted until the node is idle. No count of a server includes flushes and compactions.
Needs valgrind, psql and pgbench, and takes about six minutes.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1]))

import lookups
import scans
import writes
from measure import emit
from nodes import PORT, Cluster, process_cpu, wait_until
from postgres import Postgres
from wire import Connection, rows

RECORD = Path(__file__).with_name("record.txt")
TOLERANCE = 1.05
ALLOCATORS = {"malloc", "calloc", "realloc", "posix_memalign"}
TABLE_WRITER = "LsmEngine as quorate_storage::engine::Engine>::serve"
PSQL = "psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1"
PARTS = "embedded", "statements", "scans", "lookups", "writes"
WARM_UP_SCANS = 3
COUNTED_SCANS = 3
# A node is idle once it uses less than this share of a core for so many seconds.
IDLE_SHARE = 0.04
IDLE_SECONDS = 0.5

ROWS = 8000
# The steps of `benches/embedded/main.rs` that run on one thread, by their numbers, with the operations in each.
STEPS = {2: ("insert", ROWS), 3: ("read", ROWS), 4: ("ten_rows", ROWS // 10), 5: ("scan", ROWS), 6: ("update", ROWS // 4)}
ALL_STEPS = 10

SCHEMA = f"""
    CREATE TABLE stock (s_i_id int, s_w_id int, s_quantity int, {", ".join(f"s_dist_{n:02} char(24)" for n in range(1, 11))},
        s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50), PRIMARY KEY (s_w_id, s_i_id));
    CREATE TABLE order_line (ol_o_id int, ol_d_id int, ol_w_id int, ol_number int, ol_i_id int, ol_supply_w_id int,
        ol_delivery_d timestamp, ol_quantity int, ol_amount decimal(6, 2), ol_dist_info char(24),
        PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number));
    INSERT INTO stock SELECT id, 1, 50, {"d, " * 10} 0, 0, 0, repeat('y', 40) FROM generate_series(1, 1000) id, repeat('x', 24) d;
    CREATE TABLE note (id bigint, n bigint NOT NULL, body text NOT NULL);
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
    CREATE INDEX ON child (parent);
    INSERT INTO parent SELECT generate_series(1, 200);
    INSERT INTO child SELECT id, id % 200 + 1 FROM generate_series(1, 2000) id;
    CREATE PROCEDURE order_lines(w int, o int) LANGUAGE plpgsql AS $$
    DECLARE held record;
    BEGIN
        FOR line IN 1..10 LOOP
            SELECT s_quantity, s_dist_01 INTO STRICT held FROM stock WHERE s_i_id = o + line AND s_w_id = w FOR UPDATE;
            UPDATE stock SET s_quantity = held.s_quantity + 1, s_ytd = s_ytd + 5 WHERE s_i_id = o + line AND s_w_id = w;
            INSERT INTO order_line VALUES (o, 2, w, line, o + line, w, NULL, 5, 12.50, held.s_dist_01);
        END LOOP;
    END $$;
    ANALYZE"""
STOCK = "WHERE s_i_id = :n AND s_w_id = :w"
# Statements of TPC-C's new order and delivery. Each runs twenty times in a block, with a rising `n`.
IN_BLOCK = {
    "read_stock": f"SELECT s_quantity FROM stock {STOCK}",
    "lock_stock": f"SELECT s_quantity, s_data, s_dist_01 FROM stock {STOCK} FOR UPDATE",
    "update_stock": f"UPDATE stock SET s_quantity = 40, s_ytd = s_ytd + 5, s_order_cnt = s_order_cnt + 1 {STOCK}",
    "insert_line": f"INSERT INTO order_line VALUES (1, 1, :w, :n, :n, :w, NULL, 5, 12.50, '{'x' * 24}')",
    "delete_line": "DELETE FROM order_line WHERE ol_w_id = :w AND ol_d_id = 1 AND ol_o_id = 1 AND ol_number = :n",
}
# Statements on 2,000 rows, counted for each row.
ON_MANY = {
    "long_values": "INSERT INTO note VALUES " + ", ".join(f"({n}, {n % 7}, 'note {n} of many')" for n in range(2000)),
    "cascade": "DELETE FROM parent",
}

# A read by key outside of a block, with pgbench's flags and the number of runs. With --connect, each has a login of its own.
ALONE = {
    "read_alone": ("--protocol=prepared", 2000),
    "read_alone_as_text": ("--protocol=simple", 2000),
    "login": ("--connect", 200),
}


class Count(NamedTuple):
    name: str
    instructions: float
    allocations: float | None = None
    sqlite: float | None = None
    postgres: float | None = None


def read_profile(path: Path) -> tuple[int, int]:
    """The instructions and the calls of the system's allocator."""
    text = path.read_text(errors="replace")
    calls = re.findall(r"^cfn=(\w+).*\ncalls=(\d+)", text, re.MULTILINE)
    (total,) = re.findall(r"^totals: (\d+)", text, re.MULTILINE)
    return int(total), sum(int(number) for name, number in calls if name in ALLOCATORS)


def table_writing_instructions(path: Path) -> int:
    """The instructions of the threads that flush and compact. A timer decides into which count those fall."""
    total = 0
    function = callee = ""
    for line in path.read_text(errors="replace").splitlines():
        if line.startswith("fn="):
            function = line
        elif line.startswith("cfn="):
            callee = line
        elif cost := re.fullmatch(r"[-+*\d]+ (\d+)", line):
            # The cost after a call includes the callee's. Callgrind shows the function as its own callee once it is switched on anew.
            if TABLE_WRITER in function and TABLE_WRITER not in callee:
                total += int(cost[1])
            callee = ""
    return total


def callgrind(out: Path) -> list[str]:
    # Valgrind runs one thread at a time. Its default order may starve the one that ends a large commit, whose locks later reads then pass.
    options = ["--quiet", "--fair-sched=yes", "--compress-strings=no"]
    return ["valgrind", "--tool=callgrind", *options, f"--callgrind-out-file={out}"]


def count_embedded(program: str, folder: Path) -> Iterator[Count]:
    marks = ["--separate-threads=yes", "--zero-before=embedded::begin_step", "--dump-before=embedded::end_step"]
    subprocess.run([*callgrind(folder / "step"), *marks, program, "1", str(ROWS)], check=True, capture_output=True)
    for step, (name, operations) in STEPS.items():
        profile = (folder / f"step.{step}-01").rename(folder / f"embedded_{name}.out")
        (ours, allocations), (theirs, _) = read_profile(profile), read_profile(folder / f"step.{ALL_STEPS + step}-01")
        yield Count(f"embedded_{name}", ours / operations, allocations / operations, theirs / operations)


class Server:
    """A node under callgrind."""

    def __init__(self, cluster: Cluster, folder: Path) -> None:
        self.folder, self.dumps = folder, 0
        node = cluster[1].launch(under=[*callgrind(folder / "server"), "--instr-atstart=no"])
        node.wait_for()
        self.node, self.process = node, node.process
        self.environment = os.environ | {"PGHOST": "127.0.0.1", "PGPORT": str(node.port), "PGUSER": node.user}
        self.environment |= {"PGDATABASE": "postgres", "PGSSLMODE": "disable"}
        # Writes would set off an ANALYZE in the background, at a moment that differs from run to run.
        self.environment |= {"PGOPTIONS": "-c track_counts=off"}

    def run(self, *command: str, script: str = "") -> None:
        subprocess.run(command, input=script, env=self.environment, text=True, check=True, capture_output=True)

    def sql(self, text: str) -> None:
        self.run(*PSQL, script=text)

    def control(self, option: str) -> None:
        self.run("callgrind_control", option, str(self.process.pid))

    def connect(self) -> Connection:
        session = self.node.connect()
        session.query("SET track_counts = off")
        return session

    def is_idle(self) -> bool:
        before = process_cpu(self.process.pid)
        time.sleep(IDLE_SECONDS)
        return process_cpu(self.process.pid) - before < IDLE_SHARE * IDLE_SECONDS

    def instructions(self, name: str, *command: str, script: str) -> int:
        return self.instructions_during(name, partial(self.run, *command, script=script))

    def instructions_during(self, name: str, work: Callable[[], None]) -> int:
        self.control("--zero")
        work()
        self.control("--dump")
        self.dumps += 1
        profile = (self.folder / f"server.{self.dumps}").rename(self.folder / f"{name}.out")
        return read_profile(profile)[0] - table_writing_instructions(profile)


def count_server(server: Server) -> Iterator[Count]:
    server.sql(SCHEMA)
    server.control("--instr=on")
    pgbench = shutil.which("pgbench") or max(map(str, Path("/usr/lib/postgresql").glob("*/bin/pgbench")))
    for name, statement in IN_BLOCK.items():
        script = "BEGIN;\n" + f"\\set n :n + 1\n{statement};\n" * 20 + "COMMIT;\n"
        command = [pgbench, "--no-vacuum", "--protocol=prepared", "--define=n=0", "--define=w=1", "--file=-", "--transactions=50"]
        yield Count(name, server.instructions(name, *command, script=script) / 1000)
    for name, statement in ON_MANY.items():
        yield Count(name, server.instructions(name, *PSQL, script=statement) / 2000)
    # The three statements of a line of a new order, in a procedure.
    command = [pgbench, "--no-vacuum", "--protocol=prepared", "--define=n=0", "--file=-", "--transactions=100"]
    script = "\\set n :n + 9\nCALL order_lines(1, :n);"
    yield Count("line_in_routine", server.instructions("line_in_routine", *command, script=script) / 1000)

    def count_alone(name: str, flag: str, runs: int) -> Count:
        command = [pgbench, "--no-vacuum", flag, "--define=w=1", "--file=-", f"--transactions={runs}"]
        script = f"\\set n random(1, 1000)\n{IN_BLOCK['read_stock']};"
        return Count(name, server.instructions(name, *command, script=script) / runs)

    for name, (flag, runs) in ALONE.items():
        yield count_alone(name, flag, runs)
    server.sql("ALTER ROLE root PASSWORD 'secret'; SELECT quorate.set_cluster_setting('require_password', 'on')")
    server.environment |= {"PGPASSWORD": "secret"}
    yield count_alone("login_by_password", *ALONE["login"])


def count_scans(cluster: Cluster, folder: Path) -> Iterator[Count]:
    scans.load(cluster[1].start())
    cluster.stop()
    server = Server(cluster, folder)

    def count(name: str, statement: str) -> Count:
        server.control("--instr=on")
        instructions = server.instructions(name, *PSQL, script=statement)
        server.control("--instr=off")
        return Count(name, instructions / scans.LINES)

    def count_warm(name: str, statement: str) -> Count:
        server.sql(f"{statement};\n" * WARM_UP_SCANS)
        # A cached scan is so short that the node's periodic work shows in some of its counts.
        return min(count(name, statement) for _ in range(COUNTED_SCANS))

    yield count("first_scan", scans.FILTERED_SUM)
    for name, statement in scans.STATEMENTS.items():
        yield count_warm(name, statement)
    # The stop flushes the new versions, which would otherwise happen during some count.
    server.sql(scans.SCATTERED_UPDATE)
    cluster.stop()
    server = Server(cluster, folder)
    yield count_warm("after_updates", scans.FILTERED_SUM)


def run_lookups(session: Connection, pattern: str) -> Iterator[lookups.Case]:
    """Warms up each case that matches, and then yields it."""
    fill_cache, cases = lookups.cases()
    for statement in fill_cache:
        rows(session.exchange(statement))
    for case in cases:
        if re.search(pattern, case.name):
            for messages in case.warm_up:
                rows(session.exchange(messages))
            yield case


def count_postgres_lookups(port: int, pattern: str) -> dict[str, float]:
    """The instructions of PostgreSQL's backend for each row."""
    postgres = Postgres(shared_buffers="128MB", jit="off", autovacuum="off", max_parallel_workers_per_gather="0", random_page_cost="1.1")
    postgres.port, postgres.settings["port"] = port, str(port)
    counts: dict[str, float] = {}
    with postgres:
        lookups.load(postgres)
        postgres.stop()
        # Each call of this function ends a profile.
        postgres.start(under=[*callgrind(postgres.folder / "backend.%p"), "--dump-before=pg_backend_pid"])
        with postgres.connect() as session:
            for case in run_lookups(session, pattern):
                session.query("SELECT pg_backend_pid()")
                case.run(session)
                ((pid,),) = session.query("SELECT pg_backend_pid()")
                counts[case.name] = read_profile(postgres.folder / f"backend.{pid}.{2 * len(counts) + 2}")[0] / case.rows_read
    return counts


def count_lookups(cluster: Cluster, folder: Path, pattern: str, postgres: dict[str, float]) -> Iterator[Count]:
    lookups.load(cluster[1].start())
    cluster.stop()
    server = Server(cluster, folder)
    with server.connect() as session:
        for case in run_lookups(session, pattern):
            server.control("--instr=on")
            instructions = server.instructions_during(case.name, partial(case.run, session))
            server.control("--instr=off")
            yield Count(case.name, instructions / case.rows_read, postgres=postgres.get(case.name))


def count_writes(cluster: Cluster, folder: Path, pattern: str) -> Iterator[Count]:
    cases = [case for case in writes.cases() if re.search(pattern, case.name)]
    cluster[1].start().sql("SET track_counts = off", *(statement for case in cases for statement in case.load))
    cluster.stop()
    server = Server(cluster, folder)

    def write(session: Connection, case: writes.Case) -> None:
        for statement in case.statements:
            session.query(statement)
        wait_until("the node is idle", server.is_idle, pause=0)

    with server.connect() as session:
        for case in cases:
            session.query(f"SELECT max(body) FROM {case.name}")
            server.control("--instr=on")
            wait_until("the node is idle", server.is_idle, pause=0)
            instructions = server.instructions_during(case.name, partial(write, session, case))
            server.control("--instr=off")
            yield Count(case.name, instructions / case.rows_written)


def count_part(part: str, arguments: argparse.Namespace, folder: Path) -> Iterator[Count]:
    def new_cluster() -> Cluster:
        return Cluster("--http-addr=off", binary=arguments.quorate, port=arguments.port)

    if part == "embedded" and arguments.embedded:
        yield from count_embedded(arguments.embedded, folder)
    if part == "statements":
        with new_cluster() as cluster:
            yield from count_server(Server(cluster, folder))
    if part == "scans":
        with new_cluster() as cluster:
            yield from count_scans(cluster, folder)
    if part == "lookups":
        postgres = count_postgres_lookups(arguments.port + 20, arguments.match) if arguments.postgres else {}
        with new_cluster() as cluster:
            yield from count_lookups(cluster, folder, arguments.match, postgres)
    if part == "writes":
        with new_cluster() as cluster:
            yield from count_writes(cluster, folder, arguments.match)


def report(counts: Iterator[Count], record: dict[str, int]) -> dict[str, float]:
    """Prints each count beside its record. Returns the instructions by name."""
    found = {}
    for name, instructions, allocations, sqlite, postgres in counts:
        beside = {"allocations": allocations, "sqlite_instructions": sqlite} if sqlite else {}
        beside |= {"postgres_instructions": round(postgres)} if postgres else {}
        emit(name, instructions=round(instructions), recorded=record.get(name), **beside)
        found[name] = instructions
    return found


def exceeding(counts: dict[str, float], record: dict[str, int]) -> set[str]:
    return {name for name, instructions in counts.items() if instructions > TOLERANCE * record.get(name, 0)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("quorate", help="the server, of this release or an earlier one")
    parser.add_argument("embedded", nargs="?", help="the benchmark of the embedded API")
    parser.add_argument("--port", type=int, default=PORT, help="the node uses PORT+1 and PORT+11")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="the parts that are counted")
    parser.add_argument("--match", default="", metavar="REGEX", help="of the lookups and writes, count only those with such a name")
    parser.add_argument("--postgres", action="store_true", help="count the lookups on PostgreSQL too, at PORT+20; needs root")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the profiles there, for callgrind_annotate")
    parser.add_argument("--record", action="store_true", help="write the counts to record.txt")
    arguments = parser.parse_args()
    record = {name: int(number) for name, number in map(str.split, RECORD.read_text().splitlines())}
    excesses: set[str] = set()
    with tempfile.TemporaryDirectory() as folder:
        for part in arguments.only:
            counts = report(count_part(part, arguments, Path(folder)), record)
            if arguments.record:
                record |= {name: round(instructions) for name, instructions in counts.items()}
            elif suspects := exceeding(counts, record):
                # The node's periodic work adds a few per cent to a count now and then. Slower code shows both times.
                print(f"counting again, for {', '.join(sorted(suspects))}", file=sys.stderr)
                excesses |= suspects & exceeding(report(count_part(part, arguments, Path(folder)), record), record)
        if arguments.keep:
            shutil.copytree(folder, arguments.keep, ignore=shutil.ignore_patterns("step*"), dirs_exist_ok=True)
    if arguments.record:
        RECORD.write_text("".join(f"{name:26}{number:10}\n" for name, number in record.items()))
    if excesses:
        sys.exit(f"more instructions than recorded: {', '.join(sorted(excesses))}")


if __name__ == "__main__":
    main()
