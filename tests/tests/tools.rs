//! System relations and settings, compared with PostgreSQL's lists, and the progress of commands, as monitoring tools read them.

use bytes::Bytes;
use futures::{SinkExt, StreamExt};
use quorate::node::{Node, NodeOptions};
use quorate::server::{Listener, ServerOptions};
use quorate_tests::postgres::{PostgresDirectory, programs_or_skip};
use std::collections::BTreeMap;
use std::io::Write;
use std::pin::pin;
use std::time::Duration;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// The columns of each system relation. A domain counts as its base type.
const COLUMNS: &str = "
    SELECT nspname || '.' || relname, string_agg(attname || ':' || format_type(coalesce(nullif(typbasetype, 0), t.oid), NULL), ' ' ORDER BY attnum)
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid JOIN pg_type t ON t.oid = atttypid
    WHERE nspname IN ('pg_catalog', 'information_schema') AND relkind IN ('r', 'v') AND attnum > 0 GROUP BY 1";

/// The system relations and settings of PostgreSQL 15.18. A later minor version may add names, which are only reported.
const RECORDED_NAMES: &str = include_str!("postgres-names.txt");

/// The types that Quorate shows as the text that they print as.
const AS_TEXT: [&str; 7] =
    ["aclitem", "anyarray", "pg_dependencies", "pg_mcv_list", "pg_ndistinct", "pg_node_tree", "pg_statistic"];

/// The strings that take only some values here, which `pg_settings` lists.
const AS_CHOICE: [&str; 6] =
    ["default_table_access_method", "default_tablespace", "lc_messages", "lc_monetary", "lc_numeric", "lc_time"];

struct Server {
    node: Node,
    listener: Listener,
}

impl Server {
    async fn start() -> Server {
        let node = Node::start(NodeOptions::memory()).await.unwrap();
        let listener =
            Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await.unwrap();
        Server { node, listener }
    }

    async fn connect(&self, user: &str) -> Client {
        connect(self.listener.local_addr().port(), user).await
    }

    async fn stop(self) {
        self.listener.shutdown(Duration::ZERO).await;
        self.node.shutdown().await.unwrap();
    }
}

