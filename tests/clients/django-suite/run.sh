#!/usr/bin/env bash
# Django's own tests, unmodified: `postgres_tests` and the applications that work the database. Arguments name others instead.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"
python_client 'django==5.2.20' 'psycopg[binary,pool]==3.*' 'unittest-xml-reporting==3.*' 'pillow' 'tblib'
python_source django 5.2.20

applications=(
  aggregation aggregation_regress annotations backends basic bulk_create composite_pk constraints custom_lookups dates datetimes
  db_functions defer delete delete_regress distinct_on_fields expressions expressions_case expressions_window filtered_relation
  get_or_create indexes inspectdb introspection lookup many_to_many many_to_one migrations model_fields ordering postgres_tests
  prefetch_related queries raw_query schema select_for_update select_related timezones transaction_hooks transactions update
)
if [ $# -gt 0 ]; then applications=("$@"); fi

suite() { # APPLICATION...
  cd "$source/tests"
  PYTHONPATH=$here python runtests.py --settings suite_settings --noinput --parallel 1 "$@"
}
compare_suite suite "${applications[@]}"
