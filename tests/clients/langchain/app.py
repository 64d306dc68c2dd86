"""Adds, replaces, searches, filters and deletes documents in PGVector, and in PGVectorStore over psycopg and asyncpg."""

import os
import random
import uuid
from typing import Any

from langchain_core.documents import Document
from langchain_core.embeddings import Embeddings
from langchain_postgres import Column, PGEngine, PGVector, PGVectorStore
from langchain_postgres.v2.indexes import DistanceStrategy as StoreDistance
from langchain_postgres.v2.indexes import HNSWIndex, HNSWQueryOptions, IVFFlatIndex, IVFFlatQueryOptions
from langchain_postgres.vectorstores import DistanceStrategy

SIZE = 48
DOCUMENTS = [
    Document(f"note {at}", id=str(uuid.UUID(int=at)), metadata={"page": at, "topic": ["cats", "dogs", "fish"][at % 3]}) for at in range(600)
]
FILTERS = [
    None,
    {"topic": "cats"},
    {"topic": {"$in": ["dogs", "fish"]}},
    {"page": {"$between": [10, 40]}},
    {"$and": [{"page": {"$gt": 300}}, {"topic": {"$like": "d%"}}]},
    {"$or": [{"page": {"$lte": 3}}, {"topic": {"$ne": "cats"}}]},
]


class Seeded(Embeddings):
    """Integers that follow from the text. Their sums are exact, and they are large enough for distances to differ."""

    def embed_query(self, text: str) -> list[float]:
        draw = random.Random(text)
        return [float(draw.randint(-200, 200)) for _ in range(SIZE)]

    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [self.embed_query(text) for text in texts]


def url(driver: str) -> str:
    return os.environ["DATABASE_URL"].replace("postgresql:", f"postgresql+{driver}:")


def use(store: Any) -> None:
    store.add_documents(DOCUMENTS)
    store.add_documents([Document("rewritten", id=DOCUMENTS[7].id, metadata={"page": 7, "topic": "owls"})])
    store.delete([document.id for document in DOCUMENTS[100:200]])
    print(store.get_by_ids([DOCUMENTS[7].id, DOCUMENTS[100].id]))
    for query in ["note 5", "note 150", "rewritten"]:
        for wanted in FILTERS:
            print(store.similarity_search_with_score(query, k=3, filter=wanted))
        print(store.max_marginal_relevance_search(query, k=3, fetch_k=10))
    print(store.as_retriever(search_kwargs={"k": 2}).invoke("note 9"))


for strategy in DistanceStrategy:
    store = PGVector(Seeded(), connection=url("psycopg"), embedding_length=SIZE, collection_name=strategy.name, distance_strategy=strategy)
    use(store)
    store.delete_collection()

for driver, distance in zip(["psycopg", "asyncpg", "asyncpg"], StoreDistance, strict=True):
    engine, table = PGEngine.from_connection_string(url(driver)), distance.name.lower()
    engine.init_vectorstore_table(table, SIZE, metadata_columns=[Column("page", "integer"), Column("topic", "text")])
    use(PGVectorStore.create_sync(engine, Seeded(), table, metadata_columns=["page", "topic"], distance_strategy=distance))
    # With this effort the indexes of both servers find the nearest rows.
    for index, effort in [(HNSWIndex(), HNSWQueryOptions(ef_search=1000)), (IVFFlatIndex(lists=4), IVFFlatQueryOptions(probes=32768))]:
        index.distance_strategy = distance
        indexed = PGVectorStore.create_sync(engine, Seeded(), table, distance_strategy=distance, index_query_options=effort)
        indexed.apply_vector_index(index, "nearest", concurrently=isinstance(index, HNSWIndex))
        indexed.reindex("nearest")
        print(indexed.is_valid_index("nearest"), indexed.similarity_search_with_score("note 5", k=3))
        indexed.drop_vector_index("nearest")
    engine.drop_table(table)
