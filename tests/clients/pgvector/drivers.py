"""The Python package pgvector with psycopg, SQLAlchemy and Django. Elements are small integers, so that all sums are exact."""

import os

import django
import numpy as np
import psycopg
import sqlalchemy as sa
from django.conf import settings
from django.contrib.postgres.indexes import OpClass
from django.db import connection, models
from django.db.models.functions import Cast
from pgvector import Bit, HalfVector, Vector
from pgvector import django as in_django
from pgvector import sqlalchemy as in_alchemy
from pgvector.psycopg import register_vector
from sqlalchemy.orm import DeclarativeBase, Session, mapped_column

URL = os.environ["DATABASE_URL"]
POINTS = np.random.default_rng(1).integers(-9, 10, (2000, 20)).astype(np.float32)
QUERY = POINTS[0] + 1
# With this effort the indexes of both servers find the nearest rows.
os.environ["PGOPTIONS"] = "-c hnsw.ef_search=1000 -c ivfflat.probes=32768"


def with_django() -> None:
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["django.contrib.postgres"])
    django.setup()

    class Item(models.Model):
        id = models.IntegerField(primary_key=True)
        v = in_django.VectorField(dimensions=20, null=True)
        h = in_django.HalfVectorField(dimensions=20, null=True)
        b = in_django.BitField(length=3, null=True)

        class Meta:
            app_label = "shop"

    with connection.schema_editor() as editor:
        in_django.VectorExtension().database_forwards("shop", editor, None, None)
        editor.create_model(Item)
    Item.objects.bulk_create([Item(id=at, v=point, h=point, b=f"{at % 8:03b}") for at, point in enumerate(POINTS)])
    for distance in [in_django.L2Distance, in_django.MaxInnerProduct, in_django.CosineDistance, in_django.L1Distance]:
        for column, query in [("v", QUERY), ("h", HalfVector(QUERY))]:
            nearest = Item.objects.annotate(d=distance(column, query)).order_by("d", "id")[:3]
            print([(item.id, item.d, item.v.tolist(), item.h.to_list()) for item in nearest])
    for distance in [in_django.HammingDistance, in_django.JaccardDistance]:
        print(list(Item.objects.annotate(d=distance("b", "101")).order_by("d", "id").values_list("id", "d")[:3]))
    print(Item.objects.alias(d=in_django.L2Distance("v", QUERY)).filter(d__lt=25).count())
    print(Item.objects.aggregate(models.Avg("v"), models.Sum("v"), models.Avg("h")))

    halved = Cast("v", in_django.HalfVectorField(dimensions=20))
    indexes = [
        in_django.HnswIndex(name="by_length", fields=["v"], m=16, ef_construction=64, opclasses=["vector_l2_ops"]),
        in_django.IvfflatIndex(name="by_product", fields=["h"], lists=10, opclasses=["halfvec_ip_ops"], condition=models.Q(id__gte=0)),
        in_django.HnswIndex(OpClass(halved, name="halfvec_cosine_ops"), name="by_angle"),
    ]
    with connection.schema_editor(atomic=False) as editor:
        for index in indexes:
            editor.add_index(Item, index, concurrently=True)
    Item.objects.filter(id__lt=50).delete()
    half = HalfVector(QUERY)
    for measure in [in_django.L2Distance("v", QUERY), in_django.MaxInnerProduct("h", half), in_django.CosineDistance(halved, half)]:
        print(list(Item.objects.filter(id__gte=0).annotate(d=measure).order_by("d").values_list("d", flat=True)[:5]))
    with connection.cursor() as cursor:
        found = connection.introspection.get_constraints(cursor, "shop_item")
    print([(index.name, found[index.name]["type"], found[index.name]["options"], found[index.name]["definition"]) for index in indexes])


def with_psycopg() -> None:
    with psycopg.connect(URL, autocommit=True) as db:
        register_vector(db)
        db.execute("CREATE TABLE points (id int PRIMARY KEY, v vector(20), h halfvec(20), b bit(20), many vector[])")
        with db.cursor().copy("COPY points (id, v, h, b) FROM STDIN (FORMAT binary)") as copy:
            copy.set_types(["int4", "vector", "halfvec", "bit"])
            for at, point in enumerate(POINTS):
                copy.write_row([at, point, HalfVector(point), Bit(point > 0)])
        db.execute("UPDATE points SET many = %s WHERE id = 0", [[Vector([1, 2]), Vector([0.1])]])
        for form in "tb":
            for column, query in [("v", QUERY), ("h", HalfVector(QUERY))]:
                for symbol in ["<->", "<#>", "<=>", "<+>"]:
                    sql = f"SELECT id, {column} {symbol} %{form} AS d, v, h, many FROM points ORDER BY d, id LIMIT 3"
                    print(db.execute(sql, [query], binary=form == "b").fetchall())
        print(db.execute("SELECT id FROM points ORDER BY b <~> %s, id LIMIT 3", [Bit(QUERY > 0)]).fetchall())
        with db.cursor().copy("COPY (SELECT v, h FROM points ORDER BY id LIMIT 2) TO STDOUT (FORMAT binary)") as copy:
            print(b"".join(copy).hex())
        for wrong in [[1, 2], [np.nan] * 20, [np.inf] * 20]:
            try:
                db.execute("INSERT INTO points VALUES (-1, %b)", [Vector(wrong)])
            except psycopg.DataError as error:
                print(error.sqlstate, error.diag.message_primary)


def with_sqlalchemy() -> None:
    class Base(DeclarativeBase):
        pass

    class Note(Base):
        __tablename__ = "notes"
        id = mapped_column(sa.Integer, primary_key=True)
        v = mapped_column(in_alchemy.VECTOR(20))
        h = mapped_column(in_alchemy.HALFVEC(20))

    engine = sa.create_engine(URL.replace("postgresql:", "postgresql+psycopg:"))
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add_all(Note(id=at, v=point, h=point) for at, point in enumerate(POINTS))
        session.commit()
        for column in [Note.v, Note.h]:
            for distance in [column.l2_distance, column.max_inner_product, column.cosine_distance, column.l1_distance]:
                nearest = sa.select(Note, distance(QUERY)).order_by(distance(QUERY), Note.id).limit(3)
                print([(note.id, note.v.tolist(), d) for note, d in session.execute(nearest)])
        print(session.execute(sa.select(in_alchemy.avg(Note.v), in_alchemy.sum(Note.v))).one())
        halved = sa.cast(Note.v, in_alchemy.HALFVEC(20)).l2_distance(QUERY)
        print(session.scalars(sa.select(Note.id).where(halved < 25).order_by(Note.id)).all())
    print([(column["name"], column["type"]) for column in sa.inspect(engine).get_columns("notes")])

    options = {"postgresql_using": "hnsw", "postgresql_with": {"m": 8, "ef_construction": 32}, "postgresql_ops": {"v": "vector_cosine_ops"}}
    sa.Index("notes_by_angle", Note.v, **options).create(engine)  # type: ignore[arg-type]
    with Session(engine) as session:
        print(session.scalars(sa.select(Note.v.cosine_distance(QUERY).label("d")).order_by("d").limit(5)).all())
    print(sa.inspect(engine).get_indexes("notes"))


with_django()
with_psycopg()
with_sqlalchemy()
