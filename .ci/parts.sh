# shellcheck shell=bash
# Runs a list of parts, and ends with a table of their results. Sourced by a script that lists the parts and then calls `run_parts "$@"`.
#
#   stage KIND LANES           the parts after it begin when all before it have ended, and run LANES at a time. KIND is one of
#     setup                      they run again whenever a part needs them, since what they made may be gone
#     fixed                      they take the time that they need
#     open                       they run fresh seeds for $SHARE seconds, an equal share of the time that is left. Other seeds
#                                would hide a failure, so it stands until the version changes.
#   part NAME NEEDS COMMAND    NEEDS names parts of earlier stages, with spaces between them; COMMAND is a script of bash
#
# A part has the 100 ports from $PORT on, a $TMPDIR that is kept if it fails, and a namespace of processes, so that nothing outlives it.
# Its output goes to $results/NAME.log, and the table shows the last line. The sourcing script defines:
#
#   version    a function that names what is being tested    budget        seconds for a whole run
#   results    a folder for logs and results                 least_share   seconds of an open part at least, and in a partial run
#   scratch    a folder for those of TMPDIR                  longest       seconds after which a part is killed
: "${results:?}" "${scratch:?}" "${budget:?}" "${least_share:?}" "${longest:?}"

tested=$(version) names=() kinds=() lanes=()
declare -A stage_of needs_of command_of is_chosen

