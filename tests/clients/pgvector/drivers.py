"""The Python package pgvector with psycopg, SQLAlchemy and Django. Elements are small integers, so that all sums are exact."""

import os

import django
import numpy as np
import psycopg
import sqlalchemy as sa
from django.conf import settings
from django.db import connection, models
from pgvector import Bit, HalfVector, Vector
from pgvector import django as in_django
from pgvector import sqlalchemy as in_alchemy
from pgvector.psycopg import register_vector
from sqlalchemy.orm import DeclarativeBase, Session, mapped_column

URL = os.environ["DATABASE_URL"]
POINTS = np.random.default_rng(1).integers(-9, 10, (2000, 20)).astype(np.float32)
QUERY = POINTS[0] + 1


def with_django() -> None:
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}})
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


with_django()
with_psycopg()
with_sqlalchemy()
