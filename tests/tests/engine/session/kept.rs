//! All that a role without rights can make a node keep between its statements is charged or limited, and can be freed
//! again.

use super::{answer, run_all};
use quorate::node::{MemoryBudget, Node, NodeOptions};
use quorate::session::{Session, StartupParams};
use quorate::sql::types::Type;

const QUERY_MEMORY_BYTES: u64 = 2 << 20;
/// The rounds within which each loop must be refused.
const MAX_ROUNDS: usize = 400;

/// The text that is repeated, the refusal that ends that, and the text that frees the memory. `#` stands for the number
/// of the round, and `LONG` for 20 kB.
const KEPT_BY_SESSIONS: &[(&str, &str, &str)] = &[
    ("prepare p# as select 'LONG'", "prepared statements", "deallocate all"),
    ("prepare p# as select 1 /* LONG */", "prepared statements", "discard all"),
    ("prepare p# as select #", "prepared statements", "deallocate all"),
    ("declare c# cursor with hold for select /* LONG */ 1", "cursors", "close all"),
    ("create temp table t# (); comment on table t# is 'LONG'", "temporary objects", "discard temp"),
    (
        "create function pg_temp.f#() returns int language sql as 'select 1 /* LONG */'",
        "temporary objects",
        "discard temp",
    ),
    (
        "do $$ begin create temp sequence s#; create temp view v# as select 'LONG'; end $$",
        "temporary objects",
        "discard all",
    ),
    (
        "do $$ begin for i in 1..50 loop execute 'listen c#_' || i; end loop; end $$",
        "the channels of LISTEN",
        "unlisten *",
    ),
    (
        "select count(pg_advisory_lock(#, n)) from generate_series(1, 100) n",
        "advisory locks",
        "select pg_advisory_unlock_all()",
    ),
    ("set a.b# = 'LONG'", "the settings of a session", "reset all"),
];

/// A node with the least memory, a role `app`, and a schema `own` of that role.
async fn small_node(query_memory: u64) -> Node {
    let budget = MemoryBudget::of(MemoryBudget::LEAST).with(None, Some(query_memory), None);
    let node = Node::start_within(NodeOptions::memory(), budget).await.unwrap();
    run_all(&mut connect_as(&node, "root").await, &["create user app; create schema own authorization app"]).await;
    node
}

async fn connect_as(node: &Node, user: &str) -> Session {
    let mut session = Session::new(node.gateway(), StartupParams { user: user.into(), ..StartupParams::default() });
    session.start().await.unwrap();
    session
}

/// The text of one round, with `long_bytes` in place of `LONG`.
fn text_of_round(template: &str, round: usize, long_bytes: usize) -> String {
    template.replace('#', &round.to_string()).replace("LONG", &"x".repeat(long_bytes))
}

/// Repeats a text until it fails, and returns the first line of the error.
async fn first_refusal(session: &mut Session, template: &str, long_bytes: usize) -> String {
    for round in 0..MAX_ROUNDS {
        let told = answer(session, &text_of_round(template, round, long_bytes)).await;
        if told.starts_with("ERROR") {
            return told.lines().next().unwrap().to_owned();
        }
    }
    "no refusal".to_owned()
}

