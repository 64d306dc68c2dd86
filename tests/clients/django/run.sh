#!/usr/bin/env bash
# Django with its stock backend: migrations of the contrib applications and of one of our own, forwards and backwards,
# introspection, and its test runner with the admin site, TestCase and TransactionTestCase.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
python_client 'django==5.2.*' 'psycopg[binary]==3.*'

scenario() {
  rm -rf "$work/project"
  cp -r "$here" "$work/project"
  local admin=(env DJANGO_SETTINGS_MODULE=settings PYTHONPATH="$work/project" django-admin)
  "${admin[@]}" makemigrations shop --verbosity 0
  "${admin[@]}" migrate
  "${admin[@]}" createcachetable
  # The second state of the models changes the tables of the first.
  admin=(env CHANGED=1 "${admin[@]}")
  "${admin[@]}" makemigrations shop --name changed --noinput --verbosity 0
  "${admin[@]}" migrate
  "${admin[@]}" inspectdb shop_author shop_book shop_book_readers auth_user
  "${admin[@]}" test shop --noinput --verbosity 2 2>&1 | sed -E 's/ in [0-9.]+s$//'
  "${admin[@]}" flush --noinput
  "${admin[@]}" migrate shop zero
  "${admin[@]}" migrate contenttypes zero
}
compare scenario
