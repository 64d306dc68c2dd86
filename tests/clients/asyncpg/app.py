"""Prints what asyncpg gets for values of all kinds of types, in cursors, transactions and COPY."""

import asyncio
import datetime as dt
import io
import ipaddress
import uuid
from decimal import Decimal

import asyncpg  # type: ignore[import-not-found, import-untyped]

SCHEMA = """
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TYPE visit AS (day date, mood mood, tags text[], guests positive);
CREATE TABLE person (id int PRIMARY KEY, name text NOT NULL, mood mood, visits visit[], address inet, age positive);
"""
DAY = dt.date(2024, 2, 29)
VALUES: list[tuple[str, object]] = [
    ("int8", -(2**63)),
    ("numeric", Decimal("-12345678901234567890.125")),
    ("timestamptz", dt.datetime(2024, 3, 1, 12, 30, tzinfo=dt.UTC)),
    ("timetz", dt.time(1, 2, 3, 4, tzinfo=dt.timezone(dt.timedelta(hours=5, minutes=30)))),
    ("interval", dt.timedelta(days=3, seconds=5)),
    ("uuid", uuid.UUID(int=7)),
    ("jsonb", '{"b": [1, 2], "a": null}'),
    ("bytea", b"\0\xff"),
    ("inet", ipaddress.ip_interface("2001:db8::1/64")),
    ("cidr", ipaddress.ip_network("10.1.0.0/16")),
    ("varbit", asyncpg.BitString("101100111")),
    ("int4[]", [[1, None], [3, 4]]),
    ("text[]", ["a b", None, '"']),
    ("mood", "ok"),
    ("mood[]", ["happy", "sad"]),
    ("positive", 5),
    ("positive[]", [1, 2]),
    ("visit", (DAY, "sad", ["x"], 2)),
    ("visit[]", [(DAY, None, [], None), None]),
    ("person", (1, "Ann", "ok", [], None, 30)),
]


async def values(db: asyncpg.Connection) -> None:
    for name, value in VALUES:
        print(name, await db.fetchrow(f"SELECT $1::{name} AS value, $1::{name}::text AS text", value))
    print(await db.fetchval("SELECT ROW(1, 'a'::text, 'ok'::mood::text, 1.5)"))
    for name, value in [("mood", "angry"), ("positive", 0), ("visit", (DAY, "ok", [], -1))]:
        try:
            await db.fetchval(f"SELECT $1::{name}", value)
        except asyncpg.PostgresError as error:
            print(error.sqlstate, error.message)


async def rows(db: asyncpg.Connection) -> None:
    visit = (DAY, "ok", ["first"], 1)
    people = [(n, f"p{n}", ["sad", "ok", "happy"][n % 3], [visit] * (n % 2), f"10.0.0.{n}", n) for n in range(1, 200)]
    print(await db.copy_records_to_table("person", records=people))
    await db.executemany("UPDATE person SET mood = $2 WHERE id = $1", [(1, "happy"), (2, "sad")])
    count = await db.prepare("SELECT mood, count(*) FROM person WHERE mood >= $1 GROUP BY mood ORDER BY mood")
    print(count.get_parameters()[0].name, await count.fetch("ok"))
    await db.execute("ALTER TYPE mood ADD VALUE 'fine' AFTER 'ok'")
    print(await count.fetch("fine"))
    async with db.transaction():
        print([row async for row in db.cursor("SELECT p FROM person p WHERE id = ANY ($1) ORDER BY id", [1, 2], prefetch=1)])
    data = io.BytesIO()
    await db.copy_from_query("SELECT * FROM person WHERE id < 3 ORDER BY id", output=data, format="csv")
    print(data.getvalue().decode())


async def main() -> None:
    async with asyncpg.create_pool(min_size=1, max_size=1) as pool:
        await pool.execute(SCHEMA)
        for step in (values, rows):
            async with pool.acquire() as db:
                await step(db)


asyncio.run(main())
