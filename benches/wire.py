"""As much of PostgreSQL's protocol as the scripts need. Rows are parsed apart from the exchange, after the clock has stopped."""

import socket
import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Self

Row = tuple[str | None, ...]

PROTOCOL_VERSION = 3 << 16
READY_FOR_QUERY = b"Z\0\0\0\5"


class SqlError(Exception):
    """An error that a server has sent."""

    def __init__(self, sqlstate: str, message: str) -> None:
        super().__init__(f"{sqlstate} {message}")
        self.sqlstate = sqlstate


def message(kind: bytes, body: bytes = b"") -> bytes:
    return kind + struct.pack("!I", len(body) + 4) + body


def request(sql: str, parameter: str | None = None) -> bytes:
    """A simple query, or with a value for $1 the messages of the extended protocol."""
    if parameter is None:
        return message(b"Q", sql.encode() + b"\0")
    value = parameter.encode()
    bind = b"\0\0" + struct.pack("!HHI", 0, 1, len(value)) + value + b"\0\0"
    return message(b"P", b"\0" + sql.encode() + b"\0\0\0") + message(b"B", bind) + message(b"E", bytes(5)) + message(b"S")


def rows(answer: bytes) -> list[Row]:
    """The rows in an answer; raises its error."""
    found, at = [], 0
    while at < len(answer):
        kind, end = answer[at : at + 1], at + 1 + int.from_bytes(answer[at + 1 : at + 5], "big")
        if kind == b"E":
            fields = {field[:1]: field[1:].decode() for field in answer[at + 5 : end].split(b"\0")}
            raise SqlError(fields[b"C"], fields[b"M"])
        if kind == b"D":
            row, place = [], at + 7
            while place < end:
                size = int.from_bytes(answer[place : place + 4], "big", signed=True)
                row.append(None if size < 0 else answer[place + 4 : place + 4 + size].decode())
                place += 4 + max(size, 0)
            found.append(tuple(row))
        at = end
    return found


def chunks(path: Path) -> Iterator[bytes]:
    with path.open("rb") as file:
        while chunk := file.read(1 << 18):
            yield chunk


class Connection:
    """A session on 127.0.0.1 that needs no password."""

    def __init__(self, port: int, user: str, database: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        options = f"user\0{user}\0database\0{database}\0\0".encode()
        rows(self.exchange(message(b"", struct.pack("!I", PROTOCOL_VERSION) + options)))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(OSError):
            self.socket.sendall(message(b"X"))
        self.socket.close()

    def exchange(self, messages: bytes) -> bytes:
        """Sends messages, and returns all that comes back until the server is ready again."""
        self.socket.sendall(messages)
        answer = bytearray()
        while answer[-6:-1] != READY_FOR_QUERY:
            chunk = self.socket.recv(1 << 20)
            if not chunk:
                rows(bytes(answer))
                raise SqlError("08006", "the server has closed the connection")
            answer += chunk
        return bytes(answer)

    def query(self, sql: str) -> list[Row]:
        return rows(self.exchange(request(sql)))

    def copy(self, table: str, text: Path | Iterable[bytes]) -> None:
        self.socket.sendall(request(f"copy {table} from stdin"))
        for chunk in chunks(text) if isinstance(text, Path) else text:
            self.socket.sendall(message(b"d", chunk))
        rows(self.exchange(message(b"c")))
