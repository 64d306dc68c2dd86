"""Lets one session wait for another, finds both on the screens of pg_activity, and ends the blocking one from there."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pexpect
import psycopg
import pyte

ROWS, COLUMNS = 40, 220
PATIENCE = 60
HOLDS = "UPDATE seat SET guest = 'Ada'"
WAITS = "UPDATE seat SET guest = 'Bob'"


class Terminal:
    """pg_activity and its screen."""

    def __init__(self) -> None:
        env = os.environ
        arguments = ["-h", env["PGHOST"], "-p", env["PGPORT"], "-U", env["PGUSER"], "-d", env["PGDATABASE"]]
        arguments += ["--refresh", "0.5", "--db-size", "--tempfiles", "--walreceiver"]
        self.program = pexpect.spawn("pg_activity", arguments, env={**env, "TERM": "xterm"}, dimensions=(ROWS, COLUMNS))
        self.screen = pyte.Screen(COLUMNS, ROWS)
        self.stream = pyte.ByteStream(self.screen)

    def expect(self, what: str, *patterns: str) -> None:
        """Waits until the screen shows all patterns."""
        deadline = time.monotonic() + PATIENCE
        while not all(re.search(pattern, self.text()) for pattern in patterns):
            assert time.monotonic() < deadline, f"{what} is not on the screen:\n{self.text()}"
            try:
                self.stream.feed(self.program.read_nonblocking(1 << 16, timeout=1))
            except pexpect.TIMEOUT:
                pass
            except pexpect.EOF:
                raise AssertionError(f"pg_activity has ended:\n{self.text()}") from None
        print(what)

    def text(self) -> str:
        return "\n".join(self.screen.display)


def main() -> None:
    with ThreadPoolExecutor() as pool, psycopg.connect(autocommit=True) as waiter:
        waiter.execute("SET default_transaction_isolation = 'read committed'")
        waiter.execute("CREATE TABLE seat (id int PRIMARY KEY, guest text); INSERT INTO seat VALUES (1)")
        holder = psycopg.connect()
        try:
            holder.execute("SELECT FROM seat FOR UPDATE")
            holder.execute(HOLDS)
            waiting = pool.submit(waiter.execute, WAITS)
            terminal = Terminal()
            terminal.expect("header", r"PostgreSQL 15", r"Sessions: 3/", r"1 idle in txn", r"1 waiting", r"\d+ temp files")
            terminal.expect("running", "RUNNING QUERIES", f"idle in trans.*{HOLDS}", f"active.*{WAITS}")
            terminal.program.send("2")
            terminal.expect("waiting", "WAITING QUERIES", f"{waiter.info.backend_pid} .*{WAITS}")
            terminal.program.send("3")
            terminal.expect("blocking", "BLOCKING QUERIES", f"{holder.info.backend_pid} .*{HOLDS}")
            terminal.program.send("j")
            terminal.expect("selected", "(?i)terminate underlying session")
            terminal.program.send("K")
            terminal.expect("asked", f"terminate action on .*{holder.info.backend_pid}")
            terminal.program.send("y")
            print("the waiting session has updated", waiting.result(PATIENCE).rowcount)
        finally:
            holder.close()
    terminal.program.send("q")
    terminal.program.expect(pexpect.EOF)
    print("exit status", terminal.program.wait())


main()
