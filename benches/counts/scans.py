"""The tables and the analytic statements whose instructions `main.py` counts for each row of `line`."""

import datetime
import random
from collections.abc import Iterable, Iterator

from nodes import Node

LINES = 120_000
HEADS = LINES // 4

SCHEMA = """
    CREATE TABLE head (id int PRIMARY KEY, buyer int NOT NULL, state char(1) NOT NULL, total numeric(15, 2) NOT NULL, day date NOT NULL,
        note text NOT NULL);
    CREATE TABLE line (head int, n int, part int NOT NULL, maker int NOT NULL, amount numeric(15, 2) NOT NULL, price numeric(15, 2) NOT NULL,
        rebate numeric(15, 2) NOT NULL, weight float8 NOT NULL, flag char(1) NOT NULL, state char(1) NOT NULL, sent date NOT NULL,
        at timestamptz NOT NULL, way text NOT NULL, token uuid NOT NULL, note text NOT NULL, PRIMARY KEY (head, n))"""
FILTERED_SUM = """SELECT sum(price * rebate) FROM line
    WHERE sent >= '2022-01-01' AND sent < '2023-01-01' AND rebate BETWEEN 0.05 AND 0.07 AND amount < 24"""
STATEMENTS = {
    "filtered_sum": FILTERED_SUM,
    "few_groups": "SELECT flag, state, sum(amount), sum(price * (1 - rebate)), avg(price), count(*) FROM line GROUP BY 1, 2 ORDER BY 1, 2",
    "many_groups": "SELECT count(*), sum(s) FROM (SELECT head, sum(amount) s FROM line GROUP BY head) g WHERE s > 150",
    "hash_join": "SELECT h.state, count(*), sum(l.price) FROM line l JOIN head h ON h.id = l.head GROUP BY 1 ORDER BY 1",
    "after_own_write": f"BEGIN; UPDATE line SET maker = maker WHERE head = {HEADS} AND n = 1; {FILTERED_SUM}; ROLLBACK",
}
SCATTERED_UPDATE = "UPDATE line SET maker = maker + 1 WHERE part % 10 = 0"
WORDS = ["slow", "quick", "final", "bold", "even", "regular", "silent", "ironic", "pending", "express", "careful", "plain"]


def copy_text(rows: Iterable[tuple[object, ...]]) -> Iterator[bytes]:
    yield "".join("\t".join(map(str, row)) + "\n" for row in rows).encode()


def load(node: Node) -> None:
    """Creates and fills the tables. The same rows come out every time."""
    rng = random.Random(1)

    def day() -> datetime.date:
        return datetime.date(2019, 1, 1) + datetime.timedelta(rng.randrange(2500))

    def note() -> str:
        return " ".join(rng.choices(WORDS, k=4))

    def money() -> str:
        return f"{rng.randrange(10**7) / 100:.2f}"

    def line(at: int) -> tuple[object, ...]:
        keys = at // 4 + 1, at % 4 + 1, rng.randrange(LINES // 30), rng.randrange(200)
        numbers = rng.randrange(1, 51), money(), f"0.{rng.randrange(11):02}", rng.randrange(400) / 4
        states = rng.choice("ANR"), rng.choice("FO"), day(), f"{day()} 12:{rng.randrange(60):02}:00+00"
        way = rng.choice(["air", "rail", "ship", "truck", "mail"])
        token = f"{rng.randrange(5000) * 0x9E3779B97F4A7C15F39CC0605CEDC835 % 2**128:032x}"
        return *keys, *numbers, *states, way, token, note()

    node.sql(SCHEMA)
    node.copy("head", copy_text((at + 1, rng.randrange(LINES // 40), rng.choice("FOP"), money(), day(), note()) for at in range(HEADS)))
    node.copy("line", copy_text(map(line, range(LINES))))
    node.sql("CREATE INDEX ON line (part)", "ANALYZE")
