# shellcheck shell=bash
# Runs a list of parts, and ends with a table of their results. Sourced by a script that lists the parts and then calls `run_parts "$@"`.
#
#   stage LANES                  the parts after it begin when all before it have ended, and run LANES at a time
#   shared_stage LANES           the same for open-ended parts, which run for $SHARE seconds: equal shares of the time that is left
#   part NAME NEEDS COMMAND      NEEDS names parts of earlier stages, with spaces between them; COMMAND is a line of bash
#
# A part may use the 100 ports from $PORT on. It has a namespace of processes, so nothing that it starts outlives it. Its output goes
# to $results/NAME.log, and the table shows the last line. The sourcing script sets:
#
#   results    a folder for logs and results       budget        seconds for a whole run
#   version    what is being tested                least_share   seconds of an open-ended part at least, and in a partial run
#                                                  longest       seconds after which a part is killed
: "${results:?}" "${version:?}" "${budget:?}" "${least_share:?}" "${longest:?}"

names=() lanes_of=() is_shared=()
declare -A stage_of needs_of command_of is_chosen

stage() { lanes_of+=("$1") is_shared+=(0); }
shared_stage() { lanes_of+=("$1") is_shared+=(1); }
part() {
  names+=("$1")
  stage_of[$1]=$((${#lanes_of[@]} - 1)) needs_of[$1]=$2 command_of[$1]=$3
}

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); } # SECONDS
ticks() { awk '$1 == "cpu" { for (at = 2; at <= 9; at++) all += $at; printf "%.0f %.0f\n", all, $9 }' /proc/stat; } # all, and stolen
record() { printf '%s\t%s\t%s\n' "$2" "$3" "$version" >"$results/$1.result"; } # NAME OUTCOME SECONDS
has_passed() { [ "$(cut -f 1,3 "$results/$1.result" 2>/dev/null)" = "passed"$'\t'"$version" ]; } # NAME

run_part() { # NAME
  local began=$SECONDS limit=$((longest + ${SHARE:-0})) outcome=passed need
  for need in ${needs_of[$1]}; do
    has_passed "$need" || { echo "it needs the part $need" >"$results/$1.log" && return; }
  done
  # The first process of a namespace must reap orphans, as bash does. `exit` keeps bash from replacing itself.
  # shellcheck disable=SC2016
  setpriv --pdeathsig KILL unshare --pid --mount-proc --kill-child \
    bash -c 'timeout --foreground --kill-after 10 "$0" bash -euo pipefail -c "$1"; exit' "$limit" "${command_of[$1]}" \
    >"$results/$1.log" 2>&1 </dev/null 9>&- || outcome=FAILED
  if [ "$outcome" = FAILED ] && [ $((SECONDS - began)) -ge "$limit" ]; then outcome='TIMED OUT'; fi
  record "$1" "$outcome" $((SECONDS - began))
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

choose() { # NAME: with all that it needs
  local need
  is_chosen[$1]=1
  for need in ${needs_of[$1]}; do choose "$need"; done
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
  local name outcome seconds last failed=()
  printf '\n%-30s %-9s %6s  %s\n' part result time 'last line'
  for name in "$@"; do
    IFS=$'\t' read -r outcome seconds _ <"$results/$name.result"
    last=$(tail -c 4000 "$results/$name.log" | tr -s '\r\t ' '\n  ' | sed 's/^ //; /^$/d' | tail -n 1)
    printf '%-30s %-9s %6s  %.110s\n' "$name" "$outcome" "$(clock "$seconds")" "$last"
    has_passed "$name" || failed+=("$name")
  done
  printf '\n%s: %d of %d parts have passed, after %s. The logs are in %s.\n' \
    "$version" $(($# - ${#failed[@]})) "${#names[@]}" "$(clock "$SECONDS")" "$results"
  # On a virtual machine, other guests slow a run down and disturb its figures.
  { echo "$ticks_before" && ticks; } | awk 'NR == 1 { all = $1; stolen = $2 }
    END { if ($2 - stolen > ($1 - all) / 50) printf "The host withheld %.0f %% of the processors\047 time.\n", 100 * ($2 - stolen) / ($1 - all) }'
  [ "${#failed[@]}" = 0 ] || { echo "Not passed: ${failed[*]}" && return 1; }
}

run_parts() { # [--list | --resume | PATTERN...]
  local name pattern at due shown=() share ticks_before
  ticks_before=$(ticks)
  case ${1:-} in
    --list) for name in "${names[@]}"; do printf '%-30s %s\n' "$name" "${command_of[$name]}"; done && return ;;
    --resume) for name in "${names[@]}"; do has_passed "$name" || choose "$name"; done ;;
    -*) sed -n '2,/^[^#]/s/^# \?//p' "$0" >&2 && exit 2 ;;
    *) for pattern in "${@:-*}"; do choose_matching "$pattern"; done ;;
  esac
  mkdir -p "$results"
  exec 9>"$results/lock"
  flock --nonblock 9 || { echo "another run is using $results" >&2 && exit 2; }
  for name in "${names[@]}"; do
    if [ -n "${is_chosen[$name]:-}" ]; then record "$name" 'NOT RUN' 0 && : >"$results/$name.log"; fi
    if [ -n "${is_chosen[$name]:-}" ] || [ "${1:-}" = --resume ]; then shown+=("$name"); fi
  done
  trap 'kill $(jobs -p) 2>/dev/null || true; wait; table "${shown[@]}" || exit 130' INT TERM

  for at in "${!lanes_of[@]}"; do
    due=()
    for name in "${names[@]}"; do
      if [ -n "${is_chosen[$name]:-}" ] && [ "${stage_of[$name]}" = "$at" ]; then due+=("$name"); fi
    done
    [ "${#due[@]}" -gt 0 ] || continue
    if ((is_shared[at])); then
      share=$(($# > 0 ? 0 : (budget - SECONDS) / ((${#due[@]} - 1) / lanes_of[at] + 1)))
      SHARE=${SHARE:-$((share > least_share ? share : least_share))} run_stage "${lanes_of[at]}" "${due[@]}"
    else
      run_stage "${lanes_of[at]}" "${due[@]}"
    fi
  done
  table "${shown[@]}" | tee "$results/table"
}
