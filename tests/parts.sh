#!/usr/bin/env bash
# Tests .ci/parts.sh, the runner of .ci/release and benches/run, with parts that take no time. Needs root, as the runner does.
set -euo pipefail
runner=$(cd "$(dirname "$0")/.." && pwd)/.ci/parts.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >list <<'END'
set -euo pipefail
version() { cat version; }
results=results scratch=$PWD/scratch budget=3000 least_share=7 longest=${LONGEST:-600}
. "$RUNNER"
stage setup 1
part base '' 'echo base >>ran'
stage fixed 1
part brittle '' 'echo brittle >>ran; test -e mended; echo mended'
part sound '' 'echo sound >>ran'
stage fixed 2
part after 'base brittle sound' 'echo after >>ran; echo ${EDIT:-$(cat version)} >new; mv new version'
part leaks '' 'exec 3>leak; flock 3; setsid sleep 600 & echo leaks >>ran'
part hangs '' 'exec 3>hang; flock 3; echo begun; sleep ${HANG:-0}'
stage open 2
for seeds in seeds-{1,2,3}; do part "$seeds" base 'echo "share $SHARE${BUG:-}"; [ -z "${BUG:-}" ]'; done
run_parts "$@"
END

run() { # STATUS PARTS ARGUMENT...: the run ends with this status, and these of the parts that note it have run
  local status=0
  : >ran
  RUNNER=$runner bash list "${@:3}" >out 2>&1 || status=$?
  if [ "$status" != "$1" ] || [ "$(sort ran | paste -sd ' ')" != "$2" ]; then cat out ran && echo "line ${BASH_LINENO[0]}: status $status" && exit 1; fi
}
shows() { grep -Eq "$1" out || { cat out && echo "line ${BASH_LINENO[0]}: no $1" && exit 1; }; }

echo one >version
run 1 'base brittle leaks sound'
shows '^brittle +FAILED'
shows '^after +NOT RUN .* it needs the part brittle'
shows '^seeds-3 +passed .* share 1[2-4][0-9]{2}$'
shows '^one: 7 of 9 parts have passed'
flock --nonblock leak true
[ "$(ls scratch)" = brittle ]

touch mended
run 0 'after base brittle' --resume
shows '^brittle +retried'
shows '^one: 9 of 9 parts have passed'
run 0 '' --resume

# Other seeds do not hide a failure; a new version does away with all results.
BUG=', a bug' run 1 base seeds-1
run 1 base --resume
shows '^seeds-1 +FAILED .* a bug$'
echo two >version
run 0 'after base brittle leaks sound' --resume
shows '^brittle +passed'

run 0 base 'seeds-[12]'
shows '^seeds-2 +passed .* share 7$'
shows '^two: 3 of 9 parts have passed'
EDIT=three run 1 'after base brittle sound' after
shows '^after +STALE'
HANG=600 LONGEST=1 run 1 '' hangs
shows '^hangs +TIMED OUT'
run 2 '' unknown

# A run that is interrupted ends its parts, and still shows the table.
rm results/hangs.*
HANG=600 RUNNER=$runner bash list hangs >out 2>&1 &
until [ -s results/hangs.log ]; do sleep 0.05; done
kill $!
wait $! && exit 1
shows '^hangs +NOT RUN'
flock --timeout 60 hang true
echo 'the runner of parts works'
