#!/usr/bin/env bash
# Measures Quorate against PostgreSQL on this machine, in one run, with the same driver, and prints the ratios.
#
#   benches/ratios.sh [--warehouses 10] [--scale 10] [--clients 8] [--seconds 15] [--ramp 15] [--runs 3] [--only ROW,...]
#   benches/ratios.sh --against QUORATE [...]
#
#   single, repl              TPC-C on one node, and on three; as text and prepared
#   spread                    TPC-C with clients on all three nodes, against clients on one
#   simple-update, tpcb-like  pgbench, prepared, each table in ranges of its own
#   one-client, points        tpcb-like with one client; pgbench's reads by key
#   throughput                all of the above
#   values                    CPU time of the servers for INSERT of 1,000 rows of constants
#   logins, ddl, idle         connections a second; transactions beside DDL; CPU of three nodes at rest
#
# Each database is loaded once. --runs counts the pairs of turns. --ramp is the warm-up before a server's first turn, in
# seconds; later turns have a fifth of it. The servers listen on the 60 ports above $PORT (7500).
# Each rate is followed by the CPU time of all of a system's servers within its turns, for each new order, transaction or login.
# With --against, another binary of Quorate, such as the last release, takes PostgreSQL's place in single, repl and points.
# These rows then warm up only once, and also give the servers' CPU time within the turns, for each new order or read.
# Many short turns steady that figure: --seconds 2 --runs 31.
# Needs Debian's postgresql and postgresql-contrib (pgbench), and root (PostgreSQL runs as the user postgres). Starts
# one durable PostgreSQL, or a primary with two synchronous standbys (ANY 1), and one Quorate node or three processes.
# Both systems stay up, so that their caches stay warm. They take turns (PostgreSQL, Quorate, PostgreSQL, ...), so that a
# machine whose speed changes within the hour changes both; the ratio printed is the median of the turns' ratios.
# Everything it starts, it stops; everything is below one temporary directory.
set -euo pipefail
cd "$(dirname "$0")/.."

warehouses=10 scale=10 clients=8 seconds=15 ramp=15 runs=3 only=all against=
while [ $# -gt 0 ]; do
  case $1 in
    --warehouses) warehouses=$2 ;; --clients) clients=$2 ;; --seconds) seconds=$2 ;; --runs) runs=$2 ;;
    --scale) scale=$2 ;; --ramp) ramp=$2 ;; --only) only=$2 ;; --against) against=$2 ;;
    *) echo "unknown option $1" >&2; exit 2 ;;
  esac
  shift 2
done

