#!/usr/bin/env -S python3 -B
"""The peak memory of a node with 256 MiB under each kind of large input, from one client and from sixty. Fails above 320 MiB.

    benches/inputs.py [--only 'copy-*,prepare'] [--clients 1,60] [--list]

Each measurement has a new node, and its clients stay connected until the last has its answers. A load that fits must succeed for every
client. Any other may be refused, but each session must survive, and a small statement must then get through.
"""

import socket
import struct
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from fnmatch import fnmatch
from functools import cache

from measure import emit, parse_flags
from nodes import MIB, Cluster, Node, require, wait_until
from wire import PROTOCOL_VERSION, Connection, SqlError, message, request, rows

MEMORY_MIB = 256
MAX_PEAK_MIB = 320
# Out of memory, beyond a stated limit, and the timeout of a wait for memory that idle sessions keep.
REFUSALS = {"53200", "54000", "57014"}
REFUSED_TIMEOUT = "2s"
STALL_SECONDS = 2
MAX_REPEAT_SECONDS = 4
EXECUTE = message(b"E", bytes(5))
SYNC = message(b"S")
SCHEMA = """CREATE ROLE app LOGIN;
    CREATE TABLE upload (body text);
    CREATE TABLE padded (body char(5000000));
    CREATE TYPE wide AS (body char(5000000));
    GRANT ALL ON upload, padded TO app"""

options = parse_flags(__doc__, only="*", clients="1,60", list=False)

Client = Callable[[Connection], None]


@dataclass
class Kind:
    client: Client
    # The load fits in the node's memory if its clients take turns.
    must_succeed: bool = False
    # The SQLSTATE with which the input fails if it gets its memory.
    error: str = "ok"
    # The client leaves its session in the middle of an exchange.
    stalls: bool = False
    # Statements that run once, before the clients.
    setup: str = ""


def parse(sql: str, name: str = "") -> bytes:
    return message(b"P", f"{name}\0{sql}\0\0\0".encode())


def bind(value: bytes, portal: str = "", is_binary: bool = False) -> bytes:
    return message(b"B", portal.encode() + b"\0\0" + struct.pack("!HHHI", 1, is_binary, 1, len(value)) + value + b"\0\0")


def call(sql: str, value: bytes, is_binary: bool = False) -> bytes:
    return parse(sql) + bind(value, is_binary=is_binary) + EXECUTE + SYNC


def copy(table: str, pieces: Iterable[bytes]) -> bytes:
    return request(f"COPY {table} FROM STDIN") + b"".join(message(b"d", piece) for piece in pieces) + message(b"c")


def text(mib: float, letter: str = "x") -> str:
    return letter * int(mib * MIB)


def data(mib: float, letter: bytes = b"x") -> bytes:
    return letter * int(mib * MIB)


def sends(make: Callable[[], bytes], first: str = "") -> Client:
    """A client that sends messages once, after the statement `first`. All clients share the bytes."""
    messages = cache(make)

    def client(session: Connection) -> None:
        session.query(first)
        rows(session.exchange(messages()))

    return client


def repeats(make: Callable[[int], bytes], first: str = "") -> Client:
    """A client that sends numbered messages until one fails, or its time is over."""

    def client(session: Connection) -> None:
        session.query(first)
        end = time.monotonic() + MAX_REPEAT_SECONDS
        number = 0
        while time.monotonic() < end:
            rows(session.exchange(make(number)))
            number += 1

    return client


def stalls(make: Callable[[], bytes]) -> Client:
    """A client that sends as much as the node takes, and reads nothing."""
    messages = cache(make)

    def client(session: Connection) -> None:
        session.socket.settimeout(STALL_SECONDS)
        with suppress(TimeoutError):
            session.socket.sendall(messages())
            time.sleep(STALL_SECONDS)

    return client


def null_array(count: int) -> bytes:
    """An int[] in binary format."""
    return struct.pack("!5I", 1, 1, 23, count, 1) + b"\xff\xff\xff\xff" * count


