"""Copies a table at the snapshot of a new slot, and follows the changes from there, through two nodes in turn."""

import contextlib
import io
import os
import select
import signal
import subprocess
import time
from pathlib import Path
from typing import Any

import psycopg2
from pgoutput import Printer
from psycopg2.extras import LogicalReplicationConnection

URLS = os.environ["DATABASE_URLS"].split()
PATIENCE = 120
printer = Printer()


def sql(*arguments: str) -> str:
    command = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", URLS[0], *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def until(query: str) -> None:
    deadline = time.monotonic() + PATIENCE
    while sql("-c", query) != "t":
        assert time.monotonic() < deadline, query
        time.sleep(0.2)


def start(cursor: Any) -> None:
    options = {"proto_version": "1", "publication_names": "shop"}
    cursor.start_replication(slot_name="reader", decode=False, options=options)


def follow(cursor: Any, last: str) -> None:
    """Prints transactions up to the one that has a line with this text, and confirms them."""
    has_last = False
    while True:
        message = cursor.read_message()
        if message is None:
            assert select.select([cursor], [], [], PATIENCE)[0], "the stream is silent"
        elif line := printer.read(io.BytesIO(message.payload)):
            print(line)
            has_last |= last in line
            if has_last and line == "commit":
                break
    cursor.send_feedback(flush_lsn=message.data_start, force=True)
    until(f"SELECT confirmed_flush_lsn >= '0/0'::pg_lsn + {printer.end} FROM pg_replication_slots")


shared = Path(__file__).parent.parent
sql("-f", str(shared / "published.sql"), "-c", "INSERT INTO customer VALUES (7, 'before')")
first = psycopg2.connect(URLS[2], connection_factory=LogicalReplicationConnection)
stream = first.cursor()
stream.execute("IDENTIFY_SYSTEM")
print([column.name for column in stream.description], stream.fetchone()[3])
stream.create_replication_slot("reader", output_plugin="pgoutput")
name, _, snapshot, plugin = stream.fetchone()
sql("-c", "INSERT INTO customer VALUES (8, 'after')")
copy = f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{snapshot}'; SELECT name FROM customer; COMMIT"
print(name, plugin, sql("-c", copy))

start(stream)
sql("-f", str(shared / "writes.sql"))
follow(stream, "T 0")

second = psycopg2.connect(URLS[1], connection_factory=LogicalReplicationConnection)
try:
    start(second.cursor())
except psycopg2.Error as error:
    print("a second reader:", error.pgcode)

# This transaction is sent, and is never confirmed.
sql("-c", "INSERT INTO log VALUES (3, 'unconfirmed')")
if os.environ["VICTIM"]:
    os.kill(int(os.environ["VICTIM"]), signal.SIGKILL)
first.close()
sql("-c", "INSERT INTO log VALUES (4, 'meanwhile')")
stream = second.cursor()
for _ in range(PATIENCE * 5):
    # The slot is in use until the server has noticed that its reader is gone.
    with contextlib.suppress(psycopg2.errors.ObjectInUse):
        start(stream)
        break
    time.sleep(0.2)
follow(stream, "meanwhile")
second.close()

until("SELECT NOT active FROM pg_replication_slots")
psycopg2.connect(URLS[0], connection_factory=LogicalReplicationConnection).cursor().drop_replication_slot("reader")
print(sql("-c", "SELECT count(*) FROM pg_replication_slots"))