async fn connect(port: u16, user: &str) -> Client {
    let address = format!("host=127.0.0.1 port={port} user={user} dbname=postgres");
    let (client, connection) = tokio_postgres::connect(&address, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// The rows of a query, each with `|` between its values.
async fn lines(client: &Client, sql: &str) -> Vec<String> {
    let line = |message| match message {
        SimpleQueryMessage::Row(row) => {
            Some(Vec::from_iter((0..row.len()).map(|at| row.get(at).unwrap_or("NULL"))).join("|"))
        }
        _ => None,
    };
    client
        .simple_query(sql)
        .await
        .unwrap_or_else(|error| panic!("{sql}: {error:?}"))
        .into_iter()
        .filter_map(line)
        .collect()
}

/// The rows of a query by their first value.
async fn by_name(client: &Client, sql: &str) -> BTreeMap<String, String> {
    let split = |line: &String| line.split_once('|').map(|(name, rest)| (name.to_owned(), rest.to_owned())).unwrap();
    lines(client, sql).await.iter().map(split).collect()
}

async fn assert_refused(client: &Client, sql: &str) {
    let error = client.simple_query(sql).await.expect_err(sql);
    let is_refusal = |error: &tokio_postgres::error::DbError| {
        *error.code() == SqlState::FEATURE_NOT_SUPPORTED && error.hint().is_some()
    };
    assert!(error.as_db_error().is_some_and(is_refusal), "{sql}: {error:?}");
}

/// The rows of [`by_name`] that [`RECORDED_NAMES`] lists. The others are reported.
async fn by_recorded_name(client: &Client, sql: &str) -> BTreeMap<String, String> {
    let is_recorded = |(name, _): &(String, String)| RECORDED_NAMES.split_whitespace().any(|recorded| recorded == name);
    let (recorded, added): (BTreeMap<_, _>, _) = by_name(client, sql).await.into_iter().partition(is_recorded);
    for name in added.keys() {
        // The harness would hide `eprintln!` in a test that passes.
        writeln!(std::io::stderr(), "note: this version of PostgreSQL adds {name}, which is not compared")
            .unwrap_or_default();
    }
    recorded
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
async fn each_relation_and_setting_of_postgresql_exists_or_is_refused() {
    let Some(programs) = programs_or_skip() else { return };
    let postgres = PostgresDirectory::create(&programs, "C.UTF-8").unwrap().start(&[]).unwrap();
    let server = Server::start().await;
    let (theirs, ours) = (connect(postgres.port(), "postgres").await, server.connect("root").await);

    let own = by_name(&ours, COLUMNS).await;
    for (name, columns) in by_recorded_name(&theirs, COLUMNS).await {
        let query = format!("SELECT * FROM {name}");
        let Some(own) = own.get(&name) else {
            assert_refused(&ours, &query).await;
            continue;
        };
        let columns = AS_TEXT.iter().fold(columns, |columns, ty| columns.replace(&format!(":{ty}"), ":text"));
        // Earlier releases have made this column a text.
        let columns = columns.replace("client_addr:inet", "client_addr:text");
        assert_eq!(own.trim_end_matches(" node_id:bigint"), columns, "{name}");
        lines(&ours, &query).await;
        // PostgreSQL grants single columns of this one, where Quorate hides the connection string.
        if name != "pg_catalog.pg_subscription" {
            let is_public = format!("SELECT has_table_privilege('public', '{name}', 'SELECT')");
            assert_eq!(lines(&ours, &is_public).await, lines(&theirs, &is_public).await, "{name}");
        }
    }

    let settings = "SELECT name, vartype, unit, context FROM pg_settings";
    let own = by_name(&ours, settings).await;
    let their_settings = by_recorded_name(&theirs, settings).await;
    for (name, kind) in &their_settings {
        let kind = kind.replace("superuser-backend", "superuser").replace("backend", "user");
        match own.get(name) {
            Some(own) if AS_CHOICE.contains(&name.as_str()) => {
                assert_eq!(own.replace("enum", "string"), kind, "{name}")
            }
            Some(own) => assert_eq!(*own, kind, "{name}"),
            None => assert_refused(&ours, &format!("SHOW {name}")).await,
        }
    }

    let of_plain_role = "CREATE ROLE plain; SET ROLE plain; SELECT name, 1 FROM pg_settings";
    let (shown, own_shown) = (by_name(&theirs, of_plain_role).await, by_name(&ours, of_plain_role).await);
    for name in their_settings.keys().filter(|name| own.contains_key(*name)) {
        assert_eq!(own_shown.contains_key(name), shown.contains_key(name), "{name}");
    }
    server.stop().await;
}

/// Waits until a query gives these rows.
async fn await_lines(client: &Client, sql: &str, expected: &[&str]) {
    for _ in 0..3_000 {
        if lines(client, sql).await == expected {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(lines(client, sql).await, expected, "{sql}");
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_show_their_progress() {
    const COPIES: &str = "SELECT datname, relid::regclass, command, bytes_processed, tuples_processed, tuples_excluded FROM pg_stat_progress_copy";
    let server = Server::start().await;
    let (worker, monitor) = (server.connect("root").await, server.connect("root").await);
    worker.batch_execute("CREATE TABLE t (n int, pad text); CREATE USER plain").await.unwrap();
    let plain = server.connect("plain").await;

    let mut sink = pin!(worker.copy_in("COPY t (n) FROM STDIN WHERE n > 0").await.unwrap());
    sink.send(Bytes::from("0\n1\n2\n3\n".repeat(750))).await.unwrap();
    await_lines(&monitor, COPIES, &["postgres|t|COPY FROM|6000|2250|750"]).await;
    assert_eq!(lines(&plain, COPIES).await, ["postgres|NULL|NULL|NULL|NULL|NULL"]);
    sink.finish().await.unwrap();
    await_lines(&monitor, COPIES, &[]).await;

    // These are more bytes than the sockets hold, so the COPY lasts until they are read.
    let rows = pin!(worker.copy_out("COPY (SELECT repeat('x', 20000) FROM t) TO STDOUT").await.unwrap());
    let sent = "SELECT relid::regclass, command, bytes_processed = 20001 * tuples_processed FROM pg_stat_progress_copy";
    await_lines(&monitor, sent, &["t|COPY TO|t"]).await;
    assert_eq!(rows.count().await, 2_250);
    await_lines(&monitor, COPIES, &[]).await;
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_build_shows_that_it_waits_for_writers() {
    const BUILDS: &str = "SELECT relid::regclass, command, phase, tuples_done FROM pg_stat_progress_create_index";
    let server = Server::start().await;
    let (builder, writer, monitor) =
        (server.connect("root").await, server.connect("root").await, server.connect("root").await);
    builder.batch_execute("CREATE TABLE t (n int)").await.unwrap();
    writer.batch_execute("BEGIN; INSERT INTO t VALUES (1)").await.unwrap();
    let (built, ()) = tokio::join!(builder.batch_execute("CREATE INDEX CONCURRENTLY ON t (n)"), async {
        await_lines(&monitor, BUILDS, &["t|CREATE INDEX CONCURRENTLY|waiting for writers before build|0"]).await;
        writer.batch_execute("COMMIT").await.unwrap();
    });
    built.unwrap();
    assert_eq!(lines(&monitor, BUILDS).await, [""; 0]);
    server.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_build_counts_its_rows() {
    let server = Server::start().await;
    let (builder, monitor) = (server.connect("root").await, server.connect("root").await);
    // The columns that the index needs fill two pages. The key of the last row takes until the build is cancelled.
    let setup = "CREATE TABLE t (n int PRIMARY KEY, note text); INSERT INTO t SELECT generate_series(1, 6000), repeat('x', 1000); \
        CREATE FUNCTION slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN LOOP EXIT WHEN n < 6000; END LOOP; RETURN n; END'; \
        SET statement_timeout = '60s'";
    builder.batch_execute(setup).await.unwrap();
    let (built, ()) = tokio::join!(builder.batch_execute("BEGIN; CREATE INDEX ON t (slow(n), length(note))"), async {
        let counted =
            "SELECT relid::regclass, command, tuples_done BETWEEN 1 AND 5999 FROM pg_stat_progress_create_index";
        await_lines(&monitor, counted, &["t|CREATE INDEX|t"]).await;
        monitor.batch_execute("SELECT pg_cancel_backend(pid) FROM pg_stat_progress_create_index").await.unwrap();
    });
    assert_eq!(built.unwrap_err().code(), Some(&SqlState::QUERY_CANCELED));
    server.stop().await;
}
