"""Compares the answers of pgvector and Quorate: to the statements of cases.sql, and for seeded random vectors.

Types, texts, SQLSTATEs and messages must be equal, with two exceptions.

* Quorate stores -0 as 0, so that is how an element of pgvector's answers is read.
* A distance is a sum of n terms in 32 bits. pgvector leaves their order to its compiler, and fuses products with additions where the
  processor can; Quorate has one order everywhere. Either sum is within (n + 2) * 2^-24 times the sum of the terms' magnitudes of the true
  one, so twice that is allowed. Vectors of small integers have exact sums, and their distances must be equal to the last bit.
"""

import math
import random
import re
import struct
import sys
from pathlib import Path
from typing import Any

import psycopg

TYPES = ["vector", "halfvec"]
SIZES = [1, 2, 3, 7, 15, 16, 17, 31, 33, 100, 384, 1536]
ROUNDS = 20
DISTANCES = "a <-> b, a <#> b, a <=> b, a <+> b"
EXACT = "a, a + b, a - b, a || b, a < b, a::halfvec, a::vector, @_send(a), binary_quantize(a), l2_normalize(a), subvector(a, 1, 5)"
NEGATIVE_ZERO = re.compile(r"(?<=[\[,])-0(?=[\],])")

servers = [psycopg.connect(url, autocommit=True) for url in sys.argv[1:]]


def answer(server: Any, sql: str) -> Any:
    try:
        result = server.execute(sql).pgresult
    except psycopg.Error as error:
        return error.sqlstate, error.diag.message_primary, error.diag.message_detail
    columns = range(result.nfields)
    types = [server.execute("SELECT %s::oid::regtype::text", [result.ftype(at)]).fetchone()[0] for at in columns]
    rows = [[result.get_value(row, at) for at in columns] for row in range(result.ntuples)]
    return [types, *([value and NEGATIVE_ZERO.sub("0", value.decode()) for value in row] for row in rows)]


def differs(sql: str) -> bool:
    theirs, ours = (answer(server, sql) for server in servers)
    if theirs != ours:
        print(f"{sql:.300}\n  pgvector: {theirs!s:.2000}\n  Quorate:  {ours!s:.2000}")
    return bool(theirs != ours)


def pair(kind: str, one: list[float], other: list[float]) -> str:
    return f"(SELECT '{one}'::{kind} AS a, '{other}'::{kind} AS b) AS pair"


def rounded(kind: str, number: float) -> float:
    form = "f" if kind == "vector" else "e"
    return float(struct.unpack(form, struct.pack(form, number))[0])


def share_of_bound(kind: str, one: list[float], other: list[float]) -> float:
    """The greatest difference between the distances of the two servers, as a share of the one that is allowed."""
    theirs, ours = (server.execute(f"SELECT {DISTANCES} FROM {pair(kind, one, other)}").fetchall()[0] for server in servers)
    products = sum(abs(a * b) for a, b in zip(one, other, strict=True))
    # A cosine is at most 1, and has the errors of three sums, two of them under a root.
    magnitudes = [math.dist(one, other), products, 2, theirs[3]]
    bounds = [2 * (len(one) + 2) * 2**-24 * magnitude for magnitude in magnitudes]
    return max(0 if a == b else abs(a - b) / bound for a, b, bound in zip(theirs, ours, bounds, strict=True))


def main() -> None:
    for server in servers:
        server.execute("CREATE EXTENSION IF NOT EXISTS vector")
    lines = [line for line in (Path(__file__).parent / "cases.sql").read_text().splitlines() if not line.startswith("--")]
    statements = list(dict.fromkeys(line.replace("@", kind) for line in lines for kind in TYPES))
    draw, shares = random.Random(1), []
    for kind, size in [(kind, size) for kind in TYPES for size in SIZES] * ROUNDS:
        scale = 10 ** draw.uniform(-2, 3)
        a, b = ([rounded(kind, draw.gauss(0, scale)) for _ in range(size)] for _ in "ab")
        i, j = ([float(draw.randint(-9, 9)) for _ in range(size)] for _ in "ij")
        norm = "vector_norm" if kind == "vector" else "l2_norm"
        statements += [
            f"SELECT {EXACT.replace('@', kind)} FROM {pair(kind, [x or 0.0 for x in a], b)}",
            f"SELECT a * b FROM {pair(kind, a, b)}",
            f"SELECT avg(v), sum(v) FROM {pair(kind, a, b)}, unnest(ARRAY[a, b, a]) v",
            f"SELECT {DISTANCES}, {norm}(a), binary_quantize(a) <%> binary_quantize(b) FROM {pair(kind, i, j)}",
        ]
        shares.append(share_of_bound(kind, a, b))
    # Singles of every magnitude, for their text.
    singles = [struct.unpack("f", draw.randbytes(4))[0] for _ in range(16000)]
    statements.append(f"SELECT unnest(string_to_array('{[x for x in singles if math.isfinite(x)]}'::vector::text, ','))")
    different = sum(differs(sql) for sql in statements)
    print(f"pgvector: {different} of {len(statements)} statements differ; {len(shares)} random distances use {max(shares):.0%} of the bound")
    sys.exit(different > 0 or max(shares) > 1)


main()
