# shellcheck shell=bash
# A panic ends only its task, and a client's retry can hide it. So scripts read the logs of their nodes.

has_panicked() { grep -asH -A 1 ' panicked at ' "$1"/*.log >&2; } # FOLDER
