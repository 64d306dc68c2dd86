"""The ORM, the admin site and both kinds of test case."""

import datetime
from concurrent.futures import ThreadPoolExecutor

from django.contrib.auth.models import User
from django.core.cache import cache
from django.db import IntegrityError, connection, transaction
from django.db.models import Count, Exists, F, OuterRef, Subquery, Sum, Window
from django.db.models.functions import Rank, TruncMonth
from django.test import TestCase, TransactionTestCase

from .models import Author, Book


class Queries(TestCase):
    ann: Author

    @classmethod
    def setUpTestData(cls) -> None:
        cls.ann = Author.objects.create(name="Ann", slug="ann", address="10.0.0.1")
        Book.objects.bulk_create(
            Book(title=f"Volume {n}", author=cls.ann, position=n, price=n, details={"tags": ["a", n]}) for n in (1, 2, 3)
        )

    def test_lookups(self) -> None:
        self.assertEqual(Book.objects.filter(author__name__startswith="A", title__icontains="LUME").count(), 3)
        self.assertEqual(Book.objects.get(details__contains={"tags": [2]}).doubled, 4)
        self.assertEqual(Book.objects.get(details__tags__1=3, title__regex=r"\d$").position, 3)
        self.assertEqual(Author.objects.get(address="10.0.0.1"), self.ann)
        self.assertEqual([book.position for book in Book.objects.order_by("position").iterator(2)], [1, 2, 3])

    def test_aggregates(self) -> None:
        books = Book.objects.filter(author=OuterRef("pk"))
        last = Subquery(books.order_by("-position").values("title")[:1])
        found = Author.objects.annotate(total=Sum("book__price"), last=last).get(Exists(books))
        self.assertEqual((found.total, found.last), (6, "Volume 3"))
        months = Book.objects.values(month=TruncMonth("published")).annotate(books=Count("*"))
        self.assertEqual([month["books"] for month in months], [3])
        self.assertEqual(Book.objects.annotate(rank=Window(Rank(), order_by="-price")).get(rank=1).position, 3)

    def test_writes(self) -> None:
        books = list(Book.objects.order_by("position"))
        for book in books:
            book.position, book.loan = 4 - book.position, datetime.timedelta(days=book.position)
            book.save()
        Book.objects.bulk_update(books, ["price"])
        again = [Author(name="Anne", slug="ann")]
        Author.objects.bulk_create(again, update_conflicts=True, unique_fields=["slug"], update_fields=["name"])
        self.assertEqual(Author.objects.update_or_create(name="Anne", defaults={"active": False}), (self.ann, False))
        self.assertEqual(Book.objects.order_by(F("loan").desc(nulls_last=True))[0].position, 1)
        self.assertEqual(self.ann.delete()[0], 4)

    def test_constraints(self) -> None:
        with self.assertRaises(IntegrityError), transaction.atomic():
            Author.objects.create(name="ANN", slug="other")
        Author.objects.create(name="ANN", slug="other", active=False)
        with self.assertRaises(IntegrityError), transaction.atomic():
            Book.objects.create(author_id=0, position=1)
            connection.check_constraints()

    def test_cache(self) -> None:
        cache.set("key", [1])
        self.assertEqual(cache.get("key"), [1])

    def test_admin(self) -> None:
        User.objects.create_superuser("boss", password="secret")
        self.assertTrue(self.client.login(username="boss", password="secret"))
        for page in ("", "shop/book/?q=ann", "auth/user/", "auth/group/add/", f"shop/author/{self.ann.pk}/history/"):
            self.assertEqual(self.client.get(f"/admin/{page}").status_code, 200)
        self.client.post("/admin/auth/group/add/", {"name": "editors"})
        self.assertContains(self.client.get("/admin/"), "editors")
        self.client.post(f"/admin/shop/author/{self.ann.pk}/delete/", {"post": "yes"})
        self.assertFalse(Book.objects.exists())


class Transactions(TransactionTestCase):
    reset_sequences = True

    def test_a_child_may_come_before_its_parent(self) -> None:
        with transaction.atomic():
            Book.objects.create(author_id=1, position=1)
            self.assertEqual(Author.objects.create(name="Ann", slug="ann").pk, 1)
        with self.assertRaises(IntegrityError), transaction.atomic():
            Book.objects.create(author_id=2, position=1)

    def test_locked_rows_lose_no_update(self) -> None:
        Book.objects.create(author=Author.objects.create(name="Ann", slug="ann"), position=0)

        def advance(_: int) -> None:
            with transaction.atomic():
                book = Book.objects.select_for_update().get()
                book.position += 1
                book.save(update_fields=["position"])
            connection.close()

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(advance, range(12)))
        self.assertEqual(Book.objects.get().position, 12)
