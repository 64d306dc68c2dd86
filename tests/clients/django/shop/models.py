"""Models in two states; CHANGED in the environment chooses the second."""

import os
import uuid

from django.conf import settings
from django.db import models
from django.db.models import F, Q
from django.db.models.functions import Lower, Now

CHANGED = "CHANGED" in os.environ


class Author(models.Model):
    name = models.CharField(max_length=80 if CHANGED else 40, db_index=True)
    slug = models.SlugField(unique=CHANGED)
    token = models.UUIDField(default=uuid.uuid4, unique=True)
    active = models.BooleanField(default=True)
    if CHANGED:
        mentor = models.ForeignKey("self", null=True, blank=True, on_delete=models.SET_NULL)
        address = models.GenericIPAddressField(null=True, blank=True)

    class Meta:
        constraints = (models.UniqueConstraint(Lower("name"), condition=Q(active=True), name="one_active_name"),)


class Book(models.Model):
    title = models.TextField()
    author = models.ForeignKey(Author, on_delete=models.CASCADE)
    readers = models.ManyToManyField(settings.AUTH_USER_MODEL, blank=True)
    position = models.BigIntegerField() if CHANGED else models.PositiveSmallIntegerField()
    price = models.DecimalField(max_digits=8, decimal_places=2, default=0)
    published = models.DateTimeField(db_default=Now(), db_comment="When it came out")
    loan = models.DurationField(null=True, blank=True)
    details = models.JSONField(default=dict, blank=True)
    if CHANGED:
        doubled = models.GeneratedField(expression=F("position") * 2, output_field=models.BigIntegerField(), db_persist=True)

    class Meta:
        indexes = (
            models.Index(fields=["-published"], include=["price"], name="newest"),
            models.Index(F("loan").desc(nulls_last=True), name="longest"),
        )
        constraints = (
            models.CheckConstraint(condition=Q(price__gte=0), name="priced"),
            models.UniqueConstraint(fields=["author", "position"], deferrable=models.Deferrable.DEFERRED, name="order"),
        )