/// The MiB that count against `--query-memory`.
async fn charged_mib(node: &Node) -> u64 {
    let sql = "select bytes >> 20 from quorate.memory where part = 'queries'";
    answer(&mut connect_as(node, "root").await, sql).await.lines().nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_session_is_refused_and_can_free_its_memory() {
    let node = small_node(QUERY_MEMORY_BYTES).await;
    for (template, purpose, freeing) in KEPT_BY_SESSIONS {
        let mut session = connect_as(&node, "app").await;
        let refusal = first_refusal(&mut session, template, 20_000).await;
        // The statement that is being parsed may be the first to find no memory.
        let expected =
            [purpose, "the text and plan of a statement"].map(|it| format!("ERROR 53200: out of memory for {it}"));
        assert!(expected.contains(&refusal), "{template}: {refusal}");
        run_all(&mut session, &[freeing, &text_of_round(template, 0, 20_000)]).await;
        assert_eq!(charged_mib(&node).await, 0, "{template}");
        session.end().await;
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn temporary_objects_are_charged_until_they_are_dropped_or_rolled_back() {
    let node = small_node(16 << 20).await;
    let mut session = connect_as(&node, "app").await;
    let create =
        "create temp table t (); do $$ begin execute format('comment on table t is %L', repeat('x', 1500000)); end $$";
    for (statements, mib) in [
        (&["begin", create][..], 1),
        (&["rollback"], 0),
        (&["begin", "savepoint s", create, "rollback to s", "commit"], 0),
        (&[create], 1),
        (&["begin", "drop table t", "rollback"], 1),
        (&["begin", "savepoint s", "discard temp", "rollback to s"], 1),
        (&["commit", "drop table t"], 0),
    ] {
        run_all(&mut session, statements).await;
        assert_eq!(charged_mib(&node).await, mib, "{statements:?}");
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_types_of_parameters_are_charged() {
    let node = small_node(16 << 20).await;
    let mut session = connect_as(&node, "app").await;
    let prepared = session.prepare("select 1", &vec![Some(Type::Int4); 65_535]).await.unwrap();
    session.keep_statement("s", prepared).unwrap();
    assert!(charged_mib(&node).await >= 4);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn statements_that_share_their_memory_are_charged_once() {
    let node = small_node(QUERY_MEMORY_BYTES).await;
    let mut pool = Vec::new();
    for _ in 0..20 {
        let mut session = connect_as(&node, "app").await;
        for number in 0..100 {
            let prepared = session.prepare(&format!("select {number}"), &[]).await.unwrap();
            session.keep_statement(&format!("s{number}"), prepared).unwrap();
        }
        pool.push(session);
    }
    assert_eq!(charged_mib(&node).await, 1);
    pool.truncate(1);
    assert_eq!(charged_mib(&node).await, 1);
    run_all(&mut pool[0], &["deallocate all"]).await;
    assert_eq!(charged_mib(&node).await, 0);

    let script: String =
        (0..30).map(|round| text_of_round("prepare p# as select # /* LONG */;", round, 10_000)).collect();
    run_all(&mut pool[0], &[&script]).await;
    assert_eq!(charged_mib(&node).await, 0);
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn only_superusers_fill_the_catalog_beyond_its_limit() {
    let node = small_node(64 << 20).await;
    let mut app = connect_as(&node, "app").await;
    let full = "ERROR 53200: out of memory for the catalog";
    let commented = "create table own.t# (a int); comment on table own.t# is 'LONG'";
    assert_eq!(first_refusal(&mut app, commented, 2_000_000).await, full);

    let beyond = text_of_round(commented, MAX_ROUNDS, 2_000_000);
    run_all(&mut connect_as(&node, "root").await, &[&beyond]).await;
    for sql in ["create table own.u ()", "create index concurrently on own.t0 (a)", "alter role app set a.b = 1"] {
        assert_eq!(first_refusal(&mut app, sql, 0).await, full, "{sql}");
    }
    run_all(&mut app, &["create temp table t (a int primary key)", "create temp table u ()"]).await;
    let freeing = [
        "revoke all on own.t0 from app",
        "alter role app reset all",
        "comment on table own.t0 is null",
        "drop table own.t1",
    ];
    run_all(&mut app, &freeing).await;
    run_all(&mut app, &["create table own.again ()"]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_temporary_objects_of_all_sessions_have_a_limit_of_their_own() {
    let node = small_node(64 << 20).await;
    let mut sessions = [connect_as(&node, "app").await, connect_as(&node, "app").await];
    let commented = "create temp table t# (); comment on table t# is 'LONG'";
    for round in 0..5 {
        run_all(&mut sessions[0], &[&text_of_round(commented, round, 2_000_000)]).await;
    }
    assert_eq!(
        first_refusal(&mut sessions[1], commented, 2_000_000).await,
        "ERROR 53200: out of memory for temporary objects"
    );
    assert!(answer(&mut sessions[1], "table t3").await.starts_with("ERROR 42P01"));
    run_all(
        &mut sessions[1],
        &[&text_of_round("create table own.t (); comment on table own.t is 'LONG'", 0, 2_000_000)],
    )
    .await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn old_versions_of_the_catalog_are_limited() {
    let node = small_node(64 << 20).await;
    node.gateway().client.set_write_memory_limit(64 << 20);
    let mut app = connect_as(&node, "app").await;
    let refusal = "ERROR 53200: out of memory for versions of the catalog";
    run_all(&mut app, &["create temp table t ()", "begin"]).await;
    assert_eq!(first_refusal(&mut app, "savepoint s; comment on table t is '#LONG'", 1_000_000).await, refusal);

    // A savepoint also keeps the record that RESET replaces.
    run_all(&mut connect_as(&node, "root").await, &["create user admin createrole"]).await;
    run_all(&mut app, &["rollback to s"]).await;
    let resets = "savepoint s; alter role app reset all;".repeat(50);
    assert_eq!(first_refusal(&mut app, &resets, 0).await, refusal);
    run_all(&mut app, &["rollback to s"]).await;

    // Other sessions go on.
    run_all(&mut connect_as(&node, "admin").await, &["create user other", "alter role other nologin"]).await;
    run_all(&mut connect_as(&node, "app").await, &["create table own.t (a int)"]).await;
    run_all(&mut app, &["rollback"]).await;

    // Statements and held cursors keep the tables that they use, and no others.
    let unused = "comment on table t is '#LONG'; prepare p# as select 1; declare c# cursor with hold for select 1";
    for round in 0..24 {
        for sql in text_of_round(unused, round, 1_000_000).split(';') {
            run_all(&mut app, &[sql]).await;
        }
    }
    let used = "create temp table u (a text default 'LONG'); prepare q# as table u; drop table u";
    let mut told = String::new();
    for sql in
        (0..24).flat_map(|round| Vec::from_iter(text_of_round(used, round, 1_000_000).split(';').map(str::to_owned)))
    {
        told = answer(&mut app, &sql).await;
        if told.starts_with("ERROR") {
            break;
        }
    }
    assert!(told.starts_with(refusal), "{told}");
    run_all(&mut app, &["deallocate all", "create temp table u ()"]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn settings_of_a_role_and_its_splits_are_limited() {
    let node = small_node(16 << 20).await;
    let mut app = connect_as(&node, "app").await;
    let refusal = "ERROR 54000: the settings of a role or database are limited to 64 kB";
    assert_eq!(first_refusal(&mut app, "alter role app set a.b# = 'LONG'", 20_000).await, refusal);
    run_all(&mut app, &["alter role app reset a.b0", "alter role app set a.c = 'short'"]).await;

    let mut root = connect_as(&node, "root").await;
    let ranges = answer(&mut root, "select count(*) from quorate.ranges").await;
    run_all(&mut app, &["create temp table t (a int primary key); create table own.t (a int primary key)"]).await;
    let told = answer(&mut app, "alter table t split at values (1)").await;
    assert!(told.contains("temporary table \"t\" is not split"), "{told}");
    let points = Vec::from_iter((0..1_100).map(|point| format!("({point})"))).join(", ");
    let refusal = "ERROR 54000: only superusers can split a cluster into more than 1024 ranges";
    assert_eq!(first_refusal(&mut app, &format!("alter table own.t split at values {points}"), 0).await, refusal);
    assert_eq!(answer(&mut root, "select count(*) from quorate.ranges").await, ranges);

    run_all(&mut app, &["alter table own.t split at values (1)"]).await;
    assert_ne!(answer(&mut root, "select count(*) from quorate.ranges").await, ranges);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn unread_notifications_are_charged_once_for_all_listeners() {
    let node = small_node(16 << 20).await;
    let mut listeners = Vec::new();
    for _ in 0..5 {
        let mut session = connect_as(&node, "app").await;
        run_all(&mut session, &["listen c"]).await;
        listeners.push(session);
    }
    run_all(
        &mut listeners[0],
        &["select count(pg_notify('c', n || repeat('x', 7000))) from generate_series(1, 200) n"],
    )
    .await;
    while charged_mib(&node).await == 0 {
        tokio::task::yield_now().await;
    }
    assert_eq!(charged_mib(&node).await, 1);
    for session in &mut listeners {
        run_all(session, &["unlisten c"]).await;
    }
    assert_eq!(charged_mib(&node).await, 0);
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn prepared_transactions_are_limited() {
    let node = small_node(16 << 20).await;
    let mut app = connect_as(&node, "app").await;
    let mut prepared = 0;
    let refusal = loop {
        let told = answer(&mut app, &format!("begin; prepare transaction '{prepared}'")).await;
        if told.starts_with("ERROR") || prepared > 11_000 {
            break told;
        }
        prepared += 1;
    };
    assert!(refusal.starts_with("ERROR 53200: maximum number of prepared transactions reached"), "{refusal}");
    assert!((10_000..=10_257).contains(&prepared), "{prepared}");
    for gid in 9_999..prepared {
        run_all(&mut app, &[&format!("rollback prepared '{gid}'")]).await;
    }
    run_all(&mut app, &["begin; prepare transaction 'again'"]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_locks_of_prepared_transactions_are_limited() {
    let node = small_node(16 << 20).await;
    let mut app = connect_as(&node, "app").await;
    run_all(&mut app, &["create table own.t as select generate_series(1, 10000) as a"]).await;
    let locking = "begin; select count(*) from (select from own.t for share) s; prepare transaction '#'";
    assert_eq!(first_refusal(&mut app, locking, 0).await, "ERROR 53200: out of memory for prepared transactions");
    run_all(&mut app, &["rollback prepared '0'", &text_of_round(locking, 0, 0)]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn patterns_and_routines_are_charged() {
    let node = small_node(16 << 20).await;
    let mut app = connect_as(&node, "app").await;
    run_all(&mut app, &["begin"]).await;
    let matching = r"declare c# cursor for select n::text ~ '\w{20}#' from generate_series(1, 9) n; fetch c#";
    assert_eq!(first_refusal(&mut app, matching, 0).await, "ERROR 53200: out of memory for computed values");
    run_all(&mut app, &["rollback"]).await;

    // The cache of bodies is emptied at an eighth of the memory.
    let calling =
        "create function own.f#() returns int language plpgsql as 'begin /* LONG */ return 1; end'; select own.f#()";
    let mut most = 0;
    for round in 0..12 {
        run_all(&mut app, &[&text_of_round(calling, round, 400_000)]).await;
        most = most.max(charged_mib(&node).await);
    }
    assert_eq!(most, 2);
    node.shutdown().await.unwrap();
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn the_largest_statistics_lose_their_values_beyond_the_limit() {
    let node = small_node(16 << 20).await;
    let mut app = connect_as(&node, "app").await;
    run_all(&mut app, &["create table own.small as select generate_series(1, 100) as a; analyze own.small"]).await;
    let columns = Vec::from_iter((0..30).map(|column| format!("n || repeat('x', 230) as c{column}"))).join(", ");
    for table in 0..30 {
        let create = format!("create table own.t{table} as select {columns} from generate_series(1, 100) n");
        run_all(&mut app, &[&create, &format!("analyze own.t{table}")]).await;
    }
    let sql = "select bool_or(histogram_bounds is null) as some_lost,
            bool_or(histogram_bounds is not null and tablename = 'small') as kept
        from pg_stats where schemaname = 'own'";
    assert_eq!(answer(&mut app, sql).await.lines().nth(1), Some("t | t"));
    node.shutdown().await.unwrap();
}
