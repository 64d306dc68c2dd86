"""Prints what pgcli offers at some places of a statement, after it has read the catalog as it does when it starts."""

import os

from pgcli.completion_refresher import CompletionRefresher
from pgcli.pgcompleter import PGCompleter
from pgcli.pgexecute import PGExecute
from pgspecial.main import PGSpecial
from prompt_toolkit.document import Document

SCHEMA = """
CREATE SCHEMA shop;
CREATE TYPE shop.mood AS ENUM ('sad', 'glad');
CREATE TABLE customer (id serial PRIMARY KEY, name text NOT NULL DEFAULT 'none', mood shop.mood);
CREATE TABLE shop.invoice (id bigint PRIMARY KEY, customer_id int REFERENCES customer, total numeric(9, 2));
CREATE VIEW shop.large AS SELECT id, total FROM shop.invoice WHERE total > 100
"""
# The cursor stands at the bar. Built-in names are left out where the two servers have different ones.
PLACES = [
    ("SELECT * FROM shop.|", ""),
    ("SELECT * FROM cus|", "cus"),
    ("SELECT c.| FROM customer c", ""),
    ("SELECT l.| FROM shop.large l", ""),
    ("SELECT * FROM customer c JOIN |", "shop"),
    ("SELECT * FROM customer c JOIN shop.invoice i ON |", "i."),
    ("INSERT INTO shop.invoice (|", ""),
    ("SELECT 'sad'::shop.|", ""),
    ("SELECT pg_catalog.split_p|", "split_part"),
    ("\\c post|", "postgres"),
]
COMMANDS = ["\\dn shop", "\\dt shop.*", "\\dv shop.*", "\\di shop.*", "\\ds", "\\dT shop.*", "\\df", "\\d customer"]


def main() -> None:
    env = os.environ
    executor = PGExecute(env["PGDATABASE"], env["PGUSER"], "", env["PGHOST"], env["PGPORT"])
    executor.conn.execute(SCHEMA)
    special = PGSpecial()
    completer = PGCompleter(smart_completion=True, pgspecial=special)
    for refresh in CompletionRefresher.refreshers.values():
        refresh(completer, executor)
    for text, prefix in PLACES:
        offered = completer.get_completions(Document(text.replace("|", ""), text.index("|")), None)
        print(text, sorted({(it.text, it.display_meta_text) for it in offered if it.text.startswith(prefix)}))
    for command in COMMANDS:
        for _, rows, headers, *_ in executor.run(command, special):
            print(command, headers, list(rows or []))


main()