throughput=single,repl,spread,simple-update,tpcb-like,one-client,points
only=${only/throughput/$throughput}
if [ "$only" = all ]; then only=$throughput,values,logins,ddl,idle; fi
for row in ${only//,/ }; do
  [[ ,$throughput,values,logins,ddl,idle, == *,$row,* ]] || { echo "unknown row $row" >&2; exit 2; }
done
wanted() { # ROW...: whether any of them is
  local row
  for row in "$@"; do [[ ,$only, == *,$row,* ]] && return; done
  return 1
}

# shellcheck source=benches/servers.sh
source benches/servers.sh

pg_port=$((ports + 20)) q_port=$((ports + 1))
pg_url=postgres://postgres@127.0.0.1:$pg_port/postgres
q_url=postgres://root@127.0.0.1:$q_port/postgres
q_urls=$q_url,${q_url/$q_port/$((ports + 2))},${q_url/$q_port/$((ports + 3))}

start_postgres_single() { pg_primary pg-a "$pg_port"; }
start_postgres_repl() {
  pg_primary pg-p "$pg_port"
  pg_standby pg-s1 $((pg_port + 1)) "$pg_port"
  pg_standby pg-s2 $((pg_port + 2)) "$pg_port"
  psql -qc "alter system set synchronous_standby_names='ANY 1 (\"pg-s1\",\"pg-s2\")'" -c 'select pg_reload_conf()' "$pg_url" >/dev/null
}
start_quorate_single() {
  quorate_node 1
  answers 1
}
start_quorate_repl() {
  start_quorate_single
  for n in 2 3; do
    quorate_node "$n" --join "$("$server" cluster token create "$q_url")"
    answers "$n"
  done
  for _ in $(seq 100); do
    [ "$(psql -qAt "$q_url" -c 'show ranges' 2>/dev/null | grep -c '{1,2,3}')" -ge 4 ] && return
    sleep 0.3
  done
  echo "the ranges did not get three replicas" >&2
  exit 1
}

report() { # LABEL NAME FILE NAME FILE: the medians of two series, and that of their ratios, the second to the first
  turn_ratios "$3" "$5" >"$dir/ratios"
  printf '%-33s %-10s %9.1f   %-9s %9.1f   ratio %s   turns %s\n' "$1" "$2" "$(median <"$3")" "$4" "$(median <"$5")" \
    "$(median <"$dir/ratios")" "$(paste -sd ' ' "$dir/ratios")"
}
report_rates() { # as `report`, for files that `metered` has written
  report "$@"
  report "$1, CPU in us" "$2" "$3.cpu" "$4" "$5.cpu"
}
# Runs a command that prints a rate and a count. Appends the rate to FILE, and the servers' CPU time over the count to FILE.cpu.
metered() { # SYSTEM FILE COMMAND...
  local ticks figures rate count
  ticks=$(server_ticks "$1")
  figures=$("${@:3}")
  ticks=$(($(server_ticks "$1") - ticks))
  read -r rate count <<<"$figures"
  echo "$rate" >>"$2"
  awk -v ticks="$ticks" -v hz="$(getconf CLK_TCK)" -v count="$count" 'BEGIN { printf "%.1f\n", ticks / hz * 1e6 / count }' >>"$2.cpu"
}
new_orders() { field "$dir/run.json" new_orders | tr -d '[' | cut -d , -f 1; } # of the last TPC-C run, with those of its warm-up
tpcc_figures() { # as `tpcc`: prints the NOPM and the new orders
  local nopm
  nopm=$(tpcc "$@") && echo "$nopm $(new_orders)"
}
pgbench_figures() { pgbench "$@" | awk '/actually processed/ { count = $NF } /^tps/ { print $3, count }'; } # prints the rate and the count
warming() { # RUN: the seconds before that turn. The first warms the caches, and lets leaders move to where they are used.
  echo $(($1 == 1 ? ramp : ramp / 5))
}
turn() { # SYSTEM KIND RUN URL: one with each protocol
  metered "$1" "$dir/$1-$2.prepared" tpcc_figures "$4" prepared "$3" "$(warming "$3")"
  if wanted "$2"; then metered "$1" "$dir/$1-$2.simple" tpcc_figures "$4" simple "$3" $((ramp / 5)); fi
}
timed_load() { # URL: prints the seconds, without those of ANALYZE
  "$quorate" bench tpcc init --url "$1" -w "$warehouses" 2>&1 | awk '$1 == "loaded" { print $5; found = 1 } END { exit !found }'
}
compare() { # KIND
  if wanted "$1"; then
    "start_postgres_$1"
    timed_load "$pg_url" >"$dir/postgres.load"
    psql -q -c vacuum -c checkpoint "$pg_url"
  fi
  "start_quorate_$1"
  timed_load "$q_url" >"$dir/quorate.load"
  echo "$1: resident after the load: $(resident "${pids[0]}")"
  for run in $(seq "$runs"); do
    if wanted "$1"; then turn postgres "$1" "$run" "$pg_url"; fi
    turn quorate "$1" "$run" "$q_url"
  done
  if [ "$1" = repl ] && wanted spread; then
    for run in $(seq "$runs"); do metered quorate "$dir/spread" tpcc_figures "$q_urls" prepared "$run" "$(warming "$run")"; done
  fi
  check "$q_url"
  end_round
  if wanted "$1"; then report "$1 load, seconds" PostgreSQL "$dir/postgres.load" Quorate "$dir/quorate.load"; fi
  for protocol in simple prepared; do
    if wanted "$1"; then report_rates "$1 $protocol" PostgreSQL "$dir/postgres-$1.$protocol" Quorate "$dir/quorate-$1.$protocol"; fi
  done
  if [ "$1" = repl ] && wanted spread; then report_rates "spread prepared" "one node" "$dir/quorate-repl.prepared" "all nodes" "$dir/spread"; fi
  rm -rf "$dir"/pg-* "$dir"/q?
}

load_pgbench() { pgbench -i -q -s "$scale" "$1" 2>"$dir/init.err" || { cat "$dir/init.err" >&2; exit 1; }; } # URL
pgbench_row() { # URL ROW SECONDS
  local script=$2 count=$clients
  case $2 in one-client) script=tpcb-like count=1 ;; points) script=select-only ;; esac
  pgbench_figures -n -b "$script" -M prepared -c "$count" -j $((count > 1 ? 2 : 1)) -T "$3" --max-tries 100 "$1"
}
pgbench_turn() { # SYSTEM URL RUN ROW...
  local system=$1 url=$2 row
  pgbench_row "$url" "$4" $(($(warming "$3") + 1)) >/dev/null
  shift 3
  for row in "$@"; do metered "$system" "$dir/$system.$row" pgbench_row "$url" "$row" "$seconds"; done
}
compare_pgbench() {
  local rows=() row url
  for row in points simple-update tpcb-like one-client; do
    if wanted "$row"; then rows+=("$row"); fi
  done
  start_postgres_single
  start_quorate_single
  for url in "$pg_url" "$q_url"; do load_pgbench "$url"; done
  split_pgbench "$q_url"
  for run in $(seq "$runs"); do
    pgbench_turn postgres "$pg_url" "$run" "${rows[@]}"
    pgbench_turn quorate "$q_url" "$run" "${rows[@]}"
  done
  stop_all
  for row in "${rows[@]}"; do report_rates "$row prepared" PostgreSQL "$dir/postgres.$row" Quorate "$dir/quorate.$row"; done
  rm -rf "$dir"/pg-* "$dir"/q?
}

