#!/usr/bin/env bash
# JDBC: DatabaseMetaData as schema browsers and ORMs read it, result sets in portions, and escaped calls.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

debian_client libpostgresql-jdbc-java default-jdk-headless
compare java -cp /usr/share/java/postgresql.jar "$here/Metadata.java"
