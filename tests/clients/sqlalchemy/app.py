"""Migrates a schema twice with Alembic's autogenerate, works with it through the ORM, and prints what is reflected."""

import argparse
import contextlib
import datetime as dt
import enum
import io
import os
import tempfile
from decimal import Decimal
from pathlib import Path
from typing import Any

import sqlalchemy as sa
from alembic import command
from alembic.config import Config
from sqlalchemy.dialects import postgresql as pg
from sqlalchemy.orm import (
    DeclarativeBase,
    Mapped,
    Session,
    mapped_column,
    relationship,
    selectinload,
)

ENV = """
from alembic import context
given = context.config.attributes
with given["engine"].begin() as connection:
    context.configure(connection=connection, target_metadata=given["metadata"], compare_server_default=True)
    context.run_migrations()
"""


class State(enum.Enum):
    draft = 1
    published = 2


class Base(DeclarativeBase):
    pass


class Author(Base):
    __tablename__ = "author"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str] = mapped_column(sa.String(40), unique=True, comment="As printed")
    address: Mapped[str | None] = mapped_column(pg.INET)
    posts: Mapped[list["Post"]] = relationship(order_by="Post.id", cascade="all, delete-orphan")


class Post(Base):
    __tablename__ = "post"
    __table_args__ = (sa.CheckConstraint("price >= 0", name="price_positive"),)
    id: Mapped[int] = mapped_column(sa.BigInteger, sa.Identity(), primary_key=True)
    author_id: Mapped[int] = mapped_column(sa.ForeignKey("author.id", ondelete="CASCADE"), index=True)
    state: Mapped[State] = mapped_column(server_default="draft")
    price: Mapped[Decimal] = mapped_column(sa.Numeric(8, 2), server_default="0")
    tags: Mapped[list[str]] = mapped_column(pg.ARRAY(sa.Text), server_default="{}")
    data: Mapped[dict[str, Any] | None] = mapped_column(pg.JSONB)
    at: Mapped[dt.datetime] = mapped_column(sa.DateTime(timezone=True), server_default=sa.func.now())


def migrate(config: Config, name: str) -> None:
    command.revision(config, name, autogenerate=True, rev_id=name)
    script = next(Path(config.get_main_option("script_location") or "").glob(f"versions/{name}*")).read_text()
    print(script[script.index("def upgrade") :])
    command.upgrade(config, "head")
    command.check(config)


def work(engine: sa.Engine) -> None:
    with Session(engine) as session, session.begin():
        posts = [Post(state=State.published, price=Decimal("1.50"), tags=["a"], data={"n": 1}), Post()]
        session.add_all([Author(name="Ann", address="10.0.0.1", posts=posts), Author(name="Bob")])
        try:
            with session.begin_nested():
                session.add(Author(name="Ann"))
        except sa.exc.IntegrityError as error:
            print(error.orig)
        upsert = pg.insert(Author).values(name="Bob", address="::1")
        session.execute(upsert.on_conflict_do_update(index_elements=["name"], set_={"address": upsert.excluded.address}))
        session.expire_all()
        for author in session.scalars(sa.select(Author).options(selectinload(Author.posts)).order_by(Author.name)):
            print(author.name, author.address, [(p.state, p.price, p.tags, p.data) for p in author.posts])
        found = sa.select(Post.state).where(Post.state > State.draft, Post.tags.contains(["a"]), Post.data["n"].as_integer() == 1)
        print(session.scalars(found.with_for_update()).all())


def reflect(engine: sa.Engine) -> None:
    inspector = sa.inspect(engine)
    assert isinstance(inspector, pg.base.PGInspector)
    print(inspector.get_enums(), inspector.get_domains(), inspector.get_view_names(), sep="\n")
    for table in sorted(inspector.get_table_names()):
        for ask in ("columns", "pk_constraint", "foreign_keys", "indexes", "unique_constraints", "check_constraints"):
            print(table, ask, getattr(inspector, f"get_{ask}")(table))


def main(folder: Path) -> None:
    engine = sa.create_engine(os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+psycopg:"))
    with contextlib.redirect_stdout(io.StringIO()):
        command.init(Config(folder / "alembic.ini"), str(folder / "migrations"))
    (folder / "migrations/env.py").write_text(ENV)
    config = Config(cmd_opts=argparse.Namespace(quiet=True), attributes={"engine": engine, "metadata": Base.metadata})
    config.set_main_option("script_location", str(folder / "migrations"))
    migrate(config, "first")
    work(engine)
    post = Base.metadata.tables["post"]
    post.append_column(sa.Column("title", sa.String(20), server_default="none", nullable=False))
    post.c.price.type = sa.Numeric(10, 3)
    sa.Index("post_title", sa.func.lower(post.c.title), postgresql_where=post.c.state == "published")
    migrate(config, "second")
    pg.DOMAIN("percent", sa.Integer, check="VALUE BETWEEN 0 AND 100", not_null=True, default="5").create(engine)
    reflect(engine)
    command.downgrade(config, "base")
    Base.metadata.create_all(engine)
    Base.metadata.drop_all(engine)
    reflect(engine)


with tempfile.TemporaryDirectory() as temporary:
    main(Path(temporary))