stage() { kinds+=("$1") lanes+=("$2"); }
part() {
  names+=("$1")
  stage_of[$1]=$((${#kinds[@]} - 1)) needs_of[$1]=$2 command_of[$1]=$3
}

kind_of() { echo "${kinds[${stage_of[$1]}]}"; }
clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
# All ticks of the processors, and those that the host of a virtual machine has withheld.
ticks() { awk '$1 == "cpu" { for (at = 2; at <= 9; at++) all += $at; printf "%.0f %.0f\n", all, $9 }' /proc/stat; }
record() { printf '%s\t%s\t%s\t%s\n' "$2" "$tested" "${3:-0}" "${4:-0}" >"$results/$1.result"; } # NAME OUTCOME [SECONDS CPU_SECONDS]
has_passed() { [ "$(cut -f 1,2 "$results/$1.result" 2>/dev/null)" = "passed"$'\t'"$tested" ]; }
failed_log() { echo "$results/failed/$tested/$1.log"; }

execute() { # NAME LIMIT
  rm -rf "${scratch:?}/$1" && install -d -m 1777 "$scratch/$1"
  # The first process of a namespace must reap orphans, as bash does. So it also gets their CPU time.
  # shellcheck disable=SC2016
  TMPDIR=$scratch/$1 setpriv --pdeathsig KILL unshare --pid --mount-proc --kill-child bash -c '
    timeout --foreground --kill-after 10 "$0" bash -euo pipefail -c "$1"
    status=$? && times >"$TMPDIR/.times" && exit "$status"' "$2" "${command_of[$1]}" >"$results/$1.log" 2>&1 </dev/null 9>&-
}

run_part() { # NAME
  local began=$SECONDS limit=$((longest + ${SHARE:-0})) outcome=passed need cpu
  for need in ${needs_of[$1]}; do
    has_passed "$need" || { echo "it needs the part $need" >"$results/$1.log" && return; }
  done
  if [ "$(kind_of "$1")" = open ] && [ -e "$(failed_log "$1")" ]; then
    cp "$(failed_log "$1")" "$results/$1.log" && record "$1" FAILED && return
  fi
  if ! execute "$1" "$limit"; then
    if [ $((SECONDS - began)) -ge "$limit" ]; then outcome='TIMED OUT'; else outcome=FAILED; fi
  fi
  cpu=$(awk -F '[ms ]+' 'END { printf "%d", 60 * ($1 + $3) + $2 + $4 }' "$scratch/$1/.times" 2>/dev/null) || true
  if [ "$outcome" = passed ]; then rm -rf "${scratch:?}/$1"; fi
  if [ "$(version)" != "$tested" ]; then outcome=STALE && echo 'the source has changed during the run' >>"$results/$1.log"; fi
  case $outcome in FAILED | 'TIMED OUT') install -D -m 644 "$results/$1.log" "$(failed_log "$1")" ;; esac
  record "$1" "$outcome" $((SECONDS - began)) "$cpu"
  printf '%7s  %s: %s after %s\n' "$(clock "$SECONDS")" "$1" "$outcome" "$(clock $((SECONDS - began)))"
}

run_stage() { # LANES NAME...
  local lane name
  for name in "${@:2}"; do touch "$results/$name.due"; done
  for ((lane = 0; lane < $1; lane++)); do
    # Only one lane succeeds in removing a file.
    for name in "${@:2}"; do
      if unlink "$results/$name.due" 2>/dev/null; then PORT=$((7600 + 100 * lane)) run_part "$name"; fi
    done &
  done
  wait
}

choose() { # NAME [resumed]: with all that it needs; in a resumed run, without those that have passed
  local need
  if [ -n "${2:-}" ] && has_passed "$1"; then return; fi
  is_chosen[$1]=1
  for need in ${needs_of[$1]}; do
    if [ "$(kind_of "$need")" = setup ]; then choose "$need"; else choose "$need" "${2:-}"; fi
  done
}

choose_matching() { # PATTERN
  local name is_found=
  for name in "${names[@]}"; do
    # shellcheck disable=SC2053 # a pattern
    if [[ $name == $1 ]]; then choose "$name" && is_found=1; fi
  done
  [ -n "$is_found" ] || { echo "no part is called $1; --list names them" >&2 && exit 2; }
}

table() { # NAME...: fails unless all have passed
  local name outcome seconds cpu last failed=()
  printf '\n%-30s %-9s %6s %6s  %s\n' part result time CPU 'last line'
  for name in "$@"; do
    IFS=$'\t' read -r outcome _ seconds cpu <"$results/$name.result"
    if ! has_passed "$name"; then failed+=("$name"); elif [ -e "$(failed_log "$name")" ]; then outcome=retried; fi
    last=$(tail -c 4000 "$results/$name.log" | tr -s '\r\t ' '\n  ' | sed 's/^ //; /^$/d' | tail -n 1)
    printf '%-30s %-9s %6s %6s  %.100s\n' "$name" "$outcome" "$(clock "$seconds")" "$(clock "$cpu")" "$last"
  done
  printf '\n%s: %d of %d parts have passed, after %s. The logs are in %s.\n' \
    "$tested" $(($# - ${#failed[@]})) "${#names[@]}" "$(clock "$SECONDS")" "$results"
  if [ -d "$results/failed/$tested" ]; then echo "The logs of failures, also of retried parts, are in $results/failed/$tested."; fi
  if [ "$SECONDS" -gt "$budget" ]; then echo "That is $(clock $((SECONDS - budget))) longer than a run should take."; fi
  echo "$ticks_before $(ticks)" |
    awk '$4 - $2 > ($3 - $1) / 50 { printf "The host withheld %.0f %% of the CPU time, which disturbs the figures.\n", 100 * ($4 - $2) / ($3 - $1) }'
  [ "${#failed[@]}" = 0 ] || { echo "Not passed: ${failed[*]}" && return 1; }
}

run_parts() { # [--list | --resume | PATTERN...]
  local name pattern at due shown=() rounds share ticks_before
  ticks_before=$(ticks)
  case ${1:-} in
    --list) for name in "${names[@]}"; do printf '%-30s %s\n' "$name" "${command_of[$name]}"; done && return ;;
    --resume) for name in "${names[@]}"; do choose "$name" resumed; done ;;
    -*) sed -n '2,/^[^#]/{ /shellcheck/d; s/^# \?//p }' "$0" >&2 && exit 2 ;;
    *) for pattern in "${@:-*}"; do choose_matching "$pattern"; done ;;
  esac
  mkdir -p "$results"
  exec 9>"$results/lock"
  flock --nonblock 9 || { echo "another run is using $results" >&2 && exit 2; }
  rm -f "$results/table"
  for name in "${names[@]}"; do
    if [ -n "${is_chosen[$name]:-}" ]; then record "$name" 'NOT RUN' && : >"$results/$name.log"; fi
    if [ -n "${is_chosen[$name]:-}" ] || [ "${1:-}" = --resume ]; then shown+=("$name"); fi
  done
  trap 'kill $(jobs -p) 2>/dev/null || true; wait; table "${shown[@]}" || true; exit 130' INT TERM

  for at in "${!kinds[@]}"; do
    due=()
    for name in "${names[@]}"; do
      if [ -n "${is_chosen[$name]:-}" ] && [ "${stage_of[$name]}" = "$at" ]; then due+=("$name"); fi
    done
    [ "${#due[@]}" -gt 0 ] || continue
    if [ "${kinds[at]}" = open ]; then
      # The last seed of a part ends after its share, for which each round has a minute.
      rounds=$(((${#due[@]} - 1) / lanes[at] + 1))
      share=$(($# > 0 ? 0 : (budget - SECONDS) / rounds - 60))
      SHARE=${SHARE:-$((share > least_share ? share : least_share))} run_stage "${lanes[at]}" "${due[@]}"
    else
      run_stage "${lanes[at]}" "${due[@]}"
    fi
  done
  table "${shown[@]}" | tee "$results/table"
}