if [ -n "$against" ]; then
  # Both systems are nodes of Quorate: `old` and `new` are the names of their directories.
  first_ports=$ports
  of() {
    if [ "$1" = old ]; then server=$against ports=$((first_ports + 30)); else server=$quorate ports=$first_ports; fi
    nodes=$1 q_url=postgres://root@127.0.0.1:$((ports + 1))/postgres
  }
  transact() { # ROW SEED SECONDS: prints the number of new orders, or of reads by key
    local seconds=$3
    if [ "$1" = points ]; then
      pgbench -n -b select-only -M prepared -c "$clients" -j 2 -T "$seconds" "$q_url" | awk '/actually processed/ { print $NF }'
    else
      tpcc "$q_url" prepared "$2" 0 >/dev/null || return
      new_orders
    fi
  }
  releases() { # ROW
    local -A processes
    local first order own ticks count
    for nodes in old new; do
      of "$nodes"
      first=${#pids[@]}
      "start_quorate_${1/points/single}"
      processes[$nodes]=${pids[*]:first}
      if [ "$1" = points ]; then load_pgbench "$q_url"; else load "$q_url"; fi
      transact "$1" 0 "$ramp" >/dev/null
    done
    for run in $(seq "$runs"); do
      # Each system goes first in every other pair of turns.
      order=(old new)
      if ((run % 2 == 0)); then order=(new old); fi
      for nodes in "${order[@]}"; do
        of "$nodes"
        read -ra own <<<"${processes[$nodes]}"
        ticks=$(cpu_ticks_of "${own[@]}")
        count=$(transact "$1" "$run" "$seconds")
        ticks=$(($(cpu_ticks_of "${own[@]}") - ticks))
        echo $((count * 60 / seconds)) >>"$dir/$1.$nodes"
        echo $((ticks * 1000000000 / $(getconf CLK_TCK) / count)) >>"$dir/$1.$nodes.cpu"
      done
    done
    end_round
    report "$1, a minute" old "$dir/$1.old" new "$dir/$1.new"
    report "$1, CPU in ns" old "$dir/$1.old.cpu" new "$dir/$1.new.cpu"
    rm -rf "$dir"/old? "$dir"/new?
  }
  for row in single repl points; do
    if wanted "$row"; then releases "$row"; fi
  done
  exit
fi
if wanted single; then compare single; fi
if wanted repl spread; then compare repl; fi
if wanted points simple-update tpcb-like one-client; then compare_pgbench; fi
if wanted values; then
  insert_values() { # URL SYSTEM: prints the nanoseconds for each row
    local before
    before=$(server_ticks "$2")
    psql -q -v ON_ERROR_STOP=1 -f "$dir/values.sql" "$1"
    # Background work counts if it falls within a second: Quorate's ANALYZE mostly does, PostgreSQL's and its checkpoint mostly not.
    sleep 1
    echo $((($(server_ticks "$2") - before) * 1000000000 / $(getconf CLK_TCK) / inserted))
  }
  inserted=200000
  start_postgres_single
  start_quorate_single
  for url in "$pg_url" "$q_url"; do psql -q "$url" -c 'create table note (id bigint primary key, n bigint not null, body text not null)'; done
  for run in $(seq "$runs"); do
    seq $((run * inserted)) $(((run + 1) * inserted - 1)) | awk -v q="'" '{
      printf "%s(%d, %d, %snote %d of many%s)%s", $1 % 1000 ? ", " : "insert into note values ", $1, $1 % 7, q, $1, q, $1 % 1000 == 999 ? ";\n" : ""
    }' >"$dir/values.sql"
    insert_values "$pg_url" postgres >>"$dir/postgres.values"
    insert_values "$q_url" quorate >>"$dir/quorate.values"
  done
  end_round
  report "values, CPU in ns" PostgreSQL "$dir/postgres.values" Quorate "$dir/quorate.values"
  rm -rf "$dir"/pg-* "$dir"/q?
