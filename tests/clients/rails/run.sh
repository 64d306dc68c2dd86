#!/usr/bin/env bash
# Debian's ActiveRecord: migrations up and down, schema.rb out and in, fixtures, and the queries of an application.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

debian_client ruby-activerecord ruby-pg

scenario() { ruby "$here/app.rb" "$work/${SERVER:?}.schema.rb"; }
compare scenario
