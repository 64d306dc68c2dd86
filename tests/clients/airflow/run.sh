#!/usr/bin/env bash
# Airflow: its installation at the default level, then 30 tasks under two schedulers, with READ COMMITTED as the cluster's default.
# Its API server listens on loopback, on the port PORT+3. Metrics, traces, error reports and the schedulers' own servers are off.
# shellcheck source=tests/clients/lib.sh
. "$(dirname "$0")/../lib.sh"

python_client 'apache-airflow-core==3.3.*' 'psycopg[binary]==3.*'
http_port=$((postgres_port + 3))

configuration() {
  cat <<END
[core]
dags_folder = $here
load_examples = False
dags_are_paused_at_creation = False
dagbag_import_timeout = 300
parallelism = 2
hostname_callable = socket.gethostname
[database]
sql_alchemy_conn = postgresql+psycopg://$PGUSER@$PGHOST:$PGPORT/$PGDATABASE
sql_alchemy_conn_async = postgresql+psycopg_async://$PGUSER@$PGHOST:$PGPORT/$PGDATABASE
[api]
host = 127.0.0.1
port = $http_port
base_url = http://127.0.0.1:$http_port
secret_key = only-for-this-test
[api_auth]
jwt_secret = only-for-this-test-and-as-long-as-the-64-bytes-that-its-hash-asks-for
[workers]
execution_api_timeout = 60
[scheduler]
enable_health_check = False
scheduler_health_check_threshold = 300
[metrics]
statsd_on = False
otel_on = False
[traces]
otel_on = False
[sentry]
sentry_on = False
END
}

sql() { psql -XqAt -v ON_ERROR_STOP=1 -c "$1"; }
is_read_committed() { [ "$(sql 'SHOW default_transaction_isolation')" = 'read committed' ]; }
have_succeeded() { [ "$(sql "SELECT count(*) FROM task_instance WHERE state = 'success'")" -ge "$1" ]; }
has_ended() { [ "$(sql "SELECT state IN ('success', 'failed') FROM dag_run WHERE run_id = '$1'")" = t ]; }

start() { # LOG ARGUMENT...
  airflow "${@:2}" >"$AIRFLOW_HOME/$1.log" 2>&1 &
  others+=($!)
}

run_tasks() {
  airflow dags reserialize
  start api api-server --apps execution
  await 'the API server' curl --silent --fail --noproxy '*' "http://127.0.0.1:$http_port/execution/health"
  for run in first second; do airflow dags trigger --run-id "$run" squares; done
  for number in 1 2; do start "scheduler$number" scheduler --skip-serve-logs; done
  for count in $(seq 30); do await "task $count" have_succeeded "$count"; done
  for run in first second; do await "the $run run" has_ended "$run"; done
  # This fails for a scheduler that has died.
  for process in "${others[@]}"; do kill "$process"; done
  wait "${others[@]}" || true
  others=()
}

scenario() {
  export AIRFLOW_HOME=$work/airflow.${SERVER:?} no_proxy=127.0.0.1
  mkdir "$AIRFLOW_HOME"
  configuration >"$AIRFLOW_HOME/airflow.cfg"
  airflow db migrate >"$AIRFLOW_HOME/migrate.log" 2>&1
  sql "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1"
  if [ "$SERVER" = quorate ]; then
    "$quorate" cluster settings --set 'default_transaction_isolation=read committed' "$work/quorate" >/dev/null
  fi
  await 'the new default level' is_read_committed
  run_tasks >"$AIRFLOW_HOME/commands.log"
  sql 'SELECT run_id, state FROM dag_run ORDER BY 1'
  sql 'SELECT run_id, task_id, map_index, state, try_number FROM task_instance ORDER BY 1, 2, 3'
  sql "SELECT run_id, value FROM xcom WHERE task_id = 'total' ORDER BY 1"
  # Airflow retries some transactions, which would hide these.
  if grep SerializationFailure "$AIRFLOW_HOME"/*.log >&2; then return 1; fi
}
compare scenario