INSERT = "INSERT INTO upload VALUES ($1)"
LENGTH = "SELECT length($1::text)"
STORED_ROW = "INSERT INTO upload VALUES (repeat('x', 7000000))"
STORED_TABLE = "INSERT INTO upload SELECT repeat('x', 20000) FROM generate_series(1, 1500)"
KINDS = {
    "parameter-100MiB": Kind(sends(lambda: call(INSERT, data(100)))),
    "parameter-20MiB": Kind(sends(lambda: call(LENGTH, data(20))), must_succeed=True),
    "parameter-stored": Kind(sends(lambda: call(INSERT, data(5))), must_succeed=True),
    "parameter-in-block": Kind(sends(lambda: call(LENGTH, data(5)), first="BEGIN; SELECT FROM upload"), must_succeed=True),
    "parameter-latin1": Kind(sends(lambda: call(LENGTH, data(10, b"\xe4")), first="SET client_encoding = LATIN1")),
    "parameter-invalid": Kind(sends(lambda: call("SELECT $1::int", data(20))), error="22P02"),
    "array-1MiB": Kind(sends(lambda: call("SELECT cardinality($1::int[])", b"{" + b"123456," * 150_000 + b"1}")), must_succeed=True),
    "array-text": Kind(sends(lambda: call("SELECT cardinality($1::int[])", b"{" + data(5, b"1,") + b"1}"))),
    "array-binary": Kind(sends(lambda: call("SELECT cardinality($1::int[])", null_array(5 * MIB), is_binary=True))),
    "array-padded": Kind(sends(lambda: call("SELECT cardinality($1::wide[])", b"{" + b"(x)," * 1000 + b"(x)}"))),
    "jsonb": Kind(sends(lambda: call("SELECT jsonb_typeof($1)", b"[" + data(2, b"[1],") + b"1]"))),
    "pipeline": Kind(sends(lambda: parse(INSERT) + (bind(data(0.25)) + EXECUTE) * 20 + SYNC), must_succeed=True),
    "portal-unnamed": Kind(stalls(lambda: parse(LENGTH) + bind(data(20))), stalls=True),
    "portals": Kind(repeats(lambda n: parse(LENGTH) + bind(data(1), f"p{n}") + SYNC, first="BEGIN")),
    "portals-of-texts": Kind(repeats(lambda n: parse(f"{LENGTH} -- {text(0.02)}") + bind(b"x", f"p{n}") + SYNC, first="BEGIN")),
    "parse-unnamed": Kind(sends(lambda: parse(f"SELECT 1 -- {text(10)}") + SYNC)),
    "parse-dense": Kind(sends(lambda: parse("SELECT " + "1," * 8000 + "1") + SYNC)),
    "parse-named": Kind(repeats(lambda n: parse(f"SELECT '{n}{text(1)}'", f"s{n}") + SYNC)),
    "parse-blank": Kind(repeats(lambda n: parse("", f"{n}{text(1)}") + SYNC)),
    "query-100MiB": Kind(sends(lambda: request(f"SELECT '{text(100)}'"))),
    "query-literal": Kind(sends(lambda: request(f"SELECT length('{text(5)}')")), must_succeed=True),
    "query-literal-20MiB": Kind(sends(lambda: request(f"SELECT length('{text(20)}')"))),
    "query-rows": Kind(sends(lambda: request("INSERT INTO upload VALUES " + f"('{'x' * 100}')," * 10_000 + "('')")), must_succeed=True),
    "query-warnings": Kind(stalls(lambda: request(text(1, "END;"))), stalls=True),
    "half-sent": Kind(stalls(lambda: request(text(20))[:-1]), stalls=True),
    "copy-one-message": Kind(sends(lambda: copy("upload", [(b"x" * 999 + b"\n") * 5000])), must_succeed=True),
    "copy-long-lines": Kind(sends(lambda: copy("upload", [data(5) + b"\n"])), must_succeed=True),
    "copy-endless-line": Kind(sends(lambda: copy("upload", [data(60)]))),
    "copy-empty-fields": Kind(sends(lambda: copy("upload", [data(10, b"\t")])), error="22P04"),
    "copy-padded": Kind(sends(lambda: copy("padded", [b"x\n" * 5]))),
    "unread-row": Kind(stalls(lambda: request("SELECT repeat('x', 30000000)")), stalls=True),
    "unread-stored-row": Kind(stalls(lambda: request("SELECT body FROM upload")), stalls=True, setup=STORED_ROW),
    "unread-table": Kind(stalls(lambda: request("SELECT body FROM upload")), stalls=True, setup=STORED_TABLE),
    "unread-copy": Kind(stalls(lambda: request("COPY upload TO STDOUT")), stalls=True, setup=STORED_TABLE),
    "unread-notices": Kind(stalls(lambda: request("DO 'BEGIN RAISE NOTICE ''%'', repeat(''x'', 10000000); END';" * 100)), stalls=True),
    "unread-error": Kind(stalls(lambda: call("SELECT $1::int", data(20))), stalls=True),
    "prepare": Kind(repeats(lambda n: request(f"PREPARE p{n} AS SELECT '{n}{text(1)}'"))),
    "prepare-small": Kind(repeats(lambda n: request("".join(f"PREPARE p{n}_{k} AS SELECT {k};" for k in range(100))))),
    "held-cursors": Kind(repeats(lambda n: request(f"DECLARE c{n} CURSOR WITH HOLD FOR SELECT repeat('x', 1000000)"))),
    "listen": Kind(repeats(lambda n: request("".join(f"LISTEN c{n}_{k};" for k in range(1000))))),
    "advisory-locks": Kind(
        repeats(lambda n: request(f"SELECT count(pg_advisory_lock(pg_backend_pid(), {n} * 1000 + k)) FROM generate_series(1, 1000) k"))
    ),
    "temporary-functions": Kind(repeats(lambda n: request(f"CREATE FUNCTION pg_temp.f{n}() RETURNS int LANGUAGE sql AS 'SELECT 1 /*{text(1)}*/'"))),
    "cursors": Kind(repeats(lambda n: request(f"DECLARE c{n} CURSOR FOR SELECT 1 -- {text(1)}"), first="BEGIN")),
    "temporary-objects": Kind(repeats(lambda n: request(f"CREATE TEMP TABLE t{n} (); COMMENT ON TABLE t{n} IS '{text(1)}'"))),
    "settings": Kind(repeats(lambda n: request(f"SET app.s{n} = '{text(1)}'"))),
    "savepoints": Kind(repeats(lambda n: request(f"SET app.s = '{n}{text(1)}'; SAVEPOINT s"), first="BEGIN")),
}


