"""The admin site, with the models of the shop."""

from django.contrib import admin
from django.urls import path

from .models import Author, Book

admin.site.register(Author, search_fields=["name"])
admin.site.register(Book, list_filter=["author"], date_hierarchy="published", search_fields=["title", "author__name"])
urlpatterns = [path("admin/", admin.site.urls)]
