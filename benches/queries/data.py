"""The rows of the suites, as files for COPY. The same rows come out every time."""

import bisect
import datetime
import itertools
import random
import string
import subprocess
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

Tables = Iterator[tuple[str, Iterable[tuple[object, ...]]]]

SORTED_ROWS = 10_000_000


def upto(count: int) -> range:
    return range(1, count + 1)


def money(cents: int) -> str:
    return f"{cents // 100}.{cents % 100:02}"


def web_tables() -> Tables:
    """A shop with 1.1 million rows. Few users and products have most of them; 97 % of the orders are done."""
    rng = random.Random(1)

    def skewed(count: int, power: float) -> Callable[[], int]:
        sums = list(itertools.accumulate(1 / rank**power for rank in upto(count)))
        return lambda: 1 + bisect.bisect(sums, rng.random() * sums[-1])

    def one_of(**weights: float) -> Callable[[], str]:
        names, sums = list(weights), list(itertools.accumulate(weights.values()))
        return lambda: names[bisect.bisect(sums, rng.random() * sums[-1])]

    def when(place: int, count: int) -> str:
        seconds = place * 731 * 86400 // count - rng.randrange(200)
        return f"{datetime.datetime(2024, 1, 1) + datetime.timedelta(seconds=seconds)}+00"

    user, product, country, plan = skewed(50_000, 0.8), skewed(10_000, 0.9), skewed(50, 1.2), skewed(5, 2)
    tag, warehouse, category = skewed(1000, 0.9), skewed(20, 2.2), skewed(200, 0.7)
    status = one_of(done=97, cancelled=2, shipped=0.8, pending=0.2)
    kind = one_of(view=80, click=14, cart=4, login=1.5, buy=0.45, refund=0.05)
    device, ref = one_of(phone=6, desktop=3, tablet=1), one_of(search=5, direct=4, mail=1)
    lang, theme = one_of(en=7, de=2, fr=1), one_of(light=3, dark=1)
    prices = [rng.randrange(100, 50_000) for _ in range(10_001)]
    yield "countries", ((n, f"C{n:02}", f"region {n % 5}") for n in upto(50))
    yield "plans", ((n, f"plan {n}") for n in upto(5))
    yield "departments", ((n, f"department {n}") for n in upto(10))
    yield "categories", ((n, 1 + n % 10, f"category {n}") for n in upto(200))
    yield "brands", ((n, country(), f"brand {n}") for n in upto(500))
    yield "warehouses", ((n, country(), f"warehouse {n}") for n in upto(20))
    yield "carriers", ((n, f"carrier {n}") for n in upto(8))
    yield "tags", ((n, f"tag {n}") for n in upto(1000))
    yield (
        "users",
        (
            (
                n,
                f"user{n}@example.com",
                f"Name {rng.randrange(10**8)}",
                f"+1555{n:06}" if n % 3 else None,
                country(),
                plan(),
                when(n, 50_000),
                f'{{"age": {rng.randrange(18, 80)}, "lang": "{lang()}", "theme": "{theme()}"}}',
            )
            for n in upto(50_000)
        ),
    )
    yield (
        "products",
        ((n, f"SKU-{n:06}", f"Product {rng.randrange(10**8)}", category(), 1 + rng.randrange(500), money(prices[n])) for n in upto(10_000)),
    )
    yield "product_tags", ((n, t) for n in upto(10_000) for t in sorted({tag() for _ in range(3)}))
    yield (
        "orders",
        (
            (
                n,
                user(),
                status(),
                warehouse(),
                1 + rng.randrange(8),
                f"SAVE{rng.randrange(500)}" if rng.random() < 0.05 else None,
                money(rng.randrange(100, 100_000)),
                when(n, 200_000),
            )
            for n in upto(200_000)
        ),
    )
    lines = ((order, product()) for order in upto(200_000) for _ in range(rng.choice([1, 1, 2, 2, 3, 3, 4])))
    yield "items", ((n, order, p, rng.choice([1, 1, 1, 1, 2, 2, 3, 5]), money(prices[p])) for n, (order, p) in enumerate(lines, 1))
    yield (
        "events",
        (
            (
                n,
                user(),
                kind(),
                when(n, 250_000),
                f'{{"ms": {rng.randrange(2000)}, "ref": "{ref()}", "path": "/p/{product()}", "device": "{device()}"}}',
            )
            for n in upto(250_000)
        ),
    )


def sort_tables() -> Tables:
    yield "big", ((n, n * 2_654_435_761 % 4_294_967_291, f"name of row {n}") for n in upto(SORTED_ROWS))


def search_tables() -> Tables:
    """A million notes, each with six of 50,000 words by Zipf's law, an object of two members and a name of eight letters."""
    rng = random.Random(1)
    words, sums = [f"w{rank}" for rank in upto(50_000)], list(itertools.accumulate(1 / rank for rank in upto(50_000)))

    def note(n: int) -> tuple[object, ...]:
        vector = " ".join(f"{word}:{place}" for place, word in enumerate(rng.choices(words, cum_weights=sums, k=6), 1))
        state = rng.choice(["open", "done"])
        facts = f'{{"owner": {rng.randrange(10_000)}, "state": "{state}"}}'
        return n, vector, facts, "".join(rng.choices(string.ascii_lowercase, k=8))

    yield "note", map(note, upto(1_000_000))


def write_tables(tables: Tables, folder: Path) -> None:
    for table, rows in tables:
        with (folder / f"{table}.tsv").open("w") as file:
            file.writelines("\t".join(r"\N" if value is None else str(value) for value in row) + "\n" for row in rows)


def write_tpch(scale: str, folder: Path) -> None:
    subprocess.run(["tpchgen-cli", "-s", scale, "--output-dir", folder], check=True)
    for path in folder.glob("*.tbl"):
        with path.open("rb") as lines, path.with_suffix(".tsv").open("wb") as file:
            file.writelines(line[:-2].replace(b"|", b"\t") + b"\n" for line in lines)
        path.unlink()


def generate(suite: str, scale: str, folder: Path) -> None:
    """Writes TABLE.tsv for each table of a suite, unless an earlier run has."""
    done = folder / "done"
    if done.exists():
        return
    folder.mkdir(parents=True, exist_ok=True)
    if suite == "tpch":
        write_tpch(scale, folder)
    else:
        write_tables({"web": web_tables, "sort": sort_tables, "search": search_tables}[suite](), folder)
    done.touch()