def outcome_of(kind: Kind, session: Connection) -> str:
    """Runs one client, and checks that its session survives."""
    if not kind.must_succeed:
        session.query(f"SET statement_timeout = '{REFUSED_TIMEOUT}'")
    outcome = "ok"
    try:
        kind.client(session)
    except SqlError as error:
        outcome = error.sqlstate
    if not kind.stalls:
        session.query(";")
    return outcome


def play(kind: Kind, node: Node, clients: int) -> Counter[str]:
    node.sql(SCHEMA, kind.setup)
    with ExitStack() as stack, ThreadPoolExecutor(clients) as threads:
        sessions = [stack.enter_context(Connection(node.port, "app", "postgres")) for _ in range(clients)]
        outcomes = Counter(threads.map(lambda session: outcome_of(kind, session), sessions))
        require(node.holds("SELECT true"), "a small statement has failed")
        for session in sessions:
            session.socket.close()
    return outcomes


def play_before_login(node: Node, clients: int) -> Counter[str]:
    """Each client sends a query of 100 MiB in place of its password."""
    node.sql("ALTER ROLE root PASSWORD 'secret'")
    node.stop()
    node.launch("--require-password")
    query = request(text(100))
    startup = message(b"", struct.pack("!I", PROTOCOL_VERSION) + b"user\0root\0\0")

    def client(_: int) -> str:
        with socket.create_connection(("127.0.0.1", node.port)) as stream:
            stream.sendall(startup)
            stream.recv(100)
            try:
                stream.sendall(query)
            except OSError:
                return "closed"
            return "read"

    wait_until("the node listens", lambda: node.get("/readyz") is not None)
    with ThreadPoolExecutor(clients) as threads:
        return Counter(threads.map(client, range(clients)))


def measure(name: str, clients: int) -> list[str]:
    """Prints one result, and returns the aims that it misses."""
    with Cluster(f"--max-memory={MEMORY_MIB}MiB") as cluster:
        node = cluster[1].start()
        began = time.monotonic()
        if kind := KINDS.get(name):
            outcomes = play(kind, node, clients)
            allowed = {kind.error} if kind.must_succeed else {kind.error, *REFUSALS}
        else:
            outcomes = play_before_login(node, clients)
            allowed = {"closed"}
        peak = node.peak_mib()
        emit(name, clients=clients, peak_mib=peak, outcomes=outcomes, seconds=time.monotonic() - began)
    missed = [f"the outcome {outcome}" for outcome in outcomes.keys() - allowed]
    if peak > MAX_PEAK_MIB:
        missed.append(f"a peak of {peak:.0f} MiB")
    return [f"{name} from {clients} clients has {aim}" for aim in missed]


if __name__ == "__main__":
    names = [name for name in ["before-login", *KINDS] if any(fnmatch(name, pattern) for pattern in options.only.split(","))]
    require(names, f"no kind matches {options.only}; --list names them")
    if options.list:
        print(*names, sep="\n")
    else:
        misses = [miss for name in names for clients in options.clients.split(",") for miss in measure(name, int(clients))]
        require(not misses, "\n".join(misses))
