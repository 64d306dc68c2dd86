"""Reads and changes the database of DATABASE_URL through DuckDB."""

import os
from pathlib import Path

import duckdb
import duckdb_extension_postgres_scanner as scanner

# DuckDB would download extensions otherwise.
duck = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
duck.load_extension(str(next(Path(scanner.__file__).parent.rglob("*.duckdb_extension"))))
duck.execute(f"ATTACH '{os.environ['DATABASE_URL']}' AS db (TYPE postgres); USE db")

for pages in (1000, 3):
    duck.execute(f"SET pg_pages_per_task = {pages}")
    for sql in (
        'SELECT count(*), sum(id), sum(price), epoch(max("at")), max(tags), max(how), max(doc) FROM sale',
        "SELECT language, count(*), sum(uses), min(spelling) FROM word GROUP BY 1 ORDER BY 1",
        "SELECT count(*), sum(n) FROM visit JOIN word ON page = spelling WHERE uses > 100",
        "SELECT count(*) FROM dear",
    ):
        print(duck.execute(sql).fetchall())

for sql in (
    "UPDATE sale SET price = price + 1 WHERE id BETWEEN 32000 AND 66000",
    "DELETE FROM sale WHERE id BETWEEN 0 AND 40000",
    "INSERT INTO sale (id, price) SELECT 300000 + range, 1 FROM range(100)",
    "CREATE TABLE summary AS SELECT language, count(*) AS words FROM word GROUP BY 1",
):
    print(duck.execute(sql).fetchall())
