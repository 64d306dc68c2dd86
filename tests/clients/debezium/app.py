"""Runs Debezium until an event has the text of the first argument, and writes the events to descriptor 3.

A second argument is a script of SQL, which runs after the snapshot. With ROUTE_OUTBOX set, the events are those of
Debezium's outbox router.
"""

import json
import os
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any

from pydbzengine import BasePythonChangeHandler, DebeziumJsonEngine

PATIENCE = 180
PROPERTIES = {
    "name": "shop",
    "topic.prefix": "shop",
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "database.hostname": os.environ["PGHOST"],
    "database.port": os.environ["PGPORT"],
    "database.user": os.environ["PGUSER"],
    "database.dbname": os.environ["PGDATABASE"],
    "plugin.name": "pgoutput",
    "publish.via.partition.root": "true",
    "skipped.operations": "none",
    "offset.storage": "org.apache.kafka.connect.storage.FileOffsetBackingStore",
    "offset.storage.file.filename": "offsets",
    "offset.flush.interval.ms": "0",
}
ROUTER = {
    "table.include.list": "public.outbox",
    "transforms": "outbox",
    "transforms.outbox.type": "io.debezium.transforms.outbox.EventRouter",
}
ROUTES = "ROUTE_OUTBOX" in os.environ


class Handler(BasePythonChangeHandler):
    def __init__(self) -> None:
        self.output = os.fdopen(3, "w", buffering=1)
        self.schemas: set[str] = set()
        self.has_copied = threading.Event()
        self.has_last = threading.Event()
        self.position = 0

    def handleJsonBatch(self, records: list[Any]) -> None:
        for record in records:
            key = record.key() and json.loads(str(record.key()))["payload"]
            event = {"topic": str(record.destination()), "key": key}
            if ROUTES:
                event["payload"] = json.loads(str(record.value()))["payload"]
            elif record.value():
                value = json.loads(str(record.value()))
                columns = json.dumps(value["schema"]["fields"][0])
                if columns not in self.schemas:
                    self.schemas.add(columns)
                    print(columns, file=self.output)
                event |= {part: value["payload"][part] for part in ("op", "before", "after")}
                self.position = value["payload"]["source"]["lsn"]
                if value["payload"]["source"]["snapshot"] == "last":
                    self.has_copied.set()
            line = json.dumps(event)
            print(line, file=self.output)
            if sys.argv[1] in line:
                self.has_last.set()


handler = Handler()
engine = DebeziumJsonEngine(PROPERTIES | ROUTER if ROUTES else PROPERTIES, handler, jvm_opts=["-XX:TieredStopAtLevel=1"])
runner = threading.Thread(target=engine.run, daemon=True)
runner.start()
try:
    for script in sys.argv[2:]:
        assert handler.has_copied.wait(PATIENCE), "the snapshot does not end"
        subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", script], check=True)
    assert handler.has_last.wait(PATIENCE), "the last event does not come"
    # Closing the engine interrupts the storing of its offset.
    deadline, offsets = time.monotonic() + PATIENCE, Path("offsets")
    stored = f'"lsn":{handler.position},'.encode()
    while not ROUTES and not (offsets.exists() and stored in offsets.read_bytes()):
        assert time.monotonic() < deadline, "the offset is not stored"
        time.sleep(0.1)
    time.sleep(0.5)
finally:
    engine.close()
    runner.join(PATIENCE)
