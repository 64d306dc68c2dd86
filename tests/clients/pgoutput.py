"""Prints messages of pgoutput without what differs between servers: OIDs, positions and times.

As a program, it reads the file that pg_recvlogical has written.
"""

import io
import sys
from pathlib import Path


class Printer:
    """Describes messages. PostgreSQL also describes partitions that no change names, so a table is shown with its changes."""

    def __init__(self) -> None:
        self.names: dict[int, str] = {}
        self.columns: dict[int, str] = {}
        self.input = io.BytesIO()
        self.final = 0
        self.end = 0

    def number(self, size: int) -> int:
        return int.from_bytes(self.input.read(size), "big", signed=True)

    def string(self) -> str:
        return b"".join(iter(lambda: self.input.read(1), b"\0")).decode()

    def letter(self) -> str:
        return self.input.read(1).decode()

    def value(self) -> str:
        kind = self.letter()
        return kind if kind in "nu" else kind + repr(self.input.read(self.number(4)))[1:]

    def row(self) -> str:
        return " ".join(self.value() for _ in range(self.number(2)))

    def column(self) -> str:
        is_key, name, oid, modifier = self.number(1), self.string(), self.number(4), self.number(4)
        return f"{'*' * is_key}{name}:{self.names.get(oid, oid)}:{modifier}"

    def define(self, kind: str) -> None:
        oid = self.number(4)
        self.names[oid] = f"{self.string()}.{self.string()}"
        if kind == "R":
            self.columns[oid] = " ".join([self.letter(), *(self.column() for _ in range(self.number(2)))])

    def change(self, kind: str) -> str:
        oid = self.number(4)
        line = f"{kind} {self.names[oid]} [{self.columns[oid]}]"
        while True:
            which = self.letter()
            line += f" {which}({self.row()})"
            if which == "N" or kind == "D":
                return line

    def read(self, source: io.BytesIO) -> str | None:
        """The line for the next message."""
        self.input = source
        kind = self.letter()
        if kind == "B":
            self.final, _time, _xid = self.number(8), self.number(8), self.number(4)
            assert self.final >= self.end, "a transaction is repeated or out of order"
            return "begin"
        if kind == "C":
            _flags, final, self.end, _time = self.number(1), self.number(8), self.number(8), self.number(8)
            assert final == self.final < self.end
            return "commit"
        if kind == "T":
            count, options = self.number(4), self.number(1)
            return f"T {options} " + " ".join(self.names[self.number(4)] for _ in range(count))
        if kind in "IUD":
            return self.change(kind)
        assert kind in "RY", kind
        self.define(kind)
        return None


if __name__ == "__main__":
    content = Path(sys.argv[1]).read_bytes()
    printer, file = Printer(), io.BytesIO(content)
    while file.tell() < len(content):
        if shown := printer.read(file):
            print(shown)
        assert file.read(1) == b"\n"
