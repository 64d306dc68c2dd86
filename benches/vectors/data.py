"""The rows and the queries, and the true distances between them."""

import struct
from pathlib import Path

import numpy as np

# The queries are drawn from these glosses, which no table holds.
HELD_OUT = 1000
COMPONENTS = {"vector": ">f4", "halfvec": ">f2"}


def split(file: Path) -> tuple[np.ndarray, np.ndarray]:
    """The rows in a fixed random order, and the queries."""
    vectors = np.load(file)
    vectors = vectors[np.random.RandomState(0).permutation(len(vectors))]
    return vectors[HELD_OUT:], vectors[:HELD_OUT]


def binary(vector: np.ndarray, kind: str) -> bytes:
    """A value of the type `kind` in the binary form of the protocol."""
    return struct.pack("!HH", len(vector), 0) + vector.astype(COMPONENTS[kind]).tobytes()


def distances(rows: np.ndarray, queries: np.ndarray, kind: str, operator: str) -> np.ndarray:
    """For each query its distances to all rows, in double precision, of the components as the type `kind` rounds them."""
    rows, queries = (each.astype(COMPONENTS[kind]).astype(np.float64) for each in (rows, queries))
    products = queries @ rows.T
    if operator == "<#>":
        return -products
    of_rows, of_queries = (rows * rows).sum(axis=1), (queries * queries).sum(axis=1, keepdims=True)
    if operator == "<=>":
        return 1 - products / np.sqrt(of_rows * of_queries)
    return np.sqrt(np.maximum(of_rows + of_queries - 2 * products, 0))
