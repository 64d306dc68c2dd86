//! Sessions, locks and counters as another node shows them.

use super::{Lines, answer, run_all};
use quorate::error::SqlState;
use quorate::node::Node;
use quorate::session::{ExecuteMode, Session, StartupParams};
use std::time::Duration;

async fn connect_as(node: &Node, user: &str) -> Session {
    let mut session = Session::new(node.gateway(), StartupParams { user: user.into(), ..StartupParams::default() });
    session.start().await.unwrap();
    session
}

/// The rows of a query, or its error.
async fn rows(session: &mut Session, sql: &str) -> String {
    let text = answer(session, sql).await;
    let lines: Vec<&str> = text.lines().collect();
    if text.starts_with("ERROR") { text } else { lines[1..lines.len() - 1].join("\n") }
}

async fn until(session: &mut Session, sql: &str, expected: &str) {
    for _ in 0..500 {
        if rows(session, sql).await == expected {
            return;
        }
        session.pause(Duration::from_millis(20)).await;
    }
    assert_eq!(rows(session, sql).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_session_is_found_and_ended_through_another_node() {
    let first = Node::in_memory().start().await.unwrap();
    let second = Node::in_memory().join(first.create_join_token().await.unwrap().to_string()).start().await.unwrap();
    let (mut holder, mut waiter) = (connect_as(&first, "root").await, connect_as(&first, "root").await);
    run_all(&mut holder, &["create user ann", "create table t (n int primary key)", "insert into t values (1)"]).await;
    run_all(&mut holder, &["begin", "select n from t for update"]).await;
    let (held_by, waiting) = (holder.process_id(), waiter.process_id());
    let blocked =
        tokio::spawn(async move { waiter.simple("delete from t where n = 1", &mut Lines::default()).await.err() });

    let mut root = connect_as(&second, "root").await;
    let waits =
        "select node_id, wait_event, pg_blocking_pids(pid), query from pg_stat_activity where wait_event_type = 'Lock'";
    until(&mut root, waits, &format!("1 | tuple | {{{held_by}}} | delete from t where n = 1")).await;
    let locks = "select pid, granted from pg_locks where locktype = 'tuple' and relation = 't'::regclass order by 1";
    assert_eq!(rows(&mut root, locks).await, format!("{held_by} | t\n{waiting} | f"));
    let state = format!("select state, query from pg_stat_activity where pid = {held_by}");
    assert_eq!(rows(&mut root, &state).await, "idle in transaction | select n from t for update");

    let mut ann = connect_as(&second, "ann").await;
    assert_eq!(rows(&mut ann, &state).await, "NULL | <insufficient privilege>");
    let end = format!("select pg_terminate_backend({waiting}, 10000)");
    assert!(rows(&mut ann, &end).await.contains("must be a superuser to terminate superuser process"));
    assert_eq!(rows(&mut root, &end).await, "t");
    assert!(blocked.await.unwrap().unwrap().is(SqlState::ADMIN_SHUTDOWN));

    second.kill().await;
    until(&mut holder, "select 1 from quorate.nodes where status = 'down'", "1").await;
    let told = answer(&mut holder, "select count(*) from pg_stat_activity").await;
    assert!(told.contains("node 2 did not answer"), "{told}");
    first.shutdown().await.unwrap();
}

#[tokio::test]
async fn statements_and_scans_are_counted_however_they_end() {
    let node = super::node().await;
    let mut root = connect_as(&node, "root").await;
    run_all(&mut root, &["create user ann", "create table t (n int primary key, v int)", "create index on t (v)"])
        .await;
    let mut copy = root.simple("copy t from stdin", &mut Lines::default()).await.unwrap().unwrap();
    root.copy_data(&mut copy, (0..1000).map(|n| format!("{n}\t{n}\n")).collect::<String>().as_bytes()).await.unwrap();
    root.copy_done(copy, &mut Lines::default()).await.unwrap();
    run_all(&mut root, &["select * from t", "SELECT n FROM t WHERE n = 1", "select n from t where n = 2000"]).await;
    let prepared = root.prepare("update t set v = 0 where v = $1", &[]).await.unwrap();
    root.execute(&prepared, vec![7.into()], ExecuteMode::Autocommit).await.unwrap();
    run_all(&mut root, &["set log_min_duration_statement = 0"]).await;
    assert!(answer(&mut root, "insert into t values (1, 42)").await.contains("23505"));

    let counted = "select query, calls, rows, errors, commits_one_range from pg_stat_statements \
                   where 't'::regclass::oid = any (relids) and query not like 'create%' order by 1";
    let expected = "copy t from stdin | 1 | 1000 | 0 | 1\n\
                    insert into t values ($1, $2) | 0 | 0 | 1 | 0\n\
                    select * from t | 1 | 1000 | 0 | 0\n\
                    select n from t where n = $1 | 2 | 1 | 0 | 0\n\
                    update t set v = $2 where v = $1 | 1 | 1 | 0 | 1";
    assert_eq!(rows(&mut root, counted).await, expected);
    let tables =
        "select seq_scan, seq_tup_read, idx_scan, idx_tup_fetch, n_tup_ins, n_tup_upd from pg_stat_user_tables";
    assert_eq!(rows(&mut root, tables).await, "1 | 1000 | 3 | 2 | 1000 | 1");
    let slow = "select query from quorate.slow_statements where sqlstate = '23505'";
    assert_eq!(rows(&mut root, slow).await, "insert into t values ($1, $2)");
    let sizes = "select pg_table_size('t') between 20000 and 40000, pg_table_size('t') + pg_relation_size('t_v_idx') = \
                 pg_database_size('postgres')";
    assert_eq!(rows(&mut root, sizes).await, "t | t");

    let mut ann = connect_as(&node, "ann").await;
    assert_eq!(rows(&mut ann, "select distinct query from pg_stat_statements").await, "<insufficient privilege>");
    for secret in ["select * from quorate.slow_statements", "select * from quorate.heat", "select pg_stat_reset()"] {
        assert!(rows(&mut ann, secret).await.contains("42501"), "{secret}");
    }
    run_all(&mut root, &["select pg_stat_reset(), pg_stat_statements_reset()"]).await;
    assert_eq!(
        (rows(&mut root, counted).await, rows(&mut root, tables).await),
        (String::new(), "0 | 0 | 0 | 0 | 0 | 0".into())
    );
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn keys_and_statements_are_shown_only_to_roles_that_may_see_them() {
    let node = super::node().await;
    let (mut root, mut holder) = (connect_as(&node, "root").await, connect_as(&node, "root").await);
    let setup = "create user reader in role pg_read_all_data; create user watcher in role pg_monitor; create user guest;
        create user auditor in role pg_monitor, pg_read_all_data;
        grant select on quorate.locks, quorate.ranges to guest;
        create table open (k text primary key); create table kept (k text primary key) partition by list (k);
        create table kept_rest partition of kept default; alter table kept enable row level security;
        create function keep() returns void language sql security definer as $$ insert into kept values ('secret z') $$";
    run_all(&mut root, &[setup, "set log_min_duration_statement = 0"]).await;
    let filling = "insert into open values ('plain'); insert into kept values ('secret')";
    let splits = ["alter table open split at values ('plain')", "alter table kept_rest split at values ('secret')"];
    run_all(&mut root, &[filling, splits[0], splits[1]]).await;
    run_all(&mut holder, &["begin", "select * from open, kept for update"]).await;

    let locks = "select key, statement from quorate.locks where table_name is not null order by 1";
    let ranges = "select start_key from quorate.ranges where start_key ~ '^/(open|kept).*/.*/' order by 1";
    let (statement, hidden) = ("select * from open, kept for update", "<insufficient privilege>");
    for (role, kept, open, statement) in [
        ("root", "secret", "plain", statement),
        ("watcher", "<hidden>", "<hidden>", statement),
        ("auditor", "<hidden>", "plain", statement),
        ("reader", "<hidden>", "plain", hidden),
        ("guest", "<hidden>", "<hidden>", hidden),
    ] {
        let (mut session, kept) = (connect_as(&node, role).await, format!("/kept_rest/kept_rest_pkey/{kept}"));
        let open = format!("/open/open_pkey/{open}");
        assert_eq!(rows(&mut session, locks).await, format!("{kept} | {statement}\n{open} | {statement}"), "{role}");
        assert_eq!(rows(&mut session, ranges).await, format!("{kept}\n{open}"), "{role}");
        assert_eq!(answer(&mut session, "show ranges").await.contains("secret"), role == "root");
    }
    run_all(&mut holder, &["rollback"]).await;
    for role in ["reader", "watcher"] {
        let mut session = connect_as(&node, role).await;
        for table in ["slow_statements", "commit_steps", "heat", "in_doubt"] {
            let shown = answer(&mut session, &format!("table quorate.{table}")).await;
            assert!(!shown.contains("secret") && !shown.starts_with("ERROR"), "{role}: {shown}");
            assert_eq!(shown.contains("insert into"), role == "watcher" && table == "slow_statements", "{shown}");
        }
        run_all(&mut session, &["select keep()"]).await;
        let trace = answer(&mut session, "show commit trace for last transaction").await;
        assert!(trace.contains("kept_rest_pkey/<hidden>"), "{trace}");
        run_all(&mut root, &["delete from kept where k like '%z'"]).await;
    }

    assert!(answer(&mut holder, "alter role guest password = 'secret'").await.contains("42601"));
    let last = format!("select query from pg_stat_activity where pid = {}", holder.process_id());
    assert_eq!(rows(&mut root, &last).await, "alter role guest password");
    run_all(&mut holder, &["select 'qj1-10.0.0.1:7433-0k7zykhaj5'"]).await;
    assert_eq!(rows(&mut root, &last).await, "select 'qj1");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn recorded_keys_show_their_values_only_to_readers_of_all_data() {
    let node = super::node().await;
    let mut root = connect_as(&node, "root").await;
    let setup = "create user watcher in role pg_monitor; create user auditor in role pg_monitor, pg_read_all_data;
        create table login (token text primary key)";
    run_all(&mut root, &[setup, "set log_min_duration_statement = 0"]).await;
    // Only some commits are sampled.
    let sampled = "select count(*) > 0 from quorate.commit_steps where key like '/login/%'";
    for number in 0.. {
        run_all(&mut root, &[&format!("insert into login values (E'secret/{number} (secret ms)\\n  +0.1 ms secret')")])
            .await;
        if rows(&mut root, sampled).await == "t" {
            break;
        }
    }

    let keys = "select key from quorate.commit_steps where key like '/login/%' limit 1";
    let traces = "select trace from quorate.slow_statements where query like 'insert%' limit 1";
    let mut auditor = connect_as(&node, "auditor").await;
    for sql in [keys, traces] {
        assert!(rows(&mut auditor, sql).await.contains("/login/login_pkey/secret/"), "{sql}");
    }
    let mut watcher = connect_as(&node, "watcher").await;
    assert_eq!(rows(&mut watcher, keys).await, "/login/login_pkey/<hidden>");
    let trace = rows(&mut watcher, traces).await;
    assert!(trace.contains("/login/login_pkey/<hidden>") && trace.contains("committed at"), "{trace}");
    assert!(!trace.contains("secret"), "{trace}");
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_heat_map_gives_a_monitor_the_order_of_keys_without_their_values() {
    let node = super::node().await;
    let mut root = connect_as(&node, "root").await;
    let setup = "create user watcher in role pg_monitor; create table login (token text primary key);
        insert into login values ('secret a'), ('secret b')";
    run_all(&mut root, &[setup]).await;
    let sampled = "select count(distinct start_key) from quorate.heat where table_name = 'login'";
    while rows(&mut root, sampled).await != "2" {
        for token in ["a", "b"] {
            run_all(&mut root, &[format!("select from login where token = 'secret {token}'").as_str(); 100]).await;
        }
    }

    let sql = "select string_agg(distinct start_key, ', '), count(start_bytes), max(end_rank) - min(start_rank)
        from quorate.heat where table_name = 'login'";
    assert_eq!(rows(&mut connect_as(&node, "watcher").await, sql).await, "/login/login_pkey/<hidden> | 0 | 1");
    node.shutdown().await.unwrap();
}