fi
if wanted logins; then
  # Connections per second, each with a password (SCRAM-SHA-256) and one statement; both systems run, and take turns.
  logins() { # PORT SSLMODE
    PGPASSWORD=secret PGSSLMODE=$2 pgbench_figures -n -C -f "$dir/one.sql" -c 4 -j 2 -T "$seconds" -h 127.0.0.1 -p "$1" -U app postgres 2>/dev/null
  }
  echo 'select 1' >"$dir/one.sql"
  pg_primary pg-c "$pg_port"
  stop_all
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -days 9 \
    -keyout "$dir/pg-c/server.key" -out "$dir/pg-c/server.crt" 2>/dev/null
  chown postgres "$dir"/pg-c/server.*
  echo 'ssl=on' >>"$dir/pg-c/postgresql.conf"
  sed -i '1i host all app 127.0.0.1/32 scram-sha-256' "$dir/pg-c/pg_hba.conf"
  pg_start pg-c
  psql -qc "create role app login password 'secret'" "$pg_url"
  quorate_node 1 --require-password
  for _ in $(seq 100); do grep -q '  data ' "$dir/q1.log" && break; sleep 0.2; done
  PGPASSWORD=$(awk '$1 == "password" { print $2 }' "$dir/q1.log") psql -qc "create role app login password 'secret'" "$q_url"
  for mode in disable require; do
    for _ in $(seq "$runs"); do
      metered postgres "$dir/postgres.$mode" logins "$pg_port" "$mode"
      metered quorate "$dir/quorate.$mode" logins "$q_port" "$mode"
    done
    report_rates "logins, TLS $mode" PostgreSQL "$dir/postgres.$mode" Quorate "$dir/quorate.$mode"
  done
  stop_all
  rm -rf "$dir"/pg-* "$dir"/q?
fi
if wanted ddl; then
  # Transactions that write twice, with a pause, while another session changes other tables all the time: how many commit.
  printf '%s\n' '\set id random(1, 100)' 'begin;' 'update account set n = n + 1 where id = :id;' '\sleep 5 ms' \
    'update account set n = n - 1 where id = :id;' 'commit;' >"$dir/twice.sql"
  printf '%s\n' 'create table changing (id int primary key, n int);' 'create index on changing (n);' \
    'alter table changing add column more text;' 'truncate changing;' 'drop table changing;' >"$dir/ddl.sql"
  beside() { # URL
    psql -q "$1" -c 'create table account (id int primary key, n int)' -c 'insert into account select i, 0 from generate_series(1, 100) i'
    pgbench -n -f "$dir/ddl.sql" -T "$seconds" "$1" >"$dir/ddl" 2>&1 &
    pgbench -n -f "$dir/twice.sql" -c 4 -T "$seconds" "$1" >"$dir/twice" 2>&1
    wait $!
    awk '/actually processed/ { done = $NF } /failed transactions/ { split($5, failed, " ") }
      END { printf "%d of %d transactions committed, ", done, done + failed[1] }' "$dir/twice"
    awk '/^latency average/ { printf "%.1f ms for each of five changes\n", $4 / 5 }' "$dir/ddl"
  }
  pg_primary pg-d "$pg_port"
  printf 'ddl      PostgreSQL %s\n' "$(beside "$pg_url")"
  stop_all
  start_quorate_single
  printf 'ddl      Quorate    %s\n' "$(beside "$q_url")"
  stop_all
  rm -rf "$dir"/pg-* "$dir"/q?
fi
if wanted idle; then
  start_quorate_repl
  sleep 5
  before=$(cpu_ticks)
  sleep 20
  after=$(cpu_ticks)
  awk -v t="$((after - before))" -v hz="$(getconf CLK_TCK)" 'BEGIN { printf "idle: three nodes use %.2f %% of one core\n", t / hz / 20 * 100 }'
  end_round
fi
